//! Maelstrom's saved output, or an excerpt: runs or an error, and none is valid unless the text says so.
#![no_main]

use bench_data::record::Validity;
use bench_data::record::saved_output::{self, SavedContent};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    // An escape sequence may interrupt a word.
    let may_be_valid = ["true", "looks good", "\x1b", "\u{9b}"]
        .iter()
        .any(|word| text.contains(word));
    for run in saved_output::parse(text).unwrap_or_default() {
        drop(run.invocation.settings());
        if let SavedContent::Results(metrics) | SavedContent::WithoutVerdict(metrics) = run.content
        {
            assert!(may_be_valid || metrics.validity != Validity::Valid);
        }
    }
});
