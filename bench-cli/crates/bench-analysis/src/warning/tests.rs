use std::time::Duration;

use bench_data::examples::{example, failed, late, of_program, with_max};
use bench_data::record::{Quantile, RunRecord, Status};
use bench_data::spec::{FitRange, Node};

use super::*;
use crate::Conclusions;

fn messages(records: &[RunRecord]) -> Vec<String> {
    Conclusions::from_series(Series::group(records), FitRange::ALL, &[])
        .warnings()
        .to_vec()
        .iter()
        .map(Warning::to_string)
        .collect()
}

/// Returns three runs per timeout, with maximum latencies near `latency(timeout)`.
fn swept(latency: impl Fn(u64) -> u64) -> Vec<RunRecord> {
    [50, 100, 200, 400, 600, 800]
        .into_iter()
        .flat_map(|timeout| [0, 5, 11].map(|noise| with_max(timeout, 1, latency(timeout) + noise)))
        .collect()
}

#[test]
fn a_straight_line_needs_no_warning() {
    assert_eq!(
        messages(&swept(|timeout| timeout + 200)),
        Vec::<String>::new()
    );
}

#[test]
fn values_are_called_late_only_where_the_max_exceeds_the_recovery_and_none_are_lost_elsewhere() {
    let is_late = |lost_at: &[u64]| {
        let mut records = Vec::new();
        for timeout in [1000, 1500, 1900] {
            records.extend([1, 2].map(|run| with_max(timeout, run, 5 * timeout)));
        }
        records.extend(
            lost_at
                .iter()
                .map(|&timeout| failed(timeout, 3, Status::LostValues)),
        );
        let warnings = messages(&records).join("\n");
        warnings.contains("at 2500 ms may only be late") && warnings.contains("--recovery 30s")
    };
    assert!(is_late(&[2500]));
    assert!(!is_late(&[1500, 2500]));
    assert!(!is_late(&[1950]));
}

#[test]
fn without_a_line_values_are_called_late_if_those_that_arrived_outlasted_the_recovery() {
    let is_late = |max_ms: u64, has_faults: bool| {
        let lacking = with_max(600, 1, max_ms).with(|record| {
            record.measured.status = Status::LostValues;
            record.metrics_mut().lost_count = Some(4);
            if has_faults {
                record.run = crate::runs::PartitionKind::Short
                    .apply(&record.run)
                    .unwrap();
            }
        });
        let warnings = messages(&[lacking]).join("\n");
        warnings.contains("at 600 ms may only be late") && warnings.contains("--recovery 30s")
    };
    assert!(is_late(14_000, false));
    assert!(!is_late(3_000, false));
    assert!(!is_late(14_000, true));
}

#[test]
fn outliers_are_named_only_if_they_are_fitted() {
    let mut records = swept(|timeout| timeout + 200);
    records.extend([with_max(50, 4, 7000), with_max(100, 4, 9000)]);
    let warnings = messages(&records).join("\n");
    assert!(
        warnings.contains("hub: the max latency has outliers: 9000 ms in run 4 at 100 ms, 7000 ms in run 4 at 50 ms."),
        "{warnings}"
    );
    assert_eq!(warnings.matches("outlier").count(), 1, "{warnings}");

    let range = "200..".parse().unwrap();
    let conclusions = Conclusions::from_series(Series::group(&records), range, &[]);
    assert_eq!(Warning::outliers(conclusions.curves()), []);
}

#[test]
fn a_bend_is_reported_where_the_line_is_furthest_off() {
    let warnings = messages(&swept(|timeout| {
        if timeout < 600 {
            timeout + 200
        } else {
            3 * timeout
        }
    }));
    assert!(
        warnings == ["hub, max: not linear below 600 ms (at 400 ms: mean 605 ms, fitted 1086 ms)"],
        "{warnings:?}"
    );
}

#[test]
fn a_program_that_ignores_its_timeout_is_told_once_how_to_read_it() {
    let of_program = |record: RunRecord| {
        record.with(|record| {
            record.run.strategy = None;
            record.run.node = Node::Program("node.py".into());
        })
    };
    // Give every quantile the same noise.
    let shifted = |slope: f64| -> Vec<RunRecord> {
        let base = swept(|_| 0);
        let shift = |record: RunRecord| {
            let noise = record.latency(Quantile::Max).unwrap();
            let timeout = record.run.batch_timeout.unwrap();
            of_program(record).with(|record| {
                let stable = record.stable_mut();
                let latency = Duration::from_millis(300) + noise + timeout.mul_f64(slope);
                [stable.p50, stable.p95, stable.p99, stable.max] =
                    [latency, latency, latency, latency].map(Some);
            })
        };
        base.into_iter().map(shift).collect()
    };
    let warnings = messages(&shifted(0.0));
    assert_eq!(warnings.len(), 1, "{warnings:?}");
    assert!(
        warnings[0].contains("does the node read BATCH_TIMEOUT_MS?"),
        "{warnings:?}"
    );
    let advice = |change: fn(&mut RunRecord, u64)| {
        let change = |record: RunRecord| {
            record.with(|record| change(record, record.batch_timeout_ms().unwrap()))
        };
        messages(&shifted(0.0).into_iter().map(change).collect::<Vec<_>>()).remove(0)
    };
    for (advice, expected) in [
        (
            advice(|record, ms| record.run.env = vec![("TICK".to_owned(), ms.to_string())]),
            "read TICK?",
        ),
        (
            advice(|record, ms| record.run.args = vec![format!("-t{ms}")]),
            "arguments, such as -t50?",
        ),
        (
            advice(|record, ms| record.metrics_mut().msgs_per_op = Some(1e3 / ms as f64)),
            "for its timer",
        ),
    ] {
        assert!(advice.ends_with(expected), "{advice}");
    }
    assert!(
        !messages(&shifted(0.5))
            .iter()
            .any(|warning| warning.contains("does not depend"))
    );
    // A typical first sweep: with only three runs, the noisy maximum must not suppress the warning.
    let measured =
        [(50, 190, 404), (200, 188, 448), (400, 186, 423)].map(|(timeout, median, max)| {
            of_program(example(timeout, 1)).with(|record| {
                let stable = record.stable_mut();
                let [median, max] = [median, max].map(Duration::from_millis);
                [stable.p50, stable.p95, stable.p99, stable.max] =
                    [median, max, max, max].map(Some);
            })
        });
    assert!(
        messages(&measured)[0].contains("does not depend"),
        "{:?}",
        messages(&measured)
    );
    let mut disturbed = shifted(0.0);
    *disturbed[17].stable_mut().p50.as_mut().unwrap() *= 3;
    assert!(
        messages(&disturbed)[0].contains("does not depend"),
        "{:?}",
        messages(&disturbed)
    );
    // No warning if the noise is large enough to hide a slope.
    let few: Vec<RunRecord> = shifted(0.0)
        .into_iter()
        .filter(|record| record.batch_timeout_ms() < Some(101))
        .collect();
    assert!(
        !messages(&few[..4])
            .iter()
            .any(|warning| warning.contains("does not depend"))
    );
}

#[test]
fn a_timeout_in_another_unit_is_suspected_where_nearly_all_is_lost() {
    let lost = |timeout, count| {
        of_program("node.py", timeout).with(|record| {
            record.measured.status = Status::Invalid;
            record.metrics_mut().lost_count = count;
            record.metrics_mut().msgs_per_op = Some(0.1);
        })
    };
    let warning = "node: nearly all values were lost in 2 of 2 runs. Does the node take its batch timeout in seconds?";
    let warnings = messages(&[lost(50, Some(990)), lost(100, Some(1000))]);
    assert!(
        warnings[0].starts_with(warning) && warnings[0].contains("{batch_timeout_s}"),
        "{warnings:?}"
    );
    // A timeout as long as the run gets the warning for any node.
    let long = lost(20_000, Some(1000));
    let bundled = long.clone().with(|record| record.run.node = Node::Bundled);
    for record in [long, bundled] {
        let warnings = messages(&[record]);
        assert!(
            warnings[0].contains("lost in 1 of 1 run because the batch timeout"),
            "{warnings:?}"
        );
    }
    // No warning for partial losses, a timeout that is short even in seconds, a node that does send
    // messages, the bundled node, or a node that is given seconds.
    let to_some = lost(50, Some(1000)).with(|record| record.metrics_mut().msgs_per_op = Some(2.0));
    let none = [lost(50, Some(500)), lost(10, Some(1000))];
    let own = lost(50, Some(1000)).with(|record| record.run.node = Node::Bundled);
    let seconds =
        lost(50, Some(1000)).with(|record| record.run.args = vec!["--flush=0.05".to_owned()]);
    for records in [&none[..1], &none[1..], &[to_some], &[own], &[seconds]] {
        assert!(
            !messages(records)
                .iter()
                .any(|one| one.contains("unit") || one.contains("seconds?"))
        );
    }
}

#[test]
fn of_several_hosts_the_late_ones_are_named() {
    let on = |host: &str, record: RunRecord| {
        record.with(|record| record.measured.host = host.to_owned())
    };
    let of = |records: &[RunRecord]| messages(records).swap_remove(0);
    let mut records = vec![
        on("fast", example(100, 1)),
        on("slow", late(100, 2)),
        on("slow", late(100, 3)),
    ];
    assert!(
        of(&records).starts_with("hub: in 2 of 3 runs slow (2 runs) was too busy"),
        "{}",
        of(&records)
    );
    for (repetition, host) in (4..).zip(["a", "b", "c"]) {
        records.push(on(host, late(100, repetition)));
    }
    let all =
        "hub: in 5 of 6 runs slow (2 runs), a (1 run), b (1 run) and 1 other host were too busy";
    assert!(of(&records).starts_with(all), "{}", of(&records));
}

#[test]
fn late_runs_come_first_and_each_reason_for_no_line_once() {
    let warnings = messages(&[example(100, 1), late(100, 2)]);
    assert_eq!(
        warnings,
        [
            "hub: in 1 of 2 runs this machine was too busy to deliver messages in time (p99 up to 5.0 ms late), so \
                 latencies read too high. Unless the nodes' own bursts are the cause, end other programs, or lower \
                 --jobs, and resume",
            "no line for hub: a fit needs at least 3 usable runs; there are 2",
        ]
    );
}

#[test]
fn a_counter_shows_its_batch_timeout_in_messages_alone() {
    let is_warned = |messages: [f64; 3]| {
        let run = |(timeout, messages): (u64, f64)| {
            of_program("counter.py", timeout).with(|record| {
                record.run.settings.workload = "pn-counter".parse().unwrap();
                record.metrics_mut().msgs_per_op = Some(messages);
                record.metrics_mut().operation_latencies =
                    example(100, 1).metrics().unwrap().stable;
            })
        };
        let records: Vec<RunRecord> = [100, 200, 400].into_iter().zip(messages).map(run).collect();
        Warning::flat(&Series::group(&records)[0]).is_some()
    };
    assert!(is_warned([8.0, 8.1, 7.9]));
    assert!(!is_warned([8.0, 4.0, 2.0]));
}

#[test]
fn series_that_mix_revisions_of_the_bundled_node_share_one_warning() {
    let row = |strategy: node::StrategyKind, repetition, version: &str| {
        example(100, repetition).with(|record| {
            record.run.strategy = Some(strategy);
            record.measured.engine_version = version.to_owned();
        })
    };
    let about_versions = |records: &[RunRecord]| {
        let mut warnings = messages(records);
        warnings.retain(|warning| warning.contains("engine_version"));
        warnings
    };
    let (hub, tree) = (node::StrategyKind::Hub, node::StrategyKind::Tree);

    let mut records = vec![row(hub, 1, "1"), row(hub, 2, "1"), row(tree, 1, "1+node.a")];
    assert_eq!(about_versions(&records), [""; 0]);

    records.extend([row(hub, 3, "1+node.b"), row(tree, 2, "1+node.b")]);
    let warnings = about_versions(&records);
    assert_eq!(warnings.len(), 1, "{warnings:?}");
    assert!(
        warnings[0].contains("(2 runs of an unknown one, 1 run of a, 2 runs of b)"),
        "{warnings:?}"
    );
}
