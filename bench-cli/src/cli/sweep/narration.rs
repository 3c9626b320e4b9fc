//! What a sweep says while it runs: its progress, each answer as soon as it is known, and any change of an answer.

use bench_analysis::conclusions::best_timeouts::BestTimeouts;
use bench_analysis::conclusions::{ChallengeOutcome, ChallengeResult, SupportingRuns};
use bench_analysis::plan::provisional::first_estimate;
use bench_analysis::plan::{NextSteps, SweepRequest, plan};
use bench_analysis::runs::{Length, NodeVariant, Purpose};
use bench_analysis::series::wait_in_each_node_ms;
use bench_analysis::{Conclusions, SweepRuns, View, conclude};
use bench_data::record::RunRecord;
use bench_data::spec::{Limits, RunSpec};
use bench_evidence::options::engine::EngineKind;
use bench_harness::plural::count;
use bench_report::block::{self, Block, Ending};
use bench_report::sentences;
use bench_sweep::campaign::sweep::{Event, Existing, Observer};
use bench_sweep::campaign::waves::{Narrator, SweepStage, patch_file};
use bench_sweep::store::Snapshot;
use bench_sweep::store::folder;

use super::SweepArgs;
use super::local::LocalSweep;
use crate::cli::output::files::Outputs;
use crate::cli::output::progress::{Screen, rounded};
use crate::cli::output::provisional::MessageWatch;
use crate::cli::output::results::Results;
use crate::cli::output::{answer, answer_files, artifacts, provisional, status_area};

pub(super) struct Narration<'a> {
    screen: &'a mut Screen,
    request: &'a SweepRequest,
    sweep: &'a LocalSweep,
    args: &'a SweepArgs,
    results: Results,
    announced: Vec<Announced>,
    /// Whether the folder is known to hold this sweep.
    has_begun: bool,
    /// The answers of a sweep's simulated part are told at its end, with the patches of the whole sweep.
    is_simulated_part: bool,
    has_offered_to_stop: bool,
    has_told_failure: bool,
    has_told_of_timer: bool,
    has_introduced_batcher: bool,
    message_watch: Option<MessageWatch>,
}

/// A value that the user has been told.
struct Announced {
    limits: Limits,
    run: RunSpec,
    awaits_maelstrom: bool,
}

impl Announced {
    /// Returns `None` unless a check has confirmed a value for a correct node, or for its forecast.
    fn new(answer: &ChallengeResult<'_, '_>) -> Option<Announced> {
        let best = match &answer.outcome {
            ChallengeOutcome::Passed(pass) => pass.recommendation(),
            ChallengeOutcome::Incorrect { .. } => return None,
            ChallengeOutcome::Missed(_) | ChallengeOutcome::Undecided(_) => {
                answer.forecast?.outcome().passed()?
            }
        };
        best.confirmation?;

        Some(Announced {
            limits: answer.limits.clone(),
            run: best.run().clone(),
            awaits_maelstrom: matches!(
                answer.basis,
                SupportingRuns::AwaitsMaelstrom | SupportingRuns::Unchecked(_)
            ),
        })
    }

    fn is_about(&self, answer: &ChallengeResult<'_, '_>) -> bool {
        self.limits == answer.limits && self.run.settings == answer.scenario.settings
    }
}

impl<'a> Narration<'a> {
    pub fn new(
        screen: &'a mut Screen,
        request: &'a SweepRequest,
        sweep: &'a LocalSweep,
        args: &'a SweepArgs,
    ) -> Narration<'a> {
        Narration {
            screen,
            request,
            sweep,
            args,
            results: Results::default(),
            announced: Vec::new(),
            has_begun: false,
            is_simulated_part: false,
            has_offered_to_stop: false,
            has_told_failure: false,
            has_told_of_timer: false,
            has_introduced_batcher: false,
            message_watch: None,
        }
    }

    /// Removes the progress bar, and returns whether the sweep has opened its folder.
    pub fn finish(self) -> bool {
        self.screen.finish();
        status_area::close();
        self.has_begun
    }

    fn note_beginning(&mut self) -> anyhow::Result<()> {
        if !std::mem::replace(&mut self.has_begun, true)
            && let Some(version) = &self.sweep.version
        {
            version.store_as_latest(&self.sweep.options.directory)?;
        }
        Ok(())
    }

    fn limit_sets(&self) -> Vec<Limits> {
        self.request.limits.to_vec()
    }

    fn update_files(&self, conclusions: &Conclusions<'_>) -> anyhow::Result<()> {
        answer_files::update(
            conclusions,
            &Outputs::in_folder(&Snapshot::read(&self.sweep.options.directory)?),
        )
    }

    fn show(&self, answers: &[ChallengeResult<'_, '_>], conclusions: &Conclusions<'_>) {
        // A gate may still fail, for example because the pass needs a patch. Its log must not begin with "passed".
        let mut answers = answers.to_vec();
        answers.retain(|answer| !self.args.fail_if.given() || answer.outcome.passed().is_none());

        if status_area::is_open() {
            for answer in &answers {
                answer::pin(
                    answer.title(),
                    Ending::from_answers(std::slice::from_ref(answer)),
                    conclusions,
                    &self.sweep.options.directory,
                );
            }
        } else if !self.args.runs.verbosity.quiet && !answers.is_empty() {
            answer::announce(
                Ending::from_answers(&answers),
                conclusions,
                &self.sweep.options.directory,
            );
        }
    }

    /// Says at once that the unmodified node fails with partitions. The rest of the sweep cannot change that.
    fn tell_failure(&mut self, conclusions: &Conclusions<'_>) {
        for answer in conclusions.answers() {
            if let ChallengeOutcome::Incorrect {
                failure,
                partition_kind: Some(_),
                ..
            } = answer.outcome
                && self.request.has_source_values(&failure.run)
                && !std::mem::replace(&mut self.has_told_failure, true)
            {
                if status_area::is_open() {
                    return self.show(&conclusions.answers(), conclusions);
                }
                self.screen.note(&format!(
                    "{}. The sweep goes on to measure its messages and latency.",
                    Block::new(&answer).headline()
                ));
            }
        }
    }

    /// Says once that values wait in the nodes, although the source has no constant that looks like a timer.
    fn note_on_missed_timer(&mut self, record: &RunRecord) -> Option<String> {
        let node = &self.sweep.options.kept_node;

        if self.has_told_of_timer || node.batcher_timeouts().is_none() {
            return None;
        }

        let wait_ms = wait_in_each_node_ms(record)?;
        self.has_told_of_timer = true;
        node.source()?.note_on_untried_wait(wait_ms)
    }

    /// Explains the batcher before its first run, since the user has not asked for one.
    fn introduce_batcher(&mut self, next_steps: &NextSteps, attempts: Option<&SweepRuns>) {
        let mut batches = next_steps.wave.iter().flat_map(|wave| &wave.batches);
        if !self.has_introduced_batcher && batches.any(|batch| batch.variant.batcher) {
            self.has_introduced_batcher = true;
            if let Some(attempts) = attempts {
                self.show_result_before_forecast(attempts);
            }
            self.screen.progress(
                "The next runs add a batcher to your node, to forecast what batching would gain.",
            );
        }
    }

    /// Shows `failed` or `missed`, which no forecast can change.
    fn show_result_before_forecast(&self, attempts: &SweepRuns) {
        let mut attempts = attempts.clone();
        // A forecast begins only after the node's own search has ended.
        attempts.missing_data_mut().unfinished_search = None;
        attempts.missing_data_mut().unfinished_grid = None;
        let conclusions = conclude(&attempts, View::new(&self.request.limits));
        let mut answers = conclusions.answers();
        answers.retain(|answer| {
            matches!(
                answer.outcome,
                ChallengeOutcome::Incorrect { .. } | ChallengeOutcome::Missed(_)
            )
        });
        if !answers.is_empty() {
            self.show(&answers, &conclusions);
        }
    }

    /// Returns `None` unless the next wave is the short run of the unmodified node.
    fn watch_first_run(&self, next_steps: &NextSteps) -> Option<MessageWatch> {
        let batch = next_steps.wave.as_ref()?.batches.first()?;
        let [run] = &batch.runs[..] else { return None };
        let is_unmodified = self.request.is_unmodified(run);
        if batch.purpose != Purpose::Probe || !is_unmodified || self.args.runs.verbosity.quiet {
            return None;
        }

        let mut directory = self.sweep.options.directory.clone();
        if self.is_simulated_part {
            directory.push(NodeVariant::SIMULATED_FOLDER);
        }
        Some(MessageWatch::start(
            directory.join(&batch.folder).join(folder::RUNS_FOLDER),
            self.request.limits.clone(),
        ))
    }

    /// Says how the answers have changed since they were last told.
    fn tell_changes(&mut self, next_steps: &NextSteps, conclusions: &Conclusions<'_>) {
        for answer in conclusions.answers() {
            let before = self
                .announced
                .extract_if(.., |told| told.is_about(&answer))
                .next();
            let mut now = Announced::new(&answer);
            if before.as_ref().map(|told| told.run.configuration())
                != now.as_ref().map(|now| now.run.configuration())
                && !next_steps.is_answered
                && may_gain_nothing(&answer)
            {
                now = None;
            }
            let title = answer.title();

            let is_news = match (&before, &now) {
                (Some(before), Some(now))
                    if before.run.configuration() == now.run.configuration() =>
                {
                    let is_confirmed = before.awaits_maelstrom && !now.awaits_maelstrom;
                    if is_confirmed {
                        self.show_that_maelstrom_measures();
                        let forecast = if now.run.has_batcher() {
                            "the forecast for "
                        } else {
                            ""
                        };
                        self.screen.progress(&format!(
                            "{title}: Maelstrom confirms {forecast}{}",
                            sentences::answer::values(&now.run)
                        ));
                    }
                    is_confirmed
                }
                (Some(before), _) => {
                    status_area::unpin(&title);
                    self.show_that_maelstrom_measures();
                    let withdrawal =
                        block::withdrawal(&before.run, &answer, before.awaits_maelstrom);
                    self.screen.note(&format!("{title}: {withdrawal}"));
                    now.is_some()
                }
                (None, _) => now.is_some(),
            };

            if is_news && next_steps.wave.is_some() {
                self.show(&[answer], conclusions);
                if !next_steps.is_answered {
                    self.screen
                        .progress("The search goes on. Ctrl-C keeps this result.");
                }
            }
            self.announced.extend(now);
        }
    }

    fn offer_to_stop(&mut self, next_steps: &NextSteps) {
        let has_answer =
            next_steps.is_answered && (!self.announced.is_empty() || self.has_told_failure);
        if has_answer
            && !self.request.planning.answer_only
            && !std::mem::replace(&mut self.has_offered_to_stop, true)
        {
            self.screen.progress("The other runs are for the plots. Ctrl-C keeps this result, and --answer-only skips them.");
        }
    }

    fn tell_simulated_answer(&mut self, attempts: &SweepRuns) -> anyhow::Result<()> {
        let conclusions = conclude(attempts, View::new(&self.request.limits));
        self.update_files(&conclusions)?;

        if let Some((earlier, simulated)) = self.sweep.earlier.as_ref().zip(conclusions.simulated())
            && let Some(change) = earlier.in_simulated_time().change(simulated)
        {
            self.screen.progress(change.trim_end());
        }
        let answers = conclusions.answers();
        self.show(&answers, &conclusions);
        for answer in answers {
            self.has_told_failure |= matches!(answer.outcome, ChallengeOutcome::Incorrect { .. });
            if !self.args.fail_if.given() {
                self.announced.extend(Announced::new(&answer));
            }
        }
        Ok(())
    }

    /// Replaces the note on Maelstrom's check, which is true only while the simulated result stands unchecked.
    fn show_that_maelstrom_measures(&self) {
        if self.request.spec.engine == EngineKind::Maelstrom {
            status_area::activity("Maelstrom is measuring. Ctrl-C keeps the finished runs.");
        }
    }

    /// Takes each value off the terminal that the result no longer recommends. The end of the wave says why.
    fn unpin_withdrawn(&self, conclusions: &Conclusions<'_>) {
        for answer in conclusions.answers() {
            let Some(told) = self.announced.iter().find(|told| told.is_about(&answer)) else {
                continue;
            };
            if Announced::new(&answer)
                .is_none_or(|now| now.run.configuration() != told.run.configuration())
            {
                status_area::unpin(&answer.title());
                self.show_that_maelstrom_measures();
            }
        }
    }

    /// Names a faster engine, before Maelstrom spends minutes on a new sweep.
    fn suggest_faster_engine(&self, may_simulate: bool) -> anyhow::Result<()> {
        if !folder::has_rows(&self.sweep.options.directory) {
            let runs = plan(self.request, &SweepRuns::default())?.runs_left();
            let engine = &self.args.description.engine;
            if let Some(hint) = engine.faster_than_maelstrom(&self.sweep.spec, runs, may_simulate) {
                self.screen.note(&hint);
            }
        }
        Ok(())
    }

    /// Withdraws a refuted result at once, since its wave may go on for minutes, or be killed.
    fn reconsider_after(&self, record: &RunRecord) -> anyhow::Result<()> {
        let limits = &self.request.limits;
        let directory = &self.sweep.options.directory;
        if self.is_simulated_part || limits.iter().all(|limits| limits.are_met_by(record)) {
            return Ok(());
        }
        // A failure at any value may refute the node.
        let concerns_result = self
            .announced
            .iter()
            .any(|told| !record.is_ok() || told.run.configuration() == record.run.configuration());
        if !concerns_result && !artifacts::has_patch(directory, &patch_file(directory, &record.run))
        {
            return Ok(());
        }

        let runs = Snapshot::read(directory)?.runs()?;
        let conclusions = conclude(&runs, View::new(limits));
        self.update_files(&conclusions)?;
        self.unpin_withdrawn(&conclusions);
        artifacts::remove_reports(directory)
    }
}

/// Returns whether `answer` has a patch that further runs of the unmodified code may show to be needless.
fn may_gain_nothing(answer: &ChallengeResult<'_, '_>) -> bool {
    !answer.patches.is_empty()
        && answer
            .outcome
            .passed()
            .is_some_and(|best| !best.has_known_gain())
}

impl Observer for Narration<'_> {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        let mut lines = Vec::new();
        match event {
            // The simulated part of a resumed sweep is usually complete.
            Event::Planned(plan) if self.is_simulated_part && plan.runs == 0 => return Ok(()),
            Event::Planned(_) => self.note_beginning()?,
            Event::Completed(_, record) => {
                self.reconsider_after(record)?;
                lines.extend(self.results.add(record, &self.limit_sets()));
                if let Some(note) = self.note_on_missed_timer(record) {
                    self.screen.note(&note);
                }
            }
            Event::Ended => lines = self.results.finish(&self.limit_sets()),
            _ => {}
        }

        self.screen.on(event)?;
        lines.iter().for_each(|line| self.screen.progress(line));
        Ok(())
    }
}

impl Narrator for Narration<'_> {
    fn begins(&mut self, stage: SweepStage<'_>) -> anyhow::Result<()> {
        self.is_simulated_part = matches!(stage, SweepStage::Simulation);
        match stage {
            SweepStage::Simulation => {
                if self.sweep.options.existing == Existing::Replace {
                    artifacts::remove(&self.sweep.options.directory)?;
                }
                self.note_beginning()?;
                self.screen.await_measurement();
                self.screen
                    .progress("Searching in simulated time first, which takes seconds");
            }
            SweepStage::Check {
                attempts,
                runs,
                duration,
            } => {
                self.screen.restart();
                self.tell_simulated_answer(attempts)?;
                let check = format!(
                    "Maelstrom now checks this in about {}, which take {}. Ctrl-C keeps the simulated result.",
                    count(runs, "run"),
                    rounded(duration)
                );
                if status_area::is_open() {
                    status_area::activity(&check);
                } else {
                    self.screen.note(&check);
                }
            }
            SweepStage::OnlyMaelstrom { obstacle } => {
                if let Some(reason) = obstacle {
                    self.screen
                        .note(&format!("Maelstrom searches by itself, since {reason}"));
                }
                self.suggest_faster_engine(obstacle.is_none())?;
                self.show_that_maelstrom_measures();
            }
        }
        Ok(())
    }

    fn planned(
        &mut self,
        next_steps: &NextSteps,
        attempts: Option<&SweepRuns>,
    ) -> anyhow::Result<()> {
        if next_steps.wave.is_some()
            && !self.args.runs.verbosity.quiet
            && let Some(estimate) =
                attempts.and_then(|attempts| first_estimate(self.request, attempts))
        {
            provisional::announce(estimate, &self.request.limits);
        }

        if let Some(attempts) = attempts
            && next_steps.has_runs_beyond_grid
            && !attempts.grid().is_empty()
        {
            let conclusions = conclude(attempts, View::new(&self.request.limits));
            if !self.is_simulated_part {
                self.update_files(&conclusions)?;
                // The result of such a search is one table, which is complete only at the end.
                let ends_in_table = self.request.planning.answer_only
                    && self.request.spec.engine != EngineKind::Maelstrom
                    && BestTimeouts::from_sweep(&conclusions)
                        .iter()
                        .any(BestTimeouts::has_several_cells);
                if !ends_in_table && !self.args.fail_if.given() {
                    self.tell_changes(next_steps, &conclusions);
                }
            }
            if next_steps.wave.is_some() {
                self.tell_failure(&conclusions);
                if !self.is_simulated_part {
                    self.offer_to_stop(next_steps);
                }
            }
        }

        self.introduce_batcher(next_steps, attempts);
        self.message_watch = self.watch_first_run(next_steps);
        if next_steps.has_runs_beyond_grid && (next_steps.wave.is_some() || attempts.is_none()) {
            let full = Length::of(&self.request.spec.first_run()?.settings);
            self.screen.expect(next_steps, full);
        }

        // A pipe has a line for each run, and a grid of several series would fill the screen.
        if let Some(wave) = &next_steps.wave
            && self.screen.hides_runs()
            && self.request.is_one_series_of_users_node()
        {
            self.results = Results::new(wave, |run| self.request.is_unmodified(run));
        }
        Ok(())
    }
}
