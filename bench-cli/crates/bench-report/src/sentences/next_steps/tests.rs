//! Follows the printed commands on models of nodes.

use std::time::Duration;

use bench_analysis::conclusions::Grade;
use bench_analysis::plan::examples::models::{LateNode, Model, go_node, measure, uniform};
use bench_analysis::plan::examples::rows::ExampleSweep;
use bench_analysis::{SweepRuns, View, conclude};
use bench_data::record::Metric;
use bench_evidence::options::command_line::Reader;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use super::*;

const MAX_STEPS: usize = 3;
const NOISE: f64 = 0.01;
const TIMEOUTS_MS: [u64; 9] = [10, 50, 100, 200, 400, 800, 1200, 2400, 3000];

const MODELS: [Model; 3] = [
    go_node,
    // A tree, and gossip to random peers.
    |ms| (0.4 + 700.0 / (ms + 10.0), 400.0 + 4.4 * ms),
    |ms| (1100.0 / ms, 200.0 + 3.6 * ms),
];

#[derive(Clone, Copy, Debug)]
struct Node {
    model: Model,
    /// The share of runs in which a value is 3.5 s late, whatever the timeout.
    delays: f64,
    seed: u64,
}

impl Node {
    /// Adds the runs that `rows` lack.
    fn measure(&self, rows: &mut Vec<RunRecord>, timeouts_ms: &[u64], runs: u32) {
        let mut spec = self.spec();
        spec.grid
            .set_timeouts(timeouts_ms.iter().copied().map(Duration::from_millis));
        spec.grid.repetitions = runs;
        for mut run in spec.runs().unwrap() {
            if rows.iter().any(|row| row.run.slot() == run.slot()) {
                continue;
            }
            let seed = self.seed * 1_000_000
                + run.batch_timeout_ms().unwrap() * 100
                + u64::from(run.repetition);
            run.seed = Some(seed);
            let mut row = measure(run, self.model, NOISE);
            if uniform(seed) < self.delays {
                *row.stable_mut().max.as_mut().unwrap() += Duration::from_millis(3500);
            }
            rows.push(row);
        }
    }

    fn spec(&self) -> SweepSpec {
        ExampleSweep::with_timer(100, self.seed).request.spec
    }

    /// Returns the grade after the last command, and whether an undecided configuration is near a limit.
    fn follow(&self, timeouts_ms: &[u64], limits: &Limits) -> (Grade, bool) {
        let mut rows = Vec::new();
        self.measure(&mut rows, timeouts_ms, 3);
        let spec = self.spec();
        let sweep = Described {
            spec: &spec,
            folder: None,
        };
        for step in 0.. {
            let runs = SweepRuns::from_rows(&rows);
            let conclusions = conclude(&runs, View::new(std::slice::from_ref(limits)));
            let (_, decision) = conclusions.decisions().next().unwrap();
            let grade = decision.outcome().grade();
            let next = most_useful(&conclusions, Some(sweep));
            let Some(NextStep { command, .. }) =
                next.filter(|_| grade != Grade::Passed && step < MAX_STEPS)
            else {
                let is_near = |(_, load): &(Metric, f64)| (0.9..1.1).contains(load);
                let close = decision.too_close();
                return (
                    grade,
                    close.is_some_and(|close| limits.loads(&close.runs).iter().any(is_near)),
                );
            };

            let value = |flag| command.values_of(flag).last().unwrap();
            let timeouts = Parameter::BatchTimeout
                .read(value("--batch-timeout"))
                .unwrap();
            let timeouts = timeouts
                .iter()
                .map(|one| one.value.as_duration().unwrap().as_millis() as u64);
            self.measure(
                &mut rows,
                &Vec::from_iter(timeouts),
                value("--runs").parse().unwrap(),
            );
        }
        unreachable!()
    }
}

fn limits(msgs_per_op: f64) -> Limits {
    Limits::default()
        .with(Metric::MsgsPerOp, Some(msgs_per_op))
        .with(Metric::P50, Some(1000.0))
        .with(Metric::Max, Some(2000.0))
}

proptest! {
    #![proptest_config(test_helpers::props::config(256))]

    #[test]
    fn slow_the_printed_commands_end_in_a_verdict(
        model in select(&MODELS[..]),
        delays in select(&[0.0, 0.0, 0.5, 1.0][..]),
        seed in 0..1000_u64,
        timeouts_ms in subsequence(&TIMEOUTS_MS[..], 1..4),
        msgs_per_op in 1.0..20.0,
    ) {
        let (grade, is_near_limit) = Node { model, delays, seed }.follow(&timeouts_ms, &limits(msgs_per_op));
        prop_assert!(grade != Grade::Undecided || is_near_limit);

        let loads = |ms: u32| {
            let (messages, median) = model(f64::from(ms));
            f64::max(messages / msgs_per_op, median / 1000.0)
        };
        let least_load = (1..2000).map(loads).fold(f64::INFINITY, f64::min);
        if delays == 0.0 && least_load < 0.85 {
            prop_assert_eq!(grade, Grade::Passed);
        }
        if delays == 1.0 || least_load > 1.05 {
            prop_assert_ne!(grade, Grade::Passed);
        }
    }
}

#[test]
fn a_timeout_at_the_limit_on_messages_leads_to_longer_ones() {
    for (model, seed, timeouts_ms, msgs_per_op) in [
        (MODELS[2], 400, &[100][..], 11.228),
        (MODELS[2], 0, &[100, 2400], 11.116),
        (MODELS[1], 4, &[50], 12.282),
    ] {
        let node = Node {
            model,
            delays: 0.0,
            seed,
        };
        let (grade, _) = node.follow(timeouts_ms, &limits(msgs_per_op));
        assert_eq!(grade, Grade::Passed, "{timeouts_ms:?}");
    }
}

#[test]
fn a_single_delay_at_or_beyond_a_costly_timeout_is_no_dead_end() {
    for (seed, timeouts_ms, msgs_per_op) in [(195, [10, 100], 16.3), (563, [50, 400], 7.12)] {
        let node = Node {
            model: go_node,
            delays: 0.5,
            seed,
        };
        let (grade, _) = node.follow(&timeouts_ms, &limits(msgs_per_op));
        assert_eq!(grade, Grade::Missed, "{timeouts_ms:?}");
    }
}

#[test]
fn slow_an_undecided_search_has_a_command_that_needs_no_runs_for_plots() {
    let mut undecided = 0;
    for (node, seed) in LateNode::ALL
        .into_iter()
        .flat_map(|node| (0..12).map(move |seed| (node, seed)))
    {
        let sweep =
            ExampleSweep::with_timer([50, 300, 1000][seed % 3], 1000 * seed as u64).answer_only();
        let mut sweep = sweep.searched(&|run| node.measure(run));
        sweep.attempts.missing_data_mut().skip_reason = sweep.skip_reason;
        let conclusions = conclude(&sweep.attempts, View::new(&sweep.request.limits));
        if conclusions.answers()[0].outcome.grade() == Grade::Undecided {
            let described = Described {
                spec: &sweep.request.spec,
                folder: Some("out"),
            };
            let step = most_useful(&conclusions, Some(described));
            let command = step.map(|step| step.command.render(Reader::Anyone));
            // Either flag leaves out the default grid, and the parser refuses both together.
            assert!(
                command
                    .as_ref()
                    .is_some_and(|command| command.contains("--answer-only")
                        != command.contains("--batch-timeout")),
                "{node:?}, seed {seed}: {command:?}"
            );
            undecided += 1;
        }
    }
    assert!(undecided > 0);
}
