//! The main table of a sweep: a row for each configuration, with its medians and verdicts.

use std::time::Duration;

use bench_analysis::conclusions::{Curve, Row, RowVerdict};
use bench_analysis::passing::ConfigurationVerdict;
use bench_analysis::series::in_place_of_timeout;
use bench_analysis::{Conclusions, Series};
use bench_data::model::MessageModel;
use bench_data::record::Metric;
use bench_data::spec::{Limits, Parameter};
use bench_data::stats::median::Spread;
use bench_evidence::output::sheet::Sheet;

use super::cells::axis_title;
use crate::further::FurtherParameters;
use crate::plot::{MetricSelection, Selection};

/// The title of the column that compares measured messages with the message model.
pub(crate) const ABOVE_MODEL: &str = "vs. theory";

/// The title of the column with the largest share of the messages that one node sends or receives.
pub(crate) const TOP_NODE_SHARE: &str = "top node's share";

/// The title of the column that counts the runs in which the node was correct.
pub(crate) const CORRECT: &str = "correct";

/// Follows the verdict of a recommended configuration, as a star marks it in the plots.
const STAR: char = '★';

/// Builds the rows of each curve, with their metrics and a verdict for each of the limits. `format_metric` formats a
/// metric with the given number of decimals.
pub(crate) fn medians(
    conclusions: &Conclusions<'_>,
    format_metric: fn(Option<Spread>, usize) -> String,
) -> Sheet {
    let has_idle_timer = conclusions.runs().notes().batches == Some(false);
    let curves = conclusions.curves().iter();
    let rows = curves.map(|curve| (curve.series(), curve, has_idle_timer));
    build(
        rows.collect(),
        &FurtherParameters::of_sweep(conclusions.series()),
        conclusions.limits(),
        MetricSelection::default(),
        format_metric,
    )
}

/// Like [`medians`], with the series, names, metrics and limits of `selection`.
pub(crate) fn of_selection(
    selection: &Selection<'_>,
    format_metric: fn(Option<Spread>, usize) -> String,
) -> Sheet {
    let shown = selection.shown.iter();
    let rows = shown.map(|shown| (&shown.series, &shown.curve, shown.has_idle_timer));
    build(
        rows.collect(),
        &selection.further,
        &selection.limits,
        selection.metrics(),
        format_metric,
    )
}

/// Each of `curves` has its series as it is shown, and whether the node's timer holds no value back.
fn build(
    curves: Vec<(&Series<'_>, &Curve<'_>, bool)>,
    further: &FurtherParameters,
    limits: &[Limits],
    chosen: MetricSelection,
    format_metric: fn(Option<Spread>, usize) -> String,
) -> Sheet {
    let series: Vec<Series<'_>> = curves
        .iter()
        .map(|(series, ..)| (*series).clone())
        .collect();
    let series = series.as_slice();
    let mut metrics = measured_metrics(series);
    metrics.retain(|metric| chosen.allows(*metric));

    let on_request = chosen.chosen().unwrap_or_default().into_iter();
    metrics.extend(on_request.filter(|metric| !Metric::ALL.contains(metric)));
    metrics.sort();

    let mut sheet = Sheet::new(&[&axis_title(series)]);
    sheet.header.splice(..0, further.titles());
    sheet.has_two_keys = sheet.header.len() == 2;
    let model_column = sheet.header.len() + usize::from(!metrics.is_empty());
    sheet.header.extend(
        metrics
            .iter()
            .map(|metric| column_title(*metric).to_owned()),
    );
    sheet.header.insert(model_column, ABOVE_MODEL.to_owned());
    sheet.header.push(CORRECT.to_owned());
    // The rows and the closing remarks say how the settings differ from the challenge's.
    sheet
        .header
        .extend(limits.iter().map(|limits| limits.at([]).title()));
    for (shown, curve, has_idle_timer) in curves {
        let model = curve.series().message_model();
        for row in curve.table_rows() {
            let is_unbatched = has_idle_timer && curve.table_rows().count() == 1;
            let no_timeout = in_place_of_timeout(&row.runs);
            let x = if is_unbatched || row.point.label == no_timeout || row.point.label.is_empty() {
                no_timeout.to_owned()
            } else {
                row.point.x.to_string()
            };
            let mut cells = further.cells(shown);
            cells.push(x);
            for metric in &metrics {
                cells.push(format_metric(
                    metric.spread(row.runs.iter().copied()),
                    metric.decimals(),
                ));
            }
            cells.insert(
                model_column,
                model
                    .as_ref()
                    .and_then(|model| above_model(model, row))
                    .unwrap_or_else(|| "–".to_owned()),
            );
            cells.push(format!(
                "{}/{}",
                row.point.ok,
                row.point.runs + row.other_failures
            ));
            cells.extend(
                row.verdicts
                    .iter()
                    .take(limits.len())
                    .map(|verdict| marked_verdict(verdict, curve.series().is_forecast())),
            );
            sheet.rows.push(cells);
        }
    }
    if !chosen.has_messages() || series.iter().all(|series| series.message_model().is_none()) {
        sheet.remove(ABOVE_MODEL);
    }
    if series
        .iter()
        .flat_map(|series| &series.records)
        .any(|record| !record.has_verdict())
    {
        sheet.remove(CORRECT);
    }
    // Without a batch timeout, the axis of alternatives is an arbitrary setting.
    let has_one_value = Series::are_alternatives(series) || series.iter().all(Series::is_as_it_is);
    if has_one_value
        && series.iter().any(|series| {
            series.axis != Parameter::BatchTimeout
                || series.is_as_it_is() && !series.records[0].has_verdict()
        })
    {
        sheet.remove(&axis_title(series));
    }
    sheet
}

/// Returns the metrics that a correct run has. Without any such run, returns Maelstrom's.
fn measured_metrics(series: &[Series<'_>]) -> Vec<Metric> {
    let correct: Vec<_> = series
        .iter()
        .flat_map(|series| &series.records)
        .filter(|run| run.is_ok())
        .collect();
    let mut metrics = Metric::ALL.to_vec();
    if correct.is_empty() {
        metrics.retain(|metric| metric.is_maelstroms());
    } else {
        metrics.retain(|metric| correct.iter().any(|run| metric.of(run).is_some()));
    }
    // A batcher changes no body, so its bytes are not those of a node that batches.
    metrics
        .retain(|metric| *metric != Metric::BytesPerOp || !series.iter().all(Series::is_forecast));
    metrics
}

fn above_model(model: &MessageModel, row: &Row<'_>) -> Option<String> {
    let modelled = model.msgs_per_op(Duration::from_secs_f64(row.point.x / 1e3));
    let percent = 100.0 * (row.point.msgs_per_op?.median / modelled - 1.0);
    (modelled > 0.0).then(|| format!("{:+} %", percent.round_ties_even() as i64))
}

/// Words a verdict. "Failed" is only for runs that were not correct.
pub(crate) fn verdict(verdict: &RowVerdict) -> String {
    match verdict.judgement {
        ConfigurationVerdict::Missed => {
            let metrics: Vec<&str> = verdict.missed.iter().map(|metric| metric.label()).collect();
            format!("missed: {}", metrics.join(", "))
        }
        judgement if verdict.has_unfit_design && judgement != ConfigurationVerdict::Failed => {
            "failed: partitions".to_owned()
        }
        judgement => judgement.verdict().label().to_owned(),
    }
}

/// Like [`verdict`], but a forecast is never a pass.
pub(crate) fn verdict_or_forecast(row: &RowVerdict, is_forecast: bool) -> String {
    match row.judgement {
        ConfigurationVerdict::Passed if is_forecast && !row.has_unfit_design => {
            "would pass".to_owned()
        }
        _ => verdict(row),
    }
}

/// Like [`verdict_or_forecast`], without saying what was missed.
pub(crate) fn verdict_in_a_word(row: &RowVerdict, is_forecast: bool) -> &'static str {
    match row.judgement {
        ConfigurationVerdict::Missed => "missed",
        ConfigurationVerdict::Passed if is_forecast && !row.has_unfit_design => "would pass",
        _ => row.verdict().label(),
    }
}

fn column_title(metric: Metric) -> &'static str {
    if metric == Metric::BusiestShare {
        TOP_NODE_SHARE
    } else {
        metric.label()
    }
}

fn marked_verdict(row: &RowVerdict, is_forecast: bool) -> String {
    let verdict = match row.too_close_to {
        _ if row.is_rejected => "rejected".to_owned(),
        _ if row.has_unfit_design => verdict(row),
        Some(metric) => format!("too close: {}", metric.label()),
        None if row.judgement == ConfigurationVerdict::WithinSoFar => "too few runs".to_owned(),
        None => verdict_or_forecast(row, is_forecast),
    };
    if row.is_recommended {
        format!("{verdict} {STAR}")
    } else {
        verdict
    }
}

/// Explains the star, if a row has one.
pub(crate) fn explain_marks(conclusions: &Conclusions<'_>) -> Option<String> {
    let mut rows = conclusions.curves().iter().flat_map(Curve::table_rows);
    rows.any(Row::is_recommended)
        .then(|| format!("{STAR}: recommended."))
}

/// Returns the legend of [`medians`]. If there are limits, the legend ends in a colon, because the caller
/// lists them next.
pub(super) fn legend(conclusions: &Conclusions<'_>) -> String {
    let series = conclusions.series();
    let limits = conclusions.limits();
    let is_typed = series
        .iter()
        .flat_map(|one| &one.records)
        .any(|record| !record.has_verdict());
    let runs = if is_typed { "rows" } else { "correct runs" };
    let mut legend = format!("Latencies in ms; medians over the {runs}, and their range");
    if series.iter().any(|series| series.message_model().is_some()) {
        legend.push_str(
            "; vs. theory: how many more messages the node sent than a model predicts for its hops and timeout. \
             At short timeouts, the node can send fewer, because requests that reach it together share a batch",
        );
    }
    if series
        .iter()
        .flat_map(|one| &one.records)
        .any(|record| record.busiest_share().is_some())
    {
        legend.push_str(
            "; top node's share: the largest share of the messages that one node sends or receives",
        );
    }
    legend.push('.');
    if let Some(marks) = explain_marks(conclusions) {
        legend.push_str(&format!(" {marks}"));
    }
    if !limits.is_empty() {
        legend.push_str(
            " passed: every run met the limits, with room for their noise; too close or too few runs: \
             the next run may miss them; missed: the next run would miss \
             this limit, or every run did; failed: a run was not correct. Limits:",
        );
    }
    legend
}
