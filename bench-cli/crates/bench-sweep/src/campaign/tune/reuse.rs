//! Starts a search from the runs of an earlier sweep, by copying them into the search's folder.

use std::collections::HashSet;
use std::path::Path;

use bench_data::record::RunRecord;
use bench_data::record::csv_file::CsvFile;
use bench_data::record::details::SideTables;
use bench_data::record::parameter_columns::ParameterColumns;
use bench_data::spec::{Node, RunSpec};
use bench_harness::plural::count;

use super::Tuner;
use super::space::Configuration;
use crate::campaign::sweep::{self, CSV_FILE, Event, StoredSweep};
use crate::store::folder::relocate_log;
use crate::store::integrity::Flaw;
use crate::store::origin::Origin;
use crate::store::{attempts_table, read_runs, read_runs_so_far, receipts};

impl Tuner<'_> {
    /// Adds the runs of the earlier sweep `given` to the search, if they lie in the search space and used the
    /// same build of the node.
    pub(super) fn reuse(&mut self, given: &StoredSweep) -> anyhow::Result<()> {
        let name = given.csv.display();
        let folder = given.csv.with_file_name("");
        let (points, mut records) = self.matching(&given.records)?;
        if records.is_empty() {
            let why = format!(
                "warning: no run of {name} is reused: none has the settings of this search"
            );
            return self.observer.on(Event::Warned(&why));
        }
        // Execute an empty sweep, which creates the folder and records the node's build in it.
        let preflight = std::mem::replace(&mut self.options.preflight, false);
        self.execute(self.round(Vec::new()), None)?;
        self.options.preflight = preflight;
        if Flaw::find_replaced(&folder).is_some() || !self.is_same_build(&folder, &records)? {
            let why = format!(
                "warning: no run of {name} is reused: the node may have been built again since"
            );
            return self.observer.on(Event::Warned(&why));
        }
        self.race.enter(points)?;
        for record in &mut records {
            relocate_log(record, &folder, &self.options.directory);
        }
        receipts::add_rows(&self.options.directory, &records)?;
        let records = self.copy(records)?;
        attempts_table::inherit(&self.options.directory, &read_runs(given), &folder)?;
        self.take_attempts(read_runs_so_far(&self.options.directory)?);
        self.reused = records.iter().map(|record| record.run.identity()).collect();
        self.race.reused = records.len();
        self.observer.on(Event::Noted(&format!(
            "reusing {} of {name}",
            count(records.len(), "run")
        )))?;
        self.race.take(records);
        Ok(())
    }

    /// Returns the configurations of `given` that lie in the search space, and their finished runs. If a
    /// repetition is missing, the later ones are left out, because the search numbers them consecutively.
    fn matching(
        &self,
        given: &[RunRecord],
    ) -> anyhow::Result<(Vec<Configuration>, Vec<RunRecord>)> {
        let ended = sweep::ended_runs(given, false);
        let (mut points, mut records) = (Vec::new(), Vec::new());
        for first in given.iter().filter(|record| record.run.repetition == 1) {
            let Some(point) = self
                .race
                .space
                .point_of(&first.run)
                .filter(|point| !points.contains(point))
            else {
                continue;
            };
            let run = self.race.space.run(&point, 1)?.identity();
            let before = records.len();
            let own = (1..).map_while(|repetition| {
                ended.get(&RunSpec {
                    repetition,
                    ..run.clone()
                })
            });
            records.extend(own.map(|&record| record.clone()));
            if records.len() > before {
                points.push(point);
            }
        }
        Ok((points, records))
    }

    fn is_same_build(&self, folder: &Path, records: &[RunRecord]) -> anyhow::Result<bool> {
        if self.spec.sweep.node == Node::Bundled {
            return Ok(records
                .iter()
                .all(|record| record.measured.bench_version == env!("CARGO_PKG_VERSION")));
        }
        let origins = Origin::read(folder)?.zip(Origin::read(&self.options.directory)?);
        let source = self.options.kept_node.source();
        Ok(origins.is_some_and(|(before, now)| {
            before.has_same_code(&now) == Some(true)
                || source.is_some_and(|source| before.is_of(source, folder))
        }))
    }

    /// Appends to the search's CSV those `records` that it does not contain yet. Returns all of `records` as
    /// they are stored in that CSV.
    fn copy(&self, mut records: Vec<RunRecord>) -> anyhow::Result<Vec<RunRecord>> {
        let directory = &self.options.directory;
        let parameters = ParameterColumns::of(&self.tried().outline()?);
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
        let stored = StoredSweep::read(directory)?.records;
        Ok(stored
            .into_iter()
            .filter(|record| wanted.contains(&record.run.identity()))
            .collect())
    }
}
