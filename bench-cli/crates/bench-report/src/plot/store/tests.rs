//! The plots of recorded runs.

use std::fs;

use bench_harness::history::file::read_edn;

use super::*;

fn recorded(run: &str) -> History {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../tests/fixtures/maelstrom")
        .join(run);
    read_edn(&fs::read_to_string(path.join("history.edn")).expect("a recorded history"))
        .expect("a history")
}

#[test]
fn faults_are_shaded_while_they_last() {
    let operations = Timeline::from_history(&recorded("partition"));
    let [fault] = operations.faults.as_slice() else {
        panic!("{:?}", operations.faults)
    };
    assert_eq!(fault.name, "partition");
    assert!(!fault.intervals.is_empty() && fault.intervals.iter().all(|(from, to)| from < to));
    assert!(fault.intervals.is_sorted_by(|one, other| one.1 <= other.0));
    let svg = rate(&operations, "broadcast");
    assert_eq!(
        svg.matches("fill-opacity=\"0.6\"").count(),
        fault.intervals.len()
    );
    assert!(svg.contains("#E9DCA0") && svg.contains(">partition</text>"));
    assert!(Timeline::from_history(&recorded("pass")).faults.is_empty());
}

#[test]
fn each_outcome_has_its_points() {
    let history = recorded("error");
    let operations = Timeline::from_history(&history);
    let svg = latency_raw(&operations, "broadcast");
    for outcome in ["broadcast ok", "broadcast fail", "read ok"] {
        assert!(svg.contains(&format!(">{outcome}</text>")), "{outcome}");
    }
    // Each marker is two shapes, one of them its rim. The legend has three more markers.
    let marks = (svg.matches("<circle").count() + svg.matches("<polygon").count()) / 2;
    assert_eq!(marks, operations.completed().count() + 3);
    let quantiles = latency_quantiles(&operations, "broadcast");
    assert!(quantiles.contains(">read 0.99</text>"));
}

#[test]
fn quantiles_are_those_of_jepsen() {
    let values: Vec<f64> = (1..=100).map(f64::from).collect();
    let of = |share| quantile(&values, share).unwrap();
    assert_eq!(
        [of(0.0), of(0.5), of(0.99), of(1.0)],
        [1.0, 51.0, 100.0, 100.0]
    );
    let windows = windows(&[(0.1, 5.0), (0.9, 3.0), (2.5, 1.0)], 1.0);
    assert_eq!(windows, [(0.5, vec![3.0, 5.0]), (2.5, vec![1.0])]);
}

#[test]
fn slow_all_plots_are_written_whatever_the_history() {
    for history in [
        History::default(),
        recorded("crash"),
        recorded("rate0"),
        recorded("pass"),
    ] {
        let store = tempfile::tempdir().expect("a folder");
        write(&history, "broadcast", store.path()).expect("plots");
        for name in ["latency-raw.png", "latency-quantiles.png", "rate.png"] {
            let bytes = fs::read(store.path().join(name)).expect("a plot");
            assert!(bytes.starts_with(b"\x89PNG"), "{name}");
        }
    }
}

#[test]
fn each_value_is_drawn_with_the_latency_that_the_checker_gives_it() {
    let history = recorded("pass");
    let checked = bench_harness::checker::set_full::check(&history);
    let values = Staleness::new(&history).expect("a run of broadcast");

    let mut latencies = Vec::from_iter(values.stable.iter().map(|(_, latency)| *latency as u64));
    latencies.sort_unstable();
    assert_eq!(latencies, checked.sorted_stable_latencies);
    assert_eq!(values.lost, []);
}

#[test]
fn a_value_that_a_final_read_lacks_is_drawn_as_lost_although_the_checker_calls_it_stable() {
    let history = recorded("partition");
    let checked = bench_harness::checker::set_full::check(&history);
    let values = Staleness::new(&history).expect("a run of broadcast");

    assert_eq!((checked.lost.len(), values.lost.len()), (48, 68));
    assert_eq!(
        values.stable.len(),
        checked.sorted_stable_latencies.len() - 20
    );

    let svg = stable_latency::draw(&values);
    assert!(
        !values.faults.is_empty() && svg.contains(">partition<") && svg.contains(&values.losses()),
        "{svg}"
    );
}

#[test]
fn a_lost_value_is_marked_and_counted() {
    let values = Staleness {
        stable: vec![(0.5, 200.0), (2.0, 300.0)],
        lost: vec![(1.0, "7".to_owned())],
        faults: Vec::new(),
        end: 2.0,
    };
    let svg = stable_latency::draw(&values);
    assert!(
        svg.contains("1 of 3 values is lost") && svg.contains("a lost value"),
        "{svg}"
    );
}
