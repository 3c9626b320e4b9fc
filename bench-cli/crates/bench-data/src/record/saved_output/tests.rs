use std::time::Duration;

use chacha20::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;
use crate::record::Validity;

const SERVERS: &str = ":servers {:send-count 6400,\n ...\n :msgs-per-op 3.25},\n :valid? true},\n";
const LATENCIES: &str = ":stable-latencies {0 0,\n 0.5 840, <- below 1000\n 1 1300},\n";

fn contents(text: &str) -> Vec<SavedContent> {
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
            SavedContent::Results(metrics) => Some(metrics.validity),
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
        let [SavedContent::WithoutVerdict(metrics)] = &contents(&text)[..] else {
            panic!("{text}")
        };
        let stable = metrics.stable.unwrap();
        assert_eq!(metrics.msgs_per_op, Some(3.25));
        assert_eq!(
            [stable.p50, stable.max],
            [840, 1300].map(Duration::from_millis).map(Some)
        );
        assert_eq!(stable.p95, None);
        assert_eq!(metrics.lost_count, None);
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
            let SavedContent::WithoutVerdict(metrics) = run.content else {
                panic!("{end}")
            };
            assert!(metrics.msgs_per_op.is_none_or(|ratio| ratio == 3.25));
            let median = metrics.stable.and_then(|stable| stable.p50);
            assert!(median.is_none_or(|median| median.as_millis() == 840));
        }
    }
}

#[test]
fn figures_never_get_the_verdict_of_another_output() {
    let good = "Everything looks good!\n";
    let figures = format!("{SERVERS}{LATENCIES}");
    let lossy = format!("{SERVERS}:lost-count 12,\n{LATENCIES}");
    let failure = ":workload {:valid? false,\n :lost-count 12,\n";
    let (valid, invalid) = (Some(Validity::Valid), Some(Validity::Invalid));
    for (text, expected) in [
        (format!("{lossy}:lost-count 0,\n...\n{good}"), invalid),
        (lossy.replace("},\n :valid? true},", "") + good, invalid),
        (
            format!("{failure}Analysis invalid!\n{figures}{good}"),
            valid,
        ),
        (format!("{failure}{figures}{good}"), valid),
        (format!("{good}{figures}"), None),
        (format!("{figures}```\n```\n{good}"), None),
        (format!("{figures}With retries:\n{good}"), None),
        (
            format!("{figures}Without retries:\n{failure}"),
            Some(Validity::Unknown),
        ),
        (
            format!("{SERVERS}After the repair:\n{LATENCIES}{good}"),
            None,
        ),
    ] {
        assert_eq!(verdicts(&text), [expected], "{text}");
    }
}

#[test]
fn the_tail_of_another_workload_gives_no_verdict() {
    let verdict_after = |tail| {
        verdicts(&format!(
            "{SERVERS}{LATENCIES}\n{tail},\n :valid? true}}\n\nEverything looks good!"
        ))
    };
    assert_eq!(verdict_after(":duplicated {},\n :range [0 9]}"), [None]);
    assert_eq!(
        verdict_after(":attempt-count 9,\n :never-read (),\n :duplicated {}}"),
        [Some(Validity::Valid)]
    );
}

#[test]
fn a_doubtful_verdict_is_named_with_its_line() {
    let runs = parse(&format!(
        "\n{SERVERS}{LATENCIES}Later:\nEverything looks good!"
    ))
    .unwrap();
    let warning = runs[0].warning.as_deref().unwrap();
    assert!(warning.contains("figures at line 2 "), "{warning}");
    assert!(warning.contains("the one at line 10 "), "{warning}");
}

#[test]
fn a_result_without_any_figure_is_refused() {
    let error = parse(":servers {:send-count 12,\n:stable-latencies {0 0,\n").unwrap_err();
    assert!(error.to_string().contains("line 1 has neither"), "{error}");
}

/// Each returns the prefix of the line with the given number.
const PREFIXES: [fn(usize) -> String; 11] = [
    |_| String::new(),
    |_| "// ".to_owned(),
    |_| "maelstrom-1  | ".to_owned(),
    |_| "    main_test.go:42: ".to_owned(),
    |line| format!("2026-03-01T10:00:{:02}.{}Z ", line % 60, line * 7919),
    |line| format!("test\tRun tests\t[10:00:{:02}] ", line % 60),
    |line| format!("#8 {}.{} ", line / 3, line * 37),
    |line| format!("{line:6}\t"),
    |line| format!("{line}{}", [':', '-'][line % 2]),
    |line| format!("200.log{}", [':', '-'][line % 2]),
    |line| format!("runs/tree-4.log{0}{line}{0}", [':', '-'][line % 2]),
];

fn prefixed(text: &str, prefix: fn(usize) -> String) -> String {
    let lines = text.lines().enumerate();
    lines
        .map(|(index, line)| prefix(index + 7) + line + "\n")
        .collect()
}

#[test]
fn a_log_is_the_same_behind_any_prefix() {
    for entry in [
        "INFO [2026-03-01 10:00:00,100] jepsen worker 0 - jepsen.util",
        "2026-03-01 10:00:00,100{GMT}\tINFO\t[jepsen worker 0] jepsen.util:",
    ] {
        let log = format!(
            "{entry} Command line:\nlein run test -w broadcast\n{entry} 0\t:invoke\t:read\tnil\n\
             {entry} Test crashed!\njava.io.IOException: Broken pipe\n\n\tat java.base\n10 nodes\n"
        );
        for prefix in PREFIXES {
            assert_eq!(prefix::strip(&prefixed(&log, prefix)), log);
        }
    }
}

#[test]
fn the_verdict_of_another_file_is_not_taken_from_grep() {
    let figures = prefixed(&format!("{SERVERS}{LATENCIES}"), |_| "200.log:".to_owned());
    for (file, expected) in [("200.log", Some(Validity::Valid)), ("400.log", None)] {
        assert_eq!(
            verdicts(&format!("{figures}{file}:Everything looks good!")),
            [expected]
        );
    }
}

/// Returns the end of the output of a run whose figures are derived from `id`.
fn output(id: u64, lost: u64) -> String {
    let valid = lost == 0;
    let verdict = if valid {
        "Everything looks good!"
    } else {
        "Analysis invalid!"
    };
    format!(
        "{{:perf {{:valid? true}},
 :stats {{:valid? true, :count 20, :ok-count 20, :fail-count 0, :info-count 0}},
 :net {{:all {{:send-count 111,
             :msgs-per-op 99.5}},
       :servers {{:send-count 70,
                 :msgs-per-op {id}.5}},
       :valid? true}},
 :workload {{:worst-stale (),
            :valid? {valid},
            :lost-count {lost},
            :stable-count {id},
            :never-read-count 0,
            :stable-latencies {{0 0,
                               0.5 {id}00,
                               0.95 {id}10,
                               0.99 {id}20,
                               1 {id}30}},
            :attempt-count {id},
            :duplicated {{}}}},
 :valid? {valid}}}


{verdict}"
    )
}

#[test]
fn slow_each_of_several_outputs_keeps_its_figures_and_borrows_no_verdict() {
    const PROSE: [&str; 4] = [
        "And then:\n",
        "```\n\n```\n",
        "\n## 400 ms\n\n",
        "With retries\n",
    ];
    const SERVERS_LINE: usize = 4;
    const LOST_LINE: usize = 9;
    const MAX_LINE: usize = 16;
    const LINE_COUNT: usize = 23;

    for seed in 0..1000 {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut text = String::new();
        let mut expected = Vec::new();
        let mut last_failed_fragment = 0;
        for id in 1..=rng.random_range(1..5) {
            let lost = id * rng.random_range(0..2);
            let kept = match rng.random_range(0..5) {
                0 => rng.random_range(MAX_LINE + 1..LINE_COUNT)..LINE_COUNT,
                1 => SERVERS_LINE + 2..rng.random_range(LOST_LINE..LOST_LINE + 3),
                _ => {
                    rng.random_range(0..=SERVERS_LINE)..rng.random_range(MAX_LINE + 1..=LINE_COUNT)
                }
            };
            if kept.contains(&MAX_LINE) {
                expected.push((id, lost, kept.end == LINE_COUNT));
            } else if lost > 0 {
                last_failed_fragment = id;
            }

            let whole = output(id, lost);
            let lines: Vec<&str> = whole.lines().collect();
            text += &prefixed(
                &lines[kept].join("\n"),
                PREFIXES[rng.random_range(0..PREFIXES.len())],
            );
            text += PROSE[rng.random_range(0..PROSE.len())];
        }

        let runs = parse(&text).unwrap_or_else(|error| panic!("{error:#} in\n{text}"));
        assert_eq!(runs.len(), expected.len(), "{text}");
        for (run, (id, lost, has_last_line)) in runs.iter().zip(expected) {
            let (SavedContent::Results(metrics) | SavedContent::WithoutVerdict(metrics)) =
                &run.content
            else {
                panic!("{text}")
            };
            let stable = metrics.stable.unwrap();
            assert_eq!(metrics.msgs_per_op, Some(id as f64 + 0.5), "{text}");
            assert_eq!(
                [stable.p50, stable.max],
                [id * 100, id * 100 + 30]
                    .map(Duration::from_millis)
                    .map(Some),
                "{text}"
            );
            assert_eq!(
                [metrics.lost_count, metrics.stable_count],
                [lost, id].map(Some),
                "{text}"
            );
            assert!(
                metrics.attempt_count.is_none_or(|count| count == id),
                "{text}"
            );

            let allowed: &[Validity] = match (lost, has_last_line) {
                (0, true) => &[Validity::Valid],
                // The only result of an output also gets the failure of a later fragment, which has no result of its own.
                (0, false) if last_failed_fragment > id => {
                    &[Validity::Valid, Validity::Unknown, Validity::Invalid]
                }
                (0, false) => &[Validity::Valid, Validity::Unknown],
                _ => &[Validity::Invalid],
            };
            assert!(allowed.contains(&metrics.validity), "{text}");
        }
    }
}
