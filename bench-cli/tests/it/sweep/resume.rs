//! Resuming, extending and replacing a sweep.

use std::fs;
use std::time::{Duration, SystemTime};

use bench_data::record::{RunRecord, Status};

use crate::common::{self, Place, bench, cat, fake, stderr, stdout};

#[test]
fn slow_an_earlier_sweep_is_replaced_only_by_force() {
    let place = Place::new();
    let args = ["--batch-timeout", "50", "--runs", "3"];
    assert!(place.sweep(&args).status().unwrap().success());
    let before = fs::read(place.path("out/sweep.csv")).unwrap();
    let again = place.sweep(&args).output().unwrap();
    assert!(again.status.success());
    assert!(
        stderr(&again).contains("all 3 runs are done already"),
        "{}",
        stderr(&again)
    );
    let refused = place.sweep(&args).args(["--rate", "50"]).output().unwrap();
    assert_eq!(refused.status.code(), Some(1));
    assert!(
        stderr(&refused).contains("rate: 100 there, 50 now"),
        "{}",
        stderr(&refused)
    );
    assert_eq!(fs::read(place.path("out/sweep.csv")).unwrap(), before);
    assert!(
        place
            .sweep(&["--batch-timeout", "100", "--runs", "1", "--force"])
            .status()
            .unwrap()
            .success()
    );
    assert_eq!(place.records().len(), 1);
    assert!(!place.path("out/runs/cat-50ms-r1").exists());
}

#[test]
fn files_of_file_managers_do_not_keep_a_sweep_from_being_replaced() {
    let place = Place::new();
    fs::create_dir_all(place.path("out/runs/empty")).unwrap();
    for name in [
        ".DS_Store",
        "runs/.DS_Store",
        "runs/._empty",
        "runs/empty/Thumbs.db",
    ] {
        fs::write(place.path("out").join(name), "").unwrap();
    }
    let flags = "--engine simulated --batch-timeout 50 --runs 1 --node-count 3 --time-limit 1s";
    let output = bench(place.0.path(), &format!("sweep {flags} --out out --force"));
    assert!(output.status.success(), "{}", stderr(&output));
}

#[test]
fn slow_a_stopped_sweep_is_resumed() {
    let place = Place::new();
    let args = ["--batch-timeout", "50,200", "--runs", "2"];
    let failed = place
        .sweep(&args)
        .env("FAKE_200", "crash")
        .output()
        .unwrap();
    assert_eq!(failed.status.code(), Some(1), "{}", stderr(&failed));
    // Truncate the third row, as a power failure would.
    let csv = place.path("out/sweep.csv");
    let text = fs::read_to_string(&csv).unwrap();
    let third = text.match_indices('\n').nth(3).unwrap().0;
    fs::write(&csv, &text[..third - 20]).unwrap();
    let output = place.sweep(&args).output().unwrap();
    // No run failed this time, but the earlier failure still counts.
    assert_eq!(output.status.code(), Some(1), "{}", stderr(&output));
    let said = stderr(&output);
    assert!(
        said.contains("line 4 of out/sweep.csv was cut off"),
        "{said}"
    );
    assert!(said.contains("2 of 4 runs are done already"), "{said}");
    let ended = |place: &Place| {
        let rows = place.records();
        rows.iter()
            .map(|row| {
                (
                    row.batch_timeout_ms().unwrap(),
                    row.run.repetition,
                    row.measured.status,
                    row.measured.attempts,
                )
            })
            .collect::<Vec<_>>()
    };
    let (ok, crashed) = (Status::Ok, Status::Crashed);
    assert_eq!(
        ended(&place),
        [
            (50, 1, ok, 1),
            (200, 1, crashed, 1),
            (50, 2, ok, 1),
            (200, 2, ok, 1)
        ]
    );
    assert!(
        place
            .sweep(&args)
            .arg("--retry-failed")
            .status()
            .unwrap()
            .success()
    );
    assert_eq!(
        ended(&place),
        [
            (50, 1, ok, 1),
            (50, 2, ok, 1),
            (200, 2, ok, 1),
            (200, 1, ok, 2)
        ]
    );
}

#[test]
fn slow_a_sweep_is_not_resumed_with_another_build_of_the_node() {
    let place = Place::with_plots();
    let node = place.path("node");
    common::copy_program(cat().as_ref(), &node);
    let sweep = |more: &[&str]| {
        let mut command = place.bench(&[
            "sweep",
            "--out",
            "out",
            "--bin",
            "./node",
            "--batch-timeout",
            "50,200",
        ]);
        command
            .args(["--runs", "1", "--maelstrom"])
            .arg(fake())
            .args(more)
            .env("PATH", common::tools());
        command
    };
    let program = fs::read(&node).unwrap();
    // Appending bytes makes another build with the same behaviour.
    let built = |more: &[u8]| {
        let new = place.path("new");
        common::copy_program(&node, &new);
        fs::write(&new, [&program, more].concat()).unwrap();
        let later = SystemTime::now() + Duration::from_secs(3600);
        fs::File::options()
            .write(true)
            .open(&new)
            .unwrap()
            .set_modified(later)
            .unwrap();
        common::copy_program(&new, &node);
    };
    assert_eq!(
        sweep(&[]).env("FAKE_200", "crash").status().unwrap().code(),
        Some(1)
    );
    let before = fs::read(place.path("out/sweep.csv")).unwrap();
    built(b"other");
    for more in [&["--spec", "out"][..], &["--spec", "out", "--retry-failed"]] {
        let refused = sweep(more).output().unwrap();
        let said = stderr(&refused);
        assert_eq!(refused.status.code(), Some(1), "{said}");
        assert!(
            said.contains("the node has changed since its first run (node)")
                && !said.contains("--force"),
            "{said}"
        );
        // The error ends with the command that starts over.
        let restart = said.trim_end().lines().last().unwrap().trim_start();
        assert!(
            restart.starts_with(&format!("{} sweep --bin ./node ", common::called()))
                && restart.contains(" --spec out "),
            "{said}"
        );
        assert!(
            restart.contains(" --out out-2") && !restart.contains("--retry-failed"),
            "{said}"
        );
    }
    assert_eq!(fs::read(place.path("out/sweep.csv")).unwrap(), before);
    built(b"");
    let same = sweep(&[]).output().unwrap();
    assert!(
        stderr(&same).contains("all 2 runs are done already"),
        "{}",
        stderr(&same)
    );
    built(b"other");
    assert!(sweep(&[]).status().unwrap().success());
    assert_eq!(fs::read(place.path("out.v1/sweep.csv")).unwrap(), before);
    assert!(place.records().iter().all(RunRecord::is_ok));
}

fn timeless(place: &Place) -> Vec<RunRecord> {
    common::timeless(&place.path("out"))
}

#[test]
fn slow_a_resumed_grid_is_the_same_as_one_that_never_stopped() {
    let grid = [
        "sweep",
        "--engine",
        "simulated",
        "--out",
        "out",
        "--time-limit",
        "1s",
        "--runs",
        "2",
    ];
    let settings = [
        "--batch-timeout",
        "50,200",
        "--node-count",
        "3,5",
        "--latency",
        "10,100",
        "--rate",
        "20,40",
    ];
    let whole = Place::new();
    let sweep = |place: &Place, args: &[&str]| {
        place
            .bench(&grid)
            .args(settings)
            .args(args)
            .output()
            .unwrap()
    };
    assert!(sweep(&whole, &["--seed", "7"]).status.success());
    let rows = timeless(&whole);
    assert_eq!(rows.len(), 32);
    let place = Place::new();
    assert!(sweep(&place, &["--seed", "7"]).status.success());
    // Every third row is missing, and the last one is torn.
    let csv = place.path("out/sweep.csv");
    let text = fs::read_to_string(&csv).unwrap();
    let kept = text
        .lines()
        .enumerate()
        .filter(|(number, _)| number % 3 != 2);
    let kept: String = kept.map(|(_, line)| format!("{line}\n")).collect();
    fs::write(&csv, &kept[..kept.len() - 9]).unwrap();
    let done = kept.lines().count() - 2;
    let output = sweep(&place, &[]);
    assert!(output.status.success(), "{}", stderr(&output));
    assert!(
        stderr(&output).contains(&format!("{done} of 32 runs are done already")),
        "{}",
        stderr(&output)
    );
    assert_eq!(timeless(&place), rows);
    // A smaller grid is refused; a larger one extends the sweep.
    let refused = place
        .bench(&grid)
        .args(&settings[..2])
        .args(["--node-count", "3,4"])
        .output()
        .unwrap();
    assert_eq!(refused.status.code(), Some(1));
    let said = stderr(&refused);
    assert!(said.contains("node_count: 3, 5 there, 3, 4 now"), "{said}");
    assert!(
        !said.contains("latency:") && !said.contains("rate:"),
        "{said}"
    );
    let larger = ["--node-count", "3,4,5"];
    let larger = place
        .bench(&grid)
        .args(&settings[..2])
        .args(larger)
        .args(&settings[4..])
        .output()
        .unwrap();
    assert!(larger.status.success(), "{}", stderr(&larger));
    let rows = timeless(&place);
    assert_eq!(rows.len(), 48);
    let seeds: std::collections::BTreeSet<_> = rows.iter().map(|row| row.run.seed).collect();
    assert_eq!(seeds.len(), 48, "a seed comes twice");
}

#[test]
fn a_refused_resume_leaves_the_folder_as_it_was() {
    let place = Place::new();
    let sweep = "sweep --engine simulated --batch-timeout 50 --node-count 3 --time-limit 1s --runs 1 --out out";
    assert!(
        bench(place.0.path(), &format!("{sweep} --seed 1"))
            .status
            .success()
    );
    // Delete everything but sweep.toml.
    let spec = fs::read(place.path("out/sweep.toml")).unwrap();
    fs::remove_dir_all(place.path("out")).unwrap();
    fs::create_dir(place.path("out")).unwrap();
    fs::write(place.path("out/sweep.toml"), &spec).unwrap();
    let refused = bench(place.0.path(), &format!("{sweep} --seed 2"));
    assert!(
        stderr(&refused).contains("seed: 1 there, 2 now"),
        "{}",
        stderr(&refused)
    );
    let files: Vec<_> = fs::read_dir(place.path("out"))
        .unwrap()
        .map(|file| file.unwrap().file_name())
        .collect();
    assert_eq!(files, ["sweep.toml"]);
    assert_eq!(fs::read(place.path("out/sweep.toml")).unwrap(), spec);
}

#[test]
fn slow_a_suggested_sweep_extends_the_folder_that_is_there() {
    let place = tempfile::tempdir().unwrap();
    let sweep = "sweep --engine simulated --strategy hub,direct --node-count 5 --time-limit 5s --latency 20ms \
                 --batch-timeout 100,400 --runs 3 --seed 1 --max-latency 300ms --out out -q";
    assert!(bench(place.path(), sweep).status.success());
    let said = stdout(&bench(place.path(), "plot out -v"));
    let command = said
        .split(&format!("{} ", common::called()))
        .nth(1)
        .unwrap()
        .lines()
        .next()
        .unwrap();
    assert!(
        command.starts_with("sweep --out out --strategy "),
        "{command}"
    );
    let again = bench(place.path(), command);
    assert!(again.status.success(), "{}", stderr(&again));
    let rows = common::records(&place.path().join("out"));
    assert!(
        rows.len() > 12 && rows[..12].iter().all(|row| row.run.repetition <= 3),
        "{}",
        rows.len()
    );
    // The extension keeps the limits, and repeats no seed.
    assert!(
        stdout(&again).contains("max < 300 ms"),
        "{}",
        stdout(&again)
    );
    let seeds: std::collections::BTreeSet<_> = rows.iter().map(|row| row.run.seed).collect();
    assert_eq!(seeds.len(), rows.len());
}
