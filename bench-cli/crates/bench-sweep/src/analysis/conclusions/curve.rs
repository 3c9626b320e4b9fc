//! One series with what follows from it: a row for each x, the fitted lines, and why they are as they are.

use std::collections::HashMap;

use super::FollowUp;
use crate::analysis::advice::{Verdict, assess};
use crate::analysis::fit::Fits;
use crate::analysis::series::Point;
use crate::analysis::{Fit, FitError, FitRange, Series, breakdown};
use crate::record::{Quantile, RunRecord};
use crate::spec::{Limits, Parameter};

#[derive(Clone, Debug)]
pub struct Curve<'a> {
    series: Series<'a>,
    rows: Vec<Row<'a>>,
    fits: Fits,
    further: Vec<&'a RunRecord>,
    own: Option<&'a RunRecord>,
}

/// One configuration of a curve.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Row<'a> {
    pub point: Point,
    pub runs: Vec<&'a RunRecord>,
    /// The verdict of its scenario on each of the limits.
    pub verdicts: Vec<Verdict>,
}

impl Row<'_> {
    pub(super) fn set_verdicts(&mut self, limits: usize, all: &HashMap<*const RunRecord, Vec<Verdict>>) {
        let own = all.get(&std::ptr::from_ref(self.runs[0]));
        self.verdicts = own.cloned().unwrap_or_else(|| vec![Verdict::Unclear; limits]);
    }
}

impl<'a> Curve<'a> {
    /// Fits each quantile of `series` to its runs within `range`.
    pub(super) fn new(series: Series<'a>, range: FitRange) -> Curve<'a> {
        let row = |point: Point| Row { runs: series.at(point.x).collect(), point, verdicts: Vec::new() };
        Curve {
            further: Vec::new(),
            own: None,
            rows: series.by_x().into_iter().map(row).collect(),
            fits: Quantile::ALL.map(|quantile| (quantile, range.fit(&series, quantile))),
            series,
        }
    }

    /// Keeps those of the further runs that differ from this series only along its axis.
    pub(super) fn follow(&mut self, FollowUp { further, own, .. }: &'a FollowUp) {
        let Series { records, axis, .. } = &self.series;
        let is_own = |other: &&RunRecord| {
            records
                .first()
                .is_some_and(|own| Parameter::varying([&own.run, &other.run]).iter().all(|one| one == axis))
        };
        self.further = further.iter().filter(is_own).collect();
        self.own = records.iter().chain(&self.further).copied().find(|record| record.run.has_values(own));
    }

    /// Returns a run of the source as it is written, if this curve has one.
    pub fn own(&self) -> Option<&'a RunRecord> {
        self.own
    }

    /// Returns the verdict on the limits with this index at each x, including those that followed the grid.
    pub fn verdicts(&self, index: usize, limits: &Limits) -> Vec<(f64, Verdict)> {
        let mut all: Vec<_> = self.rows.iter().map(|row| (row.point.x, row.verdicts[index])).collect();
        let further = Series { records: Vec::new(), ..self.series.clone() }.with_runs(&self.further);
        for one in assess(&further, limits) {
            if self.rows.iter().all(|row| row.point.x != one.x) {
                all.push((one.x, one.verdict));
            }
        }
        all
    }

    /// Returns the runs that followed the grid. They are in no row and no fit.
    pub fn further(&self) -> &[&'a RunRecord] {
        &self.further
    }

    pub fn series(&self) -> &Series<'a> {
        &self.series
    }

    /// Returns the configurations, by ascending x.
    pub fn rows(&self) -> &[Row<'a>] {
        &self.rows
    }

    pub(super) fn rows_mut(&mut self) -> &mut [Row<'a>] {
        &mut self.rows
    }

    pub fn fits(&self) -> &Fits {
        &self.fits
    }

    pub fn fit(&self, quantile: Quantile) -> Result<&Fit, &FitError> {
        self.fits[quantile as usize].1.as_ref()
    }

    /// Iterates over the lines that could be fitted.
    pub fn lines(&self) -> impl Iterator<Item = (Quantile, &Fit)> {
        self.fits.iter().filter_map(|(quantile, fit)| Some((*quantile, fit.as_ref().ok()?)))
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
