//! Judges the runs of a sweep: fits, verdicts, the next step of a search, and gates.
//!
//! This crate is internal to bench-cli, and has no stable interface.
//!
//! Nothing here starts a run or reads a sweep's folder. Start with [`conclude`]: the [`SweepRuns`] go in, and [`Conclusions`] come out. It uses these modules:
//!
//! | module | what it answers |
//! |---|---|
//! | [`runs`] | why each attempt was made, and what its failure means |
//! | [`plan`] | which runs come next |
//! | [`passing`] | whether a configuration passes |
//! | [`proof`] | whether the node is correct with it |
//! | [`service`] | whether it serves clients as well as the code as it is written |
//! | [`series`] | which runs belong together: one series for each strategy or node and combination of settings |
//! | [`names`] | how a run is described, and how sweeps differ |
//! | [`conditions`] | which models, limits and published results apply to runs |
//! | [`fit`] | how a series' latency grows with the batch timeout |
//! | [`breakdown`] | where that latency comes from |
//! | [`caveat`] | where a line holds, and why its slope is uncertain |
//! | [`slope_doubt`] | why a median's slope cannot be quoted: one of the next three |
//! | [`round_trips`] | which timeouts are fitted, and whether too few of them are long |
//! | [`cut_off`] | whether the runs are too short for their latencies |
//! | [`bend`] | whether the median bends, and where it is straight |
//! | [`rounding`] | which digits of a line are printed |
//! | [`crossing`] | where a line meets a limit |
//! | [`advice`] | which timeouts reliably meet limits, and what to measure next |
//! | [`compare`] | which differences between sweeps are significant |
//! | [`threshold`] | whether a sweep crosses a threshold that fails it |
//! | [`effects`] | which parameters matter, alone and in pairs |
//! | [`pareto`] | which configurations no other beats in messages and latency |
//! | [`parity`] | whether an engine measures what another one measures |
//! | [`published`] | what results other people's nodes achieve |
//! | [`warning`] | what makes the results unreliable |
//!
//! [`gate`] decides whether a sweep passes in CI.

#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

pub mod advice;
pub mod bend;
pub mod breakdown;
pub mod cause;
pub mod caveat;
pub mod compare;
pub mod conclusions;
pub mod conditions;
mod coverage;
pub mod crossing;
pub mod cut_off;
pub mod effects;
pub(crate) mod fit;
pub mod gate;
pub mod grid_plan;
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
pub mod slope_doubt;
pub(crate) mod threshold;
pub mod trend;
#[cfg(test)]
mod typed_table_tests;
pub mod warning;

pub use advice::Advice;
pub use bench_data::stats::least_squares::{FitError, Line};
pub use conclusions::{Conclusions, View, conclude};
pub use conditions::Conditions;
pub use fit::Fit;
pub use runs::SweepRuns;
pub use series::Series;
pub use threshold::Threshold;
pub use warning::Warning;

#[cfg(test)]
#[path = "../../../../node/tests/it/props.rs"]
mod props;
