//! The notes on a terminal while a sweep goes on: one for each configuration, as soon as its runs have ended.

use bench_analysis::plan::Wave;
use bench_analysis::runs::{NodeVariant, PartitionKind, Purpose};
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Limits, RunSpec};
use bench_harness::plural::count;

/// The runs of one configuration in the current wave.
struct Group {
    variant: NodeVariant,
    purpose: Purpose,
    has_source_values: bool,
    planned: Vec<RunSpec>,
    records: Vec<RunRecord>,
}

#[derive(Default)]
pub(crate) struct Results {
    groups: Vec<Group>,
}

impl Results {
    pub fn new(wave: &Wave, is_unmodified: impl Fn(&RunSpec) -> bool) -> Results {
        let mut groups: Vec<Group> = Vec::new();
        for (batch, run) in wave.runs() {
            match groups.iter_mut().find(|group| {
                group.purpose == batch.purpose
                    && group.planned[0].configuration() == run.configuration()
            }) {
                Some(group) => group.planned.push(run.clone()),
                None => groups.push(Group {
                    variant: batch.variant,
                    purpose: batch.purpose,
                    has_source_values: batch.variant == NodeVariant::ORIGINAL && is_unmodified(run),
                    planned: vec![run.clone()],
                    records: Vec::new(),
                }),
            }
        }
        Results { groups }
    }

    /// Counts a run. Returns the line of its configuration if that was its last.
    pub fn add(&mut self, record: &RunRecord, limit_sets: &[Limits]) -> Option<String> {
        let index = self
            .groups
            .iter()
            .position(|group| group.planned.contains(&record.run))?;
        let group = &mut self.groups[index];
        group.records.retain(|earlier| earlier.run != record.run);
        group.records.push(record.clone());
        if group.records.len() < group.planned.len() {
            return None;
        }
        self.groups.remove(index).line(limit_sets)
    }

    /// Returns the lines of the configurations whose other runs were not needed.
    pub fn finish(&mut self, limit_sets: &[Limits]) -> Vec<String> {
        self.groups
            .drain(..)
            .filter_map(|group| group.line(limit_sets))
            .collect()
    }
}

impl Group {
    /// Returns `None` if no run has anything to show. A failed one has a line of its own.
    fn line(&self, limit_sets: &[Limits]) -> Option<String> {
        let correct: Vec<&RunRecord> = self
            .records
            .iter()
            .filter(|record| record.is_ok())
            .collect();
        let first = self.records.first()?;
        let name = self.name(&first.run);
        match self.purpose {
            _ if correct.is_empty() => None,
            Purpose::Partitions => Some(format!(
                "{name}, with {}: ok",
                PartitionKind::describe(&first.run)
            )),
            // The figures of a short run are far from those of a full one.
            Purpose::Probe => None,
            _ => Some(format!(
                "{name}, {}: {}",
                count(correct.len(), "run"),
                figures(&correct, limit_sets)
            )),
        }
    }

    fn name(&self, run: &RunSpec) -> String {
        let timeout = run.batch_timeout_ms().map(|ms| format!("{ms} ms"));
        match timeout {
            Some(timeout) if self.has_source_values => format!("your code ({timeout})"),
            Some(timeout) => format!("{timeout}{}", self.variant.suffix()),
            None => format!("your code{}", self.variant.suffix()),
        }
    }
}

const METRICS: [Metric; 3] = [Metric::MsgsPerOp, Metric::P50, Metric::Max];

/// Returns the limit of `limits` on `metric`, if the median of `runs` misses it.
fn missed_limit(runs: &[&RunRecord], limits: &Limits, metric: Metric) -> Option<f64> {
    let median = metric.spread(runs.iter().copied())?.median;
    limits.bound(metric).filter(|limit| median >= *limit)
}

/// Formats the medians with the limits that they miss. All of these limits belong to one set, the last that is missed.
fn figures(runs: &[&RunRecord], limit_sets: &[Limits]) -> String {
    let missed_set = limit_sets.iter().rfind(|limits| {
        METRICS
            .into_iter()
            .any(|metric| missed_limit(runs, limits, metric).is_some())
    });

    let mut figures = Vec::new();
    for metric in METRICS {
        let Some(spread) = metric.spread(runs.iter().copied()) else {
            continue;
        };
        let missed = missed_set
            .and_then(|limits| Some((limits.challenge, missed_limit(runs, limits, metric)?)));
        let limit = match missed {
            Some((Some(challenge), limit)) if limit_sets.len() > 1 => {
                format!(" ({challenge} limit {limit})")
            }
            Some((_, limit)) => format!(" (limit {limit})"),
            None => String::new(),
        };
        figures.push(if metric == Metric::MsgsPerOp {
            format!("{:.2} msgs/op{limit}", spread.median)
        } else {
            format!("{} {}{limit}", metric.label(), metric.show(spread.median))
        });
    }
    figures.join(", ")
}

#[cfg(test)]
mod tests {
    use bench_data::examples::with_max;
    use bench_data::spec::Limits;

    use super::*;

    #[test]
    fn a_line_has_the_limits_of_only_one_challenge() {
        let limit_sets = Limits::challenges();
        let run = with_max(350, 1, 700).with(|run| run.metrics_mut().msgs_per_op = Some(25.0));

        let line = figures(&[&run], limit_sets);
        assert!(
            line.contains("(3e limit 20)") && !line.contains("3d"),
            "{line}"
        );
    }

    #[test]
    fn a_figure_names_the_challenge_whose_limit_it_misses() {
        let limit_sets = Limits::challenges();
        let max = |ms, limit_sets: &[Limits]| {
            figures(&[&with_max(350, 1, ms)], limit_sets)
                .split("max ")
                .last()
                .unwrap()
                .to_owned()
        };
        assert_eq!(max(500, limit_sets), "500 ms");
        assert_eq!(max(700, limit_sets), "700 ms (3d limit 600)");
        assert_eq!(max(2500, limit_sets), "2500 ms (3e limit 2000)");
        assert_eq!(max(2500, &limit_sets[1..]), "2500 ms (limit 2000)");
    }
}
