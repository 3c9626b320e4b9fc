//! `bench_cli::model` of earlier releases.

pub use bench_sweep::model::{Cluster, LatencyModel, MessageModel};

pub mod latency {
    pub use bench_sweep::model::latency::LatencyModel;
}

pub mod messages {
    pub use bench_sweep::model::messages::MessageModel;
}
