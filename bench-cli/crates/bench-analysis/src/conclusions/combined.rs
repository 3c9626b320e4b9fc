//! Concludes from several sweeps at once, whatever their parameters and axes. Each sweep keeps its own series and its
//! own answer.

use bench_data::spec::{Limits, Names, Parameter, RunSpec};

use super::best_timeouts::BestTimeouts;
use super::ranking::{self, Ranking};
use super::{Conclusions, View};
use crate::Today;
use crate::{Series, SweepRuns};

/// One of several sweeps.
#[derive(Clone, Copy, Debug)]
pub struct CombinedSweep<'a> {
    /// A name that no other part has.
    pub label: &'a str,
    pub runs: &'a SweepRuns,
    pub today: &'a Today,
    /// The axis that is stored with the sweep.
    pub axis: Option<&'a Parameter>,
}

impl<'a> CombinedSweep<'a> {
    fn grid(&self) -> Vec<&'a RunSpec> {
        self.runs.grid().iter().map(|record| &record.run).collect()
    }

    fn has(&self, parameter: &Parameter) -> bool {
        self.runs
            .grid()
            .iter()
            .all(|record| parameter.of(&record.run).is_some())
    }

    fn group_on(&self, axis: &Parameter, names: &Names) -> Vec<Series<'a>> {
        let mut names = names.clone();
        names.axis = axis.clone();
        Series::group_named(&names, self.runs.grid())
    }
}

/// The label of a sweep, and its series.
pub type Labelled<'a> = (String, Vec<Series<'a>>);

/// Everything that is said about several sweeps together.
#[derive(Clone, Debug)]
pub struct Combined<'a> {
    conclusions: Vec<(&'a str, Conclusions<'a>)>,
    sweeps: Vec<Labelled<'a>>,
    on_words: Option<Vec<Labelled<'a>>>,
    limits: Vec<Limits>,
}

impl<'a> Combined<'a> {
    /// Concludes from `parts`. A sweep that lacks the axis of `view` keeps its own. Unless `view` has a range, each
    /// series keeps the line that its own sweep shows.
    pub fn new(parts: &[CombinedSweep<'a>], view: View<'_>) -> Combined<'a> {
        let all_runs: Vec<&RunSpec> = parts.iter().flat_map(CombinedSweep::grid).collect();
        let all_names = Names::among_sweeps(all_runs.iter().copied());
        let mut sweeps = Vec::new();
        let mut on_words = Vec::new();
        for part in parts {
            let runs = part.grid();
            let names = all_names.of_part(runs.iter().copied());
            let stored_axes = parts.iter().filter_map(|other| other.axis);
            let axis = view
                .axis
                .into_iter()
                .chain(part.axis)
                .chain(stored_axes)
                .find(|axis| part.has(axis));
            let numeric_axis = axis
                .filter(|axis| axis.is_numeric(&runs))
                .unwrap_or(&names.axis);
            let series = part.group_on(numeric_axis, &names);
            sweeps.push((part.label.to_owned(), series));
            if let Some(axis) = axis.filter(|axis| axis.has_words(&runs)) {
                on_words.push((axis, (part.label.to_owned(), part.group_on(axis, &names))));
            }
        }

        let mut conclusions = Vec::new();
        for (part, (_, series)) in parts.iter().zip(&sweeps) {
            conclusions.push((
                part.label,
                Conclusions::new(part.runs, series.clone(), view.with_today(part.today)),
            ));
        }

        let share_words = on_words.len() == parts.len()
            && on_words.iter().all(|(axis, _)| *axis == on_words[0].0);
        let settings = all_runs.iter().map(|run| &run.settings);
        Combined {
            conclusions,
            sweeps,
            on_words: share_words.then(|| on_words.into_iter().map(|(_, sweep)| sweep).collect()),
            limits: view
                .limits
                .iter()
                .map(|limits| limits.at(settings.clone()))
                .collect(),
        }
    }

    /// Returns the label and the conclusions of each sweep. Their series are those of [`Combined::sweeps`].
    pub fn conclusions(&self) -> &[(&'a str, Conclusions<'a>)] {
        &self.conclusions
    }

    pub fn sweeps(&self) -> &[Labelled<'a>] {
        &self.sweeps
    }

    /// Like [`Combined::sweeps`], for plots with words side by side, if all sweeps have the same axis of words.
    pub fn on_words(&self) -> Option<&[Labelled<'a>]> {
        self.on_words.as_deref()
    }

    /// Returns the limits. A challenge's name says how the runs of any sweep differ from its settings.
    pub fn limits(&self) -> &[Limits] {
        &self.limits
    }

    /// Returns a table for each set of limits.
    pub fn best_timeouts(&self) -> Vec<BestTimeouts> {
        let sweeps = Vec::from_iter(
            self.conclusions
                .iter()
                .map(|(label, sweep)| (*label, sweep)),
        );
        BestTimeouts::from_sweeps(&sweeps, &self.limits)
    }

    /// Returns a ranking for each set of limits and each scenario.
    pub fn rankings(&self) -> Vec<Ranking<'a>> {
        ranking::all(&self.conclusions, &self.limits)
    }

    /// Like [`Combined::rankings`], but each series competes on its own, and not only the best one of its sweep.
    pub fn rankings_of_series(&self) -> Vec<Ranking<'a>> {
        let mut competitors = Vec::new();
        for (label, sweep) in &self.conclusions {
            match sweep.curves().len() {
                0 | 1 => competitors.push((*label, sweep.clone())),
                count => {
                    competitors.extend((0..count).map(|index| (*label, sweep.of_series(&[index]))))
                }
            }
        }
        ranking::all(&competitors, &self.limits)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::{example, of_program, with_bytes, with_max, with_nodes};
    use bench_data::record::{Metric, RunRecord};
    use bench_data::spec::Limits;
    use bench_evidence::challenge::RunLimits;
    use bench_evidence::options::value::ParameterValue;
    use bench_harness::settings::Topology;

    use super::*;
    use crate::conclusions::ranking::COSTS;
    use crate::runs::Purpose;

    fn sweeps(a: &[RunRecord], b: &[RunRecord]) -> [SweepRuns; 2] {
        [a, b].map(SweepRuns::from_rows)
    }

    fn parts([a, b]: &[SweepRuns; 2]) -> [CombinedSweep<'_>; 2] {
        [("a", a), ("b", b)].map(|(label, runs)| CombinedSweep {
            today: Today::UNCHANGED,
            label,
            runs,
            axis: None,
        })
    }

    fn axes(combined: &Combined<'_>) -> Vec<String> {
        let series = combined
            .sweeps()
            .iter()
            .flat_map(|(label, series)| series.iter().map(move |series| (label, series)));
        series
            .map(|(label, series)| format!("{} ({label}) by {}", series.name, series.axis.name()))
            .collect()
    }

    fn best(combined: &Combined<'_>) -> Vec<String> {
        let entries = combined
            .rankings()
            .into_iter()
            .flat_map(|ranking| ranking.entries);
        entries
            .map(|one| format!("{}: {}", one.sweep, one.name))
            .collect()
    }

    #[test]
    fn a_sweep_without_the_axis_keeps_its_own_and_competes() {
        let with_period = |ms, msgs| {
            of_program("gossip", 1).with(|record| {
                record.run.batch_timeout = None;
                record.run.parameters = vec![(
                    "period".to_owned(),
                    ParameterValue::Duration(Duration::from_millis(ms)),
                )];
                record.metrics_mut().msgs_per_op = Some(msgs);
            })
        };
        let (a, b) = (
            [example(50, 1)],
            [with_period(100, 0.2), with_period(200, 0.1)],
        );
        let sweeps = sweeps(&a, &b);
        let combined = Combined::new(&parts(&sweeps), View::new(&[]));
        assert_eq!(
            axes(&combined),
            ["hub (a) by batch_timeout", "gossip (b) by period"]
        );
        assert_eq!(
            best(&combined),
            ["a: hub at 50 ms", "b: gossip at period 200 ms"]
        );
        assert_eq!(
            combined.rankings()[0]
                .winner(Metric::MsgsPerOp)
                .unwrap()
                .sweep,
            "b"
        );
    }

    #[test]
    fn messages_and_bytes_have_winners_of_their_own() {
        let run = |timeout, msgs, bytes| {
            with_bytes(timeout, 1, bytes)
                .with(|record| record.metrics_mut().msgs_per_op = Some(msgs))
        };
        let (a, b) = (
            [run(50, 3.0, 800.0), run(400, 1.0, 900.0)],
            [run(50, 2.0, 100.0)],
        );
        let sweeps = sweeps(&a, &b);
        let combined = Combined::new(&parts(&sweeps), View::new(&[]));
        assert_eq!(
            best(&combined),
            ["a: hub at 400 ms", "a: hub at 50 ms", "b: hub at 50 ms"]
        );
        let ranking = combined.rankings().remove(0);
        let winners: Vec<_> = COSTS
            .iter()
            .map(|cost| ranking.winner(*cost).unwrap().sweep)
            .collect();
        assert_eq!(winners, ["a", "b"]);
    }

    #[test]
    fn a_stored_axis_serves_all_sweeps_that_have_it() {
        let a = [with_nodes(5, 50, 1), with_nodes(9, 50, 1)];
        let (b, axis) = (a.clone(), Parameter::named("node_count").unwrap());
        let sweeps = sweeps(&a, &b);
        let mut parts = parts(&sweeps);
        parts[1].axis = Some(&axis);
        let combined = Combined::new(&parts, View::new(&[]));
        assert_eq!(
            axes(&combined),
            ["hub (a) by node_count", "hub (b) by node_count"]
        );
        let titles: Vec<String> = combined
            .rankings()
            .into_iter()
            .map(|one| one.title)
            .collect();
        assert_eq!(titles, ["5 nodes", "9 nodes"]);
    }

    #[test]
    fn equal_configurations_of_two_sweeps_have_verdicts_of_their_own() {
        let sweep = |max_at_400| -> Vec<RunRecord> {
            let run = |timeout, repetition, max, msgs| {
                with_max(timeout, repetition, max)
                    .with(|record| record.metrics_mut().msgs_per_op = Some(msgs))
            };
            (1..=3)
                .flat_map(|index| [run(50, index, 300, 9.0), run(400, index, max_at_400, 2.0)])
                .collect()
        };
        let (a, b) = (sweep(2000), sweep(600));
        let limits = [Limits::from(RunLimits {
            max: Some(Duration::from_secs(1)),
            ..RunLimits::default()
        })];
        let sweeps = sweeps(&a, &b);
        let combined = Combined::new(&parts(&sweeps), View::new(&limits));
        assert_eq!(best(&combined), ["a: hub at 50 ms", "b: hub at 400 ms"]);
        assert_eq!(
            combined.rankings()[0]
                .winner(Metric::MsgsPerOp)
                .unwrap()
                .sweep,
            "b"
        );
    }

    #[test]
    fn a_sweep_competes_with_its_answer_whatever_its_topology() {
        let mut a = SweepRuns::from_rows(&with_messages(100, 9.0));
        a.add(Purpose::Search, with_messages(300, 1.0));
        let mut on_a_tree = with_messages(200, 3.0);
        on_a_tree
            .iter_mut()
            .for_each(|record| record.run.settings.topology = Topology::Tree4);
        let sweeps = [a, SweepRuns::from_rows(&on_a_tree)];
        let combined = Combined::new(&parts(&sweeps), View::new(&[Limits::of_3e()]));
        assert_eq!(
            best(&combined),
            ["a: hub at 300 ms, grid", "b: hub at 200 ms, tree4"]
        );
        assert_eq!(
            combined.rankings()[0]
                .winner(Metric::MsgsPerOp)
                .unwrap()
                .sweep,
            "a"
        );
    }

    fn with_messages(timeout: u64, msgs_per_op: f64) -> Vec<RunRecord> {
        let records = (1..=3).map(|repetition| example(timeout, repetition));
        records
            .map(|record| {
                record.with(|record| record.metrics_mut().msgs_per_op = Some(msgs_per_op))
            })
            .collect()
    }
}
