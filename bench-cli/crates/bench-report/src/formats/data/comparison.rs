//! The differences between sweeps as JSON.

use anyhow::Context as _;
use bench_analysis::advice::Assessed;
use bench_analysis::compare::{BytesChange, ComparedResults, Difference, VerdictChange};
use bench_data::record::{Metric, stored_label};
use bench_data::spec::Limits;
use serde_json::{Value, json};

use crate::plot::Selection;
use crate::sentences::differences::{conclusion_in_words, verdict};
use crate::sentences::equation;
use crate::sentences::standings::{Overview, UnfinishedSweep};
use crate::tables::comparison::Comparison;

/// Converts a comparison. Latencies are in milliseconds; `change` and `interval` are fractions of the baseline. In a
/// difference pooled over all x values, `x` is `null`, and `first` and `other` are geometric means.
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

impl Overview<'_> {
    /// Formats the comparisons as a JSON array, each with the keys `best`, `changed_verdicts` and `unfinished`.
    /// The key `gate` of each comparison has its element of `gates`, or `null`, and likewise for `bytes` and `slopes`.
    pub fn json(
        &self,
        gates: &[Value],
        bytes: &[Value],
        slopes: &[Value],
    ) -> anyhow::Result<String> {
        let mut all = Vec::new();
        for (comparison, standings) in self.comparisons.iter().zip(self.standings) {
            let best = standings.iter().map(|ComparedResults { limits, settings, best, .. }| {
                let [first, other] = best.each_ref().map(|best| best.as_ref().map(configuration));
                json!({ "limits": key(limits), "label": stored_label(limits), "settings": settings, "first": first, "other": other })
            });
            let changes = standings.iter().flat_map(|standing| {
                standing.changes.iter().map(
                    |VerdictChange {
                         configuration,
                         before,
                         after,
                     }| {
                        json!({
                            "limits": key(&standing.limits),
                        "label": stored_label(&standing.limits),
                            "configuration": configuration,
                            "first": before.to_string(),
                            "other": after.to_string(),
                        })
                    },
                )
            });
            let is_own = |one: &&UnfinishedSweep| {
                [comparison.first, comparison.other].contains(&one.sweep.as_str())
            };
            let unfinished = self.unfinished.iter().filter(is_own);
            let mut value = json_value(comparison);
            value["best"] = best.collect();
            value["changed_verdicts"] = changes.collect();
            value["unfinished"] = unfinished
                .map(|one| json!({ "sweep": one.sweep, "done": one.done, "planned": one.planned }))
                .collect();
            value["gate"] = gates.get(all.len()).cloned().into();
            value["bytes"] = bytes.get(all.len()).cloned().into();
            value["slopes"] = slopes.get(all.len()).cloned().into();
            all.push(value);
        }
        let text = serde_json::to_string_pretty(&all)
            .context("the differences cannot be written as JSON")?;
        Ok(bench_evidence::output::terminal::with_unicode_escapes(&text) + "\n")
    }
}

/// Converts the lines that the terminal shows for two sweeps of `selection`.
pub fn slopes_json(selection: &Selection<'_>, [first, other]: [usize; 2]) -> Value {
    let of_sweep = |sweep: usize| {
        let mut lines = Vec::new();
        for shown in selection.shown.iter().filter(|shown| shown.sweep == sweep) {
            for (figure, fit) in
                equation::labelled_lines(&shown.curve, &selection.metrics().latencies(&shown.curve))
            {
                lines.push(json!({
                    "series": shown.series.name,
                    "figure": figure,
                    "slope": fit.line.slope,
                    "slope_margin": fit.line.slope_margin(),
                    "intercept": fit.line.intercept,
                    "intercept_margin": fit.line.intercept_margin(),
                    "x_from": fit.range().start(),
                    "x_to": fit.range().end(),
                }));
            }
        }
        lines
    };
    json!({ "first": of_sweep(first), "other": of_sweep(other) })
}

/// Converts the changes in bytes, with the keys that the other differences have.
pub fn bytes_json(changes: &[BytesChange], has_limit: bool) -> Value {
    let change = |BytesChange {
                      series,
                      means,
                      relative,
                      interval,
                      p,
                      conclusion,
                  }: &BytesChange| {
        json!({
            "series": series,
            "role": if has_limit { "primary" } else { "exploratory" },
            "first": means.0,
            "other": means.1,
            "change": relative,
            "interval": interval,
            "p": p,
            "verdict": conclusion_in_words(*conclusion),
        })
    };
    changes.iter().map(change).collect()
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
    limits
        .challenge
        .map_or_else(|| limits.title(), str::to_owned)
}
