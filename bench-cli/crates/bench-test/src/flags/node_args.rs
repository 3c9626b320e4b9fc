//! The flags of `test` and `soak` that say how to start the node. They are a sweep's, with one value each.

use std::path::Path;
use std::time::Duration;

use anyhow::{bail, ensure};
use bench_evidence::options::durations::DefaultUnit;
use bench_evidence::options::list::{self, Choice};
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::secrets;
use bench_evidence::options::setting_table::SettingDef;
use bench_evidence::options::source_flags::Recipe;
use bench_evidence::options::template::{self, BATCH_TIMEOUT};
use bench_evidence::options::usage::{BATCH_TIMEOUT_VARIABLE, UsageError, ensure_one_timeout};
use bench_harness::settings::Settings;
use bench_source::{
    BuildProfile, Effort, Found, Source, TimeoutRole, TrialSettings, Trust, Vary, WantedNode,
};
use clap::{ArgGroup, Args};

use super::shared::{BatcherArgs, BuildArgs, LaunchArgs, SourceArgs, variable};

#[derive(Clone, Debug, Args)]
#[command(mut_arg("node_args", |flag| flag.requires("program")), mut_arg("node_env", |flag| flag.requires("program")))]
#[command(group(ArgGroup::new("program").args(["bin", "source"]).multiple(true)))]
#[command(mut_arg("vary", |flag| flag.requires("source")))]
pub(crate) struct NodeArgs {
    #[command(flatten)]
    pub(super) source: SourceArgs,
    #[command(flatten)]
    launch: LaunchArgs,
    #[command(flatten)]
    batcher: BatcherArgs,
    /// The node's batch timeout, such as 200 or 0.5s
    ///
    /// As in a sweep, the node finds it in BATCH_TIMEOUT_MS and in placeholders. A number is in milliseconds.
    #[arg(long, value_name = "TIME", requires = "program")]
    batch_timeout: Option<String>,
    /// Another parameter for placeholders, such as fanout=3; repeatable
    #[arg(long, value_name = "NAME=VALUE", value_parser = variable, requires = "program", hide_short_help = true)]
    param: Vec<(String, String)>,
}

impl NodeArgs {
    /// Returns the node's command. `trailing` are the arguments after `--`, which come last.
    ///
    /// Braces are plain text unless a parameter is given, so that a node's arguments can be JSON.
    pub(crate) fn command(&self, bin: &Path, trailing: &[String]) -> anyhow::Result<NodeCommand> {
        let LaunchArgs {
            node_args,
            node_env,
        } = &self.launch;
        let BatcherArgs { batcher } = self.batcher;
        let words = node_args
            .as_deref()
            .and_then(shlex::split)
            .unwrap_or_default();
        let args = words.into_iter().chain(trailing.iter().cloned()).collect();
        let mut node = NodeCommand {
            bin: bin.to_owned(),
            args,
            env: node_env.clone(),
            ..NodeCommand::default()
        };
        secrets::load_inherited(&node.env)?;

        let bindings = self.bindings()?;
        let timeout = bindings.iter().find(|(name, ..)| *name == BATCH_TIMEOUT);
        let timeout = timeout.and_then(|(_, value, _)| value.as_duration());
        ensure!(
            !batcher || timeout.is_some(),
            "--batcher needs a timeout, such as --batch-timeout 200"
        );
        if bindings.is_empty() {
            return Ok(node);
        }
        let mut words: Vec<_> = node
            .args
            .iter_mut()
            .chain(node.env.iter_mut().map(|(_, value)| value))
            .collect();
        for (name, ..) in bindings.iter().filter(|(name, ..)| *name != BATCH_TIMEOUT) {
            ensure!(
                words.iter().any(|word| template::uses(word, name)) || self.source.source.is_some(),
                "nothing uses the parameter {name}: write {{{name}}} in --node-args or --node-env where the node should find it"
            );
        }
        let has_placeholder = words.iter().any(|word| template::uses(word, BATCH_TIMEOUT));
        for word in &mut words {
            **word = template::fill(word, &bindings)?;
        }
        match timeout {
            Some(timeout) if batcher => {
                node.batcher = Some(Duration::from_millis(timeout.as_millis() as u64))
            }
            Some(timeout) => node.env.insert(
                0,
                (
                    BATCH_TIMEOUT_VARIABLE.to_owned(),
                    timeout.as_millis().to_string(),
                ),
            ),
            None => {}
        }
        if timeout.is_some() && !batcher && !has_placeholder && self.source.source.is_none() {
            ensure_one_timeout(&node.env)?;
        }
        Ok(node)
    }

    /// Builds the node of `--source`, if that is given, and makes `node` start it. Its `bin` is that of `--bin`, or empty.
    pub(super) fn build_source(
        &self,
        node: &mut NodeCommand,
        build: &BuildArgs,
        (settings, purpose): (&Settings, WantedNode<'_>),
        trailing: &[String],
        is_quiet: bool,
    ) -> anyhow::Result<()> {
        let Some(path) = &self.source.source else {
            return Ok(());
        };
        let bin = Some(node.bin.clone()).filter(|bin| !bin.as_os_str().is_empty());
        let recipe = Recipe {
            path,
            command: build.command.as_deref(),
            bin: bin.as_deref(),
        };
        let bindings = self.bindings()?;
        let values: Vec<_> = bindings
            .iter()
            .map(|(name, value, _)| ((*name).to_owned(), value.clone()))
            .collect();
        let is_given = |parameter: &str| values.iter().any(|(name, _)| name == parameter);
        if let Some(vary) = self
            .source
            .vary
            .iter()
            .find(|vary| !is_given(&vary.parameter))
        {
            bail!(UsageError::new(vary.without_values()));
        }
        let mut source = Source::open(
            recipe,
            purpose,
            BuildProfile::Debug,
            Trust::Trusted,
            is_quiet,
        )?;
        source.select(&self.source.vary, &[])?;
        let LaunchArgs {
            node_args,
            node_env,
        } = &self.launch;
        let BatcherArgs { batcher } = self.batcher;
        let texts = || {
            node_args
                .iter()
                .chain(trailing)
                .chain(node_env.iter().map(|(_, value)| value))
        };
        let mut unused: Vec<&str> = bindings.iter().map(|(name, ..)| *name).collect();
        unused
            .retain(|name| !source.varies(name) && !texts().any(|text| template::uses(text, name)));
        unused
            .iter()
            .filter(|name| **name != BATCH_TIMEOUT)
            .try_for_each(|name| source.vary_namesake(name))?;
        let mut found = Found::default();
        if unused.contains(&BATCH_TIMEOUT) && !batcher {
            let conditions = TrialSettings {
                settings,
                node,
                values: &values,
            };
            found = source.find_timeout(&conditions, Effort::Experiment, &|_| ())?;
            ensure!(found.timer != TimeoutRole::None, found.refusal());
            if !source.varies(BATCH_TIMEOUT) {
                ensure_one_timeout(&node.env)?;
            }
        }
        source.announce(&found);
        source.build(std::slice::from_ref(&values))?;
        node.bin = source.program(&values)?;
        let recipe = Recipe {
            path: source.chosen().unwrap_or(path),
            ..recipe
        };
        node.source = Some(Vary::flags(recipe, &source.varied()).fill(&bindings)?);
        Ok(())
    }

    /// Returns whether braces in the node's arguments are placeholders.
    pub(super) fn has_parameters(&self) -> bool {
        self.bindings().is_ok_and(|bindings| !bindings.is_empty())
    }

    /// Returns the same flags with another `--source`.
    pub(super) fn with_source(&self, path: &Path) -> NodeArgs {
        let mut flags = self.clone();
        flags.source.source = Some(path.to_owned());
        flags
    }

    /// Returns the last value of each parameter.
    fn bindings(&self) -> anyhow::Result<Vec<template::Binding<'_>>> {
        let mut bindings: Vec<template::Binding<'_>> = Vec::new();
        let given = self.param.iter().map(|(name, list)| (name.trim(), list));
        for (name, list) in given.chain(self.batch_timeout.iter().map(|list| (BATCH_TIMEOUT, list)))
        {
            bindings.retain(|(other, ..)| *other != name);
            if let Some(Choice { value, text }) = single_value(name, list)? {
                bindings.push((name, value, text));
            }
        }
        Ok(bindings)
    }
}

/// Parses the value of the parameter `name`. Returns `None` for `--batch-timeout none`.
fn single_value(name: &str, list: &str) -> anyhow::Result<Option<Choice>> {
    if let Some(setting) = SettingDef::named(name) {
        bail!(
            "{name} is a setting of the run; write --{} {list}",
            setting.flag()
        );
    }
    let (flag, unit) = match name {
        BATCH_TIMEOUT if list.eq_ignore_ascii_case("none") => return Ok(None),
        BATCH_TIMEOUT => (
            "--batch-timeout ".to_owned(),
            Some(DefaultUnit::Milliseconds),
        ),
        _ => (format!("--param {name}="), None),
    };
    let choices = list::choices(list, unit)
        .map_err(|error| error.context(format!("invalid {flag}{list}")))?;
    let [choice] = &choices[..] else {
        bail!(
            "only a sweep takes lists such as {flag}{list}; give one value, such as {flag}{}",
            choices[0].text
        )
    };
    ensure!(
        unit.is_none()
            || choice
                .value
                .as_duration()
                .is_some_and(|time| time.subsec_nanos() % 1_000_000 == 0),
        "invalid {flag}{list}; a batch timeout is a whole number of milliseconds"
    );
    Ok(Some(choice.clone()))
}
