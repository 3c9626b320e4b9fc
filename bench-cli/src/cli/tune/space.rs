//! Turns the flags of `tune` into the description of a search.

use std::path::Path;

use anyhow::bail;
use bench_data::spec::file::SpecFile;
use bench_data::spec::parameter::{BATCH_TIMEOUT, STRATEGY};
use bench_data::spec::{Limits, Parameter};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::usage::{self, UsageError};
use bench_evidence::options::value_list::ValueList;
use bench_sweep::campaign::sweep::{CSV_FILE, Existing, KeptNode, StoredSweep};
use bench_sweep::campaign::tune::{self, Budget, TuneSpec};
use bench_sweep::store::Snapshot;

use super::{DEFAULT_LIMIT, STRATEGIES, TuneArgs};
use crate::cli::flags::description;
use crate::cli::flags::resolve::{ResolvedFlags, Resolver};
use crate::cli::flags::resumed::Resumed;

impl TuneArgs {
    /// Reads the sweep of `--spec`, unless it has no runs or is the search's own folder.
    pub(super) fn given_sweep(&self, directory: &Path) -> anyhow::Result<Option<StoredSweep>> {
        let is_other = |folder: &Path| folder.canonicalize().ok() != directory.canonicalize().ok();
        let folder = self
            .description
            .spec_folder()
            .filter(|folder| folder.join(CSV_FILE).exists() && is_other(folder));
        folder.map(|folder| StoredSweep::read(&folder)).transpose()
    }

    pub(super) fn spec(
        &self,
        stored: &Snapshot,
        existing: Existing,
    ) -> anyhow::Result<(TuneSpec, KeptNode)> {
        let mut resumed = Resumed::read(&[stored], existing, None)?;
        // A search has one set of limits, so it cannot keep several of a sweep in its folder.
        if let Some(stored) = &mut resumed.defaults
            && stored.description.file.limits.len() > 1
        {
            stored.description.file.limits.clear();
        }
        let mut command =
            self.description
                .typed_command(&self.settings, &self.limits, &self.build, &resumed)?;
        command.chooses_grid = true;
        let resolver = Resolver {
            flags: &self.description,
            settings: &self.settings,
            build: &self.build,
            resumed: &resumed,
            mode: self.runs.mode(self.dry_run),
            builds_in_place: false,
        };
        let ResolvedFlags {
            mut description,
            node,
            engine_reason,
            rebuild,
            ..
        } = resolver.resolve(&command)?;
        let file = &mut description.file;
        if node.batcher_timeouts().is_some() && file.parameters.keys().all(|name| !is_of_user(name))
        {
            bail!(UsageError::new(
                "the node has no batch timeout to tune. To batch its messages from outside, add --batcher. If it has a \
                 timer, name that with --vary FILE:LINE:ms"
            ));
        }
        let limits: Limits = match file.limits.as_slice() {
            [] => DEFAULT_LIMIT.parse().map_err(anyhow::Error::msg)?,
            [only] => only.clone(),
            _ => bail!(UsageError::new(
                "tune takes the limits of one challenge, or your own; tune once for each"
            )),
        };
        // Ignore a repetition count of 1 from the spec: one run per configuration is enough to start the
        // search, but not to confirm its result.
        file.repetitions = self
            .description
            .repetitions
            .or(file.repetitions.filter(|&runs| runs > 1));
        if let Some(engine) = file.engine {
            // A user's node runs as separate processes even in simulated time, which is slower. It therefore
            // gets the smaller number of confirmation runs that real time uses.
            let engine = if file.node.bin.is_some() {
                EngineKind::Embedded
            } else {
                engine
            };
            file.repetitions.get_or_insert(tune::check_runs(engine));
        }
        if file.sample.take().is_some() {
            bail!(UsageError::new(
                "tune itself chooses which configurations to measure; leave --sample out"
            ));
        }
        add_default_search_space(file, &limits);
        let mut sweep = self
            .description
            .complete(&description, usage::random_seed())?;
        description::build(&rebuild, self.dry_run, false)?;
        self.description
            .engine
            .probe_node(&mut sweep, &node, None, engine_reason, self.dry_run)?;
        if sweep.grid.repetitions < 2 {
            bail!(UsageError::new(
                "--runs 1 is not enough for a check; give at least 2"
            ));
        }
        let budget = self
            .time
            .map(Budget::Time)
            .or(self.budget.map(Budget::Runs));
        Ok((
            TuneSpec {
                sweep,
                limits,
                minimize: self.minimize,
                budget,
            },
            node,
        ))
    }
}

/// Adds the default search space: the bundled node's strategies, and batch timeouts if the node has one.
fn add_default_search_space(file: &mut SpecFile, limits: &Limits) {
    let is_bundled = file.node.bin.is_none();
    if file.has_default_timeouts() {
        let timeouts = file.parameters.entry(BATCH_TIMEOUT.to_owned());
        timeouts.or_insert_with(|| ValueList(timeouts_within(limits, is_bundled)));
    }
    if is_bundled {
        file.parameters
            .entry(STRATEGY.to_owned())
            .or_insert_with(|| ValueList(STRATEGIES.to_owned()));
    }
}

/// Returns a comma-separated list of batch timeouts to try, in milliseconds. Each is double the previous one,
/// except the last, which is just below the longest timeout that can meet the limits.
///
/// Only the bundled node gets a timeout of 0, since another program might busy-loop.
fn timeouts_within(limits: &Limits, is_bundled: bool) -> String {
    const DOUBLING: [u64; 11] = [25, 50, 100, 200, 400, 800, 1600, 3200, 6400, 12800, 25600];
    let longest = limits
        .timeout_bound_ms()
        .map_or(1600, |bound| bound - bound.div_ceil(32));
    // It may end up in the user's source.
    let longest = if is_bundled || longest < 100 {
        longest
    } else {
        longest / 10 * 10
    };
    let zero = is_bundled.then_some(0);
    let doubling = DOUBLING.into_iter().filter(|&ms| ms < longest);
    let all: Vec<String> = zero
        .into_iter()
        .chain(doubling)
        .chain([longest])
        .map(|ms| ms.to_string())
        .collect();
    all.join(",")
}

fn is_of_user(parameter: &str) -> bool {
    matches!(Parameter::named(parameter), Ok(Parameter::User(_)))
}
