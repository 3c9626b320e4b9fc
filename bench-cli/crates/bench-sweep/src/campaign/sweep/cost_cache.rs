//! Remembers what runs of Maelstrom cost on this machine, in the user's cache.
//!
//! There is a file for each node, settings and launcher. Without it, a sweep makes its first run alone to measure the cost.
//! The cost only chooses the size of the first group. No run is judged by it, since the machine may be faster or slower today.

use std::fs;
use std::hash::Hasher as _;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use bench_data::spec::{Node, Parameter, RunSpec, SweepSpec};
use bench_evidence::copies;
use siphasher::sip::SipHasher13;

use super::scheduler::{KnownCost, Pacing};
use crate::engine::Engine;
use crate::store::folder::optional_checksum;

const FOLDER: &str = "maelstrom-costs";
/// After this time, the cost is measured again, since Java or the machine's other load may have changed.
const MAX_AGE: Duration = Duration::from_hours(7 * 24);

/// The files of one sweep's node and launcher.
pub(super) struct CostCache {
    /// Has hashed all that decides the cost, apart from the settings.
    set_up: SipHasher13,
}

impl CostCache {
    pub(super) fn new(engine: &Engine, spec: &SweepSpec) -> CostCache {
        let launcher = engine.launcher();
        let program = match &spec.node {
            Node::Program(path) => Some(path.canonicalize().unwrap_or_else(|_| path.clone())),
            Node::Bundled => None,
        };
        let checksums =
            [program.as_ref(), Some(&launcher.program)].map(|file| optional_checksum(file?));
        let mut parameters = spec.grid.axes.clone();
        parameters
            .retain(|(parameter, _)| matches!(parameter, Parameter::Strategy | Parameter::User(_)));

        let machine = (
            rustix::system::uname().nodename().to_owned(),
            bench_evidence::parallel::cores(),
        );
        let node = (program, &spec.args, &spec.env, spec.has_batcher, parameters);
        let mut set_up = SipHasher13::new();
        let versions = (crate::store::VERSION, checksums);
        set_up.write(
            format!(
                "{machine:?} {node:?} {:?} {:?} {versions:?}",
                launcher.program, launcher.leading_args
            )
            .as_bytes(),
        );
        CostCache { set_up }
    }

    /// Tells `pacing` what is known about the settings of `runs`. Returns whether anything is.
    pub(super) fn recall(&self, runs: &[RunSpec], pacing: &mut Pacing) -> bool {
        let mut is_known = false;
        for run in one_for_each_setting(runs).rev() {
            match self.read(run) {
                Ok(known) => {
                    pacing.recall(run, &known);
                    is_known = true;
                }
                Err(error) => log::debug!("the cost of a run of Maelstrom is not known: {error:#}"),
            }
        }
        if is_known {
            pacing.size_first_group(runs);
        }
        is_known
    }

    /// Stores what `pacing` has learnt from `runs`, and forgets what they have put in doubt.
    pub(super) fn remember(&self, runs: &[RunSpec], pacing: &Pacing) {
        for run in one_for_each_setting(runs) {
            if let Err(error) = self.write(run, pacing.known_cost(&run.settings)) {
                log::debug!("the cost of a run of Maelstrom is not stored: {error:#}");
            }
        }
    }

    fn read(&self, run: &RunSpec) -> anyhow::Result<KnownCost> {
        let file = self.file(run)?;
        anyhow::ensure!(
            file.metadata()?.modified()?.elapsed()? < MAX_AGE,
            "{} is too old",
            file.display()
        );
        Ok(toml::from_str(&fs::read_to_string(file)?)?)
    }

    fn write(&self, run: &RunSpec, cost: Option<KnownCost>) -> anyhow::Result<()> {
        let file = self.file(run)?;
        match cost {
            // The file keeps the time of the run that was alone, so that it expires.
            Some(_) if self.read(run).is_ok() => Ok(()),
            Some(cost) => {
                fs::create_dir_all(file.with_file_name(""))?;
                crate::store::folder::replace_file(&file, &toml::to_string(&cost)?)
            }
            None => Ok(fs::remove_file(file)?),
        }
    }

    fn file(&self, run: &RunSpec) -> anyhow::Result<PathBuf> {
        let mut hasher = self.set_up;
        hasher.write(format!("{:?}", run.settings).as_bytes());
        let cache = copies::location().context("there is no cache")?;
        Ok(cache
            .join(FOLDER)
            .join(format!("{:016x}.toml", hasher.finish())))
    }
}

fn one_for_each_setting(runs: &[RunSpec]) -> impl DoubleEndedIterator<Item = &RunSpec> {
    let mut seen = std::collections::HashSet::new();
    Vec::from_iter(runs.iter().filter(|run| seen.insert(&run.settings))).into_iter()
}
