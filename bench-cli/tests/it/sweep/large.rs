//! Large sweeps: plots and reports stay small, and drawing them can be interrupted.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use crate::common::bench_cli;

fn sweep(folder: &Path, args: &str) -> Command {
    let args = format!("sweep --engine simulated --runs 1 --seed 1 --time-limit 1s {args}");
    let mut command = bench_cli();
    command.args(args.split_whitespace()).current_dir(folder);
    command
}

#[test]
fn slow_a_second_signal_interrupts_the_drawing_of_plots() {
    let place = tempfile::tempdir().unwrap();
    let args = "--batch-timeout 50,100,200 --out out";
    assert!(sweep(place.path(), args).output().unwrap().status.success());
    // Writing the plot to a FIFO without a reader blocks forever.
    let plot = place.path().join("out/frontier.svg");
    fs::remove_file(&plot).unwrap();
    assert!(
        Command::new("mkfifo")
            .arg(&plot)
            .status()
            .unwrap()
            .success()
    );
    let mut again = sweep(place.path(), args)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let pid = again.id().to_string();
    let interrupt = || Command::new("kill").args(["-INT", &pid]).status().unwrap();
    let mut said = BufReader::new(again.stdout.take().unwrap())
        .lines()
        .map(Result::unwrap);
    assert!(said.any(|line| line.ends_with("Times are in ms.")));
    assert!(interrupt().success());
    let mut noted = BufReader::new(again.stderr.take().unwrap())
        .lines()
        .map(Result::unwrap);
    assert!(noted.any(|line| line.contains("press Ctrl-C again")));
    assert!(interrupt().success());
    assert_eq!(again.wait().unwrap().code(), Some(130));
}

#[test]
fn a_dry_run_lists_the_first_of_many_runs() {
    let place = tempfile::tempdir().unwrap();
    let run = |args: &str| sweep(place.path(), args).arg("--dry-run").output().unwrap();
    let output = run("--batch-timeout 1..=1000:1 --latency 1..=1000:1 --out out");
    let (listed, said) = (
        crate::common::stdout(&output),
        crate::common::stderr(&output),
    );
    assert_eq!(listed.lines().count(), 1000, "{said}");
    assert!(
        said.contains("the first 1000 runs") && said.contains("1000000 runs, "),
        "{said}"
    );
    // The listed runs have the same seeds as in a grid that is listed in full.
    let all =
        String::from_utf8(run("--batch-timeout 1..=1000:1 --latency 1 --out out").stdout).unwrap();
    let seeds = |text: &str| {
        text.lines()
            .map(|line| line.rsplit(' ').next().unwrap().to_owned())
            .collect::<Vec<_>>()
    };
    assert_eq!(seeds(&listed), seeds(&all));
}

#[test]
#[ignore = "slow: make statistical"]
fn a_page_of_20000_runs_stays_small() {
    let place = tempfile::tempdir().unwrap();
    let small = sweep(
        place.path(),
        "--batch-timeout 50,100,200 --strategy tree,hub --out out",
    )
    .output()
    .unwrap();
    assert!(small.status.success());
    let csv = place.path().join("out/sweep.csv");
    let text = fs::read_to_string(&csv).unwrap();
    let (names, rows) = text.split_once('\n').unwrap();
    let place_of = |name| names.split(',').position(|column| column == name).unwrap();
    let (repetition, seed) = (place_of("repetition"), place_of("seed"));
    let rows: Vec<Vec<&str>> = rows.lines().map(|row| row.split(',').collect()).collect();
    let repeated = (0..20_000).map(|run| {
        let mut row = rows[run % rows.len()].clone();
        let (number, unique) = ((run / rows.len() + 1).to_string(), (run + 1).to_string());
        (row[repetition], row[seed]) = (&number, &unique);
        row.join(",") + "\n"
    });
    fs::write(&csv, format!("{names}\n{}", repeated.collect::<String>())).unwrap();
    let output = bench_cli()
        .args(["plot", "out"])
        .current_dir(place.path())
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{}",
        crate::common::stderr(&output)
    );
    assert!(
        fs::read_to_string(place.path().join("out/summary.md"))
            .unwrap()
            .contains("20000 of 20000 runs correct")
    );
    for entry in fs::read_dir(place.path().join("out")).unwrap() {
        let (name, length) = entry
            .map(|one| (one.file_name(), one.metadata().unwrap().len()))
            .unwrap();
        assert!(
            name == "sweep.csv" || length < 5_000_000,
            "{name:?} has {length} bytes"
        );
    }
}
