//! Draws the conclusions from the rows of a sweep: fits, verdicts and recommendations.
//!
//! Reports of one sweep format them. `compare` and the frontier of published nodes compute their own.
//!
//! ```text
//! rows + View ─► conclude ─► Conclusions ─┬─ a Scenario for each combination of settings ─► a Decision for each limit
//!                                         ├─ a Curve for each series: its rows, fitted lines and explanation
//!                                         └─ warnings
//! ```
//!
//! Curves stand beside scenarios, since an axis such as `--x node_count` crosses them.

pub mod combined;
mod curve;
mod decision;
mod recommendation;
mod remedy;
mod scenario;
#[cfg(test)]
mod tests;

use std::cell::OnceCell;
use std::sync::LazyLock;

pub use self::curve::{Curve, Row};
pub use self::decision::{Candidate, Choice, Decision, OPERATIONS_ON_A_MAC, Obstacle};
pub use self::recommendation::{Confirmation, FollowUp, Partitioned, Recommendation};
pub(crate) use self::recommendation::{MIN_GAIN, with_partitions};
pub use self::remedy::{Remedy, Shortfall};
pub use self::scenario::Scenario;
use super::effects::Effects;
pub use super::fit::Fits;
use super::pareto::{self, Standing};
use super::{Conditions, FitRange, Series, Warning};
use crate::record::RunRecord;
use crate::spec::names::plain_name;
use crate::spec::{Limits, Names, Parameter};

/// What the user asks of the rows.
#[derive(Clone, Copy, Debug)]
pub struct View<'a> {
    /// The horizontal axis of tables, fits and plots. `None` selects the default.
    pub axis: Option<&'a Parameter>,
    pub fit_range: FitRange,
    pub limits: &'a [Limits],
}

impl<'a> View<'a> {
    /// Creates a view with the default axis, and lines through all runs.
    pub const fn new(limits: &'a [Limits]) -> View<'a> {
        View { axis: None, fit_range: FitRange::ALL, limits }
    }
}

/// Everything that is said about a sweep.
#[derive(Clone, Debug)]
pub struct Conclusions<'a> {
    records: &'a [RunRecord],
    limits: Vec<Limits>,
    series: Vec<Series<'a>>,
    by_default_axis: Vec<Series<'a>>,
    on_words: Option<Vec<Series<'a>>>,
    curves: Vec<Curve<'a>>,
    scenarios: Vec<Scenario<'a>>,
    warnings: Vec<Warning>,
    fit_range: FitRange,
    follow_up: &'a FollowUp,
    // These two take long for a large grid, and a gate needs neither.
    standings: OnceCell<Vec<Standing<'a>>>,
    effects: OnceCell<Vec<Effects>>,
}

/// Draws the conclusions from `records`, wherever these come from.
pub fn conclude<'a>(records: &'a [RunRecord], View { axis, fit_range, limits }: View<'_>) -> Conclusions<'a> {
    Conclusions {
        records,
        by_default_axis: Series::group(records),
        on_words: axis.and_then(|axis| Series::group_on_words(axis, records)),
        ..Conclusions::from_series(Series::group_on(axis, records), fit_range, limits)
    }
}

/// Returns the limits that apply unless the user names any: those of the challenges, if all runs have their settings.
pub fn default_limits(records: &[RunRecord]) -> &'static [Limits] {
    let is_challenge =
        records.iter().all(|record| Conditions::of(record.settings()) == Conditions::Challenge);
    if is_challenge { &Limits::CHALLENGES } else { &[] }
}

impl<'a> Conclusions<'a> {
    /// Concludes from runs that are already grouped, as released functions get them. [`Conclusions::records`] is empty.
    pub fn from_series(series: Vec<Series<'a>>, range: FitRange, limits: &[Limits]) -> Conclusions<'a> {
        Conclusions::grouped(series, range, limits, scenario::by_subject)
    }

    /// Like [`Conclusions::from_series`]. `group` divides the runs of one scenario into series.
    fn grouped(
        series: Vec<Series<'a>>,
        range: FitRange,
        limits: &[Limits],
        group: impl Fn(&Names, Vec<&'a RunRecord>) -> Vec<Series<'a>>,
    ) -> Conclusions<'a> {
        static NOTHING: LazyLock<FollowUp> = LazyLock::new(FollowUp::default);
        let mut curves: Vec<Curve<'a>> = series.iter().map(|one| Curve::new(one.clone(), range)).collect();
        let scenarios = Scenario::all(&curves, limits, group);
        let verdicts = scenario::verdicts(&scenarios);
        for row in curves.iter_mut().flat_map(Curve::rows_mut) {
            row.set_verdicts(limits.len(), &verdicts);
        }
        let settings = || series.iter().flat_map(|one| &one.records).map(|record| record.settings());
        Conclusions {
            records: &[],
            limits: limits.iter().map(|limits| limits.at(settings())).collect(),
            warnings: Warning::all(
                &series,
                &curves.iter().map(|one| (one.series(), one.fits())).collect::<Vec<_>>(),
            ),
            by_default_axis: series.clone(),
            series,
            on_words: None,
            curves,
            scenarios,
            standings: OnceCell::new(),
            effects: OnceCell::new(),
            fit_range: range,
            follow_up: &NOTHING,
        }
        .followed_by(&NOTHING)
    }

    /// Revises the recommendations by what has followed the grid.
    #[must_use]
    pub fn followed_by(mut self, follow_up: &'a FollowUp) -> Conclusions<'a> {
        self.follow_up = follow_up;
        self.curves.iter_mut().for_each(|curve| curve.follow(follow_up));
        self.scenarios.iter_mut().for_each(|scenario| scenario.recommend(follow_up));
        if follow_up.source.is_some() {
            self.name_patches();
        }
        self
    }

    /// Names the patch of each recommendation. The last one, which is that of 3e by default, is `best.patch`.
    fn name_patches(&mut self) {
        let mut is_last = true;
        for index in (0..self.limits.len()).rev() {
            for decision in self.scenarios.iter_mut().rev().map(|scenario| &mut scenario.decisions[index]) {
                let title = decision.title().to_owned();
                let Some(best) = &mut decision.recommendation else { continue };
                let flags = best.confirmation.map(|one| &one.scenario).filter(|flags| !flags.is_empty());
                let qualifier = flags.or((!std::mem::take(&mut is_last)).then_some(&title));
                let qualifier = qualifier.map(|text| format!("-{}", plain_name(text).trim_matches('-')));
                best.patch = (!best.is_own).then(|| format!("best{}.patch", qualifier.unwrap_or_default()));
            }
        }
    }

    pub fn follow_up(&self) -> &'a FollowUp {
        self.follow_up
    }

    pub fn fit_range(&self) -> FitRange {
        self.fit_range
    }

    /// Returns the rows, in the order in which their runs ended.
    pub fn records(&self) -> &'a [RunRecord] {
        self.records
    }

    /// Returns the limits. A challenge's name says how the runs differ from its settings.
    pub fn limits(&self) -> &[Limits] {
        &self.limits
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
    pub fn decisions_on(&self, index: usize) -> impl Iterator<Item = (&Scenario<'a>, &Decision<'a>)> {
        self.scenarios.iter().map(move |scenario| (scenario, &scenario.decisions()[index]))
    }

    pub fn warnings(&self) -> &[Warning] {
        &self.warnings
    }

    /// Returns where each configuration stands against the Pareto fronts of its scenario.
    pub fn standings(&self) -> &[Standing<'a>] {
        self.standings.get_or_init(|| pareto::standings(&self.series))
    }

    pub fn effects(&self) -> &[Effects] {
        self.effects.get_or_init(|| Effects::all(&self.series))
    }
}
