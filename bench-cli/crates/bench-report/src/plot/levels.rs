//! Designs that have no place on the axis of the others. Each is drawn as a horizontal line.

use bench_analysis::Series;
use bench_analysis::series::in_place_of_timeout;
use bench_data::record::Metric;
use bench_data::spec::Parameter;

use super::canvas::{regular, shortened};
use super::legend::{Entry, Symbol};
use super::limits::LimitLine;
use super::recommended::LABEL_SIZE;
use super::style::{Colour, INK, Look};

/// The pixels of a name in a label, which must fit into a column of a paper.
const MAX_NAME_WIDTH: f64 = 160.0;

/// The series that are drawn as levels.
#[derive(Clone, Debug, Default)]
pub(crate) struct Levels<'a>(Vec<Series<'a>>);

impl<'a> Levels<'a> {
    /// Separates the levels from the series that have an axis.
    pub(super) fn split(all: &[Series<'a>]) -> (Levels<'a>, Vec<Series<'a>>) {
        let has_timeouts = all
            .iter()
            .any(|series| series.axis == Parameter::BatchTimeout && !series.is_unbatched());
        let (levels, others) = all
            .iter()
            .cloned()
            .partition(|series| has_timeouts && is_level(series, all));
        (Levels(levels), others)
    }

    pub(super) fn contains(&self, series: &Series<'_>) -> bool {
        self.0.iter().any(|level| level.name == series.name)
    }

    /// Returns a line at each level's median of `metric`. `prefix` tells it from those of other metrics in its chart.
    pub(super) fn lines(&self, metric: Metric, prefix: &str, colour: Colour) -> Vec<LimitLine> {
        let mut lines = Vec::new();
        for level in &self.0 {
            let Some(spread) = metric
                .spread(level.records.iter().copied())
                .filter(|spread| spread.median > 0.0)
            else {
                continue;
            };
            let name = if self.0.len() > 1 {
                &level.name
            } else {
                kind(level)
            };
            let name = shortened(name, regular(LABEL_SIZE), MAX_NAME_WIDTH);
            let label = format!("{name}: {prefix}{}", metric.show(spread.median));
            lines.push(LimitLine::level(spread.median, label, look(colour)));
        }
        lines
    }

    /// Returns the names of the levels that have no line, since none of their runs is ok.
    pub(super) fn undrawn(&self) -> impl Iterator<Item = &str> {
        self.0
            .iter()
            .filter(|level| !level.records.iter().any(|record| record.is_ok()))
            .map(|level| level.name.as_str())
    }

    /// Returns the legend's entries for lines in [`INK`].
    pub(super) fn entries(&self) -> impl Iterator<Item = Entry> {
        let drawn = self
            .0
            .iter()
            .filter(|level| level.records.iter().any(|record| record.is_ok()));
        drawn.map(|level| Entry {
            symbol: Symbol::Line(look(INK)),
            name: level.name.clone(),
            remark: kind(level).to_owned(),
        })
    }
}

/// Returns whether `series` has no timeout, or is the one measured configuration beside its forecasts.
fn is_level(series: &Series<'_>, all: &[Series<'_>]) -> bool {
    let forecasts = all.iter().filter(|other| other.is_forecast()).count();
    let is_beside_forecasts = forecasts > 0 && forecasts + 1 == all.len() && !series.is_forecast();
    series.is_unbatched() || is_beside_forecasts && series.by_x().len() == 1
}

fn kind(level: &Series<'_>) -> &'static str {
    if level.is_unbatched() {
        in_place_of_timeout(&level.records)
    } else {
        "your code"
    }
}

pub(super) fn look(colour: Colour) -> Look {
    Look::solid(colour)
}
