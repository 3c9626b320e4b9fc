//! Hands each job's events to the recorder of its folder.

use std::borrow::Cow;
use std::cell::RefCell;

use bench_analysis::check::has_lost;
use bench_analysis::plan::leave_room;
use bench_data::record::RunRecord;
use bench_data::record::attempts::RetryReason;
use bench_data::spec::Limits;
use bench_evidence::options::node::NodeCommand;

use super::Role;
use super::first_run::FirstRun;
use crate::campaign::sweep::recorder::Recorder;
use crate::campaign::sweep::scheduler::{Completed, Events, Job};
use crate::campaign::sweep::{EarlyStop, Event, Observer};

/// The one observer of all recorders.
pub(super) struct Shared<'a, 'o>(pub &'a RefCell<&'o mut dyn Observer>);

impl Observer for Shared<'_, '_> {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        self.0.borrow_mut().on(event)
    }
}

/// The folder that a job belongs to.
#[derive(Clone, Copy)]
pub(super) enum Owner {
    Main,
    Other(usize),
}

pub(super) struct FolderRecorder<'a, O> {
    pub(crate) role: Role,
    pub(crate) recorder: Recorder<'a, O>,
}

pub(super) struct Recorders<'a, O> {
    pub(crate) main: FolderRecorder<'a, O>,
    pub(crate) others: Vec<FolderRecorder<'a, O>>,
    pub(crate) owners: Vec<Owner>,
    /// Present if these are runs of Maelstrom, and its set-up is checked.
    pub(crate) first_run: Option<FirstRun>,
}

impl<'a, O> Recorders<'a, O> {
    /// Returns the rows of the main folder, and why it has ended early, if it has.
    pub(crate) fn into_main_result(self) -> (Vec<RunRecord>, Option<EarlyStop>) {
        (self.main.recorder.records, self.main.recorder.early_stop)
    }

    fn recorder_of(&mut self, job: usize) -> &mut Recorder<'a, O> {
        match self.owners[job] {
            Owner::Main => &mut self.main.recorder,
            Owner::Other(index) => &mut self.others[index].recorder,
        }
    }

    fn role_of(&self, job: usize) -> Role {
        match self.owners[job] {
            Owner::Main => self.main.role.clone(),
            Owner::Other(index) => self.others[index].role.clone(),
        }
    }

    /// Lets the check of the set-up examine a run, until one has decided it.
    fn check_first_run<'c>(
        &mut self,
        job: &Job,
        completed: &'c Completed,
    ) -> anyhow::Result<Cow<'c, Completed>> {
        let Some(check) = self.first_run.as_mut().filter(|check| !check.is_decided) else {
            return Ok(Cow::Borrowed(completed));
        };

        let mut examined = completed.clone();
        examined.finished.outcome =
            check.examine(job, examined.finished.outcome, self.main.recorder.options)?;
        Ok(Cow::Owned(examined))
    }

    /// Returns whether the runs of a check so far `fulfil` a condition within its limits.
    fn has_check_that(&self, fulfil: fn(&[RunRecord], &Limits) -> bool) -> bool {
        std::iter::once(&self.main)
            .chain(&self.others)
            .any(|folder| {
                (folder.role.ends_at_miss())
                    .is_some_and(|limits| fulfil(&folder.recorder.records, limits))
            })
    }
}

impl<O: Observer> Events for Recorders<'_, O> {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        self.main.recorder.observer.on(event)
    }

    fn node(&mut self, index: usize, job: &Job) -> anyhow::Result<NodeCommand> {
        self.recorder_of(index).node(index, job)
    }

    fn is_of_one_build(&mut self, index: usize, job: &Job, is_ok: bool) -> bool {
        self.recorder_of(index)
            .options
            .kept_node
            .end_run(index, &job.directory, is_ok)
    }

    fn vacate_directory(&mut self, index: usize, job: &Job) -> anyhow::Result<()> {
        self.recorder_of(index).vacate_directory(index, job)
    }

    fn discarded(
        &mut self,
        index: usize,
        job: &Job,
        completed: &Completed,
        reason: RetryReason,
    ) -> anyhow::Result<()> {
        let completed = self.check_first_run(job, completed)?;
        self.recorder_of(index)
            .discarded(index, job, &completed, reason)
    }

    fn completed(&mut self, index: usize, job: &Job, completed: &Completed) -> anyhow::Result<()> {
        let completed = self.check_first_run(job, completed)?;
        self.recorder_of(index).completed(index, job, &completed)
    }

    fn should_stop_early(&self) -> bool {
        self.main.recorder.early_stop.is_some()
    }

    fn is_wanted(&self, index: usize) -> bool {
        match self.role_of(index) {
            Role::Check { .. } => !self.has_check_that(has_lost),
            // If such a check confirms its timeout after all, the planner asks for these runs again.
            Role::Partitions(_) => !self
                .has_check_that(|runs, limits| has_lost(runs, limits) || !leave_room(runs, limits)),
            _ => true,
        }
    }
}
