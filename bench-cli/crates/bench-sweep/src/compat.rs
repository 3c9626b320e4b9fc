//! Methods of earlier releases. Nothing in this workspace may use them, and nothing new belongs here.

use bench_test::options::shell;

use crate::analysis::Metric;
use crate::analysis::advice::Assessed;
use crate::analysis::parity::Tolerance;
use crate::record::Outcome;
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
