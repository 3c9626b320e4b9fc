//! The provisional verdict after a sweep's first short run.

use bench_harness::plural::enumeration;
use bench_runner::runner::estimate::Estimate;
use bench_runner::runner::flood_alert;
use bench_sweep::analysis::plan::provisional::Provisional;
use bench_sweep::analysis::{Goal, MetricDef};

/// Returns one paragraph for each goal, or only one if the run was stopped.
pub fn describe(estimate: Estimate, goals: &[Goal]) -> Vec<String> {
    match estimate {
        Estimate::Flood(_) if goals.is_empty() => Vec::new(),
        Estimate::Flood(tally) if !tally.has_ended_early() => {
            let is_miss = goals.iter().any(|goal| {
                goal.bound(MetricDef::MSGS_PER_OP)
                    .is_some_and(|limit| 2.0 * limit < flood_alert::MESSAGES_PER_OPERATION)
            });
            Vec::from_iter(is_miss.then(|| format!("Provisional: your current code floods the network. It sent {} messages in the first {:.1} s of a short run.", tally.messages, tally.elapsed_ms as f64 / 1e3)))
        }
        Estimate::Flood(tally) => vec![format!(
            "Provisional: your current code floods the network. A short run was stopped after {} messages.",
            tally.messages
        )],
        Estimate::Figures {
            msgs_per_op,
            median_ms,
            max_ms,
            is_valid,
        } => {
            let mut figures = vec![(MetricDef::MSGS_PER_OP, msgs_per_op)];
            figures.extend(median_ms.map(|ms| (MetricDef::MEDIAN, ms)));
            figures.extend(max_ms.map(|ms| (MetricDef::MAX, ms)));
            goals
                .iter()
                .map(|goal| paragraph(&figures, is_valid, goal))
                .collect()
        }
    }
}

fn paragraph(figures: &[(&'static MetricDef, f64)], is_valid: bool, goal: &Goal) -> String {
    let limits = match goal.challenge {
        Some(_) => format!("the limits of {}", goal.label()),
        None => "your limits".to_owned(),
    };

    let mut shown = vec![MetricDef::MSGS_PER_OP, MetricDef::MEDIAN];
    let verdict = match Provisional::new(figures, goal) {
        Provisional::Misses(metrics) => {
            shown = metrics;
            "misses"
        }
        _ if !is_valid => {
            return format!(
                "Provisional: your current code did not pass a short run, so it may be incorrect, or too slow for {limits}."
            );
        }
        Provisional::Unclear => {
            shown.push(MetricDef::MAX);
            "may or may not meet"
        }
        Provisional::Meets => "meets",
    };

    let phrases: Vec<String> = figures
        .iter()
        .filter(|(metric, _)| shown.contains(metric))
        .map(|(metric, value)| phrase(metric, *value, goal))
        .collect();
    format!(
        "Provisional: your current code {verdict} {limits}. A short run suggests {}.",
        enumeration(&phrases)
    )
}

/// Formats an estimate beside its limit.
fn phrase(metric: &'static MetricDef, value: f64, goal: &Goal) -> String {
    let figure = if metric.is_latency() {
        format!(
            "a {} latency of about {} ms",
            metric.label,
            (value / 10.0).round() * 10.0
        )
    } else {
        let decimals = usize::from(value < 10.0);
        format!("about {value:.decimals$} msgs/op")
    };

    match goal.bound(metric) {
        Some(limit) if metric.is_latency() => format!("{figure} (limit {limit} ms)"),
        Some(limit) => format!("{figure} (limit {limit})"),
        None => figure,
    }
}

#[cfg(test)]
mod tests {
    use bench_sweep::spec::Limits;

    use super::*;

    fn described(msgs_per_op: f64, is_valid: bool) -> String {
        let estimate = Estimate::Figures {
            msgs_per_op,
            median_ms: Some(452.0),
            max_ms: Some(801.0),
            is_valid,
        };
        describe(estimate, &[Limits::CHALLENGES[1].goal()]).concat()
    }

    #[test]
    fn a_miss_shows_only_the_missed_figure() {
        assert_eq!(
            described(63.2, true),
            "Provisional: your current code misses the limits of 3e. A short run suggests about 63 msgs/op (limit 20)."
        );
    }

    #[test]
    fn only_a_valid_run_meets_the_limits() {
        assert!(
            described(3.41, true)
                .contains("meets the limits of 3e. A short run suggests about 3.4 msgs/op")
        );
        assert!(described(3.41, false).contains("did not pass a short run"));
    }
}
