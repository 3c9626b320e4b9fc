use std::time::Duration;

use bench_evidence::options::command_line::Reader;
use bench_harness::settings::{
    Availability, Concurrency, Faults, Latency, LatencyDistribution, MessageFaults, Nemesis,
    Topology,
};

use super::*;

fn parse(line: &str) -> Result<TestInvocation, EarlyExit> {
    TestInvocation::parse(
        &line
            .split_whitespace()
            .map(OsString::from)
            .collect::<Vec<_>>(),
    )
    .and_then(ensure_complete)
}

fn parsed(line: &str) -> Result<TestConfig, String> {
    Ok(parse(line)
        .map_err(|exit| exit.text)?
        .suite
        .cases
        .remove(0)
        .config)
}

#[test]
fn the_challenges_before_the_arguments_of_the_node_add_up() {
    let invocation = parse("--challenge 1 --bin x --challenge=2 -- --challenge 4").expect("a plan");
    let cases = invocation.suite.cases;
    let names: Vec<_> = cases.iter().filter_map(TestCase::challenge_name).collect();
    assert_eq!(names, ["1", "2"]);
    assert_eq!(cases[1].config.node.args, ["--challenge", "4"]);
    assert_eq!(
        parse("--challenges 1 --bin x").unwrap_err().status,
        BAD_ARGUMENTS_STATUS
    );
    assert_eq!(
        parse("--challenge 6b --bin x")
            .expect("a plan")
            .suite
            .cases
            .len(),
        2
    );
}

#[test]
fn flags_become_settings() {
    let spec = parsed(
        "-w broadcast --bin ./node --node-count 25 --time-limit 20 --rate 100 --latency 100 --latency-dist uniform \
         --topology line --nemesis partition --nemesis-interval 4 --availability 0.9 --concurrency 2n --loss 0.1 \
         --no-ssh --seed 7 -- --batch-timeout 200ms",
    );
    let spec = spec.expect("a run");
    assert_eq!(
        (spec.seed, spec.names.len(), spec.names[24].as_str()),
        (7, 25, "n24")
    );
    assert_eq!(spec.node.args, ["--batch-timeout", "200ms"]);
    let expected = Settings {
        concurrency: Concurrency::PerNode(2),
        latency: Latency {
            mean: Duration::from_millis(100),
            distribution: LatencyDistribution::Uniform,
        },
        topology: Topology::Line,
        nemesis: Nemesis {
            faults: Faults::partition(),
            interval: Duration::from_secs(4),
        },
        message_faults: MessageFaults {
            loss: 0.1,
            duplication: 0.0,
        },
        availability: Some(Availability::Fraction(0.9)),
        ..Settings::default()
    };
    assert_eq!(spec.settings, expected);
}

#[test]
fn defaults_are_maelstroms() {
    let spec = parsed("-w echo --bin x").expect("a run");
    assert_eq!(spec.names, ["n1", "n2", "n3", "n4", "n5"]);
    assert_eq!(
        (spec.settings.rate, spec.settings.time_limit),
        (5.0, Duration::from_secs(60))
    );
    assert_eq!(spec.settings.latency.mean, Duration::ZERO);
}

#[test]
fn nodes_can_be_named_and_take_arguments() {
    let spec = |line: &str| parsed(line).expect("a run");
    assert_eq!(spec("-w echo --bin x -n a -n b").names, ["a", "b"]);
    assert_eq!(spec("-w echo --bin x --nodes 1,2").names, ["1", "2"]);
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, "\u{feff}a\r\nb\r\n").expect("a file");
    let line = format!("-w echo --bin x --nodes-file {}", file.path().display());
    assert_eq!(spec(&line).names, ["a", "b"]);
    assert_eq!(
        spec("-w echo --bin x --nodes a,b --node-count 1").names,
        ["n0"]
    );
    assert_eq!(
        spec("--bin x -w echo one --rate=3 two").node.args,
        ["one", "two"]
    );
}

#[test]
fn the_flags_of_a_sweep_give_the_node_what_a_sweep_would() {
    let line = "-w echo --bin x --engine embedded --batch-timeout 200 --param k=3 --node-env K={k} -- {batch_timeout_s}";
    let TestConfig { node, clock, .. } = parsed(line).expect("a run");
    let env: Vec<String> = node
        .env
        .iter()
        .map(|(name, value)| format!("{name}={value}"))
        .collect();
    assert_eq!(
        (node.args.join(" "), env.join(" ")),
        ("0.2".into(), "BATCH_TIMEOUT_MS=200 K=3".into())
    );
    assert_eq!(clock, ClockKind::Real);
    assert_eq!(
        parsed("-w echo --bin x -- {{}}").expect("a run").node.args,
        ["{{}}"]
    );
}

#[test]
fn a_run_must_meet_all_limits_and_its_command_has_them() {
    let line = "-w broadcast --bin x --limit 3d,3e --max-median 300 --test-count 2 --seed 1";
    let command = parse(line).expect("a plan").suite.cases[0]
        .command()
        .render(Reader::Anyone);
    let flags = "--max-msgs-per-op 20 --max-median 300ms --max-latency 600ms --runs 2 --seed 1";
    assert!(command.ends_with(flags), "{command}");
}

#[test]
fn errors_name_the_flag_and_the_fix() {
    for (line, hint) in [
        ("-w echo --node-count 3", "--bin <FILE>"),
        ("-w echo --bin x --no-such-flag 3", "--no-such-flag"),
        ("-w echo --bin x --node-count 0", "at least 1"),
        ("-w nosuch --bin x", "echo, unique-ids"),
        ("-w lin-kv --bin x -n a -n b", "use --concurrency 2n"),
        ("--bin x", "-w broadcast"),
        ("-w echo --bin x -n c0", "as clients' do"),
        ("-w echo --bin x --nodes a,a", "twice"),
        ("-w echo --bin x --rate 1,2", "only a sweep takes lists"),
        ("-w echo --bin x --nodes 5", "use --node-count 5"),
        ("--challenge 3b --bin x -n 25", "use --node-count 25"),
        (
            "-w echo --bin x --batch-timeout 50,100",
            "such as --batch-timeout 50ms",
        ),
        (
            "-w echo --bin x --param k=1",
            "nothing uses the parameter k",
        ),
        ("-w echo --bin x --param rate=1", "write --rate 1"),
        (
            "-w echo --bin x --engine maelstrom",
            "sweep --engine maelstrom",
        ),
        (
            "-w echo --bin x --limit 3d",
            "echo has no median or max latency",
        ),
        ("-w echo --bin x --repeat 2", "test calls it --runs"),
    ] {
        let error = parsed(line).expect_err("an error");
        assert!(error.contains(hint), "{line}: {error}");
    }
}

#[test]
fn a_list_of_challenges_has_the_stages_of_each() {
    let cases = parse("--challenge 3b,6B,3b --bin x")
        .expect("a plan")
        .suite
        .cases;
    let names: Vec<_> = cases.iter().filter_map(TestCase::challenge_name).collect();
    assert_eq!(names, ["3b", "6b", "6b"]);
    assert!(
        parsed("--challenge 3b,9 --bin x")
            .unwrap_err()
            .contains("no challenge \"9\"")
    );
}

#[test]
fn names_override_the_nodes_of_a_challenge() {
    assert_eq!(
        parsed("--challenge 2 --bin x --nodes a,b")
            .expect("a run")
            .names,
        ["a", "b"]
    );
}

#[test]
fn a_flag_without_effect_gets_a_warning() {
    for (flags, warning) in [
        (
            "--topology line",
            "--topology has no effect without one of these workloads: broadcast",
        ),
        (
            "--nemesis-interval 2",
            "--nemesis-interval has no effect without --nemesis",
        ),
        ("--real-time --noise busy", "--noise"),
        ("--nodes a,b --node-count 2", "with --node-count"),
        ("--nodes 5,25", "numbers as names of nodes"),
        ("--no-ssh", "--no-ssh has no effect"),
        ("-q --format json", "--quiet"),
        ("-- -batch={batch_timeout}", "{batch_timeout} as it is"),
        (
            "--node-env T={batch_timeout_ms}",
            "{batch_timeout_ms} as it is",
        ),
        ("--node-env A=1 --node-env A=2", "A=1 has no effect"),
    ] {
        let warnings = parse(&format!("-w echo --bin x {flags}"))
            .expect("a plan")
            .warnings;
        assert!(
            warnings.len() == 1 && warnings[0].contains(warning),
            "{flags}: {warnings:?}"
        );
    }
    assert!(
        parse("--challenge 3b,3c --bin x --nemesis-interval 2")
            .expect("a plan")
            .warnings
            .is_empty()
    );
}

#[test]
fn the_soak_command_demands_no_more_than_the_test() {
    let config = parsed("-w broadcast --bin ./a --node-count 1 --rate 7 --node-env A=b -- -v")
        .expect("a run");
    let command = TestCase::new(config).soak_command().render(Reader::Anyone);
    let flags = "soak --bin ./a -w broadcast --node-count 1 --nemesis none --node-env A=b -- -v";
    assert!(command.ends_with(flags), "{command}");
}

#[test]
fn the_command_of_a_run_parses_to_the_same_run() {
    for line in [
        "-w echo --bin ./a -n a -n b --rate 5 --rate=7 --seed 3 --real-time -- --fast",
        "-w echo --bin ./a --node-args -v --node-env A=b=c --node-env B= --seed 3 -- last",
        "-w kafka --bin ./a --node-count 2 --max-operations 7 --kill-after-output n1:57 --seed 3",
    ] {
        let config = parsed(line).expect("a run");
        let command = TestCase::new(config.clone())
            .command()
            .render(Reader::Anyone);
        let flags = command.split_once(" test ").expect("a command").1;
        assert_eq!(
            format!("{:?}", parsed(flags).expect("a run")),
            format!("{config:?}"),
            "{command}"
        );
    }
}

#[test]
fn the_listed_flags_of_each_stage_give_its_settings() {
    for stage in Challenge::ALL.iter().flat_map(|challenge| challenge.stages) {
        let config = parsed(&format!("--bin x {}", stage.flags())).expect("valid flags");
        assert_eq!(config.settings, stage.settings());
    }
    let list = Challenge::list();
    assert!(
        list.starts_with("1   -w echo --node-count 1 --time-limit 10\n"),
        "{list}"
    );
    assert!(list.ends_with(
        "6c  -w txn-rw-register --node-count 2 --concurrency 2n --time-limit 20 --rate 1000 \
             --availability total --consistency-models read-committed --nemesis partition\n"
    ));
}
