use super::*;
use crate::spec::{EngineKind, Node};

/// A plausible run of the hub at `batch_timeout_ms`.
pub(crate) fn example(batch_timeout_ms: u64, repetition: u32) -> RunRecord {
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
            repetition,
            seed: Some(7),
        },
        measured: Measured {
            status: Status::Ok,
            reason: String::new(),
            figures: Some(Figures {
                validity: Validity::Valid,
                complaints: Vec::new(),
                operations: 2000,
                fail_count: 0,
                info_count: 0,
                ok_fraction: Some(1.0),
                msgs_per_op: Some(1.5),
                msgs_per_op_all: Some(3.5),
                attempt_count: 1000,
                stable_count: 1000,
                lost_count: 0,
                never_read_count: 0,
                stable: Some(StableLatencies {
                    p0: ms(0),
                    p50: ms(200 + batch_timeout_ms / 2),
                    p95: ms(200 + batch_timeout_ms * 9 / 10),
                    p99: ms(200 + batch_timeout_ms),
                    max: ms(201 + batch_timeout_ms),
                }),
                operation_latencies: Some(StableLatencies {
                    p0: ms(0),
                    p50: ms(1),
                    p95: ms(2),
                    p99: ms(3),
                    max: ms(4),
                }),
            }),
            distribution: None,
            timer_p99: Some(Duration::from_micros(90)),
            late: Some(false),
            clock: None,
            engine_version: "0.1.0".to_owned(),
            bench_version: env!("CARGO_PKG_VERSION").to_owned(),
            host: "here".to_owned(),
            started_at: Some("2026-01-01T00:00:00Z".parse().unwrap()),
            duration: Duration::from_millis(30_500),
            attempts: 1,
            log: "runs/hub-50ms-r1/log.txt".to_owned(),
        },
    }
}

impl RunRecord {
    /// The record with something changed.
    pub(crate) fn with(mut self, change: impl FnOnce(&mut RunRecord)) -> RunRecord {
        change(&mut self);
        self
    }

    /// The figures, of a record that has some.
    pub(crate) fn figures_mut(&mut self) -> &mut Figures {
        self.measured.figures.as_mut().unwrap()
    }

    /// The stable latencies, of a record that has some.
    pub(crate) fn stable_mut(&mut self) -> &mut StableLatencies {
        self.figures_mut().stable.as_mut().unwrap()
    }
}

#[test]
fn a_run_that_failed_has_no_latency_to_fit() {
    let failed = example(100, 1).with(|record| record.measured.status = Status::LostValues);
    assert_eq!(failed.latency(Quantile::Max), None);
    assert_eq!(example(100, 1).latency(Quantile::Max), Some(Duration::from_millis(301)));
}
