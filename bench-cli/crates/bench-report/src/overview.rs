//! The overview at the top of a comparison of sweeps. It lists unfinished sweeps, the best passing
//! configurations, and the verdicts that changed.

use std::fmt::Write as _;

use anyhow::Context as _;
use bench_harness::plural::count;
use bench_sweep::analysis::Metric;
use bench_sweep::analysis::advice::Assessed;
use bench_sweep::analysis::advice::describe::describe;
use bench_sweep::analysis::compare::{Standing, VerdictChange};
use bench_sweep::spec::Limits;
use bench_test::output::wrap::wrapped;
use serde_json::{Value, json};

use crate::comparison::{self, Comparison};
use crate::markdown::{self, escape};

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
    fn sentence(&self) -> String {
        format!("{} is unfinished: {} of {} runs are done.", self.sweep, self.done, self.planned)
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
    /// Formats the overview for a terminal of `width` columns. Empty if there is nothing to say.
    pub fn text(&self, width: usize) -> String {
        let mut text = String::new();
        for unfinished in self.unfinished {
            text.push_str(&wrapped(&format!("{} To finish it:", unfinished.sentence()), width));
            let _ = writeln!(text, "  {}\n", unfinished.command);
        }
        text + &sections_text(&self.sections(), width)
    }

    /// Formats the overview as Markdown. Omits commands, whose paths mean nothing on another machine.
    pub fn markdown(&self) -> String {
        let unfinished = self.unfinished.iter().map(|one| format!("**{}**\n\n", escape(&one.sentence())));
        unfinished.collect::<String>() + &sections_markdown(&self.sections())
    }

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
        self.comparisons.iter().zip(self.standings).map(verdict).collect()
    }

    /// Formats the comparisons as [`comparison::json`] does, with the keys `best`, `changed_verdicts` and
    /// `unfinished` added to each.
    pub fn json(&self) -> anyhow::Result<String> {
        self.json_with(&[], &[])
    }

    /// Like [`Overview::json`]. The key `gate` of each comparison has its element of `gates`, and `bytes` that of `bytes`, or `null`.
    #[doc(hidden)]
    pub fn json_with(&self, gates: &[Value], bytes: &[Value]) -> anyhow::Result<String> {
        let mut all = Vec::new();
        for (comparison, standings) in self.comparisons.iter().zip(self.standings) {
            let best = standings.iter().map(|Standing { limits, settings, best, .. }| {
                let [first, other] = best.each_ref().map(|best| best.as_ref().map(configuration));
                json!({ "limits": key(limits), "label": limits.stored_label(), "settings": settings, "first": first, "other": other })
            });
            let changes = standings.iter().flat_map(|standing| {
                standing.changes.iter().map(|VerdictChange { configuration, before, after }| {
                    json!({
                        "limits": key(&standing.limits),
                    "label": standing.limits.stored_label(),
                        "configuration": configuration,
                        "first": before.to_string(),
                        "other": after.to_string(),
                    })
                })
            });
            let is_own =
                |one: &&Unfinished| [comparison.first, comparison.other].contains(&one.sweep.as_str());
            let unfinished = self.unfinished.iter().filter(is_own);
            let mut value = comparison::json_value(comparison);
            value["best"] = best.collect();
            value["changed_verdicts"] = changes.collect();
            value["unfinished"] = unfinished
                .map(|one| json!({ "sweep": one.sweep, "done": one.done, "planned": one.planned }))
                .collect();
            value["gate"] = gates.get(all.len()).cloned().into();
            value["bytes"] = bytes.get(all.len()).cloned().into();
            all.push(value);
        }
        let text = serde_json::to_string_pretty(&all).context("the differences cannot be written as JSON")?;
        Ok(bench_test::output::terminal::with_unicode_escapes(&text) + "\n")
    }

    /// Returns a section, as a heading and lines of text, for each `Standing` (the results of two sweeps
    /// against one set of limits).
    fn sections(&self) -> Vec<(String, Vec<String>)> {
        let mut sections = Vec::new();
        for (Comparison { first, other, .. }, standings) in self.comparisons.iter().zip(self.standings) {
            for Standing { limits, settings, best, changes } in standings {
                let at = if settings.is_empty() { String::new() } else { format!(" at {settings}") };
                let best = [first, other].into_iter().zip(best).map(|(sweep, best)| match best {
                    Some(best) => format!("{sweep}: {}", describe(best)),
                    None => format!("{sweep}: no configuration reliably meets the limits"),
                });
                let changed = changes.iter().map(|VerdictChange { configuration, before, after }| {
                    let (before, after) = (before.label(), after.label());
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

/// Formats headings, each with its lines, for a terminal of `width` columns.
#[doc(hidden)]
pub fn sections_text(sections: &[(String, Vec<String>)], width: usize) -> String {
    let mut text = String::new();
    for (heading, lines) in sections {
        text.push_str(&wrapped(&format!("{heading}:"), width));
        text.extend(lines.iter().map(|line| wrapped(&format!("  {line}"), width)));
        text.push('\n');
    }
    text
}

/// Formats headings, each with its lines, as Markdown.
#[doc(hidden)]
pub fn sections_markdown(sections: &[(String, Vec<String>)]) -> String {
    let section = |(heading, lines): &(String, Vec<String>)| {
        format!("### {}\n\n{}", escape(heading), markdown::list(lines))
    };
    sections.iter().map(section).collect()
}

fn configuration(best: &Assessed) -> Value {
    let mean = |metric| best.predicted(metric).map(|predicted| predicted.mean);
    json!({
        "series": best.series,
        "x": best.x,
        "runs": best.runs,
        "msgs_per_op": mean(Metric::MsgsPerOp),
        "median": mean(Metric::P50),
        "max": mean(Metric::Max),
    })
}

/// Names limits for programs, which look for a challenge's bare name.
fn key(limits: &Limits) -> String {
    if limits.challenge().is_empty() { limits.short() } else { limits.challenge().to_owned() }
}
