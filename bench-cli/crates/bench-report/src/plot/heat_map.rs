//! Heat maps of the metrics that can have a limit. Each map has a column per x value, a row per series, and
//! an outline around the configurations that meet each set of limits.

use std::collections::BTreeSet;

use anyhow::ensure;
use bench_analysis::Series;
use bench_analysis::advice::LimitVerdict;
use bench_analysis::conclusions::{Curve, Row};
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::Limits;
use bench_data::stats::median::Spread;
use plotters::style::text_anchor::{HPos, Pos, VPos};

use super::axes::truncate;
use super::canvas::{Canvas, Note, Position, regular, text_width};
use super::layout::{self, CHART_TITLE, Layout, MARGIN};
use super::legend::{Entry, Legend, Symbol};
use super::runs::nothing_to_draw;
use super::style::{self, Colour, GRID, INK, Look, MUTED, VERMILION};
use super::{PlotInput, effects};

/// The maximum number of rows, and also of columns, in a heat map.
const MAX_SIDE: usize = 40;
/// The height of a row of cells, in pixels.
const ROW: i32 = 38;
const BELOW: i32 = 56;
/// The ends of the colour scale. Both are light enough for dark text and outlines.
const LOWEST: Colour = Colour(0xf3, 0xf8, 0xfd);
const HIGHEST: Colour = Colour(0x5b, 0x9b, 0xd5);
const OUTLINES: [Look; 3] = [
    Look::solid(INK),
    Look::solid(VERMILION),
    Look {
        dash: Some((2, 3)),
        ..Look::solid(INK)
    },
];

/// The `(column, row)` of a cell. The indices are signed so that looking up a neighbour cannot underflow.
type Cell = (i32, i32);

/// Returns whether the series form a grid of a size that a heat map can show.
pub(crate) fn has_heat_map(series: &[Series<'_>]) -> bool {
    Series::share_axis(series)
        && [series.len(), columns(series).len()]
            .iter()
            .all(|side| (2..=MAX_SIDE).contains(side))
}

pub(super) fn draw(content: PlotInput<'_>) -> anyhow::Result<String> {
    render(content, content.conclusions().curves())
}

/// Draws the plot as SVG, with the verdicts of `curves`.
///
/// # Errors
/// If no run is ok, or [`has_heat_map`] is false.
pub(crate) fn render(
    PlotInput {
        series,
        limits,
        page,
        ..
    }: PlotInput<'_>,
    curves: &[Curve<'_>],
) -> anyhow::Result<String> {
    ensure!(
        Series::share_axis(series),
        "a heat map needs sweeps with the same horizontal axis; choose one with --x"
    );
    ensure!(
        has_heat_map(series),
        "a heat map needs 2 to {MAX_SIDE} values on the horizontal axis, and as many series; sweep a second \
         parameter with --param, or choose another axis with --x"
    );
    let has_values = |metric: &Metric| {
        series
            .iter()
            .any(|series| !series.values(*metric).is_empty())
    };
    let metrics: Vec<Metric> = Metric::LIMITED.into_iter().filter(has_values).collect();
    ensure!(!metrics.is_empty(), nothing_to_draw(series));
    let width = layout::width(page, layout::FOOTER_WIDTH);
    let map = HeatMap::new(series, width);
    let looks = OUTLINES.into_iter().cycle();
    let regions: Vec<Region> = limits
        .iter()
        .enumerate()
        .zip(looks)
        .map(|(limits, look)| map.region(curves, limits, look))
        .collect();
    let mut entries: Vec<Entry> = regions.iter().map(|region| region.entry.clone()).collect();
    entries.extend([
        Entry::new(Symbol::Area(LOWEST), "lowest"),
        Entry::new(Symbol::Area(HIGHEST), "highest (log scale)"),
    ]);
    let legend = Legend::row(entries, width);
    let layout = Layout {
        page,
        title: "Heat map of the configurations",
        subtitle: &[
            "Each cell is the median of the correct runs. Lighter is better; ×: no value.",
            if limits.is_empty() {
                ""
            } else {
                "Outlined cells meet the limits reliably."
            },
        ],
        footer: layout::settings(series),
    };
    let panel = CHART_TITLE + map.height() + BELOW;
    Ok(layout.draw_runs(
        &layout::runs_of(series),
        (width, legend.height() + metrics.len() as i32 * panel),
        |canvas, top| {
            legend.draw(canvas, (MARGIN, top));
            for (index, &metric) in (0..).zip(&metrics) {
                let top = top + legend.height() + index * panel + CHART_TITLE;
                layout::chart_title(canvas, (MARGIN, top), effects::title(metric));
                map.draw_cells(canvas, top, metric);
                map.draw_labels(canvas, top);
                for (depth, region) in (0..).zip(&regions) {
                    // Each outline lies inside the previous one, so that shared edges show both.
                    map.draw_outline(canvas, top, region, 1.5 + 3.0 * f64::from(depth));
                }
            }
        },
    ))
}

/// Returns the x values of all series in ascending order.
fn columns(series: &[Series<'_>]) -> Vec<f64> {
    let mut xs: Vec<f64> = series
        .iter()
        .flat_map(|one| one.records.iter().filter_map(|run| one.x(run)))
        .collect();
    xs.sort_by(f64::total_cmp);
    xs.dedup();
    xs
}

/// Returns the names of the series without the parts that all of them share.
pub(super) fn row_labels(series: &[Series<'_>]) -> Vec<String> {
    let is_shared = |part: &str| {
        series
            .iter()
            .all(|one| one.name.split(", ").any(|own| own == part))
    };
    let label = |one: &Series<'_>| {
        let own: Vec<&str> = one
            .name
            .split(", ")
            .filter(|part| !is_shared(part))
            .collect();
        if own.is_empty() {
            one.name.clone()
        } else {
            own.join(", ")
        }
    };
    series.iter().map(label).collect()
}

/// The configurations that meet one set of limits.
struct Region {
    cells: BTreeSet<Cell>,
    look: Look,
    entry: Entry,
}

/// The grid that all panels share.
struct HeatMap<'a> {
    series: &'a [Series<'a>],
    xs: Vec<f64>,
    labels: Vec<String>,
    /// The left edge of the cells, and the width of each, in pixels.
    left: f64,
    cell_width: f64,
}

impl<'a> HeatMap<'a> {
    fn new(series: &'a [Series<'a>], width: i32) -> HeatMap<'a> {
        let (xs, width) = (columns(series), f64::from(width));
        let labels: Vec<String> = row_labels(series)
            .iter()
            .map(|label| truncate(label, 0.4 * width))
            .collect();
        let indent = labels
            .iter()
            .map(|label| text_width(label, regular(14)))
            .fold(0.0, f64::max)
            + 10.0;
        let cell_width = (width - indent) / xs.len() as f64;
        HeatMap {
            series,
            xs,
            labels,
            left: f64::from(MARGIN) + indent,
            cell_width,
        }
    }

    fn height(&self) -> i32 {
        ROW * self.series.len() as i32
    }

    /// Converts columns and rows, which may be fractions, to pixels.
    fn position(&self, top: i32, column: f64, row: f64) -> Position {
        (
            self.left + column * self.cell_width,
            f64::from(top) + row * f64::from(ROW),
        )
    }

    fn region(
        &self,
        curves: &[Curve<'_>],
        (index, limits): (usize, &Limits),
        look: Look,
    ) -> Region {
        let (mut cells, mut unclear) = (BTreeSet::new(), 0);
        for (row, curve) in (0..).zip(curves) {
            for Row {
                point, verdicts, ..
            } in curve.rows()
            {
                unclear += usize::from(verdicts[index].verdict() == LimitVerdict::Unclear);
                if verdicts[index].verdict() == LimitVerdict::Pass {
                    cells.insert((self.xs.partition_point(|&x| x < point.x) as i32, row));
                }
            }
        }
        let name = if limits.challenge.is_none() {
            "the limits"
        } else {
            &limits.title()
        };
        let name = if cells.is_empty() {
            format!("nothing passes {name}")
        } else {
            format!("passes {name}")
        };
        let remark = if unclear > 0 {
            format!("{unclear} undecided")
        } else {
            String::new()
        };
        Region {
            cells,
            look,
            entry: Entry {
                symbol: Symbol::Line(look),
                name,
                remark,
            },
        }
    }

    /// Draws a cell for each configuration that was measured, with its median if there is room.
    fn draw_cells(&self, canvas: &mut Canvas, top: i32, metric: Metric) {
        let mut cells = Vec::new();
        for (row, series) in self.series.iter().enumerate() {
            for (column, &x) in self.xs.iter().enumerate() {
                let runs: Vec<&RunRecord> = series.at(x).collect();
                let Some(first) = runs.first() else { continue };
                let median = Spread::of(runs.iter().filter_map(|run| metric.of(run)))
                    .map(|spread| spread.median);
                let name = format!("{} at {}", series.name, series.axis.label(&first.run));
                cells.push((column as f64, row as f64, median, name));
            }
        }
        let logarithm = |value| metric.above_zero(value).ln();
        let Some(scale) = Spread::of(cells.iter().filter_map(|cell| cell.2).map(logarithm)) else {
            return;
        };
        let share =
            |value| (logarithm(value) - scale.min) / (scale.max - scale.min).max(f64::EPSILON);
        for (column, row, median, name) in cells {
            let colour = median.map_or(GRID, |value| style::between(LOWEST, HIGHEST, share(value)));
            let corners = [
                self.position(top, column, row),
                self.position(top, column + 1.0, row + 1.0),
            ];
            canvas.shade(corners, colour, 1.0);
            let centre = self.position(top, column + 0.5, row + 0.5);
            let text = median.map_or_else(
                || "×".to_owned(),
                |value| format!("{value:.*}", metric.decimals()),
            );
            if text_width(&text, regular(13)) + 4.0 < self.cell_width {
                canvas.text(
                    centre,
                    Pos::new(HPos::Center, VPos::Center),
                    &text,
                    regular(13),
                    INK,
                );
            }
            canvas.note(
                centre,
                &Note {
                    run: None,
                    text: format!("{name}\n{} {text}", metric.label()),
                },
            );
        }
    }

    fn draw_labels(&self, canvas: &mut Canvas, top: i32) {
        for (row, label) in (0..).zip(&self.labels) {
            let (x, y) = self.position(top, 0.0, f64::from(row) + 0.5);
            canvas.text(
                (x - 8.0, y),
                Pos::new(HPos::Right, VPos::Center),
                label,
                regular(14),
                INK,
            );
        }
        let labels: Vec<String> = self.xs.iter().map(f64::to_string).collect();
        let widest = labels
            .iter()
            .map(|label| text_width(label, regular(14)))
            .fold(0.0, f64::max);
        let step = ((widest + 4.0) / self.cell_width).ceil() as usize;
        let (bottom, anchor) = (
            f64::from(top + self.height()),
            Pos::new(HPos::Center, VPos::Top),
        );
        for (column, label) in (0..).zip(&labels).step_by(step.max(1)) {
            let (x, _) = self.position(top, f64::from(column) + 0.5, 0.0);
            canvas.text((x, bottom + 8.0), anchor, label, regular(14), INK);
        }
        let (middle, _) = self.position(top, self.xs.len() as f64 / 2.0, 0.0);
        canvas.text(
            (middle, bottom + 30.0),
            anchor,
            &super::axes::parameter_title(&self.series[0]),
            regular(15),
            MUTED,
        );
    }

    /// Draws the edges between the region and other cells, `inset` pixels inside the region.
    fn draw_outline(&self, canvas: &mut Canvas, top: i32, region: &Region, inset: f64) {
        for &(column, row) in &region.cells {
            let has = |(dx, dy): Cell| region.cells.contains(&(column + dx, row + dy));
            for (dx, dy) in [(0, -1), (1, 0), (0, 1), (-1, 0)]
                .into_iter()
                .filter(|&side| !has(side))
            {
                let end = |(ax, ay): Cell| {
                    // Because the outline is inset, shorten an edge at a convex corner and lengthen it at a
                    // concave one.
                    let along = match (has((ax, ay)), has((ax + dx, ay + dy))) {
                        (false, _) => -inset,
                        (true, true) => inset,
                        (true, false) => 0.0,
                    };
                    let corner =
                        |cell: i32, offset: i32| f64::from(cell) + f64::from(1 + offset) / 2.0;
                    let (x, y) = self.position(top, corner(column, dx + ax), corner(row, dy + ay));
                    let shift =
                        |out: i32, ahead: i32| f64::from(ahead) * along - f64::from(out) * inset;
                    (x + shift(dx, ax), y + shift(dy, ay))
                };
                canvas.path(&[end((dy, dx)), end((-dy, -dx))], region.look, 2.0);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use bench_analysis::Conclusions;
    use bench_data::examples::{example, with_max};
    use bench_data::spec::FitRange;
    use bench_evidence::options::value::ParameterValue;

    use super::*;

    #[test]
    fn the_region_has_the_configurations_that_pass() {
        let run = |fanout: u64, timeout: u64, repetition| {
            with_max(timeout, repetition, 200 + timeout * fanout).with(|record| {
                record.run.parameters =
                    vec![("fanout".to_owned(), ParameterValue::count(fanout as usize))]
            })
        };
        let grid = [(1, 100), (1, 300), (2, 100), (2, 300)];
        let records: Vec<RunRecord> = grid
            .into_iter()
            .flat_map(|(f, t)| [1, 2].map(|n| run(f, t, n)))
            .collect();
        let series = Series::group(&records);
        let limits = &[Limits::of_3d()];
        let conclusions = Conclusions::from_series(series.clone(), FitRange::ALL, limits);
        let region =
            HeatMap::new(&series, 800).region(conclusions.curves(), (0, &limits[0]), OUTLINES[0]);
        assert_eq!(region.cells, BTreeSet::from([(0, 0), (1, 0), (0, 1)]));
        let svg = draw(PlotInput {
            limits,
            ..PlotInput::of(&series)
        })
        .unwrap();
        for text in [">fanout 2<", ">800<", ">passes 3d<", ">batch timeout (ms)<"] {
            assert!(svg.contains(text), "{text}");
        }
    }

    #[test]
    fn one_parameter_has_no_heat_map() {
        let error = draw(PlotInput::of(&Series::group(&[
            example(50, 1),
            example(100, 1),
        ])))
        .unwrap_err();
        assert!(
            error.to_string().contains("sweep a second parameter"),
            "{error}"
        );
    }
}
