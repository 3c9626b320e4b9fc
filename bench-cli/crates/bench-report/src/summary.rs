//! The tables of a sweep, and its summary as text for the terminal.

use std::ops::RangeInclusive;
use std::path::Path;
use std::time::Duration;

use bench_harness::plural::are;
use bench_sweep::analysis::advice::Verdict;
use bench_sweep::analysis::conclusions::Row;
use bench_sweep::analysis::effects::Effects;
use bench_sweep::analysis::pareto::Standing;
use bench_sweep::analysis::{Conclusions, Fit, MetricDef, Series, Warning, pareto};
use bench_sweep::record::Quantile;
use bench_sweep::spec::{Limits, Parameter};
use bench_sweep::stats::median::Spread;
use bench_test::output::sheet::Sheet;
use bench_test::output::wrap::wrapped;

pub use crate::compat::{effects, fits_sheet as fits, parts, points, summary_text as text};
use crate::{equation, failures};

pub(crate) const FRONT: &str = "Pareto front";
pub(crate) const EFFECTS: &str = "Effects";
pub(crate) const FITS: &str = "Fits";

/// A table with its legend. The terminal, `report.html` and `summary.md` all show the same parts.
#[derive(Clone, Debug)]
pub struct Part {
    pub title: &'static str,
    /// The table, which may have no rows.
    pub sheet: Sheet,
    /// The explanation of the columns, shown below the table.
    pub legend: String,
    /// Limits, warnings or counts of ok runs, shown as a list below the legend.
    pub remarks: Vec<String>,
}

/// Builds the tables of a sweep: medians, Pareto front, effects and fits. The last part holds the warnings
/// and the counts of ok runs instead of a table.
pub(crate) fn tables(conclusions: &Conclusions<'_>) -> Vec<Part> {
    let (series, limits) = (conclusions.series(), conclusions.limits());
    let part = |title, sheet, legend| Part { title, sheet, legend, remarks: Vec::new() };
    let mut parts =
        vec![part("Medians over repetitions", medians(conclusions, spread), points_legend(series, limits))];
    parts[0].remarks = limits.iter().map(Limits::to_string).collect();
    parts.extend(front(conclusions));
    parts.extend(effects_table(conclusions).map(|sheet| part(EFFECTS, sheet, EFFECTS_LEGEND.to_owned())));
    let remarks = conclusions.warnings().iter().map(sentence).chain(failures::ok_rates(series)).collect();
    let curves = conclusions.curves().iter();
    let explained =
        curves.filter_map(|curve| Some(format!("{}: {}", curve.series().name, curve.explanation()?)));
    parts.push(Part {
        remarks: explained.collect(),
        ..part(FITS, fit_table(conclusions), fits_legend(series))
    });
    parts.push(Part { remarks, ..part("Notes", Sheet::new(&[]), String::new()) });
    parts.retain(|part| !part.sheet.rows.is_empty() || !part.remarks.is_empty());
    parts
}

/// Formats the tables, warnings and failed runs of a sweep for a terminal of `width` columns. Log paths are
/// joined to `directory`, the sweep's folder.
#[doc(hidden)]
pub fn render(conclusions: &Conclusions<'_>, directory: &Path, width: usize) -> String {
    let mut text = String::new();
    for Part { sheet, legend, remarks, .. } in tables(conclusions) {
        if !sheet.rows.is_empty() {
            text.extend([&sheet.text(0, width), "\n", &wrapped(&legend, width)]);
        }
        text.extend(remarks.iter().map(|remark| wrapped(&format!("- {remark}"), width)));
        text.push('\n');
    }
    failures::write(&mut text, conclusions.records(), directory, width, usize::MAX);
    text
}

/// Returns the legend of [`medians`]. If there are limits, the legend ends in a colon, because the caller
/// lists them next.
fn points_legend(series: &[Series<'_>], limits: &[Limits]) -> String {
    let is_typed = series.iter().flat_map(|one| &one.records).any(|record| !record.has_verdict());
    let runs = if is_typed { "rows" } else { "correct runs" };
    let mut legend = format!("Latencies in ms; medians over the {runs}, and their range");
    if series.iter().any(|series| series.message_model().is_some()) {
        legend.push_str(
            "; above model: excess messages over the model for this hop count and timeout. The model \
             ignores that requests queued behind a message in flight are batched for free, so short \
             timeouts beat it",
        );
    }
    if series.iter().flat_map(|one| &one.records).any(|record| record.busiest_share().is_some()) {
        legend.push_str("; busiest: the largest share of the messages that one node sends or receives");
    }
    legend.push('.');
    if !limits.is_empty() {
        legend.push_str(
            " passed: the next run would meet the limits (95 % confidence); missed: the next run would miss \
             this limit, or every run did; failed: a run was not correct. Limits:",
        );
    }
    legend
}

/// Returns the legend of [`fits`].
pub fn fits_legend(series: &[Series<'_>]) -> String {
    let axis = series.first().map_or_else(String::new, |series| series.axis.words());
    let latency = Series::latency_name(series);
    format!("{latency} = slope · {axis} + intercept (least squares, 95 % intervals; robust: Theil–Sen)")
}

/// The title of the column that compares measured messages with the message model.
pub const ABOVE_MODEL: &str = "above model";

/// The title of the column that counts the runs in which the node was correct.
pub(crate) const CORRECT: &str = "correct";

/// Builds a row for each series and x value, with its metrics and a verdict for each of the limits.
/// `format_metric` formats a metric with the given number of decimals.
pub(crate) fn medians(
    conclusions: &Conclusions<'_>,
    format_metric: fn(Option<Spread>, usize) -> String,
) -> Sheet {
    let series = conclusions.series();
    let correct = || series.iter().flat_map(|one| &one.records).filter(|record| record.is_ok());
    let is_shown = |metric: &&MetricDef| {
        correct().next().is_none() && metric.is_maelstroms() || correct().any(|run| metric.of(run).is_some())
    };
    let metrics: Vec<&MetricDef> = MetricDef::ALL.iter().copied().filter(is_shown).collect();
    let mut sheet = Sheet::new(&["series", &axis_title(series)]);
    sheet.header.extend(metrics.iter().map(|metric| metric.label.to_owned()));
    sheet.header.insert(3.min(sheet.header.len()), ABOVE_MODEL.to_owned());
    sheet.header.push(CORRECT.to_owned());
    sheet.header.extend(conclusions.limits().iter().map(Limits::short));
    for curve in conclusions.curves() {
        let model = curve.series().message_model();
        for Row { point, runs, verdicts, .. } in curve.rows() {
            let above = model.zip(point.msgs_per_op).and_then(|(model, msgs_per_op)| {
                let modelled = model.msgs_per_op(Duration::from_secs_f64(point.x / 1e3));
                (modelled > 0.0).then(|| {
                    format!(
                        "{:+} %",
                        (100.0 * (msgs_per_op.median / modelled - 1.0)).round_ties_even() as i64
                    )
                })
            });
            let mut cells = vec![curve.series().name.clone(), point.x.to_string()];
            cells.extend(
                metrics.iter().map(|one| format_metric(one.spread(runs.iter().copied()), one.decimals)),
            );
            cells.insert(3.min(cells.len()), above.unwrap_or_else(|| "–".to_owned()));
            cells.push(format!("{}/{}", point.ok, point.runs));
            cells.extend(verdicts.iter().zip(conclusions.limits()).map(|(verdict, limits)| {
                let mut missed: Vec<&str> =
                    limits.goal().missed_by(runs).iter().map(|metric| metric.label).collect();
                // Several columns have room only for the worst miss.
                missed.truncate(if verdicts.len() > 1 { 1 } else { missed.len() });
                match *verdict == Verdict::Fail && point.ok == point.runs && !missed.is_empty() {
                    true => format!("missed: {}", missed.join(", ")),
                    false => verdict.label().to_owned(),
                }
            }));
            sheet.rows.push(cells);
        }
    }
    if series.iter().all(|series| series.message_model().is_none()) {
        sheet.remove(ABOVE_MODEL);
    }
    if series.iter().flat_map(|one| &one.records).any(|record| !record.has_verdict()) {
        sheet.remove(CORRECT);
    }
    // Without a batch timeout, the axis of alternatives is an arbitrary setting.
    if Series::are_alternatives(series) && series[0].axis != Parameter::BatchTimeout {
        sheet.remove(&axis_title(series));
    }
    sheet
}

/// Builds the table of configurations on a Pareto front, fewest messages first. If all are on a front, a
/// sentence replaces the table. Returns `None` if fewer than two configurations can be compared.
fn front(conclusions: &Conclusions<'_>) -> Option<Part> {
    let (series, standings) = (conclusions.series(), conclusions.standings());
    let compared = standings.iter().filter(|one| one.fronts.is_some()).count();
    if compared < 2 {
        return None;
    }
    let legend = front_legend(standings);
    let is_on_a_front = |one: &Standing<'_>| one.fronts.is_some_and(|fronts| fronts.median || fronts.max);
    let mut front: Vec<Standing<'_>> =
        standings.iter().filter(|standing| is_on_a_front(standing)).cloned().collect();
    let title = FRONT;
    if front.len() == compared {
        let remark = format!(
            "All {compared} configurations with results are on the Pareto front of messages against median or \
             max latency."
        );
        return Some(Part { title, sheet: Sheet::new(&[]), legend, remarks: vec![remark] });
    }
    let messages = |one: &Standing<'_>| one.point.msgs_per_op.map_or(0.0, |spread| spread.median);
    front.sort_by(|a, b| messages(a).total_cmp(&messages(b)));
    let mut sheet = Sheet::new(&["series", &axis_title(series), "msgs/op", "median", "max", "front of"]);
    sheet.rows.extend(front.iter().map(|Standing { series, point, fronts, .. }| {
        let latency = |quantile: Quantile| spread(point.latency(quantile), 0);
        vec![
            series.clone(),
            point.x.to_string(),
            spread(point.msgs_per_op, 2),
            latency(Quantile::P50),
            latency(Quantile::Max),
            fronts.map_or("", pareto::Fronts::name).to_owned(),
        ]
    }));
    Some(Part { title, sheet, legend, remarks: Vec::new() })
}

fn front_legend(standings: &[Standing<'_>]) -> String {
    let noise = if standings.iter().any(|one| one.point.runs > 1) {
        "by t tests at 95 % confidence"
    } else {
        "as measured; with single runs, noise is unknown"
    };
    let repetitions = standings.iter().map(|one| one.point.runs).min().unwrap_or_default();
    let kept = match standings.iter().filter(|one| one.is_kept_by_noise).count() {
        0 => String::new(),
        kept => format!(
            " {kept} of these configurations {} worse than another, but not significantly with {}; \
             more runs would narrow the front.",
            are(kept),
            bench_harness::plural::count(repetitions, "run")
        ),
    };
    format!(
        "Pareto front of messages against median latency, max latency, or both: no other \
         configuration is better in one metric and at least as good in the other, {noise}.{kept}"
    )
}

/// The legend of [`effects`].
pub const EFFECTS_LEGEND: &str = "Share of the variance explained by each parameter and by each pairwise \
    interaction (ANOVA of logarithms; strongest term first); noise: not significant (F test, 5 % \
    after Bonferroni's correction). If a parameter has very many values, adjacent ones are grouped.";

/// Builds the table of the share of each metric's variance that each parameter, and each pair of parameters,
/// explains. Returns `None` if fewer than two parameters vary.
pub(crate) fn effects_table(conclusions: &Conclusions<'_>) -> Option<Sheet> {
    let effects = conclusions.effects();
    let first = effects.first()?;
    let mut sheet = Sheet::new(&["parameter"]);
    sheet.header.extend(effects.iter().map(|effects| effects.figure.label().to_owned()));
    // All metrics come from the same runs, so they have the same terms.
    sheet.rows = first.terms.iter().map(|term| vec![first.name(term)]).collect();
    for effects in effects {
        let cells = effects.terms.iter().map(|term| term.explained(&percent(term.share)));
        sheet.rows.iter_mut().zip(cells).for_each(|(row, cell)| row.push(cell));
    }
    let percent = |share: Option<f64>| share.map_or_else(|| "–".to_owned(), percent);
    let mut rest = |name: &str, share: fn(&Effects) -> Option<f64>| {
        if effects.iter().any(|effects| share(effects).is_some()) {
            let cells = effects.iter().map(|effects| percent(share(effects)));
            sheet.rows.push([name.to_owned()].into_iter().chain(cells).collect());
        }
    };
    rest("three or more together", |effects| effects.others);
    rest("repetitions", |effects| effects.noise);
    Some(sheet)
}

/// Formats a share of the variance. A tiny share is not rounded to 0, which would claim no effect at all.
fn percent(share: f64) -> String {
    if share < 0.0005 { "less than 0.1 %".to_owned() } else { format!("{:.1} %", 100.0 * share) }
}

/// Returns the title of the column with the x values.
pub fn axis_title(series: &[Series<'_>]) -> String {
    match series.first() {
        Some(series) if series.axis != Parameter::BatchTimeout => series.axis_title(),
        _ => "timeout".to_owned(),
    }
}

pub(crate) fn median(spread: Option<Spread>, decimals: usize) -> String {
    spread.map_or_else(|| "–".to_owned(), |spread| format!("{:.decimals$}", spread.median))
}

/// Formats a median as `176 (171–180)`. The range is omitted if it rounds to the median.
pub fn spread(spread: Option<Spread>, decimals: usize) -> String {
    match spread {
        None => "–".to_owned(),
        Some(Spread { median, min, max }) => {
            let median = format!("{median:.decimals$}");
            let range = range(&(min..=max), decimals);
            if range == median { median } else { format!("{median} ({range})") }
        }
    }
}

/// Builds the table of linear fits, one row per series and quantile. A [`Warning`] explains each missing fit.
pub(crate) fn fit_table(conclusions: &Conclusions<'_>) -> Sheet {
    let header = [
        "series",
        "",
        "slope",
        "theory",
        "intercept (ms)",
        "theory",
        "R²",
        "robust slope",
        "robust intercept",
        "fitted on",
        "linear",
        "runs",
    ];
    let mut sheet = Sheet::new(&header);
    if let Some(series) = conclusions.series().first().filter(|series| !series.axis_unit().is_empty()) {
        sheet.header[9] = format!("fitted on ({})", series.axis_unit());
    }
    for curve in conclusions.curves() {
        for (quantile, fit) in curve.lines() {
            let names = [curve.series().name.clone(), quantile.label().to_owned()];
            sheet.rows.push(names.into_iter().chain(fit_cells(fit)).collect());
        }
    }
    if sheet.rows.iter().all(|row| row[3].is_empty()) {
        // Two columns are titled "theory": one for the slope, and one for the intercept.
        sheet.remove("theory");
        sheet.remove("theory");
    }
    sheet
}

fn fit_cells(fit: &Fit) -> [String; 10] {
    let Fit { line, robust, model, .. } = fit;
    let model = model.as_ref();
    [
        equation::slope(fit),
        model.map_or_else(String::new, |model| range(&model.slope, 2)),
        equation::interval(line.intercept, line.intercept_margin()),
        model.map_or_else(String::new, |model| range(&model.intercept_ms, 0)),
        format!("{:.4}", line.r_squared),
        format!("{:.3}", robust.slope),
        format!("{:.0}", robust.intercept),
        equation::range(fit),
        fit.is_linear().map_or("–", |is_linear| if is_linear { "yes" } else { "no" }).to_owned(),
        line.count.to_string(),
    ]
}

/// Formats a range as `1–2`, or as one number if both ends round to the same value.
pub fn range(range: &RangeInclusive<f64>, decimals: usize) -> String {
    let (start, end) = (format!("{:.decimals$}", range.start()), format!("{:.decimals$}", range.end()));
    if start == end { start } else { format!("{start}–{end}") }
}

/// Formats a warning as a full sentence, for HTML and Markdown.
pub fn sentence(warning: &Warning) -> String {
    format!("Warning: {warning}.")
}

#[cfg(test)]
mod tests {
    use bench_sweep::examples::{example, failed, with_max, with_nodes};
    use bench_sweep::record::Status;

    use super::*;
    use crate::Sweep;

    #[test]
    fn a_summary_shows_points_fits_and_failures() {
        let slow = with_max(400, 2, 700).with(|record| record.stable_mut().p99 = Duration::from_millis(650));
        let crashed = failed(100, 2, Status::Crashed)
            .with(|record| record.measured.reason = "Node n1 crashed with exit status 3.".to_owned());
        let records = [example(100, 1), crashed, example(200, 1), example(200, 2), example(400, 1), slow];
        let limits = Limits::CHALLENGES;
        insta::assert_snapshot!(text(
            Sweep { records: &records, spec: None, axis: None, limits: &limits },
            Path::new("results/x"),
            usize::MAX
        ));
    }

    #[test]
    fn without_limits_there_are_no_verdicts() {
        let records =
            [with_nodes(5, 100, 1).with(|record| record.run.settings.time_limit = Duration::from_secs(1))];
        let sheet = points(&Series::group(&records), &[], spread);
        assert_eq!(sheet.header.last().map(String::as_str), Some("correct"));
        assert_eq!(sheet.rows[0].len(), sheet.header.len());
        let text = text(
            Sweep { records: &records, spec: None, axis: None, limits: &[] },
            Path::new("x"),
            usize::MAX,
        );
        assert!(!text.contains("3d") && !text.contains("challenge"), "{text}");
    }

    #[test]
    fn a_sweep_too_small_for_a_fit_says_so() {
        let text = text(
            Sweep { records: &[example(100, 1)], spec: None, axis: None, limits: &[] },
            Path::new("x"),
            usize::MAX,
        );
        assert!(
            text.contains("- Warning: no line for hub: a fit needs at least 3 usable runs; there is 1.\n"),
            "{text}"
        );
    }
}
