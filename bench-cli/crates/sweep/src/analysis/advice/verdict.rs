//! Whether a batch timeout reliably meets limits.
//!
//! "Reliably" means that one further run at that timeout would stay below every limit with 95 % confidence:
//! its upper prediction bound, mean · (1 + t · s · √(1 + 1/r)), is below the limit.
//!
//! - s is the scatter of repetitions relative to their mean. Of fewer than 10 runs it is the scatter of this
//!   timeout, or the one pooled over this timeout and its neighbours on either side, whichever is larger.
//!   Three runs alone would say little, a strategy may scatter differently far away, and quiet neighbours do
//!   not prove that this timeout is quiet. s is never less than the scatter of rounding.
//! - r is the number of runs at this timeout.
//! - t is one-sided Student's t at 0.05 divided by the number of limits (Bonferroni), so that all limits
//!   together are met with 95 % confidence.
//!
//! Likewise a timeout reliably misses limits if some lower bound is at or above its limit. It also fails if a
//! run failed, or if every run reached a limit: more runs of those would not help.
//!
//! On a busy machine latencies read too high. So runs that it disturbed do not count, unless all of them at a
//! timeout meet the limits nevertheless, or miss them by more than that explains. One run alone never passes.
//!
//! The bounds assume scatter that is about normal, which a figure with rare outliers does not have. So a
//! timeout with any run at or above a limit never passes, and one with [`PROOF`] runs below all limits does.

use std::time::Duration;

use bench_harness::named;

use crate::analysis::metric::Metric;
use crate::analysis::series::{Point, Series};
use crate::record::RunRecord;
use crate::spec::Limits;
use crate::stats::distribution::t_quantile;
use crate::stats::groups::Groups;
use crate::stats::least_squares::CONFIDENCE;

/// Whether a configuration meets limits. Tables, advice, report and summary all show this verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Verdict {
    /// A further run would meet them, with 95 % confidence.
    Pass,
    /// The runs so far cannot tell.
    Unclear,
    /// A further run would not meet them, every run reached a limit, or a run has failed.
    Fail,
}

named!(Verdict, "verdict", Pass => "pass", Unclear => "unclear", Fail => "fail");

/// One timeout of one series, with its verdict.
#[derive(Clone, Debug, PartialEq)]
pub struct Assessed {
    /// The series' name.
    pub series: String,
    /// The value on the series' horizontal axis.
    pub x: f64,
    /// The value in words, such as `100 ms`.
    pub label: String,
    /// How many runs there were.
    pub runs: usize,
    /// The verdict.
    pub verdict: Verdict,
    /// Each figure's mean over ok runs and half the width of its prediction interval, in the order of
    /// [`Metric::ALL`]; no width without repetitions.
    pub figures: [Option<Predicted>; Metric::ALL.len()],
}

/// What a further run should measure.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Predicted {
    /// The mean of the runs so far.
    pub mean: f64,
    /// A further run stays within mean ± this; `None` if neither this timeout nor a neighbour was repeated.
    pub margin: Option<f64>,
}

impl Assessed {
    /// The series and the value, for people.
    pub fn configuration(&self) -> String {
        format!("{} at {}", self.series, self.label)
    }

    /// The batch timeout in milliseconds, of a series over batch timeouts.
    pub fn timeout_ms(&self) -> u64 {
        self.x as u64
    }

    /// The runs of this configuration among others.
    pub fn runs<'a>(&self, series: &[Series<'a>]) -> Vec<&'a RunRecord> {
        let own = series.iter().filter(|series| series.name == self.series);
        own.flat_map(|series| series.at(self.x)).collect()
    }

    /// A figure's prediction.
    pub fn figure(&self, figure: Metric) -> Option<Predicted> {
        self.figures[figure as usize]
    }
}

/// So many runs tell by themselves how much they scatter.
const ENOUGH: usize = 10;

/// So many runs below every limit prove by themselves that one more is below them with 95 % confidence: that
/// just the last of 20 is not has a probability of at most 1 in 20, whatever the figures' distribution is.
pub const PROOF: usize = 19;

/// Whether a run says something about its node. One that a busy machine disturbed does not.
pub fn is_evidence(record: &RunRecord) -> bool {
    record.measured.late != Some(true)
}

/// Whether a run misses limits, by more than late messages explain if there were any.
fn are_missed_anyway(limits: &Limits, record: &RunRecord) -> bool {
    /// A value reaches all nodes in fewer messages, one after another.
    const MESSAGES: u32 = 20;
    let slack = match record.measured.timer_p99 {
        _ if is_evidence(record) => Duration::ZERO,
        Some(late) => late * MESSAGES,
        None => Duration::MAX,
    };
    let later = |limit: Option<Duration>| limit.map(|limit| limit.saturating_add(slack));
    Limits { median: later(limits.median), max: later(limits.max), ..*limits }.are_exceeded_by(record)
}

/// The verdict on every value on a series' horizontal axis.
pub fn assess(series: &Series<'_>, limits: &Limits) -> Vec<Assessed> {
    let evidence = series.records.chunk_by(|a, b| series.x(a) == series.x(b)).flat_map(|here| {
        let all = here.iter().all(|record| is_evidence(record) || limits.are_met_by(record))
            || here.iter().all(|record| are_missed_anyway(limits, record));
        here.iter().copied().filter(move |record| all || is_evidence(record))
    });
    let evidence = Series { records: evidence.collect(), ..series.clone() };
    let samples = Metric::ALL.map(|figure| Groups::of(&evidence.figures(figure)));
    let tails = limits.figures().len().max(1) as f64;
    series
        .by_x()
        .into_iter()
        .map(|point| {
            let timeout = point.x;
            let figures = Metric::ALL.map(|figure| {
                let nearby = samples[figure as usize].around(timeout);
                predict(&nearby, timeout, (1.0 - CONFIDENCE) / tails, figure.resolution())
            });
            let here: Vec<&RunRecord> = evidence.at(timeout).collect();
            let exceeding = here.iter().filter(|record| limits.are_exceeded_by(record)).count();
            let verdict = match verdict(&figures, limits) {
                _ if here.is_empty() => Verdict::Unclear,
                _ if here.iter().any(|record| !record.is_ok()) || exceeding == here.len() => Verdict::Fail,
                _ if here.len() >= PROOF && here.iter().all(|record| limits.are_met_by(record)) => {
                    Verdict::Pass
                }
                Verdict::Pass if exceeding > 0 || here.len() == 1 => Verdict::Unclear,
                of_figures => of_figures,
            };
            let Point { x, label, runs, .. } = point;
            Assessed { series: series.name.clone(), x, label, runs, verdict, figures }
        })
        .collect()
}

/// What one more run at `timeout` should measure, from the runs there and at its neighbours. Figures that are
/// written in steps (`resolution`) scatter by at least their rounding, even if all repetitions happen to be
/// equal.
fn predict(nearby: &Groups, timeout: f64, tail: f64, resolution: f64) -> Option<Predicted> {
    let place = nearby.as_slice().iter().position(|group| group.x == timeout)?;
    let here = &nearby.as_slice()[place];
    let nearby = if here.ys.len() < ENOUGH { nearby } else { &nearby.alone(place) };
    let (mean, count) = (here.mean(), here.ys.len() as f64);
    let margin = nearby.relative_noise().map(|pooled| {
        let own = here.deviation().unwrap_or(0.0);
        let noise = own.max(mean * pooled).max(resolution / 12_f64.sqrt());
        t_quantile(1.0 - tail, nearby.degrees_of_freedom() as f64) * noise * (1.0 + 1.0 / count).sqrt()
    });
    Some(Predicted { mean, margin })
}

fn verdict(figures: &[Option<Predicted>], limits: &Limits) -> Verdict {
    let of_limit = |(figure, limit): (Metric, f64)| match figures[figure as usize] {
        None => Verdict::Unclear,
        Some(Predicted { mean, margin: None }) if mean >= limit => Verdict::Fail,
        Some(Predicted { margin: None, .. }) => Verdict::Unclear,
        Some(Predicted { mean, margin: Some(margin) }) if mean + margin < limit => Verdict::Pass,
        Some(Predicted { mean, margin: Some(margin) }) if mean - margin >= limit => Verdict::Fail,
        Some(_) => Verdict::Unclear,
    };
    limits.figures().into_iter().map(of_limit).max().unwrap_or(Verdict::Pass)
}
