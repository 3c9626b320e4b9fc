//! The overview at the top of a comparison of sweeps. It lists unfinished sweeps, the best passing
//! configurations, and the verdicts that changed.

use bench_analysis::advice::{Assessed, LimitVerdict};
use bench_analysis::compare::{ComparedResults, VerdictChange};
use bench_data::spec::names::distinct;
use bench_harness::plural::count;

use crate::tables::comparison::Comparison;

/// A sweep that lacks some of its planned runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnfinishedSweep {
    /// The sweep's name.
    pub sweep: String,
    pub done: usize,
    pub planned: usize,
    /// The command that executes the missing runs.
    pub command: String,
}

impl UnfinishedSweep {
    pub(crate) fn sentence(&self) -> String {
        format!(
            "{} is unfinished: {} of {} runs are done.",
            self.sweep, self.done, self.planned
        )
    }
}

/// The summary that is printed above the tables of differences between sweeps.
#[derive(Clone, Copy, Debug)]
pub struct Overview<'a> {
    pub comparisons: &'a [Comparison<'a>],
    /// For each of `comparisons`, how its two sweeps perform against each set of limits.
    pub standings: &'a [Vec<ComparedResults>],
    pub unfinished: &'a [UnfinishedSweep],
}

impl Overview<'_> {
    /// Returns one sentence for each comparison, which says whether the other sweep is better or worse.
    /// `can_repeat` is whether a sweep could add runs, which it cannot to a typed table.
    pub fn verdicts(&self, can_repeat: bool) -> Vec<String> {
        let verdict =
            |(comparison, standings): (&Comparison<'_>, &Vec<ComparedResults>)| match standings
                .iter()
                .map(|standing| standing.changes.len())
                .sum()
            {
                0 => format!("{}.", comparison.verdict(can_repeat)),
                changes => {
                    format!(
                        "{}; {} on the limits changed.",
                        comparison.verdict(can_repeat),
                        count(changes, "verdict")
                    )
                }
            };
        self.comparisons
            .iter()
            .zip(self.standings)
            .map(verdict)
            .collect()
    }

    /// Returns a heading and its lines for each set of limits: the best configuration of each sweep, as `describe` words
    /// it, and the verdicts that have changed.
    pub(crate) fn sections(&self, describe: fn(&Assessed) -> String) -> Vec<(String, Vec<String>)> {
        let mut sections: Vec<(String, Vec<String>)> = Vec::new();
        for (comparison, standings) in self.comparisons.iter().zip(self.standings) {
            let sweeps = [comparison.first, comparison.other];
            for standing in standings {
                let mut lines = Vec::new();
                for (sweep, best) in sweeps.into_iter().zip(&standing.best) {
                    lines.push(match best {
                        Some(best) => format!("{sweep}: {}", describe(best)),
                        None => format!("{sweep}: no configuration reliably meets the limits"),
                    });
                }
                lines.extend(changed_verdicts(&standing.changes, sweeps));

                let heading = heading(standing);
                match sections.iter_mut().find(|section| section.0 == heading) {
                    // The first sweep has its line already.
                    Some((_, earlier)) => earlier.extend(lines.into_iter().skip(1)),
                    None => sections.push((heading, lines)),
                }
            }
        }
        sections
    }
}

fn heading(
    ComparedResults {
        limits, settings, ..
    }: &ComparedResults,
) -> String {
    if settings.is_empty() {
        format!("Fewest messages within {limits}")
    } else {
        format!("Fewest messages within {limits} at {settings}")
    }
}

/// Returns one line for all configurations whose verdict has changed in the same way.
fn changed_verdicts(changes: &[VerdictChange], [first, other]: [&str; 2]) -> Vec<String> {
    let mut lines = Vec::new();
    for words in distinct(changes.iter().map(before_and_after)) {
        let alike = changes
            .iter()
            .filter(|change| before_and_after(change) == words);
        let names = list_configurations(alike.map(|change| change.configuration.as_str()));
        let [before, after] = words;
        lines.push(format!(
            "result changed: {names}: {before} in {first}, {after} in {other}"
        ));
    }
    lines
}

fn before_and_after(change: &VerdictChange) -> [&'static str; 2] {
    [change.before, change.after].map(in_words)
}

/// Joins names without repeating their series, as in `hub at 50 ms, 100 ms`.
fn list_configurations<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let mut parts = Vec::new();
    let mut last_series = None;
    for name in names {
        let (series, value) = name.rsplit_once(" at ").unwrap_or((name, name));
        parts.push(if last_series == Some(series) {
            value
        } else {
            name
        });
        last_series = Some(series);
    }
    parts.join(", ")
}

/// Words a verdict that does not tell a missed limit from a run that was not correct.
fn in_words(verdict: LimitVerdict) -> &'static str {
    if verdict == LimitVerdict::Fail {
        "did not pass"
    } else {
        verdict.label()
    }
}
