//! A file of Maelstrom's net-journal: any bytes are refused, or are messages that can be analysed.
#![no_main]

use bench_evidence::page::SentMessages;
use bench_evidence::routes;
use bench_evidence::store::net_journal;
use bench_harness::history::History;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let mut history = History::default();
    if let Ok(journal) = net_journal::decode(&[bytes], &mut history) {
        let _ = routes::follow(&history, &journal);
        let _ = SentMessages::of(&history, &journal).in_words();
    }
});
