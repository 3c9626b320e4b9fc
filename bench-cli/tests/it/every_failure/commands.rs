//! The commands that make runs, as calls of the library.

use std::fs;
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::LazyLock;

use bench_analysis::plan::PlanningOptions;
use bench_analysis::{View, conclude};
use bench_data::record::Metric;
use bench_data::spec::description::{Build, SourceTable};
use bench_data::spec::file::{DEFAULT_BATCH_TIMEOUTS, SpecFile};
use bench_data::spec::{Limits, RunSpec, SweepSpec};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::source_flags::Recipe;
use bench_evidence::options::value_list::ValueList;
use bench_source::{BuildProfile, Source, Trust, Vary, WantedNode};
use bench_sweep::campaign::sweep::{
    self, Event, Existing, KeptNode, Observer, Options, StoredSweep,
};
use bench_sweep::campaign::tune::TuneSpec;
use bench_sweep::campaign::{confirm, tune, waves};
use bench_sweep::store::Snapshot;
use tempfile::TempDir;

use super::cluster::Cluster;
use crate::common::{called, fixtures, program};

pub static LIMITS: LazyLock<[Limits; 1]> = LazyLock::new(|| [Limits::of_3e()]);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Command {
    Sweep,
    Tune,
    /// It needs a finished sweep in its folder.
    Confirm,
}

/// A node's source, and the sweep that `--source . --challenge 3e` makes of it, with two runs for each listed value.
pub struct Project {
    folder: TempDir,
    pub spec: SweepSpec,
    node: KeptNode,
    pub has_timer: bool,
}

impl Project {
    pub fn new(has_timer: bool) -> Project {
        let file = SpecFile {
            limits: LIMITS.to_vec(),
            ..SpecFile::default()
        };
        Project::with(
            file,
            has_timer.then_some(&DEFAULT_BATCH_TIMEOUTS.replace("150", "120,150")),
            1,
        )
    }

    /// Adds `--param fanout=4,8`. The source has 4, and the value changes nothing.
    pub fn with_second_constant() -> Project {
        let mut file = SpecFile {
            limits: LIMITS.to_vec(),
            ..SpecFile::default()
        };
        file.parameters
            .insert("fanout".to_owned(), ValueList("4,8".to_owned()));
        Project::with(file, Some("50,120,800"), 1)
    }

    /// Takes the settings and limits of `file`. With `timeouts`, the source has a timer of 120 ms.
    pub fn with(mut file: SpecFile, timeouts: Option<&str>, seed: u64) -> Project {
        let has_timer = timeouts.is_some();
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join(".git")).unwrap();
        let path = folder.path().join("node.py");
        let has_fanout = file.parameters.contains_key("fanout");
        let fanout = if has_fanout { "FANOUT = 4\n" } else { "" };
        program(
            &path,
            &format!("#!/usr/bin/env python3\nFLUSH_MS = 120\n{fanout}"),
        );
        let recipe = Recipe {
            path: &path,
            command: None,
            bin: None,
        };
        let mut source = Source::open(
            recipe,
            WantedNode::default(),
            BuildProfile::Release,
            Trust::Trusted,
            true,
        )
        .unwrap();
        let mut table = SourceTable::default();
        let timeouts = if let Some(timeouts) = timeouts {
            source.select(&["FLUSH_MS".parse().unwrap()], &[]).unwrap();
            timeouts.to_owned()
        } else {
            table.batcher_timeouts = Some(ValueList(DEFAULT_BATCH_TIMEOUTS.to_owned()));
            "none".to_owned()
        };
        if has_fanout {
            source.vary_namesake("fanout").unwrap();
        }
        file.repetitions = Some(2);
        file.parameters
            .insert("batch_timeout".to_owned(), ValueList(timeouts));
        file.node.bin = Some(path.clone());
        file.node.source = Some(Vary::flags(recipe, &source.varied()));
        let spec = file.resolve(EngineKind::Simulated, seed).unwrap();
        table.vary = source.anchors(&spec.first_run().unwrap().values());
        let node = KeptNode::new(
            Build {
                source: Some(table),
                ..Build::default()
            },
            Some(source),
        );
        Project {
            folder,
            spec,
            node,
            has_timer,
        }
    }

    /// Gives the sweep the engine Maelstrom, whose runs the cluster answers like any other.
    pub fn under_maelstrom(mut self) -> Project {
        self.spec.engine = EngineKind::Maelstrom;
        self
    }

    /// Gives the node a build that fails for this timeout, as a static assertion would.
    pub fn refusing(mut self, ms: u64) -> Project {
        let command = format!("! grep -qx 'FLUSH_MS = {ms}' node.py && cp node.py node");
        let bin = self.folder.path().join("node");
        let recipe = Recipe {
            path: self.folder.path(),
            command: Some(&command),
            bin: Some(&bin),
        };
        self.node = self.node_with_timer(recipe);
        self
    }

    /// Runs `sweep --answer-only`.
    pub fn find_answer(&self, folder: &Path, cluster: &Cluster) -> anyhow::Result<()> {
        cluster.serve(|stop| {
            let options = Options {
                stop,
                ..self.options(folder)
            };
            let planning = PlanningOptions {
                may_choose_timeouts: true,
                may_choose_runs: true,
                may_choose_topology: true,
                answer_only: true,
                wants_search: false,
            };
            let stored = Snapshot::read(&options.directory)?;
            let request = waves::request(&stored, &self.spec, LIMITS.to_vec(), planning, &options)?;
            waves::run(stored, &request, &options, &mut ()).map(drop)
        })
    }

    /// Replaces the code below the timer.
    pub fn edit(&mut self, code: &str) {
        let path = self.folder.path().join("node.py");
        program(
            &path,
            &format!("#!/usr/bin/env python3\nFLUSH_MS = 120\n{code}"),
        );
        let recipe = Recipe {
            path: &path,
            command: None,
            bin: None,
        };
        self.node = self.node_with_timer(recipe);
    }

    fn node_with_timer(&self, recipe: Recipe<'_>) -> KeptNode {
        let mut source = Source::open(
            recipe,
            WantedNode::default(),
            BuildProfile::Release,
            Trust::Trusted,
            true,
        )
        .unwrap();
        source.select(&["FLUSH_MS".parse().unwrap()], &[]).unwrap();
        let table = SourceTable {
            vary: source.anchors(&self.spec.first_run().unwrap().values()),
            ..SourceTable::default()
        };
        KeptNode::new(
            Build {
                source: Some(table),
                ..Build::default()
            },
            Some(source),
        )
    }

    pub fn run(&self, command: Command, folder: &Path, existing: Existing, cluster: &Cluster) {
        cluster.serve(|stop| {
            let options = Options {
                existing,
                stop,
                ..self.options(folder)
            };
            match command {
                Command::Sweep => self.sweep(&options, &mut Strict),
                Command::Tune => self.tune(None, &options),
                Command::Confirm => confirm(&options),
            }
        });
    }

    pub fn narrated_sweep(
        &self,
        folder: &Path,
        cluster: &Cluster,
        narrator: &mut dyn waves::Narrator,
    ) {
        cluster.serve(|stop| {
            self.sweep(
                &Options {
                    stop,
                    ..self.options(folder)
                },
                narrator,
            )
        });
    }

    /// Runs `tune --spec`, which starts from the runs of `given`.
    pub fn tune_from(&self, given: &StoredSweep, folder: &Path, cluster: &Cluster) {
        cluster.serve(|stop| {
            self.tune(
                Some(given),
                &Options {
                    stop,
                    ..self.options(folder)
                },
            )
        });
    }

    pub fn options(&self, folder: &Path) -> Options {
        let mut options = Options::new(folder).unwrap();
        options.programs.bench_cli = called().into();
        options.programs.maelstrom = Some(fixtures().join("simulating-maelstrom"));
        Options {
            jobs: NonZeroUsize::new(1),
            preflight: false,
            kept_node: self.node.clone(),
            ..options
        }
    }

    fn sweep(&self, options: &Options, narrator: &mut dyn waves::Narrator) {
        let planning = PlanningOptions {
            may_choose_timeouts: true,
            may_choose_runs: true,
            may_choose_topology: true,
            answer_only: false,
            wants_search: false,
        };
        let stored = Snapshot::read(&options.directory).unwrap();
        let request =
            waves::request(&stored, &self.spec, LIMITS.to_vec(), planning, options).unwrap();

        waves::run(stored, &request, options, narrator).unwrap();
    }

    fn tune(&self, given: Option<&StoredSweep>, options: &Options) {
        let spec = TuneSpec {
            sweep: self.spec.clone(),
            limits: LIMITS[0].clone(),
            minimize: Metric::MsgsPerOp,
            budget: None,
        };
        let stored = Snapshot::read(&options.directory).unwrap();
        let (searches, stored) = tune::run_each(stored, &spec, given, options, &mut ()).unwrap();
        if !searches.searched.stopped {
            waves::adopt(stored, &searches, &spec, options).unwrap();
        }
    }
}

/// Fails the test on a failed build, which a sweep only warns of.
pub struct Strict;

impl Observer for Strict {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        if let Event::Warned(warning) = event {
            assert!(!warning.contains("does not build"), "{warning}");
        }
        Ok(())
    }
}

impl waves::Narrator for Strict {}

/// Repeats the recommended configurations in the subfolder `confirm`.
fn confirm(options: &Options) {
    let root = options.directory.clone();
    let (session, _) = bench_sweep::store::Session::begin(Snapshot::read(&root).unwrap()).unwrap();
    let recorded = StoredSweep::read(&options.directory).unwrap();
    let (runs, _) = recorded.runs();
    let conclusions = conclude(&runs, View::new(&*LIMITS));
    let chosen = confirm::recommended(&recorded, &conclusions).unwrap();
    let wanted: Vec<&RunSpec> = chosen.iter().map(|(_, runs)| &runs[0].run).collect();
    let spec = SweepSpec {
        seed: 77,
        ..confirm::sweep_of(&recorded, &wanted).unwrap()
    };
    let options = Options {
        directory: options.directory.join(confirm::CONFIRM_FOLDER),
        ..options.clone()
    };
    sweep::run(&spec, &options, &mut ()).unwrap();
    let (stored, output) = (
        Snapshot::read(&root).unwrap(),
        Snapshot::read(&options.directory).unwrap(),
    );
    let stored = confirm::keep_failures(stored, &output).unwrap();
    session.save(stored).unwrap();
}
