//! The runs that a sequence of commands has asked for, by the laws of the parent module. It shares no code with the
//! product's plan, so that a forgotten run and an invented one both show.

use std::collections::{BTreeMap, BTreeSet};

use bench_data::spec::{Parameter, RunSpec, SweepSpec};

/// The flags that list values in these tests, with their parameters.
const LISTS: [(&str, &str); 3] = [
    ("--strategy", "strategy"),
    ("--latency", "latency"),
    ("--batch-timeout", "batch_timeout"),
];

/// The strategy, the latency and the batch timeout, in the order of [`LISTS`].
type Configuration = [String; 3];

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Run {
    configuration: Configuration,
    repetition: u32,
}

impl Run {
    pub fn new(run: &RunSpec) -> Run {
        let strategy = run.strategy.map_or("", |strategy| strategy.name());
        Run {
            configuration: [
                strategy.to_owned(),
                run.settings.latency.mean.as_millis().to_string(),
                run.batch_timeout_ms().unwrap().to_string(),
            ],
            repetition: run.repetition,
        }
    }

    pub fn has_timeout_among(&self, list: &str) -> bool {
        list.split(',').any(|ms| ms == self.configuration[2])
    }
}

/// A command that the product has accepted.
pub struct Command<'a> {
    pub words: &'a [String],
    /// The stored sweep before the command, which supplies the lists that it leaves out.
    pub stored: &'a SweepSpec,
    /// The `--sample` that the command has typed, or that its screen says it has kept.
    pub sample: Option<u32>,
    /// Whether the sweep is a sample after the command. One that has come to include every configuration is none.
    pub remains_sample: bool,
    pub rows_before: &'a BTreeSet<Run>,
}

impl Command<'_> {
    fn typed(&self, flag: &str) -> Option<String> {
        value_of(self.words, flag).map(|list| list.replace("ms", ""))
    }

    /// Returns the stored grid without the dropped timeouts.
    fn stored_grid(&self) -> SweepSpec {
        let dropped = self.typed("--drop-timeout").unwrap_or_default();
        let mut timeouts = values(self.stored, "batch_timeout");
        timeouts.retain(|ms| dropped.split(',').all(|other| other != ms.to_string()));

        let mut spec = self.stored.clone();
        spec.grid.give("batch_timeout", &list(timeouts)).unwrap();
        spec
    }

    /// Returns the stored grid with the typed lists.
    fn grid(&self) -> SweepSpec {
        let mut spec = self.stored_grid();
        spec.grid.sample = self.sample;
        for (flag, name) in LISTS {
            if let Some(list) = self.typed(flag) {
                spec.grid.give(name, &list).unwrap();
            }
        }
        spec
    }

    fn has_stored_lists(&self) -> bool {
        self.grid().grid.axes == self.stored_grid().grid.axes
    }

    fn covers_stored_lists(&self) -> bool {
        let typed = self.grid().grid;
        let stored = self.stored_grid().grid;
        stored.axes.iter().all(|(parameter, values)| {
            let listed = typed.values(parameter);
            values.iter().all(|value| listed.contains(value))
        })
    }
}

#[derive(Debug, Default)]
pub struct Ledger {
    pub runs: BTreeSet<Run>,
    /// The configurations that a list has left out before they were finished. Their rows stay in `runs`.
    abandoned: BTreeSet<Configuration>,
    /// The last `--runs` that the user has typed.
    pub typed_runs: u32,
    /// The configurations of the last command that asked for others than the one before it, and their number of runs.
    last_request: BTreeSet<Configuration>,
    last_runs: u32,
    /// The last typed list of timeouts, if all of them were new.
    last_addition: Option<String>,
}

impl Ledger {
    /// Starts a ledger for a new sweep or version, which has the whole grid of `spec`.
    pub fn new(spec: &SweepSpec) -> Ledger {
        Ledger {
            runs: spec.runs().unwrap().iter().map(Run::new).collect(),
            typed_runs: spec.grid.repetitions,
            last_request: configurations(spec),
            last_runs: spec.grid.repetitions,
            ..Ledger::default()
        }
    }

    /// Enters a command, and returns the runs that it asks for itself.
    pub fn enter(&mut self, command: &Command<'_>) -> BTreeSet<Run> {
        let typed_runs: Option<u32> = command.typed("--runs").map(|runs| runs.parse().unwrap());
        let fewest = self.planned().into_values().min().unwrap_or(0);
        let default_runs = match command.typed("--spec") {
            Some(_) => command.stored.grid.repetitions,
            None => self.typed_runs.max(fewest),
        };
        let new_runs = typed_runs.unwrap_or(default_runs);

        if let Some(dropped) = command.typed("--drop-timeout") {
            self.runs.retain(|run| !run.has_timeout_among(&dropped));
            self.last_request
                .retain(|[_, _, timeout]| dropped.split(',').all(|ms| ms != timeout));
        }
        if let Some(runs) = typed_runs {
            self.typed_runs = runs;
            self.runs
                .retain(|run| run.repetition <= runs || command.rows_before.contains(run));
        }
        self.cancel_unlisted(command);

        let has_typed_sample = command.typed("--sample").is_some();
        let planned = self.planned();
        let sets_runs = typed_runs.is_some() || has_typed_sample;
        let (mut configurations, at_least) = if self.is_new_request(command) {
            let configurations = configurations(&command.grid());
            self.last_runs = if sets_runs {
                new_runs
            } else {
                self.runs_of_list(&configurations).min(new_runs)
            };
            self.last_request.clone_from(&configurations);
            (configurations, self.last_runs)
        } else {
            self.last_runs = typed_runs.unwrap_or(self.last_runs);
            (self.known_configurations(command), 0)
        };

        if command.sample.is_some()
            && typed_runs.is_some()
            && !has_typed_sample
            && command.covers_stored_lists()
        {
            configurations.extend(self.known_configurations(command));
        }

        let mut asked = BTreeSet::new();
        for configuration in configurations {
            let runs = match planned.get(&configuration) {
                Some(&runs) if !sets_runs => runs.max(at_least),
                _ => new_runs,
            };
            self.abandoned.remove(&configuration);
            asked.extend((1..=runs).map(|repetition| Run {
                configuration: configuration.clone(),
                repetition,
            }));
        }
        if command.sample.is_some() && !sets_runs && command.covers_stored_lists() {
            asked.extend(self.wanted_runs().cloned());
        }
        self.runs.extend(asked.iter().cloned());
        asked
    }

    fn wanted_runs(&self) -> impl Iterator<Item = &Run> {
        self.runs
            .iter()
            .filter(|run| !self.abandoned.contains(&run.configuration))
    }

    /// Returns the number of runs of each configuration that is still wanted.
    fn planned(&self) -> BTreeMap<Configuration, u32> {
        let mut planned = BTreeMap::new();
        for run in self.wanted_runs() {
            planned.insert(run.configuration.clone(), run.repetition);
        }
        planned
    }

    fn cancel_unlisted(&mut self, command: &Command<'_>) {
        let mut left_out = self.runs.clone();
        let is_selection = self.note_timeouts(command);
        if command.typed("--sample").is_some() && command.has_stored_lists() {
            let sampled = configurations(&command.grid());
            left_out.retain(|run| !sampled.contains(&run.configuration));
        } else {
            let listed = command.typed("--batch-timeout").unwrap_or_default();
            let may_cancel = is_selection && !command.remains_sample;
            left_out.retain(|run| {
                may_cancel && !run.has_timeout_among(&listed) && !command.rows_before.contains(run)
            });
        }

        for run in left_out {
            if !command.rows_before.contains(&run) {
                self.runs.remove(&run);
            }
            self.abandoned.insert(run.configuration);
        }
    }

    /// Returns whether the command chooses among the stored timeouts, and does not add to them.
    fn note_timeouts(&mut self, command: &Command<'_>) -> bool {
        let Some(listed) = command.typed("--batch-timeout") else {
            return false;
        };
        let stored = values(command.stored, "batch_timeout");
        let repeats_stored = listed
            .split(',')
            .any(|ms| stored.contains(&ms.parse().unwrap()));
        let is_selection = repeats_stored && self.last_addition.as_ref() != Some(&listed);
        self.last_addition = (!is_selection).then_some(listed);
        is_selection
    }

    /// Returns whether the command has a list other than the stored one, or one with more than the last request.
    fn is_new_request(&self, command: &Command<'_>) -> bool {
        let lists_more = |(axis, (flag, _)): (usize, &(&str, &str))| {
            let is_in_last = |value: &str| self.last_request.iter().any(|last| last[axis] == value);
            command
                .typed(flag)
                .is_some_and(|list| !list.split(',').all(is_in_last))
        };
        !command.has_stored_lists()
            || command.typed("--sample").is_some()
            || command.sample.is_none() && LISTS.iter().enumerate().any(lists_more)
    }

    /// Returns the runs that a list without `--runs` gives to the planned ones among its `configurations`.
    fn runs_of_list(&self, configurations: &BTreeSet<Configuration>) -> u32 {
        let planned = self.planned();
        let runs = self.last_runs.max(*planned.values().min().unwrap_or(&0));
        let are_earlier = configurations.is_disjoint(&self.last_request)
            && configurations.iter().all(|one| planned.contains_key(one));
        if are_earlier {
            configurations
                .iter()
                .map(|one| planned[one])
                .fold(runs, u32::min)
        } else {
            runs
        }
    }

    fn known_configurations(&self, command: &Command<'_>) -> BTreeSet<Configuration> {
        let mut known: BTreeSet<Configuration> = self.planned().into_keys().collect();
        if command.typed("--runs").is_some() {
            known.extend(self.runs.iter().map(|run| run.configuration.clone()));
        }
        // A typed list fills the gaps along its own parameter, unless the sweep is a sample.
        let is_typed =
            LISTS.map(|(flag, _)| command.sample.is_none() && command.typed(flag).is_some());
        let mut asked = configurations(&command.stored_grid());
        asked.retain(|candidate| {
            (known.iter()).any(|known| {
                (0..LISTS.len()).all(|axis| is_typed[axis] || known[axis] == candidate[axis])
            })
        });
        asked
    }
}

fn configurations(spec: &SweepSpec) -> BTreeSet<Configuration> {
    let runs = spec.runs().unwrap();
    runs.iter().map(|run| Run::new(run).configuration).collect()
}

/// Returns the stored values of a duration, in milliseconds.
pub fn values(spec: &SweepSpec, parameter: &str) -> Vec<u64> {
    let choices = spec.grid.values(&Parameter::named(parameter).unwrap());
    choices
        .iter()
        .map(|choice| choice.value.size().unwrap() as u64)
        .collect()
}

pub fn list(values: impl IntoIterator<Item = u64>) -> String {
    let texts: Vec<String> = values.into_iter().map(|value| value.to_string()).collect();
    texts.join(",")
}

pub fn value_of(words: &[String], flag: &str) -> Option<String> {
    let index = words.iter().rposition(|word| word == flag)?;
    words.get(index + 1).cloned()
}
