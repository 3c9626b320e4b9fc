//! Finds the batch timeout among the logged arguments of a node.

use std::time::Duration;

use bench_test::options::durations::{DefaultUnit, parse_duration};

use crate::spec::RunSpec;

/// Returns the name of the argument that is the batch timeout, and its value in each run. That is the only duration
/// that all runs have, or else the only one that varies. Returns `None` if it would be a guess.
pub fn logged_timeouts(runs: &[&RunSpec]) -> Option<(String, Vec<Duration>)> {
    let all: Vec<_> = runs.iter().map(|run| durations(&run.args)).collect();
    let shared = all.first()?.iter().filter_map(|(name, _)| {
        let value = |own: &Vec<(String, Duration)>| Some(own.iter().find(|(other, _)| other == name)?.1);
        Some((name.clone(), all.iter().map(value).collect::<Option<Vec<_>>>()?))
    });
    let mut shared: Vec<_> = shared.collect();
    if shared.len() > 1 {
        shared.retain(|(_, values)| values.iter().any(|value| *value != values[0]));
    }
    shared.pop().filter(|_| shared.is_empty())
}

/// Lists the arguments that may be a batch timeout, by their unit or their name.
fn durations(args: &[String]) -> Vec<(String, Duration)> {
    let duration = |(index, word): (usize, &String)| {
        let flag = args[..index].last().filter(|flag| flag.starts_with('-') && !flag.contains('='));
        let positional = format!("argument {}", index + 1);
        let (name, value) = word.split_once('=').unwrap_or((flag.unwrap_or(&positional), word));
        let lower = name.to_lowercase();
        let has = |words: &[&str]| words.iter().any(|word| lower.contains(word));
        let is_seconds =
            has(&["sec"]) && !has(&["msec", "millisec"]) || lower.ends_with("-s") || lower.ends_with("_s");
        let is_named = has(&["timeout", "batch", "interval", "delay", "period", "flush", "tick"]);
        let is_timer = (is_named || value.ends_with('s')) && !has(&["size", "count", "retry", "rpc"]);
        let unit = if is_seconds { DefaultUnit::Seconds } else { DefaultUnit::Milliseconds };
        Some((name.to_owned(), parse_duration(value, unit).ok().filter(|_| is_timer)?))
    };
    args.iter().enumerate().filter_map(duration).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec::Node;

    #[test]
    fn only_an_unmistakable_timeout_is_taken() {
        for (lines, expected) in [
            (["--batch-timeout=100ms", "--batch-timeout=0.2s"], Some([100, 200])),
            (["-interval 100 -wait 1s", "-interval 200 -wait 1s"], Some([100, 200])),
            (["--flush-secs 0.1", "--flush-secs 2"], Some([100, 2_000])),
            (["100ms", "200ms"], Some([100, 200])),
            (["100", "200"], None),
            (["--batch-size 100", "--batch-size 200"], None),
            (["--timeout 0.1", "--timeout 0.2"], None),
            (["--a 1s --b 2s", "--a 2s --b 3s"], None),
            (["--timeout 100", ""], None),
        ] {
            let [one, other] = lines.map(|line| RunSpec {
                args: line.split_whitespace().map(str::to_owned).collect(),
                ..RunSpec::without_settings(Node::Bundled)
            });
            let found = logged_timeouts(&[&one, &other]).map(|(_, values)| values);
            assert_eq!(found, expected.map(|all| all.map(Duration::from_millis).to_vec()), "{lines:?}");
        }
    }
}
