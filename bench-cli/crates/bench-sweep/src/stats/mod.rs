//! General statistics: least squares, confidence intervals, significance tests and quantiles.

pub(crate) mod ceiling;
pub mod distribution;
pub mod groups;
pub mod lack_of_fit;
pub mod least_squares;
pub mod median;
pub(crate) mod misses;
pub(crate) mod outliers;
pub mod rank_interval;
pub mod regression;
pub mod theil_sen;
