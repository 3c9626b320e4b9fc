//! Sweeps one node of the family, with and without shortcuts.

use std::cell::RefCell;
use std::collections::HashMap;
use std::fs;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use bench_analysis::gate::{self};
use bench_analysis::plan::PlanningOptions;
use bench_analysis::{Conclusions, SweepRuns, View, conclude};
use bench_data::record::{Measured, RunRecord};
use bench_data::spec::file::SpecFile;
use bench_data::spec::{Limits, RunSpec};
use bench_evidence::measure::budget;
use bench_evidence::options::value_list::ValueList;
use bench_evidence::store::PLAN_FILE;
use bench_report::formats::terminal::short;
use bench_sweep::campaign::sweep::{self, CSV_FILE, Options, StoredSweep};
use bench_sweep::campaign::waves;
use bench_sweep::engine::{EngineResult, RunRequest, stand_in};
use bench_sweep::store::Snapshot;
use bench_sweep::store::gated_sweep;
use tempfile::TempDir;
use test_family::{Design, Files, Recording, Timers};

use crate::every_failure::commands::{Project, Strict};

/// The settings and the limits of a sweep.
#[derive(Clone, PartialEq)]
pub struct Size {
    pub settings: &'static [(&'static str, &'static str)],
    pub timeouts: &'static str,
    pub limits: Limits,
}

type Key = (RunSpec, Files);

/// Makes runs of one design. The sweeps share most of their runs, so each is made once.
#[derive(Clone)]
struct Engine {
    design: Design,
    whole: Duration,
    results: Rc<RefCell<HashMap<Key, EngineResult>>>,
}

pub struct Subject {
    project: Rc<Project>,
    engine: Engine,
    pub limits: Limits,
}

pub struct Swept {
    _folder: TempDir,
    stored: StoredSweep,
    pub runs: SweepRuns,
    limits: [Limits; 1],
}

impl Engine {
    fn result(&self, run: &RunSpec, files: Files) -> EngineResult {
        let key = (
            RunSpec {
                seed: run.seed,
                ..run.identity()
            },
            files.clone(),
        );
        self.results
            .borrow_mut()
            .entry(key)
            .or_insert_with(|| self.simulate(run, files))
            .clone()
    }

    fn simulate(&self, run: &RunSpec, files: Files) -> EngineResult {
        let timers = if run.has_batcher() {
            Timers {
                own: run
                    .parameters
                    .first()
                    .and_then(|(_, value)| value.as_duration()),
                batcher: run.batch_timeout,
            }
        } else {
            Timers {
                own: run.batch_timeout,
                batcher: None,
            }
        };
        let Recording {
            history,
            journal,
            counts,
            message_count,
        } = test_family::run(
            self.design,
            timers,
            &run.settings,
            self.whole,
            run.seed.unwrap(),
            files,
        );
        stand_in::measure(
            &run.settings,
            run.batch_timeout,
            history,
            &journal,
            counts,
            message_count,
        )
    }

    fn serve(&self, request: &RunRequest) -> EngineResult {
        let read = |file| fs::read_to_string(request.directory.join(file)).ok();
        let budget = read(budget::FILE).map(|messages| messages.parse().unwrap());
        self.result(
            &request.run,
            Files {
                budget,
                plan: read(PLAN_FILE),
            },
        )
    }
}

thread_local! {
    /// Designs differ only in their engine, and opening a source starts Python.
    static PROJECTS: RefCell<Vec<(ProjectKey, Rc<Project>)>> = RefCell::default();
}

#[derive(Clone, PartialEq)]
struct ProjectKey {
    size: Size,
    has_timer: bool,
    seed: u64,
}

impl ProjectKey {
    fn project(self) -> Rc<Project> {
        PROJECTS.with_borrow_mut(|projects| {
            if let Some((_, project)) = projects.iter().find(|(key, _)| *key == self) {
                return Rc::clone(project);
            }
            let project = Rc::new(self.clone().new_project());
            projects.push((self, Rc::clone(&project)));
            project
        })
    }

    fn new_project(self) -> Project {
        let ProjectKey {
            size,
            has_timer,
            seed,
        } = self;
        let mut file = SpecFile {
            limits: vec![size.limits.clone()],
            ..SpecFile::default()
        };
        file.parameters.extend(
            size.settings
                .iter()
                .map(|&(name, value)| (name.to_owned(), ValueList(value.to_owned()))),
        );
        Project::with(file, has_timer.then_some(size.timeouts), seed)
    }
}

impl Subject {
    pub fn new(design: Design, size: &Size, seed: u64) -> Subject {
        let project = ProjectKey {
            size: size.clone(),
            has_timer: design.has_timer(),
            seed,
        }
        .project();
        let whole = project.spec.first_run().unwrap().settings.time_limit;
        Subject {
            project,
            engine: Engine {
                design,
                whole,
                results: Rc::default(),
            },
            limits: size.limits.clone(),
        }
    }

    /// Makes `run` without any shortcut.
    pub fn whole_run(&self, run: RunSpec) -> RunRecord {
        let outcome = self.engine.result(&run, Files::default()).outcome;
        let measured = Measured {
            status: outcome.status(),
            figures: outcome.metrics().cloned(),
            ..Measured::default()
        };
        RunRecord { run, measured }
    }

    /// Makes the listed runs, without the planner.
    pub fn plain_sweep(&self) -> Swept {
        self.in_new_folder(|options| sweep::run(&self.project.spec, options, &mut Strict).unwrap())
    }

    pub fn planned_sweep(&self, planning: PlanningOptions) -> Swept {
        self.in_new_folder(|options| {
            let stored = Snapshot::read(&options.directory).unwrap();
            let mut request = waves::request(
                &stored,
                &self.project.spec,
                vec![self.limits.clone()],
                planning,
                options,
            )
            .unwrap();
            request.ends_at_failure = true;
            waves::run(stored, &request, options, &mut Strict)
                .unwrap()
                .0
                .ended
                .sweep
        })
    }

    fn in_new_folder(&self, command: impl FnOnce(&Options) -> sweep::SweepResult) -> Swept {
        let folder = crate::common::folder_in_memory();
        let engine = self.engine.clone();
        let ended = stand_in::with(
            move |request| engine.serve(request),
            || command(&self.project.options(folder.path())),
        );
        let csv = folder.path().join(CSV_FILE);
        let stored = StoredSweep {
            folder: Snapshot::read(folder.path()).unwrap().into(),
            csv,
            records: ended.records,
            spec: Some(ended.spec),
            torn_line: None,
            unread_latencies: 0,
        };
        Swept {
            runs: stored.runs().0,
            stored,
            limits: [self.limits.clone()],
            _folder: folder,
        }
    }
}

impl Swept {
    pub fn conclusions(&self) -> Conclusions<'_> {
        conclude(&self.runs, View::new(&self.limits))
    }

    pub fn has_failed_challenge(&self) -> bool {
        self.conclusions()
            .answers()
            .iter()
            .any(|answer| answer.outcome.name() == "failed")
    }

    pub fn last_screen(&self) -> String {
        short::render(&self.conclusions(), Path::new("out"), 10_000)
    }

    /// Returns the exit status of `--fail-if condition`.
    pub fn exit_status(&self, condition: &str) -> u8 {
        let gated = gated_sweep("out", &self.stored, &self.runs);
        let conclusions = self.conclusions();
        let gate = gate::conditions(&gated, &[condition.parse().unwrap()], &conclusions);
        gate::exit_status(gate::Task::Check(&gate), &conclusions)
    }
}
