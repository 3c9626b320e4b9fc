//! With `--answer-only` and several series: searches the timeout of each, and proves it for each strategy and setting.
//! Among the values of `--param`, it proves only the best.

use bench_data::spec::{Limits, Parameter, RunSpec, SweepSpec};

use super::line::{Aim, Line, Sample};
use super::search::Search;
use super::steps::Planner;
use super::{Halt, Revision, SkipReason, SweepRequest, proposal, varies_only_timeout};
use crate::Proof;
use crate::decision::MIN_GAIN;
use crate::runs::{NodeVariant, Purpose};

/// One combination of the other parameters, after its short runs.
struct Contender<'a> {
    search: Search<'a>,
    row: Option<Sample<'a>>,
    /// Its expected msgs/op within the limits. Infinite if no timeout is expected to meet them.
    messages: f64,
}

impl<'a> Planner<'a> {
    /// Returns whether each series gets a search in place of its listed runs.
    pub(super) fn searches_each_series(&self) -> bool {
        let SweepRequest {
            spec,
            planning,
            can_search,
            ..
        } = self.request;
        planning.answer_only && planning.may_choose_timeouts && *can_search && self.has_timeouts()
            && !varies_only_timeout(spec) && spec.grid.sample.is_none() && self.sweep.notes().tuned.is_none()
            // A finished grid tells more than short runs would.
            && self.listed_without_rows().is_ok_and(|runs| !runs.is_empty())
            && self.one_run_of_each_line().is_ok_and(|runs| runs.iter().all(|run| self.can_probe(&self.line_of(run))))
    }

    pub(super) fn search_each_series(&mut self) -> Result<(), Halt> {
        self.skip_listed_runs(SkipReason::OnRequest);
        let mut runs = self.one_run_of_each_line()?;
        let mut missing = self.listed_without_rows()?;
        missing.retain(|run| runs.contains(run));
        if !missing.is_empty() {
            return Halt::run("Measuring each combination once", self.rows(missing));
        }
        self.as_written()?;

        for part in [self.proof]
            .into_iter()
            .chain(self.sweep.simulated().map(Proof::new))
        {
            runs.retain(|run| !part.fails_at_every_timeout(run));
        }
        while let Some(first) = runs.first().cloned() {
            let rivals: Vec<RunSpec> = runs.extract_if(.., |run| are_rivals(run, &first)).collect();
            for limits in &self.request.limits {
                self.choose_among(&rivals, limits)?;
            }
        }
        self.searched.push(NodeVariant::ORIGINAL);
        Ok(())
    }

    /// Returns the first listed run of each series at the source's own timeout, or else at a middle one.
    fn one_run_of_each_line(&self) -> anyhow::Result<Vec<RunSpec>> {
        let mut runs = self.request.listed_runs()?;
        let mut timeouts: Vec<u64> = runs.iter().filter_map(RunSpec::batch_timeout_ms).collect();
        timeouts.sort_unstable();
        let middle = timeouts.get(timeouts.len() / 2).copied();
        let chosen = self
            .source_timeout_ms()
            .filter(|ms| timeouts.contains(ms))
            .or(middle);
        runs.retain(|run| run.repetition == 1 && run.batch_timeout_ms() == chosen);
        Ok(runs)
    }

    /// Returns the sweep of all listed timeouts, with the other values of `run`.
    fn line_of(&self, run: &RunSpec) -> SweepSpec {
        let whole = &self.request.spec;
        let mut grid = whole.grid.clone().among(&[run]);
        for (parameter, values) in &mut grid.axes {
            if *parameter == Parameter::BatchTimeout {
                *values = whole.grid.values(parameter).to_vec();
            }
        }
        SweepSpec {
            grid,
            ..whole.clone()
        }
    }

    /// Confirms the most promising series, and further ones only while they may be clearly better.
    fn choose_among(&self, rivals: &[RunSpec], limits: &Limits) -> Result<(), Halt> {
        let mut contenders = Vec::new();
        for run in rivals {
            contenders.push(self.contender(run, limits)?);
        }

        if contenders
            .iter()
            .all(|contender| self.has_ended(&contender.search, self.sweep))
        {
            return Ok(());
        }

        // Maelstrom needs no short runs if it confirms what simulated time has found.
        if let Some(proposed) = contenders
            .iter()
            .find(|contender| contender.search.proposed_ms.is_some())
            && self.confirmed_messages(proposed)?.is_some()
        {
            return Ok(());
        }

        for contender in &mut contenders {
            let Contender { search, row, .. } = contender;
            let probes = search.probe(Vec::from_iter(*row), self.center_ms(*row, limits))?;
            let line = Line::new(&probes, limits);
            if let Aim::Roomy(ms) | Aim::Squeezed(ms) = search.aim(&line) {
                contender.messages = line.messages_at(ms);
            }
            log::debug!(
                "{:?} promises {} msgs/op",
                search.run.parameters,
                contender.messages
            );
        }
        contenders.sort_by(|a, b| a.messages.total_cmp(&b.messages));

        let mut best: Option<(f64, &Search<'a>)> = None;
        for contender in &contenders {
            // The source's own values get the benefit of the doubt, so that listing others gives no worse patch.
            let bar = match contender.search.source_timeout_ms {
                Some(_) => 1.0 + 2.0 * MIN_GAIN,
                None => 1.0 - 2.0 * MIN_GAIN,
            };
            if best.is_some_and(|(fewest, _)| contender.messages > fewest * bar) {
                continue;
            }
            if let Some(messages) = self.confirmed_messages(contender)?
                && best.is_none_or(|(fewest, _)| messages < fewest)
            {
                best = Some((messages, &contender.search));
            }
        }
        best.map_or(Ok(()), |(_, search)| self.ensure_latest(search))
    }

    fn contender(&self, run: &RunSpec, limits: &Limits) -> anyhow::Result<Contender<'a>> {
        let source_timeout_ms = if self.request.has_source_values(run) {
            self.source_timeout_ms()
        } else {
            None
        };
        let search = Search {
            source_timeout_ms,
            proposed_ms: proposal::timeout_in_series_ms(self.sweep, run, limits),
            ..Search::new(self.proof, NodeVariant::ORIGINAL, self.line_of(run), limits)?
        };
        let row = search
            .samples(&[Purpose::Grid])
            .into_iter()
            .find(|row| row.record.run.slot() == run.slot());
        Ok(Contender {
            search,
            row,
            messages: f64::INFINITY,
        })
    }

    /// Searches the series to its end, and returns the msgs/op of the timeout that is confirmed.
    fn confirmed_messages(
        &self,
        Contender { search, row, .. }: &Contender<'a>,
    ) -> Result<Option<f64>, Halt> {
        let found = self.search_from_probes(search, *row)?;
        Ok(found.and_then(|found| Some(found.line.messages_at(found.confirmed_ms?))))
    }

    /// Halts unless the last confirmation among the rivals is that of `winner`, since the last one is recommended.
    fn ensure_latest(&self, winner: &Search<'a>) -> Result<(), Halt> {
        let bounds = &winner.limits.bounds;
        let mut newest_first = self
            .sweep
            .confirmations()
            .iter()
            .rev()
            .filter(|confirmation| confirmation.limits.bounds == *bounds)
            .filter_map(|confirmation| Some((&confirmation.runs.first()?.run, &confirmation.check)))
            .filter(|(run, _)| are_rivals(run, &winner.run))
            .enumerate();
        match newest_first.find(|(_, (run, _))| run.differs_only_in_timeout(&winner.run)) {
            Some((1.., (_, check))) => Err(Halt::Revise(Revision {
                variant: NodeVariant::ORIGINAL,
                limits: winner.limits.clone(),
                confirmed: vec![check.clone()],
                withdrawn: Vec::new(),
            })),
            _ => Ok(()),
        }
    }
}

/// Returns whether only the better of two runs needs a proof. Another strategy, or other settings such as another
/// topology, get a result of their own.
pub(super) fn are_rivals(one: &RunSpec, other: &RunSpec) -> bool {
    one.settings == other.settings && one.strategy == other.strategy
}
