//! Everything that `sweep.toml` stores, and how the layers of a command are combined:
//!
//! ```text
//! the sweep that is resumed ◄─ --spec ◄─ --challenge ◄─ other flags
//! ```
//!
//! To store one more thing about how the node is made, add a field to [`Build`]. The functions here destructure
//! their input, so the compiler asks what each layer does with it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::source_flags::{Anchor, Recipe};
use bench_evidence::options::value::ParameterValue;
use bench_evidence::options::value_list::ValueList;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use toml::Spanned;

use super::file::SpecFile;
use super::{Parameter, RunSpec, SweepSpec};
use crate::spec::FitRange;

/// The `[build]` table of `sweep.toml`: how the node's program is made.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(
    default,
    deny_unknown_fields,
    expecting = "a table [build] with the keys command and source"
)]
pub struct Build {
    /// The shell command of `--build`. An empty one cancels that of a lower layer.
    pub command: Option<String>,
    /// Present if the node's `bin` is its source code.
    pub source: Option<SourceTable>,
}

/// The `[build.source]` table of `sweep.toml`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SourceTable {
    /// The program that the build command writes.
    pub bin: Option<PathBuf>,
    /// The constants that are varied.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub vary: Vec<Anchor>,
    /// Present if the source has no batch timeout: the timeouts of the batcher, in a forecast.
    pub batcher_timeouts: Option<ValueList>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_timers: Vec<OtherTimer>,
}

/// A duration beside the batch timeout that has changed messages or latency in a trial.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OtherTimer {
    /// Its place, as `--vary` takes it.
    pub place: String,
    pub code: String,
}

impl Build {
    pub fn new(command: Option<String>, source: Option<SourceTable>) -> Build {
        Build { command, source }
    }

    fn overlaid(self, over: Build) -> Build {
        let Build { command, source } = over;
        let source = match (self.source, source) {
            (
                Some(old),
                Some(SourceTable {
                    bin,
                    vary,
                    batcher_timeouts,
                    other_timers,
                }),
            ) => Some(SourceTable {
                bin: bin.or(old.bin),
                batcher_timeouts: batcher_timeouts.or(old.batcher_timeouts),
                other_timers: if vary.is_empty() {
                    old.other_timers
                } else {
                    other_timers
                },
                vary: if vary.is_empty() { old.vary } else { vary },
            }),
            (old, new) => new.or(old),
        };
        Build {
            command: command.or(self.command),
            source,
        }
    }

    /// Returns the command, unless there is nothing to run.
    pub fn command(&self) -> Option<&str> {
        self.command
            .as_deref()
            .filter(|command| !command.trim().is_empty())
    }

    /// Returns how the node is made from `path`, if that is its source code.
    pub fn recipe<'a>(&'a self, path: &'a Path) -> Option<Recipe<'a>> {
        Some(Recipe {
            path,
            command: self.command(),
            bin: self.source.as_ref()?.bin.as_deref(),
        })
    }

    /// Returns the parameter of each varied constant, with the value that the source has there, if that is stored.
    pub fn constants(&self) -> Vec<(&str, &str)> {
        let anchors = self.source.iter().flat_map(|table| &table.vary);
        let mut constants: Vec<_> = anchors
            .filter_map(|anchor| Some((&*anchor.parameter, anchor.value.as_deref()?)))
            .collect();
        constants.sort_by_key(|(name, _)| *name);
        constants.dedup();
        constants
    }

    /// Returns the configuration that the source is as it is written. There is none if two constants of one parameter
    /// differ, or the parameter cannot have the constant's value.
    pub fn source_values(&self) -> Vec<(String, ParameterValue)> {
        let value = |same: &[(&str, &str)]| {
            let [(name, text)] = *same else { return None };
            let [only] = Parameter::named(name)
                .ok()?
                .read(text)
                .ok()?
                .try_into()
                .ok()?;
            Some((name.to_owned(), only.value))
        };
        self.constants()
            .chunk_by(|a, b| a.0 == b.0)
            .map(value)
            .collect::<Option<_>>()
            .unwrap_or_default()
    }

    /// Serializes the table, to be appended to a [`SpecFile`]. An empty table is left out.
    pub fn to_toml(&self) -> anyhow::Result<String> {
        let build = Build::new(self.command().map(str::to_owned), self.source.clone());
        Ok(if build == Build::default() {
            String::new()
        } else {
            format!(
                "\n{}",
                toml::to_string(&BTreeMap::from([("build", build)]))?
            )
        })
    }
}

/// One layer of a sweep's description, or several combined.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Description {
    pub file: SpecFile,
    pub build: Build,
    /// The names of the parameters, in the order in which the user gave them.
    pub order: Vec<String>,
    /// The value of `--fit-range`. Without one, each series gets its default range.
    pub fit_range: Option<FitRange>,
}

impl From<SpecFile> for Description {
    fn from(file: SpecFile) -> Description {
        Description {
            file,
            ..Description::default()
        }
    }
}

impl Description {
    pub fn from_toml(text: &str) -> Result<Description, toml::de::Error> {
        #[derive(Default, Deserialize)]
        #[serde(default)]
        struct Rest {
            build: Build,
            fit_range: Option<FitRange>,
            parameters: BTreeMap<Spanned<String>, IgnoredAny>,
        }
        let mut file = toml::from_str::<SpecFile>(text)?;
        file.dates.get_or_insert_default();
        let Rest {
            build,
            fit_range,
            parameters,
        } = toml::from_str(text)?;
        let mut names: Vec<Spanned<String>> = parameters.into_keys().collect();
        names.sort_by_key(|name| name.span().start);
        Ok(Description {
            file,
            build,
            order: names.into_iter().map(Spanned::into_inner).collect(),
            fit_range,
        })
    }

    /// Returns whether the parameter `name` is the horizontal axis of this stored sweep, by choice or by default.
    pub(crate) fn has_axis(&self, name: &str) -> bool {
        let Ok(spec) = self.resolve(EngineKind::Simulated, 0) else {
            return false;
        };
        let default = Parameter::default_axis(&spec.outline().unwrap_or_default());
        let axis = spec.axis.unwrap_or(default);
        axis.name() == name || axis.name() == name.replace('-', "_")
    }

    /// Lays `over` over this description.
    pub fn overlaid(self, over: Description) -> Description {
        let Description {
            file,
            build,
            order,
            fit_range,
        } = over;
        // The same script is another node with --bin than with --source.
        let is_same_kind =
            file.node.bin.is_none() || self.build.source.is_some() == build.source.is_some();
        let is_same_program = self.file.node.keeps_program(&file.node) && is_same_kind;
        let kept = if is_same_program {
            self.build
        } else {
            Build::default()
        };
        Description {
            file: self.file.overlaid(file),
            build: kept.overlaid(build),
            order: [self.order, order].concat(),
            fit_range: fit_range.or(self.fit_range),
        }
    }

    /// Like [`SpecFile::resolve`], but the default axis is the first parameter that the user gave.
    ///
    /// # Errors
    /// As [`SpecFile::resolve`].
    pub fn resolve(&self, engine: EngineKind, seed: u64) -> anyhow::Result<SweepSpec> {
        let mut spec = self.file.clone().resolve(engine, seed)?;
        if spec.axis.is_none() {
            spec.axis = self.first_axis(&spec.outline()?);
        }
        Ok(spec)
    }

    /// Returns the first numeric parameter of the node that varies, if the runs alone would give another axis. They
    /// have their parameters in alphabetical order.
    fn first_axis(&self, runs: &[RunSpec]) -> Option<Parameter> {
        let (default, varying) = (Parameter::default_axis(runs), Parameter::varying(runs));
        let runs: Vec<&RunSpec> = runs.iter().collect();
        let mut given = self
            .order
            .iter()
            .filter_map(|name| Parameter::named(name).ok());
        let first = given.find(|parameter| {
            matches!(parameter, Parameter::User(_))
                && varying.contains(parameter)
                && parameter.is_numeric(&runs)
        })?;
        (default != Parameter::BatchTimeout && default != first).then_some(first)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STORED: &str = "seed = 9\n[node]\nbin = 'n'\nlabel = 'mine'\n[parameters]\nrate = 5\n\
                          [[limits]]\nmax_ms = 150\n[build]\ncommand = 'make n'";

    fn try_read(text: &str) -> anyhow::Result<Description> {
        Ok(Description::from_toml(text)?)
    }

    fn read(text: &str) -> Description {
        try_read(text).unwrap()
    }

    #[test]
    fn the_label_and_the_build_belong_to_their_program() {
        for (over, is_kept) in [
            ("", true),
            ("bin = 'n'", true),
            ("bin = './n'", true),
            ("bin = 'other'", false),
        ] {
            let both = read(STORED).overlaid(read(&format!("[node]\n{over}")));
            assert_eq!(
                (both.file.node.label.is_some(), both.build.command.is_some()),
                (is_kept, is_kept),
                "{over}"
            );
        }
    }

    #[test]
    fn a_build_command_reads_back_as_it_was() {
        let build = Build {
            command: Some("echo \"it's\" \\\n[node]".to_owned()),
            source: None,
        };
        let text = read(STORED).file.to_toml().unwrap() + &build.to_toml().unwrap();
        assert_eq!(read(&text).build, build);
        for (wrong, problem) in [
            ("build = 'make'", "a table [build]"),
            ("[build]\ncomand = ''", "line 2"),
        ] {
            let error = format!("{:#}", try_read(wrong).unwrap_err());
            assert!(error.contains(problem), "{error}");
        }
    }

    #[test]
    fn the_axis_is_the_first_numeric_parameter_that_varies() {
        let axis = |parameters: &str| {
            let text = format!(
                "[node]\nbin = 'n'\nargs = '{{a}} {{b}} {{c}}'\n[parameters]\n{parameters}"
            );
            let spec = read(&text).resolve(EngineKind::Embedded, 1).unwrap();
            let default = Parameter::default_axis(&spec.outline().unwrap());
            spec.axis.unwrap_or(default).name().to_owned()
        };
        assert_eq!(axis("c = [1, 2]\nb = [1, 2]\na = [1, 2]"), "c");
        assert_eq!(axis("c = 1\nb = [1, 2]\na = [1, 2]"), "b");
        assert_eq!(
            axis("rate = [1, 2]\nc = ['x', 'y']\nb = [1, 2]\na = [1, 2]"),
            "b"
        );
        assert_eq!(
            axis("c = [1, 2]\nb = 1\na = 1\nbatch_timeout = [1, 2]"),
            "batch_timeout"
        );
    }
}
