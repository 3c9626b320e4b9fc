//! Rewrites `report.html` while a sweep runs. It omits the plots, since drawing would take CPU time from the
//! runs.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use bench_analysis::conclude;
use bench_report::formats::html;
use bench_report::{RunsDone, Sweep, SweepReport};
use bench_sweep::campaign::sweep::{CSV_FILE, StoredSweep};
use bench_sweep::store::folder::replace_file;
use bench_sweep::store::read_runs_with_grid;

use super::artifacts::{self, REPORT};
use super::files::Outputs;
use crate::cli::flags::limits::LimitArgs;

/// The minimum time between two updates.
const MIN_INTERVAL: Duration = Duration::from_secs(2);
/// The interval between updates is at least this many times the duration of an update, which limits the share
/// of wall-clock time spent on updates.
const MIN_INTERVAL_FACTOR: u32 = 20;

/// Keeps `report.html` up to date.
#[derive(Debug)]
pub(crate) struct LiveReport {
    directory: PathBuf,
    limits: LimitArgs,
    /// The total number of runs in the sweep.
    planned: usize,
    next: Option<Instant>,
    has_removed_outdated: bool,
}

impl LiveReport {
    pub(crate) fn new(directory: &Path, limits: &LimitArgs, planned: usize) -> LiveReport {
        LiveReport {
            directory: directory.to_owned(),
            limits: limits.clone(),
            planned,
            next: None,
            has_removed_outdated: false,
        }
    }

    /// Rewrites the report at once, since a run that is repeated loses the files to which it links.
    pub(crate) fn update_now(&mut self) -> anyhow::Result<()> {
        self.next = None;
        self.update()
    }

    /// Rewrites the report after a run has finished, unless the last update was too recent. The first run also
    /// removes the plots and tables, which lack it.
    pub(crate) fn update(&mut self) -> anyhow::Result<()> {
        // The sweep may be killed before it draws them again.
        if !std::mem::replace(&mut self.has_removed_outdated, true) {
            artifacts::remove_reports(&self.directory)?;
        }

        let began = Instant::now();
        if self.next.is_some_and(|next| began < next) {
            return Ok(());
        }
        // The runs for the answer may precede the first row.
        if self
            .directory
            .join(CSV_FILE)
            .metadata()
            .is_ok_and(|csv| csv.len() == 0)
        {
            return Ok(());
        }
        self.next = Some(began + MIN_INTERVAL);
        let stored = StoredSweep::rows(&self.directory.join(CSV_FILE))?;
        let runs = read_runs_with_grid(&self.directory, stored.spec.as_ref(), &stored.records);
        let StoredSweep {
            csv, records, spec, ..
        } = stored;
        let outputs = Outputs::next_to(&csv);
        let spec = spec.as_ref();
        let limits = self.limits.for_runs(&records, spec);
        let report = SweepReport {
            title: &outputs.title,
            folder: &outputs.absolute_folder(),
            csv: CSV_FILE,
            sweep: Sweep {
                records: &records,
                spec,
                axis: spec.and_then(|spec| spec.axis.as_ref()),
                limits: &limits,
            },
            pictures: &[],
            progress: Some(RunsDone {
                done: records.len(),
                planned: self.planned.max(records.len()),
            }),
        };
        let page = html::report::render(&report, &conclude(&runs, report.sweep.view(None)), None);
        self.next = Some(began + MIN_INTERVAL.max(MIN_INTERVAL_FACTOR * began.elapsed()));
        replace_file(&self.directory.join(REPORT), &page)
    }
}
