//! Warnings that a sweep's results may be unreliable. Every output prints the same warnings: the terminal,
//! `summary.md`, `report.html`, `confirm.md` and `parity.txt`.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;

use bench_harness::plural::{count, were};
use bench_test::options::durations::milliseconds;
use bench_test::options::usage::BATCH_TIMEOUT_VARIABLE;

use super::caveat::{self, Caveat};
use super::fit::Fit;
use super::fit::Fits;
use super::series::Series;
use crate::record::{MaybeMissing as _, Quantile, RunRecord};
use crate::spec::{Node, Parameter};
use crate::stats::least_squares::FitError;
use crate::stats::median::Spread;

/// A warning about a sweep's results. `Display` prints the message.
#[derive(Clone, Debug, PartialEq)]
pub struct Warning {
    pub subject: Subject,
    pub(super) text: String,
}

/// What a warning is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// Runs lost nearly all values, most likely because of their batch timeouts, or the node misbehaved.
    Loss,
    /// Latencies are wrong, or do not depend on the batch timeout.
    Latency,
    /// No line can be fitted to a series, or the line fits badly.
    Fit,
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl Warning {
    /// Returns all warnings, in this order: lost values, timing problems, bad fits, missing fits.
    pub(super) fn all(series: &[Series<'_>], curves: &[(&Series<'_>, &Fits)]) -> Vec<Warning> {
        let mut warnings: Vec<Warning> = series.iter().filter_map(Warning::long_timeout).collect();
        warnings.extend(series.iter().filter_map(Warning::unit));
        warnings.extend(Warning::of_nodes(series));
        warnings.extend(Warning::timing(series));
        warnings
            .extend(Warning::mixed_engines(series.iter().flat_map(|series| series.records.iter().copied())));
        warnings.extend(Warning::unread_timeouts(series));
        let mut missing = Vec::new();
        for &(series, lines) in curves.iter().filter(|(series, _)| !is_flat(series)) {
            warnings.extend(Warning::misfit(series, lines));
            let varying = lines.iter().filter(|(quantile, _)| caveat::constant(series, *quantile).is_none());
            let varying = varying.filter(|(quantile, _)| !series.lacks(*quantile));
            missing.extend(varying.filter_map(|(_, fit)| fit.as_ref().err()).map(|reason| Warning {
                subject: Subject::Fit,
                text: format!("no line for {}: {reason}", series.name),
            }));
        }
        // The fits of all quantiles usually fail for the same reason.
        missing.dedup();
        warnings.extend(missing.into_iter().filter(|_| !Series::are_alternatives(series)));
        warnings
    }

    /// Warns about the first line of a series that bends, or else that outliers move. The quantiles of a series
    /// usually do so together.
    fn misfit(series: &Series<'_>, fits: &Fits) -> Option<Warning> {
        let lines = || fits.iter().filter_map(|(quantile, fit)| Some((*quantile, fit.as_ref().ok()?)));
        let (quantile, text) = if let Some((quantile, fit)) =
            lines().find(|(_, fit)| fit.is_linear() == Some(false))
        {
            let range = caveat::straight_part(series, quantile, fit);
            let advice = range.map(|range| format!("; try --fit-range {}..{}", range.start(), range.end()));
            (
                quantile,
                format!(
                    "the line {}{}",
                    Caveat::of(series, quantile, fit)?.with_advice(series),
                    advice.unwrap_or_default()
                ),
            )
        } else {
            let (quantile, Fit { robust, .. }) = lines().find(|(_, fit)| fit.robust_disagrees())?;
            let text = format!(
                "the robust line (Theil–Sen: slope {:.3}, intercept {:.0} ms) is outside the intervals of least squares; \
                 look for outliers",
                robust.slope, robust.intercept
            );
            (quantile, text)
        };
        Some(Warning {
            subject: Subject::Fit,
            text: format!("{}, {}: {text}", series.name, quantile.label()),
        })
    }

    /// Warns that the confirmation runs used a different build of the node than the sweep did.
    pub fn another_build() -> Warning {
        let text =
            "the node has changed since the sweep, so the predictions are for another build".to_owned();
        Warning { subject: Subject::Latency, text }
    }

    /// Warns about each flat series, unless another series shows that the same program reads its batch timeout.
    pub(crate) fn unread_timeouts(all: &[Series<'_>]) -> Vec<Warning> {
        let node = |series: &Series<'_>| {
            series.records.first().map(|record| (record.run.node.clone(), record.series()))
        };
        let has_slope = |series: &Series<'_>| {
            Quantile::ALL
                .into_iter()
                .any(|quantile| Fit::of(series, quantile).is_ok_and(|fit| !fit.may_be_flat()))
        };
        let is_read = |flat: &Series<'_>| {
            let mut others = all.iter().filter(|other| other.name != flat.name && node(other) == node(flat));
            others.any(|other| !is_flat(other) && (has_slope(other) || messages_vary(other)))
        };
        all.iter().filter_map(|series| Warning::flat(series).filter(|_| !is_read(series))).collect()
    }

    /// Warns if the node appears to ignore its batch timeout.
    pub fn flat(series: &Series<'_>) -> Option<Warning> {
        is_flat(series).then(|| {
            let advice = if messages_vary(series) {
                ", although msgs/op does: the node forwards values without waiting for its timer".to_owned()
            } else if series.records.iter().any(|record| record.run.source_flags().is_some()) {
                ": is it the right constant? --vary names another".to_owned()
            } else if let Some(carrier) = timeout_carrier(series) {
                format!(": does the node read {carrier}?")
            } else {
                format!(
                    ": does the node read {BATCH_TIMEOUT_VARIABLE}? This environment variable holds the timeout in \
                     milliseconds. For a constant in the code, give --source instead of --bin. For a flag, add --node-args '--batch-timeout={{batch_timeout}}'"
                )
            };
            let text = format!("{}: latency does not depend on the batch timeout{advice}", series.name);
            Warning { subject: Subject::Latency, text }
        })
    }

    /// Warns if more than `share` of the runs both match `has_cause` and lost nearly all values. `why` is
    /// appended to the message.
    fn loss(
        series: &Series<'_>,
        has_cause: fn(&RunRecord) -> bool,
        share: f64,
        why: &str,
    ) -> Option<Warning> {
        let lost =
            series.records.iter().filter(|record| lost_nearly_all(record) && has_cause(record)).count();
        let runs = series.records.len();
        (lost as f64 > share * runs as f64).then(|| {
            let runs = count(runs, "run");
            let text = format!("{}: nearly all values were lost in {lost} of {runs}{why}", series.name);
            Warning { subject: Subject::Loss, text }
        })
    }

    /// Warns if runs lost nearly all values because the batch timeout is at least as long as the run.
    fn long_timeout(series: &Series<'_>) -> Option<Warning> {
        let why = " because the batch timeout is not shorter than the run. Use shorter timeouts (a number without \
                   a unit is milliseconds) or a longer --time-limit";
        Warning::loss(series, timeout_outlasts_run, 0.0, why)
    }

    /// Warns if the node appears to read milliseconds as seconds. Such a node sends no batch before the run
    /// ends, and so loses nearly all values.
    fn unit(series: &Series<'_>) -> Option<Warning> {
        let why = ". Does the node take its batch timeout in seconds? It was given milliseconds; \
                   to pass seconds, use {batch_timeout_s} in --node-args or --node-env";
        let with_unit = ". The node was given its batch timeout with a unit, such as 100ms; for the bare number, use \
                         {batch_timeout_ms}";
        Warning::loss(series, is_given_with_unit, 0.5, with_unit)
            .or_else(|| Warning::loss(series, may_take_seconds, 0.5, why))
    }

    /// Returns the warnings of [`Warning::fallbacks`] and [`Warning::lateness`], and those about runs with too few
    /// operations.
    pub fn timing(series: &[Series<'_>]) -> Vec<Warning> {
        let few_operations = series.iter().filter_map(Warning::few_operations).collect();
        [Warning::fallbacks(series), Warning::lateness(series), few_operations].concat()
    }

    /// Warns about each series in which simulated runs fell back to real time.
    pub fn fallbacks(series: &[Series<'_>]) -> Vec<Warning> {
        series.iter().filter_map(Warning::fallback).collect()
    }

    fn fallback(Series { name, records, .. }: &Series<'_>) -> Option<Warning> {
        let real = records.iter().filter(|record| record.fell_back()).count();
        (real > 0).then(|| {
            let mixed = if real < records.len() { ", so the series mixes two clocks" } else { "" };
            let text = format!(
                "{name}: {real} of {} fell back to real time{mixed}. Such runs are not reproducible; \
                 see the clock column. With --engine embedded, all runs are in real time",
                count(records.len(), "run")
            );
            Warning { subject: Subject::Latency, text }
        })
    }

    /// Warns about each series in which a busy machine delivered messages late, inflating the latencies.
    pub fn lateness(series: &[Series<'_>]) -> Vec<Warning> {
        let all: Vec<&RunRecord> = series.iter().flat_map(|one| one.records.iter().copied()).collect();
        series.iter().filter_map(|one| Warning::late(one, &all)).collect()
    }

    fn late(Series { name, records, .. }: &Series<'_>, all: &[&RunRecord]) -> Option<Warning> {
        let late: Vec<_> = records.iter().copied().filter(|record| record.is_late()).collect();
        if late.is_empty() {
            return None;
        }
        let hosts = late_hosts(records);
        let (late_runs, runs) = (late.len(), count(records.len(), "run"));
        let (busy, were) = (format_hosts(&hosts), were(hosts.len().max(1)));
        let worst = late.iter().filter_map(|record| record.measured.timer_p99).max();
        let worst = worst.map(|worst| format!(" (p99 up to {:.1} ms late)", milliseconds(worst)));
        let jobs = if super::lateness::ran_in_parallel(&late, all) { ", or lower --jobs" } else { "" };
        let text = format!(
            "{name}: in {late_runs} of {runs} {busy} {were} too busy to deliver messages in time{}, so latencies \
             read too high; end other programs{jobs}",
            worst.unwrap_or_default()
        );
        Some(Warning { subject: Subject::Latency, text })
    }
}

/// Counts the late runs on each host, highest count first. Empty if all runs were on one host.
fn late_hosts(records: &[&RunRecord]) -> Vec<(String, usize)> {
    let mut late: BTreeMap<&str, usize> = BTreeMap::new();
    for record in records {
        *late.entry(&record.measured.host).or_default() += usize::from(record.is_late());
    }
    if late.len() == 1 {
        return Vec::new();
    }
    let mut hosts: Vec<(String, usize)> =
        late.into_iter().filter(|(_, late)| *late > 0).map(|(host, late)| (host.to_owned(), late)).collect();
    hosts.sort_by_key(|(_, late)| Reverse(*late));
    hosts
}

/// Formats a list of hosts, naming at most three: `sim2 (6 runs) and sim1 (1 run)`.
fn format_hosts(hosts: &[(String, usize)]) -> String {
    const MAX_NAMED_HOSTS: usize = 3;
    let mut names: Vec<String> = hosts
        .iter()
        .take(MAX_NAMED_HOSTS)
        .map(|(host, late)| format!("{host} ({})", count(*late, "run")))
        .collect();
    if hosts.len() > MAX_NAMED_HOSTS {
        names.push(count(hosts.len() - MAX_NAMED_HOSTS, "other host"));
    }
    match names.split_last() {
        Some((last, [])) => last.clone(),
        Some((last, first)) => format!("{} and {last}", first.join(", ")),
        None => "this machine".to_owned(),
    }
}

/// Returns whether the latency of a user's node is independent of the batch timeout. The median must be
/// clearly flat. Higher quantiles are noisier, so they only have to be consistent with a slope of 0.
fn is_flat(series: &Series<'_>) -> bool {
    let is_program =
        |record: &&RunRecord| matches!(record.run.node, Node::Program(_)) && record.has_verdict();
    series.axis == Parameter::BatchTimeout
        && series.records.iter().all(is_program)
        && !batches_in_background(series)
        && Quantile::ALL.into_iter().all(|quantile| match Fit::of(series, quantile) {
            Ok(fit) if quantile == Quantile::P50 => fit.is_flat(),
            // A wide interval around a steep line is no evidence of flatness.
            Ok(fit) => fit.may_be_flat() && fit.line.slope < 0.5,
            Err(reason) => reason == FitError::OneY,
        })
}

/// Returns the variable or the arguments by which the user's command passes the batch timeout, if it does.
fn timeout_carrier(series: &Series<'_>) -> Option<String> {
    let first = &series.records.first()?.run;
    let mut runs = series.records.iter().map(|record| &record.run);
    let other =
        runs.find(|run| run.batch_timeout != first.batch_timeout && run.parameters == first.parameters)?;
    let variable =
        first.env.iter().find(|variable| !other.env.contains(variable)).map(|(name, _)| name.clone());
    variable.or_else(|| {
        (first.args != other.args).then(|| format!("its arguments, such as {}", first.args_shown()))
    })
}

/// Returns whether neither the latency nor the message count of the series `name` depends on the batch
/// timeout. No timeout should be recommended for such a series, since the differences between timeouts are
/// only noise.
pub fn ignores_timeout(series: &[Series<'_>], name: &str) -> bool {
    series.iter().any(|series| series.name == name && is_flat(series) && !messages_vary(series))
}

/// Returns whether the batch timeout affects the message count in a workload where it need not affect
/// latency. For example, a counter replies immediately and gossips later.
fn batches_in_background(series: &Series<'_>) -> bool {
    !series.records.iter().any(|record| record.settings().workload.has_stable_latencies())
        && messages_vary(series)
}

fn messages_vary(series: &Series<'_>) -> bool {
    /// Message counts that differ by less than this factor may be noise.
    const NOISE_FACTOR: f64 = 1.2;
    let messages = Spread::of(series.by_x().iter().filter_map(|point| Some(point.msgs_per_op?.median)));
    messages.is_some_and(|messages| messages.max > NOISE_FACTOR * messages.min)
}

/// Returns whether a run failed with almost no messages between nodes, and nearly all values lost or very
/// slow.
fn lost_nearly_all(record: &RunRecord) -> bool {
    const MIN_LOST_FRACTION: f64 = 0.9;
    const MAX_MSGS_PER_OP: f64 = 0.5;
    if record.is_ok() || record.msgs_per_op().is_some_and(|messages| messages > MAX_MSGS_PER_OP) {
        return false;
    }
    record.metrics().is_some_and(|metrics| {
        let is_lost = || {
            let lost = metrics.lost_count.known()? + metrics.never_read_count.known()?;
            Some(lost as f64 >= MIN_LOST_FRACTION * metrics.attempt_count.known()? as f64)
        };
        let median = metrics.stable.and_then(|stable| stable.p50.known());
        median.is_some_and(|median| median >= record.settings().recovery) || is_lost() == Some(true)
    })
}

/// Returns whether the node's command has the batch timeout as in `100ms`, which many parsers of numbers refuse.
fn is_given_with_unit(record: &RunRecord) -> bool {
    let Some(timeout) = record.run.batch_timeout.filter(|_| !timeout_outlasts_run(record)) else {
        return false;
    };
    let mut given = record.run.args.iter().chain(record.run.env.iter().map(|(_, value)| value));
    matches!(record.run.node, Node::Program(_))
        && record.run.source_flags().is_none()
        && given.any(|word| word.ends_with(&format!("{}ms", timeout.as_millis())))
}

/// Returns whether the batch timeout is at least as long as the run.
fn timeout_outlasts_run(record: &RunRecord) -> bool {
    record.run.batch_timeout.is_some_and(|timeout| timeout >= record.settings().time_limit)
}

/// Returns whether a user's node may have mistaken its batch timeout in milliseconds for seconds, which would
/// make the timeout outlast the run. Returns `false` if the node's arguments or environment already contain
/// the timeout in seconds.
fn may_take_seconds(record: &RunRecord) -> bool {
    let Some(timeout) = record.run.batch_timeout else { return false };
    let seconds = timeout.as_secs_f64().to_string();
    let given = record.run.args.iter().chain(record.run.env.iter().map(|(_, value)| value));
    let is_number = |c: char| c.is_ascii_digit() || c == '.';
    let is_given_seconds =
        given.into_iter().any(|word| word.split(|c| !is_number(c)).any(|number| number == seconds));
    matches!(record.run.node, Node::Program(_))
        && record.run.source_flags().is_none()
        && !is_given_seconds
        && timeout < record.settings().time_limit
        && timeout * 1000 >= record.settings().time_limit
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::examples::{example, late, of_program, with_max};
    use crate::record::Status;

    fn messages(records: &[RunRecord]) -> Vec<String> {
        Warning::on(&Series::group(records)).iter().map(Warning::to_string).collect()
    }

    /// Returns three runs per timeout, with maximum latencies near `latency(timeout)`.
    fn swept(latency: impl Fn(u64) -> u64) -> Vec<RunRecord> {
        [50, 100, 200, 400, 600, 800]
            .into_iter()
            .flat_map(|timeout| [0, 5, 11].map(|noise| with_max(timeout, 1, latency(timeout) + noise)))
            .collect()
    }

    #[test]
    fn a_straight_line_needs_no_warning() {
        assert_eq!(messages(&swept(|timeout| timeout + 200)), Vec::<String>::new());
    }

    #[test]
    fn a_bend_is_reported_where_the_line_is_furthest_off() {
        let warnings = messages(&swept(|timeout| if timeout < 600 { timeout + 200 } else { 3 * timeout }));
        assert!(
            warnings
                == [
                    "hub, max: the line holds from 600 ms; at 400 ms it gives 1086 ms, the runs 605; try --fit-range 50..400"
                ],
            "{warnings:?}"
        );
    }

    #[test]
    fn a_program_that_ignores_its_timeout_is_told_once_how_to_read_it() {
        let of_program = |record: RunRecord| {
            record.with(|record| {
                record.run.strategy = None;
                record.run.node = Node::Program("node.py".into());
            })
        };
        // Give every quantile the same noise.
        let shifted = |slope: f64| -> Vec<RunRecord> {
            let base = swept(|_| 0);
            let shift = |record: RunRecord| {
                let noise = record.latency(Quantile::Max).unwrap();
                let timeout = record.run.batch_timeout.unwrap();
                of_program(record).with(|record| {
                    let stable = record.stable_mut();
                    let latency = Duration::from_millis(300) + noise + timeout.mul_f64(slope);
                    (stable.p50, stable.p95, stable.p99, stable.max) = (latency, latency, latency, latency);
                })
            };
            base.into_iter().map(shift).collect()
        };
        let warnings = messages(&shifted(0.0));
        assert_eq!(warnings.len(), 1, "{warnings:?}");
        assert!(warnings[0].contains("does the node read BATCH_TIMEOUT_MS?"), "{warnings:?}");
        let advice = |change: fn(&mut RunRecord, u64)| {
            let change =
                |record: RunRecord| record.with(|record| change(record, record.batch_timeout_ms().unwrap()));
            messages(&shifted(0.0).into_iter().map(change).collect::<Vec<_>>()).remove(0)
        };
        for (advice, expected) in [
            (advice(|record, ms| record.run.env = vec![("TICK".to_owned(), ms.to_string())]), "read TICK?"),
            (advice(|record, ms| record.run.args = vec![format!("-t{ms}")]), "arguments, such as -t50?"),
            (advice(|record, ms| record.metrics_mut().msgs_per_op = Some(1e3 / ms as f64)), "for its timer"),
        ] {
            assert!(advice.ends_with(expected), "{advice}");
        }
        assert!(!messages(&shifted(0.5)).iter().any(|warning| warning.contains("does not depend")));
        // A typical first sweep: with only three runs, the noisy maximum must not suppress the warning.
        let measured = [(50, 190, 404), (200, 188, 448), (400, 186, 423)].map(|(timeout, median, max)| {
            of_program(example(timeout, 1)).with(|record| {
                let stable = record.stable_mut();
                let [median, max] = [median, max].map(Duration::from_millis);
                (stable.p50, stable.p95, stable.p99, stable.max) = (median, max, max, max);
            })
        });
        assert!(messages(&measured)[0].contains("does not depend"), "{:?}", messages(&measured));
        let mut disturbed = shifted(0.0);
        disturbed[17].stable_mut().p50 *= 3;
        assert!(messages(&disturbed)[0].contains("does not depend"), "{:?}", messages(&disturbed));
        // No warning if the noise is large enough to hide a slope.
        let few: Vec<RunRecord> =
            shifted(0.0).into_iter().filter(|record| record.batch_timeout_ms() < Some(101)).collect();
        assert!(!messages(&few[..4]).iter().any(|warning| warning.contains("does not depend")));
    }

    #[test]
    fn a_timeout_in_another_unit_is_suspected_where_nearly_all_is_lost() {
        let lost = |timeout, count| {
            of_program("node.py", timeout).with(|record| {
                record.measured.status = Status::Invalid;
                record.metrics_mut().lost_count = count;
                record.metrics_mut().msgs_per_op = Some(0.1);
            })
        };
        let warning = "node: nearly all values were lost in 2 of 2 runs. Does the node take its batch timeout in seconds?";
        let warnings = messages(&[lost(50, 990), lost(100, 1000)]);
        assert!(
            warnings[0].starts_with(warning) && warnings[0].contains("{batch_timeout_s}"),
            "{warnings:?}"
        );
        // A timeout as long as the run gets the warning for any node.
        let long = lost(20_000, 1000);
        let bundled = long.clone().with(|record| record.run.node = Node::Bundled);
        for record in [long, bundled] {
            let warnings = messages(&[record]);
            assert!(warnings[0].contains("lost in 1 of 1 run because the batch timeout"), "{warnings:?}");
        }
        // No warning for partial losses, a timeout that is short even in seconds, a node that does send
        // messages, the bundled node, or a node that is given seconds.
        let to_some = lost(50, 1000).with(|record| record.metrics_mut().msgs_per_op = Some(2.0));
        let none = [lost(50, 500), lost(10, 1000)];
        let own = lost(50, 1000).with(|record| record.run.node = Node::Bundled);
        let seconds = lost(50, 1000).with(|record| record.run.args = vec!["--flush=0.05".to_owned()]);
        for records in [&none[..1], &none[1..], &[to_some], &[own], &[seconds]] {
            assert!(!messages(records).iter().any(|one| one.contains("unit") || one.contains("seconds?")));
        }
    }

    #[test]
    fn of_several_hosts_the_late_ones_are_named() {
        let on = |host: &str, record: RunRecord| record.with(|record| record.measured.host = host.to_owned());
        let of = |records: &[RunRecord]| messages(records).swap_remove(0);
        let mut records =
            vec![on("fast", example(100, 1)), on("slow", late(100, 2)), on("slow", late(100, 3))];
        assert!(
            of(&records).starts_with("hub: in 2 of 3 runs slow (2 runs) was too busy"),
            "{}",
            of(&records)
        );
        for (repetition, host) in (4..).zip(["a", "b", "c"]) {
            records.push(on(host, late(100, repetition)));
        }
        let all = "hub: in 5 of 6 runs slow (2 runs), a (1 run), b (1 run) and 1 other host were too busy";
        assert!(of(&records).starts_with(all), "{}", of(&records));
    }

    #[test]
    fn late_runs_come_first_and_each_reason_for_no_line_once() {
        let warnings = messages(&[example(100, 1), late(100, 2)]);
        assert_eq!(
            warnings,
            [
                "hub: in 1 of 2 runs this machine was too busy to deliver messages in time (p99 up to 5.0 ms late), so \
                 latencies read too high; end other programs, or lower --jobs",
                "no line for hub: a fit needs at least 3 usable runs; there are 2",
            ]
        );
    }

    #[test]
    fn a_counter_shows_its_batch_timeout_in_messages_alone() {
        let is_warned = |messages: [f64; 3]| {
            let run = |(timeout, messages): (u64, f64)| {
                of_program("counter.py", timeout).with(|record| {
                    record.run.settings.workload = "pn-counter".parse().unwrap();
                    record.metrics_mut().msgs_per_op = Some(messages);
                    record.metrics_mut().operation_latencies = example(100, 1).metrics().unwrap().stable;
                })
            };
            let records: Vec<RunRecord> = [100, 200, 400].into_iter().zip(messages).map(run).collect();
            Warning::flat(&Series::group(&records)[0]).is_some()
        };
        assert!(is_warned([8.0, 8.1, 7.9]));
        assert!(!is_warned([8.0, 4.0, 2.0]));
    }
}
