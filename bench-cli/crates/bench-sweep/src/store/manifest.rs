//! `answer/answer.toml`: what the rows of a sweep do not say about its answer.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use bench_analysis::plan::{PlanningOptions, Revision};
use bench_analysis::runs::NodeVariant;
use bench_data::spec::Limits;
use bench_data::spec::file::SPEC_FILE;
use serde::{Deserialize, Serialize};

use super::folder::{files_in, read_toml, replace_file};
use super::integrity::has_run_logs_in_answer;

pub const FOLDER: &str = "answer";
pub(crate) const FILE: &str = "answer/answer.toml";

/// Paths are relative to the sweep's folder.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Manifest {
    /// The folder in which the patches apply, if there are any.
    pub(crate) source: Option<PathBuf>,
    /// The answer of the version before, from which the search starts.
    pub(crate) earlier_answer_ms: Option<u64>,
    /// The limits of `tune`, if it has made the folder.
    pub(crate) tuned: Option<Limits>,
    /// The metric of `tune --minimize`, unless that is the default.
    pub(crate) minimized: Option<String>,
    /// What the user left for the sweep to choose.
    #[serde(rename = "freedom")]
    pub(crate) planning: Option<PlanningOptions>,
    /// Oldest first.
    pub(crate) confirmed: Vec<Confirmed>,
    /// The limits within which the search after the grid has ended, or was not needed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) searched: Vec<Limits>,
}

/// A configuration that fresh runs have confirmed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Confirmed {
    /// The folder of those runs.
    pub(crate) check: PathBuf,
    /// The flags that tell this search of `tune` from others in the folder.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) scenario: String,
    pub(crate) limits: Limits,
}

impl Manifest {
    pub(crate) fn read(sweep: &Path) -> anyhow::Result<Option<Manifest>> {
        if sweep.join(FILE).exists() {
            read_toml(&sweep.join(FILE))
        } else {
            Ok(None)
        }
    }

    /// Changes the manifest of `sweep`, or writes the first. That marks the folder `answer` as the sweep's.
    pub(crate) fn update(sweep: &Path, change: impl FnOnce(&mut Manifest)) -> anyhow::Result<()> {
        let mut manifest = Manifest::read(sweep)?.unwrap_or_default();
        change(&mut manifest);
        let folder = sweep.join(FOLDER);
        let file = sweep.join(FILE);
        ensure!(
            is_claimed(sweep) || files_in(&folder).is_empty(),
            "{} is in the way, and no sweep wrote it; move it",
            folder.display()
        );
        fs::create_dir_all(&folder)
            .with_context(|| format!("cannot make the folder {}", folder.display()))?;
        replace_file(&file, &toml::to_string(&manifest)?)
    }

    pub(crate) fn revise(
        &mut self,
        Revision {
            confirmed,
            withdrawn,
            limits,
            ..
        }: &Revision,
    ) {
        self.confirmed.retain(|earlier| {
            !confirmed.contains(&earlier.check) && !withdrawn.contains(&earlier.check)
        });
        for check in confirmed {
            self.confirmed.push(Confirmed {
                check: check.clone(),
                scenario: String::new(),
                limits: limits.clone(),
            });
        }
    }

    /// Notes that the searches within `limits` have ended. Only their bounds tell limits apart.
    pub(crate) fn end_search(&mut self, limits: &[Limits]) {
        self.searched
            .retain(|searched| limits.iter().all(|limits| limits.bounds != searched.bounds));
        self.searched.extend_from_slice(limits);
    }

    /// Makes `confirmed` the latest confirmation.
    pub(crate) fn confirm(&mut self, confirmed: Confirmed) {
        self.confirmed.retain(|earlier| *earlier != confirmed);
        self.confirmed.push(confirmed);
    }
}

/// Writes the manifest of each folder `answer` on the way from `sweep` down to `subfolder`, unless it has one.
pub(crate) fn claim_folders(sweep: &Path, subfolder: &Path) -> anyhow::Result<()> {
    let below: Vec<&Path> = subfolder
        .ancestors()
        .take_while(|folder| *folder != sweep)
        .collect();
    for folder in below.iter().rev().filter(|folder| folder.ends_with(FOLDER)) {
        Manifest::update(folder.parent().unwrap_or(sweep), |_| ())?;
    }
    Ok(())
}

/// Returns whether a sweep has written the folder `answer` in `sweep`.
pub(crate) fn is_claimed(sweep: &Path) -> bool {
    // A stored sweep that was stopped early may have its simulated part without the manifest.
    sweep.join(FILE).exists()
        || sweep
            .join(NodeVariant::SIMULATED_FOLDER)
            .join(SPEC_FILE)
            .exists()
        || has_run_logs_in_answer(sweep)
}
