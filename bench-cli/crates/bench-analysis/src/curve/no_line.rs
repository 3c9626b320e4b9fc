//! Why a series has no fitted line.

use bench_data::record::Metric;
use bench_data::spec::FitRange;
use bench_harness::plural::count;

use crate::{Fit, FitError, Series};

/// The reason for a missing line. `Display` gives one clause.
#[derive(Clone, Copy, Debug, PartialEq, thiserror::Error)]
pub enum NoLine {
    /// All runs together would have a line, but those within the range are too few.
    #[error("--fit-range {range} leaves {inside} of {} (--fit-range .. clears it)", count(*.runs, "run"))]
    Range {
        range: FitRange,
        inside: usize,
        runs: usize,
    },
    /// The sweep was made with `--answer-only`, and the runs of a search are in no fit.
    #[error("the sweep has no grid yet")]
    NoGrid,
    #[error("the node has not used the values that the sweep gave it")]
    Ignored,
    #[error(transparent)]
    Runs(FitError),
}

impl NoLine {
    /// Finds the reason for the `error` with which a fit within `range` has failed.
    pub(crate) fn new(
        error: FitError,
        (series, metric): (&Series<'_>, Metric),
        range: FitRange,
        is_only_answer: bool,
    ) -> NoLine {
        if matches!(error, FitError::OneY | FitError::Lacking(_)) {
            return NoLine::Runs(error);
        }

        if range != FitRange::ALL && Fit::within(FitRange::ALL, series, metric).is_ok() {
            let points = series.points_to_fit(metric);
            NoLine::Range {
                range,
                inside: points.iter().filter(|(x, _)| range.contains(*x)).count(),
                runs: points.len(),
            }
        } else if is_only_answer {
            NoLine::NoGrid
        } else {
            NoLine::Runs(error)
        }
    }
}
