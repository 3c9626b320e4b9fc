//! The last lines of `make test`: the slowest tests, the skipped and failed ones, and the total.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use crate::pool::Outcome;

const MAX_SHOWN: usize = 10;
/// The other tests are so short that their order does not matter.
const MAX_RECORDED: usize = 100;

pub fn render(outcomes: &[Outcome], ignored: usize, elapsed: Duration) -> String {
    let mut text = slowest(outcomes);
    let mut skipped: BTreeMap<&str, Vec<&Outcome>> = BTreeMap::new();
    let mut failed = Vec::new();
    for outcome in outcomes {
        if !outcome.has_passed {
            failed.push(outcome);
        } else if let Some(tool) = missing_tool(outcome) {
            skipped.entry(tool).or_default().push(outcome);
        }
    }
    for (tool, tests) in &skipped {
        text += &section(&format!("Skipped for lack of {tool}"), tests);
    }
    if !failed.is_empty() {
        text += &section("Failed", &failed);
    }
    let skipped: usize = skipped.values().map(Vec::len).sum();
    let passed = outcomes.len() - failed.len() - skipped;
    let seconds = elapsed.as_secs();
    let processor_time: Duration = outcomes.iter().map(|outcome| outcome.processor_time).sum();
    text += &format!(
        "\nThe tests took {} min {} s, and {} processor seconds. {ignored} slow ones have targets of their own; see make help.\n",
        seconds / 60,
        seconds % 60,
        processor_time.as_secs()
    );
    text + &format!("{passed} passed, {} failed, {skipped} skipped\n", failed.len())
}

/// Lists the tests that took longest, one on each line.
pub fn slowest_names(outcomes: &[Outcome]) -> String {
    let mut outcomes = Vec::from_iter(outcomes);
    outcomes.sort_by_key(|outcome| Reverse(outcome.elapsed));
    outcomes.iter().take(MAX_RECORDED).flat_map(|outcome| [&outcome.name, "\n"]).collect()
}

fn slowest(outcomes: &[Outcome]) -> String {
    let mut outcomes = Vec::from_iter(outcomes);
    outcomes.sort_by_key(|outcome| Reverse(outcome.processor_time));
    let mut text = "\nSlowest, in processor seconds:\n".to_owned();
    for outcome in outcomes.iter().take(MAX_SHOWN) {
        text += &format!("{:7.1}  {}\n", outcome.processor_time.as_secs_f64(), outcome.name);
    }
    text
}

fn section(heading: &str, outcomes: &[&Outcome]) -> String {
    let names: String = outcomes.iter().flat_map(|outcome| ["  ", &outcome.name, "\n"]).collect();
    format!("\n{heading}:\n{names}")
}

/// Reads the line that `tests/common/skip.rs` prints. To its test binary, a skipped test has passed.
fn missing_tool(outcome: &Outcome) -> Option<&str> {
    outcome
        .output
        .lines()
        .find_map(|line| Some(line.split_once("skipped ")?.1.split_once(", which needs ")?.1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_skipped_test_has_not_passed_and_a_failed_one_is_not_skipped() {
        const SKIPS: &str = "test x ... skipped x, which needs Go\n";
        let outcomes =
            [("a", true, ""), ("b", true, SKIPS), ("c", false, SKIPS)].map(|(name, has_passed, output)| {
                Outcome { name: name.to_owned(), has_passed, output: output.to_owned(), ..Outcome::default() }
            });
        let text = render(&outcomes, 0, Duration::ZERO);
        assert!(text.contains("Skipped for lack of Go:\n  b\n\nFailed:\n  c\n"), "{text}");
        assert!(text.ends_with("\n1 passed, 1 failed, 1 skipped\n"), "{text}");
    }
}
