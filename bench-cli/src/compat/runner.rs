//! `bench_cli::runner` of earlier releases.

pub use bench_runner::config::Verbosity;
pub use bench_runner::config::{CrashPoint as OutputKill, DATA_VARIABLE, TestConfig as Spec};
pub use bench_runner::error::RunError;
pub use bench_runner::explain::failures::unanswered;
pub use bench_runner::explain::retries::PrematureRetries as HastyResends;
pub use bench_runner::options::engine::ClockKind;
pub use bench_runner::output_tail::OutputTail;
pub use bench_runner::runner::{
    FAILED_STATUS, Lateness, TestResult as Finished, TestResult as TestedRun, run,
    run_without_fallback as run_as_specified,
};
pub use bench_runner::signals::CaughtSignals;
pub use bench_runner::store::METRICS_FILE;
pub use bench_runner::store::abort::{AbortReason as Broken, on_one_line};
pub use bench_runner::store::journal::Journal;
pub use bench_runner::store::log::{OPERATIONS_BEGIN, RECOVERY_BEGINS};

pub mod early_end {
    pub use bench_runner::explain::early_end::TOO_SHORT;
}

pub mod endless {
    pub use bench_runner::runner::message_storm::{flooding, most_per_operation};
}

pub mod journal {
    pub use bench_runner::store::journal::{COUNTERS, Journal, Message, plain};
}

pub mod json {
    pub use bench_runner::wire::message::{
        BadLine, Body, NodeMessage as Line, NodeMessage, parse_line,
    };
}

pub mod lateness {
    pub use bench_runner::runner::lateness::{Lateness, is_late};
}

pub mod lines {
    pub use bench_runner::process::lines::LineSplitter;
}

pub mod probe {
    pub use bench_runner::runner::probe::{
        ProbeFault, Refusal, can_simulate, init_line, probe, simulates, try_workload,
    };
}

pub mod program {
    pub use bench_runner::program::{
        Unrunnable, build_instead, is_executable, on_path, working_directory,
    };
}
