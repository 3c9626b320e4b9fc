//! Explains the latency of a series by the routes of its values.

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::Parameter;
use bench_data::stats::median::Spread;
use bench_evidence::routes::{self, MessageUses, Routes, RoutesResult};
use bench_harness::plural::enumeration;
use bench_harness::settings::{Faults, Settings};

use crate::{Fit, Series};

/// The route of the median value in one configuration. Each part is the median over the runs.
#[derive(Clone, Debug, PartialEq)]
pub struct Breakdown {
    pub x: f64,
    /// `x` with its unit.
    pub label: String,
    pub hops: f64,
    pub waited_ms: f64,
    /// The part of `waited_ms` in the value's first node. `None` if a run has not stored it.
    pub first_wait_ms: Option<f64>,
    pub network_ms: f64,
    /// The wait in the last node, until reads show the value.
    pub last_wait_ms: f64,
    /// The sums over the runs.
    messages: MessageUses,
}

impl Breakdown {
    /// Returns a breakdown for each configuration whose runs have routes. Returns none if faults may have caused the
    /// waits, or if the values of a configuration could not be followed, which puts the other routes in doubt.
    pub fn all(series: &Series<'_>) -> Vec<Breakdown> {
        if faults(series).is_some() {
            return Vec::new();
        }
        let traced = series
            .by_x()
            .into_iter()
            .filter(|point| series.at(point.x).any(|run| routes_of(run).is_some()));
        traced
            .map(|point| Breakdown::new(series, point.x, point.label))
            .collect::<Option<_>>()
            .unwrap_or_default()
    }

    /// Returns the time from the request until the last node shows the value.
    pub fn total_ms(&self) -> f64 {
        self.network_ms + self.wait_ms()
    }

    fn wait_ms(&self) -> f64 {
        self.waited_ms + self.last_wait_ms
    }

    fn new(series: &Series<'_>, x: f64, label: String) -> Option<Breakdown> {
        let runs: Vec<&Routes> = series.at(x).filter_map(routes_of).flatten().collect();
        let sum = |part: fn(&MessageUses) -> u64| runs.iter().map(|run| part(&run.messages)).sum();
        let waited_ms = median_of(&runs, |run| run.median.waited_ms)?;
        // Unlike a median, a share of the sums leaves the rest to the forwarding nodes.
        let of_first_nodes: Option<u64> = runs.iter().map(|run| run.first_wait_ms).sum();
        let of_all_nodes: u64 = runs.iter().map(|run| run.median.waited_ms).sum();
        Some(Breakdown {
            x,
            label,
            hops: median_of(&runs, |run| run.median.hops.into())?,
            waited_ms,
            first_wait_ms: of_first_nodes
                .map(|first| waited_ms * first as f64 / of_all_nodes.max(1) as f64),
            network_ms: median_of(&runs, |run| run.median.network_ms)?,
            last_wait_ms: median_of(&runs, |run| run.last_wait_ms)?,
            messages: MessageUses {
                new: sum(|uses| uses.new),
                known: sum(|uses| uses.known),
                empty: sum(|uses| uses.empty),
                empty_type: runs
                    .iter()
                    .max_by_key(|run| run.messages.empty)?
                    .messages
                    .empty_type
                    .clone(),
            },
        })
    }
}

fn median_of(runs: &[&Routes], part: fn(&Routes) -> u64) -> Option<f64> {
    Some(Spread::of(runs.iter().map(|run| part(run) as f64))?.median)
}

fn routes_of(record: &RunRecord) -> Option<&RoutesResult> {
    record.routes()
}

/// Says why the values of some run of `series` were not followed.
fn why_unknown(series: &Series<'_>) -> Option<String> {
    series.records.iter().find_map(|record| {
        let why = routes_of(record)?.as_ref().err()?;
        Some(routes::unknown(why))
    })
}

/// Names what disturbs the runs of `series`, if anything does.
pub(crate) fn faults(series: &Series<'_>) -> Option<&'static str> {
    let any =
        |has: fn(&Settings) -> bool| series.records.iter().any(|record| has(record.settings()));
    if any(|settings| settings.nemesis.faults == Faults::partition()) {
        return Some("partitions");
    }
    any(|settings| !settings.nemesis.faults.is_empty() || settings.message_faults.loss > 0.0)
        .then_some("faults")
}

/// Formats the range of `values` as `1 to 2`, or as one number if its ends round alike.
fn span(values: impl IntoIterator<Item = f64>, decimals: usize) -> String {
    let Some(Spread { min, max, .. }) = Spread::of(values) else {
        return String::new();
    };
    let (min, max) = (format!("{min:.decimals$}"), format!("{max:.decimals$}"));
    if min == max {
        min
    } else {
        format!("{min} to {max}")
    }
}

/// Returns whether `values` differ by no more than noise and rounding would make them.
fn are_alike(values: impl IntoIterator<Item = f64>, rounding: f64) -> bool {
    Spread::of(values).is_none_or(|values| values.max <= 1.25 * values.min + rounding)
}

/// Returns each wait as a multiple of its batch timeout. Returns `None` if the axis is another parameter, or the waits
/// do not grow with the timeout.
fn in_timeouts(
    series: &Series<'_>,
    all: &[Breakdown],
    wait: fn(&Breakdown) -> f64,
) -> Option<Vec<f64>> {
    let multiples: Vec<f64> = all
        .iter()
        .filter(|breakdown| breakdown.x > 0.0)
        .map(|breakdown| wait(breakdown) / breakdown.x)
        .collect();
    let is_constant = are_alike(all.iter().map(wait), 1.0)
        && !are_alike(all.iter().map(|breakdown| breakdown.x), 0.0);
    (series.axis == Parameter::BatchTimeout && !multiples.is_empty() && !is_constant)
        .then_some(multiples)
}

/// Formats a wait as `2.0 to 4.0 timeouts`, or else in milliseconds.
fn duration(series: &Series<'_>, all: &[Breakdown], wait: fn(&Breakdown) -> f64) -> String {
    match in_timeouts(series, all, wait) {
        Some(multiples) => format!("{} timeouts", span(multiples, 1)),
        None => format!("{} ms", span(all.iter().map(wait), 0)),
    }
}

/// Says where the wait changes from one multiple of the batch timeout to another, if it does.
fn change(series: &Series<'_>, all: &[Breakdown]) -> Option<String> {
    let multiples = in_timeouts(series, all, Breakdown::wait_ms)
        .filter(|all| !are_alike(all.iter().copied(), 0.1))?;
    let misfit = |&split: &usize| squares(&multiples[..split]) + squares(&multiples[split..]);
    let split = (1..multiples.len()).min_by(|a, b| misfit(a).total_cmp(&misfit(b)))?;
    let batching = &all[all.len() - multiples.len()..];
    let [before, after] =
        [&multiples[..split], &multiples[split..]].map(|part| span(part.iter().copied(), 1));
    let (last, first) = (&batching[split - 1].label, &batching[split].label);
    Some(format!(
        "The factor is {before} up to {last}, and {after} from {first} on."
    ))
}

/// Sums the squared deviations from the mean.
fn squares(values: &[f64]) -> f64 {
    let mean = values.iter().sum::<f64>() / values.len() as f64;
    values
        .iter()
        .map(|value| (value - mean).powi(2))
        .sum::<f64>()
}

/// Says in one clause what causes the latency of `series`, whose line of the median is `fit`. Returns `None` unless
/// the runs show that.
pub(crate) fn cause(series: &Series<'_>, fit: Option<&Fit>) -> Option<String> {
    if let Some(faults) = faults(series) {
        let is_unranked = fit.is_some_and(|fit| fit.line.slope.abs() <= fit.line.slope_margin());
        let axis = series.axis.words();
        return is_unranked.then(|| {
            format!(
                "each run has other {faults}, and so few runs cannot say which {axis} is fastest"
            )
        });
    }
    let mut all = Breakdown::all(series);
    all.retain(|breakdown| fit.is_none_or(|fit| fit.range().contains(&breakdown.x)));
    let hops = match span(all.iter().map(|breakdown| breakdown.hops), 0).as_str() {
        "" => return None,
        "1" => "1 hop".to_owned(),
        hops => format!("{hops} hops"),
    };
    let wait = duration(series, &all, Breakdown::wait_ms);
    // The table may have rows of other runs beside these, such as the answer.
    let place = match &all[..] {
        _ if series.axis != Parameter::BatchTimeout || series.is_as_it_is() => String::new(),
        [only] => format!("at {}, ", only.label),
        [first, last] => format!("at {} and {}, ", first.label, last.label),
        _ => String::new(),
    };
    Some(format!(
        "{place}a typical value makes {hops} ({} ms), and waits {wait} in nodes{}",
        network(&all),
        division(series, &all).unwrap_or_default()
    ))
}

/// Divides the wait among the nodes of the route, in the unit of the whole. Returns `None` if no node forwards the
/// value, it hardly waits, or the runs have not stored the parts.
fn division(series: &Series<'_>, all: &[Breakdown]) -> Option<String> {
    const MIN_WAIT_MS: f64 = 5.0;
    let is_forwarded = all
        .iter()
        .any(|route| route.hops > 1.0 && route.waited_ms >= MIN_WAIT_MS);
    if !is_forwarded || all.iter().any(|route| route.first_wait_ms.is_none()) {
        return None;
    }

    let is_in_timeouts = in_timeouts(series, all, Breakdown::wait_ms).is_some();
    let part = |wait: fn(&Breakdown) -> f64| span_of_wait(all, wait, is_in_timeouts);
    let mut parts = vec![
        format!(
            "{} in its first",
            part(|route| route.first_wait_ms.unwrap_or_default())
        ),
        format!(
            "{} in those that forward it",
            part(|route| route.waited_ms - route.first_wait_ms.unwrap_or_default())
        ),
    ];
    if all.iter().any(|route| route.last_wait_ms > 0.0) {
        parts.push(format!("{} in its last", part(|route| route.last_wait_ms)));
    }
    Some(format!(": {}", enumeration(&parts)))
}

fn span_of_wait(all: &[Breakdown], wait: fn(&Breakdown) -> f64, is_in_timeouts: bool) -> String {
    if is_in_timeouts {
        let batching = all.iter().filter(|route| route.x > 0.0);
        span(batching.map(|route| wait(route) / route.x), 1)
    } else {
        span(all.iter().map(wait), 0)
    }
}

/// Adds the details to [`cause`], or says why the values were not followed. Returns `None` if no routes were recorded,
/// as in other workloads than `broadcast`.
pub(crate) fn explain(series: &Series<'_>, fit: Option<&Fit>) -> Option<String> {
    let all = Breakdown::all(series);
    let cause = cause(series, fit).map(|cause| cause + ".");
    let Some(longest) = all.last() else {
        return cause.or_else(|| why_unknown(series));
    };
    let last_wait = all
        .iter()
        .any(|breakdown| breakdown.last_wait_ms > 0.0)
        .then(|| {
            let wait = duration(series, &all, |breakdown| breakdown.last_wait_ms);
            format!("Of that, it waits in the last node for {wait} before reads show it.")
        });
    let sentences = [
        cause,
        change(series, &all),
        last_wait,
        Some(longest.messages.sentence()),
        unseen(series, &all),
    ];
    Some(
        sentences
            .into_iter()
            .flatten()
            .collect::<Vec<_>>()
            .join(" "),
    )
}

/// Formats the time on the network, as one number if it hardly varies.
fn network(all: &[Breakdown]) -> String {
    match Spread::of(all.iter().map(|breakdown| breakdown.network_ms)) {
        Some(Spread { median, min, max }) if max - min <= 0.05 * median => format!("{median:.0}"),
        _ => span(all.iter().map(|breakdown| breakdown.network_ms), 0),
    }
}

/// Says by how much stable latency understates the time until the last node has a value, if that is noticeable.
fn unseen(series: &Series<'_>, all: &[Breakdown]) -> Option<String> {
    const MIN_MS: f64 = 10.0;
    let gaps = all.iter().filter_map(|breakdown| {
        Some(breakdown.total_ms() - Metric::P50.spread(series.at(breakdown.x))?.median)
    });
    let gap = Spread::of(gaps)
        .map(|gaps| gaps.median)
        .filter(|&gap| gap > MIN_MS)?;
    Some(format!(
        "Maelstrom measures latency by reads. Values reach the last node about {gap:.0} ms later than it reports."
    ))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::example;
    use bench_data::record::Quantile;
    use bench_evidence::routes::{Cost, Slowest};

    use super::*;

    /// Returns two runs at each default timeout, whose values take two hops and 200 ms on the network.
    fn swept(medians: [u64; 6], waits: [u64; 6], last_wait_percent: u64) -> Vec<RunRecord> {
        let run = |timeout: u64, median, waited_ms| {
            let routes = Routes {
                median: Cost {
                    hops: 2,
                    waited_ms,
                    network_ms: 200,
                },
                first_wait_ms: None,
                last_wait_ms: timeout * last_wait_percent / 100,
                slowest: Slowest::default(),
                messages: MessageUses {
                    new: 1,
                    ..MessageUses::default()
                },
            };
            example(timeout, 1).with(|record| {
                record.stable_mut().p50 = Some(Duration::from_millis(median));
                record.measured.details.routes = Some(Box::new(Ok(routes)));
            })
        };
        let all = TIMEOUTS.into_iter().zip(medians).zip(waits);
        all.flat_map(|((timeout, median), wait)| {
            [median - 1, median + 1].map(|ms| run(timeout, ms, wait))
        })
        .collect()
    }

    const TIMEOUTS: [u64; 6] = [50, 100, 150, 300, 500, 800];

    fn said(records: &[RunRecord]) -> Option<String> {
        let series = &Series::group(records)[0];
        explain(series, Fit::of(series, Quantile::P50).ok().as_ref())
    }

    #[test]
    fn the_waits_of_all_timeouts_are_described() {
        for (waits, last_wait_percent, expected) in [
            (
                TIMEOUTS,
                0,
                "2 hops (200 ms), and waits 1.0 timeouts in nodes. 100 %",
            ),
            (
                TIMEOUTS,
                50,
                "1.5 timeouts in nodes. Of that, it waits in the last node for 0.5 timeouts",
            ),
            (
                [50, 100, 150, 150, 250, 400],
                0,
                "0.5 to 1.0 timeouts in nodes. The factor is 1.0 up to 150 ms, and 0.5 from 300 ms on.",
            ),
            ([70; 6], 0, "waits 70 ms in nodes. "),
        ] {
            let said = said(&swept(TIMEOUTS, waits, last_wait_percent)).unwrap();
            assert!(said.contains(expected), "{said}");
        }
    }

    #[test]
    fn the_gap_to_stable_latency_is_explained_only_if_there_is_one() {
        let said = |intercept: u64| {
            said(&swept(
                TIMEOUTS.map(|timeout| timeout + intercept),
                TIMEOUTS,
                0,
            ))
            .unwrap()
        };
        assert!(!said(200).contains("by reads") && !said(300).contains("by reads"));
        assert!(said(80).ends_with("about 120 ms later than it reports."));
    }

    #[test]
    fn time_behind_a_partition_is_not_counted_as_timeouts() {
        let partitioned = |medians| {
            let mut records = swept(medians, [6000; 6], 0);
            records
                .iter_mut()
                .for_each(|record| record.run.settings.nemesis.faults = Faults::partition());
            said(&records)
        };
        assert_eq!(partitioned(TIMEOUTS), None);
        assert!(
            partitioned([6000, 300, 5000, 200, 7000, 900])
                .unwrap()
                .starts_with("each run has other partitions")
        );
    }

    #[test]
    fn no_route_is_claimed_if_one_configuration_cannot_be_followed() {
        let mut records = swept(TIMEOUTS, TIMEOUTS, 0);
        for record in &mut records[..2] {
            record.measured.details.routes = Some(Box::new(Err("ranges".to_owned())));
        }
        assert_eq!(said(&records), Some(routes::unknown("ranges")));
    }
}
