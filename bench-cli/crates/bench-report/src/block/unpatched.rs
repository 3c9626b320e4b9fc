//! The headline under `--fail-if unmet-without-patch`, which is about the code as it is, and not about its best patch.

use bench_analysis::Conclusions;
use bench_analysis::conclusions::{Candidate, ChallengeResult, Grade};

use super::{Ending, failed};
use super::{MAX_BLOCKS, has_several_settings};
use crate::sentences::answer::values;

impl Ending {
    /// Rewrites each headline that says "passed" although today's code has not.
    pub fn judge_unpatched(&mut self, conclusions: &Conclusions<'_>) {
        for answer in conclusions.answers() {
            let Some((verdict, reason)) = headline(&answer, conclusions) else {
                continue;
            };
            // A table has the best timeouts, and says nothing about the code as it is.
            if has_several_settings(conclusions) && self.blocks.len() < MAX_BLOCKS {
                self.add(&answer);
            }
            if let Some(block) = self
                .blocks
                .iter_mut()
                .find(|block| block.question == answer.title())
            {
                block.verdict = verdict;
                block.reason = reason;
            }
        }
    }
}

/// Returns the verdict, which may be empty, and what follows it.
fn headline(
    answer: &ChallengeResult<'_, '_>,
    conclusions: &Conclusions<'_>,
) -> Option<(&'static str, String)> {
    let best = values(answer.outcome.passed()?.run());
    let today = conclusions.today();
    let undecided = Grade::Undecided.name();
    if !today.changed_files.is_empty() || today.unchecked_source.is_some() {
        return Some((
            undecided,
            format!(" for today's code; the measured code passed with {best}"),
        ));
    }

    let problem = match (answer.unpatched_grade(), answer.unpatched()) {
        (Grade::Passed, _) => return None,
        (Grade::Undecided, _) => {
            return Some((
                undecided,
                format!(" for your code as it is; {best} would pass"),
            ));
        }
        (_, Some(own)) => describe_problem(own, answer),
        (_, None) => "your code misses the limits as it is".to_owned(),
    };
    Some(("", format!("{problem}; {best} would pass")))
}

fn describe_problem(own: &Candidate<'_>, answer: &ChallengeResult<'_, '_>) -> String {
    let value = values(own.run());
    if let Some(failure) = own.failure {
        return format!("with your {value}, the node {}", failed::symptom(failure));
    }

    let missed: Vec<&str> = own
        .missed(&answer.limits)
        .iter()
        .map(|metric| metric.label())
        .collect();
    match missed[..] {
        [] => format!("your {value} misses the limits"),
        [only] => format!("your {value} misses the {only} limit"),
        _ => format!("your {value} misses the {} limits", missed.join(" and ")),
    }
}
