//! Rounds an estimate to the digits that its margin supports.
//!
//! What is derived from a fitted line uses these values, so that a reader gets the same from the printed equation.

use std::fmt;

use crate::Fit;

/// With fewer runs, the margins of a line say more about their number than about the line.
const MIN_RUNS_FOR_MARGINS: usize = 5;

/// The error that floating-point arithmetic may leave in an exact fit, relative to the value or to 1.
const ROUNDING_ERROR: f64 = 1e-9;

/// A value and its margin, which `Display` writes as `2.4 ± 0.4`, or as `2.41` if the margin is not shown.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Rounded {
    pub value: f64,
    margin: Option<f64>,
    decimals: usize,
}

impl Rounded {
    /// Rounds the margin up, to two digits if it begins with 1 or 2, and else to one. That adds at most a third.
    pub fn new(value: f64, margin: f64) -> Rounded {
        // An exact line has no margin worth showing.
        if margin > ROUNDING_ERROR * value.abs().max(1.0) {
            Rounded::in_steps(value, margin, margin / 3.0)
        } else if value.abs() <= ROUNDING_ERROR {
            Rounded::without_margin(0.0, 1.0)
        } else {
            Rounded::without_margin(value, value.abs() / 100.0)
        }
    }

    /// Formats the value as a term of an equation, in parentheses if it has a margin.
    pub fn as_term(self) -> String {
        match self.margin {
            Some(_) => format!("({self})"),
            None => self.to_string(),
        }
    }

    /// Returns whether the equation of `fit` is shown with margins. `fits.csv` always has them.
    pub fn shows_margins(fit: &Fit) -> bool {
        fit.line.count >= MIN_RUNS_FOR_MARGINS
    }

    fn without_margin(value: f64, max_step: f64) -> Rounded {
        Rounded {
            margin: None,
            ..Rounded::in_steps(value, 0.0, max_step)
        }
    }

    /// Keeps two digits of an uncertain slope, since -130 rounded to `0 ± 4000` would read as no dependence.
    pub fn slope(fit: &Fit) -> Rounded {
        let slope = fit.line.slope;
        let margin = fit.line.slope_margin();
        if !Rounded::shows_margins(fit) {
            Rounded::without_margin(slope, (slope.abs() / 100.0).clamp(1e-3, 1.0))
        } else if fit.is_uncertain() {
            Rounded::in_steps(
                slope,
                margin,
                (slope.abs() / 10.0).clamp(margin / 1000.0, margin / 3.0),
            )
        } else {
            Rounded::new(slope, margin)
        }
    }

    /// Keeps two digits or the tens of the intercept, however wide its margin is, so that the equation is the drawn line.
    pub fn intercept(fit: &Fit) -> Rounded {
        let intercept = fit.line.intercept;
        let margin = fit.line.intercept_margin();
        let max_step = (intercept.abs() / 10.0).max(10.0);
        if !Rounded::shows_margins(fit) {
            Rounded::without_margin(intercept, 1.0)
        } else if margin / 3.0 > max_step {
            Rounded::in_steps(intercept, margin, max_step)
        } else {
            Rounded::new(intercept, margin)
        }
    }

    /// Rounds to the largest power of ten up to `max_step`.
    fn in_steps(value: f64, margin: f64, max_step: f64) -> Rounded {
        let exponent = max_step.log10().floor() as i32;
        let step = 10_f64.powi(exponent);
        // Adding zero turns -0 into 0.
        Rounded {
            value: (value / step).round() * step + 0.0,
            margin: Some((margin / step - 1e-9).ceil() * step + 0.0),
            decimals: (-exponent).max(0) as usize,
        }
    }
}

impl fmt::Display for Rounded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Rounded {
            value,
            margin,
            decimals,
        } = *self;
        match margin {
            Some(margin) => write!(f, "{value:.decimals$} ± {margin:.decimals$}"),
            None => write!(f, "{value:.decimals$}"),
        }
    }
}
