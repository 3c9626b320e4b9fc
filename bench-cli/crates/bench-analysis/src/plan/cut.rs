//! Aims the search of a sweep with a short `--time-limit` at a timeout that such runs can pass.

use bench_data::record::RunRecord;
use bench_data::spec::Limits;

use super::line::{Aim, Line, Sample};

impl Line {
    /// Measures the latencies against the [lower limits of shortened runs](Limits::with_room_for_cut).
    ///
    /// The line stays as it is if no timeout has that room. The search then ends at a timeout that only longer runs can decide,
    /// and does not report a miss at a shorter one that needs too many messages.
    pub(super) fn with_room_for_cut(self, samples: &[Sample<'_>], limits: &Limits) -> Line {
        let mut lowered = self.clone();
        for point in &mut lowered.points {
            let at_point = samples
                .iter()
                .filter(|sample| sample.timeout_ms() == point.ms);
            let factors = at_point.filter_map(|sample| rise_of_load(sample.record, limits));
            point.latency *= factors.fold(1.0, f64::max);
        }

        match lowered.aim(1, limits.timeout_bound_ms().unwrap_or(0)) {
            Aim::Roomy(_) => lowered,
            _ => self,
        }
    }
}

/// Returns the factor by which the room for the cut raises the highest load on a latency of `run`.
fn rise_of_load(run: &RunRecord, limits: &Limits) -> Option<f64> {
    let highest_load = |limits: &Limits| {
        let mut loads = limits.loads(&[run]).into_iter();
        loads.find_map(|(metric, load)| metric.is_latency().then_some(load))
    };
    Some(highest_load(&limits.with_room_for_cut(run))? / highest_load(limits)?)
}
