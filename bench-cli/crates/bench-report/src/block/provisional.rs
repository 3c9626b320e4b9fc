//! The provisional verdict after a sweep's first short run.

use bench_analysis::plan::provisional::Provisional;
use bench_data::record::Metric;
use bench_data::spec::Limits;
use bench_evidence::measure::early_count::EarlyCount;
use bench_evidence::measure::estimate::Estimate;
use bench_harness::plural::enumeration;

/// Returns one paragraph for each set of limits, or only one for a flood.
pub fn describe(estimate: Estimate, limit_sets: &[Limits]) -> Vec<String> {
    match estimate {
        Estimate::Early(count) => early_misses(count, limit_sets),
        Estimate::Flood(_) if limit_sets.is_empty() => Vec::new(),
        Estimate::Flood(message_count) => vec![format!(
            "Provisional: your current code floods the network. A short run was stopped after {} messages.",
            message_count.messages
        )],
        Estimate::Figures {
            msgs_per_op,
            median_ms,
            max_ms,
            is_valid,
        } => {
            let mut figures = vec![(Metric::MsgsPerOp, msgs_per_op)];
            figures.extend(median_ms.map(|ms| (Metric::P50, ms)));
            // Only the median is extrapolated to a full run, so it can overtake the maximum.
            let floor_ms = median_ms.unwrap_or_default();
            figures.extend(max_ms.map(|ms| (Metric::Max, ms.max(floor_ms))));
            limit_sets
                .iter()
                .map(|limits| paragraph(&figures, is_valid, limits))
                .collect()
        }
    }
}

/// Returns nothing unless `count` shows a flood, or misses all `limit_sets`. The complete run has more to say otherwise.
fn early_misses(count: EarlyCount, limit_sets: &[Limits]) -> Vec<String> {
    let msgs_per_op = count.msgs_per_op();
    let seconds = count.elapsed_ms as f64 / 1e3;
    let missed = limit_sets
        .iter()
        .filter(|limits| Provisional::is_miss(Metric::MsgsPerOp, msgs_per_op, limits))
        .count();

    if missed > 0 && count.is_flood() {
        return vec![format!(
            "Provisional: your current code floods the network. It sent {} messages in the first {seconds:.1} s of a short run.",
            count.messages
        )];
    }
    if missed < limit_sets.len() {
        return Vec::new();
    }
    limit_sets
        .iter()
        .map(|limits| {
            format!(
                "Provisional: your current code misses {}. It already needed {} in the first {seconds:.1} s of a short run.",
                limits_of(limits),
                phrase(Metric::MsgsPerOp, msgs_per_op, limits)
            )
        })
        .collect()
}

fn limits_of(limits: &Limits) -> String {
    match limits.challenge {
        Some(_) => format!("the limits of {}", limits.label()),
        None => "your limits".to_owned(),
    }
}

fn paragraph(figures: &[(Metric, f64)], is_valid: bool, limits: &Limits) -> String {
    let named_limits = limits_of(limits);

    let mut shown = vec![Metric::MsgsPerOp, Metric::P50];
    let verdict = match Provisional::new(figures, limits) {
        Provisional::Misses(metrics) => {
            shown = metrics;
            "misses"
        }
        _ if !is_valid => {
            return format!(
                "Provisional: your current code did not pass a short run, so it may be incorrect, or too slow for {named_limits}."
            );
        }
        Provisional::Unclear => {
            shown.push(Metric::Max);
            "may or may not meet"
        }
        Provisional::Meets => "meets",
    };

    let phrases: Vec<String> = figures
        .iter()
        .filter(|(metric, _)| shown.contains(metric))
        .map(|(metric, value)| phrase(*metric, *value, limits))
        .collect();
    format!(
        "Provisional: your current code {verdict} {named_limits}. A short run suggests {}.",
        enumeration(&phrases)
    )
}

/// Formats an estimate beside its limit.
fn phrase(metric: Metric, value: f64, limits: &Limits) -> String {
    let figure = if metric.is_latency() {
        format!(
            "a {} latency of about {} ms",
            metric.label(),
            (value / 10.0).round() * 10.0
        )
    } else {
        let decimals = usize::from(value < 10.0);
        format!("about {value:.decimals$} msgs/op")
    };

    match limits.bound(metric) {
        Some(limit) if metric.is_latency() => format!("{figure} (limit {limit} ms)"),
        Some(limit) => format!("{figure} (limit {limit})"),
        None => figure,
    }
}

#[cfg(test)]
mod tests {
    use bench_data::spec::Limits;

    use super::*;

    fn described(msgs_per_op: f64, is_valid: bool) -> String {
        let estimate = Estimate::Figures {
            msgs_per_op,
            median_ms: Some(452.0),
            max_ms: Some(801.0),
            is_valid,
        };
        describe(estimate, &[Limits::of_3e()]).concat()
    }

    #[test]
    fn a_miss_shows_only_the_missed_figure() {
        assert_eq!(
            described(63.2, true),
            "Provisional: your current code misses the limits of 3e. A short run suggests about 63 msgs/op (limit 20)."
        );
    }

    #[test]
    fn an_unfinished_run_gets_a_verdict_only_for_a_clear_miss() {
        let [d, e] = Limits::challenges().clone();
        let after_3_s = |messages, limit_sets: &[Limits]| {
            let count = EarlyCount {
                messages,
                elapsed_ms: 3_000,
                rate: 100.0,
            };
            describe(Estimate::Early(count), limit_sets).concat()
        };
        let both = [d, e];

        assert_eq!(after_3_s(7_000, &both[1..]), "");
        assert_eq!(
            after_3_s(9_000, &both[1..]),
            "Provisional: your current code misses the limits of 3e. It already needed about 30 msgs/op (limit 20) in the first 3.0 s of a short run."
        );
        assert_eq!(after_3_s(9_000, &both), "");
        assert_eq!(
            after_3_s(40_000, &both),
            "Provisional: your current code floods the network. It sent 40000 messages in the first 3.0 s of a short run."
        );
        assert_eq!(after_3_s(40_000, &[]), "");
    }

    #[test]
    fn the_max_latency_is_never_below_the_median() {
        let estimate = Estimate::Figures {
            msgs_per_op: 5.0,
            median_ms: Some(5_310.0),
            max_ms: Some(4_780.0),
            is_valid: true,
        };
        let verdict = describe(estimate, &[Limits::of_3e()]).concat();
        assert!(
            verdict.contains("max latency of about 5310 ms"),
            "{verdict}"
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
