//! The runs of a wave that share a folder, and what they are for.

use bench_analysis::grid_plan::PlanChange;
use bench_analysis::plan::Wave;
use bench_analysis::runs::PartitionKind;
use bench_data::spec::backend::Backend;
use bench_data::spec::{Limits, RunSpec, SweepSpec};
use bench_evidence::options::engine::ClockKind;
use bench_runner::runner::probe;

use crate::campaign::sweep::open_folder::OpenFolder;
use crate::campaign::sweep::scheduler::Job;
use crate::campaign::sweep::{
    End, Ended, Existing, Options, Runs, SweepResult, list_jobs, validate_node,
    validate_without_engine,
};
use crate::store::{Snapshot, resume};

pub(crate) struct FolderRuns {
    pub(crate) spec: SweepSpec,
    pub(crate) runs: Runs,
    /// `None` if the command asks for the whole grid of `spec`.
    pub(crate) plan_change: Option<PlanChange>,
    pub(crate) role: Role,
    pub(crate) options: Options,
    /// Whether a run that is ok keeps the logs of its nodes, which may be most of its files.
    pub(crate) keeps_node_logs: bool,
}

/// What the runs in a folder are for.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Role {
    /// Full-length runs of a grid or of a search.
    Measurement,
    /// Full-length runs of a forecast on the topology `tree4`.
    OnTree,
    /// Short runs, whose results only decide what to measure next. Each is stopped after `max_messages` messages.
    Short {
        max_messages: Option<u64>,
    },
    /// Fresh runs that check a proposed value. The value is rejected once a run misses the limits in `ends_at_miss`.
    Check {
        ends_at_miss: Option<Limits>,
    },
    Partitions(PartitionKind),
    /// A variation of a failed run, which shows whether its timeout explains the failure.
    Control,
}

impl Role {
    /// Returns the limits of a check that ends as soon as one of its runs misses them.
    pub(super) fn ends_at_miss(&self) -> Option<&Limits> {
        match self {
            Role::Check { ends_at_miss } => ends_at_miss.as_ref(),
            _ => None,
        }
    }

    /// Returns the suffix for a run's name, which distinguishes the run from those of other folders.
    fn remark(&self) -> &'static str {
        match self {
            Role::Measurement | Role::Check { .. } => "",
            Role::OnTree => ", on tree4",
            Role::Short { .. } => Wave::SHORT_RUN_REMARK,
            Role::Partitions(PartitionKind::Short) => ", with partitions",
            Role::Partitions(PartitionKind::Long) => ", with one node cut off",
            Role::Control => ", control run",
        }
    }
}

/// Gives a wrapper its first start for each choice of the user's parameters, since each may make it build another program.
fn start_wrappers(jobs: &[Job]) -> anyhow::Result<()> {
    let mut started = Vec::new();
    for Job { run, node, .. } in jobs {
        let is_traced = run.backend() == Backend::Runner(ClockKind::Simulated);
        if is_traced && !run.parameters.is_empty() && !started.contains(&&run.parameters) {
            probe::start_wrapper(node, &run.settings)?;
            started.push(&run.parameters);
        }
    }
    Ok(())
}

impl FolderRuns {
    /// Validates the spec, and returns the runs that are asked for.
    fn planned(&self) -> anyhow::Result<Vec<RunSpec>> {
        let FolderRuns { spec, options, .. } = self;
        match &self.runs {
            Runs::Chosen(runs) => validate_node(spec, options).map(|()| runs.clone()),
            Runs::Among(runs) => validate_without_engine(spec, options).map(|()| runs.clone()),
            Runs::All => {
                validate_without_engine(spec, options).and_then(|()| spec.runs_of(options.shard))
            }
        }
    }

    /// Returns the runs to build and check the node for. With `--source`, finished runs are left out, since each
    /// configuration costs a build. For any other node, this returns all planned runs, finished or not.
    pub(super) fn pending(&self, main: &Snapshot) -> anyhow::Result<Vec<RunSpec>> {
        let Options {
            kept_node,
            existing,
            directory,
            ..
        } = &self.options;
        let planned = self.planned()?;
        if kept_node.source().is_none() || *existing == Existing::Replace || planned.is_empty() {
            return Ok(planned);
        }
        let stored = if main.path() == directory {
            main.share()
        } else {
            main.read_part(directory)?.into()
        };
        let records = stored.rows().unwrap_or_default();
        Ok(resume::remaining(planned, records, *existing == Existing::RetryFailed).runs)
    }

    pub(super) fn build(&self, pending: &[RunSpec]) -> anyhow::Result<()> {
        self.options.kept_node.build(pending)?;
        if self.options.kept_node.source().is_some()
            && self.spec.backend().clock() == ClockKind::Real
        {
            let nodes: Vec<_> = pending
                .iter()
                .filter_map(|run| self.options.node_command(run).ok())
                .collect();
            probe::warm_up(&nodes, &self.spec.first_run()?.settings)?;
        }
        Ok(())
    }

    pub(super) fn open(&self) -> anyhow::Result<OpenFolder> {
        OpenFolder::open(
            &self.spec,
            &self.runs,
            self.plan_change.as_ref(),
            &self.options,
        )
    }

    /// Turns the runs that remain in `folder` into jobs.
    pub(super) fn take_jobs(&self, folder: &mut OpenFolder) -> anyhow::Result<Vec<Job>> {
        let pending = &mut folder.pending;
        let mut jobs = list_jobs(
            &pending.spec,
            std::mem::take(&mut pending.remaining.runs),
            folder.dates.current,
            &self.options,
        )?;
        for job in &mut jobs {
            job.name += self.role.remark();
            job.has_long_partition = self.role == Role::Partitions(PartitionKind::Long);
            if let Role::Short { max_messages } = self.role {
                job.max_messages = max_messages;
            }
        }
        start_wrappers(&jobs)?;
        Ok(jobs)
    }

    /// Returns whether these runs may end early because more runs would tell nothing new.
    pub(super) fn may_stop_early(&self) -> bool {
        matches!(self.runs, Runs::Among(_)) && self.role.ends_at_miss().is_none()
    }

    pub(super) fn interrupted(&self) -> Ended {
        let sweep = SweepResult {
            spec: self.spec.clone(),
            records: Vec::new(),
            planned: self.spec.run_count(),
            stopped: true,
        };
        Ended {
            sweep,
            end: End::Interrupted,
        }
    }
}
