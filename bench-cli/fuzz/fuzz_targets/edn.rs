//! Results and histories: any text is a value or an error with a position, and the guarded `edn-rs`
//! agrees with the history reader.
#![no_main]

use bench_data::record::results;
use bench_harness::settings::WorkloadKind;
use libfuzzer_sys::fuzz_target;

/// Compares `results::read`, which parses with `edn-rs`, with the history reader.
fn compare_readers(text: &str) {
    let path = std::env::temp_dir().join(format!("bench-cli-fuzz-{}.edn", std::process::id()));
    std::fs::write(&path, text).unwrap();
    let actual = results::read(&path, WorkloadKind::Broadcast).map_err(|error| error.to_string());
    std::fs::remove_file(&path).unwrap();
    // `read` decodes the file first: it converts byte order marks, UTF-16 and carriage returns.
    if text.contains(['\u{feff}', '\0', '\r']) {
        return;
    }
    let expected = match bench_harness::edn::parse(text) {
        Ok(value) => results::metrics(&value, WorkloadKind::Broadcast),
        // Only the history reader counts tags towards the depth limit.
        Err(error) if error.problem.starts_with("nested more than") => return,
        Err(error) => Err(error.to_string()),
    };
    match (actual, expected) {
        (Err(actual), Err(expected)) => {
            assert!(actual.ends_with(&expected), "{actual}\n{expected}")
        }
        (actual, expected) => assert_eq!(actual, expected),
    }
}

fuzz_target!(|text: &str| {
    match bench_harness::edn::parse(text) {
        Ok(value) => drop(value.to_string()),
        Err(error) => assert!(error.line >= 1 && error.column >= 1),
    }
    compare_readers(text);
    // The figures of these results quote the parsed value.
    compare_readers(&format!("{{:valid? :unknown, :error [{text}\n]}}"));
    if let Ok(history) = bench_harness::history::file::read_edn(text) {
        let report = bench_harness::verdict::check(&history, &Default::default());
        drop(bench_harness::results::from_history(&history, &report).pretty());
    }
});
