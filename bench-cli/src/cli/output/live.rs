//! Rewrites `report.html` while a sweep runs. It omits the plots, since drawing would take CPU time from the
//! runs. A sweep that is stopped before its grid keeps such a report.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use bench_analysis::Today;
use bench_analysis::plan::Tally;
use bench_analysis::runs::Searcher;
use bench_analysis::{SweepRuns, conclude};
use bench_report::formats::html;
use bench_report::{Sweep, SweepReport};
use bench_sweep::campaign::sweep::CSV_FILE;
use bench_sweep::store::Snapshot;
use bench_sweep::store::folder::replace_file;

use super::artifacts::{self, REPORT};
use super::files::Outputs;
use crate::cli::flags::limits::LimitArgs;

/// The minimum time between two updates, unless a run takes longer than that.
const MIN_INTERVAL: Duration = Duration::from_secs(2);
/// The interval between updates is at least this many times the duration of an update, which limits the share
/// of wall-clock time spent on updates.
const MIN_INTERVAL_FACTOR: u32 = 20;

/// Keeps `report.html` up to date.
#[derive(Debug)]
pub(crate) struct LiveReport {
    directory: PathBuf,
    limits: LimitArgs,
    /// `tune` notes in its folder that it is unfinished only after its first wave.
    is_tune: bool,
    /// When the last update began, and the interval until the next.
    last: Option<(Instant, Duration)>,
}

impl LiveReport {
    pub(crate) fn new(directory: &Path, limits: &LimitArgs) -> LiveReport {
        LiveReport {
            directory: directory.to_owned(),
            limits: limits.clone(),
            is_tune: false,
            last: None,
        }
    }

    pub(crate) fn of_tune(directory: &Path, limits: &LimitArgs) -> LiveReport {
        LiveReport {
            is_tune: true,
            ..LiveReport::new(directory, limits)
        }
    }

    /// Rewrites the report after a run that `took` this long, unless runs end too often for that.
    pub(crate) fn update(&mut self, took: Duration) -> anyhow::Result<()> {
        match self.last {
            Some((at, interval)) if took.max(at.elapsed()) < interval => Ok(()),
            _ => self.rewrite(),
        }
    }

    /// Rewrites the report now. The first time also removes the plots and tables, which lack the new runs.
    pub(crate) fn rewrite(&mut self) -> anyhow::Result<()> {
        let began = Instant::now();
        if self.last.replace((began, MIN_INTERVAL)).is_none() {
            // The sweep may be killed before it draws them again.
            artifacts::remove_reports(&self.directory)?;
        }

        let stored = Snapshot::read(&self.directory)?;
        let mut runs = stored.runs_in_brief()?;
        if self.is_tune {
            runs.missing_data_mut().unfinished_search = Some(Searcher::Tune);
        }
        write(&stored, &runs, Today::UNCHANGED, &self.limits, true)?;
        self.last = Some((
            began,
            MIN_INTERVAL.max(MIN_INTERVAL_FACTOR * began.elapsed()),
        ));
        Ok(())
    }
}

/// Writes the report of the `stored` sweep without plots, if it has ended any of its `runs`.
pub(crate) fn write(
    stored: &Snapshot,
    runs: &SweepRuns,
    today: &Today,
    limits: &LimitArgs,
    is_running: bool,
) -> anyhow::Result<()> {
    if runs.ended().is_empty() {
        return Ok(());
    }
    let outputs = Outputs::in_folder(stored);
    let (records, spec) = (runs.grid(), runs.spec());
    let limits = match spec {
        Some(spec) if records.is_empty() => limits.for_spec(spec)?,
        _ => limits.for_runs(records, spec),
    };
    let sweep = Sweep {
        records,
        spec,
        axis: spec.and_then(|spec| spec.axis.as_ref()),
        limits: &limits,
    };
    let conclusions = conclude(runs, sweep.view(None).with_today(today));

    let report = SweepReport {
        title: &outputs.title,
        folder: &outputs.absolute_folder(),
        csv: &if is_running {
            CSV_FILE.to_owned()
        } else {
            outputs.table_of_runs(&conclusions)
        },
        fits: None,
        sweep,
        pictures: &[],
        change: None,
        progress: is_running.then(|| Tally::new(runs)),
    };
    replace_file(
        &stored.path().join(REPORT),
        &html::report::render(&report, &conclusions),
    )
}
