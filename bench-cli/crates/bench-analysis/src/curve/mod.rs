//! One series with what follows from it: a row for each x, the fitted lines, and why they are as they are.

mod no_line;

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use bench_data::record::{Metric, Quantile, RunId, RunRecord};
use bench_data::spec::{FitRange, Parameter};
use bench_data::stats::median::Spread;

pub use self::no_line::NoLine;
use crate::breakdown::Breakdown;
use crate::passing::ConfigurationVerdict;
use crate::passing::LimitVerdict;
use crate::proof::Blame;
use crate::proof::Failure;
use crate::round_trips::default_range;
use crate::runs::Purpose;
use crate::series::Point;
use crate::{Fit, Series, SweepRuns, breakdown};

/// The verdicts on the configuration of each run, one for each set of limits.
pub(crate) type Verdicts = HashMap<RunId, Vec<RowVerdict>>;

#[derive(Clone, Debug)]
pub struct Curve<'a> {
    series: Series<'a>,
    /// By ascending x, including the configurations that followed the grid.
    rows: Vec<Row<'a>>,
    /// The part of the axis whose runs are fitted.
    range: FitRange,
    /// The line of each metric, which is fitted when it is first needed. Clones share them.
    fits: Arc<[OnceLock<Result<Fit, NoLine>>; Metric::EVERY.len()]>,
    /// Whether the node ignores the parameter of the axis.
    is_ignored: bool,
    is_only_answer: bool,
    further: Vec<&'a RunRecord>,
}

/// One configuration of a curve.
#[derive(Clone, Debug)]
pub struct Row<'a> {
    pub point: Point,
    /// Its whole runs: those of the grid, and then those that followed it.
    pub runs: Vec<&'a RunRecord>,
    /// Whether the grid has the configuration.
    pub is_listed: bool,
    pub(crate) has_source_values: bool,
    /// The number of its failed attempts that are not among `runs`.
    pub other_failures: usize,
    /// The verdict of its scenario on each of the limits.
    pub verdicts: Vec<RowVerdict>,
}

/// How a configuration stands within one set of limits.
#[derive(Clone, Debug, PartialEq)]
pub struct RowVerdict {
    pub judgement: ConfigurationVerdict,
    /// The metrics in which any run reached its limit, in the order of a table's columns.
    pub missed: Vec<Metric>,
    pub is_recommended: bool,
    /// Whether the design fails with partitions, so that the row has not passed, whatever its figures.
    pub has_unfit_design: bool,
    /// Whether a check or a nearby failure has rejected it, although its runs alone do not rule it out.
    pub is_rejected: bool,
    /// Whether it is undecided only because its runs came too close to a limit.
    pub too_close_to: Option<Metric>,
}

impl RowVerdict {
    const UNKNOWN: RowVerdict = RowVerdict {
        judgement: ConfigurationVerdict::NoEvidence,
        missed: Vec::new(),
        is_recommended: false,
        has_unfit_design: false,
        is_rejected: false,
        too_close_to: None,
    };

    pub fn verdict(&self) -> LimitVerdict {
        if self.has_unfit_design {
            LimitVerdict::Fail
        } else {
            self.judgement.verdict()
        }
    }
}

impl<'a> Row<'a> {
    fn new(point: Point, series: &Series<'a>, is_listed: bool, sweep: &SweepRuns) -> Row<'a> {
        let runs: Vec<&RunRecord> = series.at(point.x).collect();
        let has_source_values = sweep.has_source_values(&runs[0].run);
        Row {
            point,
            runs,
            is_listed,
            has_source_values,
            other_failures: 0,
            verdicts: Vec::new(),
        }
    }

    /// Returns whether the configuration is the answer within any of the limits.
    pub fn is_recommended(&self) -> bool {
        self.verdicts.iter().any(|verdict| verdict.is_recommended)
    }

    pub fn has_failed_run(&self) -> bool {
        self.point.ok < self.point.runs + self.other_failures
    }

    fn lacks(&self, failure: &Failure<'_>) -> bool {
        let failed = failure.attempt.record;
        failed.run.configuration() == self.runs[0].run.configuration()
            && !self.runs.iter().any(|run| run.is(failed))
    }
}

impl<'a> Curve<'a> {
    /// Creates the curve of `series`, which has the runs of the grid. Its lines are fitted to those within the `chosen`
    /// range, or else the default one.
    pub(crate) fn new(
        series: Series<'a>,
        sweep: &'a SweepRuns,
        chosen: Option<FitRange>,
        ignored: Option<&Parameter>,
    ) -> Curve<'a> {
        let mut further = sweep.further();
        further.retain(|record| extends(&series, record));
        let measured = series.with_runs(&further);
        let mut rows = Vec::new();
        for point in measured.by_x() {
            let is_listed = series.at(point.x).next().is_some();
            rows.push(Row::new(point, &measured, is_listed, sweep));
        }

        let range = chosen.unwrap_or_else(|| default_range(&series));
        Curve {
            is_ignored: ignored == Some(&series.axis),
            is_only_answer: sweep.is_only_answer(),
            series,
            rows,
            range,
            fits: Arc::default(),
            further,
        }
    }

    /// Gives each row its verdicts on that many `limits`, and counts the failures that its runs do not show.
    pub(crate) fn judge_rows(
        &mut self,
        verdicts: &Verdicts,
        failures: &[Failure<'a>],
        limits: usize,
    ) {
        let hidden: Vec<&Failure<'a>> = failures
            .iter()
            .filter(|failure| failure.blame != Blame::Machine)
            .filter(|failure| {
                !failure.attempt.is_row() && failure.attempt.purpose != Purpose::Partitions
            })
            .collect();
        for row in &mut self.rows {
            let known = verdicts.get(&row.runs[0].id());
            row.verdicts = known
                .cloned()
                .unwrap_or_else(|| vec![RowVerdict::UNKNOWN; limits]);
            row.other_failures = hidden.iter().filter(|failure| row.lacks(failure)).count();
        }
    }

    /// Returns whether `series`, of a scenario, has this curve's axis and runs.
    pub(crate) fn belongs_to(&self, series: &Series<'_>) -> bool {
        let first = self.series.records[0];
        self.series.axis == series.axis
            && series
                .x(first)
                .is_some_and(|x| series.at(x).any(|record| record.is(first)))
    }

    /// Returns a run of the source as it is written, if this curve has one.
    pub fn as_written(&self) -> Option<&'a RunRecord> {
        self.rows
            .iter()
            .find(|row| row.has_source_values)
            .map(|row| row.runs[0])
    }

    /// Returns the runs that followed the grid. They are in no fit.
    pub fn further(&self) -> &[&'a RunRecord] {
        &self.further
    }

    /// Returns the runs of the grid.
    pub fn series(&self) -> &Series<'a> {
        &self.series
    }

    /// Returns every configuration that was measured, by ascending x.
    pub fn rows(&self) -> &[Row<'a>] {
        &self.rows
    }

    /// Iterates over the rows that tables show: the grid's, the recommended ones, and the source as it is written. With
    /// neither a line nor an answer, they show all that was measured.
    pub fn table_rows(&self) -> impl Iterator<Item = &Row<'a>> {
        let has_line = self.rows.iter().filter(|row| row.is_listed).count() > 1;
        let shows_all =
            !has_line && !self.series.is_unbatched() && !self.rows.iter().any(Row::is_recommended);
        self.rows.iter().filter(move |row| {
            shows_all || row.is_listed || row.has_source_values || row.is_recommended()
        })
    }

    /// Returns the line of `metric`, or why it has none.
    pub fn fit(&self, metric: impl Into<Metric>) -> Result<&Fit, &NoLine> {
        let metric = metric.into();
        self.fits[metric as usize]
            .get_or_init(|| self.compute_fit(metric))
            .as_ref()
    }

    fn compute_fit(&self, metric: Metric) -> Result<Fit, NoLine> {
        // Such runs differ only by noise, and a line would pass it off as an effect.
        if self.is_ignored {
            return Err(NoLine::Ignored);
        }
        Fit::within(self.range, &self.series, metric).map_err(|error| {
            NoLine::new(
                error,
                (&self.series, metric),
                self.range,
                self.is_only_answer,
            )
        })
    }

    /// Returns the line of `metric`, if that is a latency and has one.
    pub fn line(&self, metric: Metric) -> Option<&Fit> {
        metric.is_latency().then(|| self.fit(metric).ok())?
    }

    /// Returns whether the runs have faults, and differ so much that the slope of `metric` is uncertain. Each run meets
    /// other faults, so such a line mostly shows which ones.
    pub fn is_hidden_by_faults(&self, metric: Metric) -> bool {
        breakdown::faults(&self.series).is_some() && self.fit(metric).is_ok_and(Fit::is_uncertain)
    }

    /// Returns the hops of a typical value in the fitted runs, if their routes were followed.
    pub fn hops(&self) -> Option<f64> {
        let breakdowns = Breakdown::all(&self.series).into_iter();
        let fitted = breakdowns.filter(|breakdown| self.range.contains(breakdown.x));
        Some(Spread::of(fitted.map(|breakdown| breakdown.hops))?.median)
    }

    pub(crate) fn range(&self) -> FitRange {
        self.range
    }

    /// Returns the line of the steady-state median, if every run in the median's line has that figure.
    pub fn steady_fit(&self) -> Option<&Fit> {
        self.fit(Metric::SteadyP50).ok()
    }

    /// Like [`Curve::steady_fit`], but only if it is steeper than the median's line, and so is the one to quote. The end of a
    /// run can only flatten a line.
    pub fn shown_steady_fit(&self) -> Option<&Fit> {
        /// A larger difference changes the digits that people quote, however wide the margin is.
        const MAX_DIFFERENCE: f64 = 0.1;
        let median = self.fit(Quantile::P50).ok()?.line;
        let tolerance = MAX_DIFFERENCE.min(median.slope_margin());
        self.steady_fit()
            .filter(|steady| steady.line.slope.abs() - median.slope.abs() > tolerance)
    }

    /// Iterates over the runs within the fitted range that a busy machine has spoiled, each with its x.
    pub fn spoiled_runs(&self) -> impl Iterator<Item = (f64, &'a RunRecord)> {
        let spoiled = self
            .series
            .records
            .iter()
            .filter(|record| record.is_spoiled());
        spoiled
            .filter_map(|&record| Some((self.series.x(record)?, record)))
            .filter(|(x, _)| self.range.contains(*x))
    }

    /// Says why `metric` has no line. Returns `None` if it has one.
    pub fn why_no_line(&self, metric: impl Into<Metric>) -> Option<NoLine> {
        self.fit(metric).err().copied()
    }

    /// Iterates over the lines of Maelstrom's quantiles that could be fitted.
    pub fn lines(&self) -> impl Iterator<Item = (Quantile, &Fit)> {
        (Quantile::ALL.into_iter())
            .filter_map(|quantile| Some((quantile, self.fit(quantile).ok()?)))
    }

    /// Says in one clause what causes the latency, if the runs show that.
    pub fn cause(&self) -> Option<String> {
        breakdown::cause(&self.series, self.fit(Quantile::P50).ok())
    }

    /// Explains the latency in full, or says why the values could not be followed.
    pub fn explanation(&self) -> Option<String> {
        breakdown::explain(&self.series, self.fit(Quantile::P50).ok())
    }
}

/// Returns whether `record` differs from the runs of `series` only along its axis.
fn extends(series: &Series<'_>, record: &RunRecord) -> bool {
    series.records.first().is_some_and(|first| {
        let varying = Parameter::varying([&first.run, &record.run]);
        first.run.engine == record.run.engine
            && varying.iter().all(|parameter| *parameter == series.axis)
    })
}
