//! Checks timeouts with fresh runs of full length, until one is confirmed.

use std::path::PathBuf;

use bench_data::record::RunRecord;

use super::next_timeout::last_chance;
use super::{Found, Search, full_runs_at};
use crate::check::{FRESH_RUNS, MAX_CHECKS, Room, awaits_repetition, in_order, verdict};
use crate::passing::Judge;
use crate::plan::checker::{Checker, Outcome, Size};
use crate::plan::line::{Aim, Line, Sample, rounded_down};
use crate::plan::wave::at_timeouts;
use crate::plan::{Halt, Revision, Wave};
use crate::proof::CLEAR_MISS;
use crate::proof::ProofResult;
use crate::runs::{Check, Searcher};

/// After so many failed checks, only the source's own timeout is left to try.
const MAX_FAILED_CHECKS: usize = 2;

impl<'a> Search<'a> {
    /// Lists the checks in this series within these limits, oldest first.
    pub(crate) fn checks(&self) -> Vec<&'a Check> {
        let checks = self
            .sweep
            .of_variant(self.variant)
            .into_iter()
            .flat_map(|runs| runs.checks());
        let bounds = &self.limits.bounds;
        checks
            .filter(|check| {
                check.limits.bounds == *bounds && check.planned().is_ok_and(|run| self.has(&run))
            })
            .collect()
    }

    pub(super) fn has_checked(&self, ms: u64) -> bool {
        self.checks().iter().any(|check| check.timeout_ms() == ms)
    }

    /// Checks timeouts with fresh runs until one is confirmed, and no other is expected to be clearly better.
    pub(crate) fn confirm(&self, mut known: Vec<Sample<'a>>) -> Result<Found, Halt> {
        self.add_overlooked_runs(&mut known);
        let checks = self.checks();
        for check in &checks {
            known.extend(self.fresh_runs(check)?.into_iter().map(Sample::whole));
        }
        let failures = self.proof.failures();
        let failed_checks = checks.iter().filter(|check| {
            in_order(&check.runs)
                .first()
                .is_some_and(|run| run.has_failed())
        });
        let failed_checks = failed_checks.count();
        let mut line = self.safe_line(&known, &failures)?;
        // If the source's own timeout is too long, nothing may have been measured below the failures.
        if self.range_ms.is_none()
            && line
                .points
                .first()
                .is_some_and(|shortest| shortest.ms > line.ceiling_ms)
            && self.sweep.is_too_slow_as_written()
        {
            known.extend(self.probes_at(&[rounded_down(line.ceiling_ms)])?);
            line = self.safe_line(&known, &failures)?;
        }
        let aim = self.aim(&line);
        let judge = Judge::new(&failures).with_baseline(self.sweep);
        let mut confirmed = Vec::new();
        for &check in &checks {
            if self.confirms(check, &known, &line, &judge)? {
                confirmed.push(check);
            }
        }
        confirmed.sort_by(|a, b| {
            self.score(&line, b.timeout_ms())
                .total_cmp(&self.score(&line, a.timeout_ms()))
        });
        self.ensure_stored(&checks, &confirmed)?;
        let best = confirmed.last().map(|check| check.timeout_ms());
        let may_go_on =
            failed_checks < MAX_FAILED_CHECKS + usize::from(best.is_none()) && !self.is_starving();
        // Checks at an overloaded timeout say nothing about longer ones, and so do not use up the budget.
        let overloaded_ms = self.overloaded_ms(&known, &line);
        let mut spent = checks.clone();
        spent.retain(|check| Some(check.timeout_ms()) > overloaded_ms);
        let next = match (best, last_chance(&spent, &line)) {
            _ if checks.is_empty()
                && self.proposed_ms.is_some_and(|ms| self.may_work(ms, &line)) =>
            {
                self.proposed_ms
            }
            (Some(_), _) if best == self.proposed_ms => None,
            // The failed checks have only shown that a patch is unsafe.
            (None, _) if failed_checks == MAX_FAILED_CHECKS => self
                .source_timeout_ms
                .filter(|ms| self.may_pass(*ms, &line, &known)),
            (None, Some(cautious_ms)) if self.is_safe(cautious_ms) => Some(cautious_ms),
            (None, _) => self
                .next_to_check(aim, &line, &known, None)
                .filter(|ms| !self.has_checked(*ms))
                .or_else(|| self.clearly_shorter(&spent, &line)),
            (Some(_), _) => self.next_to_check(aim, &line, &known, best),
        };
        log::debug!(
            "search for {}: {aim:?} from {:?}; failed at {:?} ms, confirmed {best:?}, next {next:?}",
            self.limits.title(),
            line.points,
            line.failed_ms
        );
        if let Some(ms) = best.max(next) {
            self.repeat_single_slow_runs(ms)?;
        }
        // The last check may have confirmed a patch that is no better than the source's own timeout.
        let is_in_budget = may_go_on && spent.len() < MAX_CHECKS
            || best.is_some() && next == self.source_timeout_ms;
        let next = next.filter(|ms| is_in_budget && !self.has_checked(*ms));

        self.try_above_latency(next.or(best), &known)?;
        // Each further check is another chance to pass by luck. So a search without a result gives none to a node that
        // is late now and then, and once its budget is spent, only to a timeout at which a whole run met the limits.
        let is_rarely_late = self.delays.rarely_late().any(|late| self.has(&late.run));
        let mut reasons = known.clone();
        if best.is_none() && spent.len() >= MAX_CHECKS {
            reasons.retain(|sample| sample.length.is_none());
        }
        let next = match next {
            None if may_go_on && (best.is_some() || !is_rarely_late) => self
                .cheaper_than(best, &line, reasons)
                .or_else(|| self.halfway_above(best?, &line, &known)),
            next => next,
        };
        match next {
            Some(ms) => Err(Halt::Run(self.begin_check(ms)?)),
            // The missing runs may have hidden the timeout that passes.
            _ if best.is_none()
                && known
                    .iter()
                    .any(|sample| awaits_repetition(sample.record, &self.limits)) =>
            {
                Err(Halt::Inconclusive)
            }
            _ => {
                if best.is_none() {
                    self.settle_rare_delays(&line, &known)?;
                }
                Ok(Found {
                    confirmed_ms: best,
                    aim,
                    line,
                })
            }
        }
    }

    /// Returns whether several checks behind a batcher were too slow, and one of them by far. Requests then queue in the
    /// node while its replies wait, which no line predicts.
    pub(crate) fn is_starving(&self) -> bool {
        // The runs after a check's first miss depend on how many ran at a time.
        let first_misses: Vec<&RunRecord> = self
            .checks()
            .into_iter()
            .filter_map(|check| {
                in_order(&check.runs)
                    .into_iter()
                    .find(|run| self.is_too_slow(run, 1.0))
            })
            .collect();
        self.variant.batcher
            && first_misses.len() >= MAX_FAILED_CHECKS
            && first_misses
                .iter()
                .any(|run| self.is_too_slow(run, CLEAR_MISS))
    }

    /// Returns whether `run` has failed, or exceeds a limit on latency by `factor`.
    pub(super) fn is_too_slow(&self, run: &RunRecord, factor: f64) -> bool {
        run.has_failed() || self.misses_latency(&Sample::whole(run), factor)
    }

    /// Returns the runs of `check` up to its first miss. Later ones depend on how many ran at a time.
    fn fresh_runs(&self, check: &'a Check) -> Result<Vec<&'a RunRecord>, Halt> {
        let runs = in_order(&check.runs);
        if let Some(count) =
            (1..=runs.len()).find(|count| verdict(&runs[..*count], &self.limits).is_ruled_out())
        {
            return Ok(runs[..count].to_vec());
        }
        if runs.len() < check.spec.run_count() {
            return Err(Halt::Run(check.missing_runs(self.variant)?));
        }
        Ok(runs)
    }

    fn confirms(
        &self,
        check: &Check,
        known: &[Sample<'_>],
        line: &Line,
        judge: &Judge,
    ) -> Result<bool, Halt> {
        let ms = check.timeout_ms();
        if matches!(
            self.proof.prove(&check.planned()?, &self.limits),
            ProofResult::Rejected(_)
        ) || verdict(&full_runs_at(known, ms), &self.limits).is_ruled_out()
        {
            return Ok(false);
        }

        let checker = Checker {
            proof: self.proof,
            variant: self.variant,
            limits: &self.limits,
            judge,
            size: Size::LEAST,
            known: (known.iter().filter(|sample| sample.length.is_none()))
                .map(|sample| sample.record)
                .collect(),
        };
        match checker.complete(check, self.room(ms, line))? {
            Outcome::Confirmed => Ok(true),
            Outcome::TooFewCleanRuns => self.has_clean_runs(ms),
            _ => Ok(false),
        }
    }

    /// Returns where a safety margin below the limits can be had.
    pub(crate) fn room(&self, ms: u64, line: &Line) -> Room {
        match self.aim(line) {
            _ if line.load_at(ms) < 1.0 => Room::Here,
            Aim::Roomy(_) => Room::Elsewhere,
            _ => Room::Nowhere,
        }
    }

    /// Halts unless the stored confirmations among `checks` are those that are `confirmed`, in this order.
    fn ensure_stored(&self, checks: &[&Check], confirmed: &[&Check]) -> Result<(), Halt> {
        let confirmed: Vec<PathBuf> = confirmed.iter().map(|check| check.folder.clone()).collect();
        let stored = self
            .sweep
            .of_variant(self.variant)
            .into_iter()
            .flat_map(|runs| runs.confirmations());
        let mut stored: Vec<PathBuf> = stored
            .map(|confirmation| confirmation.check.clone())
            .collect();
        stored.retain(|folder| checks.iter().any(|check| check.folder == *folder));
        if stored == confirmed {
            return Ok(());
        }
        stored.retain(|folder| !confirmed.contains(folder));
        Err(Halt::Revise(Revision {
            variant: self.variant,
            limits: self.limits.clone(),
            confirmed,
            withdrawn: stored,
        }))
    }

    fn begin_check(&self, ms: u64) -> anyhow::Result<Wave> {
        let stored = self
            .sweep
            .of_variant(self.variant)
            .map_or(&[][..], |runs| runs.checks());
        let mut spec = at_timeouts(&self.spec, &[ms], FRESH_RUNS);
        spec.limits = vec![self.limits.clone()];
        Check::begin(Searcher::Sweep, stored.len() + 1, spec, Size::LEAST, stored)
            .missing_runs(self.variant)
    }
}
