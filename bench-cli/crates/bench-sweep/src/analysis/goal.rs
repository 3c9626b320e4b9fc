//! What a configuration must achieve: an upper bound on any number of metrics.

use std::fmt;

use super::MetricDef;
use crate::record::RunRecord;
use crate::spec::Limits;

/// Exclusive upper bounds on the metrics of a run. [`Limits`] is its released view.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Goal {
    /// The challenge whose bounds are among these, such as `3d`.
    pub challenge: Option<&'static str>,
    /// The settings in which the runs differ from the challenge, such as `5 nodes`.
    pub deviations: String,
    /// Each bound is in its metric's unit.
    pub bounds: Vec<(&'static MetricDef, f64)>,
}

impl Goal {
    pub fn bound(&self, metric: &MetricDef) -> Option<f64> {
        self.bounds
            .iter()
            .find(|(own, _)| *own == metric)
            .map(|(_, limit)| *limit)
    }

    /// Adds or replaces the bound on `metric`, if there is a `limit`.
    #[must_use]
    pub fn with(mut self, metric: &'static MetricDef, limit: Option<f64>) -> Goal {
        if let Some(limit) = limit {
            self.bounds.retain(|(own, _)| *own != metric);
            self.bounds.push((metric, limit));
        }
        self
    }

    /// Returns whether `run` is correct and below every bound. A metric that was not measured meets none.
    pub fn is_met_by(&self, run: &RunRecord) -> bool {
        run.is_ok()
            && !run.has_unknown_verdict()
            && self
                .bounds
                .iter()
                .all(|(metric, limit)| metric.of(run).is_some_and(|value| value < *limit))
    }

    /// Returns the highest ratio of each metric to its bound in `runs`, highest first.
    pub fn loads(&self, runs: &[&RunRecord]) -> Vec<(&'static MetricDef, f64)> {
        let load = |&(metric, limit): &(&'static MetricDef, f64)| {
            let highest = metric.spread(runs.iter().copied())?.max;
            Some((
                metric,
                if limit > 0.0 {
                    highest / limit
                } else {
                    f64::INFINITY
                },
            ))
        };
        let mut loads: Vec<_> = self.bounds.iter().filter_map(load).collect();
        loads.sort_by(|a, b| b.1.total_cmp(&a.1));
        loads
    }

    /// Lists the metrics in which any of `runs` reaches its bound, worst first.
    pub fn missed_by(&self, runs: &[&RunRecord]) -> Vec<&'static MetricDef> {
        self.loads(runs)
            .into_iter()
            .filter(|(_, load)| *load >= 1.0)
            .map(|(metric, _)| metric)
            .collect()
    }

    /// Names the challenge, as in `3d with 5 nodes`. Empty for the user's own bounds.
    pub fn label(&self) -> String {
        match self.challenge {
            Some(name) if !self.deviations.is_empty() => format!("{name} with {}", self.deviations),
            name => name.unwrap_or_default().to_owned(),
        }
    }

    /// Returns a heading: the challenge with what was added to it, or else the bounds.
    pub fn title(&self) -> String {
        match (self.challenge, self.bound(MetricDef::BYTES_PER_OP)) {
            (None, _) => self.to_string(),
            (_, Some(bytes)) => format!("{}, bytes/op < {bytes}", self.label()),
            (_, None) => self.label(),
        }
    }

    /// Lays the limits of flags, `over`, on those of a challenge or a stored sweep, which they replace. No challenge
    /// limits bytes, so a bound on bytes alone joins the challenges instead.
    pub fn overlaid(under: &[Limits], over: &[Limits]) -> Vec<Limits> {
        let goals = |all: &[Limits]| all.iter().map(Limits::goal).collect::<Vec<_>>();
        let chosen = if over.is_empty() { under } else { over };
        let (bytes, mut others): (Vec<Goal>, Vec<Goal>) = goals(chosen).into_iter().partition(
            |goal| matches!(goal.bounds[..], [(only, _)] if only == MetricDef::BYTES_PER_OP),
        );
        if others.is_empty() {
            others = goals(under);
            others.retain(|goal| goal.challenge.is_some());
        }
        match bytes
            .first()
            .filter(|_| others.iter().any(|goal| goal.challenge.is_some()))
        {
            Some(Goal { bounds, .. }) => others
                .into_iter()
                .map(|goal| goal.with(bounds[0].0, Some(bounds[0].1)).into())
                .collect(),
            None => chosen.to_vec(),
        }
    }
}

impl fmt::Display for Goal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bound = |&(metric, limit): &(&MetricDef, f64)| {
            let limit = if metric == MetricDef::BYTES_PER_OP {
                limit.to_string()
            } else {
                metric.show(limit)
            };
            format!("{} < {limit}", metric.label)
        };
        let bounds = self.bounds.iter().map(bound).collect::<Vec<_>>().join(", ");
        match self.challenge {
            Some(_) => write!(f, "{} ({bounds})", self.label()),
            None => f.write_str(&bounds),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::with_bytes;

    #[test]
    fn bytes_join_a_challenge_and_other_limits_replace_it() {
        let [challenge, _] = Limits::CHALLENGES;
        let own = |metric| Limits::from(Goal::default().with(metric, Some(125.0)));
        let (bytes, max) = (own(MetricDef::BYTES_PER_OP), own(MetricDef::MAX));
        let titles = |under: &[Limits], over: &[Limits]| -> Vec<String> {
            Goal::overlaid(under, over)
                .iter()
                .map(Limits::short)
                .collect()
        };
        assert_eq!(titles(&[challenge], &[bytes]), ["3d, bytes/op < 125"]);
        assert_eq!(titles(&[challenge, bytes], &[]), ["3d, bytes/op < 125"]);
        assert_eq!(titles(&[challenge], &[max]), ["max < 125 ms"]);
        assert_eq!(titles(&[max], &[bytes]), ["bytes/op < 125"]);

        let goal = Goal::overlaid(&[challenge], &[bytes])[0].goal();
        assert!(goal.is_met_by(&with_bytes(100, 1, 124.0)));
        assert_eq!(
            goal.missed_by(&[&with_bytes(100, 1, 125.0)]),
            [MetricDef::BYTES_PER_OP]
        );
        assert_eq!(
            goal.missed_by(&[&with_bytes(3000, 1, 9.0)]),
            [MetricDef::MAX, MetricDef::MEDIAN]
        );
    }
}
