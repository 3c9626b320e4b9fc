//! Follows the commands of the remark on the slope, as a user would, and asserts where they lead.

use std::fs;

use super::advice::{advised, run};
use super::slope::slope;
use crate::common::{Place, bench, records, stderr, stdout};

const SWEEP: &str = "sweep --engine simulated --seed 1 --no-plots";
const MAX_COMMANDS: usize = 2;

/// Words of which every form of the remark has one.
const REMARKS: [&str; 4] = [" ms or above", "runs are too short", " bends", " its line."];

/// The last screen of a sweep and the commands that followed it.
struct Ending {
    screen: String,
    commands: usize,
    has_passed: bool,
}

impl Ending {
    fn has_remark(&self) -> bool {
        REMARKS.iter().any(|remark| self.screen.contains(remark))
    }
}

/// Runs a sweep with `flags`, and then each advised command. Asserts that none of them changes a row of the first sweep,
/// and that only a command which adds timeouts changes its result.
fn follow_remark(place: &Place, flags: &str) -> Ending {
    let folder = place.path("results/first");
    let answer = || fs::read(folder.join("answer.json")).ok();
    let mut command = format!("{SWEEP} --name first {flags}");
    let mut output = bench(&place.path(""), &command);

    let mut commands = 0;
    while let Some(advice) = advice_in(&stdout(&output)) {
        commands += 1;
        assert!(commands <= MAX_COMMANDS, "{flags}\n{}", stdout(&output));

        let rows_before = records(&folder);
        let answer_before = answer();
        command = format!("{advice} --no-plots");
        output = bench(&place.path(""), &command);

        let rows = records(&folder);
        if command.contains("--batch-timeout") {
            assert!(rows_before.iter().all(|row| rows.contains(row)), "{flags}");
        } else {
            assert_eq!((rows, answer()), (rows_before, answer_before), "{flags}");
        }
    }

    Ending {
        screen: stderr(&output) + &stdout(&output),
        commands,
        has_passed: output.status.success(),
    }
}

fn advice_in(screen: &str) -> Option<String> {
    let (_, rest) = ["Add these:", "To fit that range:"]
        .iter()
        .find_map(|advice| screen.split_once(advice))?;
    Some(advised(rest, "sweep"))
}

#[test]
fn slow_a_short_grid_leads_to_the_slope_of_long_runs_on_a_long_grid() {
    const GRIDS: [&str; 8] = [
        "100,200",
        "10,100,1000",
        "100,200,400",
        "100,300,500",
        "100,500,1000",
        "25,50,100,200",
        "100,250,300,350",
        "100,200,300,400,500",
    ];
    const LONG: &str =
        "--strategy tree --batch-timeout 600,1000,1400,1800 --time-limit 100 --name long";

    for latency in [50, 100, 250] {
        let place = Place::new();
        run(&place, &format!("{SWEEP} {LONG} --latency {latency}"));
        let true_slope = slope(&place, "long", "steady_p50");

        for (strategy, grid) in ["tree", "hub"]
            .iter()
            .flat_map(|name| GRIDS.map(|grid| (*name, grid)))
        {
            let place = Place::new();
            let flags = format!("--strategy {strategy} --latency {latency} --batch-timeout {grid}");
            let ending = follow_remark(&place, &flags);
            assert!(
                ending.has_passed && !ending.has_remark(),
                "{flags}\n{}",
                ending.screen
            );

            // The hub has no one slope: it falls as the timeouts grow.
            if strategy == "tree" {
                let slope = slope(&place, "first", "steady_p50");
                assert!(
                    (slope / true_slope - 1.0).abs() <= 0.1,
                    "{flags}: {slope} for {true_slope}"
                );
            }
        }
    }
}

#[test]
fn slow_the_advice_on_a_long_grid_ends_without_a_remark() {
    const GRIDS: [&str; 6] = [
        "10,20,50,100,200,500,1000,2000",
        "50,100,150,300,500,800",
        "300,600,900,1200",
        "25,50,100,250,500,1000",
        "1000,2000,2500",
        "100,1000,3000,6000",
    ];
    let mut cases = Vec::new();
    for strategy in ["tree", "hub", "direct"] {
        for (nodes, latency) in [(5, 10), (5, 100), (25, 10), (25, 100)] {
            cases.extend(GRIDS.map(|grid| {
                format!("--strategy {strategy} --node-count {nodes} --latency {latency} --batch-timeout {grid}")
            }));
        }
    }

    let mut advised_sweeps = 0;
    let mut unsettled = Vec::new();
    for flags in &cases {
        let ending = follow_remark(&Place::new(), flags);
        advised_sweeps += usize::from(ending.commands > 0);
        // A run of 20 s has room for under ten timeouts of these grids, and only a new sweep can make longer runs.
        let has_long_timeouts = flags.ends_with(",6000") || flags.ends_with(",2500");
        let needs_longer_runs = has_long_timeouts && ending.screen.contains("make longer runs");
        if ending.has_remark() && !needs_longer_runs {
            println!("{flags}\n{}", ending.screen);
            unsettled.push(flags.as_str());
        }
    }
    assert!(
        advised_sweeps >= cases.len() / 10,
        "the grids no longer test the remark"
    );
    assert_eq!(unsettled, EXCEPTIONS);
}

/// The long grids that end with a remark.
const EXCEPTIONS: [&str; 2] = [
    // This median really levels out at the longest timeouts, which no advised range leaves out.
    "--strategy direct --node-count 25 --latency 10 --batch-timeout 50,100,150,300,500,800",
    "--strategy direct --node-count 25 --latency 10 --batch-timeout 25,50,100,250,500,1000",
];
