//! What the figure of versions says beside a version's name.

use bench_analysis::compare::answers::{NoAnswer, Side};
use bench_analysis::compare::versions::VersionAnswer;
use bench_analysis::series::in_place_of_timeout;
use bench_data::record::RunRecord;
use bench_data::spec::Limits;

use super::answer;
use super::failures::brief_defect;
use crate::tables::medians;

/// Names the version's timeout and its verdict, as in `225 ms · 3d: passed`, or says why it has no answer.
pub(crate) fn outcome(version: &VersionAnswer<'_>) -> String {
    let side = match &version.answer {
        Ok(side) => side,
        Err(lack) => return format!("no result: {}", why_no_answer(*lack)),
    };
    let verdict = match version.failure {
        Some(failed) => format!("failed: {}", failure(failed)),
        None if version.limits.is_empty() => return configuration(side),
        None => {
            let word = medians::verdict_in_a_word(&side.verdict, side.run().has_batcher());
            format!("{}: {word}", name_of(&version.limits))
        }
    };
    format!("{} · {verdict}", configuration(side))
}

/// The figure has the values of the limits, and the settings that may differ from the challenge's.
fn name_of(limits: &Limits) -> String {
    match limits.challenge {
        Some(challenge) if challenge == limits.title() => challenge.to_owned(),
        Some(challenge) => format!("limits of {challenge}"),
        None => "limits".to_owned(),
    }
}

fn configuration(side: &Side<'_>) -> String {
    if side.batch_timeout_ms().is_none() && side.run().parameters.is_empty() {
        in_place_of_timeout(&side.runs).to_owned()
    } else {
        answer::values(side.run())
    }
}

fn failure(record: &RunRecord) -> String {
    match brief_defect(record) {
        Some(defect) => defect.to_owned(),
        None => record.measured.status.to_string(),
    }
}

fn why_no_answer(lack: NoAnswer) -> String {
    match lack {
        NoAnswer::NotSearched => "other limits".to_owned(),
        NoAnswer::Unfinished => "unfinished".to_owned(),
        NoAnswer::Storm(at_least) => format!("stopped at {} msgs/op or more", at_least.floor()),
        NoAnswer::SeveralScenarios => "several settings".to_owned(),
    }
}
