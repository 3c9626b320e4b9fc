//! Every numeric flag of every command has a limit, unless a huge value costs nothing.

use crate::common::{Place, bench, stderr, stdout};

const HUGE: &str = "999999999999";

/// Each command, with what it needs besides the flag.
const COMMANDS: [&str; 14] = [
    "simulate",
    "doctor --engine simulated",
    "sweep --dry-run --engine simulated --out new",
    "tune --challenge 3e --engine simulated",
    "test --bin /bin/cat",
    "soak --bin /bin/cat",
    "plot out -o a.svg",
    "compare out out",
    "confirm out",
    "parity",
    "import a.edn",
    "merge out",
    "check store",
    "serve",
];

/// The names of values that are no numbers. A flag with any other name must have a limit.
const TEXTS: &str = "ADDRESS ARGS CLUSTER COMMAND CONDITION CONSTANT DATE DEPENDENCY DIR ENGINE FAULTS FILE FORMAT KEEP LIST MODELS NAME \
                     NAME=LIST NAME=VALUE NAMES NODE:N OLD=NEW OPTIONS PATH REFERENCE RUNS SWEEP TEXT WHAT";

/// These are compared with a result, end a command early, or are no size at all.
const FREE: &str = "--seed --max-msgs-per-op --max-bytes-per-op --max-latency --max-median --max-operations --for --run-timeout --threshold \
                    --fit-range --batch-timeout";

/// Lists the flags in `help` that take a number.
fn numeric_flags(help: &str) -> Vec<&str> {
    let flags = help
        .lines()
        .filter(|line| line.trim_start().starts_with('-'))
        .filter_map(|line| {
            let (flag, rest) = line[line.find("--")?..].split_once(' ')?;
            Some((flag, rest.strip_prefix('<')?.split_once('>')?.0))
        });
    let has = |list: &str, word: &str| list.split_whitespace().any(|other| other == word);
    flags
        .filter(|(flag, value)| !has(TEXTS, value) && !has(FREE, flag))
        .map(|(flag, _)| flag)
        .collect()
}

#[test]
fn slow_each_numeric_flag_refuses_a_huge_value_and_is_named() {
    let place = Place::new();
    let run = |command: &str| bench(&place.path(""), command);
    assert!(run("sweep --engine simulated --node-count 2 --time-limit 2 --batch-timeout 100,200 --runs 1 --out out").status.success());

    let (mut count, mut unlimited) = (0, Vec::new());
    for command in COMMANDS {
        let help = stdout(&run(&format!(
            "help {}",
            command.split(' ').next().unwrap()
        )));
        for flag in numeric_flags(&help) {
            let value = if flag == "--shard" {
                "1/999999999"
            } else {
                HUGE
            };
            let output = run(&format!("{command} {flag} {value}"));
            let screen = stderr(&output) + &stdout(&output);
            // `test` has the statuses of Maelstrom.
            if !matches!(output.status.code(), Some(2 | 254)) || !screen.contains(flag) {
                unlimited.push(format!("{command} {flag}: {}, {screen}", output.status));
            }
            count += 1;
        }
    }
    assert!(count > 60, "{count} flags");
    assert!(unlimited.is_empty(), "{unlimited:#?}");
}

#[test]
fn each_command_refuses_a_run_that_is_too_large_as_a_whole() {
    let place = Place::new();
    for command in [
        "sweep --engine simulated",
        "tune --challenge 3e --engine simulated",
        "doctor --engine simulated",
        "simulate",
        "test -w broadcast --bin /bin/cat",
        "soak -w broadcast --bin /bin/cat",
    ] {
        for (size, flag) in [
            ("--rate 1000000 --time-limit 1000", "--time-limit"),
            (
                "--node-count 10000 --topology total --rate 1 --time-limit 1",
                "--node-count",
            ),
        ] {
            let output = bench(&place.path(""), &format!("{command} {size}"));
            let screen = stderr(&output) + &stdout(&output);
            assert!(
                matches!(output.status.code(), Some(2 | 254)) && screen.contains(flag),
                "{command} {size}: {screen}"
            );
        }
    }
}

#[test]
fn a_run_that_cannot_fit_on_the_disk_is_refused_and_leaves_nothing() {
    // Its history would take 16 TB.
    const SIZE: &str = "--node-count 3 --rate 100 --time-limit 30000";
    let place = Place::new();
    for command in [
        "sweep --engine simulated --bin /bin/cat --keep failed",
        "sweep --engine simulated --bin /bin/cat --challenge 3e --out out",
        "simulate --out out",
        "test -w broadcast --bin /bin/cat",
    ] {
        let output = bench(&place.path(""), &format!("{command} {SIZE}"));
        let said = stderr(&output) + &stdout(&output);
        assert!(
            matches!(output.status.code(), Some(2 | 254)) && said.contains("TB on the disk"),
            "{command}: {said}"
        );
        assert_eq!(
            std::fs::read_dir(place.path("")).unwrap().count(),
            0,
            "{command}"
        );
    }

    let without_history = bench(
        &place.path(""),
        &format!("sweep --engine simulated --dry-run {SIZE}"),
    );
    assert!(
        without_history.status.success(),
        "{}",
        stderr(&without_history)
    );
}
