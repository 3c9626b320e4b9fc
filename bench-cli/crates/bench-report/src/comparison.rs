//! The differences between sweeps as text, JSON and Markdown.

use std::fmt::Write as _;
use std::ops::Range;

use anyhow::Context as _;
use bench_harness::plural::count;
use bench_sweep::analysis::Metric;
use bench_sweep::analysis::compare::{CompareOptions, Conclusion, Difference, NewFailure, SIGNIFICANCE};
use bench_test::output::sheet::Sheet;
use bench_test::output::wrap::wrapped;
use serde_json::json;

use crate::brief::WIDEST;
use crate::markdown;
use crate::markdown::escape;

/// The differences between a baseline sweep and one other sweep.
#[derive(Clone, Copy, Debug)]
pub struct Comparison<'a> {
    /// The name of the baseline sweep.
    pub first: &'a str,
    /// The name of the sweep that is compared with the baseline.
    pub other: &'a str,
    /// The options of the comparison, such as the primary metrics and the threshold.
    pub question: &'a CompareOptions,
    /// Both primary and exploratory differences.
    pub differences: &'a [Difference],
    /// The configurations that fail only in the other sweep.
    pub failures: &'a [NewFailure],
    /// The title of the column with the x values.
    pub axis: &'a str,
}

/// Which differences the tables show. JSON always has all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shown {
    /// Primary differences, the default metrics pooled over all x values, and significant differences that a pooled
    /// one does not already show.
    Relevant,
    /// Every difference.
    All,
}

impl Comparison<'_> {
    /// Counts the primary differences that are significantly worse, plus the configurations that newly fail.
    pub fn regressions(&self) -> usize {
        self.worse() + self.failures.len()
    }

    fn worse(&self) -> usize {
        self.primary().filter(|difference| difference.is_regression()).count()
    }

    fn primary(&self) -> impl Iterator<Item = &Difference> {
        self.differences.iter().filter(|difference| difference.is_primary())
    }

    fn shown(&self, shown: Shown) -> impl Iterator<Item = &Difference> {
        let is_shown = move |one: &&Difference| {
            let is_important = one.x.is_none() && CompareOptions::default().figures.contains(&one.figure);
            shown == Shown::All
                || one.is_primary()
                || is_important
                || one.is_significant() && !self.is_implied(one)
        };
        self.differences.iter().filter(is_shown)
    }

    /// Returns whether `one` is at a single x, and the difference over all x has the same conclusion.
    fn is_implied(&self, one: &Difference) -> bool {
        let mut pooled =
            self.differences.iter().filter(|other| other.x.is_none() && other.series == one.series);
        one.x.is_some()
            && pooled.any(|other| other.figure == one.figure && other.conclusion == one.conclusion)
    }

    fn title(&self) -> String {
        format!("{} → {}", self.first, self.other)
    }

    /// Returns one line per series, such as `hub: -12.0 % msgs/op, +40.0 % median latency`, followed
    /// by one line per new failure.
    fn ratios(&self) -> Vec<String> {
        let primary: Vec<&Difference> = self.primary().collect();
        let group = primary.chunk_by(|one, other| one.series == other.series);
        let line = |group: &[&Difference]| {
            if group.iter().all(|one| is_equal(one)) {
                return format!("{}: equal in every measurement", group[0].series);
            }
            let mut ratios: Vec<String> = group.iter().map(|one| ratio(one)).collect();
            // Sweeps recommend by messages, so a change in them belongs here even if they have no limit.
            let messages = self.differences.iter().filter(|one| {
                let is_overall = one.series == group[0].series && one.x.is_none();
                is_overall && one.figure == Metric::MsgsPerOp && !one.is_primary() && one.is_significant()
            });
            ratios.extend(messages.map(ratio));
            format!("{}: {}", group[0].series, ratios.join(", "))
        };
        group.map(line).chain(self.failures.iter().map(failure)).collect()
    }

    /// Says in which primary metrics the other sweep is better or worse.
    pub(crate) fn verdict(&self, can_repeat: bool) -> String {
        let Comparison { first, other, .. } = self;
        let mut worse = self.metrics(|one| one.conclusion == Conclusion::Worse);
        worse.extend((!self.failures.is_empty()).then(|| "failed runs".to_owned()));
        let worse = worse.join(", ");
        let better = self.metrics(|one| one.conclusion == Conclusion::Better).join(", ");
        let is_tested = |one: &Difference| one.conclusion != Conclusion::SingleRuns || is_equal(one);
        let tested = self.metrics(is_tested).join(", ");
        let is_missing = |metric: &&Metric| !self.primary().any(|one| one.figure == **metric);
        let missing: Vec<_> =
            self.question.figures.iter().filter(is_missing).map(|metric| metric.label()).collect();
        let verdict = match (worse.is_empty(), better.is_empty()) {
            (false, false) => format!("{other} is worse than {first} in {worse}, and better in {better}"),
            (false, true) => format!("{other} is worse than {first} in {worse}"),
            (true, false) => format!("{other} is better than {first} in {better}"),
            (true, true) if tested.is_empty() => {
                let advice = if can_repeat { "; add --runs" } else { "" };
                format!("undecided: too few runs to tell whether {other} differs from {first}{advice}")
            }
            (true, true) => format!("{other} does not differ significantly from {first} in {tested}"),
        };
        if missing.is_empty() {
            verdict
        } else {
            format!("{verdict}; not measured in both: {}", missing.join(", "))
        }
    }

    /// Names the metrics with a primary difference that `is_meant`, and in how many series unless in all.
    fn metrics(&self, is_meant: impl Fn(&Difference) -> bool) -> Vec<String> {
        let name = |metric: Metric| {
            let all = || self.primary().filter(move |one| one.figure == metric);
            match (all().filter(|one| is_meant(one)).count(), all().count()) {
                (0, _) => None,
                (meant, all) if meant == all => Some(metric.label().to_owned()),
                (meant, all) => Some(format!("{} ({meant} of {all} series)", metric.label())),
            }
        };
        Metric::ALL.into_iter().filter_map(name).collect()
    }

    /// Returns the legend of the table, which says how many differences are hidden.
    fn legend(&self, shown: Shown) -> String {
        let mut text = "Means; in brackets, the confidence interval of the difference.".to_owned();
        let hidden = self.differences.len() - self.shown(shown).count();
        if hidden > 0 {
            let _ = write!(text, " --all shows {hidden} more.");
        }
        text
    }

    fn columns(&self) -> [&str; COLUMNS] {
        ["series", self.axis, "", self.first, self.other, "difference", "p", "verdict"]
    }
}

const COLUMNS: usize = 8;
/// The index of the column `difference`.
const CHANGE: usize = 5;
/// The end of an interval above which its digits say nothing.
const MAX_SHOWN_CHANGE: f64 = 1e4;
/// The indices of the numeric columns, which are aligned right.
const NUMBERS: Range<usize> = 3..7;

/// Formats the comparisons for a terminal of `width` columns.
pub fn text(comparisons: &[Comparison<'_>], shown: Shown, width: usize) -> String {
    let mut text = String::new();
    for comparison in comparisons {
        text.push_str(&wrapped(&comparison.title(), width));
        for line in comparison.ratios() {
            text.push_str(&wrapped(&format!("  {line}"), width));
        }
        let table = table(comparison, shown, width.min(WIDEST));
        let _ = writeln!(text, "\n{table}");
        let _ = writeln!(text, "{}", wrapped(&comparison.legend(shown), width));
    }
    text
}

/// Formats one row per difference, grouped by series. If the names of the sweeps make the table too wide,
/// their columns are titled `first` and `other`. If that is not enough, the intervals get a line of their own.
fn table(comparison: &Comparison<'_>, shown: Shown, width: usize) -> String {
    /// A name of this length takes hardly more room than the values below it.
    const SHORT_NAME: usize = 8;
    let is_short = [comparison.first, comparison.other].iter().all(|name| name.chars().count() <= SHORT_NAME);
    let fits = |table: &String| is_whole(table, width);
    let keeps_names = is_short || fits(&rows(comparison, shown, usize::MAX, " ("));
    let unnamed = Comparison { first: "first", other: "other", ..*comparison };
    let comparison = if keeps_names { comparison } else { &unnamed };
    Some(rows(comparison, shown, width, " ("))
        .filter(fits)
        .unwrap_or_else(|| rows(comparison, shown, width, "\n("))
}

/// Returns whether `table` fits `width` without having been split, which would part the verdicts from their rows.
fn is_whole(table: &str, width: usize) -> bool {
    let rules = table.lines().filter(|line| line.starts_with('─')).count();
    rules == 1 && table.lines().all(|line| line.chars().count() <= width)
}

/// Formats the table. `bracket` opens the interval after a change.
fn rows(comparison: &Comparison<'_>, shown: Shown, width: usize, bracket: &str) -> String {
    let mut sheet = Sheet::new(&comparison.columns()[1..]);
    sheet.numbers = NUMBERS.start - 1..NUMBERS.end - 1;
    let mut names = Vec::new();
    for difference in comparison.shown(shown) {
        if names.last() != Some(&&difference.series) {
            names.push(&difference.series);
            // An empty row is a placeholder, replaced below by the name of the series.
            sheet.rows.push(vec![String::new(); COLUMNS - 1]);
        }
        let mut cells = cells(difference);
        cells[CHANGE] = cells[CHANGE].replace(" (", bracket);
        sheet.rows.push(cells[1..].to_vec());
    }
    // The interval tells whether a change is significant, too.
    if !is_whole(&sheet.text(COLUMNS - 2, width), width) {
        sheet.remove("p");
        sheet.numbers.end -= 1;
    }
    let mut names = names.into_iter().map(|name| wrapped(name, width));
    let line = |line: &str| match line {
        "" => names.next().unwrap_or_default(),
        line => format!("{line}\n"),
    };
    sheet.text(sheet.header.len() - 1, width).lines().map(line).collect::<String>().trim_end().to_owned()
}

/// Formats the comparisons as Markdown, for a README or a pull request.
pub fn markdown(comparisons: &[Comparison<'_>], shown: Shown) -> String {
    let mut text = String::new();
    for comparison in comparisons {
        let mut sheet = Sheet::new(&comparison.columns());
        sheet.numbers = NUMBERS;
        sheet.rows = comparison.shown(shown).map(|one| cells(one).to_vec()).collect();
        let (title, ratios) = (escape(&comparison.title()), markdown::list(&comparison.ratios()));
        let (table, legend) = (markdown::table(&sheet), comparison.legend(shown));
        let _ = write!(text, "### {title}\n\n{ratios}{table}\n{legend}\n\n");
    }
    text.truncate(text.trim_end().len());
    text.push('\n');
    text
}

/// Formats the comparisons as a JSON array. Latencies are in milliseconds; `change`, `margin` and `interval` are
/// fractions of the baseline. In a difference pooled over all x values, `x` is `null`, and `first` and `other`
/// are geometric means.
pub fn json(comparisons: &[Comparison<'_>]) -> anyhow::Result<String> {
    let text = serde_json::to_string_pretty(&comparisons.iter().map(json_value).collect::<Vec<_>>());
    Ok(text.context("the differences cannot be written as JSON")? + "\n")
}

pub(crate) fn json_value(comparison: &Comparison<'_>) -> serde_json::Value {
    let difference = |difference: &Difference| {
        json!({
            "series": difference.series,
            "x": difference.x,
            "figure": difference.figure.label(),
            "role": difference.role.name(),
            "runs": difference.runs,
            "first": difference.means.map(|(first, _)| first),
            "other": difference.means.map(|(_, other)| other),
            "change": difference.relative,
            "margin": difference.margin,
            "interval": difference.interval(),
            "p": difference.p,
            "verdict": verdict(difference),
        })
    };
    json!({
        "first": comparison.first,
        "other": comparison.other,
        "regressions": comparison.regressions(),
        "failures": comparison.failures,
        "differences": comparison.differences.iter().map(difference).collect::<Vec<_>>(),
    })
}

fn cells(difference: &Difference) -> [String; COLUMNS] {
    let shown = |mean: f64| difference.figure.show(mean);
    let interval = difference.interval();
    let decimals = usize::from(interval.is_none_or(|(low, high)| high - low < 0.2));
    let percent = |change: f64| match change {
        ..MAX_SHOWN_CHANGE => format!("{:+.decimals$}", change * 100.0),
        _ => "∞".to_owned(),
    };
    let interval =
        interval.map(|(low, high)| format!(" ({} to {})", percent(low), percent(high))).unwrap_or_default();
    let role = if difference.is_primary() { "" } else { " (not gated)" };
    [
        difference.series.clone(),
        difference.x.map_or_else(|| "all".to_owned(), |x| x.to_string()),
        difference.figure.label().to_owned(),
        difference.means.map(|(first, _)| shown(first)).unwrap_or_default(),
        difference.means.map(|(_, second)| shown(second)).unwrap_or_default(),
        format!("{:+.decimals$} %{interval}", difference.relative * 100.0),
        difference.p.map_or_else(|| "–".to_owned(), format_p_value),
        match difference.conclusion {
            Conclusion::NotSignificant if is_negligible(difference) => format!("within the threshold{role}"),
            Conclusion::NotSignificant if difference.is_primary() => {
                format!("{} ({})", verdict(difference), sample_sizes(difference.runs))
            }
            _ => format!("{}{role}", verdict(difference)),
        },
    ]
}

fn failure(NewFailure { configuration, failed, runs }: &NewFailure) -> String {
    format!("{configuration}: worse, since {failed} of {} failed", count(*runs, "run"))
}

/// Formats the numbers of runs as `n = 3`, or as `n = 3 and 5` if the two sweeps differ.
fn sample_sizes((before, after): (usize, usize)) -> String {
    if before == after { format!("n = {before}") } else { format!("n = {before} and {after}") }
}

fn format_p_value(p: f64) -> String {
    if p < 0.001 { "< 0.001".to_owned() } else { format!("{p:.3}") }
}

/// Returns whether the difference compares single runs that measured exactly the same value.
fn is_equal(difference: &Difference) -> bool {
    let same = difference.means.is_none_or(|(first, other)| first == other);
    difference.conclusion == Conclusion::SingleRuns && difference.relative == 0.0 && same
}

/// Returns whether a difference that does not count is nevertheless more than chance.
fn is_negligible(difference: &Difference) -> bool {
    difference.p.is_some_and(|p| p < SIGNIFICANCE)
}

fn verdict(difference: &Difference) -> &'static str {
    match difference.conclusion {
        Conclusion::SingleRuns if is_equal(difference) => "equal",
        conclusion => conclusion_in_words(conclusion),
    }
}

pub(crate) fn conclusion_in_words(conclusion: Conclusion) -> &'static str {
    match conclusion {
        Conclusion::SingleRuns => "single runs",
        Conclusion::Worse => "worse",
        Conclusion::Better => "better",
        Conclusion::NotSignificant => "not significant",
    }
}

/// Describes a change: `-88.6 % msgs/op (8.8 × fewer)`, `+3.0 % max latency (not significant, n = 3)`.
fn ratio(difference: &Difference) -> String {
    /// The smallest ratio that is also written as a factor.
    const MIN_FACTOR: f64 = 2.0;
    let ratio = 1.0 + difference.relative;
    let what = difference.figure.noun();
    let less = if difference.figure == Metric::MsgsPerOp { "fewer" } else { "lower" };
    let percent = format!("{:+.1} % {what}", difference.relative * 100.0);
    let change = if ratio >= MIN_FACTOR {
        format!("{percent} ({} ×)", format_factor(ratio))
    } else if ratio > 0.0 && 1.0 / ratio >= MIN_FACTOR {
        format!("{percent} ({} × {less})", format_factor(1.0 / ratio))
    } else {
        percent
    };
    match difference.conclusion {
        Conclusion::NotSignificant if is_negligible(difference) => format!("{change} (within the threshold)"),
        Conclusion::NotSignificant => {
            format!("{change} (not significant, {})", sample_sizes(difference.runs))
        }
        Conclusion::SingleRuns => format!("{change} (single runs)"),
        Conclusion::Better | Conclusion::Worse => change,
    }
}

/// Formats a factor with one decimal if it is less than 10, and as a whole number otherwise.
fn format_factor(factor: f64) -> String {
    if factor < 9.95 { format!("{factor:.1}") } else { format!("{factor:.0}") }
}

#[cfg(test)]
mod tests {
    use bench_sweep::analysis::compare::Role;

    use super::*;

    fn comparison<'a>(differences: &'a [Difference], question: &'a CompareOptions) -> Comparison<'a> {
        Comparison { first: "main", other: "branch", question, differences, failures: &[], axis: "timeout" }
    }

    fn differences() -> [Difference; 2] {
        let worse = Difference {
            series: "hub | 25 nodes".to_owned(),
            x: Some(50.0),
            figure: Metric::Max,
            role: Role::Primary,
            runs: (3, 3),
            means: Some((100.0, 150.0)),
            relative: 0.5,
            margin: Some(0.1),
            p: Some(0.0001),
            conclusion: Conclusion::Worse,
        };
        let conclusion = Conclusion::SingleRuns;
        let single = Difference { x: None, means: None, margin: None, p: None, conclusion, ..worse.clone() };
        [worse, single]
    }

    #[test]
    fn markdown_is_tables_with_escaped_bars() {
        let text = markdown(&[comparison(&differences(), &CompareOptions::default())], Shown::Relevant);
        assert_eq!(
            text,
            "### main → branch\n\n\
             - hub \\| 25 nodes: +50.0 % max latency, +50.0 % max latency (single runs)\n\n\
             | series | timeout |  | main | branch | difference | p | verdict |\n\
             |---|---|---|---:|---:|---:|---:|---|\n\
             | hub \\| 25 nodes | 50 | max | 100 ms | 150 ms | +50 % (+40 to +61) | \\< 0.001 | worse |\n\
             | hub \\| 25 nodes | all | max |  |  | +50.0 % | – | single runs |\n\n\
             Means; in brackets, the confidence interval of the difference.\n"
        );
    }

    #[test]
    fn the_verdict_names_what_is_worse_and_what_is_better() {
        let [worse, single] = differences();
        let with = |figure, conclusion| Difference { figure, conclusion, ..worse.clone() };
        let question = CompareOptions { figures: vec![Metric::Max], ..CompareOptions::default() };
        let verdict = |differences: &[Difference]| comparison(differences, &question).verdict(true);
        let (better, same) =
            (with(Metric::MsgsPerOp, Conclusion::Better), with(Metric::Max, Conclusion::NotSignificant));
        assert_eq!(
            verdict(&[worse.clone(), better.clone(), same.clone()]),
            "branch is worse than main in max (1 of 2 series), and better in msgs/op"
        );
        assert_eq!(verdict(&[better, same.clone()]), "branch is better than main in msgs/op");
        let all = comparison(std::slice::from_ref(&same), &CompareOptions::default()).verdict(true);
        assert!(all.ends_with(" in max; not measured in both: msgs/op, median"), "{all}");
        assert_eq!(verdict(&[same]), "branch does not differ significantly from main in max");
        assert!(verdict(&[single]).starts_with("undecided: too few runs"));
    }

    #[test]
    fn equal_single_runs_are_summarized_in_one_line() {
        let [worse, single] = differences();
        let equal = Difference { relative: 0.0, ..single };
        let both = [equal.clone(), Difference { figure: Metric::P50, ..equal }];
        let question = CompareOptions::default();
        let text = text(&[comparison(&both, &question)], Shown::Relevant, 80);
        assert!(text.contains("hub | 25 nodes: equal in every measurement\n"), "{text}");
        assert!(!text.contains("single runs") && verdict(&worse) == "worse", "{text}");
        let named = Comparison { first: "<script>", ..comparison(&both, &question) };
        assert!(!markdown(&[named], Shown::Relevant).contains(" <script>"));
    }

    #[test]
    fn insignificant_differences_are_shown_on_request() {
        let [worse, _] = differences();
        let quiet = Difference {
            relative: 0.42,
            p: Some(0.025),
            role: Role::Exploratory,
            conclusion: Conclusion::NotSignificant,
            ..worse.clone()
        };
        let (differences, question) = ([worse, quiet], CompareOptions::default());
        let text = |shown| text(&[comparison(&differences, &question)], shown, usize::MAX);
        assert!(!text(Shown::Relevant).contains("(not gated)"), "{}", text(Shown::Relevant));
        assert!(text(Shown::Relevant).contains("--all shows 1 more."));
        // The series name gets a line of its own; with the name the row would need 107 columns.
        let all = text(Shown::All);
        assert!(all.contains("\nhub | 25 nodes\n"), "{all}");
        assert!(all.contains("not significant (not gated)"), "{all}");
    }

    #[test]
    fn wide_rows_keep_their_verdicts_and_repeat_no_pooled_difference() {
        let [worse, _] = differences();
        let wide = Difference { means: Some((12345.0, 123456.0)), relative: 9.0, margin: Some(2.0), ..worse };
        let at =
            |x, conclusion| Difference { x: Some(x), role: Role::Exploratory, conclusion, ..wide.clone() };
        let all = [at(50.0, Conclusion::Worse), at(77.0, Conclusion::Better), Difference { x: None, ..wide }];
        let question = CompareOptions::default();
        let comparison = Comparison { axis: "retransmission (ms)", ..comparison(&all, &question) };
        assert_eq!(
            comparison.shown(Shown::Relevant).map(|one| one.x).collect::<Vec<_>>(),
            [Some(77.0), None]
        );
        let shown = table(&comparison, Shown::All, 80);
        assert!(is_whole(&shown, 80), "{shown}");
    }

    #[test]
    fn long_names_break_and_numbers_do_not() {
        let name = "hub (5 nodes, latency 50 ms exponential, partition every 2 s) → gossip (5 nodes)";
        let named = |one: Difference| Difference {
            series: name.to_owned(),
            conclusion: Conclusion::NotSignificant,
            p: Some(0.123),
            role: Role::Exploratory,
            ..one
        };
        let (differences, question) = (differences().map(named), CompareOptions::default());
        let first = "results/long-names/of-some-folder/before/sweep.csv";
        let other = "results/long-names/of-some-folder/after/sweep.csv";
        let comparison = Comparison { first, other, ..comparison(&differences, &question) };
        for width in [80, 100] {
            let shown = table(&comparison, Shown::All, width);
            assert!(shown.lines().all(|line| line.chars().count() <= width), "{shown}");
            let words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
            let numbers = "50 max 100 ms 150 ms +50 % (+40 to +61) 0.123 not";
            assert_eq!(shown.lines().filter(|line| words(line).starts_with(numbers)).count(), 1, "{shown}");
            // The series name appears once, wrapped if necessary.
            assert_eq!(words(&shown).matches(name).count(), 1, "{shown}");
        }
        let shown = table(&comparison, Shown::All, 100);
        assert!(shown.lines().any(|line| line == name), "{shown}");
    }

    #[test]
    fn changes_are_per_cent_as_in_the_table() {
        let said = |metric, relative: f64, conclusion, runs| {
            let [worse, _] = differences();
            ratio(&Difference { figure: metric, relative, conclusion, runs, p: Some(0.5), ..worse })
        };
        let better = |metric, relative| said(metric, relative, Conclusion::Better, (3, 3));
        assert_eq!(better(Metric::MsgsPerOp, 1.0 / 8.8 - 1.0), "-88.6 % msgs/op (8.8 × fewer)");
        assert_eq!(better(Metric::MsgsPerOp, 1.0 / 24.0 - 1.0), "-95.8 % msgs/op (24 × fewer)");
        assert_eq!(better(Metric::P50, 1.0 / 1.4 - 1.0), "-28.6 % median latency");
        assert_eq!(
            said(Metric::Max, 0.42, Conclusion::NotSignificant, (3, 5)),
            "+42.0 % max latency (not significant, n = 3 and 5)"
        );
        assert_eq!(said(Metric::Max, 0.031, Conclusion::Worse, (3, 3)), "+3.1 % max latency");
    }

    #[test]
    fn json_has_numbers_and_nulls() {
        let differences = differences();
        let text = json(&[comparison(&differences, &CompareOptions::default())]);
        let read: serde_json::Value = serde_json::from_str(&text.expect("JSON")).expect("JSON");
        assert_eq!(read[0]["regressions"], 1);
        let [worse, single] = [&read[0]["differences"][0], &read[0]["differences"][1]];
        assert_eq!((&worse["x"], &worse["other"]), (&50.0.into(), &150.0.into()));
        assert_eq!((&worse["change"], &worse["verdict"]), (&0.5.into(), &"worse".into()));
        assert!(single["x"].is_null() && single["p"].is_null() && single["first"].is_null());
    }
}
