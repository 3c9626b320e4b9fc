//! The `bench-cli sweep` commands that start, extend or resume a sweep.

use std::path::{Path, PathBuf};

use bench_evidence::options::command_line::CommandLine;
use bench_evidence::options::list::Choice;
use bench_evidence::options::node::Node;
use bench_evidence::options::shell;
use bench_harness::settings::Settings;

use super::defaults::EARLIER_DEFAULT_TIMEOUTS;
use super::limits::Limits;
use super::parameter::{NO_BATCH_TIMEOUT, Parameter};
use super::sweep::{Grid, SweepSpec};
use crate::spec::compatibility::differences;

/// Returns the flag that gives `parameter` the values of `list`, and its value.
pub fn parameter_flag(parameter: &Parameter, list: &str) -> [String; 2] {
    match parameter {
        Parameter::BatchTimeout => ["--batch-timeout".to_owned(), list.replace("ms", "")],
        Parameter::User(name) => ["--param".to_owned(), format!("{name}={list}")],
        _ => [
            format!("--{}", parameter.name().replace('_', "-")),
            list.to_owned(),
        ],
    }
}

/// Adds `--answer-only` if `command` is a sweep that leaves the choice of its timeouts to the search.
pub fn without_runs_for_plots(command: CommandLine) -> CommandLine {
    if command.subcommand() == "sweep" && !command.has("--batch-timeout") {
        return command.with_switch("--answer-only");
    }
    command
}

fn list(values: &[Choice]) -> String {
    let texts: Vec<&str> = values.iter().map(|value| value.text.as_str()).collect();
    texts.join(",")
}

/// The values of a parameter in a stored sweep and in a later command, each as a flag takes them.
#[derive(Clone, Debug)]
pub struct JoinedList {
    pub parameter: Parameter,
    pub stored: String,
    pub added: String,
    pub all: String,
}

impl SweepSpec {
    /// Finds the directory from which the node's relative path resolves: the current directory, or else
    /// `folder` or an ancestor of it. Returns `None` if the path is not relative or the file is not found.
    pub fn start(&self, folder: &Path) -> Option<PathBuf> {
        let Node::Program(program) = &self.node else {
            return None;
        };
        let here = std::env::current_dir().ok()?;
        let folder = std::path::absolute(folder).ok()?;
        let mut places = std::iter::once(here.as_path()).chain(folder.ancestors());
        let is_source = self.has_source();
        let is_start = |place: &&Path| {
            program.is_relative()
                && (place.join(program).is_file() || is_source && place.join(program).exists())
        };
        places.find(is_start).map(Path::to_owned)
    }

    /// Returns whether the node is built by `--source`.
    pub fn has_source(&self) -> bool {
        self.source.is_some()
    }

    /// Returns whether the batch timeouts include all the default ones.
    pub fn has_default_timeouts(&self) -> bool {
        let timeouts = self.grid.values(&Parameter::BatchTimeout);
        let defaults = Parameter::BatchTimeout.read(EARLIER_DEFAULT_TIMEOUTS);
        defaults.is_ok_and(|defaults| defaults.iter().all(|default| timeouts.contains(default)))
    }

    /// Returns the command that runs this sweep.
    ///
    /// If `existing` is a stored sweep and its folder, the command extends that sweep and omits unchanged
    /// values.
    pub fn command(&self, existing: Option<(&SweepSpec, &str)>) -> CommandLine {
        let stored = existing.map(|(stored, _)| stored);
        let start = match existing {
            Some((stored, folder)) => resume(Some(stored), Path::new(folder)),
            None => self.start_of_new_sweep(),
        };

        let mut command = start
            .with_flags(self.grid_flags(stored))
            .with("--runs", self.grid.repetitions);
        if stored.is_none_or(|stored| stored.limits != self.limits) {
            command = command.with_flags(Limits::words(&self.limits));
        }
        if stored.is_none() && self.has_batcher {
            command = command.with_switch("--batcher");
        }
        command
    }

    /// Returns the lists with which this sweep would add its values to the `stored` one, as further series. Returns
    /// `None` unless it replaces stored values, and differs in nothing else.
    pub fn lists_adding_series(&self, stored: &SweepSpec) -> Option<Vec<JoinedList>> {
        let mut lists = Vec::new();
        for (name, ..) in differences(stored, self, true) {
            let (parameter, before) = stored
                .grid
                .axes
                .iter()
                .find(|(parameter, _)| parameter.name() == name)?;
            let mut added = self.grid.values(parameter).to_vec();
            added.retain(|value| !before.contains(value));
            if added.is_empty() {
                return None;
            }
            lists.push(JoinedList {
                parameter: parameter.clone(),
                stored: list(before),
                all: format!("{},{}", list(before), list(&added)),
                added: list(&added),
            });
        }
        (!lists.is_empty()).then_some(lists)
    }

    /// Returns the start of a command, which names the engine and the node.
    fn start_of_new_sweep(&self) -> CommandLine {
        let mut command = CommandLine::new("sweep")
            .with("--engine", self.engine.name())
            .with_flags(self.program_flags().concat());
        if let Some(label) = &self.label {
            command = command.with("--label", label);
        }
        command.with_flags(self.launch_flags())
    }

    /// Returns the flags that name the user's program or source, each with its value.
    fn program_flags(&self) -> Vec<Vec<String>> {
        let Node::Program(program) = &self.node else {
            return Vec::new();
        };
        match &self.source {
            Some(source) => source.program_flags().into_iter().map(Vec::from).collect(),
            None => vec![vec!["--bin".to_owned(), shell::path_argument(program)]],
        }
    }

    /// Returns the flags with the node's arguments and environment.
    fn launch_flags(&self) -> Vec<String> {
        let mut words = Vec::new();
        if !self.args.is_empty() {
            words.extend(["--node-args".to_owned(), self.args.to_string()]);
        }
        for variable in &self.env {
            words.extend(["--node-env".to_owned(), variable.to_string()]);
        }
        words
    }

    /// Returns the flags for the values that differ from those of the `stored` sweep, or else from the defaults.
    fn grid_flags(&self, stored: Option<&SweepSpec>) -> Vec<String> {
        let defaults = Grid::of(&Settings::default());
        let known = stored.map_or(&defaults, |stored| &stored.grid);

        let mut words = Vec::new();
        for (parameter, values) in self.grid.own_first() {
            if values != known.values(parameter) {
                words.extend(parameter_flag(parameter, &list(values)));
            }
        }
        if stored.is_none()
            && self.grid.users().next().is_none()
            && self.grid.values(&Parameter::BatchTimeout).is_empty()
        {
            words.extend(parameter_flag(&Parameter::BatchTimeout, NO_BATCH_TIMEOUT));
        }
        words
    }

    /// Returns the one flag that names the node of a resumed sweep, or `None` if that would not always be enough.
    fn flag_naming_node(&self) -> Option<Vec<String>> {
        // Without `--param`, such a command might return to an earlier version.
        if self.has_source() && self.grid.users().next().is_some() {
            return None;
        }

        // A report may be shared, and so names no path of this machine.
        if matches!(&self.node, Node::Program(path) if path.is_absolute()) {
            return None;
        }

        let mut flags = self.program_flags();
        // The stored sweep knows its constants.
        flags.retain(|pair| pair[0] != "--vary");
        (flags.len() <= 1 && self.launch_flags().is_empty()).then(|| flags.concat())
    }
}

/// Returns the shortest command that resumes the `stored` sweep in `folder`, there and in a clone.
pub fn resume(stored: Option<&SweepSpec>, folder: &Path) -> CommandLine {
    let sweep = CommandLine::new("sweep");
    let sweep = match stored.and_then(SweepSpec::flag_naming_node) {
        Some(node) => sweep.with_flags(node),
        None => sweep.with_path("--spec", folder),
    };
    sweep.with_flags(folder_flag(folder))
}

/// Returns the command that asks the `stored` sweep in `folder` for all runs of `request`.
pub fn asking_for(request: &Grid, stored: &SweepSpec, folder: &Path) -> CommandLine {
    let mut command = resume(Some(stored), folder);
    for (parameter, values) in request.own_first() {
        if stored.grid.values(parameter).len() > 1 || *parameter == Parameter::BatchTimeout {
            command = command.with_flags(parameter_flag(parameter, &list(values)));
        }
    }
    if let Some(sample) = request.sample {
        command = command.with("--sample", sample);
    }
    command.with("--runs", request.repetitions)
}

/// Returns `--name` or `--out`, with the value that means `folder`.
pub fn folder_flag(folder: &Path) -> [String; 2] {
    match name_in_results(folder) {
        Some(name) => ["--name".to_owned(), name.to_owned()],
        None => ["--out".to_owned(), shell::path_argument(folder)],
    }
}

/// Returns the value of `--name` that means `folder`, if there is one.
fn name_in_results(folder: &Path) -> Option<&str> {
    let folder = folder.strip_prefix(".").unwrap_or(folder);
    let name = folder.file_name()?.to_str()?;
    let is_plain = !name.starts_with(['.', '-']) && !name.contains('\\');
    (is_plain && folder.parent()? == Path::new("results")).then_some(name)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_evidence::options::command_line::Reader;
    use bench_evidence::options::engine::EngineKind;
    use node::StrategyKind;

    use super::*;

    fn spec() -> SweepSpec {
        let timeouts = [400, 50].map(Duration::from_millis);
        let mut spec = SweepSpec::bundled(
            EngineKind::Embedded,
            &[StrategyKind::Tree, StrategyKind::Hub],
            &timeouts,
        );
        spec.grid.repetitions = 2;
        spec.seed = 7;
        spec
    }

    #[test]
    fn a_sweep_is_one_command() {
        assert_eq!(
            spec().command(None).render(Reader::Anyone),
            "bench-cli sweep --engine embedded --strategy tree,hub --batch-timeout 50,400 --runs 2"
        );
    }

    #[test]
    fn a_relative_node_begins_above_the_folder_of_its_sweep() {
        let place = tempfile::tempdir().unwrap();
        let folder = place.path().join("results/mine");
        std::fs::create_dir_all(&folder).unwrap();
        let start = |node: &str| {
            SweepSpec {
                node: Node::Program(node.into()),
                ..spec()
            }
            .start(&folder)
        };
        assert_eq!(start("./my-node"), None);
        std::fs::write(place.path().join("my-node"), "").unwrap();
        assert_eq!(start("./my-node").as_deref(), Some(place.path()));
        assert_eq!((start("/bin/sh"), spec().start(&folder)), (None, None));
    }

    #[test]
    fn an_extension_names_only_new_values() {
        let mut more = spec();
        more.grid.give("strategy", "hub").unwrap();
        more.grid.give("batch_timeout", "75").unwrap();
        more.grid.repetitions = 5;
        assert_eq!(
            more.command(Some((&spec(), "my sweep")))
                .render(Reader::Anyone),
            "bench-cli sweep --out 'my sweep' --strategy hub --batch-timeout 75 --runs 5"
        );

        let mut more_runs = spec();
        more_runs.grid.repetitions = 5;
        assert_eq!(
            more_runs
                .command(Some((&spec(), "./results/grid")))
                .render(Reader::Anyone),
            "bench-cli sweep --name grid --runs 5"
        );
    }

    #[test]
    fn a_program_is_resumed_by_its_name_unless_it_has_arguments() {
        let mut program = SweepSpec {
            node: Node::Program("./node.py".into()),
            ..spec()
        };
        let folder = Path::new("results/mine");
        assert_eq!(
            resume(Some(&program), folder).render(Reader::Anyone),
            "bench-cli sweep --bin ./node.py --name mine"
        );

        program.args = "{batch_timeout_ms}".parse().unwrap();
        assert_eq!(
            resume(Some(&program), folder).render(Reader::Anyone),
            "bench-cli sweep --spec results/mine --name mine"
        );
    }

    #[test]
    fn commands_have_only_settings_that_are_not_the_default() {
        let mut spec = spec();
        for (name, values) in [
            ("node_count", "25,5"),
            ("rate", "12.5"),
            ("latency", "20"),
            ("nemesis", "partition"),
            ("availability", "total"),
        ] {
            spec.grid.give(name, values).unwrap();
        }
        let command = spec.command(None).render(Reader::Anyone);
        assert!(
            command.ends_with(
                " --node-count 25,5 --rate 12.5 --latency 20ms --nemesis partition --availability total --runs 2"
            ),
            "{command}"
        );
    }

    #[test]
    fn a_program_has_its_arguments_as_they_were_typed() {
        let args = "--ms {batch_timeout_ms} 'a b {{x}}'".parse().unwrap();
        let label = Some("my node".to_owned());
        let spec = SweepSpec {
            node: Node::Program("my node.py".into()),
            label,
            args,
            ..spec()
        };
        let command = spec.command(None).render(Reader::Anyone);
        let words = shlex::split(&command).unwrap();
        let after = |flag: &str| &words[words.iter().position(|word| word == flag).unwrap() + 1];
        assert_eq!(
            (after("--bin").as_str(), after("--label").as_str()),
            ("my node.py", "my node")
        );
        assert_eq!(after("--node-args"), "--ms {batch_timeout_ms} 'a b {{x}}'");
    }
}
