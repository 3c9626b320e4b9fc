//! Finds a grid that repeats measured runs, and asks for nothing else.
//!
//! One command asks for a whole rectangle of values and repetitions. The rows of a sweep that was extended may fill only
//! a part of the rectangle in its `sweep.toml`.

use std::collections::HashMap;

use bench_data::record::RunRecord;
use bench_data::spec::run::ConfigurationId;
use bench_data::spec::{Grid, RunSpec, SweepSpec};
use bench_runner::options::list::Choice;

use crate::Series;

/// Narrows the grid of `spec` to a part that has no gap in `rows`. It has all of the `needed` series, and as many other
/// series as were measured at the same values.
pub fn around(needed: &Series<'_>, rows: &[RunRecord], spec: &SweepSpec) -> Grid {
    let measured = Measured::new(rows, spec);
    if let Some(whole) = measured.repeating(spec.grid.clone()) {
        return whole;
    }

    let needed_runs: Vec<&RunSpec> = needed.records.iter().map(|record| &record.run).collect();
    let Some(mut grid) = measured.repeating(spec.grid.clone().among(&needed_runs)) else {
        return spec.grid.clone();
    };
    for (parameter, values) in &spec.grid.axes {
        if *parameter == needed.axis {
            continue;
        }
        for added in values {
            let is_kept =
                |value: &&Choice| *value == added || grid.values(parameter).contains(value);
            let mut wider = grid.clone();
            wider.set(
                parameter.clone(),
                values.iter().filter(is_kept).cloned().collect(),
            );
            grid = measured.repeating(wider).unwrap_or(grid);
        }
    }
    grid
}

/// The configurations of a sweep that have rows.
struct Measured<'s> {
    spec: &'s SweepSpec,
    runs: HashMap<ConfigurationId, u32>,
}

impl<'s> Measured<'s> {
    fn new(rows: &[RunRecord], spec: &'s SweepSpec) -> Measured<'s> {
        let mut runs = HashMap::new();
        for row in rows {
            *runs.entry(row.run.configuration()).or_default() += 1;
        }
        Measured { spec, runs }
    }

    /// Gives `grid` as many runs as each of its configurations has. Returns `None` if one of them has none.
    fn repeating(&self, grid: Grid) -> Option<Grid> {
        let mut repetitions = self.spec.grid.repetitions;
        for run in self.spec.configurations_in(&grid).ok()? {
            repetitions = repetitions.min(*self.runs.get(&run.configuration())?);
        }
        Some(Grid {
            repetitions,
            ..grid
        })
    }
}
