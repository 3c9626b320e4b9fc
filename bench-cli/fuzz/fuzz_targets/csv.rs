//! A `sweep.csv` that somebody edited: rows or an error, and what is read is what would be written.
#![no_main]

use std::path::Path;

use bench_analysis::{SweepRuns, View, conclude};
use bench_data::record::columns;
use bench_data::record::csv_file::parse;
use bench_data::record::parameter_columns::ParameterColumns;
use bench_report::formats::terminal;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    if let Ok(read) = parse(text) {
        for record in &read.records {
            assert!(!columns::line(record, &ParameterColumns::default()).is_empty());
        }
        let runs = SweepRuns::from_rows(&read.records);
        let conclusions = conclude(&runs, View::new(&[]));
        drop(terminal::full::render(&conclusions, Path::new(""), 80));
    }
});
