//! Goes on from a sweep's grid to its answer: a measured value, its evidence and its patch.
//!
//! ```text
//! grid ─► the source's own values ─► along the line (`tune`) ─► fresh runs ─► a run with partitions
//! ```
//!
//! These runs lie in the subfolder `answer`, so `sweep.csv`, its fits and its gates stay those of the grid. Each step
//! depends only on the runs before it, so the same command resumes it.

pub(crate) mod manifest;
mod stored;

use std::collections::HashSet;

use bench_test::options::engine::EngineKind;
use bench_test::source::relative;

use self::manifest::{Confirmed, Manifest};
pub use self::stored::{patch_file, read};
use super::sweep::{self, Event, Existing, Observer, Options, SweepResult, folder};
use super::tune::{self, Searches, TuneResult, TuneSpec};
use crate::analysis::conclusions::{Choice, Decision, FollowUp, with_partitions};
use crate::analysis::{Conclusions, Metric, View, conclude};
use crate::record::RunRecord;
use crate::spec::{Limits, Node, RunSpec, SweepSpec};
use crate::supervise::stop::Stop;

const SEARCH: &str = "answer/search";
const PARTITIONS: &str = "answer/partitions";
const PATCHES: &str = "answer/patches";

/// A finished grid, and the limits within which an answer is wanted.
#[derive(Clone, Copy, Debug)]
pub struct Question<'a> {
    pub grid: &'a SweepResult,
    pub limits: &'a [Limits],
    pub options: &'a Options,
}

impl Question<'_> {
    /// Returns whether [`Question::pursue`] may have runs to make.
    pub fn needs_runs(&self) -> bool {
        let SweepResult { spec, records, .. } = self.grid;
        let names_challenge =
            spec.node != Node::Bundled && spec.limits.iter().any(|limits| !limits.challenge().is_empty());
        (self.options.kept_node.source().is_some() || names_challenge) && records.iter().any(RunRecord::is_ok)
    }

    /// Makes the further runs. If the grid `is_open`, the user has listed no timeouts, and the search may leave it.
    ///
    /// # Errors
    /// If a run cannot be executed. A stop is no error.
    pub fn pursue(&self, is_open: bool, observer: &mut impl Observer) -> anyhow::Result<()> {
        if self.options.kept_node.source().is_some() {
            self.measure_own(observer)?;
            self.search(is_open, observer)?;
        }
        self.try_partitions(observer)
    }

    /// Stores what `tune` has found as the answer, and tries it with partitions.
    ///
    /// # Errors
    /// As [`Question::pursue`].
    pub fn adopt(&self, searches: &Searches, observer: &mut impl Observer) -> anyhow::Result<()> {
        let mut confirmed = Vec::new();
        for (scenario, found) in &searches.found {
            confirmed.extend(self.confirmed(found, self.options, &scenario.flags)?);
        }
        self.update(|manifest| {
            (manifest.tuned, manifest.confirmed) = (self.limits.first().copied(), confirmed)
        })?;
        if self.needs_runs() { self.try_partitions(observer) } else { Ok(()) }
    }

    /// Stores a patch for each configuration that has run.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn store_patches(&self) -> anyhow::Result<()> {
        let Options { kept_node, directory, .. } = self.options;
        let Some(source) = kept_node.source().filter(|source| !source.varied().is_empty()) else {
            return Ok(());
        };
        let base = relative(&source.patch_base()?, &directory.canonicalize()?);
        self.update(|manifest| manifest.source = Some(base))?;
        stored::write_patches(directory, source, self.grid.records.iter().chain(&self.follow_up()?.further))
    }

    fn update(&self, change: impl FnOnce(&mut Manifest)) -> anyhow::Result<()> {
        let mut manifest = Manifest::read(&self.options.directory)?.unwrap_or_default();
        change(&mut manifest);
        manifest.write(&self.options.directory)
    }

    fn follow_up(&self) -> anyhow::Result<FollowUp> {
        read(&self.options.directory, &self.grid.spec, &self.grid.records)
    }

    fn conclude<'c>(&'c self, follow_up: &'c FollowUp) -> Conclusions<'c> {
        conclude(&self.grid.records, View::new(self.limits)).followed_by(follow_up)
    }

    /// Returns the runs of the source as it is written that the grid lacks.
    fn own_runs(&self) -> anyhow::Result<Vec<RunSpec>> {
        let (mut spec, own) = (self.grid.spec.clone(), self.options.kept_node.own_values());
        if own.is_empty() {
            return Ok(Vec::new());
        }
        for (parameter, values) in &mut spec.grid.axes {
            if let Some((_, value)) = own.iter().find(|(name, _)| name == parameter.name()) {
                *values = vec![
                    values
                        .iter()
                        .find(|one| one.value == *value)
                        .cloned()
                        .unwrap_or_else(|| value.clone().into()),
                ];
            }
        }
        let measured: HashSet<_> =
            self.grid.records.iter().map(|record| record.run.configuration()).collect();
        Ok(spec.runs()?.into_iter().filter(|run| !measured.contains(&run.configuration())).collect())
    }

    fn measure_own(&self, observer: &mut impl Observer) -> anyhow::Result<()> {
        self.run_apart(SEARCH, self.own_runs()?, "for comparison: the source as it is written", observer)
    }

    /// Follows the line of each decision to the best batch timeout that passes.
    fn search(&self, is_open: bool, observer: &mut impl Observer) -> anyhow::Result<()> {
        // An earlier search is left out, so that this one asks for the same runs again.
        let (FollowUp { mut further, own, .. }, own_runs) = (self.follow_up()?, self.own_runs()?);
        further.retain(|record| own_runs.contains(&record.run));
        let start = FollowUp { further, own, ..FollowUp::default() };
        let known = [&self.grid.records[..], &start.further].concat();
        let (options, mut confirmed) = (self.apart(SEARCH)?, None);
        for (_, decision) in
            self.conclude(&start).decisions().filter(|(_, decision)| is_worth_a_search(decision, is_open))
        {
            let runs: Vec<&RunSpec> = decision.candidates().iter().map(|one| &one.runs[0].run).collect();
            let Some(mut sweep) = SweepSpec::like(Some(&self.grid.spec), &runs) else { continue };
            (sweep.grid.repetitions, sweep.axis) = (tune::check_runs(EngineKind::Embedded), None);
            let spec =
                TuneSpec { sweep, limits: *decision.limits(), minimize: Metric::MsgsPerOp, budget: None };
            let found =
                tune::follow_line(&spec, (&self.grid.spec.grid, &known), is_open, &options, observer)?;
            if found.searched.stopped {
                return Ok(());
            }
            confirmed.get_or_insert_with(Vec::new).extend(self.confirmed(&found, &options, "")?);
        }
        confirmed.map_or(Ok(()), |confirmed| self.update(|manifest| manifest.confirmed = confirmed))
    }

    fn confirmed(
        &self,
        found: &TuneResult,
        search: &Options,
        scenario: &str,
    ) -> anyhow::Result<Option<Confirmed>> {
        let Some(tune::Recommendation { sweep, .. }) = &found.recommended else { return Ok(None) };
        let check =
            tune::check_folder(&search.directory, sweep)?.strip_prefix(&self.options.directory)?.to_owned();
        Ok(Some(Confirmed { check, scenario: scenario.to_owned(), limits: sweep.limits[0] }))
    }

    /// Runs the answers to 3d and 3e with partitions, since both challenges build on 3c.
    fn try_partitions(&self, observer: &mut impl Observer) -> anyhow::Result<()> {
        let (follow_up, mut runs) = (self.follow_up()?, Vec::new());
        for (_, decision) in
            self.conclude(&follow_up).decisions().filter(|(_, one)| !one.limits().challenge().is_empty())
        {
            let Some(mut run) = decision.recommendation().and_then(|best| with_partitions(best.run())) else {
                continue;
            };
            run.seed = run.engine.takes_seed().then(|| run.seed_from(self.grid.spec.seed));
            if !runs.contains(&run) {
                runs.push(run);
            }
        }
        self.run_apart(PARTITIONS, runs, "check: with partitions", observer)
    }

    /// Returns the options for runs in a subfolder, which the manifest marks as ours.
    fn apart(&self, folder: &str) -> anyhow::Result<Options> {
        self.update(|_| ())?;
        let Options { directory, existing, .. } = self.options;
        let existing = if *existing == Existing::Replace { Existing::Resume } else { *existing };
        Ok(Options { directory: directory.join(folder), existing, preflight: false, ..self.options.clone() })
    }

    fn run_apart(
        &self,
        folder: &str,
        runs: Vec<RunSpec>,
        purpose: &str,
        observer: &mut impl Observer,
    ) -> anyhow::Result<()> {
        let spec = SweepSpec::like(Some(&self.grid.spec), &runs.iter().collect::<Vec<_>>());
        let Some(mut spec) = spec.filter(|_| self.options.stop.current() == Stop::No) else { return Ok(()) };
        let options = self.apart(folder)?;
        spec.axis = None;
        folder::spec_in(&options.directory)?.iter().for_each(|there| spec.grid.include(&there.grid));
        observer.on(Event::Noted(purpose))?;
        sweep::run_chosen(&spec, Some(runs), &options, observer).map(drop)
    }
}

/// Timeouts that the user has listed are searched only if the source's own lies between them and beats them all,
/// since the list itself then has no answer.
fn is_worth_a_search(decision: &Decision<'_>, is_open: bool) -> bool {
    let listed = || decision.candidates().iter().map(|one| one.runs[0].run.batch_timeout);
    let is_own_between = decision.recommendation().is_some_and(|best| {
        let own = best.run().batch_timeout;
        best.is_own && !best.is_in_table && listed().any(|one| one < own) && listed().any(|one| one > own)
    });
    let is_hopeless = decision.remedy().is_some_and(|remedy| remedy.rules_out_all_timeouts());
    (is_open || is_own_between) && !is_hopeless && !matches!(decision.choice(), Choice::Indifferent)
}
