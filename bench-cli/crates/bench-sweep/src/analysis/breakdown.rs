//! Explains the latency of a series by the routes of its values.

use bench_harness::plural::count;
use bench_test::routes::{self, Followed, MessageUses, Routes};

use super::{Fit, Series};
use crate::record::{Quantile, RunRecord};
use crate::spec::Parameter;
use crate::stats::median::Spread;

/// The route of the median value in one configuration. Each part is the median over the runs.
#[derive(Clone, Debug, PartialEq)]
pub struct Breakdown {
    pub x: f64,
    /// `x` with its unit.
    pub label: String,
    pub hops: f64,
    pub waited_ms: f64,
    pub network_ms: f64,
    /// The wait in the last node, until reads show the value.
    pub last_wait_ms: f64,
    /// The sums over the runs.
    messages: MessageUses,
}

impl Breakdown {
    /// Returns a breakdown for each configuration in which the values of some run could be followed.
    pub fn all(series: &Series<'_>) -> Vec<Breakdown> {
        series.by_x().into_iter().filter_map(|point| Breakdown::new(series, point.x, point.label)).collect()
    }

    /// Returns the time from the request until the last node shows the value.
    pub fn total_ms(&self) -> f64 {
        self.network_ms + self.waited_ms + self.last_wait_ms
    }

    fn new(series: &Series<'_>, x: f64, label: String) -> Option<Breakdown> {
        let runs: Vec<&Routes> = series.at(x).filter_map(followed).flatten().collect();
        let median =
            |part: fn(&Routes) -> u64| Some(Spread::of(runs.iter().map(|run| part(run) as f64))?.median);
        let sum = |part: fn(&MessageUses) -> u64| runs.iter().map(|run| part(&run.messages)).sum();
        Some(Breakdown {
            x,
            label,
            hops: median(|run| run.median.hops.into())?,
            waited_ms: median(|run| run.median.waited_ms)?,
            network_ms: median(|run| run.median.network_ms)?,
            last_wait_ms: median(|run| run.last_wait_ms)?,
            messages: MessageUses {
                new: sum(|uses| uses.new),
                known: sum(|uses| uses.known),
                empty: sum(|uses| uses.empty),
                empty_type: runs.iter().max_by_key(|run| run.messages.empty)?.messages.empty_type.clone(),
            },
        })
    }
}

fn followed(record: &RunRecord) -> Option<&Followed> {
    record.measured.distribution.as_ref()?.routes()
}

/// Says why the values of some run of `series` were not followed.
fn why_unknown(series: &Series<'_>) -> Option<String> {
    let why = |record: &&RunRecord| followed(record)?.as_ref().err().map(|why| routes::unknown(why));
    series.records.iter().find_map(why)
}

/// Formats the range of `values` as `1–2`, or as one number if its ends round alike.
fn span(values: impl IntoIterator<Item = f64>, decimals: usize) -> String {
    let Some(Spread { min, max, .. }) = Spread::of(values) else { return String::new() };
    let (min, max) = (format!("{min:.decimals$}"), format!("{max:.decimals$}"));
    if min == max { min } else { format!("{min}–{max}") }
}

/// Returns whether `values` differ by no more than noise and rounding would make them.
fn are_alike(values: impl IntoIterator<Item = f64>, rounding: f64) -> bool {
    Spread::of(values).is_none_or(|values| values.max <= 1.25 * values.min + rounding)
}

/// How long the median value waits to be sent on, over all configurations of a series.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Waits {
    /// The axis is not the batch timeout, or the wait does not depend on it.
    Milliseconds(String),
    /// About the same number of timeouts everywhere.
    Timeouts(String),
    /// One number of timeouts up to some timeout, and another from the next one on.
    Changing { up_to: (f64, String), from: (f64, String) },
}

pub(super) fn waits(series: &Series<'_>, all: &[Breakdown]) -> Waits {
    let batching: Vec<&Breakdown> = all.iter().filter(|one| one.x > 0.0).collect();
    let timeouts: Vec<f64> = batching.iter().map(|one| one.waited_ms / one.x).collect();
    let ms = || all.iter().map(|one| one.waited_ms);
    let is_constant = are_alike(ms(), 1.0) && !are_alike(all.iter().map(|one| one.x), 0.0);
    if series.axis != Parameter::BatchTimeout || timeouts.is_empty() || is_constant {
        return Waits::Milliseconds(span(ms(), 0));
    }
    let shown = |part: &[f64]| span(part.iter().copied(), 1);
    let squares = |part: &[f64]| {
        let mean = part.iter().sum::<f64>() / part.len() as f64;
        part.iter().map(|one| (one - mean).powi(2)).sum::<f64>()
    };
    let misfit = |&split: &usize| squares(&timeouts[..split]) + squares(&timeouts[split..]);
    match (1..timeouts.len()).min_by(|a, b| misfit(a).total_cmp(&misfit(b))) {
        Some(split) if !are_alike(timeouts.iter().copied(), 0.1) => Waits::Changing {
            up_to: (batching[split - 1].x, shown(&timeouts[..split])),
            from: (batching[split].x, shown(&timeouts[split..])),
        },
        _ => Waits::Timeouts(shown(&timeouts)),
    }
}

impl Waits {
    pub(super) fn clause(&self, subject: &str) -> String {
        match self {
            Waits::Milliseconds(ms) => format!("{subject} waits {ms} ms in nodes"),
            Waits::Timeouts(timeouts) => format!("{subject} waits {timeouts} timeouts in batches"),
            Waits::Changing { up_to: (last, before), from: (first, after) } => {
                format!("up to {last} ms {subject} waits {before} timeouts, from {first} ms on {after}")
            }
        }
    }
}

/// Explains a series, or says why that is impossible. Returns `None` if no routes were recorded, as in other workloads
/// than `broadcast`. The waits are left out unless `with_waits`.
pub fn explain(series: &Series<'_>, with_waits: bool) -> Option<String> {
    let all = Breakdown::all(series);
    let Some(longest) = all.last() else { return why_unknown(series) };
    let hops = match span(all.iter().map(|one| one.hops), 0) {
        one if one == "1" => "1 hop".to_owned(),
        hops => format!("{hops} hops"),
    };
    let waits = if with_waits { format!("; {}", waits(series, &all).clause("it")) } else { String::new() };
    let mut sentences =
        vec![format!("The median value takes {hops} and {} ms on the network{waits}.", network(&all))];
    if all.iter().any(|one| one.last_wait_ms > 0.0) {
        let wait = if series.axis == Parameter::BatchTimeout && longest.x > 0.0 {
            format!(
                "{} timeouts",
                span(all.iter().filter(|one| one.x > 0.0).map(|one| one.last_wait_ms / one.x), 1)
            )
        } else {
            format!("{} ms", span(all.iter().map(|one| one.last_wait_ms), 0))
        };
        sentences.push(format!("In the last node it waits {wait} before reads show it."));
    }
    sentences.push(longest.messages.sentence());
    let measured = series.by_x().iter().filter(|point| point.ok > 0).count();
    if let Some(why) = why_unknown(series).filter(|_| all.len() < measured) {
        sentences.push(format!("This covers {} of {}. {why}", all.len(), count(measured, "configuration")));
    }
    Some(sentences.join(" "))
}

/// Formats the time on the network, as one number if it hardly varies.
fn network(all: &[Breakdown]) -> String {
    match Spread::of(all.iter().map(|one| one.network_ms)) {
        Some(Spread { median, min, max }) if max - min <= 0.05 * median => format!("{median:.0}"),
        _ => span(all.iter().map(|one| one.network_ms), 0),
    }
}

/// Says why the intercept of `fit`, the line of the median, is not the time on the network. Returns `None` if it is,
/// or if the routes do not show why.
pub fn intercept(series: &Series<'_>, fit: &Fit) -> Option<String> {
    const MIN_MS: f64 = 10.0;
    let mut all = Breakdown::all(series);
    all.retain(|one| fit.range().contains(&one.x));
    let on_network = Spread::of(all.iter().map(|one| one.network_ms))?.median;
    let lower_by = on_network - fit.line.intercept;
    if series.axis != Parameter::BatchTimeout || lower_by.abs() <= fit.line.intercept_margin().max(MIN_MS) {
        return None;
    }
    let points = series.by_x();
    let unseen = all.iter().filter_map(|one| {
        Some(one.total_ms() - points.iter().find(|point| point.x == one.x)?.latency(Quantile::P50)?.median)
    });
    let unseen = Spread::of(unseen).filter(|unseen| lower_by > 0.0 && unseen.median > MIN_MS).map(|unseen| {
        format!("stable latency ends at the last read without the value, about {:.0} ms early", unseen.median)
    });
    let is_proportional = match waits(series, &all) {
        Waits::Timeouts(_) => true,
        Waits::Milliseconds(_) => all.iter().all(|one| one.waited_ms <= MIN_MS),
        Waits::Changing { .. } => false,
    };
    let wait = (!is_proportional).then(|| "the wait is not proportional to the timeout".to_owned());
    let reasons: Vec<String> = unseen.into_iter().chain(wait).collect();
    (!reasons.is_empty())
        .then(|| format!("The intercept is not the network time: {}.", reasons.join(", and ")))
}

#[cfg(test)]
pub(super) mod tests {
    use std::time::Duration;

    use bench_test::routes::{Cost, Slowest};

    use super::*;
    use crate::examples::example;
    use crate::record::Distribution;

    /// Returns two runs at each default timeout, whose values take two hops and 200 ms on the network.
    pub(in crate::analysis) fn swept(
        medians: [u64; 6],
        waits: [u64; 6],
        last_wait_percent: u64,
    ) -> Vec<RunRecord> {
        let run = |timeout: u64, median, waited_ms| {
            let routes = Routes {
                median: Cost { hops: 2, waited_ms, network_ms: 200 },
                last_wait_ms: timeout * last_wait_percent / 100,
                slowest: Slowest::default(),
                messages: MessageUses { new: 1, ..MessageUses::default() },
            };
            example(timeout, 1).with(|record| {
                record.stable_mut().p50 = Duration::from_millis(median);
                record.measured.distribution =
                    Distribution::of(&[median]).map(|one| one.with_routes(Some(Ok(routes))));
            })
        };
        let all = TIMEOUTS.into_iter().zip(medians).zip(waits);
        all.flat_map(|((timeout, median), wait)| [median - 1, median + 1].map(|ms| run(timeout, ms, wait)))
            .collect()
    }

    const TIMEOUTS: [u64; 6] = [50, 100, 150, 300, 500, 800];

    #[test]
    fn the_waits_of_all_timeouts_are_described() {
        for (waits, last_wait_percent, expected) in [
            (TIMEOUTS, 0, "2 hops and 200 ms on the network; it waits 1.0 timeouts in batches. 100 %"),
            (TIMEOUTS, 50, "batches. In the last node it waits 0.5 timeouts before reads show it."),
            ([50, 100, 150, 150, 250, 400], 0, "; up to 150 ms it waits 1.0 timeouts, from 300 ms on 0.5. "),
            ([70; 6], 0, "; it waits 70 ms in nodes. "),
        ] {
            let said = explain(&Series::group(&swept(TIMEOUTS, waits, last_wait_percent))[0], true).unwrap();
            assert!(said.contains(expected), "{said}");
        }
    }

    #[test]
    fn an_intercept_is_explained_only_if_it_differs() {
        let said = |intercept: u64| {
            let records = swept(TIMEOUTS.map(|timeout| timeout + intercept), TIMEOUTS, 0);
            let series = &Series::group(&records)[0];
            super::intercept(series, &Fit::of(series, Quantile::P50).unwrap())
        };
        assert_eq!([said(200), said(300)], [None, None]);
        assert!(said(80).unwrap().ends_with("the last read without the value, about 120 ms early."));
    }
}
