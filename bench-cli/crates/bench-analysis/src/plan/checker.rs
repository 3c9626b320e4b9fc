//! Checks a proposed configuration with fresh runs. The search of `sweep` and the race of `tune` both end here.

use std::path::Path;

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Limits, RunSpec, SweepSpec};

use super::line::constant_latency_ms;
use super::{Halt, RunBatch, Wave};
use crate::Proof;
use crate::check::{FRESH_RUNS, Room, Ruling, is_inconclusive, rule};
use crate::passing::{ConfigurationVerdict, Judge, NextRun};
use crate::proof::{CLEAN_RUNS, CLEAR_MISS, CleanRuns, Delay, LateValues};
use crate::runs::{Check, NodeVariant, Purpose, Searcher};

pub(super) struct Checker<'a> {
    pub(super) proof: Proof<'a>,
    pub(super) variant: NodeVariant,
    pub(super) limits: &'a Limits,
    pub(super) judge: &'a Judge,
    pub(super) size: Size,
    /// The runs of full length that the search knows.
    pub(super) known: Vec<&'a RunRecord>,
}

/// How many runs a check gets: at least `min` while none misses, and no more than `max` after that.
#[derive(Clone, Copy, Debug)]
pub(super) struct Size {
    pub(super) min: u32,
    pub(super) max: u32,
}

impl Size {
    /// No more runs than the verdict needs.
    pub(super) const LEAST: Size = Size {
        min: FRESH_RUNS,
        max: u32::MAX,
    };
}

/// What the runs of a check show.
#[derive(Clone, Copy, Debug)]
pub(super) enum Outcome<'a> {
    Confirmed,
    /// The results are so close to a limit that more runs are needed to decide.
    TooFewRuns,
    /// The runs would confirm the configuration, but a [rare delay](LateValues::clean_runs) asks for more.
    TooFewCleanRuns,
    /// Runs within the limits are luck, since a shorter timeout has had this delay.
    BeyondDelay(Delay<'a>),
    /// They are luck, since a nearby timeout was too slow.
    Contradicted,
    Rejected,
}

impl<'a> Checker<'a> {
    /// Halts to add runs to `check` while they can change its outcome, and then returns that.
    pub(super) fn complete(&self, check: &Check, room: Room) -> Result<Outcome<'a>, Halt> {
        let outcome = self.outcome(check, room)?;
        if matches!(outcome, Outcome::BeyondDelay(_) | Outcome::Contradicted) {
            return Ok(outcome);
        }
        if is_inconclusive(&check.runs, self.limits)
            && !self.proof.runs().has_confirmed(self.variant, check)
        {
            return Err(Halt::Inconclusive);
        }

        let Some(repetitions) = self.next_size(check, outcome) else {
            return Ok(outcome);
        };
        let mut longer = check.clone();
        longer.spec.grid.repetitions = repetitions;
        Err(Halt::Run(longer.missing_runs(self.variant)?))
    }

    /// Judges `check` by the runs that it has.
    pub(super) fn outcome(&self, check: &Check, room: Room) -> anyhow::Result<Outcome<'a>> {
        let run = check.planned()?;
        if let Some(delay) = LateValues::new(self.proof, self.variant, self.limits).ruling_out(&run)
        {
            return Ok(Outcome::BeyondDelay(delay));
        }
        if self.is_contradicted(&run) {
            return Ok(Outcome::Contradicted);
        }

        // The user has chosen this value, often because a run passed with it. So only its own runs speak for it.
        let room = if self.proof.runs().is_as_written(&run) {
            Room::Nowhere
        } else {
            room
        };
        match rule(&check.runs, room, self.limits, self.judge) {
            Ruling::Confirmed => {}
            Ruling::NeedsMoreRuns => return Ok(Outcome::TooFewRuns),
            Ruling::Rejected => return Ok(Outcome::Rejected),
        }

        Ok(match self.clean_runs(&run) {
            CleanRuns::Enough => Outcome::Confirmed,
            CleanRuns::TooFew => Outcome::TooFewCleanRuns,
            CleanRuns::Refuted => Outcome::Rejected,
        })
    }

    fn clean_runs(&self, run: &RunSpec) -> CleanRuns {
        LateValues::new(self.proof, self.variant, self.limits).clean_runs(run)
    }

    /// Returns whether a whole run at a nearby timeout shows that `run` can be too slow. The code's own needs no such margin.
    ///
    /// Any miss at a somewhat shorter timeout shows that, and so does a max that would miss if its value had waited
    /// for one batch of the longer timeout. A miss at a slightly longer timeout does if it remains one when it is
    /// scaled down in proportion: a max of 2300 ms at 470 ms speaks against 440 ms, for a limit of 2000 ms.
    fn is_contradicted(&self, run: &RunSpec) -> bool {
        let Some(ms) = run.batch_timeout_ms() else {
            return false;
        };
        if self.proof.runs().has_source_values(run) {
            return false;
        }

        // A timeout above the network's latency may well be faster than one below it.
        let network_ms = constant_latency_ms(run) as u64;
        let shortest_ms = if ms > network_ms {
            (ms / 2).max(network_ms + 1)
        } else {
            ms / 2
        };
        let nearby_ms = shortest_ms..=ms + ms / 10;
        self.known.iter().any(|other| {
            let other_ms = other.batch_timeout_ms().unwrap_or(0);
            let speaks_against = |&(metric, load): &(Metric, f64)| match self.limits.bound(metric) {
                // A far miss at a longer timeout is a delay, which asks for clean runs instead.
                _ if other_ms > ms => (other_ms as f64 / ms as f64..CLEAR_MISS).contains(&load),
                Some(limit_ms) if metric == Metric::Max => {
                    load + (ms - other_ms) as f64 / limit_ms >= 1.0
                }
                _ => load >= 1.0,
            };
            other_ms != ms
                && nearby_ms.contains(&other_ms)
                && other.run.differs_only_in_timeout(run)
                && other.is_ok()
                && !other.is_late()
                && (self.limits.loads(&[other]).iter())
                    .any(|load| load.0.is_latency() && speaks_against(load))
        })
    }

    /// Judges those runs of `check` that say something about the node, and predicts nothing.
    pub(super) fn verdict_so_far(&self, check: &Check) -> ConfigurationVerdict {
        let results: Vec<&RunRecord> = check.runs.iter().filter(|run| run.is_result()).collect();
        self.judge.judge(self.limits, &results, NextRun::Unknown)
    }

    /// Returns the number of runs to which `check` grows, if it does.
    fn next_size(&self, check: &Check, outcome: Outcome<'_>) -> Option<u32> {
        let size = check.spec.grid.repetitions;
        let Size { min, max } = self.size;

        // It doubles, since a bad configuration usually fails early.
        if size < min && self.verdict_so_far(check).is_within_limits() {
            return Some(min.min(2 * size));
        }

        let is_open = matches!(outcome, Outcome::TooFewRuns) || self.lacks_clean_runs(check);
        (is_open && check.is_complete() && size < max).then(|| max.min(size + FRESH_RUNS))
    }

    /// Returns whether a check of `tune` needs more clean runs.
    ///
    /// Whether the configuration leaves room below the limits is known only after its check. A sweep makes these
    /// runs itself, since it may be able to simulate them.
    fn lacks_clean_runs(&self, check: &Check) -> bool {
        check.owner == Searcher::Tune
            && check.runs.len() < CLEAN_RUNS
            && self.verdict_so_far(check).is_within_limits()
            && check
                .planned()
                .is_ok_and(|run| self.clean_runs(&run) == CleanRuns::TooFew)
    }
}

impl Check {
    /// Plans the `number`th check of `owner` for the one configuration of `spec`, with other seeds than the search and its
    /// earlier checks. If one of the `stored` checks has these seeds, it is continued.
    pub(super) fn begin(
        owner: Searcher,
        number: usize,
        mut spec: SweepSpec,
        size: Size,
        stored: &[Check],
    ) -> Check {
        spec.grid.repetitions = size.min.min(FRESH_RUNS);
        spec.seed = spec.seed.wrapping_sub(u64::from(size.min) * number as u64);
        let mut own = stored.iter().filter(|check| check.owner == owner);
        let name = Check::folder_name(own.clone().count() + 1);
        let folder = match own.find(|check| check.has_runs_of(&spec)) {
            Some(same) => {
                spec.grid.repetitions = spec.grid.repetitions.max(same.spec.grid.repetitions);
                same.folder.clone()
            }
            None if owner == Searcher::Sweep => Path::new(NodeVariant::SEARCH_FOLDER).join(name),
            None => name.into(),
        };
        Check::new(owner, folder, spec, Vec::new())
    }

    /// Returns whether this check has the configuration, the engine and the seeds of `spec`.
    fn has_runs_of(&self, spec: &SweepSpec) -> bool {
        let mut own = SweepSpec {
            limits: spec.limits.clone(),
            axis: spec.axis.clone(),
            label: spec.label.clone(),
            ..self.spec.clone()
        };
        own.grid.repetitions = spec.grid.repetitions;
        own == *spec
    }

    pub(super) fn missing_runs(&self, variant: NodeVariant) -> anyhow::Result<Wave> {
        let mut runs = self.spec.runs()?;
        runs.retain(|run| {
            self.runs
                .iter()
                .all(|done| done.run.repetition != run.repetition)
        });
        let note = format!("Confirming {} ms{}", self.timeout_ms(), variant.suffix());
        let batch = RunBatch {
            folder: variant.folder().join(&self.folder),
            // The race of `tune` takes all runs, which must not depend on how many ran at a time.
            ends_at_miss: (self.owner == Searcher::Sweep).then(|| self.limits.clone()),
            ..RunBatch::new(variant, Purpose::Check, self.spec.clone(), runs)
        };
        Ok(Wave::new(note, batch))
    }
}
