//! A grid of the bundled node, which the user extends, corrects and shares in a repository of its own.

use std::ops::RangeInclusive;
use std::time::Duration;

use bench_data::record::RunRecord;

use super::figures;
use super::steps::GridStep;
use crate::common::{Place, bench, bench_with_plots, records, stderr, stdout, timeless, write_csv};
use crate::versions::git;

const FOLDER: &str = "results/grid";
const RECORD: &str = "results/grid/sweep.toml results/grid/sweep.csv results/grid/all-runs.csv";
/// Only the first command has these flags.
const SETTINGS: &str = "--engine simulated --node-count 3 --rate 30 --time-limit 5 --seed 1";
/// Three timeouts from here on are fitted alone.
const TWO_ROUND_TRIPS_MS: u32 = 400;
const ALL_TIMEOUTS: RangeInclusive<f64> = 0.0..=f64::INFINITY;
/// What an edit adds to the max latency of a run.
const CORRECTION_MS: u64 = 40;

pub struct Grid {
    place: Place,
    timeouts: Vec<u32>,
    runs: u32,
    /// How often the cell was edited.
    edits: u64,
    /// The output of the last command, and the timeouts to which it has fitted its lines.
    screen: String,
    fitted: RangeInclusive<f64>,
}

impl Grid {
    /// Makes the first sweep, and commits its whole folder.
    pub fn new() -> Grid {
        let mut grid = Grid {
            place: Place::with_plots(),
            timeouts: vec![100, 200, 400],
            runs: 2,
            edits: 0,
            screen: String::new(),
            fitted: ALL_TIMEOUTS,
        };
        git(&grid.place, "init -b main");
        grid.sweep(&grid.all_flags());
        grid.take(GridStep::CommitAll);
        grid
    }

    pub fn take(&mut self, step: GridStep) {
        match step {
            GridStep::MoreRuns => self.add_runs(),
            GridStep::MoreTimeouts => {
                self.timeouts.push(self.timeouts.last().unwrap() + 150);
                self.sweep(&self.timeout_flag());
            }
            GridStep::OmitFlags => self.sweep(""),
            GridStep::EditCell => self.edit_cell(),
            GridStep::Plot => self.plot(),
            GridStep::FitRange => {
                self.run(&format!("plot {FOLDER} --fit-range 100..200"));
                self.fitted = 100.0..=200.0;
            }
            GridStep::CommitAll => self.commit(FOLDER),
            GridStep::CommitRecord => self.commit(RECORD),
            GridStep::CommitFigure => self.commit(&format!("{FOLDER}/trade-off.svg")),
            GridStep::Merge => self.merge(),
            GridStep::Clone => self.move_to_clone(),
        }

        figures::assert_agree(&self.screen, &self.place.path(FOLDER), &self.fitted);
        self.assert_rows_of_one_sweep();
    }

    fn run(&mut self, arguments: &str) {
        let output = bench_with_plots(self.place.0.path(), arguments);
        self.screen = stdout(&output);
        let long = self.timeouts.iter().filter(|&&ms| ms >= TWO_ROUND_TRIPS_MS);
        self.fitted = if long.count() >= 3 {
            f64::from(TWO_ROUND_TRIPS_MS)..=f64::INFINITY
        } else {
            ALL_TIMEOUTS
        };
        println!("$ {arguments}\n{}{}", stderr(&output), self.screen);
        assert!(output.status.success());
    }

    fn sweep(&mut self, flags: &str) {
        self.run(&format!("sweep --name grid {flags}"));
    }

    fn plot(&mut self) {
        self.run(&format!("plot {FOLDER}"));
    }

    fn timeout_flag(&self) -> String {
        let timeouts: Vec<String> = self.timeouts.iter().map(u32::to_string).collect();
        format!("--batch-timeout {}", timeouts.join(","))
    }

    fn all_flags(&self) -> String {
        format!("{SETTINGS} {} --runs {}", self.timeout_flag(), self.runs)
    }

    fn add_runs(&mut self) {
        self.runs += 1;
        self.sweep(&format!("--runs {}", self.runs));
    }

    fn commit(&self, paths: &str) {
        git(&self.place, &format!("add {paths}"));
        git(&self.place, "commit --allow-empty -m Results");
    }

    /// Commits the edit before `plot` has seen it.
    fn edit_cell(&mut self) {
        let mut rows = records(&self.place.path(FOLDER));
        correct(&mut rows, CORRECTION_MS);
        write_csv(&self.place.path(FOLDER).join("sweep.csv"), &rows);
        self.edits += 1;

        self.commit(RECORD);
        self.plot();
    }

    /// Merges a branch that has added runs, but has committed only the record.
    fn merge(&mut self) {
        self.commit(FOLDER);
        git(&self.place, "switch -C more");
        self.add_runs();
        self.commit(RECORD);

        git(&self.place, "switch --discard-changes main");
        git(&self.place, "merge --no-ff -m Merge more");
        self.plot();
    }

    fn move_to_clone(&mut self) {
        self.commit(RECORD);
        let clone = Place::with_plots();
        git(
            &clone,
            &format!("clone {} .", self.place.0.path().display()),
        );
        self.place = clone;
        self.plot();
    }

    /// Checks that the rows are those of a sweep that is made at once, apart from the edits.
    fn assert_rows_of_one_sweep(&self) {
        let empty = Place::new();
        let output = bench(
            empty.0.path(),
            &format!("sweep {} --out out", self.all_flags()),
        );
        assert!(output.status.success(), "{}", stderr(&output));

        let mut at_once = timeless(&empty.path("out"));
        correct(&mut at_once, CORRECTION_MS * self.edits);
        assert_eq!(timeless(&self.place.path(FOLDER)), at_once);
    }
}

/// Raises the max latency of the first run at 200 ms.
fn correct(rows: &mut [RunRecord], by_ms: u64) {
    let row = rows
        .iter_mut()
        .find(|row| row.batch_timeout_ms() == Some(200) && row.run.repetition == 1);
    *row.unwrap().stable_mut().max.as_mut().unwrap() += Duration::from_millis(by_ms);
}
