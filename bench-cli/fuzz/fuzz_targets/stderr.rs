//! What a node writes to stderr: any text has a last error report or none.
#![no_main]

use bench_evidence::stack_trace::ErrorReport;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    if let Some(report) = ErrorReport::last(&String::from_utf8_lossy(bytes)) {
        assert!(!report.to_string().contains('\n'));
    }
    let _ = ErrorReport::first_race(bytes);
});
