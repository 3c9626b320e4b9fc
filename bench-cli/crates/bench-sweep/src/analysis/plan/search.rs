//! Searches one series for its best timeout: short runs find where it lies, and fresh runs of full length confirm it.

use std::cmp::Ordering;
use std::path::{Path, PathBuf};

use bench_runner::causes::Defect;
use bench_runner::options::engine::EngineKind;

use super::check::awaits_repetition;
use super::check::is_inconclusive;
use super::check::{FRESH_RUNS, MAX_CHECKS, Room, Ruling, rule};
use super::initial_run::CLEAR_MISS;
use super::line::{Aim, Line, Sample, rounded};
use super::loss::loses_at_any_timeout;
use super::short_runs::{FAR_OFF, ShortRun, max_messages, saves_time};
use super::wave::at_timeouts;
use super::{Batch, Halt, Revision, Wave, proposal};
use crate::analysis::SweepRuns;
use crate::analysis::conclusions::{CLEAR_GAIN, MIN_GAIN};
use crate::analysis::passing::{Judge, NextRun};
use crate::analysis::proof::{Blame, Proof, prove};
use crate::analysis::runs::{Check, Failure, NodeVariant, Purpose};
use crate::analysis::service::Baseline;
use crate::record::RunRecord;
use crate::spec::{Limits, RunSpec, SweepSpec};

/// After so many failed checks, only the source's own timeout is left to try.
const MAX_FAILED_CHECKS: usize = 2;
const MAX_PROBE_WAVES: usize = 3;

/// The runs of one variant that differ only in their timeout, and the limits within which the best is wanted.
pub(super) struct Search<'a> {
    /// All attempts, of every variant.
    pub sweep: &'a SweepRuns,
    pub variant: NodeVariant,
    /// It has one value of each parameter but the timeout.
    pub spec: SweepSpec,
    /// Any run of `spec`.
    pub run: RunSpec,
    pub limits: Limits,
    /// The timeout of the node's source.
    pub source_timeout_ms: Option<u64>,
    /// The answer of the version before. It stays unless another is clearly better, so that equal code gets equal figures.
    pub earlier_ms: Option<u64>,
    /// Where simulated time has ended. If that is confirmed, the search is over.
    pub proposed_ms: Option<u64>,
    /// The listed timeouts, if the search must stay between them.
    pub range_ms: Option<(u64, u64)>,
}

/// How a search has ended.
#[derive(Clone, Debug)]
pub(super) struct Found {
    pub confirmed_ms: Option<u64>,
    pub aim: Aim,
    pub line: Line,
}

impl<'a> Search<'a> {
    pub(super) fn new(
        sweep: &'a SweepRuns,
        variant: NodeVariant,
        spec: SweepSpec,
        limits: Limits,
    ) -> anyhow::Result<Search<'a>> {
        let run = spec.first_run()?;
        let proposed_ms = proposal::first_timeout_ms(sweep, variant, limits);
        Ok(Search {
            sweep,
            variant,
            spec,
            run,
            limits,
            source_timeout_ms: None,
            earlier_ms: None,
            proposed_ms,
            range_ms: None,
        })
    }

    fn has(&self, run: &RunSpec) -> bool {
        run.differs_only_in_timeout(&self.run)
    }

    fn buildable_runs(&self, spec: &SweepSpec) -> anyhow::Result<Vec<RunSpec>> {
        let mut runs = spec.runs()?;
        runs.retain(|run| {
            !self
                .unbuildable_ms()
                .any(|ms| run.batch_timeout_ms() == Some(ms))
        });
        Ok(runs)
    }

    fn unbuildable_ms(&self) -> impl Iterator<Item = u64> {
        // The timeout of a batcher needs no build.
        let timeouts: &[u64] = if self.variant.batcher {
            &[]
        } else {
            &self.sweep.unbuildable_ms
        };
        timeouts.iter().copied()
    }

    /// Lists the last attempts in the series that have one of `purposes`.
    pub(super) fn samples(&self, purposes: &[Purpose]) -> Vec<Sample<'a>> {
        let mut attempts = self.sweep.attempts();
        attempts.retain(|attempt| attempt.retried.is_none() && attempt.variant == self.variant);
        attempts
            .retain(|attempt| purposes.contains(&attempt.purpose) && self.has(&attempt.record.run));
        attempts.iter().map(Sample::of).collect()
    }

    /// Returns the result of the `short` run, if it has been made.
    pub(super) fn short_sample(&self, short: &RunSpec) -> Option<Sample<'a>> {
        self.samples(&[Purpose::Probe]).into_iter().find(|sample| {
            sample.record.run.batch_timeout == short.batch_timeout
                && sample
                    .length
                    .is_some_and(|length| length.operations == short.settings.time_limit)
        })
    }

    pub(super) fn aim(&self, line: &Line) -> Aim {
        if let Some((shortest, longest)) = self.range_ms {
            return line.aim(shortest, longest);
        }
        let Some(bound) = self.limits.timeout_bound_ms() else {
            return line.aim(1, line.points.last().map_or(0, |longest| longest.ms as u64));
        };
        match line.aim(1, bound) {
            // Such a timer may be longer than any latency, if values that a partition held up still arrive in time.
            Aim::TooCostly(_) if line.delays_nothing() => line.aim(
                1,
                bound.max(self.run.settings.recovery.as_millis() as u64 / 2),
            ),
            aim => aim,
        }
    }

    /// Probes around `center_ms`, and then nearer to where the line points. Returns `known` with the probes.
    pub(super) fn probe(
        &self,
        mut known: Vec<Sample<'a>>,
        center_ms: f64,
    ) -> Result<Vec<Sample<'a>>, Halt> {
        const WIDE: f64 = 1.33;
        const NARROW: f64 = 1.1;
        let mut next = (center_ms, WIDE);
        for _ in 0..MAX_PROBE_WAVES {
            if loses_at_any_timeout(&self.samples(&[Purpose::Probe])) {
                break;
            }
            let (center, spread) = next;
            let longest = self
                .limits
                .timeout_bound_ms()
                .map_or(f64::INFINITY, |bound| center.max(bound as f64));
            let mut timeouts = vec![
                rounded(center / spread),
                rounded((center * spread).min(longest)),
            ];
            timeouts.dedup();
            // The longer probe of a node that swamps its batcher would take minutes, so the shorter one comes first.
            if self.variant == NodeVariant::BATCHER
                && self.run.engine == EngineKind::Simulated
                && known.is_empty()
            {
                let first = self.probes_at(&timeouts[..1])?;
                if first.iter().any(Sample::spoils_forecast) {
                    return Ok(first);
                }
            }
            known.extend(self.probes_at(&timeouts)?);
            let mut line = Line::new(&known, &self.limits);
            self.stay_on_correct_side(&mut line, &known);
            next = match (
                self.aim(&line).timeout_ms(),
                line.failed_ms.iter().copied().reduce(f64::min),
            ) {
                (Some(ms), _) if line.covers(ms) || !self.is_worth_a_probe(ms) => break,
                (Some(ms), _) => (ms as f64, NARROW),
                // A shorter timeout may bring in the values that were missing.
                (None, Some(ms))
                    if line.points.is_empty()
                        && known.iter().any(|sample| sample.record.has_lost_values()) =>
                {
                    (ms / (2.0 * WIDE), WIDE)
                }
                (None, _) => break,
            };
        }
        Ok(known)
    }

    fn is_worth_a_probe(&self, ms: u64) -> bool {
        saves_time(&self.run)
            && self
                .limits
                .timeout_bound_ms()
                .is_none_or(|bound| ms <= bound)
    }

    pub(super) fn probes_at(&self, timeouts_ms: &[u64]) -> Result<Vec<Sample<'a>>, Halt> {
        let mut samples = Vec::new();
        let mut missing = Vec::new();
        for full in self.buildable_runs(&at_timeouts(&self.spec, timeouts_ms, 1))? {
            let short = ShortRun::Probe.of(&full, self.spec.seed);
            match self.short_sample(&short) {
                Some(sample) => samples.push(sample),
                None => missing.push(short),
            }
        }
        if missing.is_empty() {
            return Ok(samples);
        }
        let timeouts: Vec<String> = missing
            .iter()
            .filter_map(RunSpec::batch_timeout_ms)
            .map(|ms| ms.to_string())
            .collect();
        let note = format!(
            "Trying {} ms{}",
            timeouts.join(" and "),
            self.variant.suffix()
        );
        let max_messages = missing
            .iter()
            .map(|short| max_messages(short, &self.run, &[self.limits]))
            .max();
        let batch = Batch::like(self.variant, Purpose::Probe, &self.spec, missing)?;
        Halt::run(
            note,
            Batch {
                max_messages,
                ..batch
            },
        )
    }

    /// Returns a whole run at the most promising timeout, if `probes` point to none that passes. They cannot decide that.
    pub(super) fn second_opinion(&self, probes: &[Sample<'a>]) -> Result<Option<Sample<'a>>, Halt> {
        let line = Line::new(probes, &self.limits);
        let aim = self.aim(&line);
        let timeouts = line
            .points
            .iter()
            .map(|point| point.ms as u64)
            .chain(aim.timeout_ms());
        let closest = timeouts.min_by(|a, b| line.load_at(*a).total_cmp(&line.load_at(*b)));
        let shortest_listed = self
            .run
            .batch_timeout_ms()
            .filter(|ms| line.load_at(*ms) < FAR_OFF);
        let promising = match aim {
            // Latency may begin to fall only below the probes, as for a batch that is full before its time.
            Aim::TooSlow => shortest_listed.or(closest),
            Aim::TooCostly(_) => closest,
            Aim::Roomy(_) | Aim::Squeezed(_) => None,
        };
        let Some(ms) = promising else { return Ok(None) };
        let purpose = if self.source_timeout_ms == Some(ms) {
            Purpose::Grid
        } else {
            Purpose::Search
        };
        let note = format!("Measuring {ms} ms in a full run");
        Ok(self
            .whole_runs(&at_timeouts(&self.spec, &[ms], 1), purpose, &note)?
            .pop())
    }

    /// Returns the runs of `spec`. Halts to make the missing ones, for `purpose`.
    pub(super) fn whole_runs(
        &self,
        spec: &SweepSpec,
        purpose: Purpose,
        note: &str,
    ) -> Result<Vec<Sample<'a>>, Halt> {
        let mut missing = self.buildable_runs(spec)?;
        let mut samples = self.samples(&[Purpose::Grid, Purpose::Search, Purpose::AsWritten]);
        samples.retain(|sample| {
            missing
                .iter()
                .any(|run| run.slot() == sample.record.run.slot())
        });
        missing.retain(|run| {
            samples
                .iter()
                .all(|sample| sample.record.run.slot() != run.slot())
        });
        if missing.is_empty() {
            return Ok(samples);
        }
        Halt::run(
            note,
            Batch::new(self.variant, purpose, spec.clone(), missing),
        )
    }

    /// Lists the checks in this series within these limits, oldest first.
    pub(super) fn checks(&self) -> Vec<&'a Check> {
        let checks = self
            .sweep
            .of_variant(self.variant)
            .into_iter()
            .flat_map(|runs| &runs.checks);
        let bounds = self.limits.goal().bounds;
        checks
            .filter(|check| {
                check.goal.bounds == bounds && check.planned().is_ok_and(|run| self.has(&run))
            })
            .collect()
    }

    /// Checks timeouts with fresh runs until one is confirmed, and no other is expected to be clearly better.
    pub(super) fn confirm(&self, mut known: Vec<Sample<'a>>) -> Result<Found, Halt> {
        let checks = self.checks();
        for check in &checks {
            known.extend(self.fresh_runs(check)?.into_iter().map(Sample::whole));
        }
        let failures = self.sweep.failures();
        let failed_checks = checks.iter().filter(|check| {
            in_order(&check.runs)
                .first()
                .is_some_and(|run| run.has_failed())
        });
        let failed_checks: Vec<u64> = failed_checks.map(|check| check.timeout_ms()).collect();
        let mut line = self.safe_line(&known, &failures, &failed_checks)?;
        // If the source's own timeout is too long, nothing may have been measured below the failures.
        if self.range_ms.is_none()
            && line
                .points
                .first()
                .is_some_and(|shortest| shortest.ms > line.ceiling_ms)
            && self.sweep.is_too_slow_as_written()
        {
            known.extend(self.probes_at(&[rounded(line.ceiling_ms)])?);
            line = self.safe_line(&known, &failures, &failed_checks)?;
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
        let may_go_on = failed_checks.len() < MAX_FAILED_CHECKS + usize::from(best.is_none())
            && checks.len() < MAX_CHECKS
            && !self.is_starving();
        let next = match (best, last_chance(&checks, &line)) {
            _ if checks.is_empty()
                && self
                    .proposed_ms
                    .is_some_and(|ms| !line.failed_ms.contains(&(ms as f64))) =>
            {
                self.proposed_ms
            }
            (Some(_), _) if best == self.proposed_ms => None,
            // The failed checks have only shown that a patch is unsafe.
            (None, _) if failed_checks.len() == MAX_FAILED_CHECKS => self
                .source_timeout_ms
                .filter(|ms| self.may_pass(*ms, &line, &known)),
            (None, Some(cautious_ms)) => Some(cautious_ms),
            _ => self.next_to_check(aim, &line, &known, best),
        };
        log::debug!(
            "search for {}: {aim:?} from {:?}; failed at {:?} ms, confirmed {best:?}, next {next:?}",
            self.limits.short(),
            line.points,
            line.failed_ms
        );
        match next {
            Some(ms) if may_go_on && checks.iter().all(|check| check.timeout_ms() != ms) => {
                Err(Halt::Run(self.new_check(ms)?))
            }
            // The missing runs may have hidden the timeout that passes.
            _ if best.is_none()
                && known
                    .iter()
                    .any(|sample| awaits_repetition(sample.record, &self.limits)) =>
            {
                Err(Halt::Machine)
            }
            _ => Ok(Found {
                confirmed_ms: best,
                aim,
                line,
            }),
        }
    }

    /// Returns whether several checks behind a batcher were too slow, and one of them by far. Requests then queue in the
    /// node while its replies wait, which no line predicts.
    pub(super) fn is_starving(&self) -> bool {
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
    fn is_too_slow(&self, run: &RunRecord, factor: f64) -> bool {
        run.has_failed()
            || Sample::whole(run)
                .missed(&self.limits, factor)
                .iter()
                .any(|metric| metric.is_latency())
    }

    /// Bounds `line` by the timeouts among `known` that are shown to break the node.
    fn stay_on_correct_side(&self, line: &mut Line, known: &[Sample<'_>]) {
        let records = known.iter().map(|sample| sample.record);
        for failed in
            records.filter(|record| record.has_failed() && self.sweep.is_made_certain(record))
        {
            let ms = failed.batch_timeout_ms().unwrap_or(0) as f64;
            let timeouts = line.points.iter().map(|point| point.ms);
            let correct = timeouts.filter(|other| *other != ms);

            // The line cannot tell where the failures begin, so go halfway to the nearest correct timeout.
            match self.sweep.side_of(failed) {
                Some(Ordering::Greater) => {
                    let below = correct.filter(|other| *other < ms).fold(ms / 4.0, f64::max);
                    line.ceiling_ms = line.ceiling_ms.min((below * ms).sqrt());
                }
                Some(Ordering::Less) => {
                    let above = correct.filter(|other| *other > ms).fold(ms * 4.0, f64::min);
                    line.floor_ms = line.floor_ms.max((above * ms).sqrt());
                }
                Some(Ordering::Equal) | None => {}
            }
        }
    }

    /// Returns the line through `known`, without the timeouts that are unsafe for other reasons than their figures.
    fn safe_line(
        &self,
        known: &[Sample<'_>],
        failures: &[Failure<'_>],
        failed_checks_ms: &[u64],
    ) -> anyhow::Result<Line> {
        let mut line = Line::new(known, &self.limits);
        let failed = failures
            .iter()
            .filter(|failure| failure.blame != Blame::Machine);
        let failed = failed
            .map(|failure| &failure.attempt.record.run)
            .filter(|run| self.has(run));
        line.failed_ms.extend(
            failed
                .filter_map(RunSpec::batch_timeout_ms)
                .map(|ms| ms as f64),
        );
        line.failed_ms
            .extend(self.unbuildable_ms().map(|ms| ms as f64));
        self.stay_on_correct_side(&mut line, known);
        for &ms in failed_checks_ms {
            line.failed_ms.push(ms as f64);
            // The line cannot tell where failures begin, so go halfway to the source's own timeout.
            if let Some(source_ms) = self.source_timeout_ms.filter(|source_ms| *source_ms < ms) {
                line.ceiling_ms = line.ceiling_ms.min(((source_ms.max(1) * ms) as f64).sqrt());
            }
        }
        for failed in self.sweep.rejected_with_partitions(&self.run) {
            let ms = failed.batch_timeout_ms().unwrap_or(0) as f64;
            line.failed_ms.push(ms);
            match self.sweep.ceiling_below_ms(&failed.run) {
                Some(ceiling) => line.ceiling_ms = line.ceiling_ms.min(ceiling),
                // A node that gives up after some ticks gives up sooner at a shorter timeout.
                None => line.floor_ms = line.floor_ms.max(ms),
            }
        }
        if let Some(source_timeout_ms) = self.source_timeout_ms {
            line.avoid_poor_service(known, &Baseline::new(self.sweep), source_timeout_ms);
        }
        // The stable latency omits the wait of clients, and so sets no bound beyond the listed timeouts.
        if known
            .iter()
            .any(|sample| sample.record.causes().of(Defect::ClientWaits).is_some())
            && let Some(longest) = self
                .spec
                .runs()?
                .iter()
                .filter_map(RunSpec::batch_timeout_ms)
                .max()
        {
            line.ceiling_ms = line.ceiling_ms.min(longest as f64);
        }
        Ok(line)
    }

    /// Returns the runs of `check` up to its first miss. Later ones depend on how many ran at a time.
    fn fresh_runs(&self, check: &'a Check) -> Result<Vec<&'a RunRecord>, Halt> {
        let runs = in_order(&check.runs);
        if let Some(count) =
            (1..=runs.len()).find(|count| is_ruled_out(&runs[..*count], &self.limits))
        {
            return Ok(runs[..count].to_vec());
        }
        if runs.len() < check.spec.run_count() {
            return Err(Halt::Run(self.check_wave(
                check.spec.clone(),
                &check.folder,
                &check.runs,
            )?));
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
        let is_contradicted = self.source_timeout_ms != Some(ms) && self.is_contradicted(ms, known);
        if is_contradicted
            || matches!(
                prove(self.sweep, &check.planned()?, &self.limits),
                Proof::Rejected(_)
            )
            || is_ruled_out(&full_runs_at(known, ms), &self.limits)
        {
            return Ok(false);
        }
        if is_inconclusive(&check.runs, &self.limits)
            && !self.sweep.has_confirmed(self.variant, check)
        {
            return Err(Halt::Machine);
        }

        match rule(&check.runs, self.room(ms, line), &self.limits, judge) {
            Ruling::NeedsMoreRuns => {
                let longer =
                    at_timeouts(&check.spec, &[ms], check.spec.grid.repetitions + FRESH_RUNS);
                Err(Halt::Run(self.check_wave(
                    longer,
                    &check.folder,
                    &check.runs,
                )?))
            }
            ruling => Ok(ruling == Ruling::Confirmed),
        }
    }

    /// The source's own timeout needs no room. It yields only to a better one, or if a run misses.
    pub(super) fn room(&self, ms: u64, line: &Line) -> Room {
        match self.aim(line) {
            _ if self.source_timeout_ms == Some(ms) || line.load_at(ms) < 1.0 => Room::Here,
            Aim::Roomy(_) => Room::Elsewhere,
            _ => Room::Nowhere,
        }
    }

    /// Returns whether a somewhat shorter timeout was too slow. The fresh runs at `ms` were then lucky.
    fn is_contradicted(&self, ms: u64, known: &[Sample<'_>]) -> bool {
        let goal = self.limits.goal();
        let shorter = known
            .iter()
            .filter(|sample| sample.length.is_none())
            .map(|sample| sample.record);
        let shorter = shorter.filter(|record| {
            record
                .batch_timeout_ms()
                .is_some_and(|other| (ms / 2..ms).contains(&other))
        });
        shorter
            .filter(|record| record.is_ok() && !record.is_late())
            .any(|record| {
                goal.missed_by(&[record])
                    .iter()
                    .any(|metric| metric.is_latency())
            })
    }

    /// Returns the messages by which timeouts compete. The source's own wins a tie.
    fn score(&self, line: &Line, ms: u64) -> f64 {
        let handicap = if self.source_timeout_ms == Some(ms) {
            1.0 - MIN_GAIN
        } else {
            1.0
        };
        line.messages_at(ms) * handicap
    }

    fn next_to_check(
        &self,
        aim: Aim,
        line: &Line,
        known: &[Sample<'_>],
        best: Option<u64>,
    ) -> Option<u64> {
        let aimed = match aim {
            Aim::Roomy(ms) | Aim::Squeezed(ms) => Some(self.earlier_near(ms, line).unwrap_or(ms)),
            Aim::TooCostly(_) | Aim::TooSlow => None,
        };
        let source_ms = self
            .source_timeout_ms
            .filter(|ms| self.may_pass(*ms, line, known));
        if source_ms.is_some() && has_no_effect(line) {
            return source_ms;
        }
        // Only whole runs can show that the change is not worth a patch.
        if let (Some(ms), Some(best)) = (source_ms, best)
            && ms != best
            && self.checks().iter().all(|check| check.timeout_ms() != ms)
            && self.may_be_as_good(ms, line.messages_at(best))
        {
            return source_ms;
        }
        // A shorter timeout saves no messages, whatever a short run has read.
        let source_ms = source_ms.filter(|ms| best.is_none_or(|best| *ms > best));
        let next = source_ms
            .into_iter()
            .chain(aimed)
            .min_by(|a, b| self.score(line, *a).total_cmp(&self.score(line, *b)))?;
        let Some(best) = best else {
            return (source_ms.is_some() || !has_no_effect(line)).then_some(next);
        };
        // Messages fall at most in proportion to the timeout. Half of an expected gain may be the line's error.
        let share =
            (self.score(line, next) / self.score(line, best)).max(best as f64 / next as f64);
        (share < 1.0 - 2.0 * MIN_GAIN).then_some(next)
    }

    /// Returns whether the first whole run at the source's own timeout leaves it open that `messages` are no saving.
    fn may_be_as_good(&self, source_timeout_ms: u64, messages: f64) -> bool {
        let rows = self.samples(&[Purpose::Grid, Purpose::AsWritten]);
        full_runs_at(&rows, source_timeout_ms)
            .into_iter()
            .filter(|row| row.run.repetition == 1 && self.limits.are_met_by(row))
            .filter_map(RunRecord::msgs_per_op)
            .any(|own| own * (1.0 - CLEAR_GAIN) < messages)
    }

    /// Returns the answer of the version before for the first check, if it is within the error of short runs from `aimed`.
    fn earlier_near(&self, aimed: u64, line: &Line) -> Option<u64> {
        const MAX_FACTOR: f64 = 1.1;
        let earlier = self.earlier_ms?;
        let is_near = (1.0 / MAX_FACTOR..=MAX_FACTOR).contains(&(earlier as f64 / aimed as f64));
        (is_near && self.checks().is_empty() && !line.failed_ms.contains(&(earlier as f64)))
            .then_some(earlier)
    }

    /// Returns whether `ms` has runs, all of them were within the limits, and no other run speaks against it.
    fn may_pass(&self, ms: u64, line: &Line, known: &[Sample<'_>]) -> bool {
        let mut samples = known
            .iter()
            .filter(|sample| sample.record.batch_timeout_ms() == Some(ms))
            .peekable();
        let is_too_costly = full_runs_at(known, ms).is_empty() && line.is_too_costly(ms);
        samples.peek().is_some()
            && !is_too_costly
            && !line.failed_ms.contains(&(ms as f64))
            && samples
                .all(|sample| sample.record.is_ok() && sample.missed(&self.limits, 1.0).is_empty())
    }

    /// Halts unless the stored confirmations among `checks` are those that are `confirmed`, in this order.
    fn ensure_stored(&self, checks: &[&Check], confirmed: &[&Check]) -> Result<(), Halt> {
        let confirmed: Vec<PathBuf> = confirmed.iter().map(|check| check.folder.clone()).collect();
        let stored = self
            .sweep
            .of_variant(self.variant)
            .into_iter()
            .flat_map(|runs| &runs.confirmations);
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
            limits: self.limits,
            confirmed,
            withdrawn: stored,
        }))
    }

    /// Starts a check, whose seeds differ from those of the grid and of earlier checks.
    fn new_check(&self, ms: u64) -> anyhow::Result<Wave> {
        let number = self
            .sweep
            .of_variant(self.variant)
            .map_or(0, |runs| runs.checks.len())
            + 1;
        let mut spec = at_timeouts(&self.spec, &[ms], FRESH_RUNS);
        spec.seed = spec
            .seed
            .wrapping_sub(u64::from(FRESH_RUNS) * number as u64);
        spec.limits = vec![self.limits];
        self.check_wave(
            spec,
            &Path::new(NodeVariant::SEARCH_FOLDER).join(Check::folder_name(number)),
            &[],
        )
    }

    fn check_wave(
        &self,
        spec: SweepSpec,
        folder: &Path,
        done: &[RunRecord],
    ) -> anyhow::Result<Wave> {
        let mut runs = spec.runs()?;
        runs.retain(|run| {
            done.iter()
                .all(|record| record.run.repetition != run.repetition)
        });
        let note = format!(
            "Confirming {} ms{}",
            spec.first_run()?.batch_timeout_ms().unwrap_or(0),
            self.variant.suffix()
        );
        let batch = Batch::new(self.variant, Purpose::Check, spec, runs);
        Ok(Wave::new(
            note,
            Batch {
                folder: self.variant.folder().join(folder),
                ends_at_miss: Some(self.limits),
                ..batch
            },
        ))
    }
}

/// Returns a cautious timeout for the last check, since the line has misled all others.
fn last_chance(rejected: &[&Check], line: &Line) -> Option<u64> {
    let shortest = rejected.iter().map(|check| check.timeout_ms()).min()?;
    let half = rounded(shortest as f64 / 2.0);
    (rejected.len() + 1 == MAX_CHECKS && line.load_at(half) < 1.0 && half as f64 > line.floor_ms)
        .then_some(half)
}

/// Returns whether neither messages nor latency depend on the timeout, as for a node that does not read it.
fn has_no_effect(line: &Line) -> bool {
    let [first, .., last] = &line.points[..] else {
        return false;
    };
    line.delays_nothing() && last.messages > first.messages * (1.0 - MIN_GAIN)
}

fn full_runs_at<'a>(samples: &[Sample<'a>], ms: u64) -> Vec<&'a RunRecord> {
    let full = samples
        .iter()
        .filter(|sample| sample.length.is_none())
        .map(|sample| sample.record);
    full.filter(|record| record.is_result() && record.batch_timeout_ms() == Some(ms))
        .collect()
}

/// Returns the repetitions from the first on, up to one that is missing.
fn in_order(runs: &[RunRecord]) -> Vec<&RunRecord> {
    (1..)
        .map_while(|repetition| {
            runs.iter()
                .find(|record| record.run.repetition == repetition)
        })
        .collect()
}

fn is_ruled_out(runs: &[&RunRecord], limits: &Limits) -> bool {
    Judge::default()
        .judge(limits, runs, NextRun::Unknown)
        .is_ruled_out()
}

/// Returns whether the `runs` of a check so far have decided against its timeout.
pub(crate) fn has_lost(runs: &[RunRecord], limits: &Limits) -> bool {
    is_ruled_out(&in_order(runs), limits)
}
