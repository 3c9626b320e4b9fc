//! Checks that a sweep has results for all that its baseline has. Comparing values would miss this, since only ok
//! runs have values.

use std::collections::HashSet;

use bench_data::record::RunId;
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::names::first_names;
use bench_data::spec::{Names, Parameter, RunSpec};
use bench_evidence::options::setting_table::SettingDef;
use bench_harness::plural::count;

use super::sweep::Progress;
use super::{Checks, GatedSweep, MAX_NAMED};
use crate::Series;
use crate::compare::{Configuration, configurations};

/// The fewest repetitions that a command asks for.
const MIN_RUNS: u32 = 3;

/// The configurations of a baseline that a later sweep must have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Required {
    All,
    /// Those that the later sweep has planned.
    Subset,
}

/// A baseline and a later sweep, with their series named alike.
pub(super) struct Sweeps<'a> {
    pub(crate) before: &'a GatedSweep<'a>,
    pub(crate) after: &'a GatedSweep<'a>,
    pub(crate) series: [Vec<Series<'a>>; 2],
}

impl<'a> Sweeps<'a> {
    /// Pairs the baseline with each of `others`.
    pub(crate) fn all(before: &'a GatedSweep<'a>, others: &'a [GatedSweep<'a>]) -> Vec<Sweeps<'a>> {
        let records = others.iter().flat_map(|other| other.records);
        let names = Names::among_sweeps(
            before
                .records
                .iter()
                .chain(records)
                .map(|record| &record.run),
        );
        let series = |sweep: &GatedSweep<'a>| Series::group_named(&names, sweep.records);
        others
            .iter()
            .map(|after| Sweeps {
                before,
                after,
                series: [before, after].map(series),
            })
            .collect()
    }

    /// Names the settings in which two runs differ that would be compared. Their figures say nothing about the node.
    /// The command repeats one sweep with the other's settings: the later one, if its engine has them.
    pub(crate) fn difference_in_settings(&self) -> Option<(String, Option<super::Command>)> {
        let configurations = configurations(&self.series[0], &self.series[1]);
        let ([old, new], differing) = configurations.iter().find_map(differing_settings)?;

        let (before, after) = (self.before, self.after);
        let [has_old, has_new] = [old, new].map(|run| setting_flags(&differing, run).join(" "));
        Some((
            format!(
                "{} has {has_new}, but {} has {has_old}",
                after.name, before.name
            ),
            repeated_like(after, &differing, new, old)
                .or_else(|| repeated_like(before, &differing, old, new)),
        ))
    }

    /// Checks that both sweeps are finished, and that each required configuration has all `metrics` and fails no more
    /// often than before. Returns the configurations that have ok runs in both sweeps.
    pub(crate) fn check(
        &self,
        required: Required,
        metrics: &[Metric],
        checks: &mut Checks,
    ) -> Vec<Configuration<'a>> {
        self.after.check_progress(checks);
        self.before.check_progress(checks);
        let (mut absent, mut shared): (Vec<_>, Vec<_>) =
            configurations(&self.series[0], &self.series[1])
                .into_iter()
                .partition(|configuration| configuration.runs[1].is_empty());
        if required == Required::All {
            absent.retain(|configuration| configuration.counts()[0].ok > 0);
            if self.before.rewritten_in(self.after).is_some() {
                // A default grid has the source's own value, which is compared with the other's own.
                absent.retain(|configuration| {
                    !configuration.runs[0][0]
                        .run
                        .has_values(&self.before.build.source_values())
                });
            }
            self.doubt_absent(&absent, checks);
        }
        shared
            .iter()
            .for_each(|configuration| self.check_failures(configuration, checks));
        // A row that the baseline has too is held to the baseline's failures.
        let paired: HashSet<RunId> = shared
            .iter()
            .flat_map(|configuration| &configuration.runs[1])
            .map(|run| run.id())
            .collect();
        self.after.check_failures(
            |row| required == Required::Subset || paired.contains(&row.id()),
            checks,
        );
        shared.retain(|configuration| configuration.counts().iter().all(|counts| counts.ok > 0));
        self.doubt_missing_values(&shared, metrics, checks);
        shared
    }

    /// Returns the commands that give both sweeps at least `runs` repetitions, and the shorter one twice as many as it
    /// has. More runs of one sweep alone leave the other's noise, and have no twins.
    pub(crate) fn with_runs(&self, runs: u32) -> Vec<super::Command> {
        let runs = runs
            .max(MIN_RUNS)
            .max(2 * self.before.repetitions().min(self.after.repetitions()));
        [self.after, self.before]
            .into_iter()
            .filter_map(|sweep| sweep.with_runs(runs))
            .collect()
    }

    fn doubt_absent(&self, absent: &[Configuration<'_>], checks: &mut Checks) {
        if !absent.is_empty() {
            let (after, before, names) = (&self.after.name, &self.before.name, named(absent));
            let missing =
                format!("{after} lacks {names} of {before} (--subset gates only the rest)");
            checks.doubt(missing, self.supply(absent));
        }
    }

    /// Without a plan of its own, a sweep is held to that of the baseline: the rows that it lacks may have failed.
    pub(crate) fn doubt_fewer_runs(&self, shared: &[Configuration<'a>], checks: &mut Checks) {
        let short: Vec<_> = shared
            .iter()
            .filter(|configuration| has_fewer_runs_than_baseline(configuration))
            .cloned()
            .collect();
        if !short.is_empty() && matches!(self.after.progress, Progress::Unknown { .. }) {
            let (after, before, names) = (&self.after.name, &self.before.name, named(&short));
            let missing = format!(
                "{after} has fewer runs of {names} than {before}, and no sweep.toml says that it is complete"
            );
            checks.doubt(missing, self.supply(&short));
        }
    }

    fn supply(&self, configurations: &[Configuration<'_>]) -> Option<super::Command> {
        let runs: Vec<_> = configurations
            .iter()
            .flat_map(|configuration| &configuration.runs[0])
            .map(|record| &record.run)
            .collect();
        // Other parameters, such as the latency of each sweep, may differ on purpose.
        let mut parameters =
            Parameter::varying(self.before.records.iter().map(|record| &record.run));
        parameters.extend(self.series[0].first().map(|series| series.axis.clone()));
        self.after.with_configurations(&runs, &parameters)
    }

    fn check_failures(&self, configuration: &Configuration<'_>, checks: &mut Checks) {
        let [before, after] = configuration.counts();
        let runs = |failed: usize, ok: usize| format!("{failed} of {}", count(failed + ok, "run"));
        let sentence = format!(
            "{} failed in {}, and in {} before",
            configuration.name,
            runs(after.failed, after.ok),
            runs(before.failed, before.ok)
        );
        if configuration.fails_anew() {
            let failed = configuration.runs[1]
                .iter()
                .find(|run| run.is_result() && !run.is_ok());
            let reason =
                failed.map(|record| format!(" ({})", record.reason_and_log(&self.after.folder)));
            checks.failures.push(sentence + &reason.unwrap_or_default());
        } else if after.failed * before.ok > before.failed * after.ok {
            checks.doubt(
                format!("{sentence}, which may be chance"),
                self.with_runs(0),
            );
        }
    }

    fn doubt_missing_values(
        &self,
        shared: &[Configuration<'a>],
        metrics: &[Metric],
        checks: &mut Checks,
    ) {
        for (side, sweep) in [(1, self.after), (0, self.before)] {
            let lacking = metrics.iter().filter(|metric| {
                shared
                    .iter()
                    .any(|configuration| lacks(&configuration.runs[side], **metric))
            });
            let labels: Vec<&str> = lacking.map(|metric| metric.label()).collect();
            let places = shared.iter().filter(|configuration| {
                metrics
                    .iter()
                    .any(|metric| lacks(&configuration.runs[side], *metric))
            });
            if !labels.is_empty() {
                let (labels, names) = (labels.join(" and "), named(places));
                checks.doubt(
                    format!("passed runs of {} lack {labels}: {names}", sweep.name),
                    sweep.repeated(),
                );
            }
        }
    }

    /// Raises a doubt if a configuration has a single ok run in one of the sweeps with these indices, since one run
    /// shows no noise.
    pub(crate) fn doubt_single_runs(
        &self,
        shared: &[Configuration<'a>],
        sides: &[usize],
        checks: &mut Checks,
    ) {
        let is_single =
            |configuration: &Configuration<'_>, side: usize| configuration.counts()[side].ok < 2;
        let sweeps = sides.iter().filter(|side| {
            shared
                .iter()
                .any(|configuration| is_single(configuration, **side))
        });
        let sweeps: Vec<_> = sweeps
            .map(|side| [self.before, self.after][*side])
            .collect();
        if !sweeps.is_empty() {
            let single = shared
                .iter()
                .filter(|configuration| sides.iter().any(|side| is_single(configuration, *side)))
                .count();
            let within = sweeps
                .iter()
                .map(|sweep| sweep.name.as_str())
                .collect::<Vec<_>>()
                .join(" and ");
            let missing = format!(
                "single runs show no noise, and repetitions of {} are missing in {within}",
                count(single, "configuration")
            );
            checks.doubt(
                missing,
                sweeps
                    .iter()
                    .filter_map(|sweep| sweep.with_runs(MIN_RUNS.max(2 * sweep.repetitions()))),
            );
        }
    }
}

fn has_fewer_runs_than_baseline(configuration: &Configuration<'_>) -> bool {
    configuration.runs[1].len() < configuration.runs[0].len()
}

/// Returns whether one of `runs` is ok, but has no value of `metric`.
fn lacks(runs: &[&RunRecord], metric: Metric) -> bool {
    runs.iter()
        .any(|run| run.is_ok() && metric.of(run).is_none())
}

/// Returns the flags that give `settings` the values that they have in `run`.
fn setting_flags(settings: &[&'static SettingDef], run: &RunSpec) -> Vec<String> {
    let flags = settings.iter().map(|setting| {
        let value = (setting.get)(&run.settings);
        [format!("--{}", setting.flag()), value.to_string()]
    });
    flags.flatten().collect()
}

/// Returns the command that repeats `sweep` with the `settings` of `other`, if the engine of its `own` run has them.
fn repeated_like(
    sweep: &GatedSweep<'_>,
    settings: &[&'static SettingDef],
    own: &RunSpec,
    other: &RunSpec,
) -> Option<super::Command> {
    let has_settings = settings
        .iter()
        .all(|setting| setting.engines.contains(&own.engine));
    let command = sweep.repeated_with(setting_flags(settings, other))?;
    has_settings.then_some(command)
}

/// Returns a run of each side of `configuration`, and the settings in which they differ, if there are any.
fn differing_settings<'a>(
    configuration: &Configuration<'a>,
) -> Option<([&'a RunSpec; 2], Vec<&'static SettingDef>)> {
    let old = first_with_settings(&configuration.runs[0])?;
    let new = first_with_settings(&configuration.runs[1])?;

    let differing: Vec<&SettingDef> = SettingDef::ALL
        .iter()
        .filter(|setting| (setting.get)(&old.settings) != (setting.get)(&new.settings))
        .collect();
    (!differing.is_empty()).then_some(([old, new], differing))
}

/// Returns the first of `runs`, unless its settings are unknown.
fn first_with_settings<'a>(runs: &[&'a RunRecord]) -> Option<&'a RunSpec> {
    let run = &runs.first().copied()?.run;
    run.has_settings().then_some(run)
}

fn named<'a, 'r: 'a>(configurations: impl IntoIterator<Item = &'a Configuration<'r>>) -> String {
    first_names(
        &configurations
            .into_iter()
            .map(|configuration| configuration.name.clone())
            .collect::<Vec<_>>(),
        MAX_NAMED,
    )
}
