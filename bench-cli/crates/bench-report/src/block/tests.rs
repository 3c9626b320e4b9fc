use bench_analysis::runs::Purpose;
use bench_analysis::{SweepRuns, View, conclude};
use bench_data::examples::{with_bytes, with_max};
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::Limits;
use bench_evidence::options::engine::EngineKind::{self, Embedded, Maelstrom, Simulated};

/// Recommends for challenge 3e among configurations of a timeout, msgs/op and bytes/op, at 2000 operations.
fn said(configurations: &[(u64, f64, f64)]) -> String {
    let runs = |&(timeout, messages, bytes): &(u64, f64, f64)| {
        [1, 2, 3].map(|run| {
            with_bytes(timeout, run, bytes)
                .with(|record| record.metrics_mut().msgs_per_op = Some(messages))
        })
    };
    let records: Vec<_> = configurations.iter().flat_map(runs).collect();
    let runs = SweepRuns::from_rows(&records);
    let conclusions = conclude(&runs, View::new(&[Limits::of_3e()]));
    crate::formats::terminal::block::for_report(&conclusions, usize::MAX)
}

#[test]
fn a_passing_configuration_with_far_fewer_bytes_is_named() {
    let leaner =
        "hub at 100 ms passes with far fewer bytes: 290 bytes/op instead of 4900, at 3.70 msgs/op";
    assert!(said(&[(100, 3.7, 290.0), (200, 1.9, 4900.0)]).contains(leaner));
    assert!(!said(&[(100, 3.7, 290.0), (200, 1.9, 500.0)]).contains("bytes"));
    assert!(!said(&[(100, 25.0, 290.0), (200, 1.9, 4900.0)]).contains("bytes"));
    assert!(!said(&[(100, 0.0, 0.0)]).contains("bytes"));
}

#[test]
fn macs_are_mentioned_only_if_fewer_operations_would_miss_the_limit() {
    assert!(said(&[(500, 18.0, 1.0)]).contains("miss the limit, with 21.77 msgs/op"));
    assert!(!said(&[(500, 16.0, 1.0)]).contains("Mac"));
}

/// Returns four runs at a timeout of `ms`, with this max latency. The limit of 3e is 2000 ms.
fn runs_on(engine: EngineKind, ms: u64, max_ms: u64) -> [RunRecord; 4] {
    [1, 2, 3, 4].map(|repetition| {
        with_max(ms, repetition, max_ms).with(|record| {
            record.run.engine = engine;
            record.stable_mut().p50 = Some(std::time::Duration::from_millis(500));
            record.metrics_mut().msgs_per_op = Some(1e3 / ms as f64);
        })
    })
}

/// Returns the block of the only result within 3e, and its object in `answer.json`.
fn shown(runs: &SweepRuns) -> (String, serde_json::Value) {
    let conclusions = conclude(runs, View::new(&[Limits::of_3e()]));
    let json = crate::formats::data::answer::json(&conclusions.answers()).unwrap();
    (
        crate::formats::terminal::block::for_report(&conclusions, usize::MAX),
        serde_json::from_str::<serde_json::Value>(&json).unwrap()[0].clone(),
    )
}

#[test]
fn the_headline_and_the_figures_are_those_of_the_runs_that_decide() {
    // Each case has the sweep, the runs of `confirm`, and those of them that decide.
    for (swept, confirmed, deciding, ending) in [
        (
            (Simulated, 1100),
            &[(Maelstrom, 2300)][..],
            (Maelstrom, 2300),
            "too slow (measured by Maelstrom)",
        ),
        (
            (Simulated, 1100),
            &[(Maelstrom, 1300)],
            (Maelstrom, 1300),
            "500 ms (confirmed by Maelstrom)",
        ),
        (
            (Simulated, 2100),
            &[(Maelstrom, 1300)],
            (Simulated, 2100),
            "too slow (simulated)",
        ),
        (
            (Maelstrom, 1100),
            &[(Simulated, 2300)],
            (Simulated, 2300),
            "too slow (simulated)",
        ),
        (
            (Simulated, 1100),
            &[(Maelstrom, 1300), (Embedded, 2300)],
            (Embedded, 2300),
            "too slow (measured in real time)",
        ),
    ] {
        let mut runs = SweepRuns::from_rows(&runs_on(swept.0, 500, swept.1));
        for &(engine, max_ms) in confirmed {
            runs.add(Purpose::Confirm, runs_on(engine, 500, max_ms));
        }
        let (text, json) = shown(&runs);

        let (engine, max_ms) = deciding;
        let row = text.lines().find(|line| line.contains("2000 ms")).unwrap();
        assert!(text.contains(ending), "{text}");
        assert!(row.contains(&format!("{max_ms} ms")), "{text}");
        assert_eq!(json["engine"], engine.to_string());
        assert_eq!(json["max_ms"], max_ms as f64);
    }
}

#[test]
fn a_column_of_another_engine_than_the_headline_says_so() {
    let as_written = runs_on(Simulated, 100, 700);
    let mut runs =
        SweepRuns::from_rows(&[as_written.clone(), runs_on(Simulated, 500, 1100)].concat());
    runs.notes_mut().source_values = as_written[0].run.values();
    assert_eq!(shown(&runs).0.matches("(simulated)").count(), 1);

    runs.add(Purpose::Confirm, runs_on(Maelstrom, 500, 1300));
    let (text, json) = shown(&runs);
    assert!(text.contains("(confirmed by Maelstrom)"), "{text}");
    assert!(text.contains("your hub at 100 ms (simulated)"), "{text}");
    assert_eq!(
        [&json["engine"], &json["current"]["engine"]],
        ["maelstrom", "simulated"]
    );
}

#[test]
fn each_design_has_its_best_timeout_for_the_metric_that_tune_has_minimised() {
    let mut rows = Vec::new();
    for strategy in [node::StrategyKind::Hub, node::StrategyKind::Direct] {
        // The shortest timeout is the fastest, but sends too many messages.
        for (ms, max_ms) in [(25, 120), (100, 190), (1600, 1650)] {
            let runs = runs_on(Simulated, ms, max_ms);
            rows.extend(runs.map(|run| run.with(|run| run.run.strategy = Some(strategy))));
        }
    }
    let mut runs = SweepRuns::from_rows(&rows);
    runs.notes_mut().tuned = Some(Limits::of_3e());

    for (objective, cell) in [
        (None, "1600 ms, 0.62 msgs/op"),
        (Some(Metric::Max), "100 ms, max 190 ms"),
    ] {
        runs.notes_mut().objective = objective;
        let (text, _) = shown(&runs);
        assert_eq!(text.matches(cell).count(), 2, "{text}");
    }
}
