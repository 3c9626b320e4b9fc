//! The program `bench-cli`. See [`bench_cli::cli`] for its commands.

use std::process::ExitCode;

/// A simulated run allocates and frees thousands of messages. With glibc's allocator, a sweep of 400 runs of
/// the bundled node takes 1.17 times as long.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    bench_cli::cli::run()
}
