//! What sweeps leave on the disk, and what they do when it cannot be written.

use std::fs;

use bench_data::record::csv_file;

use crate::common::tool::{Tool, has};
use crate::common::{self, Place, seeded, stderr, tools};

#[test]
fn slow_keep_selects_which_runs_keep_their_files() {
    for (keep, kept) in [("all", &[50, 200][..]), ("failed", &[50]), ("none", &[])] {
        let place = Place::new();
        let args = ["--batch-timeout", "50,200", "--runs", "1", "--keep", keep];
        assert_eq!(
            place
                .sweep(&args)
                .env("FAKE_50", "crash")
                .status()
                .unwrap()
                .code(),
            Some(1)
        );
        for row in place.records() {
            let ms = row.batch_timeout_ms().unwrap();
            assert_eq!(
                place.path(&format!("out/runs/cat-{ms}ms-r1")).exists(),
                kept.contains(&ms),
                "{keep} {ms}"
            );
            assert_eq!(
                !row.measured.log.is_empty(),
                kept.contains(&ms),
                "{keep} {ms}"
            );
        }
    }
}

#[test]
fn an_unwritable_output_folder_is_named() {
    let place = Place::new();
    fs::write(place.path("file"), "kept").unwrap();
    fs::create_dir_all(place.path("folder/sweep.csv")).unwrap();
    for (out, problem) in [
        ("file", "cannot make the folder file"),
        ("file/below", "cannot make the folder file/below"),
        ("folder", "cannot create or write folder/sweep.csv"),
        ("/dev/null/x", "cannot make the folder /dev/null/x"),
        ("/proc/x", "cannot make the folder /proc/x"),
    ] {
        let output = place
            .bench(&["sweep", "--engine", "simulated", "--out", out])
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(1), "{out}");
        assert!(
            stderr(&output).contains(problem),
            "{out}: {}",
            stderr(&output)
        );
    }
    assert_eq!(fs::read_to_string(place.path("file")).unwrap(), "kept");
}

#[test]
fn slow_a_file_size_limit_ends_a_sweep_and_keeps_its_rows() {
    let place = Place::new();
    let args = ["--batch-timeout", "50,200", "--runs", "2"];
    assert!(place.sweep(&args).status().unwrap().success());
    let csv = place.path("out/sweep.csv");
    let text = fs::read_to_string(&csv).unwrap();
    let lines: Vec<&str> = text.lines().take(2).collect();
    fs::write(&csv, lines.join("\n") + "\n").unwrap();
    // A limit on the file size stands in for a full disk.
    let length = fs::metadata(&csv).unwrap().len();
    let script = format!(
        "trap '' XFSZ; ulimit -f {}; exec \"$0\" \"$@\"",
        (length / 512).max(1)
    );
    let mut limited = seeded("sh");
    let sweep = place.sweep(&args);
    limited
        .args(["-c", &script])
        .arg(sweep.get_program())
        .args(sweep.get_args());
    let output = limited
        .env("PATH", tools())
        .current_dir(place.0.path())
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(1), "{}", stderr(&output));
    let said = stderr(&output);
    assert!(
        said.contains("cannot write to out/sweep.csv") && said.contains("to resume it:\n  "),
        "{said}"
    );
    assert_eq!(fs::read_to_string(&csv).unwrap(), lines.join("\n") + "\n");
    assert!(place.sweep(&args).status().unwrap().success());
    assert_eq!(place.records().len(), 4);
}

#[test]
fn a_full_disk_is_reported_and_leaves_no_partial_row() {
    if !has(Tool::Mount) {
        return;
    }
    let place = Place::new();
    fs::create_dir(place.path("out")).unwrap();
    // The tmpfs fills up while rows are written. Its files are copied out before the mount namespace ends.
    let script = "mount -t tmpfs -o size=48k none out && \"$0\" \"$@\"; status=$?; cp out/sweep.csv kept.csv; cp out/sweep.toml kept.toml; cp out/latencies.csv .; exit $status";
    let sweep = [
        "sweep",
        "--engine",
        "simulated",
        "--out",
        "out",
        "--time-limit",
        "1s",
        "--node-count",
        "3",
    ];
    let many = ["--runs", "100", "--batch-timeout", "50", "--seed", "1"];
    let output = seeded("unshare")
        .args(["-rm", "sh", "-c", script])
        .arg(place.bench(&[]).get_program())
        .args(sweep)
        .args(many)
        .current_dir(place.0.path())
        .output()
        .unwrap();
    let said = stderr(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    let is_named = |file| {
        said.contains(&format!(
            "cannot write to out/{file}: No space left on device"
        ))
    };
    assert!(
        ["sweep.csv", "latencies.csv", "routes.csv"]
            .into_iter()
            .any(is_named),
        "{said}"
    );
    assert!(said.contains("to resume it:\n  "), "{said}");
    let read = csv_file::read(&place.path("kept.csv")).unwrap();
    assert_eq!(read.torn_line, None);
    let (latencies, _) = bench_data::record::details::read(place.0.path());
    assert!(
        read.records
            .iter()
            .all(|record| latencies.contains_key(&record.run.identity())),
        "a row lacks its latencies"
    );
    assert!(
        (10..100).contains(&read.records.len()),
        "{} rows",
        read.records.len()
    );
    // On a larger disk the same command resumes the sweep.
    fs::rename(place.path("kept.csv"), place.path("out/sweep.csv")).unwrap();
    fs::rename(place.path("kept.toml"), place.path("out/sweep.toml")).unwrap();
    let again = place.bench(&sweep).args(many).output().unwrap();
    assert!(again.status.success(), "{}", stderr(&again));
    assert_eq!(place.records().len(), 100);
}

/// A full disk is not the node's fault, so the run gets no row.
#[test]
fn slow_runs_that_a_full_disk_broke_are_executed_when_there_is_space_again() {
    if !has(Tool::Mount) {
        return;
    }
    let place = Place::new();
    fs::create_dir(place.path("out")).unwrap();
    let script = "mount -t tmpfs -o size=600k none out || exit 9\n\"$0\" \"$@\"; first=$?\nmount --options-mode ignore -o remount,size=50m out\n\
                  \"$0\" \"$@\" && cp out/sweep.csv kept.csv && exit $first";
    let output = seeded("unshare")
        .args(["-rm", "sh", "-c", script])
        .arg(place.bench(&[]).get_program())
        .args([
            "sweep",
            "--engine",
            "embedded",
            "--out",
            "out",
            "--node-count",
            "3",
            "--rate",
            "50",
            "--jobs",
            "1",
        ])
        .args(
            "--time-limit 1s --recovery 1s --batch-timeout 20,50,80,110 --runs 2 --seed 1"
                .split(' '),
        )
        .current_dir(place.0.path())
        .output()
        .unwrap();
    let said = stderr(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(
        said.contains("no space left") || said.contains("No space left"),
        "{said}"
    );
    let records = csv_file::read(&place.path("kept.csv"))
        .expect(&said)
        .records;
    assert_eq!(
        records.iter().filter(|record| record.is_ok()).count(),
        8,
        "{said}"
    );
}

#[test]
fn slow_nothing_is_written_outside_the_output_directory() {
    let place = Place::new();
    for folder in ["home", "tmp", "work"] {
        fs::create_dir(place.path(folder)).unwrap();
    }
    let node = common::built_node();
    let bin = if node.exists() { node } else { common::cat() };
    let output = place
        .bench(&[
            "sweep",
            "--engine",
            "embedded",
            "--out",
            "out",
            "--node-count",
            "2",
            "--time-limit",
            "1s",
        ])
        .args("--recovery 1s --runs 1 --batch-timeout 50 --run-timeout 20s --bin".split(' '))
        .arg(bin)
        .env("HOME", place.path("home"))
        .env_remove("XDG_CACHE_HOME")
        .env("TMPDIR", place.path("tmp"))
        .current_dir(place.path("work"))
        .output()
        .unwrap();
    assert!(stderr(&output).contains("[1/1]"), "{}", stderr(&output));
    let listed = |folder: &str| {
        let entries = fs::read_dir(place.path(folder)).unwrap();
        entries
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect::<Vec<_>>()
    };
    // The exception is the note that the program was typed here.
    assert_eq!(
        [listed("home"), listed("home/.cache/bench-cli")],
        [[".cache"], ["typed"]]
    );
    assert!(listed("tmp").is_empty());
    assert_eq!(listed("work"), ["out"]);
}
