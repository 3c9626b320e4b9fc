//! Names for series and runs. A name mentions only the parameters that differ between runs.

use std::collections::BTreeSet;

use super::parameter::Parameter;
use super::run::RunSpec;

/// What tables and plots show in place of the timeout of a node that has none.
pub const NO_BATCHING: &str = "no batching";
/// What they show if values wait in the node, but `--source` has not found the constant that makes them wait.
pub const TIMEOUT_NOT_FOUND: &str = "timeout not found";

/// The length at which [`plain_name`] truncates.
const MAX_NAME_CHARS: usize = 60;

/// Generates names for a set of runs from the parameters in which they differ.
#[derive(Clone, Debug)]
pub struct Names {
    /// The parameter on the horizontal axis of plots. A run's name includes its value of this parameter. The
    /// name of a series (one line in a plot) does not, because a series spans all of its values.
    pub axis: Parameter,
    /// Whether the runs use different engines, in which case names include the engine.
    engine: bool,
    settings: Vec<Parameter>,
    /// The node parameters that vary: the batch timeout and user parameters.
    choices: Vec<Parameter>,
}

impl Names {
    /// Creates names for the runs of one sweep, mentioning the engine if it varies.
    pub fn among<'a>(runs: impl IntoIterator<Item = &'a RunSpec>) -> Names {
        let runs: Vec<&RunSpec> = runs.into_iter().collect();
        let engine = runs.iter().any(|run| run.engine != runs[0].engine);
        Names {
            engine,
            ..Names::among_sweeps(runs)
        }
    }

    /// Creates names that omit the engine, so that the series of sweeps on different engines match.
    pub fn among_sweeps<'a>(runs: impl IntoIterator<Item = &'a RunSpec>) -> Names {
        let runs: Vec<&RunSpec> = runs.into_iter().collect();
        let (settings, others): (Vec<Parameter>, Vec<Parameter>) =
            Parameter::varying(runs.iter().copied())
                .into_iter()
                .partition(|parameter| matches!(parameter, Parameter::Setting(_)));
        // The series name already includes the strategy.
        let choices = others
            .into_iter()
            .filter(|one| *one != Parameter::Strategy)
            .collect();
        let axis = Parameter::default_axis(runs);
        Names {
            axis,
            engine: false,
            settings,
            choices,
        }
    }

    /// Narrows the names of several sweeps to the `runs` of one, leaving out the parameters that it lacks.
    pub fn of_part<'a>(&self, runs: impl IntoIterator<Item = &'a RunSpec>) -> Names {
        let runs: Vec<&RunSpec> = runs.into_iter().collect();
        let own = Names::among(runs.iter().copied());
        let has = |parameter: &&Parameter| runs.iter().any(|run| parameter.of(run).is_some());
        Names {
            choices: self.choices.iter().filter(has).cloned().collect(),
            settings: self.settings.clone(),
            axis: if self.axis.is_numeric(&runs) && !own.has_varying_axis() {
                self.axis.clone()
            } else {
                own.axis
            },
            engine: own.engine,
        }
    }

    fn has_varying_axis(&self) -> bool {
        self.choices.contains(&self.axis) || self.settings.contains(&self.axis)
    }

    fn labels(&self, parameters: &[Parameter], run: &RunSpec) -> Vec<String> {
        let mut labels: Vec<String> = parameters
            .iter()
            .filter(|one| **one != self.axis)
            .map(|one| one.label(run))
            .collect();
        // All unknown settings have the same label.
        labels.dedup();
        labels
    }

    /// Lists the values of the varying settings in `run`; empty if no setting varies.
    pub fn settings(&self, run: &RunSpec) -> String {
        let engine = self.engine.then(|| run.engine.to_string());
        engine
            .into_iter()
            .chain(self.labels(&self.settings, run))
            .collect::<Vec<_>>()
            .join(", ")
    }

    /// Like [`Names::settings`], but one by one, and including a setting on the horizontal axis.
    pub fn setting_labels(&self, run: &RunSpec) -> Vec<String> {
        let engine = self.engine.then(|| run.engine.to_string());
        distinct(
            engine
                .into_iter()
                .chain(self.settings.iter().map(|one| one.label(run))),
        )
    }

    /// Returns the name of the node in `run`, followed by the values of the node's varying parameters. The
    /// parameter on the horizontal axis is left out.
    pub fn subject(&self, run: &RunSpec) -> String {
        // The bundled node is named after its strategy.
        let node = if self.axis == Parameter::Strategy {
            "bundled node".to_owned()
        } else {
            run.series()
        };
        [vec![node], self.labels(&self.choices, run)]
            .concat()
            .join(", ")
    }

    /// Returns the name of the series that `run` belongs to.
    pub fn series(&self, run: &RunSpec) -> String {
        let (settings, subject) = (self.settings(run), self.subject(run));
        if settings.is_empty() {
            subject
        } else {
            format!("{subject}, {settings}")
        }
    }

    /// Returns a display name that is unique within the sweep.
    pub fn run(&self, run: &RunSpec) -> String {
        run_name(&self.axis, &self.subject(run), &self.settings(run), run)
    }

    /// Returns a directory name that is unique within the sweep.
    pub fn directory(&self, run: &RunSpec) -> String {
        let mut name = plain_name(&run.series());
        let engine = self.engine.then(|| run.engine.to_string());
        let users = self
            .choices
            .iter()
            .filter(|one| **one != Parameter::BatchTimeout);
        let differing = self.settings.iter().chain(users).map(|one| one.label(run));
        for setting in engine.into_iter().chain(differing) {
            name.push('-');
            name.push_str(&plain_name(&setting.replace(' ', "")));
        }
        if self.may_collide(run) {
            name.push_str(&format!("-{:08x}", run.seed_from(0)));
        }
        if let Some(ms) = run.batch_timeout_ms() {
            name.push_str(&format!("-{ms}ms"));
        }
        format!("{name}-r{}", run.repetition)
    }

    /// Returns whether [`plain_name`] truncates the series name or alters a parameter value, so that two
    /// directory names could collide.
    fn may_collide(&self, run: &RunSpec) -> bool {
        let values = self
            .choices
            .iter()
            .filter_map(|one| Some(format!("{}{}", one.name(), one.of(run)?)));
        run.series().chars().count() > MAX_NAME_CHARS
            || values.into_iter().any(|text| plain_name(&text) != text)
    }
}

/// Formats a run's display name, such as `hub 50 ms #1 (5 nodes)`.
pub fn run_name(axis: &Parameter, subject: &str, settings: &str, run: &RunSpec) -> String {
    let name = format!("{subject} {} #{}", axis.label(run), run.repetition);
    if settings.is_empty() {
        name
    } else {
        format!("{name} ({settings})")
    }
}

/// Makes `name` safe in file names and shells: replaces special characters with `_`, and truncates.
pub fn plain_name(name: &str) -> String {
    let plain = |c: char| {
        if c.is_alphanumeric() || "-_.".contains(c) {
            c
        } else {
            '_'
        }
    };
    name.chars().map(plain).take(MAX_NAME_CHARS).collect()
}

/// Joins up to `max` names with commas, followed by "and N more" if there are others.
pub fn first_names(names: &[String], max: usize) -> String {
    let shown = names[..max.min(names.len())].join(", ");
    if names.len() > max {
        format!("{shown} and {} more", names.len() - max)
    } else {
        shown
    }
}

/// Removes duplicates, keeping the order of first appearance.
pub fn distinct<T: Ord + Clone>(values: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut seen = BTreeSet::new();
    values
        .into_iter()
        .filter(|value| seen.insert(value.clone()))
        .collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_evidence::options::engine::EngineKind;
    use node::StrategyKind;

    use super::*;
    use crate::spec::SweepSpec;

    fn run(engine: EngineKind, timeout_ms: u64) -> RunSpec {
        let timeouts = [Duration::from_millis(timeout_ms)];
        SweepSpec::bundled(engine, &[StrategyKind::Hub], &timeouts)
            .runs()
            .unwrap()
            .swap_remove(0)
    }

    #[test]
    fn a_setting_that_all_share_is_no_part_of_a_name() {
        let runs = [50, 100].map(|timeout| run(EngineKind::Embedded, timeout));
        let names = Names::among(&runs);
        assert_eq!(
            (names.series(&runs[1]), names.run(&runs[1])),
            ("hub".into(), "hub 100 ms #1".into())
        );
    }

    #[test]
    fn runs_that_differ_in_a_setting_alone_have_names_of_their_own() {
        let mut runs = [50, 50].map(|timeout| run(EngineKind::Embedded, timeout));
        runs[1].settings.node_count = 5;
        runs[1].settings.latency.mean = Duration::from_millis(50);
        assert_eq!(
            Names::among(&runs).run(&runs[1]),
            "hub 50 ms #1 (5 nodes, latency 50 ms)"
        );
    }

    #[test]
    fn sweeps_on_two_engines_have_the_same_names() {
        let runs = [EngineKind::Embedded, EngineKind::Simulated].map(|engine| run(engine, 50));
        assert_eq!(Names::among_sweeps(&runs).series(&runs[1]), "hub");
        assert_eq!(Names::among(&runs).series(&runs[1]), "hub, simulated");
    }
}
