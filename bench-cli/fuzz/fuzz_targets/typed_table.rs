//! A table that somebody typed: rows or an error, and no row has a max below its median.
#![no_main]

use std::path::Path;

use bench_analysis::{SweepRuns, View, conclude};
use bench_data::record::{Quantile, typed};
use bench_report::formats::terminal;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    if let Ok(table) = typed::parse(text, Path::new("table.md")) {
        for record in &table.records {
            let both = record
                .latency(Quantile::P50)
                .zip(record.latency(Quantile::Max));
            assert!(both.is_none_or(|(median, max)| median <= max));
        }
        let runs = SweepRuns::from_rows(&table.records);
        let conclusions = conclude(
            &runs,
            View {
                axis: table.axis.as_ref(),
                ..View::new(&[])
            },
        );
        drop(terminal::full::render(&conclusions, Path::new(""), 80));
    }
});
