//! General statistics: least squares, confidence intervals, significance tests and quantiles.

pub mod ceiling;
pub mod distribution;
pub mod groups;
pub mod least_squares;
pub mod median;
pub mod misses;
pub mod outliers;
pub mod rank_interval;
pub mod regression;
pub mod theil_sen;
