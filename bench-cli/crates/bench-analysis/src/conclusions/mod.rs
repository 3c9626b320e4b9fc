//! Draws the conclusions from the runs of a sweep: fits, verdicts and recommendations.
//!
//! Reports, gates and rankings read them. Only tests of significance and the frontier compute more.
//!
//! ```text
//! SweepRuns + View ─► conclude ─► Conclusions ─┬─ a Scenario for each combination of settings ─► a Decision for each limit
//!                                              ├─ a Curve for each series: its rows, fitted lines and explanation
//!                                              └─ failures and warnings
//! ```
//!
//! Each decision ends in an [`ChallengeOutcome`]. [`Conclusions::answers`] adds the forecast, the patch and what simulated time has
//! found before Maelstrom. That is the result which every command shows.
//!
//! Curves stand beside scenarios, since an axis such as `--x node_count` crosses them.

mod answer;
pub mod best_timeouts;
pub mod combined;
pub(crate) mod no_answer;
pub mod ranking;
mod reason;
pub mod rerun;
#[cfg(test)]
mod tests;
mod tuning_hint;

use std::cell::OnceCell;
use std::sync::LazyLock;

use bench_data::record::RunRecord;
use bench_data::spec::{FitRange, Limits, Parameter};
use bench_harness::settings::Settings;

pub use self::answer::{ChallengeResult, SupportingRuns};
pub use self::reason::Reason;
pub use self::tuning_hint::TuningHint;
pub use super::lateness::Trouble;
pub use crate::curve::{Curve, NoLine, Row, RowVerdict};
use crate::decision::Decisions;
pub use crate::decision::{
    Candidate, ChallengeOutcome, Decision, Doubt, Grade, MIN_GAIN, Miss, OPERATIONS_ON_A_MAC,
    Objection, Obstacle, Pass, Recommendation, Rejection, Remedy, Scenario, Shortfall, near_limit,
};
use crate::effects::Effects;
use crate::pareto::{self, ParetoStanding};
use crate::plan::UnfinishedStep;
use crate::proof::Blame;
use crate::proof::Failure;
use crate::runs::NodeVariant;
use crate::{Conditions, Proof, Series, SweepRuns, Today, Warning};

/// What the user asks of the runs.
#[derive(Clone, Copy, Debug)]
pub struct View<'a> {
    /// The horizontal axis of tables, fits and plots. `None` selects the default.
    pub axis: Option<&'a Parameter>,
    /// The range within which lines are fitted. `None` selects the one that the sweep has stored, or else the default of
    /// each series.
    pub fit_range: Option<FitRange>,
    pub limits: &'a [Limits],
    pub today: &'a Today,
}

impl<'a> View<'a> {
    /// Creates a view with the default axis, and the stored range.
    pub const fn new(limits: &'a [Limits]) -> View<'a> {
        View {
            axis: None,
            fit_range: None,
            limits,
            today: Today::UNCHANGED,
        }
    }

    #[must_use]
    pub const fn with_today(self, today: &'a Today) -> View<'a> {
        View { today, ..self }
    }
}

/// Everything that is said about a sweep.
#[derive(Clone, Debug)]
pub struct Conclusions<'a> {
    runs: &'a SweepRuns,
    limits: Vec<Limits>,
    today: Today,
    fit_range: Option<FitRange>,
    series: Vec<Series<'a>>,
    by_default_axis: Vec<Series<'a>>,
    on_words: Option<Vec<Series<'a>>>,
    curves: Vec<Curve<'a>>,
    scenarios: Vec<Scenario<'a>>,
    failures: Vec<Failure<'a>>,
    warnings: Vec<Warning>,
    forecasts: Vec<Conclusions<'a>>,
    has_foreign_limits: bool,
    // These two take long for a large grid, and a gate needs neither.
    standings: OnceCell<Vec<ParetoStanding<'a>>>,
    effects: OnceCell<Vec<Effects>>,
    missing: OnceCell<Vec<UnfinishedStep>>,
    simulated: OnceCell<Box<Conclusions<'a>>>,
    best_of_designs: OnceCell<Vec<best_timeouts::Entry>>,
}

/// Draws the conclusions from `runs`, wherever these come from.
pub fn conclude<'a>(runs: &'a SweepRuns, view: View<'_>) -> Conclusions<'a> {
    let grid = runs.rows();
    let own = Conclusions::new(runs, Series::group_on(view.axis, grid), view);
    let of_forecasts = View {
        axis: None,
        fit_range: own.fit_range,
        ..view
    };
    Conclusions {
        by_default_axis: Series::group(grid),
        forecasts: runs
            .forecasts()
            .iter()
            .filter(|forecast| !forecast.rows().is_empty())
            .map(|forecast| conclude(forecast, of_forecasts))
            .collect(),
        on_words: view
            .axis
            .and_then(|axis| Series::group_on_words(axis, grid)),
        ..own
    }
}

/// Returns the limits that apply unless the user names any: those of the challenges, if all runs have their settings.
pub fn default_limits_at<'a>(
    settings: impl IntoIterator<Item = &'a Settings>,
) -> &'static [Limits] {
    let is_challenge = settings
        .into_iter()
        .all(|settings| Conditions::of(settings) == Conditions::Challenge);
    if is_challenge {
        Limits::challenges()
    } else {
        &[]
    }
}

impl<'a> Conclusions<'a> {
    /// Concludes from rows that are already grouped. [`Conclusions::records`] is empty.
    pub fn from_series(
        series: Vec<Series<'a>>,
        fit_range: FitRange,
        limits: &[Limits],
    ) -> Conclusions<'a> {
        static NO_OTHER_RUNS: LazyLock<SweepRuns> = LazyLock::new(SweepRuns::default);
        Conclusions::new(
            &NO_OTHER_RUNS,
            series,
            View {
                fit_range: Some(fit_range),
                ..View::new(limits)
            },
        )
    }

    /// Concludes from `runs`, whose grid is grouped into `series`.
    fn new(runs: &'a SweepRuns, series: Vec<Series<'a>>, view: View<'_>) -> Conclusions<'a> {
        Conclusions::among(runs, series, &runs.further(), view)
    }

    /// Concludes from the series at `indices` alone, so that each result names the best configuration of those.
    pub fn of_series(&self, indices: &[usize]) -> Conclusions<'a> {
        let curves = indices.iter().map(|&index| &self.curves[index]);
        let series = curves.clone().map(|curve| curve.series().clone()).collect();
        let further: Vec<&RunRecord> = curves.flat_map(Curve::further).copied().collect();
        // The sweep's patch may be that of another series.
        Conclusions::among(self.runs, series, &further, self.view()).with_foreign_limits(true)
    }

    /// Returns the view for a part of these series.
    fn view(&self) -> View<'_> {
        View {
            axis: None,
            fit_range: self.fit_range,
            limits: &self.limits,
            today: &self.today,
        }
    }

    /// Like [`Conclusions::new`], with only these `further` runs beside the grid.
    fn among(
        runs: &'a SweepRuns,
        series: Vec<Series<'a>>,
        further: &[&'a RunRecord],
        view: View<'_>,
    ) -> Conclusions<'a> {
        let fit_range = view.fit_range.or_else(|| runs.fit_range_for(&series));
        let Decisions {
            mut curves,
            scenarios,
            failures,
        } = Decisions::among(Proof::new(runs), &series, further, fit_range, view.limits);
        let verdicts = Scenario::verdicts(&scenarios);
        for curve in &mut curves {
            curve.judge_rows(&verdicts, &failures, view.limits.len());
        }
        let settings = series
            .iter()
            .flat_map(|series| &series.records)
            .map(|record| record.settings());
        let measured: Vec<Series<'a>> = curves
            .iter()
            .map(|curve| curve.series().with_runs(curve.further()))
            .collect();

        Conclusions {
            runs,
            today: view.today.clone(),
            limits: view
                .limits
                .iter()
                .map(|limits| limits.at(settings.clone()))
                .collect(),
            warnings: Warning::all(&series, &curves, !runs.is_only_answer(), &measured),
            fit_range,
            by_default_axis: series.clone(),
            series,
            on_words: None,
            forecasts: Vec::new(),
            has_foreign_limits: false,
            curves,
            scenarios,
            failures,
            standings: OnceCell::new(),
            effects: OnceCell::new(),
            missing: OnceCell::new(),
            simulated: OnceCell::new(),
            best_of_designs: OnceCell::new(),
        }
    }

    /// Says whether the limits are other than the sweep's own. Such a view has no `best.patch` and no `answer.json`.
    #[must_use]
    pub fn with_foreign_limits(self, has_foreign_limits: bool) -> Conclusions<'a> {
        Conclusions {
            has_foreign_limits,
            ..self
        }
    }

    pub fn has_foreign_limits(&self) -> bool {
        self.has_foreign_limits
    }

    pub fn runs(&self) -> &'a SweepRuns {
        self.runs
    }

    pub fn proof(&self) -> Proof<'a> {
        Proof::new(self.runs)
    }

    pub fn today(&self) -> &Today {
        &self.today
    }

    /// Returns the conclusions of the part in simulated time that precedes a search under Maelstrom.
    pub fn simulated(&self) -> Option<&Conclusions<'a>> {
        let runs = self.runs.simulated()?;
        Some(self.simulated.get_or_init(|| {
            Box::new(conclude(
                runs,
                View::new(&self.limits).with_today(&self.today),
            ))
        }))
    }

    /// Returns the forecast for the same node with a batcher, if one was measured. It decides no gate.
    pub fn with_batcher(&self) -> Option<&Conclusions<'a>> {
        self.forecast(NodeVariant::BATCHER)
    }

    /// Returns the forecast for this node on the topology `tree4`, if one was measured.
    pub fn on_tree(&self) -> Option<&Conclusions<'a>> {
        self.forecast(self.runs.variant().on_tree())
    }

    fn forecast(&self, variant: NodeVariant) -> Option<&Conclusions<'a>> {
        self.forecasts
            .iter()
            .find(|forecast| forecast.runs.variant() == variant)
    }

    /// Returns the conclusions that have lines to show: the forecast, unless the node itself was measured at several timeouts.
    pub fn with_lines(&self) -> &Conclusions<'a> {
        let has_timeouts = self
            .curves
            .iter()
            .any(|curve| curve.series().by_x().len() > 1);
        if has_timeouts {
            self
        } else {
            self.with_batcher().unwrap_or(self)
        }
    }

    /// Returns the rows of the grid, in the order in which their runs ended.
    pub fn records(&self) -> &'a [RunRecord] {
        self.runs.rows()
    }

    /// Returns every attempt that was not correct, whatever its purpose and variant of the node.
    pub fn failures(&self) -> &[Failure<'a>] {
        &self.failures
    }

    /// Returns the limits. A challenge's name says how the runs differ from its settings.
    pub fn limits(&self) -> &[Limits] {
        &self.limits
    }

    /// Returns the range that the user has chosen for all lines, in this command or an earlier one.
    pub fn fit_range(&self) -> Option<FitRange> {
        self.fit_range
    }

    /// Returns the series of [`Conclusions::curves`].
    pub fn series(&self) -> &[Series<'a>] {
        &self.series
    }

    /// Returns the series as they are without `--x`, for files whose rows must not depend on the view.
    pub fn by_default_axis(&self) -> &[Series<'a>] {
        &self.by_default_axis
    }

    /// Returns the series for plots with words side by side, if the view's axis has words.
    pub fn on_words(&self) -> Option<&[Series<'a>]> {
        self.on_words.as_deref()
    }

    pub fn curves(&self) -> &[Curve<'a>] {
        &self.curves
    }

    pub fn scenarios(&self) -> &[Scenario<'a>] {
        &self.scenarios
    }

    /// Iterates over all decisions, by limits and then by scenario.
    pub fn decisions(&self) -> impl Iterator<Item = (&Scenario<'a>, &Decision<'a>)> {
        (0..self.limits.len()).flat_map(|index| self.decisions_on(index))
    }

    /// Iterates over each scenario's decision on the limits with this index.
    pub fn decisions_on(
        &self,
        index: usize,
    ) -> impl Iterator<Item = (&Scenario<'a>, &Decision<'a>)> {
        self.scenarios
            .iter()
            .map(move |scenario| (scenario, &scenario.decisions()[index]))
    }

    /// Lists the steps that the sweep has yet to make.
    pub fn missing(&self) -> &[UnfinishedStep] {
        self.missing
            .get_or_init(|| UnfinishedStep::all(self.runs, &self.limits))
    }

    pub fn warnings(&self) -> &[Warning] {
        &self.warnings
    }

    /// Returns where each configuration stands against the Pareto fronts of its scenario.
    pub fn standings(&self) -> &[ParetoStanding<'a>] {
        self.standings.get_or_init(|| {
            let series: Vec<Series<'a>> = self
                .series
                .iter()
                .map(|series| self.with_failed_attempts(series))
                .collect();
            pareto::standings(&series)
        })
    }

    /// Adds to `series` the failed attempts at its configurations that are no rows, such as short runs.
    pub fn with_failed_attempts(&self, series: &Series<'a>) -> Series<'a> {
        let failures = self
            .failures
            .iter()
            .filter(|failure| failure.blame != Blame::Machine && !failure.attempt.is_row());
        let mut failed: Vec<&RunRecord> = failures.map(|failure| failure.attempt.record).collect();
        failed.retain(|failed| {
            let configuration = failed.run.configuration();
            series
                .records
                .iter()
                .any(|row| row.run.configuration() == configuration)
                && !series.records.contains(failed)
        });
        series.clone().with_runs(&failed)
    }

    pub fn effects(&self) -> &[Effects] {
        self.effects.get_or_init(|| Effects::all(&self.series))
    }
}
