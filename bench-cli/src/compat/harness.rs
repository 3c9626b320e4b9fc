//! `bench_cli::harness` of earlier releases.

pub mod address {
    pub use bench_harness::address::{Address, ClientId, NodeId, Service};
}

pub mod checker {
    pub use bench_harness::checker::{
        AvailabilityReport, Exceptions, Outcomes, Report, Stats, Validity,
        WorkloadResult as Verdict, WorkloadResult, acknowledged, known_to_clients,
        messages_per_operation, missed_by_final_reads, missing_values, never_successful,
        operation_latencies,
    };
    pub use bench_harness::verdict::check;

    pub mod set_full {
        pub use bench_harness::checker::set_full::{Quantiles, SetFull, Stale, check, quantile};
    }

    pub mod story {
        pub use bench_harness::checker::counterexample::{
            CAUSES_FIRST, Counterexample as Story, Diagram as Picture, Diagram, ValueRow as Row,
            ValueRow, WitnessOp as Moment, error_in_words, list, merged, never_successful, problem,
        };
    }
}

pub mod delays {
    pub use bench_harness::network::delays::{
        DISPATCH_LATENESS, DelayDistribution, DeliveryTiming, HostDelays, RecentDeliveries,
        StageDelays, dispatch_lateness_share,
    };
}

pub mod distribution {
    pub use bench_harness::network::delays::DelayDistribution as Distribution;
}

pub mod generator {
    pub use bench_harness::generator::{Due as Step, Due, Generator};
}

pub mod history {
    pub use bench_harness::history::{
        Element, Function, History, Invocation as Operation, LogId, Op as Event, Op,
        OpType as Kind, OpValue, OperationError as Failure, OperationError, Process, ReadValue,
        TIMED_OUT,
    };
}

pub mod history_file {
    pub use bench_harness::history::file::{
        HistoryError, add_messages, event, lacks_messages, operation, read_edn, read_edn_of, value,
        workload_of, write_edn, write_event, write_text,
    };
}

pub mod host_delays {
    pub use bench_harness::network::delays::{HostDelays, RecentDeliveries, StageDelays};
}

pub mod injected {
    pub use bench_harness::nemesis::timeline::{FaultChange, FaultPeriod, changes, periods};
}

pub mod latency {
    pub use bench_harness::network::latency::is_supported_by_maelstrom as is_maelstroms;
}

pub mod launch {
    pub use bench_harness::launch::schedule;
}

pub mod maelstrom_timing {
    pub use bench_harness::network::delays::{
        DISPATCH_LATENESS, DeliveryTiming, dispatch_lateness_share,
    };
}

pub mod message_counts {
    pub use bench_harness::network::counts::{Count, Delays, MessageCounts};
}

pub mod network {
    pub use bench_harness::network::{Delivery, Loss, Lost, Network};
}

pub mod partition {
    pub use bench_harness::nemesis::partition::{Grudge, PartitionKind as Kind, PartitionKind};
}

pub mod payload {
    pub use bench_harness::payload::{
        Call, Malformed, Payload, Reply, Shape, error_meaning, fields, short,
    };
}

pub mod results {
    pub use bench_harness::results::{Plots, from_history, of_broken_run, results, validity};
}

pub mod rng_streams {
    pub use bench_harness::rng_streams::{Purpose, RngStream};
}

pub mod run {
    pub use bench_harness::history::TIMED_OUT;
    pub use bench_harness::run::{
        ProcessAction, Run, RunPhase as Phase, RunPhase, SetupError, Undeliverable as Unheard,
    };
    pub use bench_harness::workload::Turn;
}

pub mod services {
    pub use bench_harness::address::Service;
    pub use bench_harness::services::{Served, Services, Stores};
}

pub mod settings {
    pub use bench_harness::settings::{
        Availability, Concurrency, Fault, Faults, InvalidSetting, Latency, LatencyDistribution,
        MessageFaults, Nemesis, NodeCommand, Noise, Settings, Topology,
    };
}

pub mod targets {
    pub use bench_harness::nemesis::targets::Targets;
}

pub mod workload {
    pub use bench_harness::function::Function;
    pub use bench_harness::settings::{ConsistencyModels, WorkloadKind};
    pub use bench_harness::workload::{Caller, ErrorPolicy as Errors, FinalTurn, Step, Workload};
}
