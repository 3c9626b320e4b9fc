//! `bench_cli::spec` of earlier releases.

pub use bench_runner::options::engine::EngineKind;
pub use bench_runner::options::node::Node;
pub use bench_sweep::spec::{Grid, Limits, Names, Parameter, RunSpec, SweepSpec};

pub mod command {
    pub use bench_runner::options::usage::{
        PROGRAM, UsageError, differing_flags as flags_unlike, setting_flags,
    };
    pub use bench_sweep::spec::command::from;
}

pub mod durations {
    pub use bench_runner::options::durations::{DefaultUnit, milliseconds, parse_duration, typed};
}

pub mod engine {
    pub use bench_runner::options::engine::EngineKind;
}

pub mod file {
    pub use bench_runner::options::value_list::ValueList;
    pub use bench_sweep::spec::file::{
        DEFAULT_BATCH_TIMEOUTS, DEFAULT_REPETITIONS, NodeTable, SPEC_FILE, SpecFile, parameters,
    };
    pub use bench_sweep::spec::parameter::{BATCH_TIMEOUT, NO_BATCH_TIMEOUT, STRATEGY, strategy};
}

pub mod limits {
    pub use bench_sweep::spec::limits::Limits;
}

pub mod list {
    pub use bench_runner::options::list::{Choice, choices};
}

pub mod names {
    pub use bench_sweep::spec::names::{Names, distinct, first_names, plain_name, run_name};
}

pub mod node {
    pub use bench_runner::options::node::Node;
}

pub mod parameter {
    pub use bench_sweep::spec::parameter::{
        BATCH_TIMEOUT, NO_BATCH_TIMEOUT, Parameter, STRATEGY, strategy,
    };
}

pub mod run {
    pub use bench_runner::options::usage::BATCH_TIMEOUT_VARIABLE;
    pub use bench_sweep::spec::run::RunSpec;
}

pub mod setting {
    pub use bench_runner::options::setting_table::{
        Scope, SettingDef as Setting, ValueKind as Kind, ValueKind,
    };
}

pub mod settings {
    pub use bench_harness::settings::{
        Availability, Concurrency, Fault, Faults, InvalidSetting, Latency, LatencyDistribution,
        MessageFaults, Nemesis, NodeCommand, Noise, Settings, Topology,
    };
}

pub mod shard {
    pub use bench_sweep::spec::shard::Shard;
}

pub mod shell {
    pub use bench_runner::options::shell::{join, path, quote};
}

pub mod sweep {
    pub use bench_sweep::spec::sweep::{Grid, SweepSpec};
}

pub mod template {
    pub use bench_sweep::spec::template::{ArgsTemplate, Bindings, EnvTemplate};
}

pub mod value {
    pub use bench_runner::options::value::{Number, Value};
}
