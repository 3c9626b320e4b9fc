//! `bench_cli::preflight` of earlier releases.

pub use bench_sweep::preflight::{Finding, Severity as Verdict, Severity};

pub mod machine {
    pub use bench_sweep::preflight::machine::{clock, cores, disk, is_full, timers};
}

pub mod maelstrom {
    pub use bench_sweep::preflight::maelstrom::{EXPECTED, check, download, lacks};
}

pub mod node {
    pub use bench_sweep::preflight::node::{check, check_workload};
}

pub mod tools {
    pub use bench_sweep::preflight::tools::check;
}
