//! The answers that every broadcast node owes its clients on a healthy network, and once partitions have healed.
//!
//! Maelstrom's checker only looks at operations that have succeeded. A node without a final read therefore lacks no
//! value, and a refused broadcast costs neither messages nor latency.
//!
//! During the first 3 s, a broadcast node may refuse a type of request that it has not yet served. Apart from those refusals,
//! a run without faults fails if three operations fail, or if a node never serves some type of request.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::time::Duration;

use bench_harness::checker::counterexample::list;
use bench_harness::history::{History, Op, OpType, Process};
use bench_harness::settings::{Fault, Settings, WorkloadKind};

use super::{Cause, Finding};

/// For this long, a node may fail the requests of a type that it has not served yet.
const START_UP: Duration = Duration::from_secs(3);

/// The number of failures after the start-up from which they are no isolated incident.
const MIN_PERSISTENT_FAILURES: usize = 3;

/// Returns whether every message arrives, and no node is disturbed.
pub fn has_healthy_network(settings: &Settings) -> bool {
    settings.nemesis.faults.is_empty() && settings.message_faults.loss == 0.0
}

pub(super) fn find(history: &History, settings: &Settings) -> Vec<Finding> {
    let events = history.events();
    if history.workload() != WorkloadKind::Broadcast || !events.iter().any(has_failed) {
        return Vec::new();
    }

    // A correct node may refuse requests during a fault, and one that was killed or paused while it recovers.
    if events.iter().any(|event| event.process == Process::Nemesis) {
        let faults = settings.nemesis.faults;
        if faults.is_empty() || !faults.without(Fault::Partition).is_empty() {
            return Vec::new();
        }
        return Vec::from_iter(missing_final_reads(
            history,
            settings.message_faults.loss == 0.0,
        ));
    }

    let is_healthy = has_healthy_network(settings);
    let mut findings = Vec::from_iter(missing_final_reads(history, is_healthy));
    if is_healthy && findings.is_empty() {
        findings.extend(persistent_failures(history));
    }
    findings
}

fn has_failed(event: &Op) -> bool {
    !matches!(event.kind, OpType::Invoke | OpType::Ok)
}

fn missing_final_reads(history: &History, is_reliable: bool) -> Option<Finding> {
    let final_reads = history.events().iter().filter(|event| event.is_final);
    let answering: BTreeSet<_> = final_reads
        .clone()
        .filter(|read| read.kind == OpType::Ok)
        .map(|read| history.node_of(read.process))
        .collect();
    let failed: Vec<&Op> = final_reads
        .filter(|read| has_failed(read) && !answering.contains(&history.node_of(read.process)))
        // A node that asks its peers first can wait for a message that was lost.
        .filter(|read| is_reliable || !read.is_time_out())
        .collect();
    if failed.is_empty() {
        return None;
    }

    let what = if failed.iter().all(|read| is_refused(read)) {
        "answered the last read with an error"
    } else if failed.iter().all(|read| read.is_time_out()) {
        "did not answer the last read"
    } else {
        "gave no valid answer to the last read"
    };
    let sentence = format!(
        "{} {what}, so values may be missing there",
        nodes_of(&failed, history)
    );
    Some(Finding::new(Cause::NoFinalRead, sentence))
}

/// Returns whether the node has replied with an error.
fn is_refused(completion: &Op) -> bool {
    let failure = completion.failure.as_ref();
    !completion.is_time_out() && failure.is_some_and(|failure| failure.malformation().is_none())
}

fn persistent_failures(history: &History) -> Option<Finding> {
    let completions: Vec<&Op> = history
        .events()
        .iter()
        .filter(|event| event.kind != OpType::Invoke)
        .collect();

    let mut working = BTreeSet::new();
    let mut failed = Vec::new();
    let mut after_start_up = 0;
    for &completion in &completions {
        if completion.kind == OpType::Ok {
            working.insert(handler(completion, history));
            continue;
        }
        failed.push(completion);
        if working.contains(&handler(completion, history))
            || is_after_start_up(history.event(completion.invocation))
        {
            after_start_up += 1;
        }
    }

    // An ignored request holds its client up for seconds, so a short run has too few of them to count.
    let has_dead_handler = failed
        .iter()
        .any(|failure| is_after_start_up(failure) && !working.contains(&handler(failure, history)));
    if after_start_up < MIN_PERSISTENT_FAILURES && !has_dead_handler {
        return None;
    }

    let sentence = format!(
        "{} of {} operations ({:.1} %) failed on a healthy network, at {}",
        failed.len(),
        completions.len(),
        100.0 * failed.len() as f64 / completions.len() as f64,
        nodes_of(&failed, history)
    );
    Some(Finding::new(Cause::NeverSucceeded, sentence))
}

/// Returns the node of an operation, and the type of its request.
fn handler<'a>(operation: &Op, history: &'a History) -> (Cow<'a, str>, &'static str) {
    (
        history.node_of(operation.process),
        operation.function.name(),
    )
}

fn is_after_start_up(event: &Op) -> bool {
    Duration::from_nanos(event.time) > START_UP
}

fn nodes_of(operations: &[&Op], history: &History) -> String {
    let nodes: BTreeSet<_> = operations
        .iter()
        .map(|operation| history.node_of(operation.process))
        .collect();
    list(nodes.iter())
}

#[cfg(test)]
mod tests {
    use bench_harness::history::file::read_edn_of;

    use super::*;

    const OK: &str = ":type :ok, :value [1]";
    const REFUSED: &str = r#":type :fail, :value nil, :error [:temporarily-unavailable "busy"]"#;
    const TIMED_OUT: &str = ":type :fail, :value nil, :error :net-timeout";

    /// Judges reads that end in `completions`. Four clients of two nodes take turns, one every 400 ms.
    fn finding(completions: &[&str], is_final: bool, settings: &Settings) -> Option<String> {
        let mut text = String::new();
        for (number, completion) in completions.iter().enumerate() {
            let process = number % 4;
            let time = number * 400_000_000;
            for (step, fields) in [":type :invoke, :value nil", completion]
                .into_iter()
                .enumerate()
            {
                let index = 2 * number + step;
                text += &format!(
                    "{{:index {index}, :time {time}, :process {process}, :f :read, :final? {is_final}, {fields}}}\n"
                );
            }
        }
        let mut history = read_edn_of(&text, WorkloadKind::Broadcast).unwrap();
        history.set_nodes(&["n0", "n1"].map(str::to_owned), 4);
        find(&history, settings)
            .pop()
            .map(|finding| finding.sentence)
    }

    #[test]
    fn every_node_needs_a_final_read_whatever_prevents_it() {
        let healthy = &Settings::default();
        for (reads, expected) in [
            (
                [OK, REFUSED, OK, REFUSED],
                "n1 answered the last read with an error",
            ),
            (
                [OK, TIMED_OUT, OK, TIMED_OUT],
                "n1 did not answer the last read",
            ),
            ([OK, REFUSED, OK, TIMED_OUT], "n1 gave no valid answer"),
        ] {
            let found = finding(&reads, true, healthy).unwrap();
            assert!(found.starts_with(expected), "{found}");
        }
        assert_eq!(finding(&[OK, REFUSED, OK, OK], true, healthy), None);
    }

    #[test]
    fn lost_messages_excuse_a_timeout() {
        let mut lossy = Settings::default();
        lossy.message_faults.loss = 0.1;
        assert_eq!(finding(&[OK, TIMED_OUT], true, &lossy), None);
    }

    #[test]
    fn a_node_may_refuse_requests_only_while_it_starts() {
        let judge = |reads: &[[&str; 6]]| finding(&reads.concat(), false, &Settings::default());
        assert_eq!(judge(&[[REFUSED; 6], [OK; 6]]), None);
        assert_eq!(judge(&[[OK; 6], [OK, OK, OK, REFUSED, OK, OK]]), None);
        assert_eq!(
            judge(&[[OK; 6], [OK, REFUSED, OK, REFUSED, OK, REFUSED]]).unwrap(),
            "3 of 12 operations (25.0 %) failed on a healthy network, at n1"
        );
        assert!(judge(&[[REFUSED; 6], [REFUSED; 6], [OK; 6]]).is_some());
        assert!(judge(&[[OK, TIMED_OUT, OK, TIMED_OUT, OK, TIMED_OUT]; 2]).is_some());
    }
}
