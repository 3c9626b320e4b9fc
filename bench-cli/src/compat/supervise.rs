//! `bench_cli::supervise` of earlier releases.

pub mod guard {
    pub use bench_test::process::guard::{COMMAND, Guard, main, report};
}

pub mod init {
    pub use bench_test::process::init::run;
}

pub mod orphans {
    pub use bench_test::process::orphans::{VARIABLE, end, end_all_of, end_run, identity, is_marked, mark};
}

pub mod process {
    pub use bench_sweep::supervise::process::{Exit, children_cpu, supervise};
    pub use bench_test::parallel::cores;
    pub use bench_test::process::group::{ProcessGroup, ProcessGroup as Group};
}

pub mod stop {
    pub use bench_sweep::supervise::stop::{Stop, StopSignal};
}
