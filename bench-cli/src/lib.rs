//! Runs a [Maelstrom](https://github.com/jepsen-io/maelstrom) node for a grid of batch timeouts, writes its
//! messages per operation and its latencies to a CSV file, and plots a linear fit of latency against timeout.
//!
//! ```sh
//! bench-cli sweep --batch-timeout 400,600,800 --name grid
//! bench-cli plot results/grid -o fit.png
//! ```
//!
//! A node is any program that speaks Maelstrom's protocol. It runs in simulated time, in real time, or under
//! Maelstrom itself. In simulated time, a small test takes about a second, and its seed repeats it exactly.
//!
//! | question | commands | library |
//! |---|---|---|
//! | What does a batch timeout cost, and which is best? | `sweep`, `plot`, `compare`, `tune` | [`sweep`] |
//! | Is the node correct, and if not, why? | `test`, `check` | [`test_node`] |
//! | Is there any run that breaks it? | `soak` | [`search_node`] |
//!
//! A project that only tests its node should depend on `bench-test`, which has the last two functions and
//! builds a fraction of the dependencies.
//!
//! # The crates
//!
//! Each crate imports only those above it, and none of those for sweeps imports `bench_test`.
//!
//! | crate | job |
//! |---|---|
//! | `simtime` | runs an unmodified program under a simulated clock; the only unsafe code |
//! | [`bench_harness`] | a run as Maelstrom conducts it: network, clients, nemesis, checkers; no I/O, no clock |
//! | [`bench_evidence`] | what a run was asked to do, and what it has shown: settings, stored runs, judgements, explanations |
//! | [`bench_runner`] | one run of real programs: processes and the event loop |
//! | [`bench_source`] | builds a user's node for each value of its constants, and computes the edits for a patch |
//! | [`bench_test`] | tests one node: the loops of `test` and `soak` |
//! | `bench_in_process` | a cluster of the bundled node, simulated without processes |
//! | [`bench_data`] | describes the runs of a sweep: specs, records, statistics |
//! | [`bench_analysis`] | judges them: fits, verdicts, the next step of a search, gates |
//! | [`bench_sweep`] | makes them: the sweep's folder, backends, tuning, shards |
//! | [`bench_report`] | plots and reports of sweeps; it does not import `bench_sweep` |
//! | this crate | the command line ([`cli`]), and the library |
//!
//! # Glossary
//!
//! - A *run* is one execution of a cluster under a workload. Its *history* lists the clients' operations.
//! - A *fault* is injected by the *nemesis*: a partition, a kill or a pause.
//! - An *anomaly* is a violation that a checker finds in a history. A *counterexample* proves it.
//! - The *harness* decides what happens in a run. The *runner* connects it to node processes.
//! - An *engine* is the user's choice of what executes a sweep's runs. With the node, it resolves to a *backend*.
//! - A *trial* is a run that a search has drawn.
//! - A *setting* is an option of a run, such as the latency.
//! - A *parameter* is whatever a sweep varies: a setting, the batch timeout, or a value for the user's node.
//! - A *configuration* has one value for each parameter. Its runs differ only in their seeds.
//! - A *series* is the configurations that differ only in the parameter on the horizontal axis.
//! - A *design* is a way to broadcast: a node's code apart from its timeout, or that code behind the batcher.
//! - A *variant* of a node is what a forecast measures: the node behind a batcher, on the topology `tree4`, or both.
//! - A *version* is the sweep of one state of a node's code. An edit starts a new version, and the previous one is kept.
//! - A *short run* has a few seconds of operations. It guides what to measure, but is never recorded as a row
//!   or counted as a pass.
//! - A *wave* is the runs that the planner chooses together, since none depends on another's result.
//! - A *launch group* is the runs of a wave that the scheduler starts at the same time.

#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]
#![warn(missing_docs)]

pub mod cli;
mod logging;

pub use bench_test::{NodeFailure, search_node, test_node};

/// Sweeps from a program of your own.
///
/// ```text
/// SweepSpec ─► runs ─► backend ─► RunRecord ─► sweep.csv
///                                     └─► Series ─► Fit
/// ```
///
/// [`run`](sweep::run) writes each record to disk as soon as its run has ended. A program that sweeps node
/// processes must first call [`cli::run_as_child`].
///
/// ```
/// use std::time::Duration;
///
/// use bench_cli::sweep::{self, EngineKind, Fit, Options, Quantile, Series, StrategyKind, SweepSpec};
///
/// # fn main() -> anyhow::Result<()> {
/// let folder = tempfile::tempdir()?;
/// let timeouts = [400, 600, 800].map(Duration::from_millis);
/// let spec = SweepSpec::bundled(EngineKind::Simulated, &[StrategyKind::Hub], &timeouts);
/// let result = sweep::run(&spec, &Options::new(folder.path())?, &mut ())?;
/// let line = Fit::of(&Series::group(&result.records)[0], Quantile::Max)?.line;
/// // The slowest value waits for the hub's next flush, and takes two hops of 100 ms at most.
/// assert!((0.9..1.1).contains(&line.slope) && (50.0..200.0).contains(&line.intercept));
/// # Ok(())
/// # }
/// ```
pub mod sweep {
    pub use bench_analysis::{Fit, Series};
    pub use bench_data::record::{Quantile, RunRecord};
    pub use bench_data::spec::{Node, SweepSpec};
    pub use bench_evidence::options::engine::EngineKind;
    pub use bench_sweep::campaign::sweep::{Event, Observer, Options, SweepResult, run};
    pub use bench_sweep::engine::programs::Programs;
    pub use node::StrategyKind;
}
