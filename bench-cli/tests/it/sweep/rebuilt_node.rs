//! Nodes that change while their sweep is running.

use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime};

use crate::common::{self, Place, cat, copy_program, fake, stderr, tools};

/// Sweeps `./node` in three sequential runs. The shell command `change` is executed once, during the second.
fn sweep(place: &Place, change: &str, more: &[&str]) -> std::process::Output {
    // The script stays the same, since an edit of it would start a version.
    fs::write(place.path("change"), change).unwrap();
    let maelstrom = format!(
        "#!/bin/sh\nif [ \"${{BATCH_TIMEOUT_MS-}}\" = 100 ] && [ ! -e '{0}/changed' ]; then\n\
         cd '{0}' && : >changed && . ./change; cd \"$OLDPWD\"\nfi\nexec '{1}' \"$@\"\n",
        place.0.path().display(),
        fake().display()
    );
    common::program(&place.path("maelstrom"), &maelstrom);
    place
        .bench(&[
            "sweep",
            "--out",
            "out",
            "--bin",
            "./node",
            "--batch-timeout",
            "50,100,200",
        ])
        .args([
            "--runs",
            "1",
            "--skip-preflight",
            "--maelstrom",
            "./maelstrom",
        ])
        .args(more)
        .env("PATH", tools())
        .output()
        .unwrap()
}

/// Returns each run's batch timeout, whether it used the copy of the node, and its number of attempts.
fn runs(place: &Place) -> Vec<(u64, bool, u32)> {
    let of = |record: &bench_data::record::RunRecord| {
        let arguments = fs::read_to_string(
            place
                .path("out")
                .join(&record.measured.log)
                .with_file_name("arguments"),
        );
        let is_copy = arguments.unwrap().contains("/out/node-copy/node\n");
        (
            record.batch_timeout_ms().unwrap(),
            is_copy,
            record.measured.attempts,
        )
    };
    place.records().iter().map(of).collect()
}

#[test]
fn slow_a_sweep_continues_with_a_copy_of_a_binary_that_is_built_again() {
    for change in ["cp other node", "rm node"] {
        let place = Place::new();
        // Any two binaries do: the fake Maelstrom never starts them.
        copy_program(Path::new("/bin/cat"), &place.path("node"));
        copy_program(Path::new("/bin/ls"), &place.path("other"));
        let output = sweep(&place, change, &[]);
        let said = stderr(&output);
        assert!(output.status.success(), "{said}");
        assert!(
            said.contains("node was changed or removed; the sweep continues with a copy"),
            "{said}"
        );
        // The run during which the node changed is repeated last.
        assert_eq!(
            runs(&place),
            [(50, false, 1), (200, true, 1), (100, true, 2)]
        );
        assert!(!place.path("out/node-copy").exists());
    }
}

#[test]
fn slow_a_sweep_ends_if_its_script_changes_and_resumes_when_it_is_restored() {
    let place = Place::new();
    copy_program(&cat(), &place.path("node"));
    copy_program(&cat(), &place.path("first"));
    let output = sweep(&place, "echo >>node", &[]);
    let said = stderr(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(
        said.contains("the node has changed while its sweep was running (node)"),
        "{said}"
    );
    assert_eq!(runs(&place), [(50, false, 1)]);
    let later = SystemTime::now() + Duration::from_secs(3600);
    fs::File::options()
        .write(true)
        .open(place.path("node"))
        .unwrap()
        .set_modified(later)
        .unwrap();
    let edited = stderr(&sweep(&place, "false", &[]));
    assert!(
        edited.contains("its earlier sweep is now out.v1"),
        "{edited}"
    );
    copy_program(&place.path("first"), &place.path("node"));
    let undone = sweep(&place, "false", &[]);
    assert!(
        undone.status.success() && stderr(&undone).contains("This code was measured before"),
        "{}",
        stderr(&undone)
    );
    assert_eq!(
        runs(&place),
        [(50, false, 1), (100, false, 1), (200, false, 1)]
    );
}
