//! The blame for rows of each status and purpose, and what it proves.

use std::sync::LazyLock;
use std::time::Duration;

use bench_data::examples::of_program;
use bench_data::record::Status;
use bench_data::spec::{Node, SweepSpec};
use bench_evidence::causes::{Causes, Defect, Explanation};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::value::ParameterValue;

use super::*;
use crate::Proof;
use crate::runs::{Purpose, Searcher};

pub(crate) static LIMITS: LazyLock<Limits> = LazyLock::new(Limits::of_3e);
pub(crate) const OWN_MS: u64 = 200;
const OWN_FANOUT: u64 = 4;

fn with_fanout(fanout: u64, ms: u64, status: Status) -> RunRecord {
    of_program("node", ms).with(|record| {
        record.run.engine = EngineKind::Simulated;
        record.run.parameters = vec![("fanout".to_owned(), ParameterValue::number(fanout as f64))];
        record.run.seed = Some(ms + fanout);
        record.measured.status = status;
    })
}

pub(crate) fn row(ms: u64, status: Status) -> RunRecord {
    with_fanout(OWN_FANOUT, ms, status)
}

fn partitioned(partition_kind: PartitionKind, mut record: RunRecord) -> RunRecord {
    record.run = partition_kind.apply(&record.run).unwrap();
    record.run.seed = Some(1);
    record
}

fn with_long_recovery(record: RunRecord) -> RunRecord {
    record.with(|record| record.run.settings.recovery *= 4)
}

fn idle(status: Status) -> RunRecord {
    row(900, status).with(|record| {
        record.run.settings.rate = 2.0;
        record.run.settings.time_limit = Duration::from_secs(1);
    })
}

/// Returns the sweep of a source that is proven correct with its own values.
pub(crate) fn proven() -> SweepRuns {
    let own = row(OWN_MS, Status::Ok);
    let mut sweep = SweepRuns::from_rows(
        &[1, 2, 3].map(|number| own.clone().with(|record| record.run.repetition = number)),
    );
    sweep.notes_mut().source_values = own.run.values();
    sweep.notes_mut().spec = Some(SweepSpec {
        node: Node::Program("node".into()),
        limits: vec![LIMITS.clone()],
        ..SweepSpec::bundled(EngineKind::Simulated, &[], &[Duration::from_millis(OWN_MS)])
    });
    sweep.add(
        Purpose::Partitions,
        PartitionKind::ALL.map(|partition_kind| partitioned(partition_kind, own.clone())),
    );
    sweep
}

fn proof_at<'a>(sweep: &'a SweepRuns, record: &RunRecord) -> ProofResult<'a> {
    Proof::new(sweep).prove(&record.run, &LIMITS)
}

fn blame(purpose: Purpose, failed: RunRecord, control: Option<RunRecord>) -> Blame {
    let mut sweep = proven();
    sweep.missing_data_mut().unfinished_search = Some(Searcher::Sweep);
    sweep.add(purpose, [failed]);
    sweep.add(Purpose::Control, control);

    let blame = Proof::new(&sweep).failures()[0].blame;
    match (blame, proof_at(&sweep, &row(OWN_MS, Status::Ok))) {
        (Blame::Node, ProofResult::Faulty { .. })
        | (Blame::Unexplained, ProofResult::Unexplained(_))
        | (Blame::Configuration | Blame::Parameters | Blame::Machine, ProofResult::Proven) => blame,
        (_, proof) => panic!("{blame:?} gives {proof:?}"),
    }
}

#[test]
fn a_proof_needs_both_kinds_of_partitions() {
    let mut sweep = proven();
    let other = row(500, Status::Ok);
    for partition_kind in PartitionKind::ALL {
        std::assert_matches!(proof_at(&sweep, &other), ProofResult::LacksPartitions);
        sweep.add(
            Purpose::Partitions,
            [partitioned(partition_kind, other.clone())],
        );
    }
    std::assert_matches!(proof_at(&sweep, &other), ProofResult::Proven);
}

#[test]
fn without_a_control_run_no_failure_is_blamed_on_its_timeout() {
    for purpose in [
        Purpose::Grid,
        Purpose::Probe,
        Purpose::Search,
        Purpose::Check,
        Purpose::Inherited,
    ] {
        for (status, expected) in [
            (Status::Invalid, Blame::Node),
            (Status::Unknown, Blame::Node),
            (Status::LostValues, Blame::Unexplained),
            (Status::Crashed, Blame::Unexplained),
            (Status::BadArguments, Blame::Unexplained),
            (Status::Unreadable, Blame::Unexplained),
            (Status::TimedOut, Blame::Machine),
            (Status::RunnerFailed, Blame::Machine),
        ] {
            assert_eq!(
                blame(purpose, row(900, status), None),
                expected,
                "{status} in {purpose:?}"
            );
        }
        for status in [Status::Invalid, Status::Unknown, Status::Crashed] {
            assert_eq!(blame(purpose, row(OWN_MS, status), None), Blame::Node);
        }
    }
}

#[test]
fn a_sweep_under_way_needs_todays_control_runs() {
    let longer = |status| with_long_recovery(row(900, status));
    let refusing =
        |ms, count| row(ms, Status::Unknown).with(|record| record.metrics_mut().fail_count = count);

    for (failed, control, expected) in [
        (
            row(900, Status::LostValues),
            longer(Status::Ok),
            // No other run shows yet whether the timeout has made the values late.
            Blame::Unexplained,
        ),
        (
            row(900, Status::LostValues),
            longer(Status::LostValues),
            Blame::Unexplained,
        ),
        (
            row(OWN_MS, Status::LostValues),
            with_long_recovery(row(OWN_MS, Status::LostValues)),
            Blame::Node,
        ),
        (
            row(900, Status::LostValues),
            longer(Status::RunnerFailed),
            Blame::Unexplained,
        ),
        (row(900, Status::Invalid), longer(Status::Ok), Blame::Node),
        (
            row(900, Status::Crashed),
            idle(Status::Crashed),
            Blame::Unexplained,
        ),
        (
            row(900, Status::Crashed),
            idle(Status::Ok),
            Blame::Unexplained,
        ),
        (
            refusing(900, Some(50)),
            refusing(1800, Some(400)),
            Blame::Unexplained,
        ),
        (
            refusing(900, Some(50)),
            row(1800, Status::Ok),
            Blame::Unexplained,
        ),
        (
            refusing(OWN_MS, Some(50)),
            refusing(2 * OWN_MS, Some(400)),
            Blame::Node,
        ),
    ] {
        assert_eq!(blame(Purpose::Search, failed, Some(control)), expected);
    }
}

#[test]
fn late_values_are_blamed_on_the_timeout_only_if_other_runs_are_slow_too() {
    for (other_ms, longest_ms, expected) in [
        (900, 3000, Blame::Node),
        (1200, 3000, Blame::Node),
        (900, 4000, Blame::Configuration),
        (800, 3000, Blame::Unexplained),
    ] {
        let other = row(other_ms, Status::Ok).with(|record| {
            record.run.seed = Some(77);
            record.run.repetition = 2;
            record.stable_mut().max = Some(Duration::from_millis(longest_ms));
        });
        let mut sweep = proven();
        sweep.missing_data_mut().unfinished_search = Some(Searcher::Sweep);
        sweep.add(Purpose::Search, [row(900, Status::LostValues), other]);
        sweep.add(Purpose::Control, [with_long_recovery(row(900, Status::Ok))]);
        assert_eq!(
            Proof::new(&sweep).failures()[0].blame,
            expected,
            "{longest_ms} ms at {other_ms} ms"
        );
    }
}

#[test]
fn a_timeout_is_blamed_only_if_both_runs_with_more_of_it_fail_alike() {
    use Status::{Crashed, LostValues, Ok, RunnerFailed};

    for (ms, extreme_ms) in [(900, 1800), (50, 25), (1, 1)] {
        for (statuses, expected) in [
            ([Crashed, Crashed], Blame::Configuration),
            ([Crashed, Ok], Blame::Node),
            ([Ok, RunnerFailed], Blame::Node),
            ([Crashed, RunnerFailed], Blame::Unexplained),
            ([Crashed, LostValues], Blame::Unexplained),
        ] {
            let mut sweep = proven();
            sweep.add(Purpose::Search, [row(ms, Crashed)]);
            let controls = statuses.map(|status| {
                with_long_recovery(row(extreme_ms, status))
                    .with(|record| record.run.seed = Some(77))
            });
            sweep.add(Purpose::Control, controls);
            assert_eq!(
                Proof::new(&sweep).failures()[0].blame,
                expected,
                "{statuses:?} for {ms} ms"
            );

            let lucky = row(if ms > OWN_MS { 1000 } else { 0 }, Ok);
            let is_rejected = matches!(proof_at(&sweep, &lucky), ProofResult::Rejected(_));
            assert_eq!(is_rejected, expected == Blame::Configuration);
        }
    }
}

#[test]
fn a_run_that_a_short_timeout_overloads_rejects_only_that_timeout() {
    let killed =
        |ms| row(ms, Status::TimedOut).with(|record| record.run.engine = EngineKind::Embedded);
    assert_eq!(blame(Purpose::Grid, killed(1), None), Blame::Configuration);
    assert_eq!(blame(Purpose::Grid, killed(900), None), Blame::Node);
}

#[test]
fn a_parameter_is_blamed_only_if_the_same_seed_is_correct_without_it() {
    let failed = with_fanout(1, OWN_MS, Status::Invalid);
    for (status, expected) in [
        (None, Blame::Unexplained),
        (Some(Status::Ok), Blame::Parameters),
        (Some(Status::Invalid), Blame::Node),
    ] {
        let control = status.map(|status| {
            with_long_recovery(row(OWN_MS, status)).with(|record| record.run.seed = failed.run.seed)
        });
        assert_eq!(blame(Purpose::Grid, failed.clone(), control), expected);
    }
}

#[test]
fn a_broken_parameter_is_rejected_at_every_timeout_and_a_broken_node_with_every_parameter() {
    let mut sweep = proven();
    let failed = with_fanout(1, OWN_MS, Status::Invalid);
    let control = with_long_recovery(row(OWN_MS, Status::Ok))
        .with(|record| record.run.seed = failed.run.seed);
    sweep.add_row(failed);
    sweep.add(Purpose::Control, [control]);
    std::assert_matches!(
        proof_at(&sweep, &with_fanout(1, 900, Status::Ok)),
        ProofResult::Rejected(_)
    );

    let lucky = with_fanout(8, OWN_MS, Status::Ok);
    sweep.add_row(lucky.clone());
    sweep.add_row(row(900, Status::Invalid));
    assert!(proof_at(&sweep, &lucky).shows_bug());
}

#[test]
fn surviving_the_same_partitions_explains_a_loss_but_no_wrong_value() {
    for (failed, has_source, expected) in [
        (row(900, Status::LostValues), true, Blame::Configuration),
        (row(900, Status::LostValues), false, Blame::Configuration),
        (row(50, Status::LostValues), false, Blame::Node),
        (
            with_fanout(1, OWN_MS, Status::LostValues),
            false,
            Blame::Parameters,
        ),
        (row(OWN_MS, Status::LostValues), true, Blame::Node),
        (row(900, Status::Invalid), true, Blame::Node),
    ] {
        let mut sweep = proven();
        if !has_source {
            sweep.notes_mut().source_values.clear();
        }
        sweep.add(
            Purpose::Partitions,
            [partitioned(PartitionKind::Long, failed)],
        );
        assert_eq!(Proof::new(&sweep).failures()[0].blame, expected);
    }
}

#[test]
fn a_lucky_reference_does_not_explain_values_that_never_arrive() {
    for (status, expected) in [
        (Status::Ok, Blame::Configuration),
        (Status::LostValues, Blame::Node),
    ] {
        let failed = partitioned(PartitionKind::Long, row(900, Status::LostValues));
        let control = with_long_recovery(partitioned(PartitionKind::Long, row(900, status)));
        assert_eq!(blame(Purpose::Partitions, failed, Some(control)), expected);
    }
}

fn with_defect(defect: Defect, ms: u64) -> RunRecord {
    let cause = Explanation {
        defect,
        percent: 0,
        text: String::new(),
    };
    row(ms, Status::Crashed).with(|record| {
        record.measured.details.causes = Causes(vec![cause]);
    })
}

/// Returns an unfinished sweep in which `failed` had partitions, and its control runs at 1800 ms have `statuses`.
fn failing_with_partitions(failed: RunRecord, statuses: &[Status]) -> SweepRuns {
    let mut sweep = proven();
    sweep.missing_data_mut().unfinished_search = Some(Searcher::Sweep);
    sweep.add(
        Purpose::Partitions,
        [partitioned(PartitionKind::Long, failed)],
    );
    let controls = statuses.iter().map(|&status| {
        with_long_recovery(row(1800, status)).with(|record| record.run.seed = Some(77))
    });
    sweep.add(Purpose::Control, controls);
    sweep
}

#[test]
fn a_crash_under_partitions_is_blamed_on_the_timeout_only_if_both_control_runs_crash() {
    use Status::{Crashed, LostValues, Ok};

    for (statuses, expected) in [
        (&[Crashed, Crashed][..], Blame::Configuration),
        (&[Ok, Ok], Blame::Node),
        (&[Crashed, Ok], Blame::Node),
        (&[Crashed, LostValues], Blame::Unexplained),
        (&[Crashed], Blame::Unexplained),
        (&[], Blame::Unexplained),
    ] {
        let sweep = failing_with_partitions(with_defect(Defect::Crashes, 900), statuses);
        assert_eq!(
            Proof::new(&sweep).failures()[0].blame,
            expected,
            "{statuses:?}"
        );

        let is_excused = expected == Blame::Configuration;
        let as_written = proof_at(&sweep, &row(OWN_MS, Ok));
        assert_eq!(matches!(as_written, ProofResult::Proven), is_excused);
        for unsafe_ms in [500, 900, 2000] {
            let proof = proof_at(&sweep, &row(unsafe_ms, Ok));
            assert_eq!(
                matches!(proof, ProofResult::Rejected(_)),
                is_excused,
                "{unsafe_ms} ms"
            );
        }
    }
}

#[test]
fn control_runs_excuse_no_other_failure_under_partitions() {
    let crashes = [Status::Crashed; 2];
    for failed in [
        with_defect(Defect::Hangs, 900),
        row(900, Status::Invalid),
        with_defect(Defect::Crashes, OWN_MS),
    ] {
        let sweep = failing_with_partitions(failed, &crashes);
        assert_eq!(Proof::new(&sweep).failures()[0].blame, Blame::Node);
    }

    let mut sweep = failing_with_partitions(with_defect(Defect::Crashes, 900), &crashes);
    let as_written = partitioned(PartitionKind::Long, row(OWN_MS, Status::LostValues));
    sweep.add(Purpose::Partitions, [as_written]);
    assert!(
        Proof::new(&sweep)
            .failures()
            .iter()
            .all(|failure| failure.blame == Blame::Node)
    );
}

#[test]
fn a_finished_sweep_without_control_runs_keeps_its_crash_under_partitions() {
    let mut sweep = failing_with_partitions(with_defect(Defect::Crashes, 900), &[]);
    sweep.missing_data_mut().unfinished_search = None;
    assert_eq!(Proof::new(&sweep).failures()[0].blame, Blame::Node);
}
