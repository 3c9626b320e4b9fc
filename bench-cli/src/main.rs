//! The program `bench-cli`. See [`bench_cli::cli`] for its commands.

use std::process::ExitCode;

use bench_allocator as _;

fn main() -> ExitCode {
    bench_cli::cli::run()
}
