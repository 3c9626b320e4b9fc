//! Concludes from several sweeps at once, whatever their parameters and axes. Each sweep keeps series of its own, and
//! the configurations of all sweeps compete within a scenario.

use super::{Conclusions, Decision, Scenario, View};
use crate::analysis::advice::{Assessed, Verdict};
use crate::analysis::series::Point;
use crate::analysis::{Advice, Metric, MetricDef, Series};
use crate::record::RunRecord;
use crate::spec::{Names, Parameter};

/// The metrics by which a configuration is cheapest.
pub const COSTS: &[&MetricDef] = &[MetricDef::MSGS_PER_OP, MetricDef::BYTES_PER_OP];

/// One of several sweeps.
#[derive(Clone, Copy, Debug)]
pub struct Part<'a> {
    /// A name that no other part has.
    pub label: &'a str,
    pub records: &'a [RunRecord],
    /// The axis that is stored with the sweep.
    pub axis: Option<&'a Parameter>,
}

impl Part<'_> {
    /// Compares addresses, since two sweeps can have equal runs.
    fn contains(&self, record: &RunRecord) -> bool {
        self.records.as_ptr_range().contains(&std::ptr::from_ref(record))
    }

    fn has(&self, parameter: &Parameter) -> bool {
        self.records.iter().all(|record| parameter.of(&record.run).is_some())
    }

    fn qualify<'s>(&self, series: Series<'s>) -> Series<'s> {
        Series { name: format!("{} ({})", series.name, self.label), ..series }
    }
}

/// Everything that is said about several sweeps together.
#[derive(Clone, Debug)]
pub struct Combined<'a> {
    parts: Vec<Part<'a>>,
    sweeps: Vec<(String, Vec<Series<'a>>)>,
    on_words: Option<Vec<(String, Vec<Series<'a>>)>>,
    conclusions: Conclusions<'a>,
}

/// The best configurations of all sweeps, in one scenario and for one set of limits.
#[derive(Clone, Debug)]
pub struct Ranking<'a> {
    /// The limits and the scenario. Without limits only the scenario, which is empty if there is no other.
    pub title: String,
    /// For each sweep, its cheapest configuration by each of [`COSTS`], without duplicates.
    pub entries: Vec<Entry<'a>>,
}

/// A configuration of one sweep.
#[derive(Clone, Debug)]
pub struct Entry<'a> {
    pub sweep: &'a str,
    /// A name such as `hub at 100 ms`.
    pub name: String,
    pub runs: Vec<&'a RunRecord>,
    /// `None` if there are no limits.
    pub verdict: Option<Verdict>,
    /// Whether every run is ok and within the limits.
    pub is_always_met: bool,
    is_recommended: bool,
}

impl<'a> Combined<'a> {
    /// Concludes from `parts`. A sweep that lacks the axis of `view` keeps its own.
    pub fn new(parts: &[Part<'a>], view: View<'_>) -> Combined<'a> {
        let all = Names::among_sweeps(parts.iter().flat_map(|part| part.records).map(|record| &record.run));
        let names: Vec<Names> =
            parts.iter().map(|part| all.of_part(part.records.iter().map(|record| &record.run))).collect();
        let (mut sweeps, mut on_words) = (Vec::new(), Vec::new());
        for (part, names) in parts.iter().zip(&names) {
            let stored = parts.iter().filter_map(|other| other.axis);
            let axis = view.axis.into_iter().chain(part.axis).chain(stored).find(|axis| part.has(axis));
            let group = |axis: &Parameter| {
                let mut names = names.clone();
                names.axis = axis.clone();
                (part.label.to_owned(), Series::group_named(&names, part.records))
            };
            let runs: Vec<_> = part.records.iter().map(|record| &record.run).collect();
            sweeps.push(group(axis.filter(|axis| axis.is_numeric(&runs)).unwrap_or(&names.axis)));
            on_words.push(axis.filter(|axis| axis.has_words(&runs)).map(|axis| (axis.clone(), group(axis))));
        }
        let on_words = on_words.into_iter().collect::<Option<Vec<_>>>();
        let on_words = on_words.filter(|all| all.iter().all(|(axis, _)| *axis == all[0].0));
        let qualified = parts
            .iter()
            .zip(&sweeps)
            .flat_map(|(part, (_, own))| own.iter().map(|one| part.qualify(one.clone())));
        let of_scenario = |_: &Names, runs: Vec<&'a RunRecord>| {
            let mut all = Vec::new();
            for (part, names) in parts.iter().zip(&names) {
                let own = Series::group_runs(names, runs.iter().copied().filter(|run| part.contains(run)));
                all.extend(
                    own.into_iter().map(|one| part.qualify(Series { name: one.subject.clone(), ..one })),
                );
            }
            all
        };
        Combined {
            conclusions: Conclusions::grouped(qualified.collect(), view.fit_range, view.limits, of_scenario),
            parts: parts.to_vec(),
            sweeps,
            on_words: on_words.map(|all| all.into_iter().map(|(_, sweep)| sweep).collect()),
        }
    }

    /// Returns the conclusions, whose series are those of [`Combined::sweeps`] under the names `series (sweep)`.
    pub fn conclusions(&self) -> &Conclusions<'a> {
        &self.conclusions
    }

    /// Returns the label and the series of each sweep.
    pub fn sweeps(&self) -> &[(String, Vec<Series<'a>>)] {
        &self.sweeps
    }

    /// Like [`Combined::sweeps`], for plots with words side by side, if all sweeps have the same axis of words.
    pub fn on_words(&self) -> Option<&[(String, Vec<Series<'a>>)]> {
        self.on_words.as_deref()
    }

    /// Returns a ranking for each decision, or for each scenario if there are no limits.
    pub fn rankings(&self) -> Vec<Ranking<'a>> {
        match self.conclusions.limits() {
            [] => self.conclusions.scenarios().iter().map(|one| self.ranking(one, None)).collect(),
            _ => self
                .conclusions
                .decisions()
                .map(|(one, decision)| self.ranking(one, Some(decision)))
                .collect(),
        }
    }

    fn ranking(&self, scenario: &Scenario<'a>, decision: Option<&Decision<'a>>) -> Ranking<'a> {
        let mut entries: Vec<Entry<'a>> = Vec::new();
        for part in &self.parts {
            let mut series = scenario.series().to_vec();
            series.retain(|one| part.contains(one.records[0]));
            let advice = decision.map(|one| Advice::on(&series, *one.limits()));
            let own: Vec<_> =
                series.iter().flat_map(|one| Entry::all(part.label, one, advice.as_ref())).collect();
            let mut best: Vec<_> = COSTS.iter().filter_map(|cost| cheapest(&own, cost)).collect();
            // Of configurations whose messages differ only by chance, a sweep recommends the fastest.
            if let (Some(first), Some(recommended)) =
                (best.first_mut(), own.iter().find(|one| one.is_recommended))
            {
                *first = recommended;
            }
            // A sweep without any cost, such as a table of latencies, is listed all the same.
            best.extend(own.iter().min_by_key(|one| one.tier()).filter(|_| best.is_empty()));
            best.dedup_by(|one, other| std::ptr::eq(*one, *other));
            entries.extend(best.into_iter().cloned());
        }
        Ranking { title: decision.map_or_else(|| scenario.name(), |one| one.title().to_owned()), entries }
    }
}

impl<'a> Ranking<'a> {
    /// Returns the configuration with the lowest `cost` among those that pass, or else among those that may.
    pub fn winner(&self, cost: &MetricDef) -> Option<&Entry<'a>> {
        cheapest(&self.entries, cost).filter(|one| one.is_always_met)
    }
}

impl<'a> Entry<'a> {
    fn all(sweep: &'a str, series: &Series<'a>, advice: Option<&Advice>) -> Vec<Entry<'a>> {
        let best = advice.and_then(|advice| advice.best(Metric::MsgsPerOp));
        let entry = |point: Point| {
            let runs: Vec<_> = series.at(point.x).collect();
            let is_own = |one: &&Assessed| one.series == series.name && one.x == point.x;
            let is_met =
                |run: &&RunRecord| run.is_ok() && advice.is_none_or(|one| one.limits.are_met_by(run));
            Entry {
                sweep,
                name: format!("{} at {}", series.subject, point.label),
                verdict: advice.and_then(|advice| advice.assessed.iter().find(is_own)).map(|one| one.verdict),
                is_recommended: best.as_ref().is_some_and(is_own),
                is_always_met: runs.iter().all(is_met),
                runs,
            }
        };
        series.by_x().into_iter().map(entry).collect()
    }

    /// Returns the median of `metric` over the runs.
    pub fn median(&self, metric: &MetricDef) -> Option<f64> {
        metric.spread(self.runs.iter().copied()).map(|spread| spread.median)
    }

    /// Returns a key that is lower for configurations that are more certain to pass.
    fn tier(&self) -> (Option<Verdict>, bool) {
        (self.verdict, !self.is_always_met)
    }
}

/// Finds the lowest `cost` within the best tier that has measured it.
fn cheapest<'e, 'a>(entries: &'e [Entry<'a>], cost: &MetricDef) -> Option<&'e Entry<'a>> {
    let measured = entries.iter().filter_map(|one| Some((one, one.median(cost)?)));
    measured.min_by(|a, b| a.0.tier().cmp(&b.0.tier()).then(a.1.total_cmp(&b.1))).map(|(one, _)| one)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_test::options::value::Value;

    use super::*;
    use crate::analysis::conclusions::Choice;
    use crate::examples::{example, of_program, with_bytes, with_max, with_nodes};
    use crate::spec::Limits;

    fn parts<'a>(a: &'a [RunRecord], b: &'a [RunRecord]) -> [Part<'a>; 2] {
        [("a", a), ("b", b)].map(|(label, records)| Part { label, records, axis: None })
    }

    fn axes(combined: &Combined<'_>) -> Vec<String> {
        let series = combined.conclusions().series().iter();
        series.map(|one| format!("{} by {}", one.name, one.axis.name())).collect()
    }

    fn best(combined: &Combined<'_>) -> Vec<String> {
        let entries = combined.rankings().into_iter().flat_map(|ranking| ranking.entries);
        entries.map(|one| format!("{}: {}", one.sweep, one.name)).collect()
    }

    #[test]
    fn a_sweep_without_the_axis_keeps_its_own_and_competes() {
        let with_period = |ms, msgs| {
            of_program("gossip", 1).with(|record| {
                record.run.batch_timeout = None;
                record.run.parameters =
                    vec![("period".to_owned(), Value::Duration(Duration::from_millis(ms)))];
                record.metrics_mut().msgs_per_op = Some(msgs);
            })
        };
        let (a, b) = ([example(50, 1)], [with_period(100, 0.2), with_period(200, 0.1)]);
        let combined = Combined::new(&parts(&a, &b), View::new(&[]));
        assert_eq!(axes(&combined), ["hub (a) by batch_timeout", "gossip (b) by period"]);
        assert_eq!(best(&combined), ["a: hub at 50 ms", "b: gossip at period 200 ms"]);
        assert_eq!(combined.rankings()[0].winner(MetricDef::MSGS_PER_OP).unwrap().sweep, "b");
    }

    #[test]
    fn messages_and_bytes_have_winners_of_their_own() {
        let run = |timeout, msgs, bytes| {
            with_bytes(timeout, 1, bytes).with(|record| record.metrics_mut().msgs_per_op = Some(msgs))
        };
        let (a, b) = ([run(50, 3.0, 800.0), run(400, 1.0, 900.0)], [run(50, 2.0, 100.0)]);
        let combined = Combined::new(&parts(&a, &b), View::new(&[]));
        assert_eq!(best(&combined), ["a: hub at 400 ms", "a: hub at 50 ms", "b: hub at 50 ms"]);
        let ranking = combined.rankings().remove(0);
        let winners: Vec<_> = COSTS.iter().map(|cost| ranking.winner(cost).unwrap().sweep).collect();
        assert_eq!(winners, ["a", "b"]);
    }

    #[test]
    fn a_stored_axis_serves_all_sweeps_that_have_it() {
        let a = [with_nodes(5, 50, 1), with_nodes(9, 50, 1)];
        let (b, axis) = (a.clone(), Parameter::named("node_count").unwrap());
        let mut parts = parts(&a, &b);
        parts[1].axis = Some(&axis);
        let combined = Combined::new(&parts, View::new(&[]));
        assert_eq!(axes(&combined), ["hub (a) by node_count", "hub (b) by node_count"]);
        let titles: Vec<String> = combined.rankings().into_iter().map(|one| one.title).collect();
        assert_eq!(titles, ["5 nodes", "9 nodes"]);
    }

    #[test]
    fn equal_configurations_of_two_sweeps_have_verdicts_of_their_own() {
        let sweep = |max_at_400| -> Vec<RunRecord> {
            let run = |timeout, repetition, max, msgs| {
                with_max(timeout, repetition, max)
                    .with(|record| record.metrics_mut().msgs_per_op = Some(msgs))
            };
            (1..=3).flat_map(|index| [run(50, index, 300, 9.0), run(400, index, max_at_400, 2.0)]).collect()
        };
        let (a, b) = (sweep(2000), sweep(600));
        let limits = [Limits { max: Some(Duration::from_secs(1)), ..Limits::default() }];
        let combined = Combined::new(&parts(&a, &b), View::new(&limits));
        assert_eq!(best(&combined), ["a: hub at 50 ms", "b: hub at 400 ms"]);
        let (_, decision) = combined.conclusions().decisions().next().unwrap();
        assert!(matches!(decision.choice(), Choice::Best(best) if best.assessed.series == "hub (b)"));
    }
}
