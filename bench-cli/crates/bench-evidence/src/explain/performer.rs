//! Finds the node that actually performed an operation. The node that the client contacted may have forwarded
//! the request to another one.

use std::collections::BTreeSet;

use bench_harness::address::{Address, NodeId};
use bench_harness::checker::counterexample::{Counterexample, WitnessOp};
use bench_harness::history::{History, OpType};

use super::seconds;
use crate::store::journal::{Journal, Message};

/// The node that performed an operation, and the time of its reply.
struct Performed<'a> {
    node: &'a str,
    place: NodeId,
    at: u64,
    /// The node that the client contacted, if it forwarded the request.
    asked: Option<&'a str>,
    function: &'static str,
}

/// Follows the replies backwards from the client's node to the node that performed the operation.
fn performed<'a>(
    history: &'a History,
    journal: &Journal,
    witness: &WitnessOp,
) -> Option<Performed<'a>> {
    let names = history.nodes();
    let end = history.event(witness.operation);
    let asked = names
        .iter()
        .position(|name| **name == *history.node_of(end.process))?;
    let (begin, function) = (history.event(end.invocation).time, end.function.name());
    // Match only the end of the message type, so that types such as `forwarded_read_ok` are found too.
    let answer = format!("{function}_ok\"");
    let (mut place, mut at) = (NodeId(asked as u32), end.time);
    // An error does not name its request, so it cannot be followed.
    let max_hops = if end.kind == OpType::Ok {
        names.len()
    } else {
        0
    };
    for _ in 0..max_hops {
        let answers = journal.messages().iter().filter(|message| {
            message.dest == Address::Node(place)
                && message.sent >= begin
                && message.delivered.is_some_and(|delivered| delivered <= at)
                && message.body.contains(&answer)
        });
        let answers: BTreeSet<(NodeId, u64)> =
            answers.map(|message| (message.src, message.sent)).collect();
        // Replies from several nodes indicate a quorum, not forwarding, so stop here.
        let (Some(first), Some(last)) = (answers.first(), answers.last()) else {
            break;
        };
        if first.0 != last.0 {
            break;
        }
        (place, at) = *last;
    }
    let name = |place: usize| names[place].as_str();
    let asked = (place.index() != asked).then(|| name(asked));
    Some(Performed {
        node: name(place.index()),
        place,
        at,
        asked,
        function,
    })
}

/// Returns the name of the node that performed an operation.
pub fn node<'a>(history: &'a History, journal: &Journal, witness: &WitnessOp) -> Option<&'a str> {
    performed(history, journal, witness).map(|performed| performed.node)
}

/// Describes which of the two operations were forwarded, and to which nodes.
fn forwarding(operations: [&Performed<'_>; 2]) -> String {
    let mut sentences = Vec::from_iter(operations.into_iter().filter_map(
        |Performed {
             node,
             asked,
             function,
             ..
         }| {
            Some(format!(
                "{} forwarded the {function} to {node}. ",
                (*asked)?
            ))
        },
    ));
    sentences.dedup();
    sentences.concat()
}

/// Explains which nodes assigned the same offset or id twice. Returns `None` if neither request was
/// forwarded.
pub(super) fn of_duplicate(
    history: &History,
    counterexample: &Counterexample,
    journal: &Journal,
) -> Option<String> {
    let what = match counterexample.kind.as_str() {
        "inconsistent-offsets" => "offset",
        "same-id" | "same-id-elsewhere" => "id",
        _ => return None,
    };
    let [one, other] = &counterexample.moments[..] else {
        return None;
    };
    let overlap = history.began(other.operation) <= history.event(one.operation).time;
    let (one, other) = (
        performed(history, journal, one)?,
        performed(history, journal, other)?,
    );
    if [&one, &other].iter().any(|it| it.function == "poll") || one.asked.or(other.asked).is_none()
    {
        return None;
    }
    let (forwarded, node) = (forwarding([&one, &other]), one.node);
    Some(if node != other.node {
        format!(
            "{forwarded}{node} and {} both assigned this {what}. Only one node may decide.",
            other.node
        )
    } else if overlap {
        format!(
            "{forwarded}{node} assigned this {what} twice, to two requests that it handled at the same time. \
             Check what concurrent handlers in {node} share, and how they lock it."
        )
    } else {
        format!(
            "{forwarded}{node} assigned this {what} twice. Check how {node} computes the next {what}."
        )
    })
}

/// Explains which node used a stale register value or lost a write, with advice.
pub(crate) fn in_words(
    history: &History,
    counterexample: &Counterexample,
    journal: &Journal,
) -> Option<String> {
    let [.., before, last] = &counterexample.moments[..] else {
        return None;
    };
    let performed = |witness| performed(history, journal, witness);
    let (before, last) = (performed(before)?, performed(last)?);
    let is_old = counterexample.kind.starts_with("old-value");
    let kind = match counterexample.kind.trim_end_matches("-elsewhere") {
        kind @ ("old-value" | "refused-write") if before.node != last.node => {
            format!("{kind}-elsewhere")
        }
        kind => kind.to_owned(),
    };
    let mut words = forwarding([&before, &last]);
    let is_question = |message: &&Message| {
        message.src == last.place && message.sent <= last.at && !message.is_answer()
    };
    let asked = journal
        .messages()
        .iter()
        .filter(is_question)
        .map(|message| message.sent)
        .max();
    if is_old && before.node != last.node && asked.is_none_or(|asked| asked < before.at) {
        let since = asked.map_or(String::new(), |asked| format!(" since {}", seconds(asked)));
        words += &format!(
            "{} answered by itself: it had asked no other node or service{since}. ",
            last.node
        );
    }
    let advice = Counterexample::new(
        &kind,
        &[("node", &last.node), ("other", &before.node)],
        Vec::new(),
    )
    .advice;
    Some(words + &advice)
}

#[cfg(test)]
mod tests {
    use bench_harness::settings::{Settings, WorkloadKind};
    use bench_harness::verdict;

    use crate::explain::tests::{history, journal};
    use crate::explain::text;

    #[test]
    fn an_offset_is_assigned_by_the_node_that_the_send_was_forwarded_to() {
        let history = history(
            WorkloadKind::Kafka,
            &[
                (0, 0, "invoke", "send", r#"[[:send "1" 7]]"#),
                (1, 1, "invoke", "send", r#"[[:send "1" 8]]"#),
                (5, 1, "ok", "send", r#"[[:send "1" [0 8]]]"#),
                (6, 0, "ok", "send", r#"[[:send "1" [0 7]]]"#),
            ],
        );
        let counterexamples = verdict::check(&history, &Settings::default())
            .workload
            .stories;
        let journal = journal(&[(1, 0, 4, r#"{"type":"send_ok","in_reply_to":1}"#.to_owned())]);
        let told = text(&history, &counterexamples, Some(&journal));
        assert!(
            told.contains("n0 forwarded the send to n1. n1 assigned this offset twice, to two"),
            "{told}"
        );
    }

    /// n0 acknowledges the write of 2 after that of 1, and then n1 answers a read with 1.
    #[test]
    fn the_node_that_answered_is_named_and_not_the_one_that_was_asked() {
        let history = history(
            WorkloadKind::LinKv,
            &[
                (0, 0, "invoke", "write", "[0 1]"),
                (2, 0, "ok", "write", "[0 1]"),
                (10, 0, "invoke", "write", "[0 2]"),
                (14, 0, "ok", "write", "[0 2]"),
                (20, 1, "invoke", "read", "[0 nil]"),
                (24, 1, "ok", "read", "[0 1]"),
            ],
        );
        let counterexamples = verdict::check(&history, &Settings::default())
            .workload
            .stories;
        let passed_on = |of: u32, at, function: &str| {
            let answer = format!(r#"{{"type":"{function}_ok","in_reply_to":1}}"#);
            [
                (of, 2, at, format!(r#"{{"type":"{function}","key":0}}"#)),
                (2, of, at + 1, answer),
            ]
        };
        for (messages, expected) in [
            // n2 has lost the write.
            (
                [passed_on(0, 11, "write"), passed_on(1, 21, "read")].concat(),
                "n0 forwarded the write to n2. n1 forwarded the read to n2. n2 had the newer value.",
            ),
            // n2 was behind.
            (
                passed_on(1, 21, "read").to_vec(),
                "n1 forwarded the read to n2. n2 answered by itself: it had asked no other node or service. \
                 n2 used a copy that was behind n0.",
            ),
            // A quorum has answered, and n1 decided.
            (
                [
                    passed_on(1, 21, "read").to_vec(),
                    vec![(0, 1, 22, r#"{"type":"read_ok"}"#.to_owned())],
                ]
                .concat(),
                "n1 used a copy that was behind n0.",
            ),
        ] {
            let told =
                text(&history, &counterexamples, Some(&journal(&messages))).replace('\n', " ");
            assert!(told.contains(expected), "{told}");
        }
    }
}
