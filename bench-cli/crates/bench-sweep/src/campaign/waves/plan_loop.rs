//! The loop of `sweep` and `tune`: plan a wave, execute it, and store what it has shown.

use std::time::Instant;

use bench_analysis::Proof;
use bench_analysis::SweepRuns;
use bench_analysis::plan::{NextSteps, SweepRequest, Wave, plan};
use bench_analysis::runs::Purpose;
use bench_data::spec::RunSpec;

use super::batches::SweepWave;
use super::{LastWave, Narrator, attempts_so_far, runs_with, store};
use crate::campaign::sweep::wave_folders::Preflight;
use crate::campaign::sweep::{EarlyStop, End, Ended, Event, Existing, Options, SweepResult};
use crate::store::Snapshot;
use crate::supervise::stop::Stop;

/// The search skips at most this many timeouts at which the node fails to build. More suggest a broken build.
const MAX_UNBUILDABLE: usize = 12;

/// Chooses the waves of a command, and stores what they have shown.
pub(crate) trait Planning {
    fn request(&self) -> &SweepRequest;

    fn plan(&mut self, proof: Proof<'_>) -> anyhow::Result<NextSteps>;

    fn store(
        &self,
        stored: Snapshot,
        next_steps: &NextSteps,
        attempts: &mut SweepRuns,
        has_skipped_timeouts: bool,
        options: &Options,
    ) -> anyhow::Result<Snapshot>;

    /// Removes what `--force` has left of the earlier folder. The first wave has opened the new one by now.
    fn remove_replaced(&mut self) -> anyhow::Result<()> {
        Ok(())
    }
}

impl Planning for &SweepRequest {
    fn request(&self) -> &SweepRequest {
        self
    }

    fn plan(&mut self, proof: Proof<'_>) -> anyhow::Result<NextSteps> {
        plan(self, proof)
    }

    fn store(
        &self,
        stored: Snapshot,
        next_steps: &NextSteps,
        attempts: &mut SweepRuns,
        has_skipped_timeouts: bool,
        options: &Options,
    ) -> anyhow::Result<Snapshot> {
        store(
            stored,
            self,
            next_steps,
            attempts,
            has_skipped_timeouts,
            options,
        )
    }
}

pub(super) fn run(
    stored: Snapshot,
    mut request: &SweepRequest,
    options: &Options,
    narrator: &mut dyn Narrator,
) -> anyhow::Result<(LastWave, Snapshot)> {
    run_with(stored, &mut request, options, narrator)
}

pub(crate) fn run_with(
    stored: Snapshot,
    planning: &mut dyn Planning,
    options: &Options,
    narrator: &mut dyn Narrator,
) -> anyhow::Result<(LastWave, Snapshot)> {
    let mut unbuildable_ms = Vec::new();
    let (mut ended, mut stored) =
        run_first(stored, planning, options, &mut unbuildable_ms, narrator)?;
    if !has_no_folder(&ended) {
        planning.remove_replaced()?;
    }

    let options = &Options {
        existing: Existing::Resume,
        ..options.clone()
    };
    let mut progress_before = None;
    loop {
        if has_no_folder(&ended) {
            let next_steps = planning.plan(Proof::new(&attempts_so_far(&stored, options)))?;
            return Ok((LastWave { ended, next_steps }, stored));
        }

        let mut attempts = runs_with(&ended.sweep, &stored);
        if !ended.sweep.stopped
            && let Some(stop) = EarlyStop::at_mismatch(&attempts, options)
        {
            ended.end = End::StoppedEarly(stop);
        }
        update_ignored(&mut attempts, &ended);
        let proof = Proof::new(&attempts).with_unbuildable(&unbuildable_ms);
        proof.log_blames();
        let mut next_steps = planning.plan(proof)?;

        // Otherwise the runs of the grid show whether the timeout has an effect.
        let ends_without_grid =
            planning.request().planning.answer_only && next_steps.wave.is_none();
        if ends_without_grid
            && matches!(ended.end, End::Finished)
            && let Some(stop) =
                EarlyStop::after_search(&ended.sweep.spec, &attempts, options, narrator)?
        {
            ended.end = End::StoppedEarly(stop);
            update_ignored(&mut attempts, &ended);
            next_steps = planning.plan(Proof::new(&attempts).with_unbuildable(&unbuildable_ms))?;
        }
        stored = planning.store(
            stored,
            &next_steps,
            &mut attempts,
            !unbuildable_ms.is_empty(),
            options,
        )?;

        // A resumed race passes through its stored rounds without a new attempt, but never asks for the same runs twice.
        let planned = next_steps.wave.iter().flat_map(Wave::runs);
        let planned: Vec<RunSpec> = planned.map(|(_, run)| run.clone()).collect();
        let progress = Some((attempts.attempts().len() + unbuildable_ms.len(), planned));
        let is_stuck = progress == progress_before;
        progress_before = progress;
        if !matches!(ended.end, End::Finished) || is_stuck {
            return Ok((LastWave { ended, next_steps }, stored));
        }

        narrator.planned(&next_steps, Some(&attempts))?;
        let Some(wave) = &next_steps.wave else {
            return Ok((LastWave { ended, next_steps }, stored));
        };

        let options = &within_budget(options, &next_steps);
        let next = SweepWave::new(wave, planning.request(), options);
        match next.execute(stored, Preflight::Skip, narrator) {
            // This wave was stopped before it returned any rows. Keep those of the earlier waves for the report.
            Ok((stopped, unchanged)) if has_no_folder(&stopped) => {
                stored = unchanged;
                ended = Ended {
                    sweep: SweepResult {
                        stopped: true,
                        ..ended.sweep
                    },
                    end: stopped.end,
                };
            }
            Ok(finished) => (ended, stored) = finished,
            Err(error) => {
                skip_unbuildable(error, wave, options, &mut unbuildable_ms, narrator)?;
                stored = Snapshot::read(&options.directory)?;
            }
        }
    }
}

/// Returns whether the user has stopped a wave while its nodes were being built, so that nothing can be stored.
fn has_no_folder(ended: &Ended) -> bool {
    ended.sweep.stopped && ended.sweep.records.is_empty()
}

fn within_budget(options: &Options, next_steps: &NextSteps) -> Options {
    let latest_start = next_steps.starts_within.map(|time| Instant::now() + time);
    Options {
        latest_start: latest_start.or(options.latest_start),
        ..options.clone()
    }
}

/// Records that the node ignores a parameter, so that the next command knows. Clears an earlier finding of this kind
/// if the grid has grown and the finding no longer applies.
fn update_ignored(attempts: &mut SweepRuns, ended: &Ended) {
    match &ended.end {
        End::StoppedEarly(EarlyStop::Ignored(ignored)) => {
            attempts.notes_mut().ignored = Some(ignored.finding(&ended.sweep.spec));
        }
        End::Finished if attempts.stopping_parameter().is_none() => {
            attempts.notes_mut().ignored = None
        }
        _ => {}
    }
}

/// Executes the first wave, which also opens the folder and repeats the runs that have no result.
fn run_first(
    mut stored: Snapshot,
    planning: &mut dyn Planning,
    options: &Options,
    unbuildable_ms: &mut Vec<u64>,
    narrator: &mut dyn Narrator,
) -> anyhow::Result<(Ended, Snapshot)> {
    let attempts = attempts_so_far(&stored, options);
    loop {
        let next_steps = planning.plan(Proof::new(&attempts).with_unbuildable(unbuildable_ms))?;
        narrator.planned(&next_steps, None)?;

        let options = &within_budget(options, &next_steps);
        let wave = next_steps.wave.unwrap_or_default();
        let mut first = SweepWave::new(&wave, planning.request(), options);
        first.add_retries(&stored, &attempts)?;
        // A finished sweep needs neither Maelstrom nor its tools.
        let preflight = if first.has_runs() {
            Preflight::from_options(options)
        } else {
            Preflight::Skip
        };
        match first.execute(stored, preflight, narrator) {
            Ok(ended) => return Ok(ended),
            Err(error) => skip_unbuildable(error, &wave, options, unbuildable_ms, narrator)?,
        }
        stored = Snapshot::read(&options.directory)?;
    }
}

/// Handles the `error` of a failed `wave`. Builds the node at each timeout that the search chose, and adds those that
/// fail to `unbuildable_ms`, so that the planner skips them. Returns `error` if it finds no new such timeout.
fn skip_unbuildable(
    error: anyhow::Error,
    wave: &Wave,
    options: &Options,
    unbuildable_ms: &mut Vec<u64>,
    narrator: &mut dyn Narrator,
) -> anyhow::Result<()> {
    let node = &options.kept_node;
    let known = unbuildable_ms.len();
    if known >= MAX_UNBUILDABLE || options.stop.current() != Stop::No {
        return Err(error);
    }

    for (batch, run) in wave.runs() {
        // Neither the grid nor the race of `tune` can do without its rows.
        let is_listed = batch.purpose == Purpose::Grid && !batch.variant.tree4
            || batch.folder.as_os_str().is_empty();
        let is_chosen =
            !is_listed && !batch.variant.batcher && !run.has_values(&node.source_values());
        if is_chosen
            && let Some(ms) = run.batch_timeout_ms()
            && !unbuildable_ms.contains(&ms)
            && let Err(failure) = node.build(std::slice::from_ref(run))
        {
            unbuildable_ms.push(ms);
            narrator.on(Event::Warned(&format!("warning: the search skips {ms} ms, because the node does not build with it: {failure:#}")))?;
        }
    }

    if unbuildable_ms.len() > known {
        Ok(())
    } else {
        Err(error)
    }
}
