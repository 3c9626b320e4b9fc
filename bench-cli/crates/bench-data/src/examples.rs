//! Example [`RunRecord`]s for tests.

use std::time::Duration;

use bench_evidence::options::engine::EngineKind;
use bench_harness::checker::Validity;
use bench_harness::settings::{Faults, Settings};
use node::StrategyKind;

use crate::record::{Details, Load, Measured, Metrics, RunRecord, StableLatencies, Status};
use crate::spec::{Node, RunSpec};

/// Returns an [`example`] whose maximum stable latency is `max_ms`.
pub fn with_max(batch_timeout_ms: u64, repetition: u32, max_ms: u64) -> RunRecord {
    example(batch_timeout_ms, repetition)
        .with(|record| record.stable_mut().max = Some(Duration::from_millis(max_ms)))
}

/// Returns an [`example`] of this many `seconds`, with the p95 `p95_ms`. Its median is a fifth lower, and its max
/// a tenth higher.
pub fn with_latencies(batch_timeout_ms: u64, p95_ms: u64, seconds: u64) -> RunRecord {
    example(batch_timeout_ms, 1).with(|record| {
        let p95 = Duration::from_millis(p95_ms);
        record.run.settings.time_limit = Duration::from_secs(seconds);
        *record.stable_mut() = StableLatencies {
            p0: Some(Duration::ZERO),
            p50: Some(p95 * 4 / 5),
            p95: Some(p95),
            p99: Some(p95),
            max: Some(p95 * 11 / 10),
        };
    })
}

/// Returns an [`example`] that ended with `status`.
pub fn failed(batch_timeout_ms: u64, repetition: u32, status: Status) -> RunRecord {
    example(batch_timeout_ms, repetition).with(|record| record.measured.status = status)
}

/// Returns an [`example`] that uses `strategy`.
pub fn of_strategy(strategy: StrategyKind, batch_timeout_ms: u64) -> RunRecord {
    example(batch_timeout_ms, 1).with(|record| record.run.strategy = Some(strategy))
}

/// Returns an [`example`] whose node is `program` instead of the bundled node.
pub fn of_program(program: &str, batch_timeout_ms: u64) -> RunRecord {
    example(batch_timeout_ms, 1).with(|record| {
        record.run.strategy = None;
        record.run.node = Node::Program(program.into());
    })
}

/// Returns an [`example`] with `node_count` nodes.
pub fn with_nodes(node_count: usize, batch_timeout_ms: u64, repetition: u32) -> RunRecord {
    example(batch_timeout_ms, repetition).with(|record| record.run.settings.node_count = node_count)
}

/// Returns an [`example`] from a machine that was too busy to deliver messages on time.
pub fn late(batch_timeout_ms: u64, repetition: u32) -> RunRecord {
    example(batch_timeout_ms, repetition).with(|record| {
        record.measured.timer_p99 = Some(Duration::from_millis(5));
        record.measured.late = Some(true);
        record.measured.attempts = 2;
    })
}

/// Returns an [`example`] with network partitions.
pub fn with_partitions(batch_timeout_ms: u64) -> RunRecord {
    example(batch_timeout_ms, 1)
        .with(|record| record.run.settings.nemesis.faults = Faults::partition())
}

/// Returns an [`example`] with 10 % message loss between nodes.
pub fn with_loss(batch_timeout_ms: u64) -> RunRecord {
    example(batch_timeout_ms, 1).with(|record| record.run.settings.message_faults.loss = 0.1)
}

/// Returns a run whose messages have this size, and all pass one node.
pub fn with_bytes(batch_timeout_ms: u64, repetition: u32, bytes_per_op: f64) -> RunRecord {
    example(batch_timeout_ms, repetition).with(|record| {
        let load = &mut record.measured.load;
        (load.bytes_per_op, load.busiest_share) = (Some(bytes_per_op), Some(1.0));
    })
}

/// Returns a plausible record of a successful run of the bundled node's hub strategy.
pub fn example(batch_timeout_ms: u64, repetition: u32) -> RunRecord {
    let ms = Duration::from_millis;
    RunRecord {
        run: RunSpec {
            engine: EngineKind::Embedded,
            node: Node::Bundled,
            label: None,
            strategy: Some(StrategyKind::Hub),
            batch_timeout: Some(ms(batch_timeout_ms)),
            parameters: Vec::new(),
            settings: Settings::default(),
            args: ["--strategy", "hub"].map(str::to_owned).into(),
            env: Vec::new(),
            source: None,
            batcher: None,
            repetition,
            seed: Some(7),
        },
        measured: Measured {
            id: Default::default(),
            status: Status::Ok,
            reason: String::new(),
            figures: Some(Metrics {
                validity: Validity::Valid,
                complaints: Vec::new(),
                operations: Some(2000),
                fail_count: Some(0),
                info_count: Some(0),
                ok_fraction: Some(1.0),
                msgs_per_op: Some(1.5),
                msgs_per_op_all: Some(3.5),
                attempt_count: Some(1000),
                stable_count: Some(1000),
                lost_count: Some(0),
                never_read_count: Some(0),
                stable: Some(StableLatencies {
                    p0: Some(ms(0)),
                    p50: Some(ms(200 + batch_timeout_ms / 2)),
                    p95: Some(ms(200 + batch_timeout_ms * 9 / 10)),
                    p99: Some(ms(200 + batch_timeout_ms)),
                    max: Some(ms(201 + batch_timeout_ms)),
                }),
                steady_p50: None,
                operation_latencies: Some(StableLatencies {
                    // `sweep.csv` has no column for it.
                    p0: None,
                    p50: Some(ms(1)),
                    p95: Some(ms(2)),
                    p99: Some(ms(3)),
                    max: Some(ms(4)),
                }),
            }),
            load: Load::default(),
            details: Details::default(),
            batches: None,
            timer_p99: Some(Duration::from_micros(90)),
            late: Some(false),
            clock: None,
            engine_version: "0.1.0".to_owned(),
            bench_version: env!("CARGO_PKG_VERSION").to_owned(),
            host: "here".to_owned(),
            started_at: Some("2026-01-01T00:00:00Z".parse().expect("a valid example")),
            duration: Some(Duration::from_millis(30_500)),
            attempts: 1,
            log: "runs/hub-50ms-r1/log.txt".to_owned(),
        },
    }
}

impl RunRecord {
    /// Applies `change` to the record and returns it.
    pub fn with(mut self, change: impl FnOnce(&mut RunRecord)) -> RunRecord {
        change(&mut self);
        self
    }

    /// Returns the metrics. Panics if the record has none.
    pub fn metrics_mut(&mut self) -> &mut Metrics {
        self.measured.figures.as_mut().expect("a valid example")
    }

    /// Returns the stable latencies. Panics if the record has none.
    pub fn stable_mut(&mut self) -> &mut StableLatencies {
        self.metrics_mut().stable.as_mut().expect("a valid example")
    }
}
