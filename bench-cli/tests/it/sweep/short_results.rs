//! `sweep` and `import` agree on each recorded `results.edn`, whole and with each key removed in turn.

use std::fs;

use bench_data::record::{RunRecord, Status};
use bench_harness::edn::{self, Value};
use bench_sweep::campaign::import;

use crate::common::{Place, program, recorded, stderr};

/// Stands in for Maelstrom behind `tee`: it copies the file of its timeout, and always exits with 0.
const SCRIPT: &str = "#!/bin/sh\nmkdir -p store/latest\ncp \"$FILES/$BATCH_TIMEOUT_MS.edn\" store/latest/results.edn\n";

/// No figure lies deeper than `:net :servers :msgs-per-op`.
const DEPTH: usize = 3;

struct Variant {
    name: String,
    results: Value,
    is_invalid: bool,
}

/// Returns `value` without each of its keys, with the path of that key.
fn without_each_key(value: &Value, depth: usize) -> Vec<(String, Value)> {
    let Some(entries) = value.entries().filter(|_| depth > 0) else {
        return Vec::new();
    };

    let mut variants = Vec::new();
    for (index, (key, inner)) in entries.iter().enumerate() {
        let mut shorter = entries.to_vec();
        shorter.remove(index);
        variants.push((key.to_string(), Value::Map(shorter)));

        for (path, changed) in without_each_key(inner, depth - 1) {
            let mut edited = entries.to_vec();
            edited[index].1 = changed;
            variants.push((format!("{key} {path}"), Value::Map(edited)));
        }
    }
    variants
}

fn variants() -> Vec<Variant> {
    let mut variants = Vec::new();
    for run in fs::read_dir(recorded()).unwrap().map(Result::unwrap) {
        let Ok(text) = fs::read_to_string(run.path().join("results.edn")) else {
            continue;
        };
        let whole = edn::parse(&text).unwrap();
        let is_invalid = whole.get(":valid?") == Some(&Value::Bool(false));

        let mut forms = without_each_key(&whole, DEPTH);
        forms.push(("nothing".to_owned(), whole));
        variants.extend(forms.into_iter().map(|(key, results)| Variant {
            name: format!("{} without {key}", run.file_name().display()),
            results,
            is_invalid,
        }));
    }
    variants
}

#[test]
fn slow_sweep_and_import_agree_whichever_key_is_missing() {
    // In the script's folder, the files would count as part of the node, and be checked after each run.
    let (place, files) = (Place::new(), Place::new());
    let variants = variants();
    assert!(variants.len() > 1000, "{}", variants.len());
    for (number, variant) in (1..).zip(&variants) {
        fs::write(
            files.path(&format!("{number}.edn")),
            variant.results.to_string(),
        )
        .unwrap();
    }
    program(&place.path("maelstrom"), SCRIPT);

    let words = format!(
        "sweep --maelstrom ./maelstrom --bin maelstrom --skip-preflight --runs 1 --jobs 2 --out out \
         --batch-timeout 1..={}:1",
        variants.len()
    );
    let mut sweep = place.bench(&words.split_whitespace().collect::<Vec<_>>());
    let output = sweep.env("FILES", files.path("")).output().unwrap();
    let rows = place.records();
    assert_eq!(rows.len(), variants.len(), "{}", stderr(&output));

    for swept in &rows {
        let number = swept.batch_timeout_ms().unwrap() as usize;
        let Variant {
            name,
            results,
            is_invalid,
        } = &variants[number - 1];
        let runs = import::find(&[files.path(&format!("{number}.edn"))]);
        let imported = runs.and_then(|runs| runs[0].record()).ok();

        let passes = |record: &RunRecord| record.is_ok() && record.has_verdict();
        if *is_invalid {
            assert!(swept.has_failed(), "{name}: {:?}", swept.measured);
            assert!(!imported.as_ref().is_some_and(passes), "{name}");
        }
        if results.get(":valid?").is_none() {
            assert!(!swept.is_ok(), "{name}");
            assert!(!imported.as_ref().is_some_and(passes), "{name}");
        } else if swept.measured.status == Status::RunnerFailed {
            assert!(
                swept.measured.reason.contains("gnuplot"),
                "{name}: {:?}",
                swept.measured
            );
        } else {
            let imported = imported.unwrap_or_else(|| panic!("{name} is not imported"));
            let [in_sweep, in_import] = [swept, &imported].map(|record| {
                let metrics = record
                    .metrics()
                    .unwrap_or_else(|| panic!("{name} has no figures"));
                // The table rounds the ratios.
                let messages = metrics.msgs_per_op.map(|ratio| format!("{ratio:.3}"));
                (
                    messages,
                    metrics.stable,
                    metrics.operations,
                    metrics.lost_count,
                )
            });
            assert_eq!(in_sweep, in_import, "{name}");
        }
    }
}
