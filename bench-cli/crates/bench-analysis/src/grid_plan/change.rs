//! How a further command changes the plan of a sweep.
//!
//! Three kinds of command cancel runs that were asked for and never made: a lower `--runs`, which applies to all timeouts;
//! a list that repeats some stored timeouts and leaves out others; and a smaller `--sample`. A list of only new timeouts
//! adds them. Finished runs always stay, and a sweep with shards cancels nothing.

use std::collections::{BTreeMap, HashMap, HashSet};

use bench_data::record::RunRecord;
use bench_data::spec::compatibility::covering;
use bench_data::spec::run::ConfigurationId;
use bench_data::spec::{Grid, Parameter, RunSpec, SweepSpec};
use bench_evidence::options::list::Choice;
use bench_evidence::options::value_list::ValueList;

use super::{GridPlan, has_run};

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
    /// Returns the plan after `command`. `rows` are those that the sweep has so far.
    pub fn after(&self, command: &GridCommand, rows: &[RunRecord]) -> anyhow::Result<PlanChange> {
        let spec = &command.spec;
        let has_stored_lists = spec.grid.axes == self.whole.grid.axes;
        let listed = if has_stored_lists {
            command.listed.as_deref()
        } else {
            None
        };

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

        let mut wanted_runs = match listed.filter(|listed| self.is_repeated_by(listed)) {
            Some(listed) => plan.enter_again(listed, command, rows)?,
            None => plan.enter_request(command)?,
        };
        // If the command lists every value of a sampled grid, repeating it would make all planned runs, as many as its
        // `--runs`. A repeated command must do nothing new, so it makes them now.
        if plan.is_sampled()
            && spec.grid.axes == plan.whole.grid.axes
            && let Some(listed) = &command.listed
        {
            if command.has_typed_runs {
                wanted_runs.extend(plan.enter_again(listed, command, rows)?);
            } else {
                wanted_runs.clone_from(&plan.runs);
            }
        }

        let mut wanted = plan.whole.runs()?;
        // A row of a cancelled configuration may have to be repeated.
        let made: HashSet<_> = rows.iter().map(|row| row.run.slot()).collect();
        let wants_rows = listed.is_some() && !command.has_typed_runs;
        wanted.retain(|run| has_run(&wanted_runs, run) || wants_rows && made.contains(&run.slot()));

        let mut cancelled = pending;
        cancelled.retain(|run| !has_run(&plan.runs, run));
        if !cancelled.is_empty() {
            plan.narrow_repetitions(rows);
            plan.narrow_timeouts(rows)?;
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
        for (name, ValueList(list)) in lists {
            if spec.grid.give(name, list).is_err() {
                return false;
            }
        }
        let command = GridCommand {
            listed: Some(lists.keys().cloned().collect()),
            ..GridCommand::whole(spec)
        };
        let Ok(change) = self.after(&command, &[]) else {
            return false;
        };

        let planned = |plan: &GridPlan, run: &RunSpec| plan.planned_runs(run).unwrap_or(0);
        let has_fewer = |run: &RunSpec| planned(&change.plan, run) < default_runs;
        let gains_them = |run: &RunSpec| !has_fewer(run) && planned(self, run) < default_runs;
        change.wanted.iter().any(has_fewer) && !change.wanted.iter().any(gains_them)
    }

    /// Returns whether a command that types the stored values of the `listed` parameters repeats what was asked for.
    fn is_repeated_by(&self, listed: &[String]) -> bool {
        let mut axes = self.whole.grid.axes.iter();
        // A sample has its gaps by design.
        self.is_sampled()
            || !axes.any(|(parameter, values)| self.lists_more(listed, parameter, values))
    }

    /// Returns whether `parameter` is `listed`, and has more `values` than in the last request.
    fn lists_more(&self, listed: &[String], parameter: &Parameter, values: &[Choice]) -> bool {
        let last = self.last_request.as_ref().unwrap_or(&self.whole.grid);
        listed.iter().any(|name| name == parameter.name())
            && values.len() > last.values(parameter).len()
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

        let earlier_runs = asked.iter().map(|run| {
            let planned = self.planned_runs(run)?;
            (!includes(last, run)).then_some(planned)
        });
        // `None` is less than any number.
        let fewest = earlier_runs.min().flatten();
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

    /// Takes out the `pending` runs that `command` no longer asks for. Finished configurations stay as they are.
    fn cancel(&mut self, command: &GridCommand, pending: &[RunSpec]) {
        let grid = &command.spec.grid;
        // Fewer values would give another sample.
        let selects_timeouts = command.selects_timeouts && self.whole.grid.sample.is_none();

        for run in pending {
            if selects_timeouts && !lists_value(grid, &Parameter::BatchTimeout, run) {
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
}

fn includes(grid: &Grid, run: &RunSpec) -> bool {
    let mut parameters = grid.axes.iter().map(|(parameter, _)| parameter);
    parameters.all(|parameter| lists_value(grid, parameter, run))
}

/// Returns whether `grid` has the value that `parameter` has in `run`.
fn lists_value(grid: &Grid, parameter: &Parameter, run: &RunSpec) -> bool {
    let value = parameter.of(run);
    let mut choices = grid.values(parameter).iter();
    choices.any(|choice| Some(&choice.value) == value.as_ref())
}
