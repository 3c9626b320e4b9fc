//! Keeps a search finished that `--answer-only` has ended before 0.4.0, although today's search would try more.

use bench_analysis::SweepRuns;

const EARLIER_RELEASES: [&str; 3] = ["0.1.", "0.2.", "0.3."];

pub(in crate::store) fn convert(runs: &mut SweepRuns) {
    let planning = runs.notes().planning;
    let is_earlier = runs.attempts().iter().all(|attempt| {
        let version = &attempt.record.measured.bench_version;
        EARLIER_RELEASES
            .iter()
            .any(|release| version.starts_with(release))
    });
    if is_earlier
        && planning.is_some_and(|planning| planning.answer_only)
        && runs.has_finished_search()
    {
        runs.keep_search_ended();
    }
}
