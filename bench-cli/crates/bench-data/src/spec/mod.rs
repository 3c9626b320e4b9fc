//! The specification of a sweep: a [`SweepSpec`] expands to one [`RunSpec`] per run.
//!
//! | module | contents |
//! |---|---|
//! | [`sweep`] | a sweep: engine, node, grid of parameters, repetitions, seed, limits |
//! | [`run`], [`shard`] | a single run; the subset of runs for one of several machines |
//! | `backend` | the mechanism that an engine uses for a node |
//! | `sample`, `seed` | a space-filling subset of a grid; the seed of a run |
//! | [`mod@file`] | the keys of `sweep.toml`, and their defaults |
//! | `description` | how flags are laid over `--spec`; the build command |
//! | `compatibility` | whether two specs describe one sweep |
//! | `defaults` | what a stored sweep supplies to the command that resumes it |
//! | [`parameter`] | the built-in and user-defined parameters that a sweep varies |
//! | [`template`] | node arguments with placeholders for parameters |
//! | [`limits`] | upper limits on a run's metrics |
//! | [`names`] | unique names for runs, series and directories |
//! | [`command`] | a sweep as a command line |
//!
//! Settings, values and the syntax of lists are defined in [`bench_evidence::options`].

pub use self::fit_range::FitRange;
pub mod backend;
pub mod command;
pub mod compatibility;
pub mod defaults;
pub mod description;
pub mod file;
mod fit_range;
pub mod limits;
pub mod names;
pub mod parameter;
pub mod run;
pub mod sample;
mod seed;
pub mod shard;
pub mod sweep;
pub use bench_evidence::options::template;
pub mod clock_dates;
pub mod test_command;

pub use bench_evidence::options::node::Node;
pub use limits::Limits;
pub use names::Names;
pub use parameter::Parameter;
pub use run::RunSpec;
pub use sweep::{Grid, SweepSpec};

/// The maximum number of runs in a sweep. A larger sweep is probably a typo, and would not fit in memory.
pub const MAX_RUNS: usize = bench_evidence::options::size_limits::MAX_RUNS as usize;
