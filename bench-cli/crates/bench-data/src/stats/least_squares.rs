//! Ordinary least squares of a line, with Student's t intervals.
//!
//! Formulas as in Draper & Smith, *Applied Regression Analysis*, 3rd edition, chapter 1; checked against
//! NIST's reference data set Norris. The HC3 standard errors are those of MacKinnon & White, *Journal of
//! Econometrics* 29 (1985), 305–325, in the form of Long & Ervin, *The American Statistician* 54 (2000), 217–224.

use super::distribution::t_quantile;

/// The confidence level of every interval and band.
pub const CONFIDENCE: f64 = 0.95;

/// The slope and the intercept each use up one degree of freedom.
const FITTED_VALUES: usize = 2;

/// The reason why a line cannot be fitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FitError {
    /// There are fewer than three points, which leaves no degree of freedom to estimate the error.
    #[error("a fit needs at least 3 usable runs; there {} {}", bench_harness::plural::are(*.0), .0)]
    TooFew(usize),
    /// Every point has the same x.
    #[error("a fit needs at least 2 different timeouts")]
    OneX,
    /// Every point has the same y, so R² is 0/0.
    #[error("every run has the same value, so there is nothing to fit")]
    OneY,
    /// A line through the remaining points would stand for other runs than the lines beside it.
    #[error("some runs have no {0}")]
    Lacking(&'static str),
}

/// The least-squares line `y = slope·x + intercept`, with its standard errors.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Line {
    /// Change of y for each unit of x.
    pub slope: f64,
    /// The value of y at x = 0.
    pub intercept: f64,
    /// The fraction of the variation of y that the line explains, from 0 to 1.
    pub r_squared: f64,
    /// Standard error of the slope.
    pub slope_error: f64,
    /// Standard error of the intercept.
    pub(crate) intercept_error: f64,
    /// Standard deviation of the points about the line.
    pub(crate) residual_deviation: f64,
    /// The number of points.
    pub count: usize,
    mean_x: f64,
    /// The sum of the squared deviations of x from `mean_x`.
    sum_xx: f64,
    uncertainty: Uncertainty,
}

/// How uncertain the height of a line at the mean of x and its slope are.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Uncertainty {
    height_variance: f64,
    slope_variance: f64,
    covariance: f64,
}

impl Line {
    /// Fits a line to `(x, y)` pairs.
    ///
    /// # Errors
    /// If there are fewer than three points, or all x or all y are equal.
    pub fn fit(points: &[(f64, f64)]) -> Result<Line, FitError> {
        if points.len() <= FITTED_VALUES {
            return Err(FitError::TooFew(points.len()));
        }

        let count = points.len() as f64;
        let mean_x = sum_over(points, |x, _| x) / count;
        let mean_y = sum_over(points, |_, y| y) / count;
        let sum_xx = sum_over(points, |x, _| (x - mean_x).powi(2));
        let sum_yy = sum_over(points, |_, y| (y - mean_y).powi(2));
        let sum_xy = sum_over(points, |x, y| (x - mean_x) * (y - mean_y));

        if sum_xx == 0.0 {
            return Err(FitError::OneX);
        }
        if sum_yy == 0.0 {
            return Err(FitError::OneY);
        }

        let slope = sum_xy / sum_xx;
        let intercept = mean_y - slope * mean_x;

        // Sum the squared residuals directly. The shortcut `sum_yy − slope·sum_xy` loses precision to
        // cancellation.
        let residuals = sum_over(points, |x, y| (y - intercept - slope * x).powi(2));
        let variance = residuals / (count - FITTED_VALUES as f64);

        Ok(Line {
            slope,
            intercept,
            r_squared: (1.0 - residuals / sum_yy).clamp(0.0, 1.0),
            slope_error: (variance / sum_xx).sqrt(),
            intercept_error: (variance * (1.0 / count + mean_x * mean_x / sum_xx)).sqrt(),
            residual_deviation: variance.sqrt(),
            count: points.len(),
            mean_x,
            sum_xx,
            uncertainty: Uncertainty {
                height_variance: variance / count,
                slope_variance: variance / sum_xx,
                covariance: 0.0,
            },
        })
    }

    /// Fits the same line as [`Line::fit`], with HC3 standard errors, which allow for different noise at each x.
    ///
    /// HC3 is undefined if a point has a leverage of 1, which happens if there are only two distinct x values and one
    /// of them has a single point. The ordinary standard errors are then used instead.
    pub fn fit_hc3(points: &[(f64, f64)]) -> Result<Line, FitError> {
        /// Less than this is zero, but for rounding errors.
        const MIN_REMAINDER: f64 = 1e-12;

        let line = Line::fit(points)?;
        let mut uncertainty = Uncertainty::default();
        for &(x, y) in points {
            // A point pulls the line towards itself by its leverage, so only this share of its error is left to see.
            let remainder = 1.0 - line.weight(x, x);
            if remainder < MIN_REMAINDER {
                return Ok(line);
            }

            let variance = ((y - line.at(x)) / remainder).powi(2);
            let mean_weight = 1.0 / line.count as f64;
            let slope_weight = line.slope_weight(x);
            uncertainty.height_variance += variance * mean_weight * mean_weight;
            uncertainty.covariance += variance * mean_weight * slope_weight;
            uncertainty.slope_variance += variance * slope_weight * slope_weight;
        }

        let line = Line {
            uncertainty,
            slope_error: uncertainty.slope_variance.sqrt(),
            ..line
        };
        Ok(Line {
            intercept_error: line.error_at(0.0),
            ..line
        })
    }

    /// Returns how far the slope moves if one point at `x` rises by 1.
    pub fn slope_weight(&self, x: f64) -> f64 {
        (x - self.mean_x) / self.sum_xx
    }

    /// Returns how far the line moves at `at` if one point at `x` rises by 1: an element of the hat matrix.
    pub fn weight(&self, x: f64, at: f64) -> f64 {
        1.0 / self.count as f64 + (at - self.mean_x) * self.slope_weight(x)
    }

    /// Evaluates the line at `x`.
    pub fn at(&self, x: f64) -> f64 {
        self.intercept + self.slope * x
    }

    /// Returns the half-width of the slope's [`CONFIDENCE`] interval.
    pub fn slope_margin(&self) -> f64 {
        self.critical_t() * self.slope_error
    }

    /// Returns the half-width of the intercept's [`CONFIDENCE`] interval.
    pub fn intercept_margin(&self) -> f64 {
        self.critical_t() * self.intercept_error
    }

    /// Returns the half-width of the [`CONFIDENCE`] band for the mean of y at `x`.
    pub fn band_margin(&self, x: f64) -> f64 {
        self.critical_t() * self.error_at(x)
    }

    /// Returns the standard error of the line at `x`.
    fn error_at(&self, x: f64) -> f64 {
        let Uncertainty {
            height_variance,
            slope_variance,
            covariance,
        } = self.uncertainty;
        let offset = x - self.mean_x;
        let variance =
            height_variance + 2.0 * offset * covariance + offset.powi(2) * slope_variance;
        // Rounding can take a variance of zero below it.
        variance.max(0.0).sqrt()
    }

    /// Returns the two-sided critical value of Student's t.
    fn critical_t(&self) -> f64 {
        t_quantile(0.5 + CONFIDENCE / 2.0, (self.count - FITTED_VALUES) as f64)
    }
}

fn sum_over(points: &[(f64, f64)], term: impl Fn(f64, f64) -> f64) -> f64 {
    points.iter().map(|&(x, y)| term(x, y)).sum()
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// A made-up sweep: three runs at each timeout, about y = x + 200.
    pub(in crate::stats) const SWEEP: [(f64, f64); 18] = [
        (50.0, 251.0),
        (50.0, 262.0),
        (50.0, 247.0),
        (100.0, 301.0),
        (100.0, 309.0),
        (100.0, 290.0),
        (200.0, 412.0),
        (200.0, 398.0),
        (200.0, 405.0),
        (400.0, 603.0),
        (400.0, 590.0),
        (400.0, 611.0),
        (600.0, 815.0),
        (600.0, 800.0),
        (600.0, 793.0),
        (800.0, 1002.0),
        (800.0, 1011.0),
        (800.0, 985.0),
    ];

    /// NIST StRD, linear regression, data set Norris (36 points, as x and y).
    const NORRIS: [(f64, f64); 36] = [
        (0.2, 0.1),
        (337.4, 338.8),
        (118.2, 118.1),
        (884.6, 888.0),
        (10.1, 9.2),
        (226.5, 228.1),
        (666.3, 668.5),
        (996.3, 998.5),
        (448.6, 449.1),
        (777.0, 778.9),
        (558.2, 559.2),
        (0.4, 0.3),
        (0.6, 0.1),
        (775.5, 778.1),
        (666.9, 668.8),
        (338.0, 339.3),
        (447.5, 448.9),
        (11.6, 10.8),
        (556.0, 557.7),
        (228.1, 228.3),
        (995.8, 998.0),
        (887.6, 888.8),
        (120.2, 119.6),
        (0.3, 0.3),
        (0.3, 0.6),
        (556.8, 557.6),
        (339.1, 339.3),
        (887.2, 888.0),
        (999.0, 998.5),
        (779.0, 778.9),
        (11.1, 10.2),
        (118.3, 117.6),
        (229.2, 228.9),
        (669.1, 668.4),
        (448.9, 449.2),
        (0.5, 0.2),
    ];

    fn close(actual: f64, expected: f64) {
        assert!(
            ((actual - expected) / expected).abs() < 1e-11,
            "{actual} is not {expected}"
        );
    }

    #[test]
    fn norris_is_fitted_to_nists_certified_values() {
        let line = Line::fit(&NORRIS).unwrap();
        close(line.slope, 1.00211681802045);
        close(line.intercept, -0.262323073774029);
        close(line.slope_error, 0.429796848199937e-03);
        close(line.intercept_error, 0.232818234301152);
        close(line.residual_deviation, 0.884796396144373);
        close(line.r_squared, 0.999993745883712);
    }

    #[test]
    fn intervals_use_students_t() {
        // Three points, one degree of freedom: t = 12.7062047361747 (a standard table).
        let line = Line::fit(&[(0.0, 0.0), (1.0, 1.0), (2.0, 3.0)]).unwrap();
        assert!((line.slope_margin() / line.slope_error - 12.7062047361747).abs() < 1e-8);
        assert!((line.intercept_margin() / line.intercept_error - 12.7062047361747).abs() < 1e-8);
        // At x = 0 the band is the intercept's interval; it is narrowest at the mean of x.
        assert!((line.band_margin(0.0) - line.intercept_margin()).abs() < 1e-9);
        assert!(line.band_margin(1.0) < line.band_margin(0.9));
        assert!(line.band_margin(1.0) < line.band_margin(1.1));
    }

    /// R: `f <- lm(y ~ x)`, `confint(f)` and `predict(f, data.frame(x = 300), interval = "confidence")`
    #[test]
    fn intervals_and_bands_match_r() {
        let line = Line::fit(&SWEEP).unwrap();
        close(line.slope, 0.9968017593465288);
        close(line.r_squared, 0.9990285680646916);
        close(line.residual_deviation, 8.949087152025012);
        let near = |actual: f64, expected: f64| {
            assert!(
                ((actual - expected) / expected).abs() < 1e-9,
                "{actual} is not {expected}"
            );
        };
        near(line.slope - line.slope_margin(), 0.9803283875802051);
        near(line.slope + line.slope_margin(), 1.0132751311128525);
        near(line.intercept - line.intercept_margin(), 195.6850938719317);
        near(line.at(300.0) - line.band_margin(300.0), 497.5573604213862);
    }

    #[test]
    fn points_without_a_line_say_why() {
        assert_eq!(
            Line::fit(&[(1.0, 1.0), (2.0, 2.0)]),
            Err(FitError::TooFew(2))
        );
        assert_eq!(
            Line::fit(&[(1.0, 1.0), (1.0, 2.0), (1.0, 3.0)]),
            Err(FitError::OneX)
        );
        assert_eq!(
            Line::fit(&[(1.0, 1.0), (2.0, 1.0), (3.0, 1.0)]),
            Err(FitError::OneY)
        );
    }

    #[test]
    fn an_exact_line_has_no_uncertainty() {
        let line = Line::fit(&[(0.0, 1.0), (1.0, 3.0), (2.0, 5.0)]).unwrap();
        assert_eq!(
            (line.slope, line.intercept, line.r_squared),
            (2.0, 1.0, 1.0)
        );
        assert_eq!(line.band_margin(10.0), 0.0);
    }

    /// statsmodels: `f = ols("y ~ x", data).fit(cov_type="HC3", use_t=True)`, `f.conf_int()` and
    /// `f.get_prediction({"x": [300]}).conf_int()`
    #[test]
    fn hc3_intervals_and_bands_match_statsmodels() {
        let line = Line::fit_hc3(&SWEEP).unwrap();
        for (actual, expected) in [
            (line.slope_margin(), 0.0204134112102),
            (line.intercept_margin(), 7.09735878869),
            (line.band_margin(300.0), 4.51992049902),
        ] {
            assert!(
                (actual / expected - 1.0).abs() < 1e-8,
                "{actual} is not {expected}"
            );
        }
    }

    #[test]
    fn a_line_that_is_forced_through_a_point_has_ordinary_errors() {
        let points = [(50.0, 100.0), (50.0, 104.0), (50.0, 111.0), (300.0, 400.0)];
        assert_eq!(Line::fit_hc3(&points), Line::fit(&points));
    }
}
