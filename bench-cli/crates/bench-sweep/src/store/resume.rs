//! Decides whether a stored sweep can be resumed, and which of its runs are pending.
//!
//! `sweep.toml` records what was planned, and `sweep.csv` which runs have ended. Extending a sweep works in
//! the same way: additional repetitions or parameter values are simply pending runs.

use std::collections::{HashMap, HashSet};

use anyhow::{bail, ensure};
use bench_data::record::RunRecord;
use bench_data::spec::compatibility::differences;
use bench_data::spec::{Node, RunSpec, SweepSpec};

/// The advice for a folder that holds an incompatible sweep.
const INCOMPATIBLE_ADVICE: &str =
    "Give the same settings to resume it, or another --out for a sweep of its own";

/// The error of a command whose settings differ from those of the stored runs. It has a line for each difference.
#[derive(Debug, thiserror::Error)]
#[error("{}\n{INCOMPATIBLE_ADVICE}", self.differences())]
pub struct OtherSettings(String);

impl OtherSettings {
    /// Formats the error without its general advice.
    pub fn differences(&self) -> String {
        format!(
            "it was measured with other settings:\n{}",
            self.0.trim_end()
        )
    }
}

/// The pending runs of a sweep.
#[derive(Debug)]
pub(crate) struct Remaining {
    /// The runs to execute, in grid order.
    pub(crate) runs: Vec<RunSpec>,
    /// The number of earlier attempts at each of `runs`.
    pub(crate) tried: Vec<u32>,
    /// The number of planned runs that are already done.
    pub(crate) done: usize,
}

/// Returns the runs among `records` that resuming repeats.
pub(crate) fn runs_to_repeat(records: &[RunRecord], retry_failed: bool) -> Vec<RunSpec> {
    let doubtful: Vec<RunRecord> = records
        .iter()
        .filter(|record| !record.is_ok() || record.is_late())
        .cloned()
        .collect();
    remaining(
        doubtful.iter().map(|record| record.run.clone()).collect(),
        &doubtful,
        retry_failed,
    )
    .runs
}

/// Indexes records by the identity of their run.
pub(crate) fn recorded(records: &[RunRecord]) -> HashMap<RunSpec, &RunRecord> {
    records
        .iter()
        .map(|record| (record.run.identity(), record))
        .collect()
}

/// Returns the runs that resuming skips, with their records.
pub(crate) fn ended_runs(
    records: &[RunRecord],
    retry_failed: bool,
) -> HashMap<RunSpec, &RunRecord> {
    let mut ended = recorded(records);
    ended.retain(|_, record| record.is_final(retry_failed));
    ended
}

/// Returns the runs of `plan` that still need to be executed.
pub(crate) fn remaining(
    plan: Vec<RunSpec>,
    records: &[RunRecord],
    retry_failed: bool,
) -> Remaining {
    let stored = recorded(records);
    let mut done = ended_runs(records, retry_failed);

    done.retain(|_, record| !record.awaits_idle_machine());
    let planned = plan.len();
    let runs: Vec<RunSpec> = plan
        .into_iter()
        .filter(|run| !done.contains_key(&run.identity()))
        .collect();
    let tried = runs
        .iter()
        .map(|run| {
            stored
                .get(&run.identity())
                .map_or(0, |record| record.measured.attempts)
        })
        .collect();
    Remaining {
        tried,
        done: planned - runs.len(),
        runs,
    }
}

/// Fails if `records` belong to a different sweep than `wanted`. Used for folders without a `sweep.toml`.
pub(crate) fn ensure_records_match(
    records: &[RunRecord],
    wanted: &SweepSpec,
) -> anyhow::Result<()> {
    let runs = || records.iter().map(|record| &record.run);
    let Some(first) = runs().next() else {
        return Ok(());
    };
    let mut stored = SweepSpec {
        engine: first.engine,
        node: first.node.clone(),
        ..wanted.clone()
    };
    stored.grid = stored.grid.among(&runs().collect::<Vec<_>>());
    ensure_extends(&stored, wanted)?;
    // Timeouts, strategies and repetitions may differ, but the node's arguments must match.
    let mut all = wanted.clone();
    all.grid.include(&stored.grid);
    all.grid.repetitions = runs()
        .map(|run| run.repetition)
        .max()
        .unwrap_or_default()
        .max(all.grid.repetitions);
    all.grid.sample = None;
    let known: HashSet<RunSpec> = all.runs()?.iter().map(RunSpec::identity).collect();
    if let Some(other) = runs().find(|run| !known.contains(&run.identity())) {
        let args = other.args_shown();
        bail!("a stored run used different node arguments, {args:?}; {INCOMPATIBLE_ADVICE}");
    }
    Ok(())
}

/// Returns the spec for resuming `existing` with the values of `wanted`.
///
/// # Errors
/// If the two specs are incompatible. The message lists the differences.
pub fn extended(existing: &SweepSpec, wanted: &SweepSpec) -> anyhow::Result<SweepSpec> {
    ensure_extends(existing, wanted)?;
    let mut spec = wanted.clone();
    for (parameter, values) in &mut spec.grid.axes {
        for choice in values {
            // Keep each value as it was first spelled. The node receives that text, so resuming with `1500ms`
            // instead of `1.5s` must not create a different run.
            if let Some(same) = existing
                .grid
                .values(parameter)
                .iter()
                .find(|same| *same == choice)
            {
                choice.text.clone_from(&same.text);
            }
        }
    }
    // The plot axis does not affect runs, so it may change.
    spec.axis = spec.axis.or(existing.axis.clone());
    Ok(spec)
}

/// Fails, listing the differences, if `wanted` is not a valid extension of `existing`.
fn ensure_extends(existing: &SweepSpec, wanted: &SweepSpec) -> anyhow::Result<()> {
    let mut differing = differences(existing, wanted, true);
    if existing.has_source() != wanted.has_source() {
        differing.retain(|(name, ..)| !["node_bin", "source"].contains(name));
        differing.insert(0, ("node", as_named(existing), as_named(wanted)));
    }

    let lines: String = differing
        .iter()
        .map(|(name, stored, now)| format!("  {name}: {stored} there, {now} now\n"))
        .collect();
    ensure!(lines.is_empty(), OtherSettings(lines));
    Ok(())
}

/// Says how a command names the node of `spec`.
fn as_named(spec: &SweepSpec) -> String {
    match &spec.node {
        Node::Bundled => "the bundled one".to_owned(),
        node if spec.has_source() => format!("--source {}", node.shown()),
        node => format!("--bin {}", node.shown()),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::example;
    use bench_data::record::Status;
    use bench_data::spec::compatibility::covering;
    use bench_evidence::options::engine::EngineKind;
    use node::StrategyKind;

    use super::*;

    fn spec(timeouts: &[u64], repetitions: u32) -> SweepSpec {
        let timeouts: Vec<Duration> = timeouts
            .iter()
            .copied()
            .map(Duration::from_millis)
            .collect();
        let mut spec = SweepSpec::bundled(EngineKind::Embedded, &[StrategyKind::Hub], &timeouts);
        spec.grid.repetitions = repetitions;
        spec.seed = 1000;
        spec
    }

    fn records(spec: &SweepSpec) -> Vec<RunRecord> {
        spec.runs()
            .unwrap()
            .into_iter()
            .map(|run| RunRecord {
                run,
                ..example(50, 1)
            })
            .collect()
    }

    /// Returns the timeout and repetition of each run of `spec` that has no record.
    fn left(spec: &SweepSpec, records: &[RunRecord]) -> Vec<(u64, u32)> {
        let left = remaining(spec.runs().unwrap(), records, false);
        left.runs
            .iter()
            .map(|run| (run.batch_timeout_ms().unwrap(), run.repetition))
            .collect()
    }

    #[test]
    fn runs_without_a_record_are_left() {
        let spec = spec(&[50, 100], 2);
        let all = records(&spec);
        let missing = [(100, 1), (50, 2), (100, 2)];
        assert_eq!(left(&spec, &all[..1]), missing);
        assert_eq!(left(&spec, &[all[3].clone(), all[0].clone()]), missing[..2]);
        assert!(left(&spec, &all).is_empty());
        assert_eq!(left(&spec, &[]).len(), 4);
    }

    #[test]
    fn a_sweep_can_be_extended() {
        let first = spec(&[50, 100], 2);
        let all = records(&first);
        let more = extended(&first, &spec(&[50, 75, 100], 2)).unwrap();
        assert_eq!(left(&more, &all), [(75, 1), (75, 2)]);
        assert_eq!(
            left(&extended(&first, &spec(&[50], 3)).unwrap(), &all),
            [(50, 3)]
        );
        assert_eq!(extended(&first, &first).unwrap(), first);
    }

    #[test]
    fn a_sample_grows_until_it_has_the_earlier_configurations() {
        for seed in 0..20 {
            let mut before = spec(&[100, 200, 300, 400], 1);
            before.grid.give("strategy", "tree,hub").unwrap();
            before.grid.sample = Some(3);
            before.seed = seed;
            let mut now = before.clone();
            now.grid.give("batch_timeout", "500").unwrap();

            let mut whole = covering(&before, now.clone());
            let measured = [records(&before), records(&now)].concat();
            let unmeasured = left(&whole, &measured).len();
            assert_eq!(
                whole.run_count() - unmeasured,
                measured.len(),
                "seed {seed}"
            );

            whole.grid.sample = Some(whole.run_count() as u32 - 1);
            let included = whole.run_count() - left(&whole, &measured).len();
            assert!(
                included < measured.len(),
                "a smaller sample would do with seed {seed}"
            );
        }
    }

    #[test]
    fn failed_runs_are_repeated_only_on_request_and_say_so() {
        let spec = spec(&[50, 100], 1);
        let mut all = records(&spec);
        all[1].measured.status = Status::TimedOut;
        all[1].measured.attempts = 2;
        let retry = |retry| remaining(spec.runs().unwrap(), &all, retry);
        assert_eq!((retry(false).runs.len(), retry(false).done), (0, 2));
        let again = retry(true);
        assert_eq!(
            (again.runs, again.tried, again.done),
            (vec![all[1].run.clone()], vec![2], 1)
        );
        // A run that the runner broke is repeated even without `retry_failed`.
        all[1].measured.status = Status::RunnerFailed;
        let resumed = remaining(spec.runs().unwrap(), &all, false);
        assert_eq!(
            (resumed.runs, resumed.tried),
            (vec![all[1].run.clone()], vec![2])
        );
    }

    #[test]
    fn other_settings_are_refused_by_name() {
        let stored = spec(&[50, 100], 1);
        let other = |change: &dyn Fn(&mut SweepSpec)| {
            let mut now = stored.clone();
            change(&mut now);
            extended(&stored, &now)
                .map(|_| ())
                .map_err(|error| error.to_string())
        };
        let set = |name: &'static str, values: &'static str| {
            move |spec: &mut SweepSpec| spec.grid.give(name, values).unwrap()
        };
        assert_eq!(other(&|_| {}), Ok(()));
        let rate = other(&set("rate", "50")).unwrap_err();
        assert!(rate.contains("\n  rate: 100 there, 50 now\n"), "{rate}");
        // More values extend the sweep.
        assert_eq!(other(&set("rate", "50,100")), Ok(()));
        let both = other(&|spec| {
            set("strategy", "tree")(spec);
            set("availability", "total")(spec);
        })
        .unwrap_err();
        assert!(both.contains("  strategy: hub there, tree now\n"), "{both}");
        assert!(
            both.contains("  availability: none there, total now\n"),
            "{both}"
        );
        assert_eq!(other(&set("strategy", "tree,hub")), Ok(()));
        let mut two = stored.clone();
        set("strategy", "tree,hub")(&mut two);
        assert!(
            extended(&two, &stored).is_ok(),
            "runs that are no longer asked for stay"
        );
        set("rate", "100,50")(&mut two);
        assert!(extended(&two, &stored).is_ok(), "so do other settings");
        let args = other(&|spec| spec.args = "-x".parse().unwrap()).unwrap_err();
        assert!(args.contains("node_args: none there, -x now"), "{args}");
        let seed = other(&|spec| spec.seed = 5).unwrap_err();
        assert!(seed.contains("  seed: 1000 there, 5 now\n"), "{seed}");
    }
}
