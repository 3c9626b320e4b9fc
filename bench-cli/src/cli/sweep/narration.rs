//! What a sweep says while it runs: each result, the answer as soon as it is confirmed, and its withdrawal.

use std::path::Path;

use bench_report::sentences;
use bench_sweep::analysis::conclusions::{Candidate, Decision};
use bench_sweep::analysis::plan::Proposal;
use bench_sweep::analysis::plan::{Agenda, Question};
use bench_sweep::analysis::runs::Length;
use bench_sweep::analysis::{Conclusions, Goal, SweepRuns, View, conclude};
use bench_sweep::campaign::answer::{Narrator, patch_file};
use bench_sweep::campaign::sweep::Options;
use bench_sweep::campaign::sweep::versions::Version;
use bench_sweep::campaign::sweep::{Event, Observer};
use bench_sweep::record::RunRecord;
use bench_sweep::spec::RunSpec;

use crate::cli::output::progress::Screen;
use crate::cli::output::results::Results;
use crate::cli::output::{answer, artifacts};
use bench_source::Source;

pub(super) struct Narration<'a> {
    screen: &'a mut Screen,
    question: &'a Question,
    directory: &'a Path,
    /// What the folder gets to store, once it is known to hold this sweep.
    version: Option<&'a Version>,
    results: Results,
    /// The title of each decision that has been announced, with its answer.
    announced: Vec<(String, RunSpec)>,
    /// The answers of simulated time that Maelstrom has yet to judge.
    proposals: Vec<Proposal>,
    /// The answers of a sweep's simulated part are told at its end, with the patches of the whole sweep.
    is_simulated_part: bool,
    has_offered_to_stop: bool,
    has_told_loss: bool,
    /// Whether the search for the batch timeout has printed a short run of the source as it is written.
    has_shown_first_look: bool,
}

impl<'a> Narration<'a> {
    pub fn new(
        screen: &'a mut Screen,
        question: &'a Question,
        options: &'a Options,
        version: Option<&'a Version>,
    ) -> Narration<'a> {
        Narration {
            screen,
            question,
            directory: &options.directory,
            has_shown_first_look: options
                .kept_node
                .source()
                .is_some_and(Source::has_shown_figures),
            version,
            results: Results::default(),
            announced: Vec::new(),
            proposals: Vec::new(),
            is_simulated_part: false,
            has_offered_to_stop: false,
            has_told_loss: false,
        }
    }

    pub fn of_simulation(
        screen: &'a mut Screen,
        question: &'a Question,
        options: &'a Options,
    ) -> Narration<'a> {
        let mut narration = Narration::new(screen, question, options, None);
        narration.is_simulated_part = true;
        narration
    }

    /// Has the sweep say what becomes of the simulated answers among its `attempts`.
    pub fn follow_proposals(&mut self, attempts: &SweepRuns) {
        self.proposals = Proposal::all(attempts, &self.question.limits);
        self.proposals.retain(|proposal| proposal.is_open(attempts));
    }

    /// Says of each simulated answer that Maelstrom has judged whether it stands.
    fn judge_proposals(
        &mut self,
        plan: &Agenda,
        conclusions: &Conclusions<'_>,
    ) -> anyhow::Result<()> {
        let judged = self
            .proposals
            .extract_if(.., |proposal| !proposal.is_open(conclusions.runs()));
        for Proposal {
            title, run, design, ..
        } in judged.collect::<Vec<_>>()
        {
            let value = sentences::answer::values(&run);
            let mut confirmed = decisions(conclusions).filter_map(confirmed_answer);
            if confirmed.any(|(other, answer)| {
                other == title && answer.configuration() == run.configuration()
            }) {
                self.screen.note(&format!(
                    "{title}: Maelstrom confirms {value}{}",
                    design.suffix()
                ));
                continue;
            }
            let why = why_withdrawn(conclusions, &title, &run);
            let next = if plan.wave.is_some() && !plan.is_answered {
                ". The search goes on under Maelstrom"
            } else {
                ""
            };
            self.screen.note(&format!(
                "{title}: Maelstrom disagrees, and {value} is withdrawn, since {why}{next}"
            ));
            answer::write_patches(conclusions, self.directory)?;
        }
        Ok(())
    }

    fn goals(&self) -> Vec<Goal> {
        self.question
            .limits
            .iter()
            .map(|limits| limits.goal())
            .collect()
    }

    /// Returns whether `record` rules out its value for the node itself, within all limits.
    fn refutes_its_value(&self, record: &RunRecord) -> bool {
        let Question {
            spec,
            limits,
            can_search,
            ..
        } = self.question;
        *can_search
            && (record.has_failed()
                || !record.is_late() && limits.iter().all(|limits| limits.are_exceeded_by(record)))
            && spec
                .first_run()
                .is_ok_and(|listed| record.run.is_on_line_of(&listed))
    }

    /// Says at once that the node, as it is written, fails with partitions. The rest of the sweep cannot change that.
    fn tell_loss(&mut self, conclusions: &Conclusions<'_>) {
        let loss = conclusions
            .decisions()
            .find_map(|(_, decision)| Some((decision.unfitness()?, decision.title())));
        let Some((loss, title)) = loss.filter(|_| !self.has_told_loss) else {
            return;
        };
        if self.question.is_as_written(&loss.record.run) || self.question.written.is_empty() {
            let lines = sentences::answer::failure_with_partitions(loss, title);
            self.screen
                .note(answer::text(&lines, conclusions, self.directory).trim_end());
            self.has_told_loss = true;
        }
    }

    /// Withdraws each announced answer that no longer stands, and announces those that are new.
    fn update_answers(&mut self, plan: &Agenda, attempts: &SweepRuns) -> anyhow::Result<()> {
        let conclusions = conclude(attempts, View::new(&self.question.limits));
        let mut confirmed: Vec<_> = decisions(&conclusions)
            .filter_map(confirmed_answer)
            .collect();
        if self.is_simulated_part {
            confirmed.clear();
        }
        self.judge_proposals(plan, &conclusions)?;

        for (title, run) in self
            .announced
            .extract_if(.., |answer| !confirmed.contains(answer))
        {
            let value = sentences::answer::values(&run);
            self.screen.note(&format!(
                "{title}: {value} is withdrawn, since {}",
                why_withdrawn(&conclusions, &title, &run)
            ));
            answer::remove_patches(&conclusions, self.directory)?;
        }
        if plan.wave.is_some() && confirmed.is_empty() {
            self.tell_loss(&conclusions);
        }
        if plan.wave.is_none() || confirmed.is_empty() {
            return Ok(());
        }
        answer::write_patches(&conclusions, self.directory)?;
        for design in [&conclusions].into_iter().chain(conclusions.with_batcher()) {
            for (_, decision) in design.decisions() {
                let Some(answer) =
                    confirmed_answer(decision).filter(|answer| !self.announced.contains(answer))
                else {
                    continue;
                };
                let lines = sentences::answer::lines(decision, design);
                self.screen
                    .note(answer::text(&lines, &conclusions, self.directory).trim_end());
                self.announced.push(answer);
                if !plan.is_answered {
                    self.screen
                        .note("The search goes on. Ctrl-C keeps this answer.");
                }
            }
        }
        if plan.is_answered
            && !self.question.freedom.skips_rest
            && !std::mem::replace(&mut self.has_offered_to_stop, true)
        {
            self.screen.note(
                "The other runs are for the plots. Ctrl-C keeps this answer, and --answer-only skips them.",
            );
        }
        Ok(())
    }
}

fn decisions<'c, 'a>(conclusions: &'c Conclusions<'a>) -> impl Iterator<Item = &'c Decision<'a>> {
    let designs = [conclusions].into_iter().chain(conclusions.with_batcher());
    designs
        .flat_map(Conclusions::decisions)
        .map(|(_, decision)| decision)
}

fn confirmed_answer(decision: &Decision<'_>) -> Option<(String, RunSpec)> {
    let fresh = decision.recommendation()?.confirmation?.runs.first()?;
    Some((
        decision.title().to_owned(),
        RunSpec {
            repetition: 1,
            seed: None,
            ..fresh.run.clone()
        },
    ))
}

fn why_withdrawn(conclusions: &Conclusions<'_>, title: &str, run: &RunSpec) -> String {
    let mut candidates = decisions(conclusions)
        .filter(|decision| decision.title() == title)
        .flat_map(Decision::candidates);
    match candidates.find(|candidate| candidate.run().configuration() == run.configuration()) {
        Some(Candidate {
            failure: Some(failed),
            ..
        }) => {
            format!("a later run failed: {}", failed.measured.reason)
        }
        Some(candidate) if !candidate.judgement.is_within_limits() => {
            "a later run missed a limit".to_owned()
        }
        Some(Candidate {
            confirmation: Some(_),
            ..
        }) => "another value needs fewer messages".to_owned(),
        None => "the node as it is written does otherwise there".to_owned(),
        _ => "the later runs leave it too little room below a limit".to_owned(),
    }
}

impl Observer for Narration<'_> {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        if let Event::Planned(_) = event
            && let Some(version) = self.version.take()
        {
            version.store_as_latest(self.directory)?;
        }
        if let Event::Completed(_, record) = event
            && self.refutes_its_value(record)
        {
            artifacts::withdraw(self.directory, &patch_file(self.directory, &record.run))?;
        }
        let lines = match &event {
            Event::Completed(_, record) => Vec::from_iter(self.results.add(record, &self.goals())),
            Event::Ended => self.results.finish(&self.goals()),
            _ => Vec::new(),
        };
        self.screen.on(event)?;
        lines.iter().for_each(|line| self.screen.note(line));
        Ok(())
    }
}

impl Narrator for Narration<'_> {
    fn planned(&mut self, plan: &Agenda, attempts: Option<&SweepRuns>) -> anyhow::Result<()> {
        if let Some(attempts) =
            attempts.filter(|attempts| plan.has_follow_up && !attempts.grid().is_empty())
        {
            self.update_answers(plan, attempts)?;
        }
        if plan.has_follow_up && (plan.wave.is_some() || attempts.is_none()) {
            let full = Length::of(&self.question.spec.first_run()?.settings);
            self.screen
                .expect(plan.wave.as_ref(), plan.runs_after, full);
        }
        // A pipe has a line for each run, and a grid of several series would fill the screen.
        if let Some(wave) = plan
            .wave
            .as_ref()
            .filter(|_| self.screen.hides_runs() && self.question.is_one_line())
        {
            self.results = Results::new(wave, |run| self.question.is_as_written(run));
            if self.has_shown_first_look {
                self.results.skip_first_look();
            }
        }
        Ok(())
    }
}

impl Drop for Narration<'_> {
    fn drop(&mut self) {
        self.screen.finish();
    }
}
