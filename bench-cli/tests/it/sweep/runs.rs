//! `bench-cli sweep` with a fake Maelstrom: rows, plots, failed runs, dry runs and labels.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use bench_data::record::{StableLatencies, Status, Validity};

use crate::common::{self, Place, bench, cat, fake, seeded, stderr, stdout};

#[test]
fn slow_a_sweep_writes_rows_plots_and_a_summary() {
    let place = Place::with_plots();
    let output = place
        .sweep(&[
            "--batch-timeout",
            "50,100,200..=800:200",
            "--runs",
            "2",
            "--jobs",
            "2",
        ])
        .args([
            "--node-args",
            "--flush {batch_timeout_ms} 'two words'",
            "--latency",
            "100",
        ])
        .args([
            "--node-env",
            "FLUSH={batch_timeout_s}",
            "--node-env",
            "A=b c",
        ])
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    let rows = place.records();
    assert_eq!(rows.len(), 12);
    let row = rows
        .iter()
        .find(|row| (row.batch_timeout_ms().unwrap(), row.run.repetition) == (200, 2))
        .unwrap();
    let metrics = row.metrics().unwrap();
    assert_eq!(
        (row.measured.status, metrics.validity, metrics.operations),
        (Status::Ok, Validity::Valid, Some(1967))
    );
    assert_eq!(
        (metrics.msgs_per_op, metrics.msgs_per_op_all),
        (Some(3.4560244), Some(5.506863))
    );
    let ms = Duration::from_millis;
    let latencies = StableLatencies {
        p0: Some(ms(0)),
        p50: Some(ms(812)),
        p95: Some(ms(988)),
        p99: Some(ms(1026)),
        max: Some(ms(1110)),
    };
    assert_eq!(metrics.stable, Some(latencies));
    assert_eq!(row.run.args_shown(), "--flush 200 'two words'");
    let variable = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    assert_eq!(
        row.run.env,
        [variable("FLUSH", "0.2"), variable("A", "b c")]
    );
    // The fake Maelstrom records its arguments.
    let run = place
        .path("out")
        .join(Path::new(&row.measured.log).parent().unwrap());
    let arguments = fs::read_to_string(run.join("arguments")).unwrap();
    let last: Vec<&str> = arguments.lines().rev().take(6).collect();
    assert_eq!(
        last,
        [
            "two words",
            "200",
            "--flush",
            "--",
            cat().to_str().unwrap(),
            "--bin"
        ]
    );
    for name in ["latency-fit.svg", "latency-fit.png"] {
        assert!(
            fs::metadata(place.path("out").join(name)).unwrap().len() > 10_000,
            "{name}"
        );
    }
    let said = stdout(&output);
    assert!(
        said.contains("max    = (4.89 ± 0.18) · timeout + (130 ± 110) ms"),
        "{said}"
    );
    // In a pipe, only the tables and the fitted lines are wrapped.
    let (measurements, result) = said
        .split_once("\nNo configuration is within the limits of 3d")
        .unwrap();
    assert!(
        result.split("  CSV:").next().unwrap().lines().count() <= 4
            && (measurements.lines())
                .all(|line| line.chars().count() <= 100 || line.contains(&crate::common::called())),
        "{said}"
    );
    let said = stdout(&place.bench(&["plot", "out", "-v"]).output().unwrap());
    // The expected fit was computed with Python's statistics.linear_regression.
    let max = said
        .lines()
        .rfind(|line| line.split_whitespace().nth(1) == Some("max"))
        .unwrap();
    assert!(
        max.contains("4.89 ± 0.18") && max.contains("130 ± 110") && max.contains("0.9993"),
        "{max}"
    );
    // Standard error is not a terminal here: progress is one line for each run.
    assert_eq!(
        stderr(&output)
            .lines()
            .filter(|line| line.starts_with('['))
            .count(),
        12
    );
}

#[test]
fn slow_runs_that_fail_are_recorded_and_left_out() {
    let place = Place::with_plots();
    let output = place
        .sweep(&[
            "--batch-timeout",
            "25,50,100,200,300,350,400,600,800",
            "--runs",
            "1",
        ])
        .env("FAKE_25", "crash")
        .env("FAKE_100", "fail-lost")
        .env("FAKE_300", "no-gnuplot")
        .env("FAKE_350", "bad-flag")
        .env("FAKE_800", "partition")
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(1), "{}", stderr(&output));
    let rows = place.records();
    let ended: Vec<(u64, Status)> = rows
        .iter()
        .map(|row| (row.batch_timeout_ms().unwrap(), row.measured.status))
        .collect();
    assert_eq!(
        ended,
        [
            (25, Status::Crashed),
            (50, Status::Ok),
            (100, Status::Invalid),
            (200, Status::Ok),
            (300, Status::RunnerFailed),
            (350, Status::BadArguments),
            (400, Status::Ok),
            (600, Status::Ok),
            (800, Status::Invalid),
        ]
    );
    let crashed = "exit status 255: Node n1 crashed with exit status 3. It wrote to stderr: dying";
    assert_eq!(rows[0].measured.reason, crashed);
    assert_eq!(rows[2].measured.reason, "15 of 21 values lost");
    assert_eq!(
        rows[5].measured.reason,
        "Unknown option: \"--no-such-flag\""
    );
    for row in &rows {
        assert!(
            place.path("out").join(&row.measured.log).is_file(),
            "{}",
            row.measured.log
        );
    }
    // The successful runs are still reported and plotted.
    assert!(place.path("out/report.html").is_file() && place.path("out/latency-fit.svg").is_file());
    // Undo the line wrapping.
    let said = stdout(&output)
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    assert!(
        said.contains("5 of 9 runs did not pass") && said.contains(crashed),
        "{said}"
    );
}

#[test]
fn a_sweep_without_any_ok_run_fails_but_keeps_its_rows() {
    let place = Place::new();
    let output = place
        .sweep(&["--batch-timeout", "50", "--runs", "1"])
        .env("FAKE_50", "crash")
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(1));
    assert_eq!(place.records().len(), 1);
    assert!(!place.path("out/latency-fit.svg").exists());
}

#[test]
fn a_plot_without_data_is_left_out_and_the_others_are_drawn() {
    let place = Place::with_plots();
    // A single node sends no messages and has no stable latency, so the frontier is empty.
    let args = [
        "sweep",
        "--engine",
        "simulated",
        "--out",
        "out",
        "--node-count",
        "1",
        "--batch-timeout",
        "50",
    ];
    let output = place
        .bench(&args)
        .args(["--time-limit", "1s"])
        .output()
        .unwrap();
    let said = stderr(&output);
    assert!(output.status.success(), "{said}");
    assert!(
        said.contains("left out frontier: there is nothing to draw: none of the 3 passed runs has"),
        "{said}"
    );
    assert!(place.path("out/report.html").is_file() && place.path("out/latency-fit.svg").is_file());
}

#[test]
fn slow_outdated_plots_and_summaries_are_removed_or_rewritten() {
    let place = Place::with_plots();
    let sweep = |args: &str| {
        let args = format!(
            "sweep --engine simulated --time-limit 1s --runs 1 --seed 1 --out out --batch-timeout {args}"
        );
        let output = place
            .bench(&args.split_whitespace().collect::<Vec<_>>())
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", stderr(&output));
    };
    let exists = |name: &str| place.path("out").join(name).exists();
    sweep("50,100 --strategy tree,hub --format json,markdown");
    fs::write(place.path("out/notes.md"), "mine").unwrap();
    assert!(exists("latency-fit-tree.png"));
    // Extending the sweep updates the JSON and Markdown files, even without --format.
    sweep("50,100,200 --strategy tree,hub");
    let summary = fs::read_to_string(place.path("out/summary.md")).unwrap();
    assert!(summary.contains("| tree | 200 |"), "{summary}");
    assert!(
        fs::read_to_string(place.path("out/sweep.json"))
            .unwrap()
            .contains("\"batch_timeout_ms\": 200")
    );
    sweep("50,100 --strategy hub --force");
    for gone in ["latency-fit-tree.png", "latency-fit-hub.svg", "sweep.json"] {
        assert!(!exists(gone), "{gone}");
    }
    let summary = fs::read_to_string(place.path("out/summary.md")).unwrap();
    assert!(
        !summary.contains("| tree |") && !summary.contains("| 200 |"),
        "{summary}"
    );
    assert!(exists("notes.md") && exists("latency-fit.png") && exists("report.html"));
}

#[test]
fn wrong_usage_is_refused_before_anything_runs() {
    let place = Place::new();
    for (args, hint) in [
        (
            vec!["--batch-timeout", "50,abc"],
            "\"abc\" is not a duration",
        ),
        (
            vec!["--node-args", "{timeout}"],
            "{timeout} is not a placeholder",
        ),
        (
            vec!["--engine", "embedded"],
            "--maelstrom has no effect with --engine embedded",
        ),
        (vec!["--strategy", "hub"], "cannot be used with"),
    ] {
        let output = place.sweep(&args).output().unwrap();
        assert_eq!(output.status.code(), Some(2), "{args:?}");
        assert!(
            stderr(&output).contains(hint),
            "{args:?}: {}",
            stderr(&output)
        );
    }
    for (bin, hint) in [("nowhere", "does not exist"), ("plain", "chmod +x plain")] {
        fs::write(place.path("plain"), "").unwrap();
        let mut command = place.bench(&["sweep", "--out", "out", "--bin", bin, "--maelstrom"]);
        let output = command.arg(fake()).output().unwrap();
        assert_eq!(output.status.code(), Some(1));
        assert!(stderr(&output).contains(hint), "{}", stderr(&output));
    }
    assert!(!place.path("out").exists());
}

#[test]
fn problems_that_would_fail_every_run_are_found_before_the_first() {
    let place = Place::new();
    fs::write(
        place.path("mute"),
        "#!/bin/sh\necho no such flag >&2\nexit 2\n",
    )
    .unwrap();
    assert!(
        Command::new("chmod")
            .args(["+x", "mute"])
            .current_dir(place.0.path())
            .status()
            .unwrap()
            .success()
    );
    let released = "#!/bin/sh\nexec java -Djava.awt.headless=true -jar \"${SCRIPT_DIR}/lib/maelstrom.jar\" \"$@\"\n";
    crate::common::program(&place.path("released"), released);
    let mut command = place.bench(&["sweep", "--out", "out", "--bin", "mute", "--maelstrom"]);
    let output = command
        .arg("released")
        .env("PATH", place.0.path())
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(1));
    let said = stderr(&output);
    assert!(
        said.contains("crashed with exit status 2. It wrote to stderr: no such flag"),
        "{said}"
    );
    assert!(
        said.contains("gnuplot: not on PATH; without it, every Maelstrom verdict is unknown"),
        "{said}"
    );
    assert!(
        said.contains(
            "\n--engine simulated and --engine embedded need neither Maelstrom nor its dependencies"
        ),
        "{said}"
    );
    assert!(!place.path("out").exists());
}

#[test]
fn a_dry_run_prints_working_commands_and_writes_nothing() {
    let place = Place::new();
    let args = [
        "--batch-timeout",
        "50,200",
        "--runs",
        "1",
        "--node-args",
        "'two words'",
        "--dry-run",
    ];
    let output = place.sweep(&args).output().unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    assert!(
        stderr(&output).contains(", would take about 1m"),
        "{}",
        stderr(&output)
    );
    // Runs that take 20 s and 160 s.
    let longer = place
        .sweep(
            &[
                &args[2..],
                &["--time-limit", "9s,149s", "--batch-timeout", "50"],
            ]
            .concat(),
        )
        .output();
    let longer = stderr(&longer.unwrap());
    assert!(longer.contains(", would take about 3m"), "{longer}");
    assert!(!place.path("out").exists());
    let said = stdout(&output);
    let [_, second] = said.lines().collect::<Vec<_>>()[..] else {
        panic!("{said}")
    };
    assert!(
        seeded("sh")
            .args(["-c", second])
            .current_dir(place.0.path())
            .status()
            .unwrap()
            .success()
    );
    let arguments = fs::read_to_string(place.path("arguments")).unwrap();
    assert!(arguments.ends_with("--\ntwo words\n"), "{arguments}");
}

#[test]
fn quiet_shows_nothing_and_verbose_shows_phases() {
    let run = |flag| {
        let place = Place::new();
        stderr(
            &place
                .sweep(&["--batch-timeout", "50", "--runs", "1", flag])
                .output()
                .unwrap(),
        )
    };
    assert_eq!(run("--quiet"), "");
    assert!(run("-v").contains("cat 50 ms #1: starting\n"));
}

#[test]
fn names_and_arguments_are_not_shell_expanded_and_cannot_escape_the_folder() {
    let place = Place::new();
    let hostile = "$(touch pwned); touch 'pw ned' `touch pwned`";
    let bin = place.path("no$(touch pwned)de; touch pwned");
    common::copy_program(cat().as_ref(), &bin);
    let output = place
        .bench(&[
            "sweep",
            "--out",
            "out",
            "--runs",
            "1",
            "--batch-timeout",
            "50",
            "--maelstrom",
        ])
        .arg(fake())
        .arg("--bin")
        .arg(&bin)
        .args(["--node-args", &shlex::try_quote(hostile).unwrap()])
        .env("PATH", common::tools())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    let row = &place.records()[0];
    let run = place
        .path("out")
        .join(Path::new(&row.measured.log).parent().unwrap());
    let arguments = fs::read_to_string(run.join("arguments")).unwrap();
    assert!(
        arguments.ends_with(&format!("--\n{hostile}\n")),
        "{arguments}"
    );
    assert_eq!(run.parent().unwrap(), place.path("out/runs"));
    for entry in walk(place.0.path()) {
        assert!(
            !["pwned", "pw ned"]
                .iter()
                .any(|name| entry.ends_with(&format!("/{name}"))),
            "{entry}"
        );
    }
    for name in ["../up", "a/b", "..", ".hidden", ""] {
        let refused = place
            .bench(&["sweep", "--engine", "simulated", "--name", name])
            .output()
            .unwrap();
        assert!(
            stderr(&refused).contains("is not a plain folder name"),
            "{name}: {}",
            stderr(&refused)
        );
    }
}

fn walk(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let below = |path: std::path::PathBuf| {
        let mut paths = vec![path.display().to_string()];
        if path.is_dir() && !path.is_symlink() {
            paths.extend(walk(&path));
        }
        paths
    };
    entries.flat_map(below).collect()
}

#[test]
fn files_that_no_sweep_wrote_are_never_replaced() {
    let place = Place::new();
    fs::create_dir(place.path("out")).unwrap();
    fs::write(place.path("out/report.html"), "mine").unwrap();
    let args = ["--batch-timeout", "50", "--runs", "1"];
    for more in [&[][..], &["--force"]] {
        let refused = place.sweep(&args).args(more).output().unwrap();
        let said = stderr(&refused);
        assert_eq!(refused.status.code(), Some(1), "{said}");
        assert!(
            said.contains("out/report.html exists, but there is no sweep.csv"),
            "{said}"
        );
        assert_eq!(
            fs::read_to_string(place.path("out/report.html")).unwrap(),
            "mine"
        );
    }
}

#[test]
fn slow_a_label_names_the_series_everywhere() {
    let place = Place::with_plots();
    let args = [
        "--batch-timeout",
        "50,200",
        "--runs",
        "2",
        "--label",
        "my node, v2",
    ];
    let output = place.sweep(&args).output().unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    assert!(
        stdout(&output).contains("\n my node, v2 "),
        "{}",
        stdout(&output)
    );
    let text = |name: &str| fs::read_to_string(place.path("out").join(name)).unwrap();
    assert!(
        text("sweep.toml").contains("label = \"my node, v2\""),
        "{}",
        text("sweep.toml")
    );
    for name in ["report.html", "latency-fit.svg", "frontier.svg"] {
        assert!(text(name).contains("my node, v2"), "{name}");
    }
    // Changing the label does not repeat any run.
    let kept = place.sweep(&args[..4]).output().unwrap();
    assert!(
        stdout(&kept).contains("\n my node, v2 "),
        "{}",
        stdout(&kept)
    );
    let again = place
        .sweep(&args[..4])
        .args(["--label", "cat"])
        .output()
        .unwrap();
    assert!(
        stderr(&again).contains("all 4 runs are done already"),
        "{}",
        stderr(&again)
    );
    assert!(stdout(&again).contains("\n cat "), "{}", stdout(&again));
    let labelled = place
        .sweep(&args)
        .args(["--out", "other"])
        .output()
        .unwrap();
    assert!(labelled.status.success(), "{}", stderr(&labelled));
    let compared = stdout(&place.bench(&["compare", "out", "other"]).output().unwrap());
    assert!(compared.contains("cat → my node, v2"), "{compared}");
}

#[test]
fn a_node_is_built_before_it_is_measured() {
    let place = Place::new();
    let build = format!("cp '{}' built && echo done", cat().display());
    let sweep = |build: &str, more: &[&str]| {
        let mut sweep = place.bench(&["sweep", "--out", "out", "--maelstrom"]);
        sweep.arg(fake()).args([
            "--bin",
            "built",
            "--batch-timeout",
            "50",
            "--runs",
            "1",
            "--build",
            build,
        ]);
        sweep
            .args(more)
            .env("PATH", common::tools())
            .output()
            .unwrap()
    };
    let failed = sweep(
        "echo compiling; echo 'main.go:3: undefined: x' >&2; exit 4",
        &[],
    );
    assert_eq!(failed.status.code(), Some(1));
    let said = stderr(&failed);
    let expected =
        "error: --build failed (exit status: 4), so nothing was measured: echo compiling; ";
    assert!(
        said.contains(expected) && said.ends_with("\ncompiling\nmain.go:3: undefined: x\n"),
        "{said}"
    );
    assert!(!place.path("out").exists());
    assert!(
        !sweep("true", &[]).status.success(),
        "there is no program yet"
    );
    let built = sweep(&build, &[]);
    assert!(
        built.status.success() && stderr(&built).contains("built in "),
        "{}",
        stderr(&built)
    );
    let plan = sweep("echo >pwned", &["--dry-run"]);
    assert!(
        stdout(&plan).starts_with("echo >pwned\n") && !place.path("pwned").exists(),
        "{}",
        stdout(&plan)
    );
}

#[test]
fn slow_a_dry_run_refuses_what_the_sweep_refuses() {
    let place = Place::new();
    let sweep = "sweep --engine simulated --batch-timeout 50 --time-limit 1s --runs 1 --seed 1";
    assert!(
        bench(place.0.path(), &format!("{sweep} --out out"))
            .status
            .success()
    );
    fs::create_dir_all(place.path("left/runs")).unwrap();
    fs::create_dir_all(place.path("divided/shards")).unwrap();
    fs::write(place.path("file"), "").unwrap();
    for (flags, reason) in [
        ("--out out --rate 50", "rate: 100 there, 50 now"),
        ("--out left", "left/runs holds runs of an earlier sweep"),
        ("--out divided", "divided holds shards of a sweep"),
        ("--out file/out", "cannot make the folder file/out"),
        (
            "--out new --bin out/sweep.csv --engine embedded",
            "out/sweep.csv is not an executable file",
        ),
        (
            "--out new --engine embedded --bin /bin/false --workload lin-kv --concurrency 3",
            "--concurrency 2n",
        ),
    ] {
        for dry in ["", "--dry-run"] {
            let refused = bench(place.0.path(), &format!("{sweep} {flags} {dry}"));
            let said = stderr(&refused);
            assert!(
                !refused.status.success() && said.contains(reason),
                "{flags} {dry}: {said}"
            );
        }
    }
    let done = bench(place.0.path(), &format!("{sweep} --out out --dry-run"));
    assert!(
        stderr(&done).contains("all runs are done already"),
        "{}",
        stderr(&done)
    );
    let more = bench(
        place.0.path(),
        &format!("{sweep} --out out --batch-timeout 50,70,90 --dry-run"),
    );
    assert!(
        stderr(&more).contains("2 runs, 2 at a time, would take"),
        "{}",
        stderr(&more)
    );
}

#[test]
fn slow_no_plots_leaves_the_tables_and_removes_the_plots_that_would_be_stale() {
    let place = Place::with_plots();
    let exists = |name: &str| place.path("out").join(name).exists();
    assert!(
        crate::common::small_sweep(&place, "out", &[])
            .status
            .success()
            && exists("latency-fit.png")
    );
    assert!(
        crate::common::small_sweep(&place, "out", &["--runs", "3", "--no-plots"])
            .status
            .success()
    );
    assert!(
        exists("report.html")
            && exists("fits.csv")
            && !exists("latency-fit.png")
            && !exists("frontier.svg")
    );
}
