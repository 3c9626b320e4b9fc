//! What the scheduler learns from a run: its cost, and whether the runs beside it have disturbed it.

use bench_harness::settings::Settings;
use bench_runner::options::engine::EngineKind;

use super::operations::Operations;
use super::pacing::{Disturbance, Start};
use super::{Event, Events, Job, Pace, Scheduler, Started};
use crate::engine::Execute;
use crate::engine::child::footprint::Footprint;
use crate::record::{Outcome, Status};
use crate::supervise::process::children_cpu;

impl<E: Execute> Scheduler<'_, E> {
    /// Counts the cost of a run that is still going on, and keeps later runs apart if its nodes could collide with theirs.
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
            self.pacing.keep_apart();
            events.on(Event::Noted(&format!(
                "your node holds {resource}, so runs stay apart; --jobs sets another number"
            )))?;
            events.on(Event::Paced(
                self.pacing.size(),
                Pace::Cost(footprint.cores),
            ))?;
        }
        Ok(())
    }

    /// Counts the operations of a correct run of Maelstrom. Returns them if it would have made clearly more alone.
    pub(super) fn count_operations(
        &mut self,
        job: &Job,
        outcome: &Outcome,
        run: &Started,
    ) -> Option<Operations> {
        if self.engine.kind() != EngineKind::Maelstrom || outcome.status() != Status::Ok {
            return None;
        }
        let operations = Operations::new(outcome.metrics()?.operations, &job.run.settings)?;

        // The next group starts only after the operations of this one.
        let is_whole_group =
            self.pacing.start == Start::Together && self.groups.runs(run.active.group).len() == 1;
        if is_whole_group || !run.was_beside_others {
            self.pacing.operations_alone.count(operations);
            return None;
        }
        self.pacing
            .operations_alone
            .exceed(operations)
            .then_some(operations)
    }

    /// Counts a run of `group` that has ended. If it was the last, and none was disturbed, the pace may rise again.
    pub(super) fn count_for_group(&mut self, group: usize, disturbance: Option<Disturbance>) {
        if disturbance.is_some() {
            self.groups.disturb(group);
        }
        let has_ended = self.running.values().all(|run| run.active.group != group);
        // A run gets only one repetition, which must not meet the pace that has spoiled it.
        let awaits_repetition = self.pacing.start == Start::Together
            && self.queue.iter().any(|(_, repeats)| repeats.is_some());
        if has_ended
            && !awaits_repetition
            && self.groups.is_punctual(group)
            && self.groups.has_present_pace(group)
        {
            self.pacing.count_punctual_group();
        }
    }

    pub(super) fn count_usage(&mut self, job: &Job, status: Status, run: &Started) {
        let Settings {
            node_count,
            time_limit,
            ..
        } = job.run.settings;
        // The next run may have ended since, and must not be charged to this one.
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
        // Without a footprint, all of Maelstrom's processor time is a bound, provided that the run had its full length.
        let tells_cost = self.pacing.start != Start::Together
            || !run.has_told_footprint && run.clock.elapsed() >= time_limit;
        if tells_cost
            && matches!(
                status,
                Status::Ok | Status::Invalid | Status::Unknown | Status::LostValues
            )
        {
            self.pacing.count_usage(&job.run, used);
        }
    }

    /// Keeps all further runs apart, if one has failed only beside others.
    pub(super) fn tried_alone(
        &mut self,
        job: &Job,
        status: Status,
        events: &mut impl Events,
    ) -> anyhow::Result<()> {
        if status != Status::Ok {
            return Ok(());
        }
        self.pacing.keep_apart();
        events.on(Event::Warned(&format!(
            "warning: {} passed alone, so runs stay apart from now on. Unless your nodes share a file or a port, \
             they may have a rare bug",
            job.name
        )))
    }

    /// Decides whether a run with `disturbance` is repeated, and at which pace.
    pub(super) fn repeat_if_disturbed(
        &mut self,
        run: &Started,
        disturbance: Disturbance,
        job: &Job,
        events: &mut impl Events,
    ) -> anyhow::Result<()> {
        if !run.was_beside_others {
            if let Disturbance::Late(p99) = disturbance {
                self.pacing.count_lateness_alone(p99);
            }
            if matches!(disturbance, Disturbance::SlowStart | Disturbance::Failed) {
                self.pacing.excuses_failures = false;
            }

            let before = self.queue.len();
            self.queue.retain(|(_, repeats)| {
                repeats.is_none_or(|disturbance| self.pacing.blames_other_runs(disturbance))
            });
            return if self.queue.len() < before {
                events.on(Event::Noted(
                    "that happens to a run alone too, so no more are repeated",
                ))
            } else {
                Ok(())
            };
        }
        let is_blamed_on_others = self.pacing.blames_other_runs(disturbance);
        if let Disturbance::FewOperations(Operations { made, planned }) = disturbance
            && (!is_blamed_on_others || run.repeats.is_some())
        {
            events.on(Event::Warned(&format!(
                "warning: {} made only {made} of about {planned} operations beside other runs, so its msgs/op may \
                 be too high; --jobs 1 keeps the runs apart",
                job.name
            )))?;
        }
        if !is_blamed_on_others {
            return Ok(());
        }
        if disturbance == Disturbance::Failed {
            self.queue.push_front((run.index, Some(disturbance)));
            return events.on(Event::Warned(&format!(
                "{} failed beside other runs, and is tried alone, as with --jobs 1",
                job.name
            )));
        }
        self.queue.extend(
            run.repeats
                .is_none()
                .then_some((run.index, Some(disturbance))),
        );
        let group = run.active.group;
        if self.groups.has_present_pace(group) && self.pacing.step_back(self.groups.runs(group)) {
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
