//! Methods of earlier releases. Nothing in this workspace may use them, and nothing new belongs here.

use bench_test::options::shell;

use crate::analysis::advice::{Assessed, Predicted};
use crate::analysis::pareto::FrontLatency;
use crate::analysis::parity::Tolerance;
use crate::analysis::{Metric, Series};
use crate::engine::in_process::SimulatedRun;
use crate::record::{Metrics, Outcome, RunRecord};
use crate::spec::file::SpecFile;
use crate::spec::template::ArgsTemplate;
use crate::spec::{Grid, Limits, SweepSpec};

impl Assessed {
    #[doc(hidden)]
    #[deprecated(note = "use `configuration`")]
    pub fn setting(&self) -> String {
        self.configuration()
    }
}

impl Outcome {
    /// Appends `detail` to the reason.
    #[doc(hidden)]
    pub fn explained(self, detail: &str) -> Outcome {
        self.with_detail(detail)
    }
}

impl Tolerance {
    #[doc(hidden)]
    #[deprecated(note = "use `SIMULATED_TIME`")]
    pub const VIRTUAL_TIME: Tolerance = Tolerance::SIMULATED_TIME;

    #[doc(hidden)]
    #[deprecated(note = "use the field `messages` or `latency`")]
    pub fn of(self, metric: Metric) -> f64 {
        if metric == Metric::MsgsPerOp { self.messages } else { self.latency }
    }
}

impl SpecFile {
    #[doc(hidden)]
    #[deprecated(note = "use the field `limits`")]
    pub fn limits(&self) -> anyhow::Result<Vec<Limits>> {
        Ok(self.limits.clone())
    }
}

impl SweepSpec {
    #[doc(hidden)]
    #[deprecated(note = "set the field `grid`; a run's seed does not depend on the grid")]
    pub fn extended_to(&self, grid: Grid) -> SweepSpec {
        SweepSpec { grid, ..self.clone() }
    }
}

impl ArgsTemplate {
    #[doc(hidden)]
    #[deprecated(note = "parse the quoted arguments, with their braces doubled")]
    pub fn literal(args: &[String]) -> ArgsTemplate {
        let escaped: Vec<String> = args.iter().map(|arg| arg.replace('{', "{{").replace('}', "}}")).collect();
        shell::join(&escaped).parse().unwrap_or_default()
    }
}

impl Assessed {
    #[doc(hidden)]
    #[deprecated(note = "use `predicted`")]
    pub fn figure(&self, metric: Metric) -> Option<Predicted> {
        self.predicted(metric)
    }
}

impl FrontLatency {
    #[doc(hidden)]
    #[deprecated(note = "use `metric`")]
    pub const fn figure(self) -> Metric {
        self.metric()
    }
}

impl Series<'_> {
    #[doc(hidden)]
    #[deprecated(note = "use `values`")]
    pub fn figures(&self, metric: Metric) -> Vec<(f64, f64)> {
        self.values(metric)
    }
}

impl Limits {
    #[doc(hidden)]
    #[deprecated(note = "use `bounds`")]
    pub fn figures(&self) -> Vec<(Metric, f64)> {
        self.bounds()
    }
}

impl RunRecord {
    #[doc(hidden)]
    #[deprecated(note = "use `metrics`")]
    pub fn figures(&self) -> Option<&Metrics> {
        self.metrics()
    }
}

impl Outcome {
    #[doc(hidden)]
    #[deprecated(note = "use `metrics`")]
    pub fn figures(&self) -> Option<&Metrics> {
        self.metrics()
    }
}

impl SimulatedRun {
    #[doc(hidden)]
    #[deprecated(note = "use `metrics`")]
    pub fn figures(&self) -> Metrics {
        self.metrics()
    }
}
