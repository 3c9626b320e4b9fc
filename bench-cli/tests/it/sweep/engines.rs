//! `sweep --engine`: which engine is chosen, and which settings each one accepts.

use std::fs;

use predicates::prelude::*;

use crate::common::{Place, assert_cli, fake, program, stderr, stdout, tools};

#[test]
fn slow_an_in_process_sweep_writes_rows_and_plots_but_no_run_folders() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().join("sweep");
    assert_cli()
        .args([
            "sweep",
            "--engine",
            "simulated",
            "--strategy",
            "hub",
            "--batch-timeout",
            "100,200,400",
        ])
        .args(["--runs", "3", "--seed", "1", "--time-limit", "5s", "--out"])
        .arg(&out)
        .assert()
        .success();
    let csv = fs::read_to_string(out.join("sweep.csv")).unwrap();
    assert_eq!(csv.lines().count(), 10, "{csv}");
    assert!(out.join("latency-fit.svg").exists() && out.join("latency-fit.png").exists());
    assert!(!out.join("runs").exists());
}

#[test]
fn settings_that_an_engine_lacks_are_refused() {
    for (args, reason) in [
        (
            &["--engine", "simulated", "--node-args", "--x"][..],
            "in this process, which cannot be given",
        ),
        (
            &["--engine", "embedded", "--noise", "busy"],
            "use --engine simulated",
        ),
    ] {
        let folder = tempfile::tempdir().unwrap();
        assert_cli()
            .arg("sweep")
            .args(args)
            .arg("--out")
            .arg(folder.path().join("out"))
            .assert()
            .failure()
            .stderr(predicate::str::contains(reason));
    }
}

#[test]
fn auto_chooses_an_engine_that_accepts_the_sweep() {
    let place = Place::new();
    let maelstrom = place.path("maelstrom");
    program(
        &maelstrom,
        "#!/bin/sh\necho '  --nemesis FAULTS  Faults to inject: partition'",
    );
    for (flags, has_maelstrom, engine) in [
        ("--node-env A=1", false, "embedded"),
        ("--node-args=--strategy=hub", false, "embedded"),
        ("--noise busy", true, "simulated"),
        ("--loss 0.1 --node-env A=1", true, "embedded"),
        ("--nemesis kill --node-env A=1", true, "embedded"),
        ("--node-env A=1", true, "maelstrom"),
    ] {
        let mut command = place.bench(&[
            "sweep",
            "--dry-run",
            "--batch-timeout",
            "100",
            "--runs",
            "1",
        ]);
        command
            .args(flags.split(' '))
            .envs(has_maelstrom.then_some(("MAELSTROM", &maelstrom)));
        let output = command.output().unwrap();
        let plan = stdout(&output);
        let chosen = match () {
            () if plan.contains("--real-time") => "embedded",
            () if plan.contains("maelstrom test") => "maelstrom",
            () => "simulated",
        };
        assert!(
            output.status.success() && chosen == engine,
            "{flags}: {plan}{}",
            stderr(&output)
        );
    }
}

#[test]
fn the_estimate_of_a_run_in_real_time_includes_its_recovery() {
    for (workload, estimate) in [
        ("kafka", "about 31s"),
        ("g-counter", "about 31s"),
        ("echo", "about 21s"),
    ] {
        let flags =
            "sweep --engine embedded --bin /bin/cat --batch-timeout 1 --runs 1 --dry-run -w";
        assert_cli()
            .args(flags.split(' '))
            .arg(workload)
            .assert()
            .stderr(predicate::str::contains(estimate));
    }
}

#[test]
fn the_script_of_maelstrom_without_its_jar_is_not_the_default_runs() {
    let place = Place::new();
    fs::create_dir_all(place.path("maelstrom/lib")).unwrap();
    program(
        &place.path("maelstrom/maelstrom"),
        "#!/bin/sh\nexec java -jar lib/maelstrom.jar \"$@\"\n",
    );
    let runs = || {
        let mut sweep = place.bench(&["sweep", "--dry-run"]);
        let output = sweep
            .env_remove("MAELSTROM")
            .env("PATH", "")
            .output()
            .unwrap();
        stderr(&output) + &stdout(&output)
    };
    let said = runs();
    let own_runner = if cfg!(simulated) {
        "inside bench-cli"
    } else {
        "bench-cli test "
    };
    assert!(said.contains(own_runner), "{said}");
    fs::write(place.path("maelstrom/lib/maelstrom.jar"), "").unwrap();
    assert!(runs().contains("maelstrom/maelstrom test "), "{}", runs());
}

#[test]
fn slow_each_engine_names_the_other_where_that_helps() {
    let under_maelstrom = |runs| {
        stderr(
            &Place::new()
                .sweep(&["--batch-timeout", "50", "--runs", runs])
                .output()
                .unwrap(),
        )
    };
    assert!(
        under_maelstrom("5").contains("\nfaster: --") && !under_maelstrom("1").contains("faster:")
    );
    let place = Place::new();
    let mut sweep = place.bench(&[
        "sweep",
        "--engine",
        "simulated",
        "--challenge",
        "3e",
        "--batch-timeout",
        "300",
        "--out",
        "out",
    ]);
    let mut said = || stdout(&sweep.output().unwrap());
    assert!(!said().contains(" confirm out --engine maelstrom"));
    let said = stdout(
        &sweep
            .env("MAELSTROM", fake())
            .env("PATH", tools())
            .output()
            .unwrap(),
    );
    assert!(
        said.contains(" confirm out --engine maelstrom --runs 3 --limit 3e\n"),
        "{said}"
    );
}

#[test]
fn slow_maelstrom_is_needed_only_for_a_run_that_is_missing() {
    let place = Place::new();
    let sweep = |runs, maelstrom: &[&str]| {
        let mut command = place.sweep(&["--batch-timeout", "50", "--runs", runs]);
        command.args(maelstrom).output().unwrap()
    };
    assert!(sweep("1", &[]).status.success());
    let stored_path = std::fs::read(place.path("out/maelstrom.toml")).unwrap();

    let finished = sweep("1", &["--maelstrom", "gone"]);
    assert!(finished.status.success(), "{}", stderr(&finished));
    assert_eq!(
        std::fs::read(place.path("out/maelstrom.toml")).unwrap(),
        stored_path
    );

    for flags in [
        &["--maelstrom", "gone"][..],
        &["--maelstrom", "gone", "--force"],
    ] {
        assert!(!sweep("2", flags).status.success());
        assert_eq!(place.records().len(), 1);
    }
}

#[test]
fn runs_of_maelstrom_go_side_by_side_once_their_cost_is_known() {
    if bench_evidence::parallel::cores().get() == 1 {
        return;
    }
    let place = Place::new();
    // The second run waits for the third, so the order of events does not depend on the speed of the machine.
    let script = format!(
        r#"#!/bin/sh
if [ "$2" != --help ]; then
    events='{events}'
    echo begin >>"$events"
    for _ in $(seq 200); do
        [ "$(grep -c begin "$events")" = 2 ] || break
        sleep 0.1
    done
    echo Relative time begins now
    sleep 2
    echo end >>"$events"
    echo Waiting for recovery...
fi
exec '{maelstrom}' "$@"
"#,
        events = place.path("events").display(),
        maelstrom = crate::common::fixtures().join("fake-maelstrom").display()
    );
    crate::common::program(&place.path("slow-maelstrom"), &script);
    let flags = "--maelstrom ./slow-maelstrom --batch-timeout 200 --runs 3 --time-limit 1";
    let output = place
        .sweep(&Vec::from_iter(flags.split(' ')))
        .env("RUST_LOG", "debug")
        .output()
        .unwrap();
    let log = stderr(&output);
    assert!(output.status.success(), "{log}");

    let events = fs::read_to_string(place.path("events")).unwrap();
    assert_eq!(
        Vec::from_iter(events.lines()),
        ["begin", "end", "begin", "begin", "end", "end"],
        "{log}"
    );
    for line in [
        "launch group 1 has size 1: the cost of this run is not known yet",
        "launch group 2 has size 2: no more runs are waiting",
    ] {
        assert!(log.contains(line), "{log}");
    }
}
