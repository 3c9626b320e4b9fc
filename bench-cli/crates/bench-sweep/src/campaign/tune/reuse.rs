//! Starts a search from the runs of an earlier sweep, by copying them into the search's folder.

use std::collections::HashSet;

use bench_data::record::RunRecord;
use bench_data::record::csv_file::CsvFile;
use bench_data::record::details::SideTables;
use bench_data::record::parameter_columns::ParameterColumns;
use bench_data::spec::{Node, RunSpec};
use bench_harness::plural::count;

use super::Search;
use crate::campaign::sweep::wave_folders::Preflight;
use crate::campaign::sweep::{self, CSV_FILE, Event, Existing, Observer, StoredSweep};
use crate::campaign::waves::batches;
use crate::campaign::waves::plan_loop::Planning as _;
use crate::store::code::Code;
use crate::store::folder::relocate_log;
use crate::store::integrity::Flaw;
use crate::store::sameness::Sameness;
use crate::store::{Snapshot, attempts_table, row_digests};

impl Search {
    /// Adds the runs of the earlier sweep `given` to the search, if they lie in the search space and used the
    /// same build of the node. Returns their identities.
    pub(super) fn reuse(
        &mut self,
        stored: Snapshot,
        given: &StoredSweep,
        observer: &mut dyn Observer,
    ) -> anyhow::Result<(HashSet<RunSpec>, Snapshot)> {
        let name = given.csv.display();
        let folder = given.csv.with_file_name("");
        let mut records = self.matching(&given.records);
        if records.is_empty() {
            let why = format!(
                "warning: no run of {name} is reused: none has the settings of this search"
            );
            return observer
                .on(Event::Warned(&why))
                .map(|()| (HashSet::new(), stored));
        }

        // Opening the folder records the node's build in it.
        let (_, stored) = batches::open(
            stored,
            self.request(),
            &self.options,
            Preflight::Skip,
            observer,
        )?;
        self.remove_replaced()?;
        self.options.existing = Existing::Resume;
        if Flaw::find_replaced(&given.folder).is_some()
            || !self.is_same_build(&stored, &given.folder, &records)?
        {
            let why = format!(
                "warning: no run of {name} is reused: the node may have been built again since"
            );
            return observer
                .on(Event::Warned(&why))
                .map(|()| (HashSet::new(), stored));
        }

        for record in &mut records {
            relocate_log(record, &folder, &self.options.directory);
        }
        row_digests::add_rows(stored.path(), stored.node_digest()?.as_deref(), &records)?;
        let (records, stored) = self.copy(stored, records)?;
        let stored = attempts_table::inherit(stored, &given.runs().0, &folder)?;

        let runs = count(records.len(), "run");
        observer.on(Event::Noted(&format!("reusing {runs} of {name}")))?;
        let identities = records.iter().map(|record| record.run.identity()).collect();
        self.tuner.reuse(records)?;
        Ok((identities, stored))
    }

    /// Returns the finished runs of `given` that lie in the search space. If a repetition is missing, the later ones
    /// are left out, because the search numbers them consecutively.
    fn matching(&self, given: &[RunRecord]) -> Vec<RunRecord> {
        let ended = sweep::ended_runs(given, false);
        let mut seen = HashSet::new();
        let first_runs = given
            .iter()
            .filter(|record| record.run.repetition == 1)
            .filter_map(|record| self.tuner.space().first_run_like(&record.run))
            .map(|run| run.identity())
            .filter(|run| seen.insert(run.clone()));

        let mut records = Vec::new();
        for run in first_runs {
            let repetitions = (1..).map_while(|repetition| {
                ended.get(&RunSpec {
                    repetition,
                    ..run.clone()
                })
            });
            records.extend(repetitions.map(|&record| record.clone()));
        }
        records
    }

    fn is_same_build(
        &self,
        stored: &Snapshot,
        folder: &Snapshot,
        records: &[RunRecord],
    ) -> anyhow::Result<bool> {
        if self
            .options
            .has_other_script_than(folder, &self.request().spec)
        {
            return Ok(false);
        }
        if self.request().spec.node == Node::Bundled {
            // Runs of another revision are mixed in with a note, as when a sweep resumes.
            return Ok(records
                .iter()
                .all(|record| record.measured.node_revision().is_some()));
        }
        let request = self.request();
        self.options.observe_node(stored, &request.spec)?;
        let today = self.options.todays_code(&request.spec)?;
        Ok(Code::read(folder).compare_with_today(&today) == Sameness::Same)
    }

    /// Appends to the search's CSV those `records` that it does not contain yet. Returns all of `records` as
    /// they are stored in that CSV.
    fn copy(
        &self,
        folder: Snapshot,
        mut records: Vec<RunRecord>,
    ) -> anyhow::Result<(Vec<RunRecord>, Snapshot)> {
        let directory = &self.options.directory;
        let parameters = ParameterColumns::of(&self.request().spec.outline()?);
        let (mut csv, rows) =
            CsvFile::open(&directory.join(CSV_FILE), parameters.clone(), false, false)?;
        let wanted: HashSet<RunSpec> = records.iter().map(|record| record.run.identity()).collect();
        let stored: HashSet<RunSpec> = rows
            .records
            .iter()
            .map(|record| record.run.identity())
            .collect();
        records.retain(|record| !stored.contains(&record.run.identity()));
        records.iter().try_for_each(|record| csv.append(record))?;
        csv.sync()?;
        SideTables::open(directory, parameters, false)?.append(&records)?;
        let folder = folder.with_other_files_changed();
        let mut copies = folder.rows()?.to_vec();
        copies.retain(|record| wanted.contains(&record.run.identity()));
        Ok((copies, folder))
    }
}
