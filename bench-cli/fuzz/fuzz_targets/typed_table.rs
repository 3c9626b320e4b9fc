//! A table that somebody typed: rows or an error, and no row has a max below its median.
#![no_main]

use std::path::Path;

use bench_report::{Sweep, summary};
use bench_sweep::record::{Quantile, typed};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    if let Ok(table) = typed::parse(text, Path::new("table.md")) {
        for record in &table.records {
            let both = record
                .latency(Quantile::P50)
                .zip(record.latency(Quantile::Max));
            assert!(both.is_none_or(|(median, max)| median <= max));
        }
        let sweep = Sweep {
            records: &table.records,
            spec: None,
            axis: table.axis.as_ref(),
            limits: &[],
        };
        drop(summary::text(sweep, Path::new(""), 80));
    }
});
