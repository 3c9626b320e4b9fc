//! How a design has changed, with each version at its own answer.

use bench_sweep::analysis::Metric;
use bench_sweep::analysis::compare::answers::{Answer, Change, Significance, Step};

use crate::tables::medians;

/// Words the figures within the last of the limits, and each verdict that has changed:
/// `4.65 → 0.84 msgs/op, median 878 → 861 ms (within the noise); 3d: missed → passed`.
pub fn line(changes: &[Change<'_>]) -> Option<String> {
    let steps: Vec<String> = changes.last()?.steps().iter().map(step).collect();
    let mut clauses = Vec::from_iter((!steps.is_empty()).then(|| steps.join(", ")));
    for Change { limits, before, after } in changes.iter().filter(|change| !change.limits.is_empty()) {
        let [before, after] = [before, after].map(verdict);
        let name = limits.goal().challenge.unwrap_or("limits");
        if before != after {
            clauses.push(format!("{name}: {before} → {after}"));
        } else if steps.is_empty() {
            clauses.push(format!("{name}: still {after}"));
        }
    }
    (!clauses.is_empty()).then(|| clauses.join("; "))
}

/// Like [`line()`], as the verdict on two sweeps with these labels.
pub fn sentence([first, other]: [&str; 2], changes: &[Change<'_>]) -> Option<String> {
    let messages = changes.last()?.steps().into_iter().find(|step| step.metric == Metric::MsgsPerOp);
    let finding = match messages.filter(|step| step.significance == Significance::BeyondNoise) {
        Some(step) if step.after > step.before => format!("{other} needs more messages than {first}"),
        Some(_) => format!("{other} needs fewer messages than {first}"),
        None => format!("from {first} to {other}"),
    };
    Some(format!("At their answers, {finding}: {}.", line(changes)?))
}

fn step(&Step { metric, before, after, significance }: &Step) -> String {
    let remark = match significance {
        Significance::BeyondNoise => "",
        Significance::WithinNoise => " (within the noise)",
        Significance::Unknown => " (single runs)",
    };
    match metric {
        Metric::MsgsPerOp => format!("{before:.2} → {after:.2} msgs/op{remark}"),
        _ => format!("{} {before:.0} → {after:.0} ms{remark}", metric.def().label),
    }
}

fn verdict(answer: &Answer<'_>) -> &'static str {
    medians::verdict_in_a_word(&answer.verdict, answer.runs[0].run.has_batcher())
}
