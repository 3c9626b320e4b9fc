//! Whether a shorter timeout may bring in the values that a node loses.

use bench_data::record::RunRecord;
use bench_evidence::causes::Defect;

use super::line::Sample;

/// A timeout that causes a loss causes much less of it when it is shorter by this factor.
const MUCH_SHORTER: u64 = 4;

/// Shares of values that differ by less than this factor are alike in short runs.
const NOISE: f64 = 1.5;

/// Returns whether all `probes` lose values, and a much shorter timeout does so in the same way.
pub(super) fn loses_at_any_timeout(probes: &[Sample<'_>]) -> bool {
    let mut runs: Vec<&RunRecord> = probes.iter().map(|probe| probe.record).collect();
    runs.sort_by_key(|run| run.run.batch_timeout);
    let [shortest, .., longest] = runs[..] else {
        return false;
    };
    let timeouts = shortest.batch_timeout_ms().zip(longest.batch_timeout_ms());
    runs.iter().all(|run| run.has_lost_values())
        && timeouts.is_some_and(|(shortest, longest)| MUCH_SHORTER * shortest <= longest)
        && is_same_loss(shortest, longest)
}

fn is_same_loss(shorter: &RunRecord, longer: &RunRecord) -> bool {
    match lost_share(shorter).zip(lost_share(longer)) {
        Some((now, before)) => NOISE * now >= before && 1.0 - now <= NOISE * (1.0 - before),
        None => [shorter, longer]
            .iter()
            .all(|run| run.causes().of(Defect::OmitsValue).is_some()),
    }
}

/// Returns `None` if the checker has overlooked the loss, or if no value has arrived, which shows no trend.
fn lost_share(run: &RunRecord) -> Option<f64> {
    let metrics = run.metrics()?;
    let lost = metrics.lost_count?;
    let stable = metrics.stable_count?;
    (lost > 0 && stable > 0).then(|| lost as f64 / (lost + stable) as f64)
}
