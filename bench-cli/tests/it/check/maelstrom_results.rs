//! `bench-cli check` on recorded histories of real Maelstrom: its results must be the recorded ones.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use bench_harness::edn;
use bench_harness::settings::Settings;
use bench_harness::{checker, history};
use clojure_reader::edn::Edn;

use crate::common;

/// Lists the recorded runs that have both a history and results.
fn recorded() -> Vec<PathBuf> {
    let folders = |folder: &Path| {
        let entries = fs::read_dir(folder).expect("the fixtures");
        entries
            .map(|entry| entry.expect("an entry").path())
            .filter(|path| path.is_dir())
            .collect::<Vec<_>>()
    };
    // Runs of workloads other than `broadcast` are one level deeper, in a folder for each workload.
    let runs = folders(&common::recorded())
        .into_iter()
        .flat_map(|run| [folders(&run), vec![run]].concat());
    let is_compared = |run: &PathBuf| {
        // `transactions` covers these: their example anomalies depend on the order of Elle's search.
        let is_searched = run
            .components()
            .any(|part| part.as_os_str().to_string_lossy().starts_with("txn-"));
        !is_searched && run.join("history.edn").exists() && run.join("results.edn").exists()
    };
    let mut runs: Vec<PathBuf> = runs.filter(is_compared).collect();
    runs.sort();
    runs
}

fn name(run: &Path) -> String {
    run.file_name()
        .expect("a name")
        .to_string_lossy()
        .into_owned()
}

/// Returns the results that `bench-cli check` prints for a run, and those that Maelstrom recorded.
fn printed_and_recorded(run: &Path) -> (String, String) {
    let mut check = common::assert_cli();
    check.arg("check").arg(run.join("history.edn"));
    if name(run) == "availability" {
        check.args(["--availability", "0.9"]);
    }
    let output = check.output().expect("a run of bench-cli check");
    let stderr = crate::common::stderr(&output);
    let printed = crate::common::stdout(&output);
    let valid = edn::parse(&printed)
        .expect("results")
        .get(":valid?")
        .map(ToString::to_string);
    let status = match valid.as_deref() {
        Some("true") => 0,
        Some("false") => 1,
        Some(":unknown") => 2,
        other => panic!("{}: {other:?}, {stderr}", name(run)),
    };
    assert_eq!(
        output.status.code(),
        Some(status),
        "{}: {stderr}",
        name(run)
    );
    (
        printed,
        fs::read_to_string(run.join("results.edn")).expect("recorded results"),
    )
}

const COMPARED: [&str; 3] = ["workload", "stats", "availability"];

#[test]
fn slow_recorded_results_are_reproduced() {
    let runs = recorded();
    assert!(
        runs.len() >= 20,
        "only {} recorded runs were found",
        runs.len()
    );
    for run in runs {
        let (printed, recorded) = printed_and_recorded(&run);
        // An independent, strict parser, which distinguishes the types of keys and numbers.
        let strict =
            |text| clojure_reader::edn::read_string(text).expect("EDN that Clojure would read");
        let (ours, theirs) = (strict(&printed), strict(&recorded));
        // bench-cli's own parser.
        let (our_edn, their_edn) = (
            edn::parse(&printed).expect("readable EDN"),
            edn::parse(&recorded).expect("readable EDN"),
        );
        // Where Maelstrom's checker threw an exception, bench-cli reports an error message instead.
        let differs = recorded.contains("ClassCastException") || is_of_database(&run);
        for key in COMPARED
            .into_iter()
            .filter(|key| *key != "workload" || !differs)
        {
            let of = |results: &Edn<'_>| {
                let Edn::Map(map) = results else {
                    panic!("no map")
                };
                let found = map
                    .get(&Edn::Key(key.into()))
                    .expect("a section of the results");
                in_order(found)
            };
            assert_eq!(of(&ours), of(&theirs), "{} {key}", name(&run));
            let key = format!(":{key}");
            let is_in_order = our_edn
                .at(&[":workload", ":errors"])
                .is_none_or(|errors| *errors == edn::Value::Nil);
            if is_in_order {
                assert_eq!(
                    our_edn.get(key.as_str()),
                    their_edn.get(key.as_str()),
                    "{} {key}",
                    name(&run)
                );
            }
        }
    }
}

/// Checks for `kafka` and `lin-kv`, whose example anomalies depend on the order of the checker's search.
fn is_of_database(run: &Path) -> bool {
    let workload = run.parent().map(name).unwrap_or_default();
    ["kafka", "lin-kv"].contains(&&*workload)
}

#[test]
fn kafka_and_lin_kv_get_the_recorded_verdicts_and_anomaly_types() {
    for run in recorded().into_iter().filter(|run| is_of_database(run)) {
        let (printed, recorded) = printed_and_recorded(&run);
        let verdict = |text: &str| {
            let results = edn::parse(text).expect("results");
            [":valid?", ":failures", ":error-types"].map(|key| {
                let found = results.at(&[":workload", key])?;
                let names = found
                    .items()
                    .map(|items| items.iter().map(ToString::to_string));
                // Elle adds this type for a cycle that it cannot classify.
                let names =
                    names.map(|names| names.filter(|name| !name.ends_with("-cycle-exists")));
                Some(names.map_or(found.to_string(), |names| {
                    names.collect::<Vec<_>>().join(" ")
                }))
            })
        };
        assert_eq!(verdict(&printed), verdict(&recorded), "{}", run.display());
    }
}

/// Formats a section of the results with its `:errors` sorted. Maelstrom lists those of `echo` in any order.
fn in_order(section: &Edn<'_>) -> String {
    let errors = if let Edn::Map(map) = section {
        map.get(&Edn::Key("errors".into()))
    } else {
        None
    };
    let Some(Edn::List(errors)) = errors else {
        return section.to_string();
    };
    let mut errors: Vec<String> = errors.iter().map(ToString::to_string).collect();
    errors.sort();
    errors.join(" ")
}

/// Key order, line breaks and decimals must match. Lines are compared without their indentation, which
/// depends on the preceding text.
#[test]
fn slow_results_are_formatted_as_maelstrom_formats_them() {
    for run in recorded() {
        let (printed, recorded) = printed_and_recorded(&run);
        if recorded.contains("ClassCastException") || is_of_database(&run) {
            continue;
        }
        let lines = |text: &str| -> BTreeSet<String> {
            text.lines()
                .map(|line| line.trim().trim_end_matches(['}', ',', ')']).to_owned())
                .collect()
        };
        let recorded = lines(&recorded);
        let strange: Vec<String> = lines(&printed)
            .into_iter()
            // The first line differs, since Maelstrom's results begin with other sections.
            .filter(|line| !line.starts_with("{:stats") && !recorded.contains(line))
            .collect();
        assert!(strange.is_empty(), "{}: {strange:#?}", name(&run));
    }
}

#[test]
fn a_malformed_history_is_refused_with_the_reason() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let path = directory.path().join("history.edn");
    let cases = [
        (
            "{:index 0, :time 1, :type :ok, :process 0, :f :read, :value []}",
            "has not begun",
        ),
        (
            "{:index 1, :time 1, :type :invoke, :process 0, :f :read, :value nil}",
            "is a line missing",
        ),
        (
            "{:index 0, :time 1, :type :invoke, :process 0, :f :no-such, :value nil}",
            ":f is :no-such",
        ),
        ("{:index 0, :time", "line 1"),
    ];
    for (text, problem) in cases {
        fs::write(&path, text).expect("a written history");
        let assert = common::assert_cli().arg("check").arg(&path).assert();
        assert.code(254).stderr(predicates::str::contains(problem));
    }
    let missing = directory.path().join("nowhere");
    let assert = common::assert_cli().arg("check").arg(&missing).assert();
    assert
        .code(254)
        .stderr(predicates::str::contains("cannot read"));
    let results = common::recorded().join("pass/results.edn");
    let assert = common::assert_cli().arg("check").arg(&results).assert();
    let advice = "has the results of a run; check its history";
    assert.code(254).stderr(predicates::str::contains(advice));
}

/// The exit status is that of `maelstrom test`, and the results have an overall verdict.
#[test]
fn a_history_decides_the_exit_status() {
    let lost = "{:index 0, :time 1000000, :type :invoke, :process 0, :f :broadcast, :value 1}
{:index 1, :time 2000000, :type :ok, :process 0, :f :broadcast, :value 1}
{:index 2, :time 3000000, :type :invoke, :process 1, :f :read, :value nil}
{:index 3, :time 4000000, :type :ok, :process 1, :f :read, :value [VALUES]}
";
    let no_broadcast = "{:index 0, :time 3000000, :type :invoke, :process 1, :f :read, :value nil}
{:index 1, :time 4000000, :type :ok, :process 1, :f :read, :value []}
";
    let directory = tempfile::tempdir().expect("a temporary directory");
    for (text, status, verdict) in [
        (lost.replace("VALUES", "1"), 0, ":valid? true}"),
        (lost.replace("VALUES", ""), 1, ":valid? false}"),
        (no_broadcast.to_owned(), 2, ":valid? :unknown}"),
    ] {
        fs::write(directory.path().join("history.edn"), text).expect("a written history");
        let mut check = common::assert_cli();
        let assert = check
            .arg("check")
            .arg(directory.path())
            .assert()
            .code(status);
        let stdout = String::from_utf8_lossy(&assert.get_output().stdout).into_owned();
        assert!(stdout.trim_end().ends_with(verdict), "{stdout}");
    }
}

#[test]
fn values_that_final_reads_missed_are_counted_from_the_history() {
    // The checker calls the values of `partition` stable although some nodes never got them.
    for (run, missed) in [("pass", 0), ("article-T800", 0), ("partition", 68)] {
        let path = common::recorded().join(run);
        let text = fs::read_to_string(path.join("history.edn")).expect("a recorded history");
        let history = history::file::read_edn(&text).expect("a history");
        assert_eq!(
            checker::missed_by_final_reads(&history).len(),
            missed,
            "{run}"
        );
    }
}

/// Maelstrom treats `nil` as an empty list.
#[test]
fn a_read_of_nil_counts_as_an_empty_read() {
    let text = "{:index 0, :time 1, :type :invoke, :process 0, :f :broadcast, :value 7}
{:index 1, :time 2, :type :ok, :process 0, :f :broadcast, :value 7}
{:index 2, :time 3, :type :invoke, :process 1, :f :read, :value nil, :final? true}
{:index 3, :time 4, :type :ok, :process 1, :f :read, :value nil, :final? true}
";
    let history = history::file::read_edn(text).expect("a history");
    assert_eq!(checker::missed_by_final_reads(&history).len(), 1);
    assert_eq!(
        bench_harness::verdict::check(&history, &Settings::default())
            .workload
            .set
            .unwrap()
            .lost
            .len(),
        1
    );
    let mut written = Vec::new();
    history::file::write_edn(&history, &mut written).expect("a written history");
    assert_eq!(String::from_utf8_lossy(&written), text);
}

#[test]
fn a_value_without_an_acknowledgement_is_lost_only_if_a_read_showed_it() {
    let history = "{:index 0, :time 1000000, :type :invoke, :process 0, :f :broadcast, :value 1}
{:index 1, :time 2000000, :type :info, :process 0, :f :broadcast, :value 1}
{:index 2, :time 3000000, :type :invoke, :process 1, :f :read, :value nil}
{:index 3, :time 4000000, :type :ok, :process 1, :f :read, :value [VALUES]}
{:index 4, :time 5000000, :type :invoke, :process 1, :f :read, :value nil}
{:index 5, :time 6000000, :type :ok, :process 1, :f :read, :value []}
";
    let directory = tempfile::tempdir().expect("a temporary directory");
    for (shown, is_lost) in [("1", true), ("", false)] {
        fs::write(
            directory.path().join("history.edn"),
            history.replace("VALUES", shown),
        )
        .expect("a history");
        let said = common::stderr(&common::bench(directory.path(), "check history.edn"));
        assert_eq!(
            said.contains("Lost value: a read showed 1"),
            is_lost,
            "{said}"
        );
    }
}
