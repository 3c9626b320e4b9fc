use bench_analysis::{SweepRuns, View, conclude};
use bench_data::examples::with_bytes;
use bench_data::spec::Limits;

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
