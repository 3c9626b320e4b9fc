//! A run has the same status and figures, whether it is imported from its store or from its saved output.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use bench_data::record::{Metrics, RunRecord, Status};
use bench_sweep::campaign::import;

use crate::common::{Place, fixtures};

fn record(path: &Path) -> RunRecord {
    let runs = import::find(&[path.to_owned()]).unwrap();
    assert_eq!(runs.len(), 1, "{}", path.display());
    runs[0].record().unwrap()
}

/// Returns the figures that both routes have.
///
/// A log cannot show the latencies of operations, which are finer than its clock. Neither has it the messages, from which
/// bytes, routes and lateness come, nor the nodes' own output. The last two may add to a warning or a reason.
fn figures(record: &RunRecord) -> Option<Metrics> {
    record.metrics().map(|metrics| Metrics {
        operation_latencies: None,
        complaints: Vec::new(),
        ..metrics.clone()
    })
}

fn unpack(archive: &str, folder: &Path) {
    fs::create_dir_all(folder).unwrap();
    let mut tar = Command::new("tar");
    tar.arg("-xzf")
        .arg(fixtures().join(format!("maelstrom/{archive}.tar.gz")));
    assert!(tar.current_dir(folder).status().unwrap().success());
}

/// Returns the store of each recorded broadcast run that has its log, under the name `jepsen.log`.
fn stores(place: &Place) -> Vec<PathBuf> {
    let recorded = fixtures().join("maelstrom");
    let mut stores = Vec::new();
    for archive in ["failures", "outputs"] {
        let folder = place.path(archive);
        unpack(archive, &folder);
        let entries = fs::read_dir(folder).unwrap();
        stores.extend(entries.map(|entry| entry.unwrap().path()));
    }

    stores.sort();
    for store in &stores {
        let Ok(output) = fs::read(store.join("stdout")) else {
            continue;
        };
        fs::write(store.join("jepsen.log"), as_jepsen_log(&output)).unwrap();
        for name in ["history.edn", "results.edn"] {
            let file = recorded.join(store.file_name().unwrap()).join(name);
            if file.exists() {
                fs::copy(file, store.join(name)).unwrap();
            }
        }
    }
    stores
}

/// Converts the terminal's layout of a log to that of the file, which was not kept for every recorded run.
fn as_jepsen_log(output: &[u8]) -> String {
    let convert = |line: &str| {
        let (level, rest) = line.split_once(" [20")?;
        let (time, rest) = rest.split_once("] ")?;
        let (thread, rest) = rest.split_once(" - ")?;
        let (logger, message) = rest.split_once(' ')?;
        Some(format!(
            "20{time}{{GMT}}\t{level}\t[{thread}] {logger}: {message}"
        ))
    };
    let output = String::from_utf8_lossy(output);
    let from_command = &output[output.find("jepsen.core Command line:").unwrap()..];
    let lines = from_command
        .lines()
        .map(|line| convert(line).unwrap_or(line.to_owned()) + "\n");
    lines.collect()
}

#[test]
fn every_recorded_run_has_the_verdict_of_its_store() {
    let (place, saved) = (Place::new(), Place::new());
    let stores = stores(&place);
    assert_eq!(stores.len(), 30);

    let mut differences = Vec::new();
    for store in stores {
        let name = store.file_name().unwrap().to_str().unwrap();
        let stored = record(&store);
        let output = fs::read(store.join("stdout")).or_else(|_| fs::read(store.join("jepsen.log")));
        let output = String::from_utf8_lossy(&output.unwrap()).into_owned();
        for (form, text) in [
            ("LF", output.clone()),
            ("CRLF", output.replace('\n', "\r\n")),
        ] {
            fs::write(saved.path("run.txt"), text).unwrap();
            let logged = record(&saved.path("run.txt"));
            if (logged.measured.status, figures(&logged))
                != (stored.measured.status, figures(&stored))
            {
                differences.push(format!(
                    "{name}, {form}: {:?} from the store, but {:?}",
                    stored.measured, logged.measured
                ));
            }
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn a_log_shows_a_loss_only_with_all_its_operations() {
    let place = Place::new();
    unpack("lossy-output", place.0.path());

    let whole = record(&place.path("lossy.log"));
    assert_eq!(whole.measured.status, Status::LostValues);
    assert!(
        whole.measured.reason.contains("n0 lacks 2 of 60 values"),
        "{}",
        whole.measured.reason
    );

    // The log also stands in for a history that was not kept beside the results.
    let log = fs::read_to_string(place.path("lossy.log")).unwrap();
    let results = &log[log.find("{:perf").unwrap()..log.rfind('}').unwrap() + 1];
    fs::create_dir(place.path("run")).unwrap();
    fs::write(place.path("run/jepsen.log"), &log).unwrap();
    fs::write(place.path("run/results.edn"), results).unwrap();
    assert_eq!(
        record(&place.path("run")).measured.status,
        Status::LostValues
    );

    // Its max of 13,864 ms alone proves nothing.
    let lines: Vec<&str> = log
        .lines()
        .filter(|line| !line.contains(":ok\t:read"))
        .collect();
    fs::write(place.path("cut.log"), lines.join("\n")).unwrap();
    assert!(record(&place.path("cut.log")).is_ok());
}
