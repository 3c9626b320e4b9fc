use std::fmt::Write as _;

use serde_json::{Value as Json, json};

use super::check;
use super::{Caller, Function, Invocation, Kafka, Malformed, Settings, Workload as _, keys};
use crate::checker::{Validity, WorkloadResult};
use crate::edn::Value;
use crate::history;
use crate::rng_streams::{RngStream, StreamPurpose};
use crate::settings::WorkloadKind;

/// A bug in the model server. It strikes each operation with probability 1/10.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Bug {
    Nothing,
    /// Forgets an acknowledged message.
    Loses,
    /// Stores a message twice.
    Repeats,
    /// Gives a message the previous message's offset.
    Replaces,
    /// Omits the second message of a poll.
    Skips,
    /// Starts a poll one message too early.
    Returns,
    /// Stores a message but reports failure.
    Denies,
}

/// Generates a history of four processes and a model server with three logs. Operations overlap, and take
/// effect when they complete. Offsets have gaps, and are as large as timestamps in nanoseconds.
fn history(bug: Bug, seed: u64) -> String {
    const FIRST: i64 = 1_700_000_000_000_000_000;
    let mut rng = RngStream::new(seed, StreamPurpose::Generator);
    let (mut text, mut index) = (String::new(), 0);
    let mut line = |kind: &str, process: usize, operation: &str| {
        let _ = writeln!(
            text,
            "{{:index {index}, :time {index}, :type :{kind}, :process {process}, {operation}}}"
        );
        index += 1;
    };
    let mut logs: [Vec<(i64, i64)>; 3] = Default::default();
    let mut positions = [[0_usize; 3]; 4];
    let mut running: [Option<Option<i64>>; 4] = [None; 4];
    let mut names = [0, 1, 2, 3];
    let keys = r#":f :assign, :value ["0" "1" "2"]"#;
    for step in 0..1_060 {
        let process = rng.index(4);
        let key = process % 3;
        let name = names[process];
        let goes_wrong = rng.below(10) == 0;
        let is = |what| goes_wrong && bug == what;
        match running[process].take() {
            // At the end, new processes poll everything.
            None if step >= 1_000 => {
                names[process] += 4;
                let name = names[process];
                line("invoke", name, keys);
                line("ok", name, keys);
                positions[process] = [0; 3];
                line("invoke", name, ":f :poll, :value [[:poll]]");
                running[process] = Some(None);
            }
            None => {
                let value = (rng.below(2) == 0).then_some(step);
                line(
                    "invoke",
                    name,
                    &match value {
                        Some(value) => format!(":f :send, :value [[:send \"{key}\" {value}]]"),
                        None => ":f :poll, :value [[:poll]]".to_owned(),
                    },
                );
                running[process] = Some(value);
            }
            Some(Some(value)) => {
                let log = &mut logs[key];
                let last = log.last().map_or(FIRST, |(offset, _)| *offset);
                let offset = if is(Bug::Replaces) {
                    last
                } else {
                    last + 1 + rng.below(2) as i64
                };
                log.extend((!is(Bug::Loses)).then_some((offset, value)));
                log.extend(is(Bug::Repeats).then_some((offset + 1, value)));
                let (kind, sent) = match is(Bug::Denies) {
                    true => ("fail", format!("{value}")),
                    false => ("ok", format!("[{offset} {value}]")),
                };
                line(
                    kind,
                    name,
                    &format!(":f :send, :value [[:send \"{key}\" {sent}]]"),
                );
            }
            Some(None) => {
                let mut polled = String::new();
                for (key, log) in logs.iter().enumerate() {
                    let position = &mut positions[process][key];
                    let from = position.saturating_sub(usize::from(is(Bug::Returns)));
                    let mut messages: Vec<String> = log[from..]
                        .iter()
                        .map(|(offset, value)| format!("[{offset} {value}]"))
                        .collect();
                    if is(Bug::Skips) && messages.len() > 2 {
                        messages.remove(1);
                    }
                    *position = log.len();
                    if !messages.is_empty() {
                        let _ = write!(polled, "\"{key}\" [{}] ", messages.join(" "));
                    }
                }
                line(
                    "ok",
                    name,
                    &format!(":f :poll, :value [[:poll {{{polled}}}]]"),
                );
            }
        }
    }
    text
}

fn checked(text: &str) -> WorkloadResult {
    check(&history::file::read_edn_of(text, WorkloadKind::Kafka).expect("a history"))
}

fn detail<'a>(verdict: &'a WorkloadResult, name: &str) -> &'a Value {
    verdict
        .details
        .iter()
        .find(|(other, _)| *other == name)
        .map(|(_, value)| value)
        .expect("a detail")
}

#[test]
fn each_bug_has_its_anomaly() {
    for (bug, expected) in [
        (Bug::Nothing, "()"),
        (Bug::Loses, ":lost-write"),
        (Bug::Repeats, ":duplicate"),
        (Bug::Replaces, ":inconsistent-offsets"),
        (Bug::Skips, ":int-poll-skip"),
        (Bug::Returns, ":nonmonotonic-poll"),
        (Bug::Denies, ":G1a"),
    ] {
        for seed in 0..3 {
            let verdict = checked(&history(bug, seed));
            let found = detail(&verdict, "error-types").to_string();
            assert!(found.contains(expected), "{bug:?}, seed {seed}: {found}");
            assert_eq!(verdict.validity, Validity::of(bug == Bug::Nothing));
            assert!(
                verdict.notes[0].contains("real Maelstrom needs memory"),
                "{:?}",
                verdict.notes
            );
        }
    }
}

#[test]
fn a_message_that_is_no_whole_number_is_shown_as_it_was_written() {
    for written in ["\"7\"", "7.0", "nil"] {
        let verdict = checked(&format!(
            "{{:index 0, :time 0, :type :invoke, :process 0, :f :poll, :value [[:poll]]}}\n\
             {{:index 1, :time 1, :type :ok, :process 0, :f :poll, :value [[:poll {{\"1\" [[0 {written}]]}}]]}}"
        ));
        assert_eq!(verdict.validity, Validity::Unknown);
        assert!(
            verdict.stories[0]
                .headline
                .contains(&format!("returned {written} in a poll")),
            "{verdict:?}"
        );
    }
}

/// Answers a `request` of an operation on the key 7, and returns where the client will poll next.
fn positions_after(request: &'static str, reply: &Json) -> Result<Json, Malformed> {
    let mut kafka = Kafka::new(&Settings::default());
    let operation = &Invocation::new(Function::Assign, keys(["7".to_owned()]));
    kafka.answered(
        Caller {
            process: 0,
            history: &mut crate::history::History::default(),
            operation,
            request,
        },
        reply.as_object().unwrap(),
    )?;
    Ok(json!(kafka.thread(0).positions))
}

#[test]
fn null_is_an_empty_list_but_no_map() {
    let polled = |msgs| positions_after("poll", &json!({"type": "poll_ok", "msgs": msgs}));
    assert_eq!(polled(json!({"7": null})), Ok(json!({"7": 0})));
    assert!(polled(Json::Null).is_err());
}

#[test]
fn a_new_key_is_polled_from_its_start_as_under_maelstrom() {
    for committed in [-1, 5] {
        let reply = json!({"type": "list_committed_offsets_ok", "offsets": {"7": committed}});
        assert_eq!(
            positions_after("list_committed_offsets", &reply),
            Ok(json!({"7": 0}))
        );
    }
}
