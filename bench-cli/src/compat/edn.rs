//! `bench_cli::edn` of earlier releases.

pub use bench_harness::edn::{ReadError, Value, parse, shortest};
