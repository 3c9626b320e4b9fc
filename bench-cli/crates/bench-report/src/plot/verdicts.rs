//! The answer along a chart's horizontal axis: which values pass, the recommended one, and that of the user's source.

use bench_sweep::analysis::Series;
use bench_sweep::analysis::advice::Verdict;
use bench_sweep::analysis::conclusions::{Curve, RowVerdict};
use bench_sweep::spec::Limits;
use bench_sweep::spec::names::distinct;

use super::canvas::{Canvas, Position, RADIUS, regular, text_width};
use super::chart::Chart;
use super::key::KeySymbol;
use super::recommended::{LABEL_SIZE, Recommended};
use super::shapes;
use super::style::{self, INK, Look, MUTED};
use crate::tables::medians::instead_of_undecided;

/// The height of the row of one set of limits, in pixels.
const ROW: i32 = 18;
/// Pixels from the axis to the first row, which leave room for the axis' labels.
const BELOW_LABELS: i32 = 38;

/// What is marked along the axis of one series.
pub(super) struct Strip<'a> {
    /// For each set of limits, its name and the verdict at each x.
    rows: Vec<(&'static str, Vec<Mark>)>,
    stars: Vec<&'a Recommended>,
    /// The x of the source as it is written, with its label.
    own: Option<(f64, String)>,
}

/// The verdict at one x.
struct Mark {
    x: f64,
    symbol: Verdict,
    /// What the legend calls it.
    meaning: &'static str,
}

impl Mark {
    fn new(x: f64, verdict: &RowVerdict, is_forecast: bool) -> Mark {
        let meaning = match verdict.verdict() {
            Verdict::Pass if is_forecast => "would pass",
            Verdict::Pass => "passes",
            Verdict::Unclear => instead_of_undecided(verdict).unwrap_or("undecided"),
            Verdict::Fail => "misses or fails",
        };
        let symbol = if verdict.is_rejected {
            Verdict::Fail
        } else {
            verdict.verdict()
        };
        Mark { x, symbol, meaning }
    }
}

impl<'a> Strip<'a> {
    /// `series` is that of `curve`, perhaps under another name.
    pub(super) fn new(
        series: &Series<'_>,
        curve: &Curve<'_>,
        limits: &[Limits],
        recommended: &'a [Recommended],
    ) -> Strip<'a> {
        let row = |(index, limits): (usize, &Limits)| {
            let verdicts = curve
                .rows()
                .iter()
                .map(|row| Mark::new(row.point.x, &row.verdicts[index], series.is_forecast()));
            (
                limits.goal().challenge.unwrap_or("limits"),
                verdicts.collect(),
            )
        };
        let own = |record| {
            Some((
                series.x(record)?,
                format!("your {}", series.axis.label(&record.run)),
            ))
        };
        Strip {
            rows: limits.iter().enumerate().map(row).collect(),
            stars: recommended
                .iter()
                .filter(|one| one.series == series.name)
                .collect(),
            own: curve.as_written().and_then(own),
        }
    }

    /// Returns the pixels that the rows need between the axis' labels and its title.
    pub(super) fn height(&self) -> i32 {
        if self.rows.is_empty() {
            0
        } else {
            self.rows.len() as i32 * ROW + 6
        }
    }

    /// Returns the legend's entries for the verdicts that occur.
    pub(super) fn key(&self) -> Vec<(KeySymbol, String)> {
        let mut entries = Vec::new();
        for symbol in [Verdict::Pass, Verdict::Unclear, Verdict::Fail] {
            let marks = self
                .rows
                .iter()
                .flat_map(|(_, marks)| marks)
                .filter(|mark| mark.symbol == symbol);
            let meanings = distinct(marks.map(|mark| mark.meaning));
            if !meanings.is_empty() {
                entries.push((KeySymbol::Verdict(symbol), meanings.join(", ")));
            }
        }
        entries
    }

    /// Draws a vertical line at each marked value. Call this first, so that the runs cover the lines.
    pub(super) fn draw_guides(&self, chart: &mut Chart<'_>) {
        let own = self.own.iter().map(|(x, _)| (*x, Some((2, 4))));
        for (x, dash) in own.chain(self.stars.iter().map(|one| (one.x, None))) {
            let ends = [(x, chart.axes.y.start), (x, chart.axes.y.end)];
            chart.line(
                &ends,
                Look {
                    dash,
                    ..Look::solid(MUTED)
                },
                1.0,
            );
            chart.avoid_line(&ends);
        }
    }

    /// Labels the vertical lines, and draws the stars on the axis and the verdicts below it.
    pub(super) fn draw(&self, chart: &mut Chart<'_>) {
        let bottom = chart.axes.y.start;
        for star in &self.stars {
            chart.labels.reserve_star(chart.position((star.x, bottom)));
        }
        // Near the axis, the shortest latencies and the lowest limits leave no room for labels.
        let labels = self.stars.iter().map(|one| (one.x, &one.label, INK));
        for (x, label, colour) in labels.chain(self.own.iter().map(|(x, label)| (*x, label, MUTED)))
        {
            let (x, y) = chart.position((x, chart.axes.y.end));
            chart
                .labels
                .write_important(chart.canvas, (x, y + 12.0), label, LABEL_SIZE, colour);
        }
        for one in &self.stars {
            chart.canvas.star(chart.position((one.x, bottom)));
            chart.draw(one.is_unclear.then(|| shapes::star_hole((one.x, bottom))));
        }
        for (index, (name, marks)) in (0..).zip(&self.rows) {
            let y = chart.axes.top + chart.axes.height + BELOW_LABELS + index * ROW;
            let left = chart.axes.left - 12 - text_width(name, regular(13)) as i32;
            chart.canvas.write((left, y), name, regular(13), INK);
            let ends =
                [chart.axes.left, chart.axes.left + chart.axes.width].map(|x| (x.into(), y.into()));
            chart.canvas.line(&ends, style::GRID, 1.0);
            for mark in marks {
                let at = (chart.position((mark.x, bottom)).0, y.into());
                symbol(chart.canvas, at, mark.symbol);
            }
        }
    }
}

pub(super) fn symbol(canvas: &mut Canvas, (x, y): Position, verdict: Verdict) {
    match verdict {
        Verdict::Pass => canvas.marker((x, y), Look::solid(style::GREEN), RADIUS + 0.6),
        Verdict::Unclear => canvas.hollow_marker((x, y), Look::solid(style::ORANGE), RADIUS + 0.6),
        Verdict::Fail => {
            for arm in [-4.0, 4.0] {
                canvas.line(
                    &[(x - 4.0, y - arm), (x + 4.0, y + arm)],
                    style::VERMILION,
                    1.8,
                );
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use bench_sweep::analysis::passing::Judgement;

    use super::*;

    #[test]
    fn a_mark_has_the_word_that_the_table_has() {
        for (is_rejected, is_single_reference, expected) in [
            (false, false, (Verdict::Unclear, "undecided")),
            (false, true, (Verdict::Unclear, "ok (1 run)")),
            (true, false, (Verdict::Fail, "rejected")),
        ] {
            let verdict = RowVerdict {
                judgement: Judgement::WithinSoFar,
                missed: Vec::new(),
                is_recommended: false,
                has_unfit_design: false,
                is_single_reference,
                is_rejected,
            };
            let mark = Mark::new(200.0, &verdict, false);
            assert_eq!((mark.symbol, mark.meaning), expected);
        }
    }
}
