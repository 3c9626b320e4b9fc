//! The folders that `plot --versions` stands for, and their figure.

use std::path::{Path, PathBuf};

use bench_report::plot;
use bench_runner::errln;
use bench_sweep::analysis::Goal;
use bench_sweep::analysis::runs::Design;
use bench_sweep::campaign::sweep::StoredSweep;
use bench_sweep::campaign::sweep::folder::{csv_of, has_rows};
use bench_sweep::campaign::sweep::versions::{History, read_named};
use bench_sweep::record::RunRecord;

use super::PlotArgs;
use crate::cli::sweeps::{Sweeps, labels};

/// Oldest first.
#[derive(Default)]
pub(super) struct Versions {
    all: Vec<PathBuf>,
    /// Those that tables and curves can show.
    pub with_rows: Vec<PathBuf>,
    /// Those that were stopped between the simulated answer and Maelstrom's first row.
    only_simulated: Vec<PathBuf>,
}

pub(super) struct Figure {
    pub svg: String,
    /// The folder of its last version.
    pub latest: PathBuf,
}

impl Versions {
    /// Adds the versions of `sweep`, and says what those without rows lack.
    pub fn add(&mut self, sweep: &Path) {
        let folders = History::read(&csv_of(sweep).with_file_name(""), true, None).distinct();
        if folders.len() == 1 {
            errln!(
                "note: {} has no other version; edit the node, and repeat its sweep",
                sweep.display()
            );
            self.with_rows.push(sweep.to_owned());
        } else {
            for folder in &folders {
                if has_rows(folder) {
                    self.with_rows.push(folder.clone());
                } else if has_rows(&folder.join(Design::SIMULATED_FOLDER)) {
                    errln!(
                        "note: {} has only simulated figures, and none of Maelstrom",
                        folder.display()
                    );
                    self.only_simulated.push(folder.clone());
                } else if let Err(error) = StoredSweep::rows(folder) {
                    errln!("note: {error}");
                }
            }
        }
        self.all.extend(folders);
    }

    /// Draws the figure, unless there is only one version, or `--plot` names another figure.
    pub fn draw(&self, args: &PlotArgs) -> anyhow::Result<Option<Figure>> {
        let ([_, .., latest], None) = (self.all.as_slice(), &args.plot) else {
            return Ok(None);
        };
        let named = read_named(&self.all);
        let stored = named.last().and_then(|latest| latest.runs.spec.as_ref());
        let given = args.limits.given();
        let limits = match stored {
            Some(spec) if !given.is_empty() => Goal::overlaid(&spec.limits, &given),
            _ => given,
        };
        let svg = plot::versions::draw(&named, &limits, &args.paper.rename, args.paper.page()?);
        Ok(Some(Figure {
            svg,
            latest: latest.clone(),
        }))
    }

    /// Reads the simulated parts under the names of their versions, if a run has passed there. Returns `None` once any
    /// version has rows of its own, since a table must not mix them with these.
    pub fn read_simulated(&self, args: &PlotArgs) -> anyhow::Result<Option<Sweeps>> {
        if !self.with_rows.is_empty() || self.only_simulated.is_empty() {
            return Ok(None);
        }
        let parts: Vec<PathBuf> = self
            .only_simulated
            .iter()
            .map(|folder| folder.join(Design::SIMULATED_FOLDER))
            .collect();
        let csvs: Vec<PathBuf> = self
            .only_simulated
            .iter()
            .map(|folder| csv_of(folder))
            .collect();
        let mut sweeps = Sweeps::read(&parts, args.limits.given())?;
        sweeps.labels = labels(&csvs);
        let has_passed = sweeps.records().any(RunRecord::is_ok);
        Ok(has_passed.then_some(sweeps))
    }
}
