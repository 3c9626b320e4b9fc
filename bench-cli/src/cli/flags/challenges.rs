//! The Gossip Glomers challenges, with the flags of `test` that <https://fly.io/dist-sys/> gives for them.

use std::ffi::OsString;

use bench_harness::address::{Address, Service};
use bench_harness::checker;
use bench_harness::edn::Value;
use bench_harness::settings::WorkloadKind;
use bench_sweep::analysis::published;
use bench_sweep::spec::Limits;
use bench_sweep::spec::file::SpecFile;
use bench_test::options::settings_args::SettingsArgs;
use bench_test::options::usage::UsageError;
use bench_test::options::value_list::ValueList;
use bench_test::runner::TestResult;
use bench_test::store::journal::Message;
use clap::{Args as _, Command, FromArgMatches as _};

/// A line for each run: the name of its challenge, and its flags.
pub(crate) const LIST: &str = include_str!("../../../data/challenges.txt");

/// The error if neither a challenge nor a workload is given.
pub(crate) fn nothing_to_test() -> UsageError {
    let workloads = WorkloadKind::ALL.iter().map(|workload| workload.name()).collect::<Vec<_>>().join(", ");
    UsageError::new(format!(
        "say what to test: a challenge, such as --challenge 3b, or a workload: -w {workloads}"
    ))
}

/// The value of the last `--challenge` among the arguments, and the others.
pub(crate) fn named_in(arguments: &[OsString]) -> Option<(String, Vec<OsString>)> {
    let own = arguments.split(|word| word == "--").next()?;
    let place =
        own.iter().rposition(|word| word.to_string_lossy().split('=').next() == Some("--challenge"))?;
    let mut rest = arguments.to_vec();
    let word = rest.remove(place).to_string_lossy().into_owned();
    let name = match word.split_once('=') {
        Some((_, name)) => name.to_owned(),
        None if place < rest.len() => rest.remove(place).to_string_lossy().into_owned(),
        None => String::new(),
    };
    Some((name, rest))
}

/// The challenge of this name: the name as the list has it, and the flags of each run.
///
/// # Errors
/// If there is none; the message lists all.
pub(crate) fn by_name(name: &str) -> Result<(&'static str, Vec<&'static str>), String> {
    let runs = LIST.lines().filter_map(|line| line.split_once(' '));
    let (names, flags): (Vec<_>, Vec<_>) = runs.filter(|(own, _)| own.eq_ignore_ascii_case(name)).unzip();
    let name = names.first().ok_or_else(|| {
        format!("there is no challenge {name:?}; choose one of these:\n{}", LIST.trim_end())
    })?;
    Ok((name, flags))
}

/// What a sweep of this challenge has: the settings of its last run, and its limits.
///
/// # Errors
/// If there is no such challenge.
pub(crate) fn description(name: &str) -> Result<SpecFile, String> {
    let (name, runs) = by_name(name)?;
    let command = SettingsArgs::augment_args(Command::new("challenge").no_binary_name(true));
    let flags = runs.last().into_iter().flat_map(|flags| flags.split_whitespace());
    let settings =
        command.try_get_matches_from(flags).and_then(|flags| SettingsArgs::from_arg_matches(&flags));
    let mut parameters = settings.map_err(|error| error.to_string())?.given;
    // Maelstrom's default, where a sweep has that of 3d and 3e.
    parameters.entry("latency".to_owned()).or_insert_with(|| ValueList("0ms".to_owned()));
    let limits = Limits::CHALLENGES.into_iter().filter(|limits| limits.name == name).collect();
    Ok(SpecFile { parameters, limits, ..SpecFile::default() })
}

/// Whether a valid run passes the challenge, in words: some challenges also limit messages and latencies.
/// `official` has the challenge's flags that the run did not have.
pub(crate) fn verdict(name: &str, run: &TestResult, official: &str) -> (bool, String) {
    let last_reads = run.results.at(&[":workload", ":final-reads"]).and_then(Value::items);
    if last_reads.is_some_and(<[Value]>::is_empty) {
        return (
            false,
            format!("Challenge {name} is not passed: no last read succeeded, so the sum was not checked."),
        );
    }
    let (is_passed, mut words) =
        if name == "5c" { (true, of_log(run)) } else { of_results(name, &run.results) };
    if is_passed && never_exchanged(run.history.workload(), run.history.nodes().len(), &run.results) {
        words = format!("Challenge {name} is passed, although no node sent a message to another one.");
    }
    match is_passed && !official.is_empty() {
        true => (true, format!("This run is valid, but it is not challenge {name}, which has {official}.")),
        false => (is_passed, words),
    }
}

/// Whether several nodes sent nothing to each other or to a service, in a workload that is about what they
/// share.
pub(crate) fn never_exchanged(workload: WorkloadKind, nodes: usize, results: &Value) -> bool {
    let sent = results.at(&[":net", ":servers", ":send-count"]).and_then(Value::as_int);
    nodes > 1 && sent == Some(0) && !matches!(workload, WorkloadKind::Echo | WorkloadKind::UniqueIds)
}

/// How few messages a log needs. The challenge has no limit for them.
fn of_log(run: &TestResult) -> String {
    let number = |path: &[&str]| run.results.at(path).and_then(Value::as_float).unwrap_or(f64::NAN);
    let is_to_lin_kv = |message: &&Message| message.dest == Address::Service(Service::LinKv);
    let to_lin_kv = run.journal.messages().iter().filter(is_to_lin_kv).count() as f64;
    let latencies = checker::operation_latencies(&run.history);
    let [median, p95] = latencies.map_or([0.0; 2], |all| [all.median, all.p95].map(|ns| ns as f64 / 1e6));
    format!(
        "Challenge 5c is passed: {:.2} msgs/op, {:.2} of them requests to lin-kv; median latency {median:.1} ms, \
         95th percentile {p95:.1} ms",
        number(&[":net", ":servers", ":msgs-per-op"]),
        to_lin_kv / number(&[":stats", ":count"]),
    )
}

fn of_results(name: &str, results: &Value) -> (bool, String) {
    let Some(limits) = Limits::CHALLENGES.into_iter().find(|limits| limits.name == name) else {
        return (true, format!("Challenge {name} is passed."));
    };
    let number = |path: &[&str]| results.at(path).and_then(Value::as_float).unwrap_or(f64::INFINITY);
    let messages = number(&[":net", ":servers", ":msgs-per-op"]);
    let [median, max] = ["0.5", "1"].map(|point| number(&[":workload", ":stable-latencies", point]));
    // A challenge limits all three.
    let mut measured = limits.figures().into_iter().zip([messages, median, max]);
    let is_passed = measured.all(|((_, limit), value)| value < limit);
    let words = if is_passed { "is passed" } else { "is not passed" };
    let others =
        if is_passed { format!("\n{}", published::compared(&limits, messages)) } else { String::new() };
    let measured = format!("{messages:.2} msgs/op, median {median} ms, max {max} ms");
    (is_passed, format!("Challenge {name} {words}: {measured}; limits: {limits}{others}"))
}

#[cfg(test)]
mod tests {
    use bench_harness::settings::Settings;
    use bench_test::options::engine::EngineKind;

    use super::*;

    #[test]
    fn a_challenge_is_found_among_the_flags() {
        let words = |line: &str| line.split_whitespace().map(OsString::from).collect::<Vec<_>>();
        for line in ["--bin x --challenge 5b -- --challenge y", "--bin x --challenge=5b -- --challenge y"] {
            let (name, rest) = named_in(&words(line)).expect("a challenge");
            assert_eq!((name.as_str(), rest), ("5b", words("--bin x -- --challenge y")));
        }
        assert!(named_in(&words("--bin x -- --challenge y")).is_none());
        assert!(by_name("5B").is_ok() && by_name("9").unwrap_err().contains("g-counter"));
    }

    #[test]
    fn challenges_with_limits_say_by_how_much() {
        let results = |messages: f64| {
            let text = format!(
                "{{:net {{:servers {{:msgs-per-op {messages}}}}} :workload {{:stable-latencies {{0.5 300, 1 500}}}}}}"
            );
            bench_harness::edn::parse(&text).expect("results")
        };
        assert!(of_results("3d", &results(4.0)).0 && !of_results("3d", &results(40.0)).0);
        let (_, words) = of_results("3e", &results(4.0));
        assert!(words.contains("4.00 msgs/op, median 300 ms, max 500 ms"), "{words}");
        assert!(words.contains("published solutions within these limits"), "{words}");
    }

    #[test]
    fn nodes_that_share_nothing_are_noticed() {
        let results = |sent: u32| {
            bench_harness::edn::parse(&format!("{{:net {{:servers {{:send-count {sent}}}}}}}"))
                .expect("results")
        };
        assert!(never_exchanged(WorkloadKind::TxnRwRegister, 2, &results(0)));
        assert!(!never_exchanged(WorkloadKind::TxnRwRegister, 2, &results(1)));
        assert!(!never_exchanged(WorkloadKind::TxnRwRegister, 1, &results(0)));
        assert!(!never_exchanged(WorkloadKind::UniqueIds, 3, &results(0)));
    }

    #[test]
    fn a_sweep_of_a_challenge_has_its_settings_and_limits_whatever_a_file_says() {
        let file: SpecFile = SpecFile {
            parameters: [("rate".to_owned(), ValueList("7".to_owned()))].into(),
            ..SpecFile::default()
        };
        let resolved = |name: &str| {
            let challenge = description(name).expect("a challenge");
            file.clone().overlaid(challenge).resolve(EngineKind::Simulated, 1).expect("a sweep")
        };
        let spec = resolved("3e");
        assert_eq!(spec.runs().expect("runs")[0].settings, Settings::default());
        assert_eq!(spec.limits, [Limits::CHALLENGES[1]]);
        for name in LIST.lines().map(|line| line[..2].trim_end()) {
            assert!(description(name).is_ok(), "{name}");
        }
        let log = description("5c").expect("a challenge").parameters;
        assert_eq!((log["latency"].0.as_str(), log["workload"].0.as_str()), ("0ms", "kafka"));
    }
}
