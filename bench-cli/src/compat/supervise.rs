//! `bench_cli::supervise` of earlier releases.

pub mod guard {
    pub use bench_runner::process::guard::{COMMAND, Guard, main, report};
}

pub mod init {
    pub use bench_runner::process::init::run;
}

pub mod orphans {
    pub use bench_runner::process::orphans::{
        VARIABLE, end, end_all_of, end_run, identity, is_marked, mark,
    };
}

pub mod process {
    pub use bench_runner::parallel::cores;
    pub use bench_runner::process::group::{ProcessGroup, ProcessGroup as Group};
    pub use bench_sweep::supervise::process::{Exit, children_cpu, supervise};
}

pub mod stop {
    pub use bench_sweep::supervise::stop::{Stop, StopSignal};
}
