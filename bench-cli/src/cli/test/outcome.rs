//! What people read about the outcome of a run: the faults and their causes, the page with all messages, and
//! the command that repeats the run.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use bench_harness::edn::Value;
use bench_harness::settings::{Settings, node_names};
use bench_test::explain;
use bench_test::options::engine::ClockKind;
use bench_test::options::shell;
use bench_test::options::usage::{BATCH_TIMEOUT_VARIABLE, PROGRAM, differing_flags};
use bench_test::output::{terminal, wrap};
use bench_test::page::{FILE, RunPage, Traffic};
use bench_test::runner::{Repetition, TestConfig, TestResult, message_storm};

use super::settings_of;

/// All that is wrong with a run, in words; empty if nothing is.
pub fn explained(spec: &TestConfig, finished: &TestResult) -> String {
    problems(finished, &chatter(spec, finished).unwrap_or_default()).join("\n\n")
}

/// What went wrong in a run, in words: causes first. `chatter` is the warning about too many messages.
pub fn problems(finished: &TestResult, chatter: &str) -> Vec<String> {
    let explained = explain::text(&finished.history, &finished.stories, Some(&finished.journal));
    let causes = [chatter, &finished.cause].map(|text| wrap::message(text, explain::width()));
    let all = causes.into_iter().chain([explained, complaints(finished)]);
    let all = all.chain([finished.diagnosis.trim_end().to_owned()]).chain(finished.overlooked.clone());
    all.filter(|paragraph| !paragraph.is_empty()).collect()
}

/// What the nodes of a fault wrote to stderr last that looks like an error, if their runtimes reported none.
fn complaints(finished: &TestResult) -> String {
    const SIGNS: [&str; 12] = [
        "cannot",
        "denied",
        "discard",
        "drop",
        "error",
        "exceeded",
        "fail",
        "full",
        "refused",
        "timed out",
        "timeout",
        "unable",
    ];
    let story = finished.stories.first().filter(|_| finished.cause.is_empty());
    let moments = story.map_or(&[][..], |story| &story.moments);
    let nodes: BTreeSet<_> =
        moments.iter().map(|moment| finished.history.node_at(moment.operation)).collect();
    let complaint = |node: &Cow<'_, str>| {
        let log = std::fs::read(finished.directory.join(format!("node-logs/{node}.log"))).ok()?;
        // Some libraries log each message. Its text is no complaint.
        let is_one = |line: &&str| {
            let line = line.to_lowercase();
            !line.contains('{') && SIGNS.iter().any(|sign| line.contains(sign))
        };
        let line = String::from_utf8_lossy(&log).lines().rfind(is_one)?.chars().take(200).collect::<String>();
        Some(format!("{node} wrote to STDERR: {line}"))
    };
    nodes.iter().filter_map(complaint).collect::<Vec<_>>().join("\n")
}

/// A warning for nodes of a set that send far more messages than needed.
pub fn chatter(spec: &TestConfig, finished: &TestResult) -> Option<String> {
    let Settings { workload, node_count, latency, .. } = &spec.settings;
    if !workload.is_set() {
        return None;
    }
    let round_trip = 2 * latency.mean;
    let hasty = finished.journal.hasty_resends(round_trip).map(|hasty| {
        let names = finished.history.nodes();
        let [src, dest] = [hasty.link.0, hasty.link.1].map(|node| names[node.index()].as_str());
        format!(
            "WARN {src} sent requests to {dest} again after {} ms, before the answer could arrive: a round trip takes {} ms. \
             {:.0} % of all messages between nodes were such repeats. Wait longer before sending again.",
            hasty.after.as_millis(),
            round_trip.as_millis(),
            hasty.share * 100.0
        )
    });
    hasty.or_else(|| endless_gossip(&finished.results, *node_count))
}

/// A warning for nodes that send far more messages than any algorithm needs.
fn endless_gossip(results: &Value, nodes: usize) -> Option<String> {
    let (flooding, most) = (message_storm::flooding(nodes), message_storm::most_per_operation(nodes));
    let messages = results.at(&[":net", ":servers", ":msgs-per-op"])?.as_float()?;
    (messages > most as f64).then(|| {
        format!(
            "WARN The nodes sent {messages:.0} messages per operation. If all of them forward each value to all others, which \
             answer, {nodes} nodes need {flooding}. Forward a value only when the node receives it for the first time, and \
             repeat it only if no answer comes."
        )
    })
}

/// Writes the page that shows the run. Returns its path.
pub fn write_page(spec: &TestConfig, finished: &TestResult) -> io::Result<PathBuf> {
    let title = command(spec, PROGRAM);
    let overlooked = finished.overlooked.as_deref().unwrap_or_default();
    let problems = [&finished.cause, &complaints(finished), &finished.diagnosis, overlooked].join("\n\n");
    let page = RunPage {
        title: &title,
        validity: finished.validity,
        history: &finished.history,
        stories: &finished.stories,
        sent: Some(&Traffic::of(&finished.history, &finished.journal)),
        problems: &problems,
    };
    for (name, content) in page.files() {
        std::fs::write(finished.directory.join(name), content)?;
    }
    Ok(finished.directory.join(FILE))
}

/// The results as far as people read them on a terminal. Elsewhere they are whole, as Maelstrom's.
pub fn on_screen(results: &str, directory: &Path) -> String {
    const FIRST: usize = 40;
    const LAST: usize = 5;
    let lines: Vec<&str> = results.lines().collect();
    if terminal::columns().is_none() || lines.len() <= FIRST + LAST + 1 {
        return results.to_owned();
    }
    let (first, last) = (lines[..FIRST].join("\n"), lines[lines.len() - LAST..].join("\n"));
    let file = directory.join("results.edn");
    format!("{first}\n … {} more lines are in {}\n{last}", lines.len() - FIRST - LAST, file.display())
}

/// Offers the command of a failed run. Promises that it repeats the run only if a second run has shown that.
pub(super) fn repeat_advice(repetition: Repetition, command: &str) -> String {
    let caveat = match repetition {
        Repetition::Exact => return format!("To repeat this run: {command}"),
        Repetition::Differs => {
            "WARN This run does not repeat: a second run with the same seed had another history. Likely causes are \
             rdrand, files or caches on disk, and address randomisation."
        }
        Repetition::RealTime => "A run in real time does not repeat exactly, even with the same seed.",
        Repetition::Unchecked | Repetition::Interrupted(_) => {
            "No complete second run has checked that the seed repeats this run."
        }
    };
    format!("{caveat}\nTo run this test again: {command}")
}

/// The command that repeats a run. `program` is what this one is called there.
pub fn command(spec: &TestConfig, program: &str) -> String {
    command_of(None, spec, program)
}

/// The same for a run of a challenge, which has a name and flags.
pub(super) fn command_of(challenge: Option<(&str, &str)>, spec: &TestConfig, program: &str) -> String {
    let TestConfig { settings, names, node, seed, clock, max_operations, output_kill, .. } = spec;
    let (count, workload) = (settings.node_count, settings.workload);
    let mut words = vec!["test".to_owned()];
    let mut flag = |name: &str, value: String| words.extend([name.to_owned(), value]);
    flag("--bin", node.bin.display().to_string());
    challenge.iter().for_each(|(name, _)| flag("--challenge", (*name).to_owned()));
    flag("-w", workload.to_string());
    match *names == node_names(count) {
        true => flag("--node-count", count.to_string()),
        false => flag("--nodes", names.join(",")),
    }
    let known =
        Settings { workload, node_count: count, ..settings_of(challenge.map_or("", |(_, flags)| flags)) };
    differing_flags(settings, &known).chunks(2).for_each(|pair| flag(&pair[0], pair[1].clone()));
    max_operations.iter().for_each(|most| flag("--max-operations", most.to_string()));
    output_kill.iter().for_each(|kill| flag("--kill-after-output", kill.to_string()));
    flag("--seed", seed.to_string());
    words.extend((*clock == ClockKind::Real).then(|| "--real-time".to_owned()));
    if !node.args.is_empty() {
        words.push("--".to_owned());
        words.extend(node.args.iter().cloned());
    }
    // Nodes that have a batch timeout find it there.
    let variable = std::env::var(BATCH_TIMEOUT_VARIABLE);
    let variable = variable.map(|value| format!("{BATCH_TIMEOUT_VARIABLE}={} ", shell::quote(&value)));
    format!("{}{program} {}", variable.unwrap_or_default(), shell::join(&words))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::test::flags::tests::parsed;

    #[test]
    fn the_command_of_a_run_makes_the_same_run() {
        for line in [
            "-w echo --bin ./a -n a -n b --rate 5 --rate=7 --seed 3 --real-time -- --fast",
            "-w kafka --bin ./a --node-count 2 --max-operations 7 --kill-after-output n1:57 --seed 3",
        ] {
            let spec = parsed(line).expect("a run");
            let again = command(&spec, PROGRAM);
            let words = again.split_once(" test ").expect("a command").1;
            assert_eq!(format!("{:?}", parsed(words).expect("a run")), format!("{spec:?}"), "{again}");
        }
    }

    #[test]
    fn messages_without_end_are_warned_of() {
        let results = |messages: u32| {
            bench_harness::edn::parse(&format!("{{:net {{:servers {{:msgs-per-op {messages}.5}}}}}}"))
                .expect("results")
        };
        assert_eq!(endless_gossip(&results(600), 25), None);
        assert!(endless_gossip(&results(8040), 25).expect("a warning").contains("8040 messages"));
        assert!(endless_gossip(&results(83), 5).is_some());
        assert_eq!(endless_gossip(&results(20), 5), None);
        assert_eq!(endless_gossip(&results(30), 1), None);
    }
}
