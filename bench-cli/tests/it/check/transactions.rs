//! The recorded runs of Maelstrom's workloads with transactions. The verdicts must be those of its checker.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use bench_evidence::options::setting_table::SettingDef;
use bench_harness::edn::Value;
use bench_harness::settings::Settings;
use bench_harness::{edn, history, results};

use crate::common;

const WORKLOADS: [&str; 2] = ["txn-list-append", "txn-rw-register"];

/// Runs for which Maelstrom also lists types that another type in the list implies.
const IMPLIED_TYPES: [&str; 2] = ["txn-list-append/late", "txn-list-append/uncommitted"];

fn recorded() -> Vec<PathBuf> {
    let runs = WORKLOADS
        .map(|workload| bench_evidence::listing::paths(&common::recorded().join(workload)));
    assert!(
        runs.iter().all(|runs| !runs.is_empty()),
        "a workload has no recorded runs"
    );
    runs.concat()
}

/// Parses the settings from the recorded command line.
fn settings(run: &Path) -> Settings {
    let command = fs::read_to_string(run.join("command")).expect("a command");
    let words = shlex::split(&command).expect("words");
    let mut settings = Settings::default();
    for pair in words.windows(2) {
        let flag = if pair[0] == "-w" {
            "workload"
        } else {
            pair[0].trim_start_matches('-')
        };
        if let Some(setting) = SettingDef::ALL
            .iter()
            .find(|setting| pair[0].starts_with('-') && setting.flag() == flag)
        {
            let values = setting.parse_list(&pair[1]).expect("a value");
            setting.apply(&mut settings, &values[0]).expect("a value");
        }
    }
    settings
}

/// Returns the items of the collection at `key` in the `:workload` section.
fn names(results: &Value, key: &str) -> BTreeSet<String> {
    match results.at(&[":workload", key]) {
        Some(Value::List(items) | Value::Vector(items) | Value::Set(items)) => {
            items.iter().map(ToString::to_string).collect()
        }
        _ => BTreeSet::new(),
    }
}

#[test]
fn verdicts_and_anomalies_are_those_of_maelstrom() {
    let runs = recorded();
    assert!(
        runs.len() >= 39,
        "only {} recorded runs were found",
        runs.len()
    );
    for run in runs {
        let settings = settings(&run);
        let text = fs::read_to_string(run.join("history.edn")).expect("a history");
        let history = history::file::read_edn_of(&text, settings.workload).expect("a history");
        let report = bench_harness::verdict::check(&history, &settings);
        let ours = edn::parse(&results::from_history(&history, &report).pretty()).expect("results");
        let theirs = fs::read_to_string(run.join("results.edn")).expect("results");
        let theirs = edn::parse(&theirs).expect("results");
        let name = run.display();
        if run.ends_with("comma") {
            // Maelstrom rejects a list of models with a comma but no spaces; bench-cli accepts it.
            assert_eq!(ours.get(":valid?"), Some(&Value::Bool(true)), "{name}");
            continue;
        }
        for path in [
            &[":valid?"][..],
            &[":workload", ":valid?"],
            &[":stats"],
            &[":availability"],
        ] {
            assert_eq!(ours.at(path), theirs.at(path), "{name} {path:?}");
        }
        let [our_types, their_types] =
            [&ours, &theirs].map(|results| names(results, ":anomaly-types"));
        let is_longer = IMPLIED_TYPES.iter().any(|longer| run.ends_with(longer));
        assert_eq!(
            our_types != their_types,
            is_longer,
            "{name}: {our_types:?}, recorded {their_types:?}"
        );
        assert!(
            our_types.is_subset(&their_types),
            "{name}: {our_types:?}, recorded {their_types:?}"
        );
        for key in [":not", ":also-not"] {
            assert_eq!(names(&ours, key), names(&theirs, key), "{name} {key}");
        }
    }
}

#[test]
fn the_models_decide_the_exit_status() {
    let check = |run: &str, flags: &[&str]| {
        let mut check = common::assert_cli();
        check
            .arg("check")
            .arg(common::recorded().join("txn-list-append").join(run))
            .args(flags)
            .assert()
    };
    check("committed", &[]).code(1);
    check("committed", &["--consistency-models", "read-committed"]).code(0);
    check(
        "committed",
        &["--consistency-models", "read-committed , serializable"],
    )
    .code(1);
    check("one", &[]).code(2);
    let advice = "the most similar name is serializable";
    check("one", &["--consistency-models", "serialisable"])
        .code(2)
        .stderr(predicates::str::contains(advice));
}

#[test]
fn a_weaker_model_that_may_hold_is_named() {
    let run = common::recorded().join("txn-list-append/committed");
    let text = fs::read_to_string(run.join("history.edn")).expect("a history");
    let verdict = bench_harness::verdict::check(
        &history::file::read_edn(&text).expect("a history"),
        &settings(&run),
    )
    .workload;
    let note = "transactions are not strict-serializable; they would pass with --consistency-models read-committed";
    assert_eq!(verdict.notes, [note]);
}
