//! What a failed attempt of each purpose does to each gate.

use bench_data::examples::failed;
use bench_data::record::attempts::{Replaced, RetryReason};
use bench_evidence::options::value::ParameterValue;

use super::*;
use crate::runs::{Check, PatchBase, Purpose};

/// The timeout of the source, which the grid lacks.
const SOURCE_TIMEOUT_MS: u64 = 250;

/// Returns the runs of a source that is correct in the grid and as it is written.
fn correct(sweep: &StoredSweep) -> SweepRuns {
    let mut runs = SweepRuns::from_rows(&sweep.records);
    runs.notes_mut().source_values = vec![(
        "batch_timeout".to_owned(),
        ParameterValue::Duration(Duration::from_millis(SOURCE_TIMEOUT_MS)),
    )];
    runs.notes_mut().patch_base = Some(PatchBase {
        source: ".".into(),
        sweep: "new".into(),
    });
    runs.add(Purpose::AsWritten, [example(SOURCE_TIMEOUT_MS, 1)]);
    runs
}

/// Returns the answers of `--fail-if` with a threshold and with `unmet`, of `--fail-on-regression` and of `parity`.
fn gates(sweep: &StoredSweep, runs: &SweepRuns) -> [Gate; 4] {
    let baseline = steady("new");
    let baseline_runs = correct(&baseline);
    let before = gated("old", &baseline, &baseline_runs);
    let after = gated("new", sweep, runs);
    let conclusions = conclude(runs, View::new(&[Limits::of_3e()]));
    let [threshold, unmet] = ["msgs_per_op > 100", "unmet"]
        .map(|condition| conditions(&after, &[condition.parse().unwrap()], &conclusions));
    let question = (&CompareOptions::default(), &[][..]);
    let regression = regression(
        &before,
        std::slice::from_ref(&after),
        question,
        Required::All,
    )
    .remove(0);
    [
        threshold,
        unmet,
        regression,
        parity(&before, &after, Required::All),
    ]
}

#[track_caller]
fn assert_all_say(runs: &SweepRuns, answer: &str, words: &str) {
    for gate in gates(&steady("new"), runs) {
        let mut said = format!("{gate:?}");
        if let Gate::Undecided(doubt) = &gate {
            said.extend((doubt.commands.iter()).map(|command| command.line.render(Reader::Anyone)));
        }
        assert!(said.starts_with(answer) && said.contains(words), "{said}");
    }
    assert_eq!(has_failed(runs), answer == "Fail");
}

fn lost(timeout: u64) -> RunRecord {
    failed(timeout, 2, Status::LostValues)
}

fn with_replaced(purpose: Purpose, record: RunRecord, reason: RetryReason) -> SweepRuns {
    let mut runs = correct(&steady("new"));
    runs.add_replaced(purpose, Replaced { record, reason });
    runs
}

fn with_last(purpose: Purpose, record: RunRecord) -> SweepRuns {
    let mut runs = correct(&steady("new"));
    match purpose {
        Purpose::Check => {
            let spec = record
                .run
                .as_fixed_sweep()
                .unwrap_or_else(|| steady("new").spec.unwrap());
            runs.add_check(Check::new(
                crate::runs::Searcher::Tune,
                "check-1".into(),
                spec,
                vec![record],
            ));
        }
        _ => runs.add(purpose, [record]),
    }
    runs
}

#[test]
fn a_sweep_without_failures_passes_every_gate() {
    assert_all_say(&correct(&steady("new")), "Pass", "");
}

#[test]
fn a_failure_in_the_grid_fails_every_gate() {
    let sweep = ended(steady("new"), 200, &[2], Status::LostValues);
    let runs = correct(&sweep);
    assert!(
        gates(&sweep, &runs)
            .iter()
            .all(|gate| matches!(gate, Gate::Fail(_)))
            && has_failed(&runs)
    );
}

#[test]
fn a_failure_of_the_source_as_written_fails_every_gate_whoever_found_it() {
    for purpose in [Purpose::AsWritten, Purpose::Search, Purpose::Check] {
        assert_all_say(
            &with_last(purpose, lost(SOURCE_TIMEOUT_MS)),
            "Fail",
            "your unmodified code failed in 1 run",
        );
    }
}

#[test]
fn a_failure_that_did_not_repeat_leaves_every_gate_undecided() {
    for (purpose, timeout) in [
        (Purpose::Grid, 200),
        (Purpose::AsWritten, SOURCE_TIMEOUT_MS),
    ] {
        for reason in [
            RetryReason::FailedBesideOthers,
            RetryReason::Requested,
            RetryReason::Duplicate,
        ] {
            assert_all_say(
                &with_replaced(purpose, lost(timeout), reason),
                "Undecided",
                "-2 --jobs 1",
            );
        }
    }
}

#[test]
fn a_failure_of_the_search_or_with_partitions_stands_beside_a_pass_unless_the_partitions_are_a_regression()
 {
    let searched = "does not cover 1 failed run of the search";
    for purpose in [Purpose::Search, Purpose::Check] {
        assert_all_say(&with_last(purpose, lost(900)), "Pass", searched);
        assert_all_say(
            &with_replaced(purpose, lost(900), RetryReason::FailedBesideOthers),
            "Pass",
            searched,
        );
    }
    let partitioned = with_last(Purpose::Partitions, lost(SOURCE_TIMEOUT_MS));
    let [threshold, unmet, regression, parity] =
        gates(&steady("new"), &partitioned).map(|gate| format!("{gate:?}"));
    for said in [threshold, unmet, parity] {
        assert!(
            said.starts_with("Pass")
                && said.contains("does not cover 1 failed run with partitions"),
            "{said}"
        );
    }
    assert!(
        regression.starts_with("Fail") && regression.contains("which old did not"),
        "{regression}"
    );
    assert!(!has_failed(&partitioned));
}

#[test]
fn an_attempt_that_says_nothing_about_the_node_changes_no_gate() {
    for reason in [
        RetryReason::SlowStart,
        RetryReason::NoResult,
        RetryReason::Rebuilt,
    ] {
        assert_all_say(
            &with_replaced(Purpose::Grid, failed(200, 2, Status::Crashed), reason),
            "Pass",
            "",
        );
    }
}

#[test]
fn runs_that_are_missing_or_unreadable_leave_every_gate_undecided() {
    let mut damaged = correct(&steady("new"));
    let mut unmeasured = SweepRuns::from_rows(damaged.grid());
    unmeasured
        .notes_mut()
        .source_values
        .clone_from(&damaged.notes().source_values);
    unmeasured
        .notes_mut()
        .patch_base
        .clone_from(&damaged.notes().patch_base);
    assert_all_say(
        &unmeasured,
        "Undecided",
        "has not measured your unmodified code",
    );
    damaged
        .missing_data_mut()
        .unreadable
        .push("cannot read attempts.csv".to_owned());
    assert_all_say(&damaged, "Undecided", "cannot read attempts.csv");
}

#[test]
fn a_fresh_run_that_fails_at_a_listed_value_fails_every_gate() {
    for purpose in [Purpose::Check, Purpose::Confirm, Purpose::Inherited] {
        assert_all_say(&with_last(purpose, lost(200)), "Fail", "lost-values");
    }
}

#[test]
fn an_older_folder_says_what_it_cannot_tell() {
    let mut runs = correct(&steady("new"));
    runs.missing_data_mut().unknown_attempts = 1;
    assert_all_say(
        &runs,
        "Pass",
        "1 earlier attempt without a stored result, which may have failed",
    );
}
