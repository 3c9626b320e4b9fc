//! `bytes_per_op` and `busiest_share`: under each engine, and in the commands that use them.

use std::fs;

use crate::common::{Place, bench, fixtures, stderr, stdout};

const SWEEP: &str =
    "sweep --node-count 5 --rate 50 --time-limit 2s --recovery 1s --seed 1 --no-plots";

/// Sweeps into `out`, and returns the first run's bytes per message, and its share of the busiest node.
fn measure(place: &Place, flags: &str) -> (f64, f64) {
    let output = bench(
        place.0.path(),
        &format!("{SWEEP} --force --out out --batch-timeout 100 --runs 1 {flags}"),
    );
    assert!(output.status.success(), "{}", stderr(&output));
    let record = place.records().remove(0);
    (
        record.bytes_per_op().unwrap() / record.msgs_per_op().unwrap(),
        record.busiest_share().unwrap(),
    )
}

#[test]
fn the_bundled_node_has_the_same_size_in_process_and_as_a_process() {
    let place = Place::new();
    let (in_process, share) = measure(&place, "--engine simulated --strategy hub");
    let (as_process, _) = measure(&place, "--engine embedded --strategy hub");
    // The runs differ in their timing, and so in the size of their batches.
    assert!(
        (in_process / as_process - 1.0).abs() < 0.05,
        "{in_process} and {as_process}"
    );
    assert_eq!(share, 1.0);
    assert!(measure(&place, "--engine simulated --strategy direct").1 < 0.6);
}

#[test]
fn an_imported_run_has_the_bytes_of_its_journal() {
    let place = Place::new();
    let run = fixtures().join("net-journal/partition");
    let output = place
        .bench(&["import", "--batch-timeout", "100", "--out", "out"])
        .arg(&run)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    let mut history = bench_evidence::store::recorded::RecordedRun::read(&run, None)
        .unwrap()
        .history;
    let journal = bench_evidence::store::net_journal::read(&run, &mut history).unwrap();
    let size = |message: &bench_evidence::store::journal::Message| {
        let body: serde_json::Value = serde_json::from_str(&message.body).unwrap();
        let (src, dest) = (format!("n{}", message.src.0), message.dest.to_string());
        serde_json::json!({"src": src, "dest": dest, "body": body})
            .to_string()
            .len() as f64
    };
    let record = place.records().remove(0);
    let operations = record.metrics().unwrap().operations.unwrap() as f64;
    assert_eq!(
        (record.msgs_per_op().unwrap() * operations).round() as usize,
        journal.messages().len()
    );
    let expected = journal.messages().iter().map(size).sum::<f64>() / operations;
    assert!(
        (record.bytes_per_op().unwrap() - expected).abs() < 0.01,
        "{expected}"
    );
}

#[test]
fn bytes_fail_a_gate_only_if_they_have_a_limit() {
    let place = Place::new();
    let run = |line: &str| {
        let output = bench(place.0.path(), line);
        (
            output.status.code().unwrap(),
            stdout(&output) + &stderr(&output),
        )
    };
    let sweep = format!("{SWEEP} --engine simulated --strategy hub --batch-timeout 100 --runs 5");
    for (name, limit) in [("free", ""), ("limited", " --max-bytes-per-op 100000")] {
        let (status, said) = run(&format!("{sweep} --out {name}{limit}"));
        assert!(status == 0 && said.contains("bytes/op"), "{said}");
        // Ten times the bytes, and nothing else.
        let csv = fs::read_to_string(place.path(name).join("sweep.csv")).unwrap();
        let larger = |line: &str| {
            let [steady, share, bytes, rest] = line.rsplitn(4, ',').collect::<Vec<_>>()[..] else {
                panic!("{line}")
            };
            let bytes = bytes
                .parse()
                .map_or_else(|_| bytes.to_owned(), |old: f64| (10.0 * old).to_string());
            format!("{rest},{bytes},{share},{steady}\n")
        };
        fs::write(
            place.path("larger.csv"),
            csv.lines().map(larger).collect::<String>(),
        )
        .unwrap();
        let (status, said) = run(&format!("compare {name} larger.csv --fail-on-regression"));
        assert!(said.contains("+900.0 % (10.0 ×), worse"), "{said}");
        assert_eq!(status, if limit.is_empty() { 0 } else { 3 }, "{said}");
    }
    assert!(
        fs::read_to_string(place.path("limited/sweep.toml"))
            .unwrap()
            .contains("bytes_per_op = 100000")
    );
    assert_eq!(run("plot limited -o a.svg --fail-if unmet").0, 0);
    assert_eq!(
        run("plot limited -o a.svg --fail-if unmet --max-bytes-per-op 10").0,
        3
    );
    assert_eq!(run("plot free -o a.svg --fail-if bytes/op>10").0, 3);
    assert_eq!(run("plot free -o a.svg --fail-if busiest_share>1").0, 0);
}
