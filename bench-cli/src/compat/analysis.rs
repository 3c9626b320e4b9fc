//! `bench_cli::analysis` of earlier releases.

pub use bench_sweep::analysis::{
    Advice, Conditions, Fit, FitError, Line, Metric as Figure, Series, Threshold, Warning,
};

pub mod advice {
    pub use bench_sweep::analysis::advice::{
        Advice, Assessed, BestConfiguration, NextSweep, PROOF, Predicted, Verdict, assess,
        is_evidence,
    };
}

pub mod compare {
    pub use bench_sweep::analysis::compare::{
        CompareOptions as Question, Conclusion, Difference, NEGLIGIBLE, NewFailure, Role,
        SIGNIFICANCE, compare, new_failures,
    };
}

pub mod conditions {
    pub use bench_sweep::analysis::conditions::Conditions;
}

pub mod confirm {
    pub use bench_sweep::analysis::advice::BestConfiguration as Recommended;
    use bench_sweep::analysis::{Metric, Series, Warning};
    use bench_sweep::stats::median::Spread;

    /// A recommendation, and what further runs of it measured.
    #[derive(Clone, Debug, PartialEq)]
    pub struct Confirmation {
        pub recommended: Recommended,
        pub runs: usize,
        /// The number of runs that are ok and below every limit.
        pub below: usize,
        /// A warning if the machine was too busy for some of the runs.
        pub lateness: Option<Warning>,
        /// Each metric over the runs that are ok, in the order of [`Metric::ALL`].
        pub figures: [Option<Spread>; Metric::ALL.len()],
    }

    impl Confirmation {
        /// Compares a recommendation with the runs of its configuration among `series`.
        pub fn against(recommended: Recommended, series: &[Series<'_>]) -> Confirmation {
            let assessed = &recommended.assessed;
            let runs = assessed.runs(series);
            let lateness = series
                .iter()
                .find(|series| series.name == assessed.series)
                .and_then(|series| {
                    let configuration = Series {
                        name: assessed.configuration(),
                        records: runs.clone(),
                        ..series.clone()
                    };
                    Warning::lateness(&[configuration]).pop()
                });
            Confirmation {
                runs: runs.len(),
                below: runs
                    .iter()
                    .filter(|run| recommended.limits.are_met_by(run))
                    .count(),
                lateness,
                figures: Metric::ALL
                    .map(|metric| Spread::of(runs.iter().filter_map(|run| metric.of(run)))),
                recommended,
            }
        }

        /// Returns whether there are runs, and all stayed below every limit.
        pub fn is_confirmed(&self) -> bool {
            self.runs > 0 && self.below == self.runs
        }
    }
}

pub mod effects {
    pub use bench_sweep::analysis::effects::{
        Effects, Level, Main, SIGNIFICANCE, Significance as Verdict, Significance, Term,
    };
}

pub mod figure {
    pub use bench_sweep::analysis::metric::Metric as Figure;
}

pub mod fit {
    pub use bench_sweep::analysis::fit::Fit;
}

pub mod names {
    pub use bench_sweep::analysis::names::{describe, differences, settings};
}

pub mod pareto {
    pub use bench_sweep::analysis::pareto::{
        CONFIDENCE, FrontLatency as Latency, FrontLatency, Fronts, Standing, fronts, standings,
    };
}

pub mod parity {
    pub use bench_sweep::analysis::parity::{
        MedianRatio as Comparison, MedianRatio, Parity, Tolerance,
    };
    use bench_sweep::record::RunRecord;

    /// Compares the medians as [`Parity::of`] does, but with the caller's tolerance.
    #[expect(deprecated)]
    pub fn compare<'a>(
        recorded: &'a [RunRecord],
        measured: &'a [RunRecord],
        tolerance: Tolerance,
    ) -> Vec<MedianRatio<'a>> {
        let ratios = Parity::of(recorded, measured).ratios.into_iter();
        ratios
            .map(|ratio| MedianRatio {
                limit: tolerance.of(ratio.figure),
                ..ratio
            })
            .collect()
    }
}

pub mod published {
    pub use bench_sweep::analysis::published::{Published, best_known, compared};
}

pub mod series {
    pub use bench_sweep::analysis::series::{Point, Series};
}

pub mod threshold {
    pub use bench_sweep::analysis::threshold::Threshold;
}

pub mod warning {
    pub use bench_sweep::analysis::warning::{Subject, Warning};
}
