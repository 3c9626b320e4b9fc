//! The runs of a grid that the user has asked for, and how a further command changes them. Nothing here reads a file.
//!
//! Each command asks for a rectangle of values and repetitions, and the plan is the union of these *requests*. The grid
//! of `sweep.toml` is the smallest rectangle around all of them, so it can have runs that nobody wants.

use std::collections::{BTreeMap, HashMap, HashSet};

use bench_runner::options::list::Choice;
use bench_runner::options::value_list::ValueList;

use super::runs::RunCount;
use crate::record::RunRecord;
use crate::spec::compatibility::covering;
use crate::spec::run::ConfigurationId;
use crate::spec::{Grid, Parameter, RunSpec, SweepSpec};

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
    pub(crate) typed_runs: u32,
    /// The `--sample` of the last command. That of `whole` has grown to include the samples of all commands.
    pub(crate) sample: Option<u32>,
}

/// The grid flags of one `sweep` command.
#[derive(Clone, Debug)]
pub struct GridCommand {
    /// The typed values, and the stored ones where nothing is typed.
    pub spec: SweepSpec,
    /// The names of the parameters whose values are typed. `None` if the command brings a whole grid of its own, as
    /// with `--spec` or `--sample`.
    pub listed: Option<Vec<String>>,
    pub has_typed_runs: bool,
    /// Whether the typed timeouts choose among the stored ones, and do not add to them.
    pub selects_timeouts: bool,
    /// Whether the runs that the command no longer asks for are cancelled.
    pub may_cancel: bool,
}

impl GridCommand {
    /// Asks for every run of `spec`, and cancels none.
    pub fn whole(spec: SweepSpec) -> GridCommand {
        GridCommand {
            spec,
            listed: None,
            has_typed_runs: false,
            selects_timeouts: false,
            may_cancel: false,
        }
    }

    fn sets_runs(&self) -> bool {
        self.has_typed_runs || self.listed.is_none()
    }
}

/// The plan after a command.
#[derive(Clone, Debug)]
pub struct PlanChange {
    pub plan: GridPlan,
    /// The runs that this command is about, including those that are done. It leaves the rest of the plan pending.
    pub wanted: Vec<RunSpec>,
    /// The runs of the earlier plan that will no longer be made.
    pub cancelled: Vec<RunSpec>,
}

impl GridPlan {
    /// Plans the whole grid of `spec`. Like the other methods, it fails if [`SweepSpec::runs`] does.
    pub(crate) fn whole_grid(spec: &SweepSpec) -> anyhow::Result<GridPlan> {
        GridPlan::from_requests(spec, std::slice::from_ref(&spec.grid))
    }

    /// Plans the union of `requests`, as far as they lie in the grid of `whole`. The latest request comes last.
    pub(crate) fn from_requests(whole: &SweepSpec, requests: &[Grid]) -> anyhow::Result<GridPlan> {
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

    /// Returns the plan after `command`. `rows` are those that the sweep has so far.
    pub fn after(&self, command: &GridCommand, rows: &[RunRecord]) -> anyhow::Result<PlanChange> {
        let spec = &command.spec;
        let has_stored_lists = spec.grid.axes == self.whole.grid.axes;
        let listed = command.listed.as_deref().filter(|_| has_stored_lists);

        let mut plan = self.clone();
        plan.whole = covering(&self.whole, spec.clone());
        plan.sample = spec.grid.sample;
        if listed.is_some() {
            plan.whole.grid.sample = self.whole.grid.sample;
        }
        if command.sets_runs() {
            plan.typed_runs = spec.grid.repetitions;
        }

        let pending = self.pending(rows)?;
        plan.keep_to_grid()?;
        if command.may_cancel {
            plan.cancel(command, &pending);
        }

        let wanted_runs = match listed.filter(|listed| self.is_repeated_by(listed)) {
            Some(listed) => plan.enter_again(listed, command, rows)?,
            None => plan.enter_request(command)?,
        };

        let mut wanted = plan.whole.runs()?;
        // A row of a cancelled configuration may have to be repeated.
        let made: HashSet<_> = rows.iter().map(|row| row.run.slot()).collect();
        let wants_rows = listed.is_some() && !command.has_typed_runs;
        wanted.retain(|run| has_run(&wanted_runs, run) || wants_rows && made.contains(&run.slot()));

        let mut cancelled = pending;
        cancelled.retain(|run| !has_run(&plan.runs, run));
        if !cancelled.is_empty() {
            plan.narrow_grid(rows)?;
        }
        Ok(PlanChange {
            plan,
            wanted,
            cancelled,
        })
    }

    /// Returns whether a command with these typed `lists` and no `--runs` leaves a configuration of its own with fewer
    /// runs than [`GridPlan::default_runs`], and adds that many to none. Invalid lists are reported elsewhere.
    pub fn withholds_default_runs(&self, lists: &BTreeMap<String, ValueList>) -> bool {
        let default_runs = self.default_runs();
        let mut spec = self.whole.clone();
        spec.grid.repetitions = default_runs;
        spec.grid.sample = self.sample;
        let are_valid = (lists.iter()).all(|(name, list)| spec.grid.give(name, &list.0).is_ok());
        let command = GridCommand {
            listed: Some(lists.keys().cloned().collect()),
            ..GridCommand::whole(spec)
        };
        let (true, Ok(change)) = (are_valid && !lists.is_empty(), self.after(&command, &[])) else {
            return false;
        };

        let planned = |plan: &GridPlan, run: &RunSpec| plan.planned_runs(run).unwrap_or(0);
        let has_fewer = |run: &RunSpec| planned(&change.plan, run) < default_runs;
        let gains_them = |run: &RunSpec| !has_fewer(run) && planned(self, run) < default_runs;
        change.wanted.iter().any(has_fewer) && !change.wanted.iter().any(gains_them)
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

    /// Counts the runs of a sweep that is unfinished.
    pub(crate) fn unfinished(&self, rows: &[RunRecord]) -> anyhow::Result<Option<RunCount>> {
        let missing = self.pending(rows)?.len();
        let done = ended(rows).len();
        Ok((missing > 0).then_some(RunCount {
            done,
            planned: done + missing,
        }))
    }

    /// Returns the `--runs` of a command that has none: the last that was typed, or more if every configuration has more.
    pub(crate) fn default_runs(&self) -> u32 {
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
    pub(crate) fn requests_to_store(&self) -> anyhow::Result<Vec<Grid>> {
        let mut requests = self.requests()?;
        if let Some(last) = &self.last_request
            && last.sample.is_none()
        {
            requests.retain(|request| request != last);
            requests.push(last.clone());
        }
        Ok(requests)
    }

    /// Returns whether a command that types the stored values of the `listed` parameters repeats what was asked for.
    fn is_repeated_by(&self, listed: &[String]) -> bool {
        let last = self.last_request.as_ref().unwrap_or(&self.whole.grid);
        let lists_more = |(parameter, values): &(Parameter, Vec<Choice>)| {
            listed.iter().any(|name| name == parameter.name())
                && values.len() > last.values(parameter).len()
        };
        // A sample has its gaps by design.
        self.is_sampled() || !self.whole.grid.axes.iter().any(lists_more)
    }

    /// Enters a command that lists nothing beyond the last request, and returns the runs that it wants of each
    /// configuration. Without `--runs`, the planned ones keep their number.
    fn enter_again(
        &mut self,
        listed: &[String],
        command: &GridCommand,
        rows: &[RunRecord],
    ) -> anyhow::Result<HashMap<ConfigurationId, u32>> {
        let runs = command.spec.grid.repetitions;
        let asked = self.known_configurations(listed, command.has_typed_runs, rows)?;
        if command.has_typed_runs
            && let Some(last) = &mut self.last_request
        {
            last.repetitions = runs;
        }
        Ok(self.enter(&asked, command, 0))
    }

    /// Enters the rectangle of a command, and returns the runs that it wants of each configuration.
    fn enter_request(
        &mut self,
        command: &GridCommand,
    ) -> anyhow::Result<HashMap<ConfigurationId, u32>> {
        let mut request = command.spec.grid.clone();
        let asked = command.spec.configurations_in(&request)?;
        if !command.sets_runs() {
            request.repetitions = self.runs_of_list(&asked).min(request.repetitions);
        }

        let wanted_runs = self.enter(&asked, command, request.repetitions);
        self.last_request = Some(request);
        Ok(wanted_runs)
    }

    /// Returns the runs that a list without `--runs` gives to those of the `asked` configurations that are planned:
    /// the number of the last request. That number is not meant for a list of earlier configurations alone.
    fn runs_of_list(&self, asked: &[RunSpec]) -> u32 {
        let Some(last) = &self.last_request else {
            return self.default_runs();
        };
        let runs = last.repetitions.max(self.fewest_runs());
        let earlier_runs = |run| self.planned_runs(run).filter(|_| !includes(last, run));
        // `None` is less than any number.
        let fewest = asked.iter().map(earlier_runs).min().flatten();
        fewest.map_or(runs, |fewest| fewest.min(runs))
    }

    /// Plans the runs of `command` for the `asked` configurations. Unless it sets a number, a configuration that is
    /// planned already keeps its own, but gets `at_least` runs.
    fn enter(
        &mut self,
        asked: &[RunSpec],
        command: &GridCommand,
        at_least: u32,
    ) -> HashMap<ConfigurationId, u32> {
        let mut wanted_runs = HashMap::new();
        for run in asked {
            let runs = match self.planned_runs(run) {
                Some(planned) if !command.sets_runs() => planned.max(at_least),
                _ => command.spec.grid.repetitions,
            };
            self.raise(run, runs);
            wanted_runs.insert(run.configuration(), runs);
        }
        wanted_runs
    }

    /// Plans at least this many runs of the configuration of `run`.
    pub(crate) fn raise(&mut self, run: &RunSpec, runs: u32) {
        let planned = self.runs.entry(run.configuration()).or_default();
        *planned = runs.max(*planned);
    }

    /// Takes out the `pending` runs that `command` no longer asks for. Finished configurations stay as they are.
    fn cancel(&mut self, command: &GridCommand, pending: &[RunSpec]) {
        let grid = &command.spec.grid;
        let timeouts = grid.values(&Parameter::BatchTimeout);
        // Fewer values would give another sample.
        let selects_timeouts = command.selects_timeouts && self.whole.grid.sample.is_none();

        for run in pending {
            let timeout = Parameter::BatchTimeout.of(run);
            let is_listed = timeouts
                .iter()
                .any(|listed| Some(&listed.value) == timeout.as_ref());
            if selects_timeouts && !is_listed {
                self.runs.remove(&run.configuration());
            } else if command.has_typed_runs
                && run.repetition > grid.repetitions
                && let Some(planned) = self.runs.get_mut(&run.configuration())
            {
                *planned = (run.repetition - 1).min(*planned);
            }
        }
    }

    /// Returns the configurations that a command with the stored lists asks for. These are the planned ones, and with
    /// `--runs` also the measured ones. A list that is typed again fills the gaps along its own parameter.
    fn known_configurations(
        &self,
        listed: &[String],
        includes_measured: bool,
        rows: &[RunRecord],
    ) -> anyhow::Result<Vec<RunSpec>> {
        let grid = &self.whole.grid;
        let mut fixed: Vec<&Parameter> = grid.axes.iter().map(|(parameter, _)| parameter).collect();
        // A sample has its gaps by design.
        if self.sample.is_none() {
            fixed.retain(|parameter| listed.iter().all(|name| name != parameter.name()));
        }
        let line_of =
            |run: &RunSpec| Vec::from_iter(fixed.iter().map(|parameter| parameter.of(run)));

        let mut configurations = self.whole.configurations_in(grid)?;
        let planned = (configurations.iter()).filter(|run| has_run(&self.runs, run));
        let mut known_lines: HashSet<_> = planned.map(line_of).collect();
        if includes_measured {
            known_lines.extend(rows.iter().map(|row| line_of(&row.run)));
        }
        configurations.retain(|run| known_lines.contains(&line_of(run)));
        Ok(configurations)
    }

    /// Forgets the configurations that the grid no longer has.
    pub(crate) fn keep_to_grid(&mut self) -> anyhow::Result<()> {
        let runs = self.whole.configurations_in(&self.whole.grid)?;
        let in_grid: HashSet<_> = runs.iter().map(RunSpec::configuration).collect();
        self.runs
            .retain(|configuration, _| in_grid.contains(configuration));
        self.last_request =
            (self.last_request.take()).and_then(|last| within(last, &self.whole.grid));
        Ok(())
    }

    /// Removes the timeouts and repetitions from the grid that are neither planned nor among the `rows`.
    pub(crate) fn narrow_grid(&mut self, rows: &[RunRecord]) -> anyhow::Result<()> {
        let planned = self.runs.values().copied();
        let made = rows.iter().map(|row| row.run.repetition);
        // Only the user lowers the number of runs that new timeouts get.
        let repetitions = planned.chain(made).fold(self.typed_runs, u32::max);

        let mut runs = self.whole.configurations_in(&self.whole.grid)?;
        runs.retain(|run| has_run(&self.runs, run));
        let in_use: HashSet<_> = (runs.iter().chain(rows.iter().map(|row| &row.run)))
            .filter_map(|run| Parameter::BatchTimeout.of(run))
            .collect();

        let grid = &mut self.whole.grid;
        grid.repetitions = repetitions;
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

fn includes(grid: &Grid, run: &RunSpec) -> bool {
    grid.axes.iter().all(|(parameter, values)| {
        let value = parameter.of(run);
        (values.iter()).any(|choice| Some(&choice.value) == value.as_ref())
    })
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
