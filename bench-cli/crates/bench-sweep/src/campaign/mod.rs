//! Operations that consist of many runs. Independent of the command line and the terminal.
//!
//! | module | what it does |
//! |---|---|
//! | [`sweep`] | executes every run of a [`SweepSpec`](bench_data::spec::SweepSpec), and saves the records |
//! | [`waves`] | makes the runs that the planner asks for, from a plain grid to a search, and stores the patch |
//! | [`tune`] | races configurations until the best within limits is known, and checks it |
//! | [`confirm`] | runs the configurations that a sweep recommends again |
//! | [`parity`] | compares an engine with recorded runs, or with another engine |
//! | `import` | turns stored runs into a sweep |
//! | [`merge`] | merges the shards of a sweep |
//! | [`slurm`] | executes the shards of a sweep on a Slurm cluster |
//! | [`bundled_soak`] | searches random simulated runs for failures of the bundled node |

pub mod bundled_soak;
pub mod confirm;
pub mod import;
pub mod merge;
pub mod parity;
pub mod slurm;
pub mod sweep;
pub mod tune;
pub mod waves;
