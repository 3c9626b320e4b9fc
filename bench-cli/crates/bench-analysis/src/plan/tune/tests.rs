//! Whole searches of modelled nodes, on rows in memory.

use std::collections::BTreeSet;

use super::*;
use crate::plan::examples::models::{
    LIMITS, LateNode, go_node, in_groups, measure, with_lost_values, with_outliers,
};
use crate::plan::examples::rows::{ExampleSweep, Measure};

/// The folder of `tune --source . --challenge 3e`, for a source with a timer of 120 ms.
#[derive(Clone)]
struct Folder {
    tuning: Tuning,
    attempts: SweepRuns,
    /// The runs in the order in which they were made, each with its subfolder.
    made: Vec<(PathBuf, RunSpec)>,
}

impl Folder {
    fn new(seed: u64) -> Folder {
        Folder::with_timer(120, seed)
    }

    fn with_timer(ms: u64, seed: u64) -> Folder {
        let ExampleSweep {
            request, attempts, ..
        } = ExampleSweep::with_timer(ms, seed);
        let mut spec = request.spec;
        spec.grid.repetitions = 4;

        let tuning = Tuning {
            whole: spec.grid.clone(),
            source_values: request.source_values,
            check_engine: spec.engine,
            limits: LIMITS.clone(),
            minimize: Metric::MsgsPerOp,
            budget: None,
            first_round: 120,
            spec,
        };
        Folder {
            tuning,
            attempts,
            made: Vec::new(),
        }
    }

    /// Runs one command, which is stopped once the folder has `max_runs`. Returns the recommended timeout.
    fn tune(&mut self, max_runs: usize, measure: Measure<'_>) -> Option<u64> {
        let mut tuner = Tuner::new(self.tuning.clone(), &self.attempts);
        while let Some(wave) = tuner
            .plan(Proof::new(&self.attempts), TimeBudget::default())
            .unwrap()
            .wave
        {
            for (batch, run) in wave.runs() {
                let entry = (batch.folder.clone(), run.clone());
                if self.made.contains(&entry) {
                    continue;
                }
                if self.made.len() == max_runs {
                    return None;
                }
                self.made.push(entry);
                self.store(batch, measure(run.clone()));
            }
        }
        tuner
            .recommended?
            .sweep
            .first_run()
            .unwrap()
            .batch_timeout_ms()
    }

    /// Leaves out the runs of the proof. Once one of those has failed, a resumed search needs no other.
    fn rows_and_checks(&self) -> Vec<&(PathBuf, RunSpec)> {
        let made = self.made.iter();
        made.filter(|(folder, _)| !folder.starts_with("answer"))
            .collect()
    }

    fn store(&mut self, batch: &RunBatch, record: RunRecord) {
        match batch.purpose {
            Purpose::Search => self.attempts.add_row(record),
            Purpose::Check => {
                let owner = crate::runs::Searcher::Tune;
                self.attempts
                    .add_to_check(owner, &batch.folder, &batch.spec, record);
            }
            purpose => self.attempts.add(purpose, [record]),
        }
    }
}

/// Measures a node that loses values in a partition if its timeout is above 400 ms.
fn loses_in_partitions(run: RunSpec) -> RunRecord {
    let is_lost = !run.settings.nemesis.faults.is_empty() && run.batch_timeout_ms() > Some(400);
    let record = measure(run, go_node, 0.01);
    if is_lost {
        with_lost_values(record)
    } else {
        record
    }
}

#[test]
fn below_a_delay_by_chance_the_result_has_its_clean_runs() {
    for seed in 0..4 {
        let is_first = std::cell::Cell::new(true);
        let late_once = |run: RunSpec| {
            let is_late = run.batch_timeout_ms() >= Some(300) && is_first.replace(false);
            let mut record = measure(run, |ms| (300.0 / ms, ms / 2.0), 0.01);
            if is_late {
                record.stable_mut().max = Some(std::time::Duration::from_millis(3500));
            }
            record
        };
        let mut folder = Folder::new(seed);
        let ms = folder.tune(usize::MAX, &late_once).unwrap();
        let runs = folder
            .made
            .iter()
            .filter(|(_, run)| run.batch_timeout_ms() == Some(ms));
        assert!(
            runs.count() >= crate::proof::CLEAN_RUNS,
            "seed {seed}: {ms} ms"
        );
    }
}

#[test]
fn slow_a_search_of_a_late_node_ends_and_stays_finished() {
    for (node, seed) in LateNode::ALL
        .into_iter()
        .flat_map(|node| (0..4).map(move |seed| (node, 1000 * seed)))
    {
        let mut folder = Folder::new(seed);
        let answer = folder.tune(usize::MAX, &|run| node.measure(run));
        let runs = folder.rows_and_checks().len();
        let again = folder.tune(usize::MAX, &|run| node.measure(run));
        assert_eq!(
            (again, folder.rows_and_checks().len()),
            (answer, runs),
            "{node:?}, seed {seed}"
        );
        if matches!(node, LateNode::RandomGossip | LateNode::Overloaded) {
            assert!(answer.is_some(), "{node:?}, seed {seed}");
        }
    }
}

fn assert_any_stop_changes_nothing(seeds: u64) {
    let models: [(&str, Measure<'_>); 4] = [
        ("noise", &|run| measure(run, go_node, 0.05)),
        ("fast runs", &|run| in_groups(run, 0.01, 30)),
        ("slow runs", &with_outliers),
        ("losses", &loses_in_partitions),
    ];
    let mut changed = BTreeSet::new();
    for (name, model) in models {
        for seed in (1..=seeds).map(|seed| 1000 * seed) {
            let mut whole = Folder::new(seed);
            let answer = whole.tune(usize::MAX, model);

            // The last of these repeats a finished search.
            for runs in 1..=whole.made.len() {
                let mut stopped = Folder::new(seed);
                stopped.tune(runs, model);
                if stopped.tune(usize::MAX, model) != answer
                    || stopped.rows_and_checks() != whole.rows_and_checks()
                {
                    changed.insert((name, seed, runs));
                }
            }
        }
    }
    assert_eq!(changed, BTreeSet::new());
}

#[test]
fn slow_a_search_that_is_stopped_after_any_run_ends_alike() {
    assert_any_stop_changes_nothing(1);
}

#[test]
#[ignore = "slow: make statistical"]
fn statistical_a_search_that_is_stopped_after_any_run_ends_alike() {
    assert_any_stop_changes_nothing(20);
}

#[test]
fn a_timeout_that_loses_values_in_a_partition_is_not_recommended() {
    let correct = Folder::new(1000).tune(usize::MAX, &|run| measure(run, go_node, 0.01));
    assert!(correct > Some(500), "{correct:?}");

    let lossy = Folder::new(1000).tune(usize::MAX, &loses_in_partitions);
    assert!(lossy.is_none_or(|ms| ms <= 400), "{lossy:?}");
}

#[test]
fn no_timeout_above_one_with_a_far_too_late_value_is_recommended() {
    let answer = Folder::new(1000).tune(usize::MAX, &|run| {
        let is_late = run.batch_timeout_ms() == Some(120);
        let record = measure(run, go_node, 0.01);
        if is_late {
            record.with(|record| record.stable_mut().max = Some(std::time::Duration::from_secs(9)))
        } else {
            record
        }
    });
    assert!(answer.is_none_or(|ms| ms < 120), "{answer:?}");
}

/// The timeout in the source of the next tests. [`go_node`] has room below the limits up to about 660 ms.
const WRITTEN_MS: u64 = 640;

/// Measures a node whose max latency at [`WRITTEN_MS`] takes turns at 1400 and 1950 ms, which predicts nothing about the
/// limit of 2000 ms. Only its `missing` repetition is beyond that.
fn scattered(run: RunSpec, missing: Option<u32>) -> RunRecord {
    let max_ms = match run.repetition {
        repetition if Some(repetition) == missing => 2050,
        repetition if repetition % 2 == 0 => 1400,
        _ => 1950,
    };
    let is_as_written = run.batch_timeout_ms() == Some(WRITTEN_MS);
    let mut record = measure(run, go_node, 0.002);
    if is_as_written {
        record.stable_mut().max = Some(std::time::Duration::from_millis(max_ms));
    }
    record
}

#[test]
fn the_codes_own_timeout_is_checked_until_it_passes_or_misses() {
    let tuned = |missing| {
        Folder::with_timer(WRITTEN_MS, 1000).tune(usize::MAX, &|run| scattered(run, missing))
    };
    assert_eq!(tuned(None), Some(WRITTEN_MS));
    assert!(tuned(Some(17)).is_some_and(|ms| ms != WRITTEN_MS));
}

#[test]
fn a_patch_must_keep_its_saving_in_its_check() {
    let tuned = |checked_msgs_per_op: f64| {
        let mut folder = Folder::with_timer(400, 1000);
        let mut race = folder.clone();
        let model = |run: RunSpec, of_patch: f64| {
            let is_patch = run.batch_timeout_ms() > Some(400);
            measure(run, |ms| (800.0 / ms, go_node(ms).1), 0.002).with(|record| {
                if is_patch {
                    record.metrics_mut().msgs_per_op = Some(of_patch);
                }
            })
        };

        // In the race, every longer timeout seems to save a quarter of the code's 2 msgs/op.
        race.tune(usize::MAX, &|run| model(run, 1.5));
        folder.tune(usize::MAX, &|run| {
            let is_of_race = race.made.contains(&(PathBuf::new(), run.clone()));
            model(run, if is_of_race { 1.5 } else { checked_msgs_per_op })
        })
    };
    assert_eq!(tuned(2.0), Some(400));
    assert!(tuned(1.6) > Some(400));
}

/// The checks of `tune` are found by counting from `check-1`.
#[test]
fn the_checks_of_a_sweep_in_the_same_folder_take_no_number() {
    let model: Measure<'_> = &|run| measure(run, go_node, 0.01);
    let mut folder = Folder::new(1000);
    for check in ExampleSweep::with_timer(120, 7)
        .finished(model)
        .attempts
        .checks()
    {
        folder.attempts.add_check(check.clone());
    }
    let of_sweep = folder.attempts.checks().len();

    assert!(of_sweep > 0 && folder.tune(usize::MAX, model).is_some());
    assert_eq!(
        folder.attempts.checks()[of_sweep].folder,
        PathBuf::from("check-1")
    );
}
