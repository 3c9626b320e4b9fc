//! The runs of a grid that the user has asked for. Nothing here reads a file.
//!
//! Each command asks for a rectangle of values and repetitions, and the plan is the union of these *requests*. The grid
//! of `sweep.toml` is the smallest rectangle around all of them, so it can have runs that nobody wants.

use std::collections::{HashMap, HashSet};

use bench_data::record::RunRecord;
use bench_data::spec::run::ConfigurationId;
use bench_data::spec::{Grid, Parameter, RunSpec, SweepSpec};
use bench_evidence::options::list::Choice;

pub use self::change::{GridCommand, PlanChange};
use crate::runs::RunCount;

mod change;
#[cfg(test)]
mod tests;

#[derive(Clone, Debug, PartialEq)]
pub struct GridPlan {
    /// The sweep with the values of all requests, and the most runs of any.
    whole: SweepSpec,
    /// The number of runs of each configuration that is asked for.
    runs: HashMap<ConfigurationId, u32>,
    /// The request of the last command that had one, as long as any of its values is left. All its runs are planned.
    last_request: Option<Grid>,
    /// The last `--runs` that the user has typed.
    pub typed_runs: u32,
    /// The `--sample` of the last command. That of `whole` has grown to include the samples of all commands.
    pub sample: Option<u32>,
}

impl GridPlan {
    /// Plans the whole grid of `spec`. Like the other methods, it fails if [`SweepSpec::runs`] does.
    pub fn whole_grid(spec: &SweepSpec) -> anyhow::Result<GridPlan> {
        GridPlan::from_requests(spec, std::slice::from_ref(&spec.grid))
    }

    /// Plans the union of `requests`, as far as they lie in the grid of `whole`. The latest request comes last.
    pub fn from_requests(whole: &SweepSpec, requests: &[Grid]) -> anyhow::Result<GridPlan> {
        let mut plan = GridPlan {
            whole: whole.clone(),
            runs: HashMap::new(),
            last_request: requests.last().cloned(),
            typed_runs: whole.grid.repetitions,
            sample: whole.grid.sample,
        };
        for request in requests {
            for run in whole.configurations_in(request)? {
                plan.raise(&run, request.repetitions);
            }
        }
        plan.keep_to_grid()?;
        Ok(plan)
    }

    pub fn whole(&self) -> &SweepSpec {
        &self.whole
    }

    /// Returns the planned runs that have not ended, in the order in which they are made.
    pub fn pending(&self, rows: &[RunRecord]) -> anyhow::Result<Vec<RunSpec>> {
        let ended = ended(rows);
        let mut runs = self.whole.runs()?;
        runs.retain(|run| has_run(&self.runs, run) && !ended.contains(&run.identity()));
        Ok(runs)
    }

    /// Returns the plan that asks for no more than the `rows`.
    #[must_use]
    pub fn limited_to(mut self, rows: &[RunRecord]) -> GridPlan {
        self.runs.clear();
        self.last_request = None;
        for row in rows {
            self.raise(&row.run, row.run.repetition);
        }
        self
    }

    /// Counts the runs of a sweep that is unfinished.
    pub fn unfinished(&self, rows: &[RunRecord]) -> anyhow::Result<Option<RunCount>> {
        let missing = self.pending(rows)?.len();
        let done = ended(rows).len();
        Ok((missing > 0).then_some(RunCount {
            done,
            planned: done + missing,
        }))
    }

    /// Returns the `--runs` of a command that has none: the last that was typed, or more if every configuration has more.
    pub fn default_runs(&self) -> u32 {
        self.typed_runs.max(self.fewest_runs())
    }

    fn fewest_runs(&self) -> u32 {
        self.runs.values().copied().min().unwrap_or(0)
    }

    fn planned_runs(&self, run: &RunSpec) -> Option<u32> {
        self.runs.get(&run.configuration()).copied()
    }

    pub fn is_sampled(&self) -> bool {
        self.sample.is_some()
    }

    pub fn is_whole_grid(&self) -> bool {
        let planned: usize = self.runs.values().map(|&runs| runs as usize).sum();
        planned == self.whole.run_count()
    }

    /// Divides the plan into a few rectangles, those with the fewest runs first.
    pub fn requests(&self) -> anyhow::Result<Vec<Grid>> {
        let mut requests = Vec::new();
        for run in self.whole.configurations_in(&self.whole.grid)? {
            if let Some(&repetitions) = self.runs.get(&run.configuration()) {
                requests.push(Grid {
                    repetitions,
                    sample: None,
                    ..self.whole.grid.clone().among(&[&run])
                });
            }
        }
        for (parameter, _) in self
            .whole
            .grid
            .axes
            .iter()
            .rev()
            .filter(|(_, values)| values.len() > 1)
        {
            requests = merge_along(parameter, requests);
        }
        requests.sort_by_key(|request| request.repetitions);
        Ok(requests)
    }

    /// Like [`GridPlan::requests`], but ends with the last request, as [`GridPlan::from_requests`] expects. A sample
    /// is no rectangle, and so is left out.
    pub fn requests_to_store(&self) -> anyhow::Result<Vec<Grid>> {
        let mut requests = self.requests()?;
        if let Some(last) = &self.last_request
            && last.sample.is_none()
        {
            requests.retain(|request| request != last);
            requests.push(last.clone());
        }
        Ok(requests)
    }

    /// Lists the values of the grid of which no run is planned. A sample has such values by design, and lists none.
    pub fn unrequested_values(&self) -> anyhow::Result<Vec<(Parameter, Choice)>> {
        if self.is_sampled() || self.whole.grid.sample.is_some() {
            return Ok(Vec::new());
        }
        let mut planned = self.whole.configurations_in(&self.whole.grid)?;
        planned.retain(|run| has_run(&self.runs, run));

        let mut unrequested = Vec::new();
        for (parameter, choices) in self
            .whole
            .grid
            .axes
            .iter()
            .filter(|(_, choices)| choices.len() > 1)
        {
            let in_use: HashSet<_> = planned.iter().filter_map(|run| parameter.of(run)).collect();
            let unused = choices
                .iter()
                .filter(|choice| !in_use.contains(&choice.value));
            unrequested.extend(unused.map(|choice| (parameter.clone(), choice.clone())));
        }
        Ok(unrequested)
    }

    /// Plans the runs that a command would get which lists only this value.
    pub fn request_value(&mut self, parameter: Parameter, choice: Choice) -> anyhow::Result<()> {
        let runs = self.default_runs();
        let mut request = self.whole.grid.clone();
        request.set(parameter, vec![choice]);
        for run in self.whole.configurations_in(&request)? {
            self.raise(&run, runs);
        }
        Ok(())
    }

    /// Plans at least this many runs of the configuration of `run`.
    pub fn raise(&mut self, run: &RunSpec, runs: u32) {
        let planned = self.runs.entry(run.configuration()).or_default();
        *planned = runs.max(*planned);
    }

    /// Forgets the configurations that the grid no longer has.
    pub fn keep_to_grid(&mut self) -> anyhow::Result<()> {
        let runs = self.whole.configurations_in(&self.whole.grid)?;
        let in_grid: HashSet<_> = runs.iter().map(RunSpec::configuration).collect();
        self.runs
            .retain(|configuration, _| in_grid.contains(configuration));
        self.last_request =
            (self.last_request.take()).and_then(|last| within(last, &self.whole.grid));
        Ok(())
    }

    /// Removes the repetitions from the grid that are neither planned nor among the `rows`.
    pub fn narrow_repetitions(&mut self, rows: &[RunRecord]) {
        let planned = self.runs.values().copied();
        let made = rows.iter().map(|row| row.run.repetition);
        // Only the user lowers the number of runs that new timeouts get.
        self.whole.grid.repetitions = planned.chain(made).fold(self.typed_runs, u32::max);
    }

    /// Removes the timeouts from the grid that are neither planned nor among the `rows`.
    fn narrow_timeouts(&mut self, rows: &[RunRecord]) -> anyhow::Result<()> {
        let mut runs = self.whole.configurations_in(&self.whole.grid)?;
        runs.retain(|run| has_run(&self.runs, run));
        let in_use: HashSet<_> = (runs.iter().chain(rows.iter().map(|row| &row.run)))
            .filter_map(|run| Parameter::BatchTimeout.of(run))
            .collect();

        let grid = &mut self.whole.grid;
        if grid.sample.is_none() && !in_use.is_empty() {
            let mut timeouts = grid.values(&Parameter::BatchTimeout).to_vec();
            timeouts.retain(|timeout| in_use.contains(&timeout.value));
            grid.set(Parameter::BatchTimeout, timeouts);
        }
        Ok(())
    }
}

fn has_run(runs: &HashMap<ConfigurationId, u32>, run: &RunSpec) -> bool {
    runs.get(&run.configuration())
        .is_some_and(|&count| run.repetition <= count)
}

/// Returns the part of `request` that lies in `grid`, if any does.
fn within(mut request: Grid, grid: &Grid) -> Option<Grid> {
    for (parameter, values) in &mut request.axes {
        values.retain(|value| grid.values(parameter).contains(value));
        if values.is_empty() {
            return None;
        }
    }
    Some(request)
}

fn ended(rows: &[RunRecord]) -> HashSet<RunSpec> {
    let ended = rows.iter().filter(|row| row.is_final(false));
    ended.map(|row| row.run.identity()).collect()
}

/// Joins the requests that differ only in their values of `parameter`.
fn merge_along(parameter: &Parameter, requests: Vec<Grid>) -> Vec<Grid> {
    let mut merged: Vec<Grid> = Vec::new();
    let mut index_by_rest = HashMap::new();
    for request in requests {
        let other_axes = request.axes.iter().filter(|(other, _)| other != parameter);
        let other_values: Vec<Vec<_>> = other_axes
            .map(|(_, values)| values.iter().map(|choice| choice.value.clone()).collect())
            .collect();

        let index = *index_by_rest
            .entry((request.repetitions, other_values))
            .or_insert(merged.len());
        match merged.get_mut(index) {
            Some(earlier) => earlier.include(&request),
            None => merged.push(request),
        }
    }
    merged
}
