//! What a node writes to stdout: any bytes are lines, and any line is a message or an error.
#![no_main]

use bench_evidence::wire::message::parse_line;
use bench_harness::json::first_value;
use bench_harness::payload::Payload as _;
use bench_runner::process::lines::LineSplitter;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let mut splitter = LineSplitter::default();
    let mut lines = Vec::new();
    for piece in bytes.chunks(64) {
        splitter.buffer().extend_from_slice(piece);
        splitter.split(|line| lines.push(line.to_owned()));
    }
    splitter.finish(|line| lines.push(line.to_owned()));
    for line in &lines {
        let value = first_value(line);
        if let Ok(value) = &value {
            let text = value.to_string();
            assert_eq!(first_value(&text).unwrap().to_string(), text);
        }
        match parse_line(line) {
            Err(error) => assert!(!error.to_string().is_empty()),
            Ok(message) => {
                assert!(value.is_ok(), "{line} is a message and not JSON");
                let _ = (message.body.in_reply_to(), message.body.body());
                let _ = message.body.elements(1, "messages");
                let _ = message.body.reply();
            }
        }
    }
});
