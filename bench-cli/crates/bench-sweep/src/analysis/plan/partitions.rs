//! The runs with partitions that an answer to 3d or 3e needs. Our own runner makes them under every engine, since
//! Maelstrom takes neither a seed nor a plan.

use bench_runner::options::engine::EngineKind;

use super::steps::Planner;
use super::{Batch, Halt, Question, Wave};
use crate::analysis::Conclusions;
use crate::analysis::conclusions::is_tried_with_partitions;
use crate::analysis::runs::{Cuts, Design, Purpose};
use crate::spec::{Limits, RunSpec, SweepSpec};

impl Planner<'_> {
    /// Fills a wave of whole runs with those that the answer needs too, which saves a round.
    pub(super) fn add_further_runs(&self, wave: &mut Wave) -> anyhow::Result<()> {
        let Batch {
            design,
            purpose,
            spec,
            runs,
            ..
        } = wave.batches[0].clone();
        if purpose == Purpose::Check && !self.can_postpone_partitions(&wave.batches[0]) {
            let runs = self.missing_partitions(design, &runs[0], &spec.limits[0]);
            let spec = SweepSpec {
                seed: self.question.spec.seed,
                limits: self.question.spec.limits.clone(),
                ..spec
            };
            let with_partitions = batches(design, &spec, &runs)?;
            // These take seconds, and can spare Maelstrom minutes.
            if spec.engine == EngineKind::Maelstrom && !with_partitions.is_empty() {
                *wave = Wave {
                    note: format!("{} with network partitions", wave.note),
                    batches: with_partitions,
                };
                return Ok(());
            }
            wave.batches.extend(with_partitions);
        }
        if matches!(purpose, Purpose::Check | Purpose::Search) {
            wave.batches
                .extend(self.cheap_row(purpose == Purpose::Check)?);
        }
        Ok(())
    }

    /// Returns whether the runs with partitions can wait until `check` has confirmed its timeout. They can if the search
    /// has already rejected a timeout that passed them: this one may be rejected too, and is unlikely to fail them.
    fn can_postpone_partitions(&self, check: &Batch) -> bool {
        // A confirmed forecast is announced at once, so its runs with partitions must be done by then. Under Maelstrom,
        // they come first, because they are much quicker than the check.
        if check.design != Design::OWN || check.spec.engine == EngineKind::Maelstrom {
            return false;
        }

        let mut checked = self
            .sweep
            .checks
            .iter()
            .flat_map(|earlier| earlier.runs.first());
        self.sweep.confirmations.is_empty()
            && checked.any(|record| self.sweep.has_passed_partitions(&record.run))
    }

    /// Counts the runs with partitions that will follow `wave` if it confirms its timeout.
    pub(super) fn postponed_partitions(&self, wave: &Wave) -> usize {
        let check = &wave.batches[0];
        if check.purpose != Purpose::Check || !self.can_postpone_partitions(check) {
            return 0;
        }
        self.missing_partitions(check.design, &check.runs[0], &check.spec.limits[0])
            .len()
    }

    /// Gives the source, as it is written, the partitions in which another value has failed, or may have been lucky.
    pub(super) fn blame(&self) -> Result<(), Halt> {
        let Question {
            spec,
            written,
            can_search,
            ..
        } = self.question;
        let is_under_way = self.sweep.freedom.is_some() && self.sweep.searched.is_empty();
        let lucky = if is_under_way {
            self.sweep.slower_than_partitions()
        } else {
            None
        };
        if !can_search || written.is_empty() {
            return Ok(());
        }
        let mut as_written: Vec<RunSpec> = self
            .sweep
            .as_written()
            .iter()
            .map(|record| record.run.clone())
            .collect();
        as_written.extend(self.run_as_written()?);
        for doubtful in self.sweep.failed_with_partitions().chain(lucky) {
            let RunSpec {
                settings,
                seed,
                engine,
                ..
            } = &doubtful.record.run;
            let mut runs = as_written
                .iter()
                .filter_map(|run| Cuts::of(&doubtful.record.run).apply(run));
            let Some(run) = runs.find(|run| run.settings == *settings && seed.is_some()) else {
                continue;
            };
            match self.sweep.partitioned(&run) {
                // One failure of the source settles it.
                Some(record) if !record.is_ok() => break,
                Some(_) => {}
                None => {
                    let note = format!("Testing your node with {}", Cuts::describe(&run));
                    return halt(
                        note,
                        Design::OWN,
                        spec,
                        &[RunSpec {
                            seed: *seed,
                            engine: *engine,
                            ..run
                        }],
                    );
                }
            }
        }
        Ok(())
    }

    /// Runs the answers to 3d and 3e with partitions, since both challenges build on 3c.
    pub(super) fn partitions(&self, design: Design, spec: &SweepSpec) -> Result<(), Halt> {
        let mut runs = Vec::new();
        for (_, decision) in self
            .conclude(design)
            .iter()
            .flat_map(Conclusions::decisions)
        {
            let best = decision
                .recommendation()
                .map(|answer| &answer.best)
                .or(decision.too_close());
            let best = best.filter(|best| best.confirmation.is_some() || !self.awaits_grid(design));
            for run in best
                .iter()
                .flat_map(|best| self.missing_partitions(design, best.run(), decision.limits()))
            {
                if !runs.contains(&run) {
                    runs.push(run);
                }
            }
        }
        halt("Testing with network partitions", design, spec, &runs)
    }

    /// Runs a node that has no timeout to choose with partitions, whatever its figures. A loss is what it must hear first.
    pub(super) fn partitions_as_written(&self) -> Result<(), Halt> {
        let Question { spec, limits, .. } = self.question;
        let has_failed = self.row_as_written().is_some_and(|row| row.has_failed());
        let challenge = limits.iter().find(|limits| !limits.challenge().is_empty());
        let Some((run, limits)) = self
            .run_as_written()?
            .zip(challenge)
            .filter(|_| !has_failed && !self.floods())
        else {
            return Ok(());
        };
        let runs = self.missing_partitions(Design::OWN, &run, limits);
        if runs.is_empty() {
            return Ok(());
        }
        let mut batches = batches(Design::OWN, spec, &runs)?;
        // A loss can be told only once there is a row.
        batches.extend(self.cheap_row(false)?);
        Err(Halt::Run(Wave {
            note: "Testing your node with network partitions".to_owned(),
            batches,
        }))
    }

    fn awaits_grid(&self, design: Design) -> bool {
        design == Design::OWN && self.missing_listed().is_ok_and(|runs| !runs.is_empty())
    }

    fn fails_with_partitions(&self) -> bool {
        let mut failed = self
            .sweep
            .failed_with_partitions()
            .map(|attempt| &attempt.record.run);
        self.question.is_one_line()
            && failed.any(|run| run.batch_timeout.is_none() || self.sweep.is_as_written(run))
    }

    /// Lists the runs with partitions that the configuration of `run` lacks, if `limits` are those of a challenge.
    fn missing_partitions(&self, design: Design, run: &RunSpec, limits: &Limits) -> Vec<RunSpec> {
        if limits.challenge().is_empty() || !is_tried_with_partitions(&self.question.spec) {
            return Vec::new();
        }
        // Neither a batcher nor another timeout cures what the unmodified node gets wrong.
        if self.fails_with_partitions() {
            return Vec::new();
        }

        let made = self.sweep.of_design(design);

        let mut missing = Vec::new();
        for mut run in Cuts::ALL.iter().filter_map(|cuts| cuts.apply(run)) {
            let Some(repetition) = made.map_or(Some(1), |made| made.next_with_partitions(&run))
            else {
                continue;
            };
            // Where simulated time is missing, its runs fall back to real time.
            if run.engine == EngineKind::Maelstrom {
                run.engine = EngineKind::Simulated;
            }
            run.repetition = repetition;
            // All values meet the same cuts.
            let of_any_value = RunSpec {
                batch_timeout: None,
                parameters: Vec::new(),
                ..run.clone()
            };
            run.seed = Some(of_any_value.seed_from(self.question.spec.seed));
            missing.push(run);
        }
        missing
    }
}

fn halt(
    note: impl Into<String>,
    design: Design,
    spec: &SweepSpec,
    runs: &[RunSpec],
) -> Result<(), Halt> {
    if runs.is_empty() {
        return Ok(());
    }
    Err(Halt::Run(Wave {
        note: note.into(),
        batches: batches(design, spec, runs)?,
    }))
}

/// Divides `runs`, which try configurations of `spec`, among their folders.
fn batches(design: Design, spec: &SweepSpec, runs: &[RunSpec]) -> anyhow::Result<Vec<Batch>> {
    let mut batches = Vec::new();
    // The long cut finds more losses, and so comes first.
    for cuts in [Cuts::Long, Cuts::Short] {
        let runs: Vec<RunSpec> = runs
            .iter()
            .filter(|run| Cuts::of(run) == cuts)
            .cloned()
            .collect();
        let Some(engine) = runs.first().map(|run| run.engine) else {
            continue;
        };
        let folder = match cuts {
            Cuts::Long => Design::LONG_CUT_FOLDER,
            Cuts::Short if spec.engine == EngineKind::Maelstrom => Design::SHORT_CUTS_FOLDER,
            Cuts::Short => Design::PARTITIONS_FOLDER,
        };
        let batch = Batch::like(
            design,
            Purpose::Partitions,
            &SweepSpec {
                engine,
                ..spec.clone()
            },
            runs,
        )?;
        batches.push(Batch {
            folder: design.folder().join(folder),
            ..batch
        });
    }
    Ok(batches)
}
