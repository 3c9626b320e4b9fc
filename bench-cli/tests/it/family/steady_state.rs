//! The steady-state median of short runs has the slope of long runs, also for designs other than the bundled ones.

use std::time::Duration;

use bench_analysis::Line;
use bench_evidence::options::durations::milliseconds;
use bench_harness::settings::Settings;
use bench_sweep::engine::stand_in;
use test_family::{BatchContent, Design, Files, Peers, Replies, Sends, Timers};

/// Returns the slopes of Maelstrom's median and of the steady-state median, in runs of `seconds`.
fn slopes(design: Design, node_count: usize, seconds: u64) -> [f64; 2] {
    let settings = Settings {
        time_limit: Duration::from_secs(seconds),
        node_count,
        rate: 50.0,
        ..Settings::default()
    };

    let (mut plain, mut steady) = (Vec::new(), Vec::new());
    for timeout_ms in [400, 700, 1000] {
        for seed in 1..=3 {
            let timers = Timers {
                own: Some(Duration::from_millis(timeout_ms)),
                batcher: None,
            };
            let run = test_family::run(
                design,
                timers,
                &settings,
                settings.time_limit,
                seed,
                Files::default(),
            );
            let result = stand_in::measure(
                &settings,
                timers.own,
                run.history,
                &run.journal,
                run.counts,
                None,
            );

            let metrics = result.outcome.metrics().unwrap();
            let point =
                |median: Option<Duration>| (timeout_ms as f64, milliseconds(median.unwrap()));
            plain.push(point(metrics.stable.unwrap().p50));
            steady.push(point(metrics.steady_p50));
        }
    }
    [plain, steady].map(|points| Line::fit(&points).unwrap().slope)
}

fn assert_steady_slope_holds(peers: Peers, content: BatchContent, node_count: usize) {
    let design = Design {
        peers,
        sends: Sends::OnTick,
        content,
        replies: Replies::None,
        bug: None,
    };
    let ([plain, short], [_, long]) = (
        slopes(design, node_count, 20),
        slopes(design, node_count, 100),
    );

    println!("{plain:.2} as reported, {short:.2} in the steady state, {long:.2} in long runs");
    assert!((short / long - 1.0).abs() < 0.03);
    assert!(plain < short);
}

#[test]
fn slow_a_flood_along_the_grid() {
    assert_steady_slope_holds(Peers::Suggested, BatchContent::New, 25);
}

#[test]
fn slow_gossip_with_one_peer_at_a_time() {
    assert_steady_slope_holds(Peers::InTurn, BatchContent::WholeState, 9);
}
