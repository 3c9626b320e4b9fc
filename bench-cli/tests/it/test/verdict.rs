//! One verdict in every view of a test, and the flags that choose the view.
#![cfg(simulated)]

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::mem::discriminant;
use std::process::{Output, Stdio};

use serde_json::Value as Json;

use crate::cli::terminal::on_terminal;
use crate::common::scripts::write_python_node;
use crate::common::tool::{Tool, has};
use crate::common::{Place, bench, called, fixtures, kill, program, stderr, stdout};

/// Answers echo with the character whose code is in `SUFFIX` appended, and each read of a transaction with nil.
const NODE: &str = r#"import os
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    body.update(type=body["type"] + "_ok", in_reply_to=body["msg_id"])
    if "echo" in body and "SUFFIX" in os.environ:
        body["echo"] += chr(int(os.environ["SUFFIX"], 16))
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"#;

const ECHO: &str = "test -w echo --bin ./node --node-count 1 --time-limit 1 --seed 1 --no-plots";

/// Returns a folder in which `./node` is the bundled node.
fn with_bundled_node() -> Place {
    let place = Place::new();
    program(
        &place.path("node"),
        &format!("#!/bin/sh\nexec '{}' node \"$@\"\n", called()),
    );
    place
}

fn with_python_node() -> Option<Place> {
    let place = has(Tool::Python).then(Place::new)?;
    write_python_node(&place.path("node"), NODE);
    Some(place)
}

fn run(place: &Place, line: &str) -> Output {
    bench(place.0.path(), line)
}

#[test]
fn slow_every_view_leads_with_the_missed_limits() {
    let place = with_bundled_node();
    let test = |flags: &str| {
        let common =
            "test --challenge 3d --bin ./node --node-count 3 --time-limit 2 --seed 1 --no-plots";
        stdout(&run(
            &place,
            &format!("{common} {flags} -- --strategy hub --batch-timeout 1500ms"),
        ))
    };
    let quiet = test("-q");
    let figures = quiet
        .lines()
        .find_map(|line| line.strip_prefix("Challenge 3d: missed with "))
        .expect(&quiet);
    let verdict = format!("Challenge 3d failed: {figures}");
    assert!(
        verdict.starts_with("Challenge 3d failed: median ")
            && verdict.ends_with(
                "(limit 600). But this run is not challenge 3d, which has --node-count 25."
            ),
        "{quiet}"
    );
    let page = fs::read_to_string(place.path("store/latest/run.html")).unwrap();
    assert!(page.contains(&format!("<h1>{verdict}</h1>")) && page.contains("--challenge 3d"));
    assert!(test("--format json").starts_with(&format!("{{\"verdict\":\"{verdict}\"")));
    let xml = test("--format junit");
    assert!(
        xml.contains(&format!("message=\"{verdict}\"")) && xml.contains("\"challenge 3d, seed 1: "),
        "{xml}"
    );
}

#[test]
fn slow_a_shortened_run_that_cuts_off_most_latencies_is_too_short_to_tell() {
    let place = with_bundled_node();
    for (flags, status, expected) in [
        // In a whole run, the median of this node is over 1600 ms.
        (
            "3e -- --strategy tree --batch-timeout 400ms",
            2,
            "undecided – the run is too short to tell",
        ),
        (
            "3d -- --strategy tree --batch-timeout 400ms",
            1,
            "missed with median",
        ),
        (
            "3e -- --strategy hub --batch-timeout 200ms",
            0,
            "within the limits",
        ),
    ] {
        let test = "test --bin ./node --time-limit 2 --seed 1 -q --challenge";
        let output = run(&place, &format!("{test} {flags}"));
        let said = stdout(&output);
        assert!(said.contains(expected), "{flags}: {said}");
        assert_eq!(output.status.code(), Some(status), "{flags}: {said}");

        let checked = run(
            &place,
            &format!("check store/latest --challenge {}", &flags[..2]),
        );
        assert_eq!(checked.status.code(), Some(status), "check of {flags}");
    }
}

#[test]
fn a_failed_challenge_does_not_skip_the_next() {
    let Some(place) = with_python_node() else {
        return;
    };
    let output = run(
        &place,
        "test --challenge 2,1 --bin ./node --time-limit 1 --rate 5 --no-plots -q",
    );
    let said = stdout(&output);
    assert!(
        said.contains("Challenge 2: failed") && said.ends_with("Challenge 1: passed\n"),
        "{said}"
    );
    assert!(!output.status.success());
}

#[test]
fn slow_a_pass_is_short_on_a_terminal_and_its_soak_command_runs() {
    if !has(Tool::Python) {
        return;
    }
    let place = with_bundled_node();
    let test = "test --challenge 3a,3b --bin ./node --time-limit 1 --test-count 2 --no-plots --seed 1 --node-env A=b";
    let said = on_terminal(&place, 80, &test.split(' ').collect::<Vec<_>>());
    // The spinner's line is cleared before the next text.
    let lines: Vec<&str> = said
        .lines()
        .filter_map(|line| line.rsplit("\u{1b}[2K").next())
        .map(str::trim)
        .collect();
    assert_eq!(
        [lines[0], lines[1]].map(console::strip_ansi_codes),
        ["Challenge 3a: passed", "Challenge 3b: passed"],
        "{said}"
    );
    assert!(
        lines
            .iter()
            .map(|line| line.len().div_ceil(80))
            .sum::<usize>()
            <= 12,
        "{said}"
    );
    let soak = lines
        .iter()
        .find_map(|line| line.split_once(" soak --bin ./node --challenge 3b --node-env A=b"));
    assert!(soak.is_some(), "{said}");
    assert!(
        run(
            &place,
            "soak --bin ./node --challenge 3b --node-env A=b --runs 1"
        )
        .status
        .success()
    );
}

#[test]
fn a_built_node_gets_its_batch_timeout_and_fails_on_a_limit() {
    let place = with_bundled_node();
    let test = |timeout: &str| {
        let flags = "test -q --challenge 3b --bin ./built --time-limit 2 --seed 1 --no-plots --max-latency 300";
        let mut test = place.bench(&flags.split(' ').collect::<Vec<_>>());
        test.args(["--build", "cp node built", "--batch-timeout", timeout])
            .output()
            .unwrap()
    };
    assert_eq!(stdout(&test("20")), "Challenge 3b: passed\n");
    let slow = test("900");
    assert_eq!(slow.status.code(), Some(1));
    assert!(
        stdout(&slow).contains("Challenge 3b: missed with max "),
        "{}",
        stdout(&slow)
    );
}

#[test]
fn slow_json_xml_and_results_are_valid_whatever_a_node_writes() {
    let Some(place) = with_python_node() else {
        return;
    };
    for code in [0x1b, 0x7f, 0x9b, 0x202e, 0xffff] {
        let character = char::from_u32(code).unwrap();
        let test = |format| {
            stdout(&run(
                &place,
                &format!("{ECHO} --node-env SUFFIX={code:x} --format {format}"),
            ))
        };
        let (json, xml) = (test("json"), test("junit"));
        let report: Json = serde_json::from_str(&json).expect(&json);
        assert!(
            report["repeat"]
                .as_str()
                .unwrap()
                .ends_with(&format!("--node-env SUFFIX={code:x}"))
        );
        let results = stdout(&run(&place, "check store/latest"));
        assert!(results.contains(&format!("\\u{code:04x}")), "{results}");
        assert!(
            ![json, xml, results].concat().contains(character),
            "{code:x}"
        );
    }
}

#[test]
fn json_has_the_fields_of_earlier_releases_and_the_manual_describes_each() {
    let Some(place) = with_python_node() else {
        return;
    };
    let now: Json = serde_json::from_slice(
        &run(
            &place,
            &format!("{ECHO} --node-env SUFFIX=21 --format json"),
        )
        .stdout,
    )
    .unwrap();
    let read = |path: &str| fs::read_to_string(fixtures().join(path)).unwrap();
    let before: Json = serde_json::from_str(&read("failed-echo.json")).unwrap();
    for (before, now) in [
        (&before, &now),
        (&before["findings"][0], &now["findings"][0]),
        (&before["operations"][0], &now["operations"][0]),
    ] {
        for (key, value) in before.as_object().unwrap() {
            assert_eq!(
                now.get(key).map(discriminant),
                Some(discriminant(value)),
                "{key}"
            );
        }
    }
    for key in ["verdict", "passed", "exit_status", "fault", "clock"] {
        assert_eq!(now[key], before[key]);
    }
    let manual = read("../../docs/testing.md");
    for key in now.as_object().unwrap().keys() {
        assert!(
            manual.contains(&format!("\n| `{key}` | ")),
            "docs/testing.md lacks the field {key}"
        );
    }
}

#[test]
fn a_node_that_misses_a_file_in_the_temporary_directory_gets_a_hint() {
    let place = Place::new();
    fs::create_dir(place.path("tmp")).unwrap();
    fs::write(place.path("tmp/first-id"), "1").unwrap();
    program(
        &place.path("node"),
        "#!/bin/sh\nname=first; exec cat $name-id\n",
    );
    for args in [ECHO, "doctor --engine simulated --bin ./node"] {
        let mut command = place.bench(&args.split(' ').collect::<Vec<_>>());
        let output = command
            .env("TMPDIR", place.path("tmp"))
            .env("LC_ALL", "C")
            .output()
            .unwrap();
        let said = (stdout(&output) + &stderr(&output))
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ");
        assert!(
            said.contains("tmp/first-id exists, but each run has a new, empty working directory"),
            "{said}"
        );
    }
}

#[test]
fn traffic_goes_to_stderr_if_stdout_is_for_programs() {
    let Some(place) = with_python_node() else {
        return;
    };
    let output = run(&place, &format!("{ECHO} --format json --log-net-send"));
    assert!(
        serde_json::from_slice::<Json>(&output.stdout).is_ok()
            && stderr(&output).contains(":send {")
    );
}

#[test]
fn keep_deletes_the_runs_that_pass_and_a_full_disk_is_announced() {
    let Some(place) = with_python_node() else {
        return;
    };
    let runs = || fs::read_dir(place.path("store/echo")).unwrap().count();
    assert_eq!(
        stdout(&run(
            &place,
            &format!("{ECHO} --test-count 2 --keep failed -q")
        )),
        "Test: passed\n"
    );
    assert_eq!(runs(), 0);
    let output = run(
        &place,
        &format!("{ECHO} --test-count 1000000000 --node-env SUFFIX=21"),
    );
    assert!(
        stderr(&output).contains("add --keep failed"),
        "{}",
        stderr(&output)
    );
    assert!(place.path("store/latest/run.html").exists());
}

#[test]
fn an_interrupted_run_is_checked_with_its_own_settings() {
    let Some(place) = with_python_node() else {
        return;
    };
    let flags = "test --challenge 6c --bin ./node --seed 1 --real-time --log-net-send";
    let mut child = place
        .bench(&flags.split(' ').collect::<Vec<_>>())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap())
        .lines()
        .map(Result::unwrap);
    assert!(
        lines
            .by_ref()
            .filter(|line| line.contains("txn_ok"))
            .nth(100)
            .is_some()
    );
    assert!(
        fs::read_to_string(place.path("store/latest/settings.edn"))
            .unwrap()
            .contains("read-committed")
    );
    kill("INT", &child.id().to_string());
    lines.for_each(drop);
    assert_eq!(child.wait().unwrap().code(), Some(130));
    let check = |flags| stdout(&run(&place, &format!("check store/latest {flags}")));
    assert_eq!(
        check(""),
        check("--consistency-models read-committed --availability total")
    );
    assert!(
        check("").contains(":availability {:valid? true"),
        "{}",
        check("")
    );
}
