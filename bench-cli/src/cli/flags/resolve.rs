//! Combines a command with the sweep in its folder, opens the node's source, and chooses the engine.

use bench_data::spec::defaults::{
    CodeChange, Inheritance, Kind, TypedCommand, includes_default_timeouts,
};
use bench_data::spec::description::Description;
use bench_data::spec::file::{DEFAULT_BATCH_TIMEOUTS, SpecFile};
use bench_data::spec::parameter::BATCH_TIMEOUT;
use bench_data::spec::{Parameter, SweepSpec};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::shell;
use bench_evidence::options::usage::ensure_one_timeout;
use bench_evidence::options::value_list::ValueList;
use bench_source::Source;
use bench_sweep::campaign::sweep::KeptNode;
use bench_test::flags::settings_args::SettingsArgs;
use bench_test::flags::shared::BuildArgs;

use super::description::{self, DescriptionArgs};
use super::engine::{self, EngineReason};
use super::resumed::Resumed;
use super::source::{self, Mode};

/// What a command asks for, before the defaults are filled in.
pub(crate) struct ResolvedFlags {
    pub description: Description,
    pub node: KeptNode,
    pub engine_reason: EngineReason,
    /// The build command of `--spec`, if the sweep is new and has no `--build`. A resumed sweep must keep the program
    /// that it began with.
    pub rebuild: BuildArgs,
    pub inheritance: Inheritance,
    /// Whether `--batch-timeout` or `--spec` lists the timeouts.
    names_timeouts: bool,
}

impl ResolvedFlags {
    /// Adds the current value of each constant in the source to its `--param` list, so that no patch is worse than the
    /// code that it changes. Also keeps the values of the `stored` sweep, because the user may have applied a patch
    /// since that sweep, which changes the values in the source.
    pub(crate) fn add_source_values(&mut self, stored: Option<&Description>) {
        let Description { file, build, .. } = &mut self.description;
        for (name, own) in build.constants() {
            let (Ok(parameter @ Parameter::User(_)), Some(list)) =
                (Parameter::named(name), file.parameters.get_mut(name))
            else {
                continue;
            };
            let earlier = stored.and_then(|stored| stored.file.parameters.get(name));
            for values in earlier.map(|list| list.0.as_str()).into_iter().chain([own]) {
                add_values(list, &parameter, values);
            }
        }
    }

    /// Adds the source's own batch timeout to the default ones, so that no patch is worse than the code that it changes.
    pub(crate) fn with_source_timeout(mut self) -> ResolvedFlags {
        let Some(source_ms) = self.node.source().and_then(Source::own_timeout_ms) else {
            return self;
        };
        let timeouts = self
            .description
            .file
            .parameters
            .entry(BATCH_TIMEOUT.to_owned())
            .or_insert_with(|| ValueList(DEFAULT_BATCH_TIMEOUTS.to_owned()));

        if !self.names_timeouts && includes_default_timeouts(timeouts) {
            // Whole microseconds, since 0.07 s is not exactly 70 ms.
            let source_ms = (source_ms * 1e3).round() / 1e3;
            add_values(timeouts, &Parameter::BatchTimeout, &source_ms.to_string());
        }
        self
    }
}

/// Appends those of `values` that `list` lacks.
fn add_values(list: &mut ValueList, parameter: &Parameter, values: &str) {
    for choice in parameter.read(values).unwrap_or_default() {
        let listed = parameter.read(&list.0);
        if listed.is_ok_and(|listed| !listed.contains(&choice)) {
            list.0 = format!("{},{}", list.0, choice.text);
        }
    }
}

/// A command, and the sweep that it finds in its folder.
pub(crate) struct Resolver<'a> {
    pub flags: &'a DescriptionArgs,
    pub settings: &'a SettingsArgs,
    pub build: &'a BuildArgs,
    pub resumed: &'a Resumed,
    pub mode: Mode,
    /// Whether the command has yet to run its `--build` in the user's folder.
    pub builds_in_place: bool,
}

impl Resolver<'_> {
    pub fn resolve(&self, command: &TypedCommand) -> anyhow::Result<ResolvedFlags> {
        let Resolver { flags, resumed, .. } = *self;
        if let Some(folder) = resumed.folder() {
            flags.engine.recall(folder)?;
        }
        let given = source::Given {
            is_resumed: resumed.defaults.is_some(),
            history: resumed.history.as_ref(),
            measured: if command.changes_challenge {
                None
            } else {
                resumed.measured_source()
            },
            ..flags.about_source(self.build)
        };

        // What is kept depends on whether the code has changed. Finding that code needs the stored flags that say how the
        // node is built and started, which an edit does not affect.
        let (if_unchanged, inheritance) = resumed.complete(command, &CodeChange::default())?;
        let unannounced = self.build_in_place(&if_unchanged, inheritance)?;
        let mut source = source::read(&if_unchanged, &given, self.mode)?;
        let change = resumed.compare_code(source.as_mut())?;

        let (mut description, inheritance) = resumed.complete(command, &change)?;
        self.announce(
            inheritance.of_kinds(unannounced),
            &description,
            source.as_ref(),
        );
        let mut node = source::prepare(&mut description, source, &given, self.mode)?;
        node.fit_range_to_store = Some(description.fit_range);
        node.typed_date = flags.start_date;
        let engine_reason = self.choose_engine(&mut description, command, &inheritance)?;

        Ok(ResolvedFlags {
            description,
            node,
            engine_reason,
            rebuild: self.rebuild(&command.description),
            inheritance,
            names_timeouts: command
                .description
                .file
                .parameters
                .contains_key(BATCH_TIMEOUT),
        })
    }

    /// Runs the command's `--build`, after announcing the flags that do not depend on the program that it makes. Returns
    /// the kinds of flags that remain to be announced.
    fn build_in_place(
        &self,
        description: &Description,
        inheritance: Inheritance,
    ) -> anyhow::Result<&'static [Kind]> {
        let build = self.flags.in_place_build_args(self.build);
        if !self.builds_in_place || build.command.is_none() {
            return Ok(&[Kind::Measurement, Kind::Launch, Kind::Code]);
        }

        self.announce(
            inheritance.of_kinds(&[Kind::Measurement, Kind::Launch]),
            description,
            None,
        );
        description::build(&build, self.mode.is_dry_run, self.mode.is_quiet)?;
        Ok(&[Kind::Code])
    }

    /// Prints the `inheritance`, without the values that a new sweep of this node would get on this machine.
    fn announce(
        &self,
        mut inheritance: Inheritance,
        description: &Description,
        source: Option<&Source>,
    ) {
        let file = &description.file;
        if let Some(source) = source {
            inheritance.omit_default("--label", source.name());
        }

        if inheritance.has_taken("--engine") {
            match self.flags.engine.recalled() {
                Some(path) if file.engine == Some(EngineKind::Maelstrom) => {
                    inheritance.omit_default("--engine", EngineKind::Maelstrom.name());
                    let words = vec!["--maelstrom".to_owned(), shell::path_argument(path)];
                    inheritance.take(Kind::Measurement, words);
                }
                _ => {
                    if let Some(default) = engine::default(|engine| spec_on_engine(file, engine)) {
                        inheritance.omit_default("--engine", default.name());
                    }
                }
            }
        }

        self.resumed.announce(inheritance);
    }

    fn choose_engine(
        &self,
        description: &mut Description,
        command: &TypedCommand,
        inheritance: &Inheritance,
    ) -> anyhow::Result<EngineReason> {
        let file = &description.file;
        let stored = match self.resumed.engine {
            _ if inheritance.has_dropped("--engine") => None,
            None => self
                .resumed
                .description()
                .and_then(|stored| stored.file.engine),
            of_runs => of_runs,
        };

        let on_engine = |engine| spec_on_engine(file, engine);
        let (engine, reason) =
            self.flags
                .engine
                .choose_for_folder(command.engine, stored, on_engine)?;
        if let Some(spec) = spec_on_engine(file, engine) {
            ensure_timeouts_reach_node(&spec)?;
            self.flags.warn_of_ignored_flags(&spec, self.settings);
        }

        description.file.engine = Some(engine);
        Ok(reason)
    }

    /// See [`ResolvedFlags::rebuild`].
    fn rebuild(&self, typed: &Description) -> BuildArgs {
        let is_rebuilt = self.build.command.is_none()
            && self.resumed.defaults.is_none()
            && typed.build.source.is_none();
        let command = if is_rebuilt {
            typed.build.command().map(str::to_owned)
        } else {
            None
        };
        BuildArgs { command }
    }
}

/// Resolves `file` as if it named `engine`. Returns `None` if the result is not a valid sweep.
fn spec_on_engine(file: &SpecFile, engine: EngineKind) -> Option<SweepSpec> {
    let file = SpecFile {
        engine: Some(engine),
        ..file.clone()
    };
    file.resolve(engine, 0).ok()
}

/// Fails if `--node-env` replaces the variable that alone would bring the node its batch timeouts.
fn ensure_timeouts_reach_node(spec: &SweepSpec) -> anyhow::Result<()> {
    if !spec.mentions(BATCH_TIMEOUT) {
        for run in spec.outline().into_iter().flatten() {
            ensure_one_timeout(&run.environment())?;
        }
    }
    Ok(())
}
