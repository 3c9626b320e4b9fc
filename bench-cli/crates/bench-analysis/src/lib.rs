//! Judges the runs of a sweep: fits, verdicts, the next step of a search, and gates.
//!
//! This crate is internal to bench-cli, and has no stable interface.
//!
//! Nothing here starts a run or reads a sweep's folder. Start with [`conclude`]: the [`SweepRuns`] go in, and [`Conclusions`] come out.
//! Each module imports only those above it:
//!
//! | module | what it answers |
//! |---|---|
//! | [`conditions`], [`names`] | which models, limits and published results apply to runs, and how a run is described |
//! | [`series`] | which runs belong together: one series for each strategy or node and combination of settings |
//! | [`fit`], [`rounding`], [`caveat`], [`round_trips`] | how latency grows with the batch timeout, where that line holds, and which digits are printed |
//! | [`breakdown`] | where that latency comes from |
//! | [`effects`], [`pareto`] | which parameters matter, and which configurations no other beats |
//! | [`runs`] | why each attempt was made, and what is stored about it |
//! | [`lateness`], [`service`] | what a busy machine explains, and whether clients are served as well as by the code as it is written |
//! | [`proof`] | which attempts have failed, what is to blame, and whether the node is correct with a configuration |
//! | [`passing`], [`advice`], [`check`] | whether a configuration passes: by its runs, by a prediction interval, or by fresh runs |
//! | `curve`, [`cut_off`], [`short_grid`], [`crossing`] | the rows and lines of a series, whether its runs or timeouts are too short, and where a line meets a limit |
//! | [`bend`], [`slope_doubt`], [`warning`] | why a slope cannot be quoted, and what else makes results unreliable |
//! | `decision` | which configuration is best within one set of limits |
//! | [`plan`] | which runs come next |
//! | [`conclusions`] | the result that every command shows |
//! | [`compare`], [`parity`], [`threshold`] | which differences between sweeps or engines are significant |
//! | [`gate`] | whether a sweep passes in CI |

#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

pub mod advice;
pub mod bend;
pub mod breakdown;
pub mod cause;
pub mod caveat;
pub mod check;
pub mod compare;
pub mod conclusions;
pub mod conditions;
mod coverage;
pub mod crossing;
mod curve;
pub mod cut_off;
mod decision;
pub mod effects;
pub(crate) mod fit;
mod flat;
pub mod gate;
pub mod grid_plan;
mod late_rows;
pub mod lateness;
pub mod names;
pub mod pareto;
pub mod parity;
pub mod passing;
pub mod plan;
pub mod proof;
pub mod published;
pub mod round_trips;
pub mod rounding;
pub mod runs;
pub mod series;
pub mod service;
pub mod short_grid;
pub mod slope_doubt;
pub(crate) mod threshold;
mod today;
pub mod trend;
#[cfg(test)]
mod typed_table_tests;
pub mod warning;

pub use advice::Advice;
pub use bench_data::stats::least_squares::{FitError, Line};
pub use conclusions::{Conclusions, View, conclude};
pub use conditions::Conditions;
pub use fit::Fit;
pub use proof::Proof;
pub use runs::SweepRuns;
pub use series::Series;
pub use threshold::Threshold;
pub use today::Today;
pub use warning::Warning;
