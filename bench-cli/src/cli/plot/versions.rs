//! The folders that `plot --versions` stands for, and their figure.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bench_analysis::compare::versions::NamedVersion;
use bench_analysis::runs::NodeVariant;
use bench_data::record::RunRecord;
use bench_data::spec::Limits;
use bench_data::spec::names::first_names;
use bench_evidence::errln;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_report::plot;
use bench_sweep::campaign::sweep::StoredSweep;
use bench_sweep::store::Snapshot;
use bench_sweep::store::folder::{csv_of, has_rows};
use bench_sweep::store::versions::{Flaw, VersionHistory, read_named_with_paths};

use super::PlotArgs;
use crate::cli::sweeps::{Sweeps, labels};

/// Oldest first.
#[derive(Default)]
pub(super) struct Versions {
    all: Vec<PathBuf>,
    /// One for each of `all`.
    named: Vec<NamedVersion>,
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
    pub fn read(sweeps: &[PathBuf]) -> anyhow::Result<Versions> {
        let mut versions = Versions::default();
        let mut all = Vec::new();
        for sweep in sweeps {
            all.extend(versions.add(sweep)?);
        }
        (versions.all, versions.named) = read_named_with_paths(&all).into_iter().unzip();
        Ok(versions)
    }

    /// Gives `sweeps`, which were read from `folders`, the names that they have in the figure.
    pub fn label(&self, sweeps: &mut Sweeps, folders: &[PathBuf], args: &PlotArgs) {
        for (label, folder) in sweeps.labels.iter_mut().zip(folders) {
            let Some(index) = self.all.iter().position(|known| known == folder) else {
                continue;
            };
            let version = &self.named[index];
            let is_renamed = args.view.rename.iter().any(|rename| rename.mentions(label));
            let is_unique = self
                .named
                .iter()
                .filter(|other| other.name == version.name)
                .count()
                == 1;
            if is_unique && !is_renamed {
                label.clone_from(&version.name);
            }
        }
    }

    /// Adds the versions of `sweep`, and says what those without rows lack.
    fn add(&mut self, sweep: &Path) -> anyhow::Result<Vec<Arc<Snapshot>>> {
        let latest = Snapshot::read(&csv_of(sweep).with_file_name(""))?;
        let history = VersionHistory::read(&latest, true, None);
        let distinct = history.distinct();
        let folders = Vec::from_iter(distinct.iter().map(|stored| stored.path().to_owned()));
        note_omissions(&history, &folders, sweep);

        if folders.iter().all(|folder| *folder == history.latest) {
            self.with_rows.push(sweep.to_owned());
        } else {
            for folder in &folders {
                if has_rows(folder) {
                    self.with_rows.push(folder.clone());
                } else if has_rows(&folder.join(NodeVariant::SIMULATED_FOLDER)) {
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
        Ok(distinct)
    }

    /// Draws the figure, unless there is only one version, or `--plot` names another figure.
    pub fn draw(&self, args: &PlotArgs) -> anyhow::Result<Option<Figure>> {
        let ([_, .., latest], None) = (self.all.as_slice(), &args.plot) else {
            return Ok(None);
        };
        let named = &self.named;
        let stored = named.last().and_then(|latest| latest.runs.spec());
        let given = args.limits.given();
        let limits = match stored {
            Some(spec) if !given.is_empty() => Limits::overlaid(&spec.limits, &given),
            _ => given,
        };
        args.view.warn_of_flags_that_versions_ignore();
        let svg = plot::height::fitted(args.view.page()?, |page| {
            Ok(plot::versions::draw(
                named,
                &limits,
                &args.view.rename,
                page,
            ))
        })?;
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
            .map(|folder| folder.join(NodeVariant::SIMULATED_FOLDER))
            .collect();
        let csvs: Vec<PathBuf> = self
            .only_simulated
            .iter()
            .map(|folder| csv_of(folder))
            .collect();
        let mut sweeps = Sweeps::read(&parts, args.limits.given())?;
        sweeps.labels = labels(&csvs);
        self.label(&mut sweeps, &self.only_simulated, args);
        let has_passed = sweeps.records().any(RunRecord::is_ok);
        Ok(has_passed.then_some(sweeps))
    }
}

/// Says which versions of `sweep` are not `shown`, and why.
fn note_omissions(history: &VersionHistory, shown: &[PathBuf], sweep: &Path) {
    let earlier = history.earlier.iter().map(|member| &member.stored);
    let mixed: Vec<String> = earlier
        .chain([&history.stored])
        .filter(|stored| !shown.iter().any(|folder| folder == stored.path()))
        .filter(|stored| Flaw::find_replaced(stored).is_some())
        .map(|stored| stored.path().display().to_string())
        .collect();
    if !mixed.is_empty() {
        errln!(
            "note: folders that mix the files of two sweeps are left out: {}",
            first_names(&mixed, 3)
        );
    }

    if let Some(successor) = &history.successor {
        errln!(
            "note: {} is an earlier version; to draw all versions:\n  {}",
            sweep.display(),
            CommandLine::new("plot")
                .with_operand(successor)
                .with_switch("--versions")
                .render(Reader::User)
        );
    } else if shown.len() == 1 && mixed.is_empty() {
        errln!(
            "note: {} has no other version; edit the node, and repeat its sweep",
            sweep.display()
        );
    }
}
