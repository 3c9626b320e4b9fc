//! The last lines of `make test`: the slowest tests, the skipped and failed ones, and the total.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use crate::pool::EndedTest;
use crate::verdict::TestVerdict;

const MAX_SHOWN: usize = 10;
/// The other tests are so short that their order does not matter.
const MAX_RECORDED: usize = 100;

pub fn render(outcomes: &[EndedTest], ignored: usize, elapsed: Duration) -> String {
    let mut text = slowest(outcomes);
    let mut skipped: BTreeMap<&str, Vec<&EndedTest>> = BTreeMap::new();
    let mut failed = Vec::new();
    let mut timed_out = Vec::new();
    for outcome in outcomes {
        match &outcome.verdict {
            TestVerdict::Passed => {}
            TestVerdict::Skipped(tool) => skipped.entry(tool).or_default().push(outcome),
            TestVerdict::Failed => failed.push(outcome),
            TestVerdict::TimedOut => timed_out.push(outcome),
        }
    }
    for (tool, tests) in &skipped {
        text += &section(&format!("Skipped for lack of {tool}"), tests);
    }
    if !failed.is_empty() {
        text += &section("Failed", &failed);
    }
    if !timed_out.is_empty() {
        text += &section(
            "Ended at the timeout, which POOL_FLAGS='--timeout SECONDS' sets",
            &timed_out,
        );
    }
    let failed = failed.len() + timed_out.len();
    let skipped: usize = skipped.values().map(Vec::len).sum();
    let passed = outcomes.len() - failed - skipped;
    let seconds = elapsed.as_secs();
    let processor_time: Duration = outcomes.iter().map(|outcome| outcome.processor_time).sum();
    text += &format!(
        "\nThe tests took {} min {} s, and {} processor seconds. {ignored} statistical and timing tests have their own targets; see `make help`.\n",
        seconds / 60,
        seconds % 60,
        processor_time.as_secs()
    );
    text + &format!("{passed} passed, {failed} failed, {skipped} skipped\n")
}

/// Lists the tests that took longest, one on each line.
pub fn slowest_names(outcomes: &[EndedTest]) -> String {
    let mut outcomes = Vec::from_iter(outcomes);
    outcomes.sort_by_key(|outcome| Reverse(outcome.elapsed));
    outcomes
        .iter()
        .take(MAX_RECORDED)
        .flat_map(|outcome| [&outcome.name, "\n"])
        .collect()
}

fn slowest(outcomes: &[EndedTest]) -> String {
    let mut outcomes = Vec::from_iter(outcomes);
    outcomes.sort_by_key(|outcome| Reverse(outcome.processor_time));
    let mut text = "\nSlowest, in processor seconds:\n".to_owned();
    for outcome in outcomes.iter().take(MAX_SHOWN) {
        text += &format!(
            "{:7.1}  {}\n",
            outcome.processor_time.as_secs_f64(),
            outcome.name
        );
    }
    text
}

fn section(heading: &str, outcomes: &[&EndedTest]) -> String {
    let names: String = outcomes
        .iter()
        .flat_map(|outcome| ["  ", &outcome.name, "\n"])
        .collect();
    format!("\n{heading}:\n{names}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_test_that_has_not_passed_is_named_and_counted() {
        let skipped = TestVerdict::Skipped("Go".to_owned());
        let outcomes = [
            ("a", TestVerdict::Passed),
            ("b", skipped),
            ("c", TestVerdict::Failed),
            ("d", TestVerdict::TimedOut),
        ]
        .map(|(name, verdict)| EndedTest {
            name: name.to_owned(),
            verdict,
            ..EndedTest::default()
        });
        let text = render(&outcomes, 0, Duration::ZERO);
        assert!(
            text.contains("Skipped for lack of Go:\n  b\n\nFailed:\n  c\n\nEnded at the timeout"),
            "{text}"
        );
        assert!(
            text.contains("sets:\n  d\n") && text.ends_with("\n1 passed, 2 failed, 1 skipped\n"),
            "{text}"
        );
    }
}
