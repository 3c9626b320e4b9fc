//! The search loop: draws runs in batches until one fails, and then shrinks that run.

use std::collections::HashSet;
use std::ops::Range;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use bench_evidence::challenge::Challenge;
use bench_evidence::error::RunError;
use bench_evidence::options::engine::ClockKind;
use bench_harness::settings::Fault;
use bench_runner::runner::Reproducibility;
use bench_runner::signals::CaughtSignals;
use rustix::process::Signal;
use simtime::Coverage;

use super::candidate::Candidate;
use super::coverage::LineCoverage;
use super::knowledge::Knowledge;
use super::ledger::Ledger;
use super::{FailedTrial, Search, SearchStage, ShrunkFailure, TrialFailure};
use crate::suite::RunReport;

/// The number of runs before the full tests, since a challenge's own run can cost as much as a hundred others. Their
/// latency is at most the challenge's, so that a failure at that latency is found first.
pub(super) const CHEAP_RUNS: u64 = 32;

/// The runs that shrinking may take, and the number of messages that count as one more run.
const SHRINK_BUDGET: (u64, usize) = (3_000, 2_000);
/// The same for a script, whose interpreter is slow.
const SCRIPT_SHRINK_BUDGET: (u64, usize) = (400, 250);
/// The runs for each of the two steps of shrinking that must not be skipped once the budget is spent.
const SHRINK_RESERVE: u64 = 300;

/// Batches of runs grow up to this size, and each uses what the earlier ones revealed about the node. The sizes are
/// fixed, so that the result does not depend on `--jobs`.
const MAX_BATCH: u64 = 128;

/// The number of parallel runs per core in real time, where runs spend most of their time sleeping.
const REAL_TIME_JOBS_PER_CORE: usize = 4;

/// A search with all its options.
#[derive(Clone, Debug)]
pub struct Explorer {
    pub search: Search,
    pub challenge: Option<&'static Challenge>,
    /// Whether the search may shift the nodes' wall clocks, so that they disagree and jump.
    pub has_clock_faults: bool,
    /// The maximum number of runs for shrinking. `None` selects a budget by the kind of node.
    pub shrink_runs: Option<u64>,
    /// Stalls and coverage include the dependencies whose source paths contain one of these.
    pub(crate) included: Vec<String>,
    /// The tactics that are switched off.
    pub(crate) without: Vec<&'static str>,
}

pub struct Exploration {
    pub ledger: Ledger,
    pub first: Option<FirstFailure>,
    /// The failure, before and after shrinking.
    pub found: Option<ShrunkFailure>,
    /// The signal that ended the search early.
    pub signal: Option<Signal>,
    /// The source lines that the runs executed. `None` if the node's binary has no line-number information,
    /// or if the search ran in real time.
    pub coverage: Option<LineCoverage>,
    /// What kinds of run the search could not try on this node, and why.
    pub untried: Vec<&'static str>,
}

/// The run that ended a search, as it was stored before anything else was done with it.
pub struct FirstFailure {
    pub report: Arc<RunReport>,
    /// Whether a second run failed in the same way. `None` in real time, or if there was no complete second run.
    pub has_recurred: Option<bool>,
}

/// A progress update from a running [`Explorer`].
pub enum SearchProgress<'a> {
    Stage(SearchStage<'a>),
    /// The search has fallen back from simulated to real time. Holds the reason.
    RealTime(&'a str),
    /// A run has failed and is stored. Holds its number, its report and the names of its tactics.
    Failed(u64, &'a RunReport, &'a [&'static str]),
}

/// The state of a running search.
pub(super) struct Session<'a> {
    pub(super) search: &'a Search,
    pub(super) coverage: Option<Coverage>,
    pub(super) clock: ClockKind,
    signals: CaughtSignals,
    deadline: Option<Instant>,
    /// The runs that are left. Unlike time, they run out at the same point on any machine.
    pub(super) budget: AtomicU64,
    pub(super) messages_per_run: usize,
    /// The fingerprints of the candidates that shrinking has tried.
    pub(super) tried: Mutex<HashSet<u64>>,
}

impl Session<'_> {
    pub(super) fn may_continue(&self) -> bool {
        self.signals.arrived().is_none()
            && self.budget.load(Ordering::Relaxed) > 0
            && self
                .deadline
                .is_none_or(|deadline| Instant::now() < deadline)
    }

    fn is_real_time(&self) -> bool {
        self.clock == ClockKind::Real
    }

    pub(super) fn jobs(&self) -> usize {
        self.search.jobs.get()
            * if self.is_real_time() {
                REAL_TIME_JOBS_PER_CORE
            } else {
                1
            }
    }
}

impl Explorer {
    pub(crate) fn new(search: Search) -> Explorer {
        Explorer {
            search,
            challenge: None,
            has_clock_faults: false,
            shrink_runs: None,
            included: Vec::new(),
            without: Vec::new(),
        }
    }

    /// Searches, and stores the runs that the user may want to see in the store in `directory`.
    pub fn run(
        &self,
        directory: &Path,
        watch: &mut dyn FnMut(SearchProgress<'_>),
    ) -> Result<Exploration, RunError> {
        let (search, coverage) = (&self.search, Coverage::including(self.included.clone()));
        let mut session = Session {
            search,
            coverage: Some(coverage.clone()),
            clock: ClockKind::Simulated,
            // Catch signals between runs as well as during them.
            signals: CaughtSignals::catch()?,
            deadline: search.time.map(|time| Instant::now() + time),
            budget: search.runs.unwrap_or(u64::MAX).into(),
            messages_per_run: usize::MAX,
            tried: Mutex::default(),
        };
        let mut knowledge = Knowledge::new(&search.node.bin);
        let (mut ledger, mut drawn, mut failed, mut stored) = (Ledger::default(), 0, None, None);
        while failed.is_none() {
            let numbers = if session.may_continue() {
                self.next_batch(drawn, session.is_real_time())
            } else if self.challenge.is_some()
                && self.owes_test(&knowledge.spending)
                && session.signals.arrived().is_none()
            {
                // However short the search, it must not pass without the challenge's own run.
                (session.deadline, session.budget) = (None, 1.into());
                let number = CHEAP_RUNS.max(drawn);
                number..number + 1
            } else {
                break;
            };
            let (is_real_time, known) = (session.is_real_time(), knowledge.clone());
            let candidates = self.draw(numbers, &known, is_real_time);
            let outcome = session.first_failing(candidates, None, &mut |checked| {
                drawn += u64::from(!checked.candidate.is_follow_up);
                knowledge.add(&checked.candidate, checked.observation.as_ref());
                ledger.exercised.add(&checked.exercised);
                ledger.add(&checked.judgement, &mut checked.run);
                watch(SearchProgress::Stage(SearchStage::Search));
                if checked.failure.is_some()
                    && let Some(run) = checked.run.take()
                {
                    let report = run.store(directory);
                    watch(SearchProgress::Failed(
                        ledger.runs(),
                        &report,
                        &checked.candidate.tactics,
                    ));
                    stored = Some((checked.candidate.clone(), report));
                }
            });
            match outcome {
                Err(RunError::NotSimulated(reason)) if !is_real_time => {
                    watch(SearchProgress::RealTime(&reason));
                    session.clock = ClockKind::Real;
                }
                outcome => failed = outcome?,
            }
            knowledge.update_sites(&coverage);
            if drawn > 1
                && failed.is_none()
                && knowledge.idle_sites.is_empty()
                && knowledge.has_sites()
                && !session.is_real_time()
            {
                knowledge.idle_sites = session.sites_of(&self.idle_run());
            }
        }
        let (first, found) = match failed.zip(stored) {
            Some((failed, (candidate, report))) => {
                (session.deadline, session.coverage) = (None, None);
                let (first, failed) = confirm(&session, failed, &candidate, report);
                let mut watch = |stage: SearchStage<'_>| watch(SearchProgress::Stage(stage));
                let smallest = match first.has_recurred {
                    Some(true) => self.shrink(&mut session, &failed, &knowledge, &mut watch),
                    _ => failed.clone(),
                };
                (
                    Some(first),
                    Some(ShrunkFailure {
                        first: failed,
                        smallest,
                    }),
                )
            }
            None => {
                ledger.store_examples(directory);
                (None, None)
            }
        };
        let signal = session.signals.arrived();
        let lines = LineCoverage::new(&coverage);
        Ok(Exploration {
            ledger,
            first,
            found,
            signal,
            coverage: if session.is_real_time() { None } else { lines },
            untried: self.untried(&knowledge, &coverage, session.is_real_time()),
        })
    }

    /// Lists what a search that found nothing says nothing about.
    fn untried(
        &self,
        known: &Knowledge,
        coverage: &Coverage,
        is_real_time: bool,
    ) -> Vec<&'static str> {
        let has_lines = coverage
            .sites()
            .iter()
            .any(|(site, _)| site.source.is_some());
        let mut untried = vec![match () {
            () if is_real_time => "stalls and aimed faults, which need simulated time",
            () if !known.has_sites() => {
                "races between threads, since this node's runtime has no stall points"
            }
            () if !has_lines => {
                "races between two locks or calls, since this node can be stalled only at those, not at each line"
            }
            () => "",
        }];
        untried.retain(|text| !text.is_empty());
        let owes_stage = self.challenge.is_some() && self.owes_test(&known.spending);
        untried.extend(owes_stage.then_some("the challenge's own run (test --challenge)"));
        if !self.search.settings.nemesis.faults.contains(Fault::Kill) {
            untried.push("restarts (--nemesis kill)");
        } else if !self.search.settings.nemesis.faults.has_power_loss() {
            untried.push("missing syncs (--nemesis power)");
        }
        untried
    }

    fn next_batch(&self, start: u64, is_real_time: bool) -> Range<u64> {
        // In real time, runs do not depend on the results of earlier runs, so one batch holds them all.
        let size = if is_real_time {
            u64::MAX
        } else {
            (3 * start + 1).min(MAX_BATCH)
        };
        start
            ..start
                .saturating_add(size)
                .min(self.search.runs.unwrap_or(u64::MAX))
    }

    fn shrink(
        &self,
        session: &mut Session<'_>,
        first: &FailedTrial,
        known: &Knowledge,
        watch: &mut dyn FnMut(SearchStage<'_>),
    ) -> FailedTrial {
        let (runs, messages_per_run) = if known.is_script {
            SCRIPT_SHRINK_BUDGET
        } else {
            SHRINK_BUDGET
        };
        let (runs, reserve) = self
            .shrink_runs
            .map_or((runs, SHRINK_RESERVE), split_shrink_runs);
        session.messages_per_run = messages_per_run;
        session.budget = runs.into();
        if TrialFailure::can_shrink(&first.failure) {
            session.shrink(first, reserve, watch)
        } else {
            first.clone()
        }
    }
}

/// Repeats a failed run. The outcome only labels the failure: what a client has seen stays seen.
fn confirm(
    session: &Session<'_>,
    mut failed: FailedTrial,
    candidate: &Candidate,
    mut report: RunReport,
) -> (FirstFailure, FailedTrial) {
    let is_real_time = report.case.config.clock == ClockKind::Real;
    let has_recurred = (!is_real_time)
        .then(|| session.recurs(candidate, &failed.failure))
        .flatten();
    report.repetition = Some(match has_recurred {
        _ if is_real_time => Reproducibility::RealTime,
        Some(false) => Reproducibility::Differs,
        _ => Reproducibility::Unchecked,
    });
    let report = Arc::new(report);
    failed.failure.report = is_real_time.then(|| Arc::clone(&report));
    (
        FirstFailure {
            report,
            has_recurred,
        },
        failed,
    )
}

/// Divides a limit on all runs of shrinking into the budget, and the size of each of the two reserves.
fn split_shrink_runs(limit: u64) -> (u64, u64) {
    let reserve = SHRINK_RESERVE.min(limit / 4);
    (limit - 2 * reserve, reserve)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reserves_are_part_of_a_limit_on_shrinking() {
        assert_eq!(
            [0, 1, 40, 3_600].map(split_shrink_runs),
            [(0, 0), (1, 0), (20, 10), (3_000, 300)]
        );
    }
}
