//! Tests nodes for [Maelstrom](https://github.com/jepsen-io/maelstrom), finds the run that breaks them, and
//! measures what their parameters cost.
//!
//! A node is any program that speaks Maelstrom's protocol. It runs in simulated time, in real time, or under
//! Maelstrom itself. In simulated time, a small test takes about a second, and its seed repeats it exactly.
//!
//! | question | commands | in a Rust project's own tests |
//! |---|---|---|
//! | Is the node correct, and if not, why? | `test`, `check` | [`test_node`] |
//! | Is there any run that breaks it? | `soak` | [`search_node`] |
//! | Which parameter values are best? | `sweep`, `tune`, `compare`, `plot` | [`campaign::sweep::run`] |
//!
//! # A test
//!
//! ```text
//! flags ─► runner::Spec ─► runner::run ─► TestedRun ─► explanation, run.html, exit status
//!                             │
//!                             └─ nodes ◄─► harness: network, clients, faults, history, checker
//! ```
//!
//! [`cli::run`] gives the arguments of `bench-cli test` to [`cli::test::main`]. That file is the whole way to
//! a verdict, from top to bottom. [`runner::run`] executes a run: it starts the nodes, and a loop hands each
//! message to its receiver when it is due. The [`harness`] decides which messages, operations and faults
//! there are.
//!
//! # A sweep
//!
//! ```text
//! flags, sweep.toml ─► SweepSpec ─► RunSpec … ─► scheduler ─► Engine ─► Outcome ─► RunRecord ─► sweep.csv
//!           kept in the folder │                                                   │
//!                              └─ resume, confirm and tune                         └─► Series ─► fits,
//!                                 compare and derive specs                             advice, plots, report
//! ```
//!
//! A [`SweepSpec`](spec::SweepSpec) describes a sweep once: engine, node, the values of each parameter,
//! repetitions, seed. It expands to a [`RunSpec`](spec::RunSpec) for each run. [`campaign::sweep::run`] hands
//! those to an [`Engine`](engine::Engine) and writes a [`RunRecord`](record::RunRecord) to disk as soon as a
//! run has ended. Everything else reads records: [`analysis`] fits and compares them, [`plot`] and [`report`]
//! show them.
//!
//! A program of your own can sweep, too. It needs two lines in its `Cargo.toml`:
//!
//! ```toml
//! bench-cli = { path = "…/bench-cli" }
//! node = { package = "glomers-node", path = "…/node" }
//! ```
//!
//! ```
//! use std::time::Duration;
//!
//! use bench_cli::analysis::{Fit, Series};
//! use bench_cli::campaign::sweep::{self, Options};
//! use bench_cli::record::Quantile;
//! use bench_cli::spec::{EngineKind, SweepSpec};
//! use node::StrategyKind;
//!
//! # fn main() -> anyhow::Result<()> {
//! let folder = tempfile::tempdir()?;
//! let timeouts = [400, 600, 800].map(Duration::from_millis);
//! let spec = SweepSpec::bundled(EngineKind::Simulated, &[StrategyKind::Hub], &timeouts);
//! let ended = sweep::run(&spec, &Options::new(folder.path())?, &mut ())?;
//! let line = Fit::of(&Series::group(&ended.records)[0], Quantile::Max)?.line;
//! // The slowest value waits for the hub's next flush, and takes two hops of 100 ms at most.
//! assert!((0.9..1.1).contains(&line.slope) && (50.0..200.0).contains(&line.intercept));
//! # Ok(())
//! # }
//! ```
//!
//! # The modules, from the top down
//!
//! | module | what it is |
//! |---|---|
//! | [`cli`] | flags to specs, one module for each command; what is printed; exit statuses |
//! | [`campaign`] | work that takes many runs: sweep, merge, tune, confirm, parity, soak |
//! | [`preflight`] | the checks before a sweep, and of `doctor` |
//! | [`report`] | pages, tables, recommendations and explanations |
//! | [`plot`] | plots |
//! | [`analysis`] | series, fits, recommendations, comparisons |
//! | [`model`] | models of messages and latency |
//! | [`engine`] | executes a run: as a child process (real Maelstrom or the runner), or simulated |
//! | [`runner`] | `bench-cli test`: the harness driven by real processes, in simulated or real time |
//! | [`supervise`] | starts and ends processes, and those that outlived their run |
//! | [`record`] | the measurements of a run; reading `results.edn`; the CSV |
//! | [`spec`] | descriptions: sweep, run, settings, templates, names |
//! | [`harness`] | a run as Maelstrom conducts it: network, clients, faults, history, checker; no I/O, no clock |
//! | [`stats`] | least squares, intervals, tests, quantiles |
//! | [`json`] | JSON by the rules of Maelstrom's reader |
//! | [`edn`] | one value, one reader, one writer |
//! | `text`, `markup`, `wrap` | text files in any encoding, text in XML and HTML, line breaks |
//! | `logging`, `terminal` | `RUST_LOG`, all printing |
//!
//! # Rules, which `tests/it/tidy` checks
//!
//! - Modules import downwards only, and without circles. Only `harness::workload` is imported from below, for
//!   the names of workloads.
//! - Each type has a name of its own.
//! - `harness` knows no process and no wall clock; `runner` and `engine` know no CSV, plot or analysis;
//!   `stats` imports no other module.
//! - Nothing below `cli` knows clap, or prints.
//! - No name of an engine, strategy or fault is compared as text outside parsing and printing.
//!
//! # Words
//!
//! - A *setting* is an option of a run, such as the latency. Each is defined once, in [`spec::setting`].
//! - A *parameter* is whatever a sweep varies: a setting, the batch timeout, or a value for the user's node.
//! - A *configuration* has one value for each parameter. Its runs differ only in their seeds.
//! - A *series* is the configurations that differ only in the parameter on the horizontal axis.

pub mod cli;
mod compat;
mod logging;

pub use cli::soak::search_node;
pub use cli::test::{NodeFailure, test_node};
#[doc(hidden)]
pub use compat::*;
