//! The user's node as one command has it: its build, its source, and what has been observed of it.

use std::sync::Arc;

use bench_analysis::plan::TIMER;
use bench_data::spec::clock_dates::ClockDates;
use bench_data::spec::description::Build;
use bench_data::spec::file::DEFAULT_BATCH_TIMEOUTS;
use bench_data::spec::parameter::BATCH_TIMEOUT;
use bench_data::spec::{FitRange, Node, RunSpec, SweepSpec};
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::start_date::StartDate;
use bench_evidence::options::value::ParameterValue;
use bench_evidence::options::value_list::ValueList;
use bench_harness::settings::WorkloadKind;
use bench_source::{BuildProfile, Source, Trust, Vary, WantedNode};

use super::observed_node::Observed;
use crate::engine::programs::Programs;

/// The build of the user's node that a sweep began with. Clones share their state, so that all sweeps of one
/// `tune` search use the same build.
#[derive(Clone, Debug, Default)]
pub struct KeptNode {
    pub(super) observed: Observed,
    /// How the node was built. If `None`, a resumed sweep keeps the `[build]` table of its `sweep.toml`.
    pub(super) build: Option<Build>,
    /// The date on which the simulated clocks of a new sweep start, if it is not the default.
    pub(super) start_date: Option<StartDate>,
    /// The value of `--start-date`, which also replaces the date of a stored sweep.
    pub typed_date: Option<StartDate>,
    /// The source code, if each configuration is a build of its own.
    source: Option<Arc<Source>>,
    /// Whether the batch timeout is a batcher's, and the source's own has the parameter [`TIMER`].
    is_behind_batcher: bool,
    /// Whether the runs of the answer keep the node's logs even if they pass.
    pub keeps_all_logs: bool,
    /// The `--fit-range` to store, or its absence. If `None`, a resumed sweep keeps its own.
    pub fit_range_to_store: Option<Option<FitRange>>,
}

impl KeptNode {
    /// Creates the state for a node that `build` has made. Each sweep stores `build` in its `sweep.toml`.
    pub fn new(build: Build, source: Option<Source>) -> KeptNode {
        KeptNode {
            build: Some(build),
            source: source.map(Arc::new),
            ..KeptNode::default()
        }
    }

    /// Creates the state for `node` as a sweep has stored it.
    pub fn from_stored(build: Build, node: &Node, trust: Trust) -> anyhow::Result<KeptNode> {
        let (Node::Program(path), Some(table)) = (node, &build.source) else {
            return Ok(KeptNode::new(build, None));
        };
        let recipe = build.recipe(path).expect("it has a source");
        // A stored command is shown before it runs.
        let mut source = Source::open(
            recipe,
            WantedNode::default(),
            BuildProfile::Release,
            trust,
            recipe.command.is_none(),
        )?;
        source.select(&[], &table.vary)?;
        Ok(KeptNode::new(build, Some(source)))
    }

    #[must_use]
    pub fn with_dates(self, dates: Option<ClockDates>) -> KeptNode {
        let start_date = dates.map(|dates| dates.current);
        KeptNode { start_date, ..self }
    }

    /// Returns the date of runs in a folder that has none yet.
    pub(super) fn date_of_new_runs(&self, workload: WorkloadKind) -> StartDate {
        self.start_date
            .unwrap_or_else(|| StartDate::default_for(workload))
    }

    /// Returns the state for runs of the same node that are no part of the sweep.
    pub(super) fn for_other_folder(&self, start_date: StartDate) -> KeptNode {
        let kept = self.source().map(|_| self.clone()).unwrap_or_default();
        KeptNode {
            build: Some(kept.build.unwrap_or_default()),
            start_date: Some(start_date),
            observed: self.observed.clone(),
            ..kept
        }
    }

    pub fn source(&self) -> Option<&Source> {
        self.source.as_deref()
    }

    /// Returns the timeouts for a forecast with a batcher, if the node's source has no batch timeout.
    pub fn batcher_timeouts(&self) -> Option<&ValueList> {
        self.build
            .as_ref()?
            .source
            .as_ref()?
            .batcher_timeouts
            .as_ref()
    }

    /// Returns `spec` with a batcher in front of its node, if the node has a source and no other parameter than a timer.
    pub(crate) fn spec_behind_batcher(
        &self,
        spec: &SweepSpec,
    ) -> anyhow::Result<Option<SweepSpec>> {
        if let Some(timeouts) = self.batcher_timeouts() {
            return spec.behind_batcher(timeouts).map(Some);
        }
        let (Some(source), Some(build), Node::Program(path)) =
            (self.source(), &self.build, &spec.node)
        else {
            return Ok(None);
        };
        let mut varied = source.varied();
        if varied.is_empty() || spec.has_batcher || spec.grid.users().next().is_some() {
            return Ok(None);
        }
        varied
            .iter_mut()
            .for_each(|vary| TIMER.clone_into(&mut vary.parameter));
        let mut batched = spec.behind_batcher(&ValueList(DEFAULT_BATCH_TIMEOUTS.to_owned()))?;
        batched.source = build
            .recipe(path)
            .map(|recipe| Vary::flags(recipe, &varied));
        Ok(Some(batched))
    }

    /// Returns the state for the runs of that forecast.
    pub(crate) fn behind_batcher(mut self) -> KeptNode {
        if let Some(source) = self.build.as_mut().and_then(|build| build.source.as_mut()) {
            source.batcher_timeouts = None;
            source
                .vary
                .iter_mut()
                .for_each(|anchor| TIMER.clone_into(&mut anchor.parameter));
        }
        KeptNode {
            is_behind_batcher: true,
            ..self
        }
    }

    /// Returns the values that `run` gives the varied constants.
    fn values_of(&self, run: &RunSpec) -> Vec<(String, ParameterValue)> {
        if !self.is_behind_batcher {
            return run.values();
        }
        let timer = run.parameters.iter().filter(|(name, _)| name == TIMER);
        timer
            .map(|(_, value)| (BATCH_TIMEOUT.to_owned(), value.clone()))
            .collect()
    }

    /// Returns the values that the varied constants have in the node's source, or none if they are no configuration.
    pub(crate) fn source_values(&self) -> Vec<(String, ParameterValue)> {
        self.build
            .as_ref()
            .map(Build::source_values)
            .unwrap_or_default()
    }

    /// Returns the command that starts a node of `run`, after [`KeptNode::build`].
    pub fn command(&self, programs: &Programs, run: &RunSpec) -> anyhow::Result<NodeCommand> {
        let command = programs.unchecked_node_command(run)?;
        let program = self
            .source()
            .map(|source| source.program(&self.values_of(run)))
            .transpose()?;
        Ok(NodeCommand {
            bin: program.unwrap_or(command.bin),
            ..command
        })
    }

    /// Builds the programs of `runs`, if they come from source code.
    pub fn build(&self, runs: &[RunSpec]) -> anyhow::Result<()> {
        let Some(source) = self.source() else {
            return Ok(());
        };
        if runs.is_empty() {
            return Ok(());
        }

        let values: Vec<_> = runs.iter().map(|run| self.values_of(run)).collect();
        source.build(&values)
    }
}
