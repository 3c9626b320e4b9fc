//! Maelstrom nodes with optional bugs. The first argument selects the node, and `$BUG` one bug of `bugs.tsv`.

mod counter;
mod ids;
mod mvcc;
mod node;

use std::process::ExitCode;

fn main() -> ExitCode {
    match std::env::args().nth(1).as_deref() {
        Some("counter") => node::serve(counter::Counter::start),
        Some("ids") => node::serve(ids::Ids::start),
        Some("mvcc") => node::serve(mvcc::Mvcc::start),
        _ => {
            eprintln!("usage: zoo counter|ids|mvcc");
            return ExitCode::FAILURE;
        }
    }
    ExitCode::SUCCESS
}
