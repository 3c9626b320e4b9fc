//! Runs `adya` with a bound on its work in place of its wall-clock limit.
//!
//! For each strongly connected component of the dependency graph, `adya` first tests in linear time which
//! consistency models a cycle violates (the `…-cycle-exists` anomalies). Then it searches for a cycle of each
//! anomaly type, which takes quadratic time, until a timeout. Only two timeouts give the same result on every
//! machine: zero, which skips the search, and one that never expires.

use std::collections::BTreeSet;
use std::time::Duration;

use adya::{Anomaly, History, Opts, Report, Valid, Workload, model};

/// The anomaly type that `adya` reports for each component whose search it abandons.
pub(super) const TIMEOUT: &str = "cycle-search-timeout";

/// The largest component, in transactions, that is searched exhaustively.
const MAX_COMPONENT: usize = 1_000;

/// A timeout that never expires in practice: one century. `Duration::MAX` would overflow, because `adya` adds
/// the timeout to the current time.
const NO_TIMEOUT: Duration = Duration::from_secs(100 * 365 * 24 * 60 * 60);

/// Checks a history as `adya::check` does, but ignores `options.timeout`.
///
/// If a strongly connected component has more than [`MAX_COMPONENT`] transactions, the verdict comes from
/// `adya`'s linear-time tests of the whole history. Example cycles are then searched for in windows of
/// consecutive transactions.
pub(super) fn check(history: &History, workload: Workload, options: &Opts) -> Report {
    let run = |history: &History, timeout| {
        adya::check(
            history,
            workload,
            &Opts {
                timeout,
                ..options.clone()
            },
        )
    };
    let mut report = run(history, Duration::ZERO);
    let Some(components) = report.anomalies.remove(TIMEOUT) else {
        return report;
    };
    if components
        .iter()
        .all(|component| component.ops.len() <= MAX_COMPONENT)
    {
        return run(history, NO_TIMEOUT);
    }
    let is_conclusive = has_linear_tests(options);
    if !report.anomalies.is_empty() || !is_conclusive {
        let anomalies =
            windows(history).flat_map(|window| run(&window, NO_TIMEOUT).anomalies.into_values());
        // Take only the cycles from each window. Its other anomalies may be false alarms, caused by the
        // absence of the transactions outside the window.
        add_cycles(&mut report, anomalies.flatten().filter(is_cycle));
    }
    report.valid = if !report.anomalies.is_empty() {
        Valid::False
    } else if is_conclusive {
        Valid::True
    } else {
        report.anomalies.insert(TIMEOUT.to_owned(), components);
        Valid::Unknown
    };
    report.anomaly_types = report.anomalies.keys().cloned().collect();
    report
}

/// Returns whether `adya`'s linear-time tests detect every cycle that the requested consistency models
/// prohibit. This is false for models such as consistent-view, which prohibit G-single but are weaker than
/// snapshot isolation and repeatable read.
fn has_linear_tests(options: &Opts) -> bool {
    let prohibited = model::prohibited_by(
        &options
            .models
            .iter()
            .map(String::as_str)
            .collect::<Vec<_>>(),
    );
    !prohibited.contains("G-single-item")
        || prohibited.contains("PL-SI-cycle-exists")
        || prohibited.contains("PL-2.99-cycle-exists")
}

/// Splits a history into parts of at most [`MAX_COMPONENT`] transactions. A transaction whose invocation and
/// completion fall into different parts is left out.
fn windows(history: &History) -> impl Iterator<Item = History> {
    const EVENTS: usize = 2 * MAX_COMPONENT;
    (0..history.ops.len()).step_by(EVENTS).map(|start| {
        let range = start..history.ops.len().min(start + EVENTS);
        let whole = range
            .clone()
            .filter(|&index| history.pair[index].is_some_and(|pair| range.contains(&pair)));
        History::from_ops(
            whole.map(|index| history.ops[index].clone()).collect(),
            history.interner.clone(),
        )
    })
}

fn is_cycle(anomaly: &Anomaly) -> bool {
    anomaly.detail["steps"].is_array()
}

/// Adds cycles to a report, along with the consistency models that they violate. As in `adya`, adding a cycle
/// removes the weaker cycle types that it implies. It also removes the `…-cycle-exists` anomalies of the
/// violated models.
fn add_cycles(report: &mut Report, cycles: impl Iterator<Item = Anomaly>) {
    let identity = |cycle: &Anomaly| {
        (
            cycle.kind.clone(),
            cycle.ops.iter().copied().collect::<BTreeSet<u64>>(),
        )
    };
    let known = report
        .anomalies
        .values()
        .flatten()
        .filter(|anomaly| is_cycle(anomaly));
    let mut seen: BTreeSet<_> = known.map(identity).collect();
    for cycle in cycles.filter(|cycle| seen.insert(identity(cycle))) {
        report
            .anomalies
            .entry(cycle.kind.clone())
            .or_default()
            .push(cycle);
    }
    let mut types: Vec<&str> = seen.iter().map(|(kind, _)| kind.as_str()).collect();
    types.dedup();
    let is_implied = |kind: &str| {
        types
            .iter()
            .any(|&other| other != kind && model::implied(&[other]).contains(kind))
    };
    let mut ruled_out = model::impossible_models(&types);
    report
        .anomalies
        .retain(|kind, found| match found[0].detail["not"].as_str() {
            Some(violated) => !ruled_out.contains(violated),
            None => !(is_cycle(&found[0]) && is_implied(kind)),
        });
    ruled_out.extend(report.not.drain(..).chain(report.also_not.drain(..)));
    (report.not, report.also_not) = ruled_out.iter().cloned().partition(|name| {
        model::implied_models(&[name])
            .iter()
            .all(|weaker| weaker == name || !ruled_out.contains(weaker))
    });
}

#[cfg(test)]
mod tests {
    use serde_json::{Value as Json, json};

    use super::*;

    /// Builds a serial list-append history whose last transaction reads key 0 as empty, which puts all
    /// transactions into one component. With `has_write_cycle`, two transactions near the end form a G0 cycle.
    fn stale_history(length: usize, has_write_cycle: bool) -> History {
        let mut transactions: Vec<Json> = (0..length)
            .map(|key| {
                json!([
                    ["append", key, 1],
                    ["append", key + 1, 0],
                    ["r", key, if key == 0 { vec![1] } else { vec![0, 1] }]
                ])
            })
            .collect();
        if has_write_cycle {
            transactions.push(json!([
                ["append", "x", 1],
                ["append", "y", 1],
                ["append", length, 1]
            ]));
            transactions.push(json!([["append", "x", 2], ["append", "y", 2]]));
            transactions.push(json!([["r", "x", [1, 2]], ["r", "y", [2, 1]]]));
        }
        transactions.push(json!([["r", 0, []], ["r", length, [0]]]));
        let events = transactions.iter().flat_map(|value| {
            ["invoke", "ok"]
                .map(|kind| format!("{}\n", json!({"type": kind, "process": 0, "value": value})))
        });
        History::from_json(&events.collect::<String>()).unwrap()
    }

    fn options(model: &str, timeout: Duration) -> Opts {
        Opts {
            models: vec![model.to_owned()],
            timeout,
            ..Opts::default()
        }
    }

    #[test]
    fn small_components_are_searched_exhaustively_whatever_the_timeout() {
        let history = stale_history(200, true);
        let exhaustive = adya::check(
            &history,
            Workload::ListAppend,
            &options("serializable", NO_TIMEOUT),
        );
        let hurried = options("serializable", Duration::ZERO);
        assert!(
            adya::check(&history, Workload::ListAppend, &hurried)
                .anomalies
                .contains_key(TIMEOUT)
        );
        assert_eq!(
            json!(check(&history, Workload::ListAppend, &hurried)),
            json!(exhaustive)
        );
    }

    #[test]
    fn slow_large_components_get_the_verdict_of_the_exhaustive_search() {
        for has_write_cycle in [false, true] {
            let history = stale_history(MAX_COMPONENT + 100, has_write_cycle);
            for model in [
                "read-uncommitted",
                "read-committed",
                "snapshot-isolation",
                "strict-serializable",
            ] {
                let exhaustive =
                    adya::check(&history, Workload::ListAppend, &options(model, NO_TIMEOUT));
                let bounded = check(
                    &history,
                    Workload::ListAppend,
                    &options(model, Duration::ZERO),
                );
                assert_eq!(bounded.valid, exhaustive.valid, "{model}");
                assert_eq!(bounded.anomaly_types, exhaustive.anomaly_types, "{model}");
                if bounded.valid == Valid::False {
                    assert_eq!(
                        (bounded.not, bounded.also_not),
                        (exhaustive.not, exhaustive.also_not)
                    );
                }
            }
        }
    }

    #[test]
    fn slow_a_cycle_at_the_end_of_a_large_component_is_found() {
        let history = stale_history(10 * MAX_COMPONENT, true);
        let report = check(
            &history,
            Workload::ListAppend,
            &options("read-uncommitted", Duration::ZERO),
        );
        assert_eq!(
            (report.valid, report.anomaly_types),
            (Valid::False, vec!["G0".to_owned()])
        );
    }

    #[test]
    fn a_model_without_a_linear_test_is_not_valid_by_default() {
        let history = stale_history(MAX_COMPONENT + 100, false);
        let report = check(
            &history,
            Workload::ListAppend,
            &options("consistent-view", NO_TIMEOUT),
        );
        assert_ne!(report.valid, Valid::True);
        for name in model::all_models() {
            let prohibits_g_single = model::prohibited_by(&[name]).contains("G-single-item");
            let has_test = model::implied_models(&[name]).iter().any(|implied| {
                ["snapshot-isolation", "repeatable-read"].contains(&implied.as_str())
            });
            assert_eq!(
                has_linear_tests(&options(name, NO_TIMEOUT)),
                has_test || !prohibits_g_single,
                "{name}"
            );
        }
    }
}
