//! The gate of `parity`: an engine's medians must agree with all recorded ones.

use bench_data::record::Metric;
use bench_harness::plural::{are, count};

use super::baseline::Sweeps;
use super::{Checks, Gate, GatedSweep, Required};
use crate::parity::Parity;

/// Decides whether `measured` reproduces `recorded`.
pub fn parity(recorded: &GatedSweep<'_>, measured: &GatedSweep<'_>, required: Required) -> Gate {
    let (mut checks, sweeps) = (
        Checks::default(),
        Sweeps::all(recorded, std::slice::from_ref(measured)).remove(0),
    );
    let is_recorded = |metric: &Metric| recorded.records.iter().any(|run| metric.of(run).is_some());
    let metrics: Vec<Metric> = Metric::PREDICTED.into_iter().filter(is_recorded).collect();
    let shared = sweeps.check(required, &metrics, &mut checks);
    sweeps.doubt_single_runs(&shared, &[1], &mut checks);
    measured.doubt_uneven_runs(&mut checks);
    let ratios = Parity::of(recorded.records, measured.records).ratios;
    checks.passed = ratios.iter().filter(|ratio| ratio.is_within()).count();
    let outside = ratios.len() - checks.passed;
    if outside > 0 {
        checks.failures.push(format!(
            "{} {} outside the limits",
            count(outside, "median"),
            are(outside)
        ));
    }
    checks.close(vec![format!(
        "the medians of {} agree",
        count(shared.len(), "configuration")
    )])
}
