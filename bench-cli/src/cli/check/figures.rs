//! The figures in the `results.edn` of a stored run, and whether they pass a challenge.

use std::path::Path;

use bench_analysis::cause::cause_of_miss;
use bench_analysis::{Series, Warning, lateness};
use bench_data::record::{Metrics, Quantile, RunRecord, results};
use bench_data::spec::{Limits, RunSpec};
use bench_evidence::challenge::{Challenge, ChallengeVerdict, StageVerdict, WHOLE_RUN_SECONDS};
use bench_evidence::errln;
use bench_evidence::options::durations::milliseconds;
use bench_evidence::store::recorded::folder_of_run;
use bench_harness::checker::Validity;
use bench_sweep::campaign::import::StoredRun;
use bench_test::flags::test_args::BAD_ARGUMENTS_STATUS;

pub(super) struct Stored {
    run: RunSpec,
    metrics: Metrics,
    has_history: bool,
    /// The run as `import` would store it.
    record: Option<RunRecord>,
}

impl Stored {
    /// Reads the run that `path` names. Returns `None` if it has no results.
    pub(super) fn read(path: &Path) -> Option<Stored> {
        // Only the history of a run's folder is that large. Any other file would be read whole, as saved output.
        if !path.ends_with("history.edn")
            && bench_evidence::text::beginning_if_large(path).is_some()
        {
            return None;
        }

        let stored = StoredRun::at(&if path.is_dir() {
            folder_of_run(path)
        } else {
            path.to_owned()
        })?;
        let run = stored
            .spec()
            .inspect_err(|error| {
                log::debug!("the settings of {} are not read: {error:#}", path.display())
            })
            .ok()?;
        let metrics = results::read(&stored.results(), run.settings.workload)
            .inspect_err(|error| {
                log::debug!("the results of {} are not read: {error:#}", path.display())
            })
            .ok()?;
        Some(Stored {
            run,
            metrics,
            record: stored
                .record()
                .inspect_err(|error| {
                    log::debug!("the record of {} is not read: {error:#}", path.display())
                })
                .ok(),
            has_history: stored.path.join("history.edn").exists(),
        })
    }

    /// Returns the stored verdict, if there is no history to check.
    pub(super) fn validity_without_history(&self) -> Option<Validity> {
        (!self.has_history).then_some(self.metrics.validity)
    }

    /// Prints the cause of a failure or of a missed limit, unless the timeline of a lost value has it.
    fn explain(&self, challenge: Option<&Challenge>) {
        let limits = challenge.and_then(|challenge| challenge.name.parse::<Limits>().ok());
        let cause = self
            .record
            .as_ref()
            .and_then(|record| cause_of_miss(&limits.unwrap_or_default(), record));
        if let Some(cause) = cause.filter(|cause| !cause.defect.is_in_timeline()) {
            errln!("{}", cause.text);
        }
    }

    /// Warns of a run that had a batcher, was late, or made too few operations.
    fn warn(&self) {
        if self.run.has_batcher() {
            errln!(
                "warning: this run had a batcher, so it is a forecast, and says nothing about the node's own messages"
            );
        }
        for warning in Warning::timing(&Series::group(self.record.as_slice())) {
            errln!("warning: {warning}");
        }
    }

    /// Returns whether the run misses the limits of `challenge` by no more than its lateness can explain.
    fn may_miss_by_lateness(&self, challenge: &Challenge) -> bool {
        let limits = challenge.name.parse::<Limits>().ok();
        limits
            .zip(self.record.as_ref())
            .is_some_and(|(limits, record)| lateness::may_explain_miss(&limits, record))
    }

    /// Returns whether the run may meet the limits of `challenge` only because it is shortened.
    fn may_pass_by_cut(&self, challenge: &Challenge) -> bool {
        let limits = challenge.name.parse::<Limits>().ok();
        limits
            .zip(self.record.as_ref())
            .is_some_and(|(limits, record)| limits.may_be_met_by_cut(record))
    }

    /// Judges a valid run, and returns whether it meets the limits.
    fn judge(&self, challenge: &'static Challenge) -> bool {
        let Stored { run, metrics, .. } = self;
        let stable = metrics.stable.unwrap_or_default();
        let [median_ms, max_ms] =
            [stable.p50, stable.max].map(|latency| latency.map_or(f64::INFINITY, milliseconds));
        let msgs_per_op = metrics.msgs_per_op.unwrap_or(f64::INFINITY);
        let verdict = ChallengeVerdict {
            challenge,
            outcome: match challenge.limits {
                Some(limits) => StageVerdict::Efficiency {
                    limits,
                    msgs_per_op,
                    median_ms,
                    max_ms,
                },
                None => StageVerdict::Passed,
            },
        };
        let deviations = challenge.last_stage().deviations(&run.settings, None);
        if !verdict.is_passed() || deviations.is_empty() {
            errln!("{verdict}");
        } else if run.has_settings() {
            errln!(
                "{}",
                ChallengeVerdict {
                    challenge,
                    outcome: StageVerdict::Deviates(deviations)
                }
            );
        } else {
            let (name, flags) = (challenge.name, challenge.last_stage().flags());
            errln!(
                "This run is within the limits of challenge {name}, but no log shows that it had {flags}."
            );
        }
        verdict.is_passed()
    }
}

/// Formats msgs/op, and the median and max of the stable latencies, as far as the run has them.
pub(in crate::cli) fn figures(metrics: &Metrics) -> String {
    let messages = metrics
        .msgs_per_op
        .map(|messages| format!("{messages:.2} msgs/op"));
    let latencies = [("median", Quantile::P50), ("max", Quantile::Max)]
        .into_iter()
        .filter_map(|(name, quantile)| {
            let latency = quantile.of(metrics.stable.as_ref()?)?;
            Some(format!("{name} {} ms", latency.as_millis()))
        });
    messages
        .into_iter()
        .chain(latencies)
        .collect::<Vec<_>>()
        .join(", ")
}

/// Prints the figures and the verdict on `challenge`. Returns the exit status, given that of the history's check.
pub(super) fn report(
    stored: Option<&Stored>,
    challenge: Option<&'static Challenge>,
    status: u8,
) -> u8 {
    if let Some(figures) = stored
        .map(|stored| figures(&stored.metrics))
        .filter(|text| !text.is_empty())
    {
        errln!("\n{figures}");
    }
    if let Some(stored) = stored {
        stored.explain(challenge);
        stored.warn();
    }
    if status == BAD_ARGUMENTS_STATUS {
        return status;
    }
    let Some(challenge) = challenge else {
        return status;
    };
    let name = challenge.name;
    match stored {
        _ if status != Validity::Valid.exit_status() => {
            errln!("Challenge {name} is not passed, since that needs a valid run.");
            status
        }
        Some(stored) if stored.may_miss_by_lateness(challenge) => {
            errln!(
                "Cannot decide challenge {name}: the late messages may be why the run misses a limit. Repeat it."
            );
            Validity::Unknown.exit_status()
        }
        Some(stored) if stored.may_pass_by_cut(challenge) => {
            errln!(
                "Cannot decide challenge {name}: the run is too short, and its end may have cut off latencies above the limits. Repeat it with --time-limit {WHOLE_RUN_SECONDS}."
            );
            Validity::Unknown.exit_status()
        }
        Some(stored) if stored.judge(challenge) => status,
        Some(_) => Validity::Invalid.exit_status(),
        None => {
            errln!(
                "\nCannot decide challenge {name}: there is no readable results.edn beside the history."
            );
            Validity::Unknown.exit_status()
        }
    }
}
