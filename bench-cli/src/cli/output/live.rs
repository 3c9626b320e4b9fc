//! The report of a running sweep, which is written again as runs end. It has no plots: drawing would take
//! time from the runs.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use bench_report::{RunsDone, Sweep, SweepReport, page};
use bench_sweep::analysis::Series;
use bench_sweep::campaign::sweep::folder::replace_file;
use bench_sweep::campaign::sweep::{CSV_FILE, StoredSweep};

use super::artifacts::REPORT;
use super::files::Outputs;
use crate::cli::flags::limits::LimitArgs;

/// The least time between two pages.
const PAUSE: Duration = Duration::from_secs(2);
/// Of the time of a sweep, its page takes at most one in so many parts.
const SHARE: u32 = 20;

/// Keeps `report.html` up to date.
#[derive(Debug)]
pub(crate) struct LiveReport {
    directory: PathBuf,
    limits: LimitArgs,
    /// How many runs belong to the sweep.
    pub(crate) planned: usize,
    next: Option<Instant>,
}

impl LiveReport {
    /// The report in `directory`.
    pub(crate) fn new(directory: &Path, limits: &LimitArgs) -> LiveReport {
        LiveReport { directory: directory.to_owned(), limits: limits.clone(), planned: 0, next: None }
    }

    /// A run has ended.
    ///
    /// # Errors
    /// If the records cannot be read or the report not be written. The sweep does not depend on it.
    pub(crate) fn update(&mut self) -> anyhow::Result<()> {
        let began = Instant::now();
        if self.next.is_some_and(|next| began < next) {
            return Ok(());
        }
        self.next = Some(began + PAUSE);
        let StoredSweep { csv, records, spec, .. } = StoredSweep::rows(&self.directory.join(CSV_FILE))?;
        let outputs = Outputs::next_to(&csv);
        let spec = spec.as_ref();
        let limits = self.limits.for_series(&Series::group(&records), spec);
        let page = page::page(&SweepReport {
            title: &outputs.title,
            folder: &outputs.whole_folder(),
            csv: CSV_FILE,
            sweep: Sweep {
                records: &records,
                spec,
                axis: spec.and_then(|spec| spec.axis.as_ref()),
                limits: &limits,
            },
            pictures: &[],
            progress: Some(RunsDone { done: records.len(), planned: self.planned }),
        });
        self.next = Some(began + PAUSE.max(SHARE * began.elapsed()));
        replace_file(&self.directory.join(REPORT), &page)
    }
}
