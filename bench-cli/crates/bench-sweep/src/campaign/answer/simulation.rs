//! The sweep in simulated time that precedes a search under Maelstrom. It is a whole sweep, in a subfolder.

use std::time::Duration;

use bench_runner::options::engine::EngineKind;
use bench_runner::runner::probe;

use super::manifest::Manifest;
use super::{attempts_so_far, batches, store};
use crate::analysis::SweepRuns;
use crate::analysis::plan::check::FRESH_RUNS;
use crate::analysis::plan::{Freedom, Proposal, Question, plan};
use crate::analysis::runs::{Design, Purpose};
use crate::campaign::sweep::{Existing, MeasuredJobs, Observer, Options, expected_duration};
use crate::engine::Engine;
use crate::spec::{Node, SweepSpec};

/// What to pass to [`run`](super::run) for the simulated part of a sweep.
pub struct Simulation {
    pub question: Question,
    pub options: Options,
}

impl Simulation {
    /// Returns `None` unless Maelstrom is about to search for the answer to `question`.
    pub fn before(question: &Question, options: &Options) -> anyhow::Result<Option<Simulation>> {
        let spec = SweepSpec {
            engine: EngineKind::Simulated,
            ..question.spec.clone()
        };
        let may_search = question.may_skip_runs() && spec.node != Node::Bundled;
        if question.spec.engine != EngineKind::Maelstrom
            || !may_search
            || spec.ensure_settings_exist().is_err()
        {
            return Ok(None);
        }
        let agenda = plan(question, &attempts_so_far(options))?;
        let mut batches = agenda.wave.iter().flat_map(|wave| &wave.batches);
        if agenda.is_answered
            || batches
                .next()
                .is_none_or(|first| first.purpose == Purpose::Partitions)
        {
            return Ok(None);
        }
        let of_simulation = Options {
            directory: options.directory.join(Design::SIMULATED_FOLDER),
            measured_jobs: MeasuredJobs::default(),
            ..options.clone()
        };
        let freedom = Freedom {
            skips_rest: true,
            ..question.freedom
        };
        let limits = question.limits.clone();
        let question = super::question(&spec, limits, freedom, &of_simulation)?;
        Ok(Some(Simulation {
            question,
            options: after_opening(&of_simulation),
        }))
    }

    /// Tries the node in the cluster of the sweep. The inner error says why it cannot run in simulated time.
    pub fn probe(&self) -> anyhow::Result<Result<(), String>> {
        let run = self.question.spec.first_run()?;
        self.options.kept_node.build(std::slice::from_ref(&run))?;
        let node = self.options.node_command(&run)?;
        Ok(probe::can_simulate().and_then(|()| probe::simulates_cluster(&node, &run.settings)))
    }
}

/// Makes the folder of `options` that of `question`, so that the simulated runs belong to a sweep however they end.
pub fn open(
    question: &Question,
    options: &Options,
    observer: &mut dyn Observer,
) -> anyhow::Result<()> {
    if batches::open(&question.spec, options, observer)?
        .sweep
        .stopped
    {
        return Ok(());
    }
    Manifest::update(&options.directory, |_| ())?;
    store_progress(question, options).map(drop)
}

/// Returns the options for the runs that follow [`open`], which has replaced what was to be replaced.
pub fn after_opening(options: &Options) -> Options {
    let existing = if options.existing == Existing::Replace {
        Existing::Resume
    } else {
        options.existing
    };
    Options {
        existing,
        ..options.clone()
    }
}

/// Stores the patches of the simulated part in the sweep's own folder, and returns all that the folder has.
pub fn store_progress(question: &Question, options: &Options) -> anyhow::Result<SweepRuns> {
    let mut attempts = attempts_so_far(&after_opening(options));
    store(
        question,
        &plan(question, &attempts)?,
        &mut attempts,
        options,
    )?;
    Ok(attempts)
}

/// Returns how many runs Maelstrom needs to confirm the simulated answers, and how long they take.
pub fn cost_of_check(
    question: &Question,
    attempts: &SweepRuns,
    options: &Options,
) -> anyhow::Result<(usize, Duration)> {
    let mut proposals = Proposal::all(attempts, &question.limits);
    proposals.retain(|proposal| proposal.is_open(attempts));
    let agenda = plan(question, attempts)?;
    let first_wave = agenda
        .wave
        .iter()
        .flat_map(|wave| wave.runs())
        .filter(|(_, run)| run.engine == EngineKind::Maelstrom);
    let count = first_wave
        .count()
        .max(FRESH_RUNS as usize * proposals.len() + usize::from(attempts.grid().is_empty()));
    let engine = Engine::new(EngineKind::Maelstrom, &options.programs)?;
    let runs = vec![question.spec.first_run()?; count];
    let each = expected_duration(&engine, &runs);
    let jobs = options.jobs_of(&engine, &question.spec.node);
    Ok((
        count,
        jobs.duration(count, options.interval(&engine, &runs, each))
            .max(each),
    ))
}
