//! The overview at the top of a comparison of sweeps. It lists unfinished sweeps, the best passing
//! configurations, and the verdicts that changed.

use bench_harness::plural::count;
use bench_sweep::analysis::advice::describe::describe;
use bench_sweep::analysis::compare::{Standing, VerdictChange};

use crate::tables::comparison::Comparison;
use bench_sweep::analysis::advice::Verdict;

/// A sweep that lacks some of its planned runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unfinished {
    /// The sweep's name.
    pub sweep: String,
    pub done: usize,
    pub planned: usize,
    /// The command that executes the missing runs.
    pub command: String,
}

impl Unfinished {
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
    pub standings: &'a [Vec<Standing>],
    pub unfinished: &'a [Unfinished],
}

impl Overview<'_> {
    /// Returns one sentence for each comparison, which says whether the other sweep is better or worse.
    /// `can_repeat` is whether a sweep could add runs, which it cannot to a typed table.
    #[doc(hidden)]
    pub fn verdicts(&self, can_repeat: bool) -> Vec<String> {
        let verdict = |(comparison, standings): (&Comparison<'_>, &Vec<Standing>)| match standings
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

    /// Returns a section, as a heading and lines of text, for each `Standing` (the results of two sweeps
    /// against one set of limits).
    pub(crate) fn sections(&self) -> Vec<(String, Vec<String>)> {
        let mut sections = Vec::new();
        for (Comparison { first, other, .. }, standings) in
            self.comparisons.iter().zip(self.standings)
        {
            for Standing {
                limits,
                settings,
                best,
                changes,
            } in standings
            {
                let at = if settings.is_empty() {
                    String::new()
                } else {
                    format!(" at {settings}")
                };
                let best = [first, other]
                    .into_iter()
                    .zip(best)
                    .map(|(sweep, best)| match best {
                        Some(best) => format!("{sweep}: {}", describe(best)),
                        None => format!("{sweep}: no configuration reliably meets the limits"),
                    });
                let changed = changes.iter().map(|VerdictChange { configuration, before, after }| {
                    let [before, after] = [*before, *after].map(in_words);
                    format!("verdict changed: {configuration}: {before} in {first}, {after} in {other}")
                });
                let unchanged = changes.is_empty().then(|| "no verdict changed".to_owned());
                let lines = best.chain(changed).chain(unchanged).collect();
                sections.push((format!("Fewest messages within {limits}{at}"), lines));
            }
        }
        sections
    }
}

/// Words a verdict that does not tell a missed limit from a run that was not correct.
fn in_words(verdict: Verdict) -> &'static str {
    if verdict == Verdict::Fail {
        "did not pass"
    } else {
        verdict.label()
    }
}
