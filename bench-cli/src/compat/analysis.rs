//! `bench_cli::analysis` of earlier releases.

pub use bench_sweep::analysis::{
    Advice, Conditions, Fit, FitError, Line, Metric as Figure, Series, Threshold, Warning,
};

pub mod advice {
    pub use bench_sweep::analysis::advice::{
        Advice, Assessed, BestConfiguration, NextSweep, PROOF, Predicted, Verdict, assess, is_evidence,
    };
}

pub mod compare {
    pub use bench_sweep::analysis::compare::{
        CompareOptions as Question, Conclusion, Difference, NEGLIGIBLE, NewFailure, Role, SIGNIFICANCE,
        compare, new_failures,
    };
}

pub mod conditions {
    pub use bench_sweep::analysis::conditions::Conditions;
}

pub mod effects {
    pub use bench_sweep::analysis::effects::{Effects, Level, Main, SIGNIFICANCE, Significance, Term};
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
    pub use bench_sweep::analysis::pareto::{CONFIDENCE, FrontLatency, Fronts, Standing, fronts, standings};
}

pub mod parity {
    pub use bench_sweep::analysis::parity::{MedianRatio, Parity, Tolerance};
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
