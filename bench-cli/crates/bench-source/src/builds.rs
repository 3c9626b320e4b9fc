//! Builds each configuration's program once, and notices an edit that does not reach it.

use std::collections::{HashMap, HashSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::ensure;
use bench_evidence::errln;
use bench_evidence::options::value::ParameterValue;
use bench_evidence::output::terminal;
use bench_evidence::parallel::{cores, in_parallel};
use bench_runner::signals;
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};

use super::toolchain::Build;
use super::{BuildProfile, Edit, ParameterValues, Source, cache, tree};

/// The builds of this command.
#[derive(Debug, Default)]
pub(crate) struct Builds {
    has_begun: bool,
    /// The checksum of each compiled program.
    done: HashMap<PathBuf, Option<u32>>,
    /// The program of a configuration that has each checksum.
    measured: HashMap<u32, PathBuf>,
}

impl Source {
    /// Returns the path of a configuration's program, which exists after [`Source::build`].
    pub fn program(&self, values: &ParameterValues) -> anyhow::Result<PathBuf> {
        let edits = self.edits(values)?;
        Ok(self.path(&edits, self.is_tested_in_place(&edits)))
    }

    /// Stack traces and stalls then name the user's own files.
    fn is_tested_in_place(&self, edits: &[Edit]) -> bool {
        self.profile == BuildProfile::Debug
            && edits.is_empty()
            && self.project.toolchain.works_in_place()
    }

    fn path(&self, edits: &[Edit], in_place: bool) -> PathBuf {
        self.folder
            .join(cache::digest([format!("{edits:?} {in_place}")]))
            .join(&self.project.name)
    }

    fn builds(&self) -> MutexGuard<'_, Builds> {
        self.builds.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Builds the programs of `configurations`, unless this command has done so.
    pub fn build(&self, configurations: &[Vec<(String, ParameterValue)>]) -> anyhow::Result<()> {
        signals::interruptible(|| self.build_all(configurations))
    }

    fn build_all(&self, configurations: &[Vec<(String, ParameterValue)>]) -> anyhow::Result<()> {
        let mut all = configurations
            .iter()
            .map(|values| self.edits(values))
            .collect::<anyhow::Result<Vec<_>>>()?;
        // The source as it is written shows whether the edits arrive.
        all.extend(self.project.toolchain.activity().map(|_| Vec::new()));
        let mut seen = HashSet::new();
        all.retain(|edits| seen.insert(self.path(edits, false)));
        let _spinner = self.progress("building");
        let mut outcome = Ok(());
        in_parallel(
            cores().get(),
            all.iter(),
            |edits| self.built(edits, self.is_tested_in_place(edits)),
            |built| {
                outcome = built.and_then(|program| self.ensure_distinct(program));
                outcome.is_ok()
            },
        );
        outcome
    }

    /// Fails if another configuration has the same program, since one of their rows would be wrong.
    fn ensure_distinct(&self, program: PathBuf) -> anyhow::Result<()> {
        let Some(checksum) = self.checksum(&program) else {
            return Ok(());
        };
        let is_distinct = *self
            .builds()
            .measured
            .entry(checksum)
            .or_insert(program.clone())
            == program;
        ensure!(
            is_distinct,
            unreached(
                &self
                    .varied()
                    .iter()
                    .map(ToString::to_string)
                    .collect::<Vec<_>>()
                    .join(", ")
            )
        );
        Ok(())
    }

    pub(crate) fn checksum(&self, program: &Path) -> Option<u32> {
        *self.builds().done.get(program)?
    }

    pub(crate) fn built(&self, edits: &[Edit], in_place: bool) -> anyhow::Result<PathBuf> {
        let (program, mut builds) = (self.path(edits, in_place), self.builds());
        if builds.done.contains_key(&program) {
            return Ok(program);
        }
        if !builds.has_begun {
            // A terminal has a spinner instead. A command of the user's may come from a file, so it is always shown.
            if let Some(what) = self.project.toolchain.activity()
                && !self.is_quiet
                && (terminal::bars().is_hidden() || self.command.is_some())
            {
                errln!("building: {what}");
            }
            builds.has_begun = true;
        }
        drop(builds);
        let edited = self
            .contents(edits)
            .filter(|(file, new)| file.bytes != *new)
            .map(|(file, new)| (&*file.path, new))
            .collect();
        fs::create_dir_all(tree::parent(&program))?;
        let (project, cache) = (&self.project, tree::parent(&self.folder));
        let checksum = project.toolchain.build(&Build {
            project,
            profile: self.profile,
            cache,
            edited,
            in_place,
            program: &program,
        })?;
        self.builds().done.insert(program.clone(), checksum);
        Ok(program)
    }

    /// Shows a spinner on a terminal, until it is dropped.
    pub(crate) fn progress(&self, what: &'static str) -> ProgressBar {
        if self.is_quiet {
            return ProgressBar::hidden();
        }
        let style = ProgressStyle::with_template("{spinner} {msg} ({elapsed})")
            .expect("the template is well-formed");
        let bar = terminal::bars().add(
            ProgressBar::new_spinner()
                .with_style(style)
                .with_message(what)
                .with_finish(ProgressFinish::AndClear),
        );
        bar.enable_steady_tick(Duration::from_millis(200));
        bar
    }

    /// Names the current step beside the spinner. A pipe has no spinner, and gets a line instead.
    pub(crate) fn show_step(&self, spinner: &ProgressBar, step: String) {
        if spinner.is_hidden() && !self.is_quiet {
            errln!("{step}");
        }
        spinner.set_message(step);
    }
}

pub(crate) fn unreached(places: &str) -> String {
    format!(
        "the edit of {places} does not reach the node: the build gives the same program. Name a constant that is in use, or let \
         --build compile it again, as make -B does"
    )
}
