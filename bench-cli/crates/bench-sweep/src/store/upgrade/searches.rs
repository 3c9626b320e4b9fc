//! Keeps a search finished that `--answer-only` has ended before 0.4.0, although today's search would try more.

use bench_analysis::SweepRuns;
use bench_analysis::runs::{Attempt, Purpose};

const EARLIER_RELEASES: [&str; 3] = ["0.1.", "0.2.", "0.3."];

pub(in crate::store) fn convert(runs: &mut SweepRuns) {
    let planning = runs.notes().planning;
    let mut newer = runs.attempts();
    newer.retain(|attempt| !is_of_earlier_release(attempt));
    let has_searched_again = newer.iter().any(|attempt| {
        matches!(
            attempt.purpose,
            Purpose::Probe | Purpose::Search | Purpose::Check
        )
    });

    // The sweep is also unfinished while a later release adds other runs to it, such as those with partitions.
    let has_ended = runs.has_finished_search() || !newer.is_empty();
    if has_ended && !has_searched_again && planning.is_some_and(|planning| planning.answer_only) {
        runs.keep_search_ended();
    }
}

fn is_of_earlier_release(attempt: &Attempt<'_>) -> bool {
    let version = &attempt.record.measured.bench_version;
    EARLIER_RELEASES
        .iter()
        .any(|release| version.starts_with(release))
}
