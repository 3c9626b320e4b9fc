//! The flags that choose the engine.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use anyhow::{bail, ensure};
use bench_data::spec::{Node, SweepSpec};
use bench_evidence::options::command_line::Reader;
use bench_evidence::options::engine::{ClockKind, EngineKind};
use bench_evidence::options::usage::UsageError;
use bench_evidence::output::terminal;
use bench_harness::settings::Faults;
use bench_report::sentences::heading::engine_name;
use bench_runner::runner::probe;
use bench_sweep::campaign::sweep::{KeptNode, SimulationObstacle, ensure_runnable};
use bench_sweep::engine::Backend;
use bench_sweep::engine::locate::Places;
use bench_sweep::engine::programs::Programs;
use bench_sweep::preflight::maelstrom;
use bench_sweep::store::Snapshot;
use bench_sweep::store::maelstrom_file::{StoredMaelstrom, maelstrom_in};
use bench_sweep::store::typed_here;
use bench_test::flags::shared::ClockArgs;
use clap::Args;

use crate::cli::container;
use crate::cli::output::invocation;

/// The flags that choose the engine.
#[derive(Clone, Debug, Args)]
#[command(mut_arg("engine", |arg| arg.long_help(engine_help("that of --spec, else auto"))))]
pub struct EngineArgs {
    #[command(flatten)]
    pub(crate) clock: ClockArgs,
    /// Maelstrom's script, folder or jar
    ///
    /// [default: MAELSTROM, then that of the stored sweep, then PATH, then ./maelstrom/maelstrom]
    #[arg(long, value_name = "PATH", hide_short_help = true)]
    pub(crate) maelstrom: Option<PathBuf>,
    /// What `--maelstrom` named for the stored sweep that this command continues.
    #[arg(skip)]
    recalled: OnceLock<PathBuf>,
}

/// Returns the long help of `--engine`, with the given default.
pub(crate) fn engine_help(default: &str) -> String {
    format!(
        "What executes the runs: `maelstrom`; bench-cli in simulated time (`simulated`) or in real time (`embedded`); or \
         `auto`, which is Maelstrom if it is found, else simulated time if the node can run in it, else real time. `auto` \
         skips an engine that lacks a setting of the sweep.\n\n\
         [default: {default}]"
    )
}

/// The reason why an engine was chosen.
#[derive(Debug)]
pub(crate) struct EngineReason {
    /// Empty for the engine of a stored sweep, which is announced with the other stored flags.
    text: String,
    source: EngineSource,
}

impl EngineReason {
    /// Formats the line that names `engine`, with this reason.
    pub(crate) fn line(&self, engine: EngineKind) -> String {
        match self.text.as_str() {
            "" => format!("engine: {}", engine_name(engine)),
            reason => format!("engine: {} ({reason})", engine_name(engine)),
        }
    }

    /// Returns the reason, if bench-cli itself has chosen `engine` in place of Maelstrom.
    pub(crate) fn fallback(&self, engine: EngineKind) -> Option<&str> {
        (self.source == EngineSource::Auto && engine != EngineKind::Maelstrom).then_some(&self.text)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum EngineSource {
    Flag,
    Description,
    /// The engine of the runs that are already in the sweep's folder.
    EarlierRuns,
    Auto,
}

impl EngineArgs {
    /// Returns the engine that the command line asks for.
    pub(crate) fn named(&self) -> Option<EngineKind> {
        let of_launcher = self.maelstrom.as_ref().map(|_| EngineKind::Maelstrom);
        self.clock.engine().flatten().or(of_launcher)
    }

    /// Chooses the engine. `--engine` and `--maelstrom` take precedence over `described`, the engine named in the sweep's
    /// spec. If neither is given, the engine is chosen automatically.
    ///
    /// `on_engine` builds the sweep for a candidate engine, or returns `None` if that is impossible. Fails if
    /// Maelstrom is chosen but not found, or if `--maelstrom` is given for another engine.
    pub(crate) fn choose(
        &self,
        described: Option<EngineKind>,
        on_engine: impl Fn(EngineKind) -> Option<SweepSpec>,
    ) -> anyhow::Result<(EngineKind, EngineReason)> {
        self.choose_for_folder(described, None, on_engine)
    }

    /// Like [`EngineArgs::choose`], but `auto` keeps `earlier`, the engine of the runs being resumed.
    pub(crate) fn choose_for_folder(
        &self,
        described: Option<EngineKind>,
        earlier: Option<EngineKind>,
        on_engine: impl Fn(EngineKind) -> Option<SweepSpec>,
    ) -> anyhow::Result<(EngineKind, EngineReason)> {
        let asked = self
            .named()
            .or(self.clock.engine().unwrap_or(described))
            .or(earlier);
        let source = match asked {
            _ if self.named().is_some() => EngineSource::Flag,
            None => EngineSource::Auto,
            _ if asked == earlier => EngineSource::EarlierRuns,
            _ => EngineSource::Description,
        };
        let (kind, mut text) = match asked {
            Some(kind @ (EngineKind::Embedded | EngineKind::Simulated)) => {
                ensure!(
                    self.maelstrom.is_none(),
                    UsageError::new(format!(
                        "--maelstrom has no effect with --engine {kind}; leave it out"
                    ))
                );
                let why = match source {
                    EngineSource::Flag if self.clock.real_time => "as --real-time says",
                    EngineSource::Flag => "as --engine says",
                    EngineSource::Description => "as --spec says",
                    _ => "",
                };
                (kind, why.to_owned())
            }
            None => auto(on_engine)?,
            _ => match self.programs()?.maelstrom() {
                Ok(launcher) => (EngineKind::Maelstrom, launcher.shown),
                // The stored sweep may be finished. If not, its next run fails with this error.
                Err(_) if earlier == Some(EngineKind::Maelstrom) => {
                    (EngineKind::Maelstrom, String::new())
                }
                Err(error) => return Err(error),
            },
        };

        let has_searched = matches!(asked, None | Some(EngineKind::Maelstrom));
        let places = Places::of_process(self.programs()?.maelstrom);
        if has_searched
            && !text.is_empty()
            && let Some(note) = places.passed_over()
        {
            text = format!("{text}; {note}");
        }
        Ok((kind, EngineReason { text, source }))
    }

    /// Probes whether the user's node can run in simulated time, and switches `spec` to real time if it
    /// cannot. Returns the reason for the final choice of engine.
    ///
    /// Fails instead of switching if `--engine simulated` was given, or a setting needs simulated time.
    pub(crate) fn probe_node(
        &self,
        spec: &mut SweepSpec,
        node: &KeptNode,
        stored: Option<&Snapshot>,
        chosen: EngineReason,
        is_dry_run: bool,
    ) -> anyhow::Result<EngineReason> {
        if spec.backend() != Backend::Runner(ClockKind::Simulated) {
            return Ok(chosen);
        }
        let reason = match chosen.source {
            // Skip the probe, because a resumed sweep cannot switch engines. If the node cannot be simulated,
            // each run falls back to real time on its own.
            EngineSource::EarlierRuns => None,
            _ if is_dry_run => probe::can_simulate().err(),
            _ => match node.find_obstacle(&self.programs()?, spec, stored)? {
                Some(SimulationObstacle {
                    reason,
                    is_blocked: true,
                }) => bail!(
                    "your node has not read its input within 10 s in real time, and {reason}. If it waits for another \
                     build, repeat the command when that has ended"
                ),
                obstacle => obstacle.map(|obstacle| obstacle.reason),
            },
        };
        let Some(reason) = reason else {
            return Ok(chosen);
        };
        if chosen.source == EngineSource::Flag {
            if let Some(advice) = container::advice_for_sweep(spec) {
                terminal::to_stderr(format_args!("{advice}\n"));
            }
            return Err(UsageError::new(format!("{reason}; use --real-time")).into());
        }

        spec.engine = EngineKind::Embedded;
        ensure!(
            spec.ensure_settings_exist().is_ok(),
            UsageError::new(format!(
                "{reason}; but only simulated time has --noise, so leave it out"
            ))
        );
        Ok(EngineReason {
            text: reason,
            source: EngineSource::Auto,
        })
    }

    /// Says which engine would be faster than Maelstrom, if the `runs` of `spec` take minutes under it.
    pub(crate) fn faster_than_maelstrom(
        &self,
        spec: &SweepSpec,
        runs: usize,
        may_simulate: bool,
    ) -> Option<String> {
        const MIN_RUNS: usize = 5;
        (spec.engine == EngineKind::Maelstrom && runs >= MIN_RUNS).then(|| {
            let (flag, gain) =
                match spec.node == Node::Bundled || may_simulate && probe::can_simulate().is_ok() {
                    true => ("--engine simulated", "takes seconds for a run"),
                    false => ("--real-time", "has more runs at a time"),
                };
            let replaced = self
                .maelstrom
                .as_ref()
                .map(|_| "--maelstrom")
                .or(self.clock.engine().map(|_| "your --engine"));
            format!(
                "faster: {flag}{} {gain}",
                replaced
                    .map(|own| format!(", in place of {own},"))
                    .unwrap_or_default()
            )
        })
    }

    /// Returns `--maelstrom` with an absolute path, for a process with another working directory.
    pub(crate) fn maelstrom_args(&self) -> io::Result<Vec<String>> {
        let absolute = self
            .maelstrom
            .as_ref()
            .or(self.recalled.get())
            .map(|given| std::path::absolute(Places::of_process(None).locate(given)))
            .transpose()?;
        let words = |path: PathBuf| vec!["--maelstrom".to_owned(), path.display().to_string()];
        Ok(absolute.map(words).unwrap_or_default())
    }

    /// Returns the locations of the executables that runs start: `bench-cli` itself and Maelstrom.
    pub(crate) fn programs(&self) -> anyhow::Result<Programs> {
        Ok(Programs::of_process()?
            .with_maelstrom(self.maelstrom.as_ref().or(self.recalled.get()).cloned()))
    }

    /// Uses the Maelstrom of the earlier sweep in `folder`, unless the user names another.
    ///
    /// # Errors
    /// If the folder names one that the user has not typed on this machine.
    pub(crate) fn recall(&self, folder: &Path) -> anyhow::Result<()> {
        if self.maelstrom.is_some() || Places::of_process(None).variable.is_some() {
            return Ok(());
        }
        let Some(StoredMaelstrom {
            path,
            is_typed_here,
        }) = maelstrom_in(folder)?
        else {
            return Ok(());
        };

        if is_typed_here {
            self.recalled.get_or_init(|| path);
        } else if self
            .named()
            .is_none_or(|engine| engine == EngineKind::Maelstrom)
        {
            anyhow::bail!(
                "{} names a Maelstrom that has not been typed on this machine. If that is what you want to run:\n  {}{}",
                folder.display(),
                invocation::typed()
                    .with_path("--maelstrom", &path)
                    .render(Reader::User),
                typed_here::advice_on_cache()
            );
        }
        Ok(())
    }

    pub(crate) fn recalled(&self) -> Option<&Path> {
        self.recalled.get().map(PathBuf::as_path)
    }
}

/// Returns the engine that a new sweep would get on this machine, unless looking for Maelstrom fails.
pub(super) fn default(on_engine: impl Fn(EngineKind) -> Option<SweepSpec>) -> Option<EngineKind> {
    auto(on_engine).ok().map(|(engine, _)| engine)
}

/// Returns whether Maelstrom is installed, and can repeat the runs of `spec`, which has another engine.
pub(crate) fn can_confirm_under_maelstrom(spec: &SweepSpec) -> bool {
    spec.engine != EngineKind::Maelstrom
        && auto(|engine| Some(with_engine(spec, engine)))
            .is_ok_and(|(engine, _)| engine == EngineKind::Maelstrom)
}

fn with_engine(spec: &SweepSpec, engine: EngineKind) -> SweepSpec {
    SweepSpec {
        engine,
        ..spec.clone()
    }
}

/// Picks the first engine that is available and supports the sweep, in the order Maelstrom, simulated,
/// embedded. Also returns the reason.
fn auto(
    on_engine: impl Fn(EngineKind) -> Option<SweepSpec>,
) -> anyhow::Result<(EngineKind, String)> {
    let accepted = |engine| on_engine(engine).filter(is_supported_by_its_engine);
    let [simulated, embedded] = [EngineKind::Simulated, EngineKind::Embedded].map(&accepted);
    let why = match Places::of_process(None).find()? {
        None => "Maelstrom was not found".to_owned(),
        // No engine supports the sweep. Return Maelstrom anyway; validation reports the problem later.
        Some(launcher) if simulated.is_none() && embedded.is_none() => {
            return Ok((EngineKind::Maelstrom, launcher.shown));
        }
        Some(launcher) if launcher.lacks_jar() => {
            format!("{} has no lib/maelstrom.jar", launcher.program.display())
        }
        Some(launcher) => match accepted(EngineKind::Maelstrom) {
            None => "Maelstrom lacks a setting of this sweep".to_owned(),
            Some(spec) => {
                let runs = spec.outline()?;
                let faults = Faults::of(
                    runs.iter()
                        .flat_map(|run| run.settings.nemesis.faults.kinds()),
                );
                match maelstrom::lacks(&launcher, faults) {
                    Some(finding) => finding.text,
                    None => return Ok((EngineKind::Maelstrom, launcher.shown)),
                }
            }
        },
    };
    Ok(match (simulated, embedded) {
        (None, Some(_)) => (
            EngineKind::Embedded,
            format!("{why}, and the simulated engine lacks a setting of this sweep"),
        ),
        (Some(_), None) => (EngineKind::Simulated, why),
        _ => match probe::can_simulate() {
            Ok(()) => (EngineKind::Simulated, why),
            Err(reason) => (
                EngineKind::Embedded,
                format!("{why}, and simulated time is unavailable: {reason}"),
            ),
        },
    })
}

fn is_supported_by_its_engine(spec: &SweepSpec) -> bool {
    spec.ensure_settings_exist().is_ok() && ensure_runnable(spec).is_ok()
}
