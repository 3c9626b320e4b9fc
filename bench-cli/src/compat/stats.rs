//! `bench_cli::stats` of earlier releases.

pub mod distribution {
    pub use bench_sweep::stats::distribution::{f_tail, normal_quantile, t_quantile, t_two_sided};
}

pub mod groups {
    pub use bench_sweep::stats::groups::{Group, Groups};
}

pub mod lack_of_fit {
    pub use bench_sweep::stats::lack_of_fit::{LackOfFit, NEGLIGIBLE, SIGNIFICANCE, longest_fit};
}

pub mod least_squares {
    pub use bench_sweep::stats::least_squares::{CONFIDENCE, FitError, Line};
}

pub mod median {
    pub use bench_sweep::stats::median::Spread;
}

pub mod rank_interval {
    pub use bench_sweep::stats::rank_interval::{CONFIDENCE, ratio_interval};
}

pub mod regression {
    pub use bench_sweep::stats::regression::{Explained, NormalEquations};
}

pub mod spacing {
    pub use bench_runner::spacing::{evenly_spaced, round_down};
}

pub mod theil_sen {
    pub use bench_sweep::stats::theil_sen::TheilSen;
}
