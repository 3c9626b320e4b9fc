//! False alarms, misses and undecided answers of `--fail-on-regression` on sweeps of equal seeds.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use bench_analysis::gate::Gate;
use bench_data::record::RunRecord;
use bench_sweep::campaign::sweep::{self, Options, StoredSweep};
use chacha20::ChaCha8Rng;
use rand::seq::index;
use rand::{RngExt as _, SeedableRng as _};

use super::gate::{gate, scaled};
use super::{KEPT_RUNS, REPETITIONS, SWEEPS};
use crate::common::tool::{Tool, has};
use crate::common::{self, bench, example_node, stderr};

/// The number of seeds at each timeout, from which the sweeps are drawn.
const SEEDS: usize = 60;
const FAULTS: [&str; 2] = ["none", "partition"];
const MAX_ALARMS_PERCENT: f64 = 3.0;
const MAX_MISSES_PERCENT: f64 = 1.0;
const MAX_UNDECIDED_PERCENT: f64 = 5.0;

fn in_place<T>(work: impl FnOnce(&Path) -> T) -> T {
    match std::env::var_os(KEPT_RUNS) {
        Some(kept) => work(Path::new(&kept)),
        None => work(tempfile::tempdir().unwrap().path()),
    }
}

fn measure(place: &Path, faults: &str, flags: &str) -> Vec<RunRecord> {
    fs::create_dir_all(place).unwrap();
    let all = format!(
        "--nemesis {faults} --batch-timeout 200,400,800 --runs {SEEDS} --seed 1 --out {faults}"
    );
    let output = bench(
        place,
        &format!("sweep --engine simulated {flags} {all} --keep none --no-plots -q"),
    );
    assert!(output.status.success(), "{}", stderr(&output));
    common::records(&place.join(faults))
}

/// Repeats the runs of the sweep in `folder` with their seeds and a timeout that is 1 ms longer, and labels them as before.
fn with_longer_timeout(folder: &Path) -> Vec<RunRecord> {
    const EXTRA: Duration = Duration::from_millis(1);
    let mut spec = StoredSweep::read(folder).unwrap().spec.unwrap();
    let runs = spec.runs().unwrap();
    spec.grid.give("batch_timeout", "201,401,801").unwrap();
    let mut longer = spec.runs().unwrap();
    longer
        .iter_mut()
        .zip(runs)
        .for_each(|(longer, run)| longer.seed = run.seed);
    let options = Options {
        preflight: false,
        ..Options::new(folder.with_extension("longer")).unwrap()
    };
    let mut records = sweep::run_chosen(&spec, Some(longer), &options, &mut ())
        .unwrap()
        .records;
    records.iter_mut().for_each(|record| {
        record.run.batch_timeout = record.run.batch_timeout.map(|it| it - EXTRA)
    });
    records
}

/// Returns a sweep of the runs with these indices among the seeds.
fn draw(pool: &[RunRecord], seeds: impl IntoIterator<Item = usize>) -> Vec<RunRecord> {
    let runs = (1..).zip(seeds).flat_map(|(repetition, seed)| {
        let own = pool
            .iter()
            .filter(move |run| run.run.repetition as usize == seed + 1);
        own.map(move |run| run.clone().with(|run| run.run.repetition = repetition))
    });
    runs.collect()
}

/// Prints and returns the shares, in per cent, of the `gates` that pass, fail and are undecided.
fn shares(what: &str, gates: &[Gate]) -> [f64; 3] {
    let mut shares = [0.0; 3];
    for gate in gates {
        let index = match gate {
            Gate::Pass(_) => 0,
            Gate::Fail(_) => 1,
            Gate::Undecided(_) => 2,
        };
        shares[index] += 100.0 / gates.len() as f64;
    }
    println!("{what}, % that pass, fail, are undecided: {shares:.1?}");
    shares
}

/// Returns the number of runs that an undecided gate asks for.
fn asked_runs(gate: &Gate) -> Option<usize> {
    let Gate::Undecided(doubt) = gate else {
        return None;
    };
    doubt.commands[0]
        .line
        .values_of("--runs")
        .next()?
        .parse()
        .ok()
}

/// Returns whether the error rates are low enough, where `after` differs from `before` by a harmless change.
fn check(name: &str, before: &[RunRecord], after: &[RunRecord]) -> bool {
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    let sweeps: Vec<_> = (0..SWEEPS)
        .map(|_| index::sample(&mut rng, SEEDS, 2 * REPETITIONS).into_vec())
        .collect();
    let of_twins = |what: &str, after: &[RunRecord]| {
        let twins = |seeds: &Vec<usize>| {
            [before, after].map(|pool| draw(pool, seeds[..REPETITIONS].to_vec()))
        };
        let gates: Vec<Gate> = sweeps
            .iter()
            .map(twins)
            .map(|[before, after]| gate(&before, &after))
            .collect();
        shares(&format!("{name}, {what}"), &gates)
    };
    let [same, ..] = of_twins("no change", before);
    let [_, alarms, undecided] = of_twins("harmless change", after);
    let [slow, ..] = of_twins("doubled latency", &scaled(after, 2.0, 1.0));
    let [chatty, ..] = of_twins("doubled messages", &scaled(after, 1.0, 2.0));

    let strangers = sweeps.iter().map(|seeds| {
        let (own, other) = seeds.split_at(REPETITIONS);
        gate(&draw(before, own.to_vec()), &draw(after, other.to_vec()))
    });
    let strangers: Vec<Gate> = strangers.collect();
    shares(&format!("{name}, harmless change, other seeds"), &strangers);
    let mut asked: Vec<usize> = strangers.iter().filter_map(asked_runs).collect();
    asked.sort_unstable();
    let extended = |&runs: &usize| {
        let [before, mut after] =
            [before, after].map(|pool| draw(pool, (0..runs).map(|_| rng.random_range(0..SEEDS))));
        after.iter_mut().for_each(|run| run.run.seed = None);
        gate(&before, &after)
    };
    let what = format!(
        "{name}, after the commands to decide (median runs: {:?})",
        asked.get(asked.len() / 2)
    );
    let [.., still_undecided] = shares(&what, &asked.iter().map(extended).collect::<Vec<_>>());

    same > 99.9
        && alarms <= MAX_ALARMS_PERCENT
        && slow.max(chatty) <= MAX_MISSES_PERCENT
        && undecided.max(still_undecided) <= MAX_UNDECIDED_PERCENT
}

#[test]
#[ignore = "slow: make statistical"]
fn twins_of_hub_show_doublings_and_pass_harmless_changes() {
    let holds = in_place(|place| {
        FAULTS.map(|faults| {
            let place = place.join("twins-hub");
            let before = measure(&place, faults, "--strategy hub");
            check(
                &format!("hub, {faults}"),
                &before,
                &with_longer_timeout(&place.join(faults)),
            )
        })
    });
    assert_eq!(holds, [true; 2]);
}

#[test]
#[ignore = "slow: make statistical"]
fn twins_of_a_node_in_go_show_doublings_and_pass_harmless_changes() {
    if !has(Tool::Go) {
        return;
    }
    let source = fs::read_to_string(example_node("broadcast.go")).unwrap();
    let edits = [
        (
            "time.After(n.batchTimeout)",
            "time.After(n.batchTimeout + time.Millisecond)",
        ),
        (
            "n.peers = append(n.peers, id)",
            "n.peers = append([]string{id}, n.peers...)",
        ),
    ];
    assert!(edits.iter().all(|(old, _)| source.contains(old)));
    let edited = edits.iter().fold(source.clone(), |source, (old, new)| {
        source.replace(old, new)
    });
    let holds = in_place(|place| {
        let places = [("twins-before", &source), ("twins-after", &edited)].map(|(name, source)| {
            let place = place.join(name);
            if !place.join("own").exists() {
                fs::create_dir_all(&place).unwrap();
                fs::write(place.join("main.go"), source).unwrap();
                let build = Command::new("go")
                    .args(["build", "-o", "own", "main.go"])
                    .current_dir(&place)
                    .status();
                assert!(build.unwrap().success());
            }
            place
        });
        FAULTS.map(|faults| {
            let flags =
                "--bin ./own --node-count 3 --time-limit 6s --recovery 4s --rate 20 --nemesis-interval 2s";
            let [before, after] = places.each_ref().map(|place| measure(place, faults, flags));
            check(&format!("go, {faults}"), &before, &after)
        })
    });
    assert_eq!(holds, [true; 2]);
}
