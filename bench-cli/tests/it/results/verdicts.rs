//! Every reason for which a configuration does not pass, held against every output that could pass or recommend it.

use std::fs;

use bench_analysis::passing::ConfigurationVerdict;
use bench_analysis::{View, conclude};
use bench_sweep::store::Snapshot;
use serde_json::Value;

use super::truth::answer;
use crate::common::scripts::write_node_with_timeout;
use crate::common::tool::{Tool, has};
use crate::common::{Place, bench, called, fixture_node, program, stderr, stdout};

/// A sweep in which the configuration at 600 ms has a given verdict, and no other passes.
struct Case {
    /// Shell commands by which the stand-in for Maelstrom changes a correct run. They see the timeout as `$ms`, and the
    /// number of runs that have begun at it as `$run`.
    behaviour: &'static str,
    flags: &'static str,
    /// The exit status of `--fail-if unmet`.
    gate: i32,
}

const STAND_IN: &str =
    "--maelstrom ./script --bin ./node --node-count 3 --time-limit 3 --rate 30 --max-latency 2000";

/// Makes a test of each case. The `match` does not compile while a verdict lacks its case.
macro_rules! cases {
    ($($test:ident: $verdict:ident => $case:expr,)*) => {
        fn case_of(verdict: ConfigurationVerdict) -> Case {
            match verdict {
                ConfigurationVerdict::Passed => unreachable!("it is no reason against a configuration"),
                $(ConfigurationVerdict::$verdict => $case,)*
            }
        }

        $(#[test]
        fn $test() {
            assert_no_output_passes(ConfigurationVerdict::$verdict);
        })*
    };
}

cases! {
    // This is the one exception: a gate accepts single runs, so that a CI job can be quick.
    too_few_runs_pass_only_a_gate: WithinSoFar => Case {
        behaviour: "",
        flags: "--skip-preflight --batch-timeout 600 --runs 1",
        gate: 0,
    },
    runs_without_results_pass_nothing: NoEvidence => Case {
        behaviour: "echo 'Error: Unable to access jarfile' >&2; exit 1",
        flags: "--skip-preflight --batch-timeout 600 --runs 1",
        gate: 4,
    },
    slow_a_lost_parameter_passes_nothing: NoEffect => Case {
        behaviour: "ms=50 max=150",
        flags: "--batch-timeout 100,600 --runs 1 --jobs 1",
        gate: 4,
    },
    shortened_runs_without_room_for_their_cut_pass_nothing: TooShort => Case {
        behaviour: "max=1500",
        flags: "--skip-preflight --batch-timeout 600 --jobs 1 --time-limit 2",
        gate: 4,
    },
    luck_above_a_delay_passes_nothing: BeyondDelay => Case {
        behaviour: "[ $ms = 300 ] && [ $run = 2 ] && max=3000",
        flags: "--skip-preflight --batch-timeout 300,600 --jobs 1",
        gate: 4,
    },
    slow_poor_service_passes_nothing: ServesLess => Case {
        behaviour: "",
        flags: "--source refuses.py --vary FLUSH_MS --engine simulated --node-count 3 --rate 30 --time-limit 3 --seed 1 \
                --batch-timeout 600 --runs 2 --max-msgs-per-op 0.9",
        gate: 3,
    },
    one_miss_passes_nothing: Mixed => Case {
        behaviour: "[ $run = 2 ] && max=2100",
        flags: "--skip-preflight --batch-timeout 600 --jobs 1",
        gate: 3,
    },
    a_failure_that_did_not_repeat_passes_nothing: Flaky => Case {
        behaviour: "if mkdir $place/first 2>/dev/null; then
                        valid=false lost=2
                        while [ $(wc -l <$place/runs) -lt 2 ]; do sleep 0.02; done
                    fi",
        flags: "--skip-preflight --batch-timeout 600 --runs 2",
        gate: 4,
    },
    a_miss_in_every_run_passes_nothing: Missed => Case {
        behaviour: "max=2100",
        flags: "--skip-preflight --batch-timeout 600 --jobs 1",
        gate: 3,
    },
    a_lost_value_passes_nothing: Failed => Case {
        behaviour: "[ $run = 2 ] && valid=false lost=2",
        flags: "--skip-preflight --batch-timeout 600 --jobs 1",
        gate: 1,
    },
}

fn assert_no_output_passes(verdict: ConfigurationVerdict) {
    if verdict == ConfigurationVerdict::ServesLess && !has(Tool::Python) {
        return;
    }
    let case = case_of(verdict);
    let place = set_up(&case);
    let run = |command: &str| bench(place.0.path(), command);
    let engine = if case.flags.contains("--source") {
        ""
    } else {
        STAND_IN
    };
    let swept = run(&format!("sweep --out out {engine} {}", case.flags));
    assert_eq!(
        verdict_at_600_ms(&place),
        Some(verdict),
        "{}",
        stderr(&swept)
    );

    let gate = run("plot out --fail-if unmet -o fit.svg");
    let screen = stdout(&swept) + &stdout(&gate);
    let has_passed = |line: &str| line.ends_with("passed") || line.contains("): passed");
    assert!(
        !screen.contains('★') && !screen.lines().any(has_passed),
        "{screen}"
    );
    assert_eq!(
        gate.status.code(),
        Some(case.gate),
        "{screen}{}",
        stderr(&gate)
    );

    let answer = answer(&place, "out");
    assert!(
        answer["result"] != "passed" && answer["patch"].is_null(),
        "{answer}"
    );

    // Sweeps without a correct run cannot be compared, and so print nothing.
    let compared = run("compare out out --format json");
    let compared: Value = serde_json::from_slice(&compared.stdout).unwrap_or_default();
    assert!(compared[0]["best"][0]["other"].is_null(), "{compared}");

    let runs_before = count_runs(&place);
    let message = stdout(&gate);
    if let Some(command) = message
        .lines()
        .find_map(|line| line.trim().strip_prefix(&called()))
    {
        let output = run(&format!("{} --skip-preflight", command.trim()));
        assert!(
            count_runs(&place) > runs_before,
            "{command}\n{}",
            stderr(&output)
        );
    }
    if verdict == ConfigurationVerdict::BeyondDelay {
        assert!(screen.contains("because a delay at 300 ms"), "{screen}");
        assert!(
            message.contains("delayed by 3000 ms") && count_runs(&place) > runs_before,
            "{message}"
        );
    }
}

fn set_up(case: &Case) -> Place {
    let place = Place::new();
    write_node_with_timeout(&place.path("node"), "");
    fs::copy(
        fixture_node("source/refuses_until_tick.py"),
        place.path("refuses.py"),
    )
    .unwrap();

    let stand_in = format!(
        r#"#!/bin/sh
case "$*" in *--help*) exit 0 ;; esac
place={:?} ms=$BATCH_TIMEOUT_MS valid=true lost=0
echo $ms >>$place/runs
run=$(grep -cx $ms $place/runs) max=$((ms + 100))
log() {{ echo "INFO [2026-01-01 00:00:00,000] jepsen test runner - jepsen.core $1"; }}
log 'Relative time begins now'
log 'Waiting for recovery...'
{}
log 'Analyzing...'
mkdir -p store/latest
echo "{{:net {{:servers {{:msgs-per-op $((3000 / ms)).5}}}} :valid? $valid
 :workload {{:valid? $valid :attempt-count 8 :lost-count $lost :stable-latencies {{0 0, 0.5 $((ms / 2)), 1 $max}}}}}}" \
 >store/latest/results.edn
$valid
"#,
        place.0.path(),
        case.behaviour
    );
    program(&place.path("script"), &stand_in);
    place
}

fn verdict_at_600_ms(place: &Place) -> Option<ConfigurationVerdict> {
    let runs = Snapshot::read(&place.path("out"))
        .and_then(|stored| stored.runs())
        .unwrap();
    let conclusions = conclude(&runs, View::new(&runs.spec()?.limits));
    let mut candidates = conclusions
        .decisions()
        .flat_map(|(_, decision)| decision.candidates());
    let candidate = candidates.find(|candidate| candidate.run().batch_timeout_ms() == Some(600));
    candidate.map(|candidate| candidate.judgement)
}

fn count_runs(place: &Place) -> usize {
    let runs = fs::read_to_string(place.path("runs")).unwrap_or_default();
    runs.lines().count()
}
