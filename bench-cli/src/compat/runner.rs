//! `bench_cli::runner` of earlier releases.

pub use bench_test::config::Verbosity;
pub use bench_test::config::{CrashPoint as OutputKill, DATA_VARIABLE, TestConfig as Spec};
pub use bench_test::error::RunError;
pub use bench_test::explain::failures::unanswered;
pub use bench_test::explain::retries::PrematureRetries as HastyResends;
pub use bench_test::options::engine::ClockKind;
pub use bench_test::output_tail::OutputTail;
pub use bench_test::runner::{
    FAILED_STATUS, Lateness, TestResult as Finished, TestResult as TestedRun, run,
    run_without_fallback as run_as_specified,
};
pub use bench_test::signals::CaughtSignals;
pub use bench_test::store::METRICS_FILE;
pub use bench_test::store::abort::{AbortReason as Broken, on_one_line};
pub use bench_test::store::journal::Journal;
pub use bench_test::store::log::{OPERATIONS_BEGIN, RECOVERY_BEGINS};

pub mod early_end {
    pub use bench_test::explain::early_end::TOO_SHORT;
}

pub mod endless {
    pub use bench_test::runner::message_storm::{flooding, most_per_operation};
}

pub mod journal {
    pub use bench_test::store::journal::{COUNTERS, Journal, Message, plain};
}

pub mod json {
    pub use bench_test::wire::message::{BadLine, Body, NodeMessage as Line, NodeMessage, parse_line};
}

pub mod lateness {
    pub use bench_test::runner::lateness::{Lateness, is_late};
}

pub mod lines {
    pub use bench_test::process::lines::LineSplitter;
}

pub mod probe {
    pub use bench_test::runner::probe::{
        ProbeFault, Refusal, can_simulate, init_line, probe, simulates, try_workload,
    };
}

pub mod program {
    pub use bench_test::program::{Unrunnable, build_instead, is_executable, on_path, working_directory};
}
