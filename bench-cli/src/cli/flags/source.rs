//! `--source` in the commands that describe a sweep.

use std::path::{Path, PathBuf};

use anyhow::{bail, ensure};
use bench_analysis::plan::varies_only_timeout;
use bench_data::spec::clock_dates::ClockDates;
use bench_data::spec::description::{Build, Description, OtherTimer};
use bench_data::spec::file::{DEFAULT_BATCH_TIMEOUTS, SpecFile};
use bench_data::spec::parameter::{BATCH_TIMEOUT, NO_BATCH_TIMEOUT};
use bench_data::spec::{Parameter, SweepSpec};
use bench_evidence::errln;
use bench_evidence::options::command_line::Reader;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::usage::UsageError;
use bench_evidence::options::value_list::ValueList;
use bench_harness::settings::WorkloadKind;
use bench_runner::signals;
use bench_source::{
    BuildProfile, Effort, Found, RepeatedCrash, Repository, Source, TimeoutRole, TimerVariable,
    TrialSettings, Trust, Vary, WantedNode,
};
use bench_sweep::campaign::sweep::KeptNode;
use bench_sweep::store::versions::VersionHistory;

use super::limits::LimitArgs;
use super::taken_names;
use crate::cli::output::{invocation, provisional};

/// How a command prepares its node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Mode {
    pub is_quiet: bool,
    /// Nothing of the user's is executed.
    pub is_dry_run: bool,
    /// Whether a node that crashes in its first short run is measured as it is, so that the crash becomes the result.
    pub measures_crash: bool,
    /// Whether the batch timeout is looked for even if `--param` varies another constant.
    pub wants_timeout: bool,
}

/// What the command line says about the source, beyond the description.
pub(crate) struct Given<'a> {
    pub vary: &'a [Vary],
    /// The lists of `--param`.
    pub parameters: &'a [(String, ValueList)],
    /// The sweep measures the program of the last one.
    pub challenges: Vec<String>,
    pub has_command: bool,
    pub is_resumed: bool,
    /// Whether `--batch-timeout` is on the command line.
    pub has_timeouts: bool,
    /// The file of `--spec`.
    pub spec: Option<&'a Path>,
    /// Present if an edit of the node starts a new version of the sweep.
    pub history: Option<&'a VersionHistory>,
    /// The `--source` of the resumed sweep, and the code that it has measured. The sweep keeps that program.
    pub measured: Option<(&'a Path, Vec<PathBuf>)>,
}

/// Reads the node's source, if it has one. This builds nothing.
pub(crate) fn read(
    description: &Description,
    given: &Given<'_>,
    mode: Mode,
) -> anyhow::Result<Option<Source>> {
    let Description { file, build, .. } = description;
    let path = file.node.bin.clone().unwrap_or_default();
    let Some(recipe) = build.recipe(&path) else {
        ensure!(
            given.vary.is_empty(),
            UsageError::new("--vary names a constant in the node's source; add --source FOLDER")
        );
        return Ok(None);
    };
    // The first build shows it otherwise. A stored command may be someone else's, so --quiet does not hide it.
    if let Some(command) = recipe.command
        && (mode.is_dry_run || mode.is_quiet && !given.has_command)
    {
        errln!("build command: {command}");
    }
    let purpose = WantedNode {
        challenge: given
            .challenges
            .last()
            .map(String::as_str)
            .or_else(|| file.limits.last()?.challenge),
        workload: file
            .parameters
            .get("workload")
            .map_or(Some(WorkloadKind::default()), |list| list.0.parse().ok()),
        measured: given.measured.as_ref().map_or(&[], |(_, code)| code),
    };
    // The runs that find the batch timeout catch signals, after which this could not be told.
    signals::is_hup_ignored();
    let mut source = Source::open(
        recipe,
        purpose,
        BuildProfile::Release,
        Trust::Trusted,
        mode.is_quiet,
    )?;
    if recipe.bin.is_none() {
        ensure_one_program(&path, "--challenge", &given.challenges, purpose)?;
        if given.challenges.is_empty() && !given.is_resumed {
            let limited = file
                .limits
                .iter()
                .filter_map(|limits| Some(limits.challenge?.to_owned()));
            ensure_one_program(&path, "--limit", &Vec::from_iter(limited), purpose)?;
        }
    }
    source.set_description(given.spec);
    Ok(Some(source))
}

/// Finds the constants to vary in the `source` that [`read`] has returned, and completes `description` with them.
pub(crate) fn prepare(
    description: &mut Description,
    source: Option<Source>,
    given: &Given<'_>,
    mode: Mode,
) -> anyhow::Result<KeptNode> {
    let Description { file, build, .. } = description;
    file.node.source = None;
    taken_names::check(file, given.parameters, given.vary, source.as_ref())?;
    let mut lacked_timeout = restore_timeouts(file, build, given);

    let has_stored_path =
        given.measured.as_ref().map(|(path, _)| *path) == file.node.bin.as_deref();
    if let Some(chosen) = source.as_ref().and_then(Source::chosen)
        && !has_stored_path
    {
        file.node.bin = Some(chosen.to_owned());
    }
    let path = file.node.bin.clone().unwrap_or_default();
    let (Some(mut source), Some(recipe), Some(table)) =
        (source, build.recipe(&path), &build.source)
    else {
        return Ok(KeptNode::new(build.clone(), None).with_dates(file.dates));
    };

    let mut is_resumed = given.is_resumed;
    let mut anchors = table.vary.clone();
    let mut other_timers = table.other_timers.clone();
    if let Some(history) = given.history {
        // New code may have gained or lost a timer, so nothing that was found out about other code holds.
        let findings = history.findings_on(&mut source);
        is_resumed = findings.is_some();
        let findings = findings.unwrap_or_default();
        lacked_timeout = findings.batcher_timeouts.is_some();
        anchors = findings.vary;
        other_timers = findings.other_timers;
        // A constant of `--param` stays as long as the code has it, even if its name differs from the parameter's.
        for anchor in &table.vary {
            let is_known = anchors
                .iter()
                .any(|known| known.parameter == anchor.parameter);
            if anchor.parameter != BATCH_TIMEOUT && !is_known && source.has_anchor(anchor) {
                anchors.push(anchor.clone());
            }
        }
        // That version may have varied further constants.
        anchors.retain(|anchor| {
            anchor.parameter == BATCH_TIMEOUT || file.parameters.contains_key(&anchor.parameter)
        });
    }
    source.select(given.vary, &anchors)?;
    match_parameters(&mut source, file)?;

    // Simulated time has every setting.
    let mut provisional = SpecFile {
        engine: Some(EngineKind::Simulated),
        ..file.clone()
    };
    provisional.node.source = Some(Vary::flags(recipe, &source.varied()));
    let adds_timeout = mode.wants_timeout
        && !provisional.has_default_timeouts()
        && !file.parameters.contains_key(BATCH_TIMEOUT);
    if adds_timeout {
        list_default_timeouts(&mut provisional);
    }

    let spec = provisional
        .resolve(EngineKind::Simulated, 0)
        .map_err(|error| UsageError::caused_by(&error))?;
    let run = spec.first_run()?;
    let mut found = Found::default();
    if run.batch_timeout.is_some() && !spec.mentions(BATCH_TIMEOUT) {
        let is_decided = is_resumed && source.mentions_variable();
        let effort = if mode.is_dry_run || is_decided {
            Effort::ReadOnly
        } else {
            Effort::Experiment
        };
        if is_resumed && lacked_timeout {
            found.timer = TimeoutRole::None;
        } else {
            found = find_timeout(&mut source, &spec, &path, file.dates, effort, mode)?;
            if found.timer == TimeoutRole::None {
                for variable in source.timer_variables() {
                    found.notes.push(offer_variable(&variable, &spec));
                }
            }
        }
    }
    if run.batch_timeout.is_none() && !file.parameters.contains_key(BATCH_TIMEOUT) {
        found.notes.extend(source.fixed_timeout_note());
    }
    // The timeout is then passed in the environment, which the description does not show.
    if adds_timeout && found.timer == TimeoutRole::Batch && !source.varies(BATCH_TIMEOUT) {
        list_default_timeouts(file);
    }
    source.announce(&found);
    file.node.source = Some(Vary::flags(recipe, &source.varied()));
    file.node
        .label
        .get_or_insert_with(|| source.name().to_owned());
    if let Some(table) = &mut build.source {
        table.vary = source.anchors(&run.values());
        if !found.other_timers.is_empty() || !given.vary.is_empty() {
            let found = found.other_timers.into_iter();
            other_timers = found
                .map(|(place, code)| OtherTimer { place, code })
                .collect();
        }
        table.other_timers = other_timers;
        if found.timer == TimeoutRole::None && !adds_timeout {
            let listed = file.parameters.insert(
                BATCH_TIMEOUT.to_owned(),
                ValueList(NO_BATCH_TIMEOUT.to_owned()),
            );
            table.batcher_timeouts = listed.or(Some(ValueList(DEFAULT_BATCH_TIMEOUTS.to_owned())));
        }
    }
    Ok(KeptNode::new(build.clone(), Some(source)).with_dates(file.dates))
}

/// Offers the command that sweeps an environment variable of the node.
fn offer_variable(TimerVariable { name, placeholder }: &TimerVariable, spec: &SweepSpec) -> String {
    // A typed `--node-env` replaces all stored variables, so the command lists the others too.
    let mut flags = Vec::new();
    for variable in &spec.env {
        if variable.name() != name {
            flags.extend(["--node-env".to_owned(), variable.to_string()]);
        }
    }
    flags.extend(["--node-env".to_owned(), format!("{name}={placeholder}")]);

    let command = invocation::typed()
        .without(&["--node-env"])
        .with_flags(flags);
    format!(
        "Your code reads the environment variable {name}. If that is the batch timeout, run:\n  {}",
        command.render(Reader::User)
    )
}

fn list_default_timeouts(file: &mut SpecFile) {
    file.parameters.insert(
        BATCH_TIMEOUT.to_owned(),
        ValueList(DEFAULT_BATCH_TIMEOUTS.to_owned()),
    );
}

/// Fails if `folder` has different programs for the `challenges` that `flag` names, since one sweep measures only one.
fn ensure_one_program(
    folder: &Path,
    flag: &str,
    challenges: &[String],
    purpose: WantedNode<'_>,
) -> anyhow::Result<()> {
    let Some(repository) = (challenges.len() > 1)
        .then(|| Repository::open(folder, Trust::Trusted))
        .flatten()
    else {
        return Ok(());
    };
    let mut programs = Vec::new();
    for challenge in challenges {
        if let [program] = &repository.programs_for(WantedNode {
            challenge: Some(challenge),
            ..purpose
        })[..]
        {
            programs.push((challenge, program.clone()));
        }
    }
    if programs
        .iter()
        .all(|(_, program)| *program == programs[0].1)
    {
        return Ok(());
    }

    let mut message = format!(
        "{} has a program for each challenge, and a sweep measures only one. Sweep each:",
        folder.display()
    );
    for (challenge, program) in programs {
        let command = invocation::typed()
            .without(&["--source", flag])
            .without(&invocation::FOLDER_FLAGS)
            .with_path("--source", &program)
            .with(flag, challenge);
        message = format!(
            "{message}
  {}",
            command.render(Reader::User)
        );
    }
    bail!(UsageError::new(message))
}

/// Undoes what an earlier sweep did on finding no batch timeout, since the node may have one by now, or a batcher.
/// Returns whether that was so.
fn restore_timeouts(file: &mut SpecFile, build: &mut Build, given: &Given<'_>) -> bool {
    let stored = build
        .source
        .as_mut()
        .and_then(|table| table.batcher_timeouts.take());
    let is_none = file
        .parameters
        .get(BATCH_TIMEOUT)
        .is_some_and(|list| list.0 == NO_BATCH_TIMEOUT);
    if is_none && !given.has_timeouts && (stored.is_some() || file.node.has_batcher) {
        file.parameters.remove(BATCH_TIMEOUT);
        file.parameters.extend(
            stored
                .clone()
                .map(|timeouts| (BATCH_TIMEOUT.to_owned(), timeouts)),
        );
    }
    stored.is_some()
}

fn find_timeout(
    source: &mut Source,
    spec: &SweepSpec,
    path: &Path,
    dates: Option<ClockDates>,
    effort: Effort,
    mode: Mode,
) -> anyhow::Result<Found> {
    let run = spec.first_run()?;
    let node = NodeCommand {
        bin: path.to_owned(),
        args: run.args.clone(),
        env: run.env.clone(),
        batcher: run.batcher,
        start_date: dates.map(|dates| dates.current),
        ..NodeCommand::default()
    };

    // A trial has no faults, and only the first value of each parameter.
    let is_typical = varies_only_timeout(spec) && run.settings.nemesis.faults.is_empty();
    let limits = LimitArgs::default().for_spec(spec)?;

    let conditions = TrialSettings {
        settings: &run.settings,
        node: &node,
        values: &run.values(),
    };
    let found = source.find_timeout(&conditions, effort, &|estimate| {
        if is_typical && !mode.is_quiet {
            provisional::announce(estimate, &limits);
        }
    });
    match found {
        Err(error) if mode.measures_crash && error.is::<RepeatedCrash>() => Ok(Found {
            timer: TimeoutRole::None,
            notes: vec!["Your code crashes in short runs, so it is measured as it is.".to_owned()],
            ..Found::default()
        }),
        found => found,
    }
}

/// Checks that each varied constant has values, and finds a constant for each `--param` that nothing else uses.
fn match_parameters(
    source: &mut Source,
    SpecFile {
        parameters, node, ..
    }: &SpecFile,
) -> anyhow::Result<()> {
    if let Some(vary) = source
        .varied()
        .iter()
        .find(|vary| vary.parameter != BATCH_TIMEOUT && !parameters.contains_key(&vary.parameter))
    {
        bail!(UsageError::new(vary.without_values()));
    }
    for name in parameters
        .keys()
        .filter(|name| matches!(Parameter::named(name), Ok(Parameter::User(_))))
    {
        if !node.uses(name) && !source.varies(name) {
            source.vary_namesake(name)?;
        }
    }
    Ok(())
}
