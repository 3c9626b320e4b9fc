//! What the scheduler learns from a run: its CPU and memory cost, and whether concurrent runs have disturbed it.

use bench_data::record::{RunOutcome, Status};
use bench_evidence::options::engine::EngineKind;
use bench_harness::settings::Settings;

use super::operations::Operations;
use super::pacing::{Disturbance, Start};
use super::{Event, Events, Job, Pace, Scheduler, Started};
use crate::engine::Execute;
use crate::engine::child::footprint::Footprint;
use crate::supervise::process::children_cpu;

/// A run that has fallen short of its rate beside others, before any run has shown what the machine manages alone.
#[derive(Clone, Copy, Debug)]
pub(super) struct Shortfall {
    index: usize,
    group: usize,
    operations: Operations,
}

impl<E: Execute> Scheduler<'_, E> {
    /// Records the CPU and memory usage of an active run. If its nodes hold a fixed resource, such as a port, that
    /// the nodes of a concurrent run would also need, later runs execute one at a time.
    pub(super) fn count_footprint(
        &mut self,
        job: &Job,
        footprint: &Footprint,
        events: &mut impl Events,
    ) -> anyhow::Result<()> {
        log::debug!("run {}: {footprint:?}", job.name);
        self.pacing.count_footprint(&job.run, footprint);

        if let Some(resource) = &footprint.fixed_resource
            && self.pacing.is_adaptive()
        {
            self.pacing.disable_concurrency();
            events.on(Event::Noted(&format!(
                "your node holds {resource}, so runs are made one at a time; --jobs sets another number"
            )))?;
            events.on(Event::Paced(
                self.pacing.size(),
                Pace::Cost(footprint.cores),
            ))?;
        }
        Ok(())
    }

    /// Checks the operation count of a Maelstrom run that is ok. If the run executed alone, its count becomes part of
    /// the baseline. Otherwise, returns the count if it is clearly below that baseline.
    pub(super) fn count_operations(
        &mut self,
        job: &Job,
        outcome: &RunOutcome,
        run: &Started,
    ) -> Option<Operations> {
        if self.engine.kind() != EngineKind::Maelstrom || outcome.status() != Status::Ok {
            return None;
        }
        let made = outcome.metrics()?.operations?;
        let operations = Operations::new(made, &job.run.settings)?;

        if self.is_alone(run) {
            self.pacing.operations_alone.count(operations);
            return None;
        }
        let alone = &self.pacing.operations_alone;
        alone.exceed(operations).then_some(operations)
    }

    /// Returns whether `run` has the machine to itself during its operations. The only run of a group does, since the
    /// next group starts only after them.
    fn is_alone(&self, run: &Started) -> bool {
        let is_whole_group =
            self.pacing.start == Start::Together && self.groups.runs(run.active.group).len() == 1;
        is_whole_group || !run.had_concurrent_runs
    }

    /// Returns whether a shortfall waits for a run alone, and none is under way.
    pub(super) fn needs_run_alone(&self) -> bool {
        !self.shortfalls.is_empty() && !self.running.values().any(|run| self.is_alone(run))
    }

    /// Makes the next group a single run with the settings of the first shortfall. That is a run which is due anyway, or
    /// else the repetition of the one that fell short.
    pub(super) fn choose_run_alone(&mut self, events: &mut impl Events) -> anyhow::Result<()> {
        let Shortfall {
            index, operations, ..
        } = self.shortfalls[0];
        let job = &self.jobs[index];

        let due = self.queue.iter().position(|&(other, _)| {
            self.jobs[other].run.settings == job.run.settings && events.is_wanted(other)
        });
        if let Some(position) = due {
            self.queue.make_contiguous()[..=position].rotate_right(1);
        } else {
            self.shortfalls.remove(0);
            let disturbance = Disturbance::FewOperations(operations);
            self.queue.push_front((index, Some(disturbance)));
        }
        self.pacing.jobs.now = None;

        let Operations { made, planned } = operations;
        events.on(Event::Noted(&format!(
            "{} made only {made} of about {planned} operations in parallel with other runs, so the next run is made \
             alone for comparison",
            job.name
        )))
    }

    /// Repeats the runs that have fallen clearly shorter than a run alone, and accepts those that have not.
    pub(super) fn judge_shortfalls(&mut self, events: &mut impl Events) -> anyhow::Result<()> {
        for shortfall in std::mem::take(&mut self.shortfalls) {
            let alone = &self.pacing.operations_alone;
            if !alone.can_judge(shortfall.operations) {
                self.shortfalls.push(shortfall);
            } else if alone.exceed(shortfall.operations) {
                let disturbance = Disturbance::FewOperations(shortfall.operations);
                self.queue.push_back((shortfall.index, Some(disturbance)));
                self.slow_down_after(shortfall.group, events)?;
            }
        }
        Ok(())
    }

    /// Records that a run of `group` has ended. If it was the group's last active run, and no run of the group was
    /// disturbed, concurrency may increase again.
    pub(super) fn count_for_group(&mut self, group: usize, disturbance: Option<Disturbance>) {
        if disturbance.is_some() {
            self.groups.mark_disturbed(group);
        }
        let has_ended = self.running.values().all(|run| run.active.group != group);
        // A disturbed run is repeated only once, so concurrency must not return to the level that disturbed the run
        // while the repetition is still queued.
        let awaits_repetition = self.pacing.start == Start::Together
            && self.queue.iter().any(|(_, repeats)| repeats.is_some());
        if has_ended
            && !awaits_repetition
            && self.groups.is_undisturbed(group)
            && self.groups.has_present_pace(group)
        {
            self.pacing.count_undisturbed_group();
        }
    }

    pub(super) fn count_usage(&mut self, job: &Job, status: Status, run: &Started) {
        let Settings {
            node_count,
            time_limit,
            ..
        } = job.run.settings;
        // Use the CPU total from the moment at which this run ended. Another run may have ended since then, and its
        // CPU time must not be charged to this run.
        let cpu = run
            .progress
            .cpu_at_end()
            .unwrap_or_else(children_cpu)
            .max(self.cpu_before);
        let before = std::mem::replace(&mut self.cpu_before, cpu);
        let starts = self.schedule.start_cost * u32::try_from(node_count).unwrap_or(u32::MAX);
        // Nodes use most of their CPU time while clients send operations.
        let used = (cpu - before)
            .saturating_sub(starts)
            .div_duration_f64(time_limit);
        // The cost of a Maelstrom run normally comes from its footprint. If no footprint was measured, the run's
        // total CPU time serves as an upper bound, provided that the run lasted for its whole time limit.
        let tells_cost = self.pacing.start != Start::Together
            || !run.is_footprint_counted && run.clock.elapsed() >= time_limit;
        if tells_cost
            && matches!(
                status,
                Status::Ok | Status::Invalid | Status::Unknown | Status::LostValues
            )
        {
            self.pacing.count_usage(&job.run, used);
        }
    }

    /// Handles the result of retrying a failed run alone. If the retry passed, concurrency may have caused the
    /// failure, so all further runs execute one at a time.
    pub(super) fn tried_alone(
        &mut self,
        job: &Job,
        status: Status,
        events: &mut impl Events,
    ) -> anyhow::Result<()> {
        if status != Status::Ok {
            return Ok(());
        }
        self.pacing.disable_concurrency();
        events.on(Event::Warned(&format!(
            "warning: {} failed in parallel but passed alone, so runs are made one at a time from now on. Parallel \
             runs may share a file or a port, or your node may have an intermittent bug",
            job.name
        )))
    }

    /// Decides whether a run with `disturbance` is repeated, and whether concurrency is reduced.
    pub(super) fn repeat_if_disturbed(
        &mut self,
        run: &Started,
        disturbance: Disturbance,
        job: &Job,
        events: &mut impl Events,
    ) -> anyhow::Result<()> {
        if !run.had_concurrent_runs {
            if let Disturbance::Late(p99) = disturbance {
                self.pacing.count_lateness_alone(p99);
            }
            if matches!(disturbance, Disturbance::SlowStart | Disturbance::Failed) {
                self.pacing.retries_failures_alone = false;
            }

            let before = self.queue.len();
            self.queue.retain(|(_, repeats)| {
                repeats.is_none_or(|disturbance| self.pacing.blames_other_runs(disturbance))
            });
            return if self.queue.len() < before {
                events.on(Event::Noted(
                    "a run had the same problem while it ran alone, so such runs are no longer retried",
                ))
            } else {
                Ok(())
            };
        }
        let is_blamed_on_others = self.pacing.blames_other_runs(disturbance);
        if let Disturbance::FewOperations(operations) = disturbance
            && is_blamed_on_others
            && run.previous_disturbance.is_none()
            && !self.pacing.operations_alone.can_judge(operations)
        {
            self.shortfalls.push(Shortfall {
                index: run.index,
                group: run.active.group,
                operations,
            });
            return Ok(());
        }
        if let Disturbance::FewOperations(Operations { made, planned }) = disturbance
            && (!is_blamed_on_others || run.previous_disturbance.is_some())
        {
            events.on(Event::Warned(&format!(
                "warning: {} made only {made} of about {planned} operations in parallel with other runs, so its \
                 msgs/op may be too high; --jobs 1 makes one run at a time",
                job.name
            )))?;
        }
        if !is_blamed_on_others {
            return Ok(());
        }
        if disturbance == Disturbance::Failed {
            self.queue.push_front((run.index, Some(disturbance)));
            return events.on(Event::Warned(&format!(
                "{} failed in parallel with other runs, and is repeated alone, as with --jobs 1",
                job.name
            )));
        }
        self.queue.extend(
            run.previous_disturbance
                .is_none()
                .then_some((run.index, Some(disturbance))),
        );
        self.slow_down_after(run.active.group, events)
    }

    /// Reduces the concurrency after a disturbance in `group`, unless it was reduced since that group started.
    fn slow_down_after(&mut self, group: usize, events: &mut impl Events) -> anyhow::Result<()> {
        if self.groups.has_present_pace(group)
            && self.pacing.reduce_concurrency(self.groups.runs(group))
        {
            self.groups.slow_down();
            let repeated = self
                .queue
                .iter()
                .filter(|(_, repeats)| repeats.is_some())
                .count();
            events.on(Event::Paced(self.pacing.size(), Pace::Repeated(repeated)))?;
        }
        Ok(())
    }
}
