//! File systems without `flock`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use bench_data::record::csv_file::CsvFile;
use bench_data::record::parameter_columns::ParameterColumns;

use crate::common::tool::{Tool, has};
use crate::common::{bench, bench_cli, records, stderr, stdout};

/// Builds a library for `LD_PRELOAD` that makes `flock` fail with `ENOSYS`, as some network file systems do.
fn no_locks(folder: &Path) -> PathBuf {
    const SOURCE: &str =
        "#include <errno.h>\nint flock(int file, int how) { errno = ENOSYS; return -1; }\n";
    let (source, library) = (folder.join("no_locks.c"), folder.join("no_locks.so"));
    fs::write(&source, SOURCE).unwrap();
    let built = Command::new("cc")
        .args(["-shared", "-fPIC", "-o"])
        .args([&library, &source])
        .output()
        .unwrap();
    assert!(built.status.success(), "{}", stderr(&built));
    library
}

#[test]
fn the_bundled_node_opens_its_log_without_locks() {
    if !has(Tool::CCompiler) {
        return;
    }
    let place = tempfile::tempdir().unwrap();
    let init = r#"{"src":"c0","dest":"n0","body":{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0"]}}"#;
    fs::write(place.path().join("init"), format!("{init}\n")).unwrap();
    let mut node = bench_cli();
    node.arg("node")
        .env("LD_PRELOAD", no_locks(place.path()))
        .env("DATA_DIR", place.path());
    let output = node
        .stdin(fs::File::open(place.path().join("init")).unwrap())
        .output()
        .unwrap();
    assert!(
        stdout(&output).contains("init_ok"),
        "{}{}",
        stdout(&output),
        stderr(&output)
    );
    assert!(place.path().join("n0.log").is_file());
}

/// Without locks, a restarted shard cannot tell whether the first process still runs. It takes over the rows,
/// and further writes of the first process fail.
#[test]
fn a_shard_without_locks_keeps_its_rows_when_it_is_started_twice() {
    if !has(Tool::CCompiler) {
        return;
    }
    const SHARD: &str = "sweep --engine simulated --strategy hub --batch-timeout 100,200 --runs 2 --node-count 3 \
                         --time-limit 1s --seed 7 --out out --shard 1/1 -q";
    let place = tempfile::tempdir().unwrap();
    assert!(bench(place.path(), SHARD).status.success());
    let folder = place.path().join("out/shards/1-of-1");
    let csv = folder.join("sweep.csv");
    let complete = fs::read_to_string(&csv).unwrap();
    fs::write(
        &csv,
        complete.split_inclusive('\n').take(3).collect::<String>(),
    )
    .unwrap();
    // The test plays the first process.
    let (mut first, there) = CsvFile::open(&csv, ParameterColumns::default(), false, true).unwrap();
    let mut second = bench_cli();
    second
        .args(SHARD.split_whitespace())
        .env("LD_PRELOAD", no_locks(place.path()));
    let second = second.current_dir(place.path()).output().unwrap();
    assert!(second.status.success(), "{}", stderr(&second));
    let error = first.append(&there.records[0]).unwrap_err().to_string();
    assert!(error.contains("was replaced or removed"), "{error}");
    let rows = records(&folder);
    assert_eq!((rows.len(), &rows[..2]), (4, &there.records[..]));
}
