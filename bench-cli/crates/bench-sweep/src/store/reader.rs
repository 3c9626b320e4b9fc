//! Reads all attempts of a sweep from its [`SweepFolder`].
//!
//! | folder | purpose |
//! |---|---|
//! | the sweep's own | grid |
//! | `answer/probes` | short runs |
//! | `answer/search` | the source as written, and the search |
//! | `answer/search/check-N`, or `check-N` of `tune` | check |
//! | `answer/partitions`, `answer/short-cuts`, `answer/long-cut` | partitions |
//! | `answer/controls` | control |
//! | `answer/batcher`, which may have an `answer` of its own | the forecast with a batcher |
//! | `answer/tree4` | the forecast for that topology |
//! | `answer/simulated` | a whole sweep in simulated time, if this one is Maelstrom's |
//! | `confirm` | the runs of that command |
//!
//! Each has a `sweep.csv` with the last attempts, and may have an `attempts.csv` with earlier ones. The
//! table `[attempts]` has the failures of files that are gone.

use std::collections::HashSet;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use bench_analysis::SweepRuns;
use bench_analysis::advice::LimitVerdict;
use bench_analysis::grid_plan::GridPlan;
use bench_analysis::plan::tune::assess_check;
use bench_analysis::runs::is_tried_with_partitions;
use bench_analysis::runs::{
    Check, Confirmation, Length, NodeVariant, PatchBase, Purpose, RunCount, Searcher, StoredAttempt,
};
use bench_data::record::attempts::{self, Replaced, is_same_attempt};
use bench_data::record::{Metric, RunRecord, csv_file};
use bench_data::spec::description::Description;
use bench_data::spec::file::{DEFAULT_BATCH_TIMEOUTS, SPEC_FILE};
use bench_data::spec::{RunSpec, SweepSpec};
use bench_evidence::listing::relative;
use bench_evidence::options::value_list::ValueList;
use bench_harness::settings::Topology;

use super::folder::{self, CONFIRM_FOLDER, CSV_FILE};
use super::integrity::Flaw;
use super::manifest::{self, Confirmed, Manifest};
use super::origin::Origin;
use super::stored_sweep::read_rows;
use super::sweep_file::SweepFile;
use super::{Snapshot, StoredSweep, SweepFolder, checks, upgrade};

impl Snapshot {
    /// Returns all runs of the sweep, which may have no rows yet.
    ///
    /// # Errors
    /// If `sweep.toml` or `sweep.csv` is damaged. Any other damage is named in [`SweepRuns::missing_data`].
    pub fn runs(&self) -> anyhow::Result<SweepRuns> {
        Ok(self.runs_with_grid(self.spec()?, self.rows()?))
    }

    /// Like [`Snapshot::runs`], without the latency distributions of the grid, for a page that is renewed often.
    ///
    /// # Errors
    /// As [`Snapshot::runs`], and if the folder holds no sweep.
    pub fn runs_in_brief(&self) -> anyhow::Result<SweepRuns> {
        // The CSV stays empty until the first run of the grid has ended.
        let has_begun =
            self.file().exists() || csv_file::is_being_written(&self.path().join(CSV_FILE));
        let rows = if has_begun && !self.has_rows() {
            Vec::new()
        } else {
            read_rows(self)?.records
        };
        Ok(self.runs_with_grid(self.spec()?, &rows))
    }

    /// Like [`Snapshot::runs`], for a caller that has the `grid` already.
    pub fn runs_with_grid(&self, spec: Option<&SweepSpec>, grid: &[RunRecord]) -> SweepRuns {
        Reader::read(&self.folder(), spec, grid, NodeVariant::ORIGINAL)
    }
}

impl SweepFolder<'_> {
    pub(super) fn runs(&self) -> anyhow::Result<SweepRuns> {
        let (spec, rows) = (self.spec()?, self.rows()?);
        Ok(Reader::read(
            self,
            spec.as_ref(),
            &rows,
            NodeVariant::ORIGINAL,
        ))
    }
}

/// Leaves out the runs that may be those of other code than the rows, and notes why.
pub(super) fn read_only_rows(sweep: &StoredSweep, flaw: &Flaw) -> SweepRuns {
    let mut reader = Reader {
        folder: &sweep.folder.working_material(),
        file: Arc::clone(sweep.folder.file()),
        spec: sweep.spec.as_ref(),
        runs: SweepRuns::from_rows(&sweep.records),
    };
    reader.runs.notes_mut().spec.clone_from(&sweep.spec);
    reader.runs.notes_mut().fit_range = sweep.folder.intact_description().fit_range;
    reader.add_attempts_table();
    let unreadable = &mut reader.runs.missing_data_mut().unreadable;
    unreadable.push(format!("{flaw}; repeat the sweep"));
    reader.finish()
}

/// Adds an attempt that another file or folder has kept, unless this one has it too.
pub(crate) fn add_unless_known(runs: &mut SweepRuns, attempt: StoredAttempt) {
    let record = &attempt.record;
    let is_known = runs.attempts().iter().any(|known| {
        known.record.run.seed == record.run.seed && is_same_attempt(known.record, record)
    });
    if !is_known {
        runs.add_attempt(attempt);
    }
}

struct Reader<'a> {
    folder: &'a SweepFolder<'a>,
    file: Arc<SweepFile>,
    spec: Option<&'a SweepSpec>,
    runs: SweepRuns,
}

impl Reader<'_> {
    fn read(
        folder: &SweepFolder<'_>,
        spec: Option<&SweepSpec>,
        grid: &[RunRecord],
        variant: NodeVariant,
    ) -> SweepRuns {
        let mut reader = Reader {
            folder,
            file: Arc::default(),
            spec,
            runs: SweepRuns::new(variant, grid),
        };
        reader.file = reader.or_note(folder.file());
        reader.runs.notes_mut().spec = spec.cloned();
        let Description {
            build,
            fit_range,
            file,
            ..
        } = reader.description();
        reader.runs.notes_mut().dates = file.dates;
        reader.runs.notes_mut().fit_range = fit_range;
        if variant == NodeVariant::ORIGINAL {
            reader.runs.notes_mut().source_values = build.source_values();
        }
        let source = build.source.unwrap_or_default();
        reader.runs.notes_mut().batcher_timeouts = source.batcher_timeouts;
        reader.runs.notes_mut().other_timers = source.other_timers;
        reader.add_replaced(Path::new(""), grid, Purpose::Grid);
        reader.add_probes();
        reader.add_search();
        reader.add_checks(Searcher::Tune, Path::new(""));
        reader.add_checks(Searcher::Sweep, Path::new(NodeVariant::SEARCH_FOLDER));
        reader.add_partitions();
        reader.add_controls();
        reader.add_confirm();
        reader.add_forecast(NodeVariant::BATCHER_FOLDER, NodeVariant::BATCHER);
        reader.add_forecast(NodeVariant::TREE_FOLDER, variant.on_tree());
        reader.add_simulated();
        reader.add_attempts_table();
        if let Some(spec) = spec {
            let start = spec
                .start(folder.root())
                .unwrap_or_else(|| PathBuf::from("."));
            if let (Ok(absolute), Ok(start)) = (folder.canonical_path(), start.canonicalize()) {
                reader.runs.notes_mut().folder = relative(&absolute, &start);
            }
            reader.add_manifest(spec);
            reader.add_plan(spec);
        }
        reader.finish()
    }

    fn description(&mut self) -> Description {
        let description = self.file.description().map(Option::<&_>::cloned);
        self.or_note(description).unwrap_or_default()
    }

    fn finish(mut self) -> SweepRuns {
        if self.file.format().is_none() {
            upgrade::failures::convert(&mut self.runs, self.file.index().is_some());
        }
        upgrade::searches::convert(&mut self.runs);
        self.runs
    }

    fn add_probes(&mut self) {
        let subfolder = Path::new(NodeVariant::PROBES_FOLDER);
        let last = self.records_in(subfolder);
        let listed = self
            .spec
            .and_then(|spec| spec.first_run().ok())
            .map(|run| run.settings);
        let Some(listed) = listed.or_else(|| Some(self.runs.grid().first()?.run.settings.clone()))
        else {
            return;
        };
        let lists_tree = self.runs.lists_tree();
        let replaced = self
            .replaced_in(subfolder, &last)
            .into_iter()
            .map(|attempt| (attempt.record, Some(attempt.reason)));
        for (record, retried) in last
            .iter()
            .map(|record| (record.clone(), None))
            .chain(replaced)
            .collect::<Vec<_>>()
        {
            let is_on_tree = record.settings().topology == Topology::Tree4 && !lists_tree;
            let variant = if is_on_tree {
                self.runs.variant().on_tree()
            } else {
                self.runs.variant()
            };
            self.runs
                .add_probe(record, variant, Length::of(&listed), retried);
        }
    }

    fn add_search(&mut self) {
        let records = self.records_in(Path::new(NodeVariant::SEARCH_FOLDER));
        self.add_replaced(
            Path::new(NodeVariant::SEARCH_FOLDER),
            &records,
            Purpose::Search,
        );
        // After the patch, the grid has the recommended value too.
        let in_grid: HashSet<(RunSpec, bool)> = self
            .runs
            .grid()
            .iter()
            .map(|record| (record.run.identity(), record.is_ok()))
            .collect();
        for record in records {
            let run = record.run.identity();
            let is_duplicate = in_grid.contains(&(run.clone(), false))
                || (record.is_ok() || !record.is_result()) && in_grid.contains(&(run, true));
            if !is_duplicate {
                self.runs
                    .add(self.purpose_of(&record, Purpose::Search), [record]);
            }
        }
    }

    fn add_partitions(&mut self) {
        for subfolder in NodeVariant::FOLDERS_WITH_PARTITIONS.map(Path::new) {
            let records = self.records_in(subfolder);
            self.add_replaced(subfolder, &records, Purpose::Partitions);
            self.runs.add(Purpose::Partitions, records);
        }
    }

    fn add_controls(&mut self) {
        let records = self.records_in(Path::new(NodeVariant::CONTROLS_FOLDER));
        self.runs.add(Purpose::Control, records);
    }

    /// A damaged folder is left out, so that no result rests on it.
    fn add_simulated(&mut self) {
        let part = self.folder.part(NodeVariant::SIMULATED_FOLDER);
        if part.exists() {
            let runs = part.runs().inspect_err(|error| {
                log::debug!("{} is left out: {error:#}", part.path().display())
            });
            self.runs.set_simulated(runs.ok());
        }
    }

    fn add_forecast(&mut self, subfolder: &str, variant: NodeVariant) {
        let part = self.folder.part(subfolder);
        if !part.exists() {
            return;
        }
        // Until its line is measured, a forecast has no description of its own.
        let of_parent = match self.spec {
            Some(spec) if !variant.tree4 => spec
                .behind_batcher(&ValueList(DEFAULT_BATCH_TIMEOUTS.to_owned()))
                .ok(),
            _ => None,
        };
        let spec = self.or_note(part.spec()).or(of_parent);
        let rows = self.or_note(part.rows());
        let mut forecast = Reader::read(&part, spec.as_ref(), &rows, variant);
        forecast.prefix_logs(Path::new(subfolder));
        self.runs
            .missing_data_mut()
            .unreadable
            .append(&mut forecast.missing_data_mut().unreadable);
        self.runs.add_forecast(forecast);
    }

    /// Adds the runs of `confirm`, unless they are left over from another build or from a sweep that was replaced.
    fn add_confirm(&mut self) {
        let subfolder = Path::new(CONFIRM_FOLDER);
        let part = self.folder.part(subfolder);
        let mut records = self.records_in(subfolder);
        if !checks::belongs_to(&part, self.runs.grid(), self.folder) {
            return;
        }
        let spec = self.or_note(part.spec());
        self.runs.missing_data_mut().unfinished_confirm =
            spec.and_then(|spec| checks::unfinished(&spec, &records));
        self.add_replaced(subfolder, &records, Purpose::Confirm);
        records.retain(RunRecord::is_result);
        self.runs.add(Purpose::Confirm, records);
    }

    /// Adds the failures that only `sweep.toml` has, and notes what is gone.
    fn add_attempts_table(&mut self) {
        let attempts = self.runs.attempts();
        let of_grid = attempts.iter().filter(|attempt| {
            attempt.purpose == Purpose::Grid && attempt.variant == self.runs.variant()
        });
        let mut known = of_grid.filter(|attempt| attempt.retried.is_some()).count();
        let has_answer = self.folder.part(manifest::FOLDER).exists();
        let stored = self.file.attempts_table().map(Option::<&_>::cloned);
        match self.or_note(stored) {
            Some(mut attempts_table) => {
                for mut attempt in self.or_note(attempts_table.attempts()) {
                    upgrade::rows(self.file.format(), [&mut attempt.record]);
                    add_unless_known(&mut self.runs, attempt);
                }
                known = known.max(attempts_table.replaced);
                attempts_table
                    .files
                    .retain(|file| !self.folder.has_file(file));
                if let Some(damage) = self.folder.damage()
                    && !attempts_table.files.is_empty()
                {
                    self.runs
                        .missing_data_mut()
                        .unreadable
                        .push(format!("{damage}; restore it, or repeat the sweep"));
                }
                self.runs.missing_data_mut().deleted_files = attempts_table.files;
                self.runs.missing_data_mut().unfinished_search = attempts_table.unfinished;
                self.runs.missing_data_mut().skip_reason = attempts_table.skip_reason;
                self.runs.set_batching(attempts_table.batches);
                self.runs.set_timer(attempts_table.timer);
                self.runs.notes_mut().ignored = attempts_table.ignored;
                self.runs.notes_mut().former_timeouts_ms = attempts_table.former_timeouts_ms;
            }
            None if self.spec.is_none()
                && (has_answer || self.folder.path().join(folder::ORIGIN_FILE).exists()) =>
            {
                self.runs
                    .missing_data_mut()
                    .deleted_files
                    .push(SPEC_FILE.into());
            }
            None => {
                self.runs.missing_data_mut().may_lack_answer =
                    !has_answer && self.spec.is_some_and(is_tried_with_partitions)
            }
        }
        self.runs.missing_data_mut().unknown_attempts =
            attempts::replaced_count(self.runs.grid()).saturating_sub(known);
    }

    fn add_plan(&mut self, spec: &SweepSpec) {
        let plan = self.or_note(self.folder.partial_plan(spec));
        self.runs.notes_mut().is_sampled = match &plan {
            Some(plan) => plan.is_sampled(),
            None => spec.grid.sample.is_some(),
        };
        self.runs.missing_data_mut().unfinished_grid = self.unfinished_grid(spec, plan);
    }

    fn unfinished_grid(&self, spec: &SweepSpec, plan: Option<GridPlan>) -> Option<RunCount> {
        let runs = &self.runs;
        let is_shard = Origin::read(&self.folder.path())
            .ok()
            .flatten()
            .is_some_and(|origin| origin.shard.is_some());
        // By design, `tune` runs only some of the grid.
        let is_search = runs.notes().tuned.is_some()
            || spec.run_count() > bench_data::spec::MAX_RUNS
            || runs.missing_data().unfinished_search == Some(Searcher::Tune)
            || runs
                .grid()
                .iter()
                .any(|row| row.run.repetition > spec.grid.repetitions);
        if is_shard
            || is_search
            || runs.variant().tree4
            || runs.missing_data().skip_reason.is_some()
        {
            return None;
        }
        // If the plan cannot be read, all runs of `sweep.toml` are required.
        let plan = plan.or_else(|| GridPlan::whole_grid(spec).ok())?;
        plan.unfinished(runs.grid()).ok()?
    }

    /// Adds the checks of the search in the subfolder `search`.
    fn add_checks(&mut self, owner: Searcher, search: &Path) {
        for check in self.folder.part(search).checks() {
            let subfolder = search.join(check);
            let runs = self.records_in(&subfolder);
            self.add_replaced(&subfolder, &runs, Purpose::Check);
            let planned = self.or_note(self.folder.part(&subfolder).spec());
            let Some(planned) = planned else {
                self.runs.add(Purpose::Check, runs);
                continue;
            };
            self.runs
                .add_check(Check::new(owner, subfolder, planned, runs));
        }
    }

    fn add_manifest(&mut self, spec: &SweepSpec) {
        let mut manifest = self.or_note(self.folder.manifest()).unwrap_or_default();
        if manifest.tuned.is_none() {
            derive_from_checks(&mut manifest, self.folder, spec);
        }
        for Confirmed {
            check,
            scenario,
            limits,
        } in manifest.confirmed
        {
            let stored = self
                .runs
                .checks()
                .iter()
                .find(|stored| stored.folder == check);
            let runs = stored
                .map(|stored| stored.runs.clone())
                .unwrap_or_else(|| self.records_in(&check));
            self.runs.add_confirmation(Confirmation {
                check,
                limits,
                scenario,
                runs,
            });
        }
        self.runs.notes_mut().planning = manifest.planning;
        self.runs.notes_mut().earlier_answer_ms = manifest.earlier_answer_ms;
        self.runs.notes_mut().tuned = manifest.tuned.clone();
        self.runs.notes_mut().objective = manifest.minimized.as_deref().and_then(Metric::from_name);
        self.runs.notes_mut().searched = manifest.searched.to_vec();
        self.runs.notes_mut().patch_base = manifest
            .source
            .map(|source| patch_base(self.folder, &source));
    }

    fn add_replaced(&mut self, subfolder: &Path, last: &[RunRecord], purpose: Purpose) {
        for replaced in self.replaced_in(subfolder, last) {
            self.runs
                .add_replaced(self.purpose_of(&replaced.record, purpose), replaced);
        }
    }

    /// Reads the attempts in `subfolder` that one of its `last` attempts has replaced.
    fn replaced_in(&mut self, subfolder: &Path, last: &[RunRecord]) -> Vec<Replaced> {
        let mut replaced = self.or_note(self.folder.part(subfolder).replaced());
        // A sweep that is killed between writing its two files has the attempt in both.
        replaced.retain(|attempt| {
            !last
                .iter()
                .any(|record| is_same_attempt(record, &attempt.record))
        });
        replaced
            .iter_mut()
            .for_each(|attempt| self.adopt(&mut attempt.record, subfolder));
        replaced
    }

    /// Tells the runs of the source as it is written from those of the search, whose folder they share.
    fn purpose_of(&self, record: &RunRecord, of_folder: Purpose) -> Purpose {
        match of_folder {
            Purpose::Search if self.runs.has_source_values(&record.run) => Purpose::AsWritten,
            purpose => purpose,
        }
    }

    fn records_in(&mut self, subfolder: &Path) -> Vec<RunRecord> {
        let mut records = self.or_note(self.folder.part(subfolder).rows());
        for record in &mut records {
            self.adopt(record, subfolder);
        }
        records
    }

    /// Gives a record of `subfolder` the sweep's label, and the path of its log from the sweep's folder.
    fn adopt(&self, record: &mut RunRecord, subfolder: &Path) {
        if let Some(spec) = self.spec {
            record.run.label = spec.label_of(record.run.strategy);
        }
        record.prefix_log(subfolder);
    }

    /// Returns what was read, or notes the error and returns nothing.
    fn or_note<T: Default>(&mut self, read: anyhow::Result<T>) -> T {
        read.unwrap_or_else(|error| {
            let problem = format!("{error:#}");
            if !self.runs.missing_data().unreadable.contains(&problem) {
                self.runs.missing_data_mut().unreadable.push(problem);
            }
            T::default()
        })
    }
}

/// Completes the manifest of a `tune` that has stored no result, from the verdicts of its checks.
fn derive_from_checks(manifest: &mut Manifest, sweep: &SweepFolder<'_>, spec: &SweepSpec) {
    let Some(limits) = spec.limits.first() else {
        return;
    };
    for check in sweep.checks() {
        let fresh = sweep.part(&check).rows().unwrap_or_default();
        let Some(assessed) = assess_check(&fresh, std::iter::empty(), limits) else {
            continue;
        };

        manifest.tuned = Some(limits.clone());
        if assessed.verdict == LimitVerdict::Pass {
            manifest.confirm(Confirmed {
                check: check.into(),
                scenario: String::new(),
                limits: limits.clone(),
            });
        }
    }
}

/// Resolves `source`, which is relative to `folder`. If the source has moved, patches apply in the sweep's folder.
pub(crate) fn patch_base(folder: &SweepFolder<'_>, source: &Path) -> PatchBase {
    let sweep = folder.canonical_path().unwrap_or_default();
    // A part of the record need not exist on the disk, so the way up is not left to the file system.
    let mut resolved = sweep.clone();
    for component in source.components() {
        if component == Component::ParentDir {
            resolved.pop();
        } else {
            resolved.push(component);
        }
    }
    let source = resolved.canonicalize().unwrap_or_else(|_| sweep.clone());
    PatchBase {
        sweep: relative(&sweep, &source),
        source,
    }
}
