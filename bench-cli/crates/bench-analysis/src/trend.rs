//! Recognises a grid on which latency shows no trend at all.
//!
//! That is so if the slope cannot be told from 0, and R² is below 0.5.

use crate::Fit;
use crate::rounding::Rounded;

/// A line that explains more of the variation than this is a trend, however wide its margin is.
const MAX_R_SQUARED: f64 = 0.5;

/// Returns whether the confidence interval of the slope includes 0.
pub fn may_have_no_slope(fit: &Fit) -> bool {
    fit.line.slope.abs() <= fit.line.slope_margin()
}

/// Returns whether the runs are enough to say that they show no trend.
pub fn is_absent(fit: &Fit) -> bool {
    Rounded::shows_margins(fit) && may_have_no_slope(fit) && fit.line.r_squared < MAX_R_SQUARED
}
