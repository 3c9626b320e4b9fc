//! Explains the latency of a series by the routes of its values.

use bench_harness::plural::count;
use bench_test::routes::{self, Followed, MessageUses, Routes};

use super::Series;
use crate::record::RunRecord;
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
    /// The sums over the runs.
    messages: MessageUses,
}

impl Breakdown {
    /// Returns a breakdown for each configuration in which the values of some run could be followed.
    pub fn all(series: &Series<'_>) -> Vec<Breakdown> {
        series.by_x().into_iter().filter_map(|point| Breakdown::new(series, point.x, point.label)).collect()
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

/// Explains a series in two sentences, or says why that is impossible. Returns `None` if no routes were recorded, as
/// in other workloads than `broadcast`.
///
/// It describes the longest timeout, where the wait is closest to the slope times the timeout.
pub fn explain(series: &Series<'_>) -> Option<String> {
    let Some(Breakdown { x, label, hops, waited_ms, network_ms, messages }) = Breakdown::all(series).pop()
    else {
        let why = |record: &&RunRecord| followed(record)?.as_ref().err().map(|why| routes::unknown(why));
        return series.records.iter().find_map(why);
    };
    let wait = match series.axis {
        Parameter::BatchTimeout if x > 0.0 => {
            format!("at {label} it waits {:.1} timeouts in batches", waited_ms / x)
        }
        _ if series.by_x().len() > 1 => format!("at {label} it waits {waited_ms:.0} ms in nodes"),
        _ => format!("it waits {waited_ms:.0} ms in nodes"),
    };
    let hops = count(hops.round() as usize, "hop");
    Some(format!(
        "The median value takes {hops}: {wait}, and {network_ms:.0} ms on the network. {}",
        messages.sentence()
    ))
}
