//! Notices that the best value is at an end of the values that were tried, so that a better one may lie beyond.

use std::time::Duration;

use bench_data::spec::Parameter;
use bench_evidence::options::list::Choice;
use bench_evidence::options::value::ParameterValue;

use super::TuneSpec;

/// An end of a parameter's range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Edge {
    /// `highest` or `lowest`.
    pub side: &'static str,
    /// The values with which to go on, as a list for a flag.
    pub beyond: String,
}

impl Edge {
    /// Returns the end of `tried` at which `best` lies, unless nothing can be gained beyond it.
    pub fn find(
        parameter: &Parameter,
        best: &Choice,
        tried: &[Choice],
        spec: &TuneSpec,
    ) -> Option<Edge> {
        /// A timeout this close to the longest that the limits allow needs no further search.
        const NEAR_BOUND: f64 = 0.9;
        let bound = match parameter {
            Parameter::BatchTimeout => spec.limits.timeout_bound_ms().map(|ms| ms as f64),
            Parameter::User(_) => None,
            _ => return None,
        };
        let sizes: Vec<f64> = tried
            .iter()
            .map(|choice| choice.value.size())
            .collect::<Option<_>>()?;
        let size = best
            .value
            .size()
            .filter(|size| *size > 0.0 && sizes.len() > 1)?;
        let (side, next) = if sizes.iter().all(|other| *other <= size) {
            let is_open = bound.is_none_or(|bound| size < NEAR_BOUND * bound);
            (
                "highest",
                is_open.then(|| bound.map_or(4.0 * size, |bound| bound.min(4.0 * size)))?,
            )
        } else {
            (
                "lowest",
                sizes
                    .iter()
                    .all(|other| *other >= size)
                    .then_some(size / 4.0)?,
            )
        };
        let is_whole = sizes.iter().all(|size| size.fract() == 0.0);
        let next = Some(if is_whole { next.ceil() } else { next }).filter(|next| *next != size)?;
        let next = match best.value {
            ParameterValue::Duration(_) => {
                ParameterValue::Duration(Duration::from_millis(next as u64))
            }
            _ => ParameterValue::number(next),
        };
        Some(Edge {
            side,
            beyond: format!("{},{next}", best.text),
        })
    }
}
