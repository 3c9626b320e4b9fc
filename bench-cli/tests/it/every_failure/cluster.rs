//! The stand-in for an engine and its nodes. It computes a run's figures, and lets one chosen run fail or be the last.

use std::cell::RefCell;
use std::fs;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use bench_data::examples::{example, with_bytes};
use bench_data::record::{Details, RunOutcome, StableLatencies, Status};
use bench_data::spec::RunSpec;
use bench_evidence::causes::{Causes, Defect, Explanation};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::routes::{Cost, MessageUses, Routes, Slowest};
use bench_harness::settings::Topology;
use bench_sweep::engine::{EngineResult, RunRequest, stand_in};
use bench_sweep::supervise::stop::{Stop, StopSignal};
use tokio::sync::watch;

/// The reason of the failed run, which no other sentence has.
pub const LOSS: &str = "value 4711 never reached n3";

/// What tells the configurations of all sweeps here apart. The length of a run does not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Configuration {
    pub timeout_ms: Option<u64>,
    pub has_batcher: bool,
    pub is_on_tree: bool,
    pub has_partitions: bool,
}

impl Configuration {
    pub fn of(run: &RunSpec) -> Configuration {
        Configuration {
            timeout_ms: run.batch_timeout_ms(),
            has_batcher: run.has_batcher(),
            is_on_tree: run.settings.topology == Topology::Tree4,
            has_partitions: !run.settings.nemesis.faults.is_empty(),
        }
    }
}

/// What happens at the run with this index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mishap {
    None,
    /// The run loses values, and no other does.
    LosesOnce(usize),
    /// The run loses values, and so does each later one of its configuration.
    LosesAgain(usize),
    /// The run shows a bug that no timeout explains, and only a run with the same seed does so again.
    Breaks(usize, Bug),
    /// The user presses Ctrl-C as the run ends.
    Stops(usize),
    /// Maelstrom does not start, in this run or any later one.
    NoStart(usize),
    /// The machine is overloaded during this run, whose figures therefore miss every limit.
    Late(usize),
    /// Every run with partitions loses values.
    NeverResends,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    Crash,
    Hang,
    WrongRead,
}

impl Bug {
    fn result(self) -> EngineResult {
        let (status, defect) = match self {
            Bug::Crash => (Status::Crashed, Some(Defect::Crashes)),
            Bug::Hang => (Status::Invalid, Some(Defect::Hangs)),
            Bug::WrongRead => (Status::Invalid, None),
        };
        let cause = defect.map(|defect| Explanation {
            defect,
            percent: 0,
            text: LOSS.to_owned(),
        });
        EngineResult::from(RunOutcome::failed(status, LOSS))
            .with_causes(Causes(Vec::from_iter(cause)))
    }
}

impl Mishap {
    pub fn index(self) -> Option<usize> {
        match self {
            Mishap::None | Mishap::NeverResends => None,
            Mishap::LosesOnce(index)
            | Mishap::LosesAgain(index)
            | Mishap::Breaks(index, _)
            | Mishap::Stops(index)
            | Mishap::NoStart(index)
            | Mishap::Late(index) => Some(index),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub struct Node {
    /// Whether values travel along the suggested topology, which makes the sweep forecast `tree4`.
    pub follows_topology: bool,
    /// A factor on its messages.
    pub waste: f64,
}

/// The runs so far.
#[derive(Debug, Default)]
pub struct History {
    pub runs: Vec<RunRequest>,
    pub failed: Option<RunRequest>,
}

pub struct Cluster {
    node: Node,
    mishap: Mishap,
    pub history: Rc<RefCell<History>>,
}

impl Cluster {
    pub fn new(node: Node, mishap: Mishap) -> Cluster {
        Cluster {
            node,
            mishap,
            history: Rc::default(),
        }
    }

    /// Returns whether the configuration that has failed got another run after that.
    pub fn has_tried_again(&self) -> bool {
        let History { runs, failed } = &*self.history.borrow();
        let Some(failed) = failed else { return false };
        let mut later = runs
            .iter()
            .skip_while(|run| run.directory != failed.directory)
            .skip(1);
        later.any(|run| has_same_fate(&failed.run, &run.run))
    }

    /// Answers the runs of `command`. Their indices continue those of the command before.
    pub fn serve<T>(&self, command: impl FnOnce(StopSignal) -> T) -> T {
        let (stop, signal) = watch::channel(Stop::No);
        let Cluster { node, mishap, .. } = *self;
        let history = Rc::clone(&self.history);
        let run = move |request: &RunRequest| {
            let mut history = history.borrow_mut();
            let index = history.runs.len();
            history.runs.push(request.clone());
            assert_no_row_links_to(&request.directory);
            fs::write(request.directory.join("log.txt"), "").unwrap();
            if mishap == Mishap::Stops(index) {
                stop.send_replace(Stop::Soon);
            }
            match mishap {
                Mishap::NoStart(first)
                    if index >= first && request.run.engine == EngineKind::Maelstrom =>
                {
                    return RunOutcome::failed(Status::RunnerFailed, "Java did not start").into();
                }
                Mishap::Breaks(broken, bug)
                    if index == broken || history.repeats_failed(&request.run) =>
                {
                    history.failed.get_or_insert_with(|| request.clone());
                    return bug.result();
                }
                Mishap::Late(late) if index == late => return overloaded(),
                _ => {}
            }
            if !history.loses(mishap, index, &request.run) {
                return measure(node, &request.run);
            }
            history.failed.get_or_insert_with(|| request.clone());
            RunOutcome::failed(Status::LostValues, LOSS).into()
        };
        stand_in::with(run, || command(StopSignal::new(signal)))
    }
}

impl History {
    /// Returns whether `run` has the seed and the operations of the failed run.
    fn repeats_failed(&self, run: &RunSpec) -> bool {
        self.failed.as_ref().is_some_and(|failed| {
            run.seed.is_some()
                && run.seed == failed.run.seed
                && run.settings.rate == failed.run.settings.rate
        })
    }

    fn loses(&self, mishap: Mishap, index: usize, run: &RunSpec) -> bool {
        match (mishap, &self.failed) {
            (Mishap::LosesOnce(first) | Mishap::LosesAgain(first), None) => index == first,
            (Mishap::LosesAgain(_), Some(failed)) => has_same_fate(&failed.run, run),
            (Mishap::NeverResends, _) => Configuration::of(run).has_partitions,
            _ => false,
        }
    }
}

/// A design that loses values in partitions does so at any timeout.
fn has_same_fate(failed: &RunSpec, run: &RunSpec) -> bool {
    Configuration::of(failed) == Configuration::of(run)
        || Configuration::of(failed).has_partitions && failed.differs_only_in_timeout(run)
}

/// Returns a correct run. Each hop takes 50 ms on the network, and half a timeout in a node.
fn measure(node: Node, run: &RunSpec) -> EngineResult {
    let hops: u32 = if run.settings.topology == Topology::Tree4 {
        3
    } else {
        4
    };
    let timeout_ms = run.batch_timeout_ms().unwrap_or(0);
    let cost = Cost {
        hops,
        waited_ms: u64::from(hops) * timeout_ms / 2,
        network_ms: u64::from(hops) * 50,
    };
    let median_ms = cost.waited_ms + cost.network_ms + u64::from(run.repetition % 3);
    let median = Duration::from_millis(median_ms);
    let max = median * 3 / 2;
    let mut metrics = example(0, 1).metrics_mut().clone();
    metrics.msgs_per_op = Some(node.waste * 1500.0 / (timeout_ms + 30) as f64);
    metrics.operations = Some((run.settings.rate * run.settings.time_limit.as_secs_f64()) as u64);
    metrics.stable = Some(StableLatencies {
        p0: Some(Duration::ZERO),
        p50: Some(median),
        p95: Some(max),
        p99: Some(max),
        max: Some(max),
    });
    let nodes = (0..=hops).map(|index| format!("n{index}")).collect();
    let routes = Routes {
        median: cost,
        first_wait_ms: None,
        last_wait_ms: 0,
        slowest: Slowest {
            value: 1,
            nodes,
            cost,
        },
        messages: MessageUses {
            new: 1,
            ..MessageUses::default()
        },
    };
    let routes = node.follows_topology.then_some(Ok(routes));
    EngineResult {
        load: with_bytes(0, 1, 100.0).measured.load,
        // It has no percentiles, which would take a quarter of the time to write and read.
        details: Details {
            routes: routes.map(Box::new),
            ..Details::default()
        },
        ..RunOutcome::of(metrics, Duration::MAX, || None).into()
    }
}

/// Returns a correct run that was two seconds late, and made a tenth of its operations.
fn overloaded() -> EngineResult {
    let slow = Duration::from_secs(4);
    let mut metrics = example(0, 1).metrics_mut().clone();
    metrics.operations = Some(188);
    metrics.msgs_per_op = Some(33.0);
    metrics.stable = Some(StableLatencies {
        p0: Some(Duration::ZERO),
        p50: Some(slow),
        p95: Some(slow),
        p99: Some(slow),
        max: Some(slow),
    });
    EngineResult {
        timer_p99: Some(Duration::from_secs(2)),
        ..RunOutcome::of(metrics, Duration::MAX, || None).into()
    }
}

/// A run empties its directory, so the report's links to an earlier attempt would lead nowhere.
fn assert_no_row_links_to(directory: &Path) {
    let rows = fs::read_to_string(directory.join("../../sweep.csv")).unwrap_or_default();
    let log = format!(",runs/{}/log.txt", directory.file_name().unwrap().display());
    assert!(!rows.contains(&log), "{log}: {rows}");
}
