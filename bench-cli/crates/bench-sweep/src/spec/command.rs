//! Renders a sweep as a `bench-cli sweep` command line.

use std::path::{Path, PathBuf};

use bench_harness::settings::Settings;
use bench_runner::options::batcher::BATCHER_VARIABLE;
use bench_runner::options::node::Node;
use bench_runner::options::shell;
use bench_runner::options::usage::{PROGRAM, SOURCE_VARIABLE, node_flags};

use super::file::DEFAULT_BATCH_TIMEOUTS;
use super::limits::Limits;
use super::parameter::{NO_BATCH_TIMEOUT, Parameter};
use super::sweep::{Grid, SweepSpec};

/// Prefixes `command` with a `cd` to `start`.
pub fn from(start: &Path, command: &str) -> String {
    format!("cd {} && {command}", shell::path(start))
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
    #[doc(hidden)]
    pub fn has_source(&self) -> bool {
        self.env
            .iter()
            .any(|variable| variable.name() == SOURCE_VARIABLE)
    }

    /// Returns whether the batch timeouts are those of a batcher in front of the node.
    #[doc(hidden)]
    pub fn has_batcher(&self) -> bool {
        self.env
            .iter()
            .any(|variable| variable.name() == BATCHER_VARIABLE)
    }

    /// Returns whether the batch timeouts include all the default ones.
    #[doc(hidden)]
    pub fn has_default_timeouts(&self) -> bool {
        let timeouts = self.grid.values(&Parameter::BatchTimeout);
        let defaults = Parameter::BatchTimeout.read(DEFAULT_BATCH_TIMEOUTS);
        defaults.is_ok_and(|defaults| defaults.iter().all(|default| timeouts.contains(default)))
    }

    /// Returns the shell command that runs this sweep.
    ///
    /// If `existing` is a stored sweep and its folder, the command extends that sweep and omits unchanged
    /// values.
    pub fn command(&self, existing: Option<(&SweepSpec, &str)>) -> String {
        let mut words: Vec<String> = [PROGRAM, "sweep"].map(String::from).into();
        let mut flag = |name: &str, value: String| words.extend([format!("--{name}"), value]);
        let mut known = Grid::of(&Settings::default());
        if let Some((existing, folder)) = existing {
            flag("spec", shell::path_argument(folder));
            flag("out", shell::path_argument(folder));
            known.clone_from(&existing.grid);
        } else {
            flag("engine", self.engine.to_string());
            if let Node::Program(program) = &self.node {
                let mut env = self.first_run().map(|run| run.env).unwrap_or_default();
                for pair in node_flags(program, &mut env).chunks(2).filter(|pair| {
                    !["--batch-timeout", "--param", "--batcher"].contains(&&*pair[0])
                }) {
                    flag(
                        pair[0].trim_start_matches('-'),
                        pair.get(1).cloned().unwrap_or_default(),
                    );
                }
            }
            self.label
                .iter()
                .for_each(|label| flag("label", label.clone()));
            if !self.args.is_empty() {
                flag("node-args", self.args.to_string());
            }
            self.env
                .iter()
                .filter(|variable| ![SOURCE_VARIABLE, BATCHER_VARIABLE].contains(&variable.name()))
                .for_each(|variable| flag("node-env", variable.to_string()));
        }
        for (parameter, values) in self.grid.own_first() {
            let list = values
                .iter()
                .map(|one| one.text.as_str())
                .collect::<Vec<_>>()
                .join(",");
            match parameter {
                Parameter::BatchTimeout => flag("batch-timeout", list.replace("ms", "")),
                _ if values == known.values(parameter) => {}
                Parameter::User(name) => flag("param", format!("{name}={list}")),
                _ => flag(&parameter.name().replace('_', "-"), list),
            }
        }
        if self.grid.users().next().is_none()
            && self.grid.values(&Parameter::BatchTimeout).is_empty()
        {
            flag("batch-timeout", NO_BATCH_TIMEOUT.to_owned());
        }
        flag("runs", self.grid.repetitions.to_string());
        if existing.is_none_or(|(existing, _)| existing.limits != self.limits) {
            Limits::flags(&self.limits)
                .into_iter()
                .for_each(|(name, value)| flag(name, value));
        }
        if existing.is_none() && self.has_batcher() {
            words.push("--batcher".to_owned());
        }
        shell::join(&words)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_runner::options::engine::EngineKind;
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
            spec().command(None),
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
        assert_eq!(
            from(Path::new("/my work"), "bench-cli"),
            "cd '/my work' && bench-cli"
        );
    }

    #[test]
    fn an_extension_names_only_new_values() {
        let mut more = spec();
        more.grid.give("strategy", "hub").unwrap();
        more.grid.give("batch_timeout", "75").unwrap();
        more.grid.repetitions = 5;
        assert_eq!(
            more.command(Some((&spec(), "my sweep"))),
            "bench-cli sweep --spec 'my sweep' --out 'my sweep' --strategy hub --batch-timeout 75 --runs 5"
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
        let command = spec.command(None);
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
        let command = spec.command(None);
        let words = shlex::split(&command).unwrap();
        let after = |flag: &str| &words[words.iter().position(|word| word == flag).unwrap() + 1];
        assert_eq!(
            (after("--bin").as_str(), after("--label").as_str()),
            ("my node.py", "my node")
        );
        assert_eq!(after("--node-args"), "--ms {batch_timeout_ms} 'a b {{x}}'");
    }
}
