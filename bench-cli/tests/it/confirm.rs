//! `bench-cli confirm`: repeats the configurations that a sweep recommends.

use crate::common::{self, Place, bench, stderr, stdout};

#[test]
fn slow_recommended_configurations_are_run_again() {
    let place = tempfile::tempdir().unwrap();
    let sweep = "sweep --engine simulated --strategy hub,direct --node-count 5 --time-limit 5s --latency 20ms \
                 --batch-timeout 0,100,400 --runs 5 --seed 1 --out out -q";
    assert!(bench(place.path(), sweep).status.success());
    let confirm = "confirm out/sweep.csv --max-latency 300ms --runs 4";
    let output = bench(place.path(), confirm);
    let said = stdout(&output);
    assert!(output.status.success(), "{said}{}", stderr(&output));
    let rows: Vec<&str> = said.lines().skip(2).take(3).map(str::trim_start).collect();
    for (row, start) in rows.iter().zip([
        "max < 300 ms, fewest messages:",
        "hub at 100 ms ",
        "4 of 4 runs",
    ]) {
        assert!(row.starts_with(start), "{said}");
    }
    assert!(
        said.lines().take(8).all(|line| line.chars().count() <= 80),
        "{said}"
    );
    assert!(said.ends_with("confirmed\n"), "{said}");
    let table = std::fs::read_to_string(place.path().join("out/confirm/confirm.md")).unwrap();
    assert!(
        table.contains("| max \\< 300 ms, lowest latency: | msgs/op |"),
        "{table}"
    );
    assert!(table.contains("| direct at 0 ms | median |"), "{table}");
    assert!(
        table.contains(&format!("bench-cli {confirm} --out out/confirm\n")),
        "{table}"
    );
    // Commands on the terminal begin with the path by which bench-cli was called.
    let none = bench(place.path(), "confirm out/sweep.csv --max-latency 1ms");
    let plot = format!(
        "to measure next:\n  {} plot out/sweep.csv --max-latency 1ms",
        common::called()
    );
    assert!(stderr(&none).contains(&plot));
    let advice = stdout(&bench(place.path(), "plot out -v --max-latency 200ms"));
    let next = format!("\n    {} sweep --out out ", common::called());
    assert!(advice.contains(&next), "{advice}");
    let report = std::fs::read_to_string(place.path().join("out/report.html")).unwrap();
    // Commands in the report have relative paths, since the page may be shared.
    assert!(report.contains("<code>bench-cli sweep --spec out</code>"));
    assert!(report.contains("<code>bench-cli sweep --out out "));
    assert!(!report.contains(&common::called()));
    // The confirmation has only the recommended configurations.
    let rows = common::records(&place.path().join("out/confirm"));
    assert_eq!(rows.len(), 2 * 4);
    assert!(
        rows.iter().all(|row| row.settings().node_count == 5
            && [0, 100].contains(&row.batch_timeout_ms().unwrap()))
    );

    // With a slower network, the recommendation no longer holds, and the exit status is 1.
    let worse = std::fs::read_to_string(place.path().join("out/sweep.csv"))
        .unwrap()
        .replace(",20,constant,", ",250,constant,");
    std::fs::write(place.path().join("worse.csv"), worse).unwrap();
    let output = bench(
        place.path(),
        "confirm worse.csv --max-latency 300ms --runs 2 --out worse",
    );
    assert_eq!(output.status.code(), Some(1), "{}", stdout(&output));
    assert!(
        stdout(&output).contains("0 of 2 runs"),
        "{}",
        stdout(&output)
    );
}

/// Neither the sweep's own runs nor the confirmation of an earlier sweep count as a confirmation.
#[test]
fn a_sweep_is_confirmed_by_newer_runs_alone() {
    let place = tempfile::tempdir().unwrap();
    let sweep = "sweep --engine simulated --strategy hub --node-count 5 --time-limit 5s --latency 20ms \
                 --batch-timeout 0,100,400 --runs 5 --seed 1 --out out -q";
    assert!(bench(place.path(), sweep).status.success());
    let said = |args: &str| {
        let output = bench(
            place.path(),
            &format!("confirm out --max-latency 300ms --runs 2 {args}"),
        );
        (output.status.success(), stderr(&output))
    };
    for same in ["out", "./out", "out/../out"] {
        let (success, refused) = said(&format!("--out {same}"));
        assert!(
            !success && refused.contains("cannot confirm itself"),
            "{refused}"
        );
    }
    assert!(said("").0 && said("").0, "a search resumes its own runs");
    assert_eq!(said("--quiet"), (true, String::new()));
    let (success, warned) = said("--quiet --keep none --run-timeout 1min");
    assert!(
        success && warned.lines().all(|line| line.contains("has no effect")),
        "{warned}"
    );

    // Pretend that the sweep was repeated after its confirmation.
    let csv = place.path().join("out/sweep.csv");
    let redone = std::fs::read_to_string(&csv).unwrap();
    let started = common::records(&place.path().join("out"))[0]
        .measured
        .started_at
        .unwrap();
    let year = format!("{}-", started.strftime("%Y"));
    std::fs::write(&csv, redone.replace(&format!(",{year}"), ",9000-")).unwrap();
    let (success, refused) = said("");
    assert!(
        !success && refused.contains("4 runs in out/confirm/sweep.csv are older"),
        "{refused}"
    );
    // --force and a new folder both start a confirmation without old runs, so no dates are compared.
    assert!(said("--force").0 && said("--out other").0);
}

#[test]
#[cfg(simulated)]
fn slow_confirm_needs_the_directory_of_the_node_and_warns_if_the_node_changed() {
    let place = Place::new();
    let script = format!("#!/bin/sh\nexec '{}' node\n", common::called());
    common::program(&place.path("node"), &script);
    let sweep = "sweep --engine simulated --bin ./node --node-count 2 --time-limit 1s --batch-timeout 50 --out out";
    assert!(common::bench(place.0.path(), sweep).status.success());
    for command in ["sweep --spec . --out again", "confirm . --max-latency 5s"] {
        let said = stderr(&common::bench(&place.path("out"), command));
        assert!(
            said.contains("./node is in ") && said.contains("run this command there"),
            "{said}"
        );
    }
    let warns = || {
        let output = common::bench(
            place.0.path(),
            "confirm out --max-latency 5s --runs 2 --force",
        );
        (common::stdout(&output) + &stderr(&output))
            .contains("the node has changed since the sweep")
    };
    assert!(!warns());
    common::program(&place.path("node"), &format!("{script}# changed\n"));
    assert!(warns());
}

#[test]
fn slow_a_confirmation_that_was_killed_before_its_first_row_is_resumed() {
    let place = Place::new();
    let run = |command: &str| bench(place.0.path(), command);
    let sweep = "sweep --engine simulated --node-count 3 --time-limit 2s --batch-timeout 100 --max-latency 5s --out out -q";
    assert!(run(sweep).status.success());
    assert!(run("confirm out --runs 2 --out model").status.success());
    let spec = std::fs::read_to_string(place.path("model/sweep.toml")).unwrap();
    let csv = std::fs::read_to_string(place.path("model/sweep.csv")).unwrap();
    // The user may have stopped the command because of a wrong flag.
    let in_real_time = spec.replace("\"simulated\"", "\"embedded\"");
    assert_ne!(in_real_time, spec);

    for (index, (csv, spec)) in [
        ("", None),
        ("", Some(&spec)),
        (&csv[..9], Some(&spec)),
        ("", Some(&in_real_time)),
    ]
    .into_iter()
    .enumerate()
    {
        let folder = place.path(&format!("killed-{index}"));
        std::fs::create_dir(&folder).unwrap();
        std::fs::write(folder.join("sweep.csv"), csv).unwrap();
        if let Some(spec) = spec {
            std::fs::write(folder.join("sweep.toml"), spec).unwrap();
        }

        let output = run(&format!("confirm out --runs 2 --out killed-{index}"));
        assert!(output.status.success(), "{index}: {}", stderr(&output));
        assert_eq!(common::records(&folder).len(), 2);
    }
}

/// The node inherits a variable, so that only its behaviour changes.
#[test]
#[cfg(simulated)]
fn slow_the_result_is_that_of_the_node_that_has_run() {
    let place = Place::new();
    let run = |command: &str| bench(place.0.path(), command);
    let script = format!(
        "#!/bin/sh\nexec '{}' node --batch-timeout $((BATCH_TIMEOUT_MS + ${{HOLD_MS:-0}}))ms\n",
        common::called()
    );
    common::program(&place.path("node"), &script);
    let sweep = "sweep --engine simulated --bin ./node --node-count 2 --rate 20 --time-limit 4s --batch-timeout 900,100 --runs 4 \
                 --max-latency 600 --out out";
    // The sweep notes its witness at 900 ms, which no confirmation has.
    run(&sweep.replace("900,100", "900"));
    assert!(run(sweep).status.success());
    let answer = || std::fs::read_to_string(place.path("out/answer.json")).unwrap();
    let passed = answer();

    for out in ["elsewhere", "out/confirm"] {
        let mut command = place.bench(&["confirm", "out", "--runs", "2", "--out", out]);
        let output = command.env("HOLD_MS", "900").output().unwrap();
        let said = stdout(&output);
        assert_eq!(output.status.code(), Some(1), "{said}");
        assert!(
            said.contains("the node has changed") && said.contains("): missed"),
            "{said}"
        );
        assert_eq!(answer(), passed, "{out}");
    }

    // Later commands leave those runs out, even if the two folders' witnesses cannot be compared.
    let upgrade = r#"sed -i 's/^set_up = .*/set_up = "0"/' $(grep -rl '^set_up' out/confirm)"#;
    let mut shell = std::process::Command::new("sh");
    shell.args(["-c", upgrade]).current_dir(place.0.path());
    assert!(shell.status().unwrap().success());
    assert!(run(sweep).status.success());
    assert_eq!(answer(), passed);

    let refusal = stderr(&run("confirm out --runs 2 --out elsewhere"));
    assert!(
        refusal.contains("--out") && !refusal.contains("--name"),
        "{refusal}"
    );
}
