//! The flags shared by all commands that execute runs: parallelism, verbosity and the output folder.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Once, OnceLock};
use std::time::Duration;

use anyhow::Context as _;
use bench_data::spec::SweepSpec;
use bench_evidence::errln;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::durations;
use bench_evidence::options::durations::DefaultUnit;
use bench_evidence::options::size_limits::{MAX_JOBS, count};
use bench_evidence::options::usage::UsageError;
use bench_sweep::campaign::sweep::{Existing, Keep, KeptNode, Options};
use bench_test::flags::settings_args::positive;
use bench_test::flags::shared::VerbosityArgs;
use clap::Args;

use super::cargo_workspace;
use super::display::{Extent, ProgressDetail};
use super::engine::EngineArgs;
use super::new_folder::NewFolder;
use super::no_effect;
use super::source::Mode;
use crate::cli::output::invocation;
use crate::cli::signals;
use crate::cli::usage::one_of;

/// The flags that say how runs are executed.
#[derive(Clone, Debug, Args)]
#[command(mut_arg("quiet", |arg| arg.hide_short_help(true)))]
#[command(mut_arg("verbose", |arg| arg.long_help(
    "Print all tables, warnings and recommendations\n\nWithout progress bars, also print each run's phases.")))]
pub struct RunArgs {
    /// Number of parallel runs
    ///
    /// [default: 1 per core in simulated time and 4 per core in real time, or fewer if the first run of --bin needs a
    /// lot of CPU. Under Maelstrom, as many as the cores and the free memory allow, once a run alone has shown its
    /// cost. With --jobs 1, runs never overlap]
    #[arg(short, long, value_name = "N", value_parser = count::<NonZeroUsize, MAX_JOBS>)]
    pub(crate) jobs: Option<NonZeroUsize>,
    /// Kill a run after this much wall-clock time
    ///
    /// A simulated run that is killed is undecided. [default: derived from the time limit; in simulated time, none
    /// while the run advances]
    #[arg(long, value_name = "TIME", hide_short_help = true, value_parser = |text: &str| positive(text, DefaultUnit::Seconds))]
    run_timeout: Option<Duration>,
    /// The runs whose files to keep; a run of Maelstrom takes about 15 MB
    ///
    /// [default: all, except that the runs of the search and of a forecast keep their nodes' logs only if they fail]
    #[arg(long, value_parser = one_of(&KEEP),  ignore_case = true, hide_short_help = true)]
    keep: Option<Keep>,
    /// Skip the checks before the first run: that the node responds, and that Maelstrom has what it needs
    #[arg(long, hide_short_help = true)]
    skip_preflight: bool,
    #[command(flatten)]
    pub(crate) verbosity: VerbosityArgs,
}

const RESULTS_FOLDER: &str = "results";

/// The flags that say where results go.
#[derive(Clone, Debug, Args)]
pub struct OutputDirArgs {
    /// Save the results in results/NAME
    ///
    /// If you repeat the command, it resumes from the results in that folder. [default: a new folder, named by the
    /// command and the time (UTC)]
    #[arg(long, value_name = "NAME", conflicts_with = "out")]
    name: Option<String>,
    /// Save the results in this folder instead of one in results
    #[arg(short, long, value_name = "DIR", hide_short_help = true)]
    out: Option<PathBuf>,
    #[arg(skip)]
    unnamed: Arc<OnceLock<NewFolder>>,
}

impl OutputDirArgs {
    /// Returns whether `--name` or `--out` was given.
    pub(crate) fn given(&self) -> bool {
        self.name.is_some() || self.out.is_some()
    }

    /// Returns the output folder: `--out`, else `results/NAME`, else a new `results/COMMAND-TIMESTAMP`. `source` is the
    /// value of `--source`.
    pub(crate) fn directory(
        &self,
        command: &str,
        source: Option<&Path>,
    ) -> anyhow::Result<PathBuf> {
        if let Some(out) = &self.out {
            check_if_named_like_file(out)?;
            cargo_workspace::ensure_no_member(out)?;
            return Ok(out.clone());
        }
        let Some(name) = &self.name else {
            let results = results_folder(source)?;
            let name = format!(
                "{command}-{}",
                jiff::Timestamp::now().strftime("%Y%m%d-%H%M%S")
            );
            return Ok(self
                .unnamed
                .get_or_init(|| NewFolder::new(&results, &name))
                .path()
                .to_owned());
        };
        Ok(named_folder(name, source)?)
    }
}

/// Returns `results`. If that would break a Cargo workspace, it lies in the package of `source`.
fn results_folder(source: Option<&Path>) -> Result<PathBuf, UsageError> {
    let Err(refusal) = cargo_workspace::ensure_no_member(Path::new(RESULTS_FOLDER)) else {
        return Ok(RESULTS_FOLDER.into());
    };
    let package = source
        .and_then(cargo_workspace::package_of)
        .ok_or(refusal)?;
    let results = package.join(RESULTS_FOLDER);
    cargo_workspace::ensure_no_member(&results)?;
    Ok(results)
}

/// Returns the folder that `--name` stands for.
pub(crate) fn named_folder(name: &str, source: Option<&Path>) -> Result<PathBuf, UsageError> {
    if name.is_empty() || name.starts_with('.') || name.contains(['/', '\\']) {
        return Err(UsageError::new(format!(
            "--name {name:?} is not a plain folder name; --out takes a path"
        )));
    }
    Ok(results_folder(source)?.join(name))
}

/// Refuses a new folder that is named like a picture. One that is named like a table still gets its table, so scripts may
/// rely on it, and it is only pointed out.
fn check_if_named_like_file(out: &Path) -> Result<(), UsageError> {
    static WARNED: Once = Once::new();
    let extension = out.extension().unwrap_or_default().to_ascii_lowercase();
    let shown = bench_evidence::options::shell::path(out);
    match extension.to_str() {
        _ if out.exists() => {}
        Some("png" | "svg" | "pdf") => {
            return Err(UsageError::new(format!(
                "--out takes a folder, not a figure; leave it out, and then run:\n  {}", CommandLine::new("plot").with_path("-o", out).render(Reader::User)
            )));
        }
        Some("csv" | "json" | "html") => WARNED.call_once(|| {
            errln!(
                "warning: --out takes a folder, so the CSV will be {shown}/sweep.csv; bench-cli plot -o FILE draws a figure"
            )
        }),
        _ => {}
    }
    Ok(())
}

/// The values of `--keep`.
const KEEP: [(&str, Keep); 3] = [
    ("all", Keep::All),
    ("failed", Keep::Failed),
    ("none", Keep::None),
];

impl RunArgs {
    /// Builds the options for a sweep into `directory`, and installs the signal handlers that stop it. The
    /// first signal prints `notice`.
    pub(crate) fn options(
        &self,
        directory: &Path,
        existing: Existing,
        engine: &EngineArgs,
        mut kept_node: KeptNode,
        notice: &'static str,
    ) -> anyhow::Result<Options> {
        let mut kept = engine.maelstrom_args()?;
        if let Some(timeout) = self.run_timeout {
            kept.extend(["--run-timeout".to_owned(), durations::typed(timeout)]);
        }
        invocation::keep_flags(&kept);
        kept_node.keeps_all_logs = self.keep == Some(Keep::All);
        Ok(Options {
            existing,
            jobs: self.jobs,
            deadline: self.run_timeout,
            keep: self.keep.unwrap_or(Keep::All),
            preflight: !self.skip_preflight,
            programs: engine.programs()?,
            kept_node,
            stop: signals::listen(notice).context("cannot handle signals")?,
            ..Options::new(directory)?
        })
    }

    /// Returns the arguments that pass these flags on to another process, except `--quiet` and `--verbose`.
    pub(crate) fn words(&self) -> Vec<String> {
        let mut words = Vec::new();
        let mut flag = |name: &str, value: String| words.extend([format!("--{name}"), value]);
        if let Some(jobs) = self.jobs {
            flag("jobs", jobs.to_string());
        }
        if let Some(timeout) = self.run_timeout {
            flag("run-timeout", durations::typed(timeout));
        }
        for (name, _) in KEEP.iter().filter(|(_, keep)| Some(*keep) == self.keep) {
            flag("keep", (*name).to_owned());
        }
        if self.skip_preflight {
            words.push("--skip-preflight".to_owned());
        }
        words
    }

    /// Warns that `--run-timeout` and `--keep` have no effect if the runs of `spec` execute inside this
    /// process, since such runs have no child processes or files.
    pub(crate) fn warn_if_in_process(&self, spec: &SweepSpec) {
        let given = [
            ("--run-timeout", self.run_timeout.is_some()),
            ("--keep", self.keep.is_some_and(|keep| keep != Keep::All)),
        ];
        for (flag, _) in given
            .iter()
            .filter(|(_, is_given)| *is_given && !spec.backend().spawns_process())
        {
            no_effect::warn(
                flag,
                "on simulated runs of the bundled node, which have no process and no files",
            );
        }
    }

    pub(crate) fn mode(&self, is_dry_run: bool) -> Mode {
        Mode {
            is_quiet: self.verbosity.quiet,
            is_dry_run,
            measures_crash: false,
            wants_timeout: false,
        }
    }

    pub(crate) fn extent(&self) -> Extent {
        Extent::from_verbose(self.verbosity.verbose)
    }

    pub(crate) fn detail(&self) -> ProgressDetail {
        match (self.verbosity.quiet, self.verbosity.verbose) {
            (true, _) => ProgressDetail::Quiet,
            (false, true) => ProgressDetail::Phases,
            (false, false) => ProgressDetail::Runs,
        }
    }
}
