use std::time::Duration;

use super::*;
use crate::record::{MaybeMissing as _, Validity};

const SERVERS: &str = ":servers {:send-count 6400,\n ...\n :msgs-per-op 3.25},\n :valid? true},\n";
const LATENCIES: &str = ":stable-latencies {0 0,\n 0.5 840, <- below 1000\n 1 1300},\n";

fn contents(text: &str) -> Vec<Content> {
    parse(text)
        .unwrap()
        .into_iter()
        .map(|run| run.content)
        .collect()
}

fn verdicts(text: &str) -> Vec<Option<Validity>> {
    contents(text)
        .iter()
        .map(|content| match content {
            Content::Results(metrics) => Some(metrics.validity),
            _ => None,
        })
        .collect()
}

#[test]
fn an_excerpt_has_only_the_figures_that_it_shows() {
    let plain = format!(":all {{:msgs-per-op 5.3}},\n{SERVERS}:stale (1 2 …),\n{LATENCIES}");
    for text in [
        plain.replace('\n', "\n// "),
        plain.replace('\n', "\r\n> "),
        format!("Look at `:servers`:\n```\n{LATENCIES}```\nAnd the messages:\n```\n{SERVERS}```"),
        plain.replace("3.25},\n :valid? true},", "3.25"),
        plain,
    ] {
        let [Content::WithoutVerdict(metrics)] = &contents(&text)[..] else {
            panic!("{text}")
        };
        let stable = metrics.stable.unwrap();
        assert_eq!(metrics.msgs_per_op, Some(3.25));
        assert_eq!(
            [stable.p50, stable.max],
            [840, 1300].map(Duration::from_millis)
        );
        assert_eq!(stable.p95.known(), None);
        assert_eq!(metrics.lost_count.known(), None);
    }
}

#[test]
fn only_the_verdict_over_all_checkers_passes_a_run() {
    for (before, after, expected) in [
        (":workload {:valid? true,", "", None),
        ("", ":valid? true}", None),
        (
            "",
            ":duplicated {}},\n :valid? true}",
            Some(Validity::Valid),
        ),
        ("", "Everything looks good!", Some(Validity::Valid)),
        ("", "Analysis invalid!", Some(Validity::Invalid)),
        (":lost-count 3,", "", Some(Validity::Invalid)),
        (
            ":valid? false,",
            "Everything looks good!",
            Some(Validity::Invalid),
        ),
    ] {
        let text = format!("{SERVERS}{LATENCIES}{SERVERS}{before}{LATENCIES}{after}");
        assert_eq!(verdicts(&text), [None, expected], "{text}");
    }
}

#[test]
fn ambiguous_figures_are_refused_with_their_line() {
    for (text, expected) in [
        (
            format!("{LATENCIES}:msgs-per-op 5.3"),
            ":msgs-per-op at line 4",
        ),
        (
            format!(":all {{:msgs-per-op 5.3}}\n{LATENCIES}"),
            ":msgs-per-op at line 1",
        ),
        (
            format!("{SERVERS}{SERVERS}{LATENCIES}"),
            "the result at line 1 lacks",
        ),
        (
            LATENCIES.replace("1300", "13"),
            "line 1: the latencies must rise",
        ),
        (SERVERS.repeat(MAX_RESULTS + 1), "more than 1000 results"),
    ] {
        let error = format!("{:#}", parse(&text).unwrap_err());
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_text_that_is_cut_off_never_gives_a_shorter_number() {
    let text = format!("{SERVERS}{LATENCIES}");
    for end in 0..text.len() {
        for run in parse(&text[..end]).unwrap_or_default() {
            let Content::WithoutVerdict(metrics) = run.content else {
                panic!("{end}")
            };
            assert!(metrics.msgs_per_op.is_none_or(|ratio| ratio == 3.25));
            let median = metrics.stable.and_then(|stable| stable.p50.known());
            assert!(median.is_none_or(|median| median.as_millis() == 840));
        }
    }
}
