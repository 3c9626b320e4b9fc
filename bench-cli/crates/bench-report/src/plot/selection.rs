//! What `plot` shows of one sweep or of several: which series and metrics, under which names, and with which limits.
//! The figures, the Markdown table and the printed fits all read this one decision.

use std::collections::BTreeSet;

use bench_analysis::conclusions::ChallengeOutcome;
use bench_analysis::conclusions::combined::Combined;
use bench_analysis::conclusions::{Curve, default_limits_at};
use bench_analysis::{Conclusions, Series};
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::Limits;
use bench_data::spec::names::first_names;
use bench_evidence::options::usage::UsageError;
use bench_harness::plural::count;

use super::Recommended;
use super::metrics::MetricSelection;
use super::page::Page;
use super::palette::Palette;
use super::rename::{self, Rename};
use super::rename::{value_in, without_hops};
use crate::block::Block;
use crate::further::FurtherParameters;
use crate::further::SlopeAxis;
use crate::sentences::fitted_lines::has_many_lines;

/// The most names that an error lists.
const MAX_LISTED: usize = 24;

/// What the user has asked to see.
#[derive(Clone, Copy, Debug)]
pub struct Choices<'c> {
    pub page: Page,
    pub renames: &'c [Rename],
    /// The values of `--series`. If there are none, all series are shown.
    pub series: &'c [String],
    /// Whether the command names a challenge or a limit.
    pub names_limits: bool,
}

impl Choices<'_> {
    /// Everything, on a screen.
    pub const ALL: Choices<'static> = Choices {
        page: Page::SCREEN,
        renames: &[],
        series: &[],
        names_limits: false,
    };
}

/// A series that is shown.
#[derive(Clone, Debug)]
pub(crate) struct ShownSeries<'a> {
    /// The series of `curve`, under the user's name.
    pub(crate) series: Series<'a>,
    pub(crate) curve: Curve<'a>,
    /// The index of its sweep, among those that are shown together.
    pub(crate) sweep: usize,
    /// Other names by which `--series` may choose it: that of the series, of its sweep, or of both, before and after `--rename`.
    aliases: Vec<String>,
    /// Whether its sweep has shown that the node's timer holds no value back.
    pub(crate) has_idle_timer: bool,
}

impl<'a> ShownSeries<'a> {
    fn new(curve: &Curve<'a>, name: String, sweep: &Conclusions<'a>) -> ShownSeries<'a> {
        ShownSeries {
            series: Series {
                name,
                ..curve.series().clone()
            },
            curve: curve.clone(),
            sweep: 0,
            aliases: vec![curve.series().name.clone()],
            has_idle_timer: sweep.runs().notes().batches == Some(false),
        }
    }

    /// Returns the series with the runs that followed its grid.
    pub(crate) fn extended(&self) -> Series<'a> {
        self.series.with_runs(self.curve.further())
    }

    fn names(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.series.name).chain(&self.aliases)
    }

    /// Returns whether each comma-separated part of `wanted` is a part of one of its names, or the value in such a part.
    fn has_parts(&self, wanted: &str) -> bool {
        let parts: Vec<&str> = self.names().flat_map(|name| name.split(", ")).collect();
        let values: Vec<&str> = parts.iter().filter_map(|part| value_in(part)).collect();
        let mut wanted = without_hops(wanted).split(", ");
        wanted.all(|part| parts.contains(&part) || values.contains(&part))
    }
}

#[derive(Clone, Debug)]
pub struct Selection<'a> {
    pub(crate) shown: Vec<ShownSeries<'a>>,
    /// The series that `--series` has left out.
    hidden: Vec<ShownSeries<'a>>,
    /// The series for plots with words side by side, if the axis has words.
    pub(super) on_words: Option<Vec<Series<'a>>>,
    /// The node as it is written, if the shown series are its forecast.
    pub(super) as_written: Vec<Series<'a>>,
    /// Empty with `--no-limits`.
    pub(crate) limits: Vec<Limits>,
    /// Whether the user has asked for the limits, in this command or in that of a sweep.
    pub(super) are_limits_named: bool,
    pub(super) recommended: Vec<Recommended>,
    pub(super) page: Page,
    pub(super) palette: Palette,
    /// What tells the series apart, the hidden ones included.
    pub(crate) further: FurtherParameters,
    /// Whether the series come from several sweeps.
    pub(super) is_combined: bool,
    /// The headline of a result that says that the node fails with partitions. No figure has those runs.
    pub(super) failure: Option<String>,
}

impl<'a> Selection<'a> {
    /// Selects from a sweep, or from its forecast if only that has lines.
    ///
    /// # Errors
    /// If a choice names something that the sweep lacks, or two series would get the same name.
    pub fn new(sweep: &Conclusions<'a>, choices: Choices<'_>) -> Result<Selection<'a>, UsageError> {
        let conclusions = sweep.with_lines();
        let mut series = conclusions.series().to_vec();
        if conclusions.runs().variant() != sweep.runs().variant() {
            series.extend_from_slice(sweep.series());
        }
        let mut renames = choices.renames.to_vec();
        if let Some(on_words) = conclusions.on_words() {
            // A name that only the plots of words show is valid, although it has no effect here.
            renames.retain(|rename| rename.applies_to(&series) || !rename.applies_to(on_words));
        }
        rename::apply(&renames, &mut series)?;
        let as_written = series.split_off(conclusions.series().len());

        let mut on_words = conclusions.on_words().map(<[_]>::to_vec);
        if let Some(series) = on_words.as_mut() {
            // A rename of one of the words has no effect here, and is valid all the same.
            for rename in choices.renames.chunks(1) {
                let _ = rename::apply(rename, series);
            }
        }

        let shown: Vec<ShownSeries<'a>> = (conclusions.curves().iter().zip(series))
            .map(|(curve, series)| ShownSeries::new(curve, series.name, conclusions))
            .collect();
        let selection = Selection {
            recommended: Recommended::from_conclusions(conclusions, &figure_series(&shown)),
            further: further_parameters(&shown, choices.renames),
            shown,
            on_words,
            as_written,
            limits: conclusions.limits().to_vec(),
            are_limits_named: choices.names_limits || has_named_limits(sweep),
            page: choices.page,
            hidden: Vec::new(),
            palette: Palette::default(),
            is_combined: false,
            failure: failure_with_partitions(sweep),
        };
        selection.narrowed(choices)
    }

    /// Chooses the best configurations among the shown series of `sweep`, and returns the conclusions of those series.
    /// Returns `None`, and changes nothing, if all series are shown or they are a forecast.
    pub fn judge_shown_series(&mut self, sweep: &Conclusions<'a>) -> Option<Conclusions<'a>> {
        if !self.is_partial() || sweep.with_lines().runs().variant() != sweep.runs().variant() {
            return None;
        }

        let mut indices = Vec::new();
        for shown in &self.shown {
            let name = &shown.curve.series().name;
            let mut curves = sweep.curves().iter();
            indices.push(curves.position(|curve| curve.series().name == *name)?);
        }
        let conclusions = sweep.of_series(&indices);

        for (shown, curve) in self.shown.iter_mut().zip(conclusions.curves()) {
            shown.curve = curve.clone();
        }
        if self.page.has_limits {
            self.recommended =
                Recommended::from_conclusions(&conclusions, &figure_series(&self.shown));
        }
        Some(conclusions)
    }

    /// Selects all of a sweep.
    pub fn whole(sweep: &Conclusions<'a>) -> Selection<'a> {
        Selection::new(sweep, Choices::ALL).expect("no choice can be wrong")
    }

    /// Selects all of several sweeps.
    pub fn whole_of(combined: &Combined<'a>) -> Selection<'a> {
        Selection::from_combined(combined, Choices::ALL).expect("no choice can be wrong")
    }

    /// Selects from several sweeps, whose series are named as by [`rename::as_designs`].
    ///
    /// # Errors
    /// As [`Selection::new`].
    pub fn from_combined(
        combined: &Combined<'a>,
        choices: Choices<'_>,
    ) -> Result<Selection<'a>, UsageError> {
        let mut renames = choices.renames.to_vec();
        if let Some(on_words) = combined.on_words() {
            // A name that only the plots of words show is valid, although it has no effect here.
            renames.retain(|rename| {
                rename.applies_to_sweeps(combined.sweeps()) || !rename.applies_to_sweeps(on_words)
            });
        }
        let mut names = rename::as_designs(&renames, combined.sweeps())?.into_iter();
        let mut plain_names = rename::as_designs(&[], combined.sweeps())?.into_iter();
        let mut shown = Vec::new();
        for (index, (label, sweep)) in combined.conclusions().iter().enumerate() {
            for (curve, name) in sweep.curves().iter().zip(names.by_ref()) {
                let mut series = ShownSeries::new(curve, name, sweep);
                series.sweep = index;
                series.aliases.push((*label).to_owned());
                series
                    .aliases
                    .push(format!("{} ({label})", curve.series().name));
                for old in [&curve.series().name, *label] {
                    series.aliases.push(rename::name(choices.renames, old));
                }
                series.aliases.extend(plain_names.next());
                shown.push(series);
            }
        }

        let sweeps = combined.conclusions().iter().map(|(_, sweep)| sweep);
        let in_figures = figure_series(&shown);
        let mut recommended: Vec<Recommended> = sweeps
            .clone()
            .flat_map(|sweep| Recommended::from_conclusions(sweep, &in_figures))
            .collect();
        // The stars are the rows of the table of designs.
        recommended.retain(|star| !star.is_unclear);

        let selection = Selection {
            further: further_parameters(&shown, choices.renames),
            shown,
            on_words: combined
                .on_words()
                .map(|sweeps| named_on_words(sweeps, choices.renames))
                .transpose()?,
            as_written: Vec::new(),
            limits: combined.limits().to_vec(),
            are_limits_named: choices.names_limits || sweeps.clone().any(has_stored_limits),
            recommended,
            page: choices.page,
            palette: Palette::default(),
            is_combined: true,
            failure: None,
            hidden: Vec::new(),
        };
        selection.narrowed(choices)
    }

    /// Leaves out the series and the limits that the user does not want.
    fn narrowed(mut self, choices: Choices<'_>) -> Result<Selection<'a>, UsageError> {
        if !choices.series.is_empty() {
            self.keep_series(choices.series)?;
        }
        if !choices.page.has_limits {
            self.limits.clear();
            self.recommended.clear();
        }

        let is_measured = |metric: &Metric| self.records().any(|run| metric.of(run).is_some());
        let chosen = self.metrics().chosen().unwrap_or_default();
        match chosen.into_iter().find(|metric| !is_measured(metric)) {
            Some(Metric::SteadyP50) if self.records().any(RunRecord::is_ok) => {
                Err(UsageError::new(
                    "--y: no run has a steady-state median, which needs a history without faults, and a run that is three \
                 timeouts longer than its max latency; use --y median",
                ))
            }
            Some(metric) if self.records().any(RunRecord::is_ok) => Err(UsageError::new(format!(
                "--y: no run has a value for {}; leave it out",
                metric.label()
            ))),
            _ => Ok(self),
        }
    }

    fn keep_series(&mut self, lists: &[String]) -> Result<(), UsageError> {
        let mut is_wanted = vec![false; self.shown.len()];
        for list in lists {
            for index in self.find_all(list)? {
                is_wanted[index] = true;
            }
        }

        if is_wanted.contains(&false) {
            self.palette = Palette::new(&figure_series(&self.shown));
            self.as_written.clear();
        }
        let mut is_wanted = is_wanted.into_iter();
        self.hidden = self
            .shown
            .extract_if(.., |_| is_wanted.next() == Some(false))
            .collect();

        let records: Vec<&RunRecord> = self.records().collect();
        if let Some(on_words) = &mut self.on_words {
            for series in on_words.iter_mut() {
                series
                    .records
                    .retain(|run| records.iter().any(|shown| shown.is(run)));
            }
            on_words.retain(|series| !series.records.is_empty());
        }
        Ok(())
    }

    /// Returns the series that a list chooses. Names that exclude each other add up, as in `hub,tree`, whereas others
    /// narrow the choice, as in `tree,25 nodes`.
    fn find_all(&self, list: &str) -> Result<BTreeSet<usize>, UsageError> {
        let mut alternatives: Vec<BTreeSet<usize>> = Vec::new();
        for wanted in self.split_list(list) {
            let matching = BTreeSet::from_iter(self.find(&wanted));
            if matching.is_empty() {
                return Err(self.unknown_series(&wanted));
            }
            match alternatives
                .iter_mut()
                .find(|known| known.is_disjoint(&matching) || **known == matching)
            {
                Some(known) => known.extend(matching),
                None => alternatives.push(matching),
            }
        }
        let common = alternatives
            .into_iter()
            .reduce(|a, b| &a & &b)
            .unwrap_or_default();
        if common.is_empty() {
            return Err(self.unknown_series(list));
        }
        Ok(common)
    }

    /// Splits a list at its commas. One that is followed by a space stays, if the text around it names a series.
    fn split_list(&self, list: &str) -> Vec<String> {
        let mut names: Vec<String> = Vec::new();
        for item in list.split(',') {
            match names.last_mut() {
                Some(name) if item.starts_with(' ') && self.knows(&format!("{name},{item}")) => {
                    *name = format!("{name},{item}");
                }
                _ => names.push(item.trim().to_owned()),
            }
        }
        names
    }

    fn knows(&self, name: &str) -> bool {
        !self.find(name).is_empty()
    }

    /// Returns the indices of the series that are shown under this name, or else of those that have it as a part.
    fn find(&self, wanted: &str) -> Vec<usize> {
        let indices = 0..self.shown.len();
        match self
            .shown
            .iter()
            .position(|shown| shown.series.name == wanted)
        {
            Some(index) => vec![index],
            None => indices
                .filter(|&index| self.shown[index].has_parts(wanted))
                .collect(),
        }
    }

    fn unknown_series(&self, wanted: &str) -> UsageError {
        let names: Vec<String> = (self.shown.iter())
            .map(|shown| format!("{:?}", shown.series.name))
            .collect();
        UsageError::new(format!(
            "--series: no series is called {wanted:?}; the series are {}",
            first_names(&names, MAX_LISTED)
        ))
    }

    pub(crate) fn metrics(&self) -> MetricSelection {
        self.page.metrics
    }

    /// Returns the metrics whose slopes are printed. Many series have one slope each, unless the user has chosen.
    pub(crate) fn metrics_of_slopes(&self) -> MetricSelection {
        let curves = || self.shown.iter().map(|shown| &shown.curve);
        if has_many_lines(curves()) {
            self.metrics().or_one_slope(curves())
        } else {
            self.metrics()
        }
    }

    /// Draws the slopes against `axis`, unless it is `None`.
    #[must_use]
    pub fn with_slopes_against(mut self, axis: Option<SlopeAxis>) -> Selection<'a> {
        self.further.on_axis = axis;
        self
    }

    /// Returns whether `--series` has left out a series.
    pub fn is_partial(&self) -> bool {
        !self.hidden.is_empty()
    }

    /// Returns whether any shown series has a fitted line.
    pub fn has_lines(&self) -> bool {
        (self.shown.iter()).any(|shown| shown.curve.lines().next().is_some())
    }

    /// Describes `some` of the shown series for a sentence. Returns `None` if they are all.
    pub(crate) fn describe(&self, some: &[&Series<'_>]) -> Option<String> {
        let shown: Vec<&Series<'_>> = self.shown.iter().map(|shown| &shown.series).collect();
        (some.len() < shown.len()).then(|| self.further.describe(some, &shown))
    }

    /// Returns the words that restrict a sentence to `some` of the shown series, such as ` for tree`. Empty if they are all.
    pub(crate) fn for_series(&self, some: &[&Series<'_>]) -> String {
        self.describe(some)
            .map(|series| format!(" for {series}"))
            .unwrap_or_default()
    }

    /// Returns the name of the series that has `run`.
    pub(crate) fn name_of(&self, run: &RunRecord) -> Option<&str> {
        Some(&self.series_of(run)?.series.name)
    }

    fn series_of(&self, run: &RunRecord) -> Option<&ShownSeries<'a>> {
        let has_run =
            |shown: &&ShownSeries<'_>| (shown.extended().records.iter()).any(|own| own.is(run));
        self.shown.iter().find(has_run)
    }

    fn records(&self) -> impl Iterator<Item = &'a RunRecord> {
        self.shown.iter().flat_map(|shown| shown.extended().records)
    }

    /// Says how many latencies are 0, if the axis is logarithmic and so has no true place for them.
    pub fn note_on_zeros(&self) -> Option<String> {
        if !self.page.has_log_y {
            return None;
        }

        let mut zeros = 0;
        for shown in &self.shown {
            let latencies = self.page.latencies(&shown.curve);
            for run in shown.extended().records {
                zeros += usize::from(latencies.iter().any(|latency| latency.of(run) == Some(0.0)));
            }
        }
        (zeros > 0).then(|| {
            format!(
                "a latency of 0 ms has no logarithm, and is drawn at the lower edge ({})",
                count(zeros, "run")
            )
        })
    }
}

/// Returns the series as figures show them, with all their runs. In a post, the picture of a forecast must not say that
/// the node itself batches.
pub(super) fn figure_series<'a>(shown: &[ShownSeries<'a>]) -> Vec<Series<'a>> {
    let mut all: Vec<Series<'a>> = shown.iter().map(ShownSeries::extended).collect();
    for series in all.iter_mut().filter(|series| series.is_forecast()) {
        series.name.push_str(rename::FORECAST_SUFFIX);
    }
    all
}

fn further_parameters(shown: &[ShownSeries<'_>], renames: &[Rename]) -> FurtherParameters {
    let sweeps = shown.chunk_by(|a, b| a.sweep == b.sweep);
    let sweeps: Vec<Vec<&Series<'_>>> = sweeps
        .map(|of_sweep| of_sweep.iter().map(|shown| &shown.series).collect())
        .collect();
    FurtherParameters::new(&sweeps, renames)
}

fn named_on_words<'a>(
    sweeps: &[(String, Vec<Series<'a>>)],
    renames: &[Rename],
) -> Result<Vec<Series<'a>>, UsageError> {
    // A rename of one of the words has no effect here, and is valid all the same.
    let mut renames = renames.to_vec();
    renames.retain(|rename| rename.applies_to_sweeps(sweeps));

    let all = sweeps.iter().flat_map(|(_, series)| series).cloned();
    let names = rename::as_designs(&renames, sweeps)?;
    Ok(all
        .zip(names)
        .map(|(series, name)| Series { name, ..series })
        .collect())
}

fn has_stored_limits(sweep: &Conclusions<'_>) -> bool {
    let runs = sweep.runs();
    runs.notes().tuned.is_some() || (runs.spec()).is_some_and(|spec| !spec.limits.is_empty())
}

/// Returns whether someone has asked for the limits of `sweep`. Those of the challenges also apply by default.
pub(crate) fn has_named_limits(sweep: &Conclusions<'_>) -> bool {
    let defaults = default_limits_at(sweep.records().iter().map(RunRecord::settings));
    let are_default = Limits::flags(sweep.limits()) == Limits::flags(defaults);
    has_stored_limits(sweep) || !sweep.limits().is_empty() && !are_default
}

fn failure_with_partitions(sweep: &Conclusions<'_>) -> Option<String> {
    let answers = sweep.answers();
    let failed = answers.iter().rfind(|answer| {
        matches!(
            answer.outcome,
            ChallengeOutcome::Incorrect {
                partition_kind: Some(_),
                ..
            }
        )
    })?;
    Some(Block::new(failed).headline())
}

#[cfg(test)]
mod tests {
    use bench_analysis::conclusions::combined::CombinedSweep;
    use bench_analysis::{SweepRuns, View, conclude};
    use bench_data::examples::{example, of_program, with_nodes};
    use bench_data::spec::Parameter;
    use bench_evidence::options::value::ParameterValue;
    use node::StrategyKind;

    use super::*;
    use crate::formats::markdown::comparison::designs;

    /// Returns the names that remain of two strategies with 5 and 25 nodes.
    fn shown(series: &str, renames: &[&str]) -> Result<Vec<String>, String> {
        let mut rows = Vec::new();
        for nodes in [5, 25] {
            for strategy in [StrategyKind::Hub, StrategyKind::Tree] {
                let run = with_nodes(nodes, 50, 1);
                rows.push(run.with(|record| record.run.strategy = Some(strategy)));
            }
        }
        let runs = SweepRuns::from_rows(&rows);
        let renames: Vec<Rename> = renames.iter().map(|text| text.parse().unwrap()).collect();
        let choices = Choices {
            series: &[series.to_owned()],
            renames: &renames,
            ..Choices::ALL
        };

        let selection = Selection::new(&conclude(&runs, View::new(&[])), choices);
        let shown = selection.map_err(|error| error.to_string())?.shown;
        let mut names: Vec<String> = shown.into_iter().map(|shown| shown.series.name).collect();
        names.sort();
        Ok(names)
    }

    #[test]
    fn series_are_chosen_by_their_names_or_by_a_part() {
        for (list, expected) in [
            ("hub", &["hub, 25 nodes", "hub, 5 nodes"][..]),
            ("5 nodes", &["hub, 5 nodes", "tree, 5 nodes"]),
            ("hub, 5 nodes", &["hub, 5 nodes"]),
            ("hub, 5 nodes (2 hops)", &["hub, 5 nodes"]),
            (
                "hub, 5 nodes,tree, 25 nodes",
                &["hub, 5 nodes", "tree, 25 nodes"],
            ),
        ] {
            assert_eq!(shown(list, &[]).unwrap(), expected, "{list}");
        }
        assert_eq!(shown("hub, tree", &[]).unwrap().len(), 4);
    }

    #[test]
    fn the_value_of_a_parameter_chooses_and_renames_its_series() {
        let rows = ["star", "tree"].map(|shape| {
            let parameters = vec![("shape".to_owned(), ParameterValue::word(shape))];
            example(50, 1).with(|record| record.run.parameters = parameters)
        });
        let runs = SweepRuns::from_rows(&rows);
        let choices = Choices {
            series: &["star".to_owned()],
            renames: &[
                "star=Star".parse().unwrap(),
                "hub (2 hops)=Mine".parse().unwrap(),
            ],
            ..Choices::ALL
        };

        let selection = Selection::new(&conclude(&runs, View::new(&[])), choices).unwrap();
        let names = Vec::from_iter(selection.shown.iter().map(|shown| &shown.series.name));
        assert_eq!(names, ["Mine, Star"]);
    }

    #[test]
    fn a_renamed_series_answers_to_both_names() {
        for name in ["hub", "Star"] {
            assert_eq!(
                shown(name, &["hub=Star"]).unwrap(),
                ["Star, 25 nodes", "Star, 5 nodes"]
            );
        }
    }

    #[test]
    fn a_name_that_only_the_plots_of_words_show_can_be_renamed() {
        let mut rows = Vec::new();
        for timeout in [50, 100] {
            for mode in ["lazy", "eager"] {
                let parameters = vec![("mode".to_owned(), ParameterValue::word(mode))];
                rows.push(example(timeout, 1).with(|record| record.run.parameters = parameters));
            }
        }
        let runs = SweepRuns::from_rows(&rows);
        let axis = Parameter::User("mode".to_owned());
        let mut view = View::new(&[]);
        view.axis = Some(&axis);
        let conclusions = conclude(&runs, view);

        let shown = &conclusions.on_words().unwrap()[0].name;
        let choices = Choices {
            renames: &[format!("{shown}=Short").parse().unwrap()],
            ..Choices::ALL
        };
        let selection = Selection::new(&conclusions, choices).unwrap();
        assert_eq!(selection.on_words.unwrap()[0].name, "Short");
    }

    #[test]
    fn the_table_of_designs_follows_a_rename_of_the_name_in_the_figure() {
        let sweeps = [50, 100].map(|timeout| SweepRuns::from_rows(&[of_program("node", timeout)]));
        let parts =
            [("old.csv", &sweeps[0]), ("new.csv", &sweeps[1])].map(|(label, runs)| CombinedSweep {
                today: bench_analysis::Today::UNCHANGED,
                label,
                runs,
                axis: None,
            });
        let combined = Combined::new(&parts, View::new(&[]));
        let renames = ["old=Go".parse().unwrap()];
        let choices = Choices {
            renames: &renames,
            ..Choices::ALL
        };
        let selection = Selection::from_combined(&combined, choices).unwrap();

        let table = designs(&combined, &selection, &renames);
        assert!(
            table.contains("| Go |") && table.contains("| new |"),
            "{table}"
        );
    }

    #[test]
    fn an_unknown_name_is_refused_with_the_known_ones() {
        let error = shown("hub,ring", &[]).unwrap_err();
        assert!(
            error.contains("\"ring\"") && error.contains("\"tree, 25 nodes\""),
            "{error}"
        );
    }
}
