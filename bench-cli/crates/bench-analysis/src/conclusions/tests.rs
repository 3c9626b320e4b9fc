use std::sync::LazyLock;
use std::time::Duration;

use bench_data::examples::{example, with_max};
use bench_data::record::parameter_columns::ParameterColumns;
use bench_data::record::{Metric, Quantile, columns, csv_file};
use bench_evidence::challenge::RunLimits;
use proptest::prelude::*;

use super::*;
use crate::advice::LimitVerdict;
use crate::decision::Choice;
use crate::runs::{Confirmation, Purpose, Searcher};

static LIMITS: LazyLock<[Limits; 1]> = LazyLock::new(|| [Limits::of_3d()]);

/// Returns three runs of each timeout, whose max latency is the timeout plus 20 ms for each node.
fn swept(node_counts: &[usize], timeouts: &[u64]) -> Vec<RunRecord> {
    let run = |nodes: usize, timeout: u64, repetition| {
        with_max(
            timeout,
            repetition,
            timeout + 20 * nodes as u64 + u64::from(repetition),
        )
        .with(|record| {
            record.run.settings.node_count = nodes;
            record.metrics_mut().msgs_per_op = Some(1e3 / timeout as f64);
        })
    };
    let all = node_counts
        .iter()
        .flat_map(|&nodes| timeouts.iter().map(move |&timeout| (nodes, timeout)));
    all.flat_map(|(nodes, timeout)| [1, 2, 3].map(|repetition| run(nodes, timeout, repetition)))
        .collect()
}

fn choices(conclusions: &Conclusions<'_>) -> Vec<String> {
    let choice = |(_, decision): (_, &Decision<'_>)| match decision.choice() {
        Choice::Best(best) => format!("{}: {}", decision.title(), best.assessed.configuration()),
        Choice::Undecided(candidate) => {
            format!("{}: {:?}", decision.title(), decision.obstacle(candidate))
        }
        Choice::None => format!("{}: none", decision.title()),
    };
    conclusions.decisions().map(choice).collect()
}

#[test]
fn each_scenario_has_its_own_decision_on_any_axis() {
    let (records, nodes) = (
        swept(&[5, 25], &[100, 200]),
        Parameter::named("node_count").unwrap(),
    );
    for axis in [None, Some(&nodes)] {
        let runs = SweepRuns::from_rows(&records);
        let conclusions = conclude(
            &runs,
            View {
                axis,
                ..View::new(&*LIMITS)
            },
        );
        assert_eq!(
            choices(&conclusions),
            ["3d with 5 nodes: hub at 200 ms", "3d with 25 nodes: none"]
        );
    }
}

/// The leader of many candidates may only have been lucky.
#[test]
fn an_unfinished_tune_recommends_nothing_before_its_check() {
    let mut runs = SweepRuns::from_rows(&swept(&[5], &[100, 200]));
    assert!(has_recommendation(&runs));

    runs.missing_data_mut().unfinished_search = Some(Searcher::Tune);
    assert!(!has_recommendation(&runs));
}

fn has_recommendation(runs: &SweepRuns) -> bool {
    conclude(runs, View::new(&*LIMITS))
        .decisions()
        .any(|(_, decision)| decision.recommendation().is_some())
}

#[test]
fn a_setting_that_is_the_default_axis_is_no_choice() {
    let mut records = swept(&[5, 25], &[100]);
    records
        .iter_mut()
        .for_each(|record| record.run.batch_timeout = None);
    let runs = SweepRuns::from_rows(&records);
    let conclusions = conclude(&runs, View::new(&*LIMITS));
    assert_eq!(conclusions.curves().len(), 1);
    assert_eq!(
        choices(&conclusions),
        ["3d with 5 nodes: hub at 5 nodes", "3d with 25 nodes: none"]
    );
}

/// Writes `records` as a CSV without `column`, and reads them again.
fn without(column: &str, records: &[RunRecord]) -> Vec<RunRecord> {
    let parameters = ParameterColumns::default();
    let index = columns::names(&parameters)
        .position(|name| name == column)
        .unwrap();
    let line = |mut cells: Vec<String>| {
        cells.remove(index);
        cells.join(",") + "\n"
    };
    let rows = records.iter().map(|record| {
        line(
            columns::cells(record, &parameters)
                .map(|cell| cell.text())
                .collect(),
        )
    });
    csv_file::parse(&(line(columns::names(&parameters).collect()) + &rows.collect::<String>()))
        .unwrap()
        .records
}

#[test]
fn a_missing_latency_is_not_fitted_and_never_passes() {
    let records = without("stable_max_ms", &swept(&[25], &[50, 200, 300]));
    let runs = SweepRuns::from_rows(&records);
    let conclusions = conclude(&runs, View::new(&*LIMITS));
    let decisions: Vec<_> = conclusions.decisions().collect();
    let [(_, decision)] = decisions[..] else {
        panic!("{:?}", choices(&conclusions));
    };
    let Choice::Undecided(candidate) = decision.choice() else {
        panic!("{:?}", choices(&conclusions));
    };
    assert_eq!(decision.title(), "3d");
    assert_eq!(decision.obstacle(candidate), Obstacle::Missing(Metric::Max));

    let curve = &conclusions.curves()[0];
    assert!(curve.fit(Quantile::Max).is_err() && curve.fit(Quantile::P50).is_ok());
    assert!(
        records
            .iter()
            .all(|record| Metric::Max.of(record).is_none())
    );
}

#[test]
fn every_measured_column_that_is_missing_stays_empty() {
    let required = [
        "batch_timeout_ms",
        "stable_p50_ms",
        "repetition",
        "attempts",
    ];
    for column in columns::all()
        .iter()
        .filter(|column| column.is_number() && !column.is_setting())
    {
        if !required.contains(&column.name) {
            let records = without(column.name, &[example(100, 1)]);
            assert_eq!(
                column.cell(&records[0]),
                columns::Cell::Empty,
                "{}",
                column.name
            );
            let warnings = conclude(&SweepRuns::from_rows(&records), View::new(&*LIMITS))
                .warnings()
                .to_vec();
            assert!(
                warnings
                    .iter()
                    .all(|warning| warning.subject == crate::warning::Subject::Fit),
                "{warnings:?}"
            );
        }
    }
}

#[test]
fn rows_with_different_series_are_different_curves() {
    let named =
        |name: &str| example(100, 1).with(|record| record.run.label = Some(name.to_owned()));
    let records = without("host", &[named("old"), named("new"), example(100, 1)]);
    let runs = SweepRuns::from_rows(&records);
    let conclusions = conclude(&runs, View::new(&[]));
    assert!(
        conclusions
            .series()
            .iter()
            .map(|series| &series.name)
            .eq(["hub", "new", "old"])
    );
    assert_eq!(records[2].run.label, None);
}

proptest! {
    #![proptest_config(test_helpers::props::config(32))]

    /// So the table, the headline and the gate cannot disagree, and no easier scenario can mend a miss.
    #[test]
    fn a_verdict_depends_neither_on_the_view_nor_on_other_scenarios(
        node_counts in prop::collection::btree_set(2_usize..30, 2..4),
        limit in 200_u64..900,
    ) {
        let node_counts = Vec::from_iter(node_counts);
        let limits = [Limits::from(RunLimits { max: Some(Duration::from_millis(limit)), ..RunLimits::default() })];
        let verdicts = |node_counts: &[usize], axis: Option<&Parameter>| {
            let records = swept(node_counts, &[100, 200, 400]);
            let runs = SweepRuns::from_rows(&records);
            let conclusions = conclude(&runs, View { axis, ..View::new(&limits) });
            let rows = conclusions.curves().iter().flat_map(Curve::rows);
            let mut rows: Vec<(usize, Option<u64>, LimitVerdict)> = rows
                .map(|row| (row.runs[0].settings().node_count, row.runs[0].batch_timeout_ms(), row.verdicts[0].verdict()))
                .collect();
            rows.sort();
            rows
        };
        let alone: Vec<_> = node_counts.iter().flat_map(|&nodes| verdicts(&[nodes], None)).collect();
        prop_assert_eq!(&verdicts(&node_counts, None), &alone);
        prop_assert_eq!(&verdicts(&node_counts, Some(&Parameter::named("node_count").unwrap())), &alone);
    }
}

/// Returns the timeout that passes, if the source's 200 ms have one run, and 210 ms are confirmed with 4.8 msgs/op.
fn passed_beside_single_run(own_msgs_per_op: f64) -> Option<u64> {
    let own = with_max(200, 1, 300)
        .with(|record| record.metrics_mut().msgs_per_op = Some(own_msgs_per_op));
    let mut runs = SweepRuns::from_rows(std::slice::from_ref(&own));
    runs.notes_mut().source_values = own.run.values();

    let fresh = [1, 2, 3, 4].map(|repetition| {
        with_max(210, repetition, 310).with(|record| record.metrics_mut().msgs_per_op = Some(4.8))
    });
    runs.add(Purpose::Check, fresh.clone());
    runs.add_confirmation(Confirmation {
        check: "check-1".into(),
        limits: LIMITS[0].clone(),
        scenario: String::new(),
        runs: fresh.into(),
    });

    let conclusions = conclude(&runs, View::new(&*LIMITS));
    let answer = conclusions.answers().remove(0);
    assert!(!answer.passes_with(&own.run));
    answer.outcome.passed()?.run().batch_timeout_ms()
}

#[test]
fn a_single_run_of_the_source_displaces_a_confirmed_value_only_if_that_needs_more_messages() {
    assert_eq!(passed_beside_single_run(4.9), Some(210));
    assert_eq!(passed_beside_single_run(4.7), Some(200));
}
