//! Linear, logarithmic and categorical axes, as plotters coordinates and as a mesh with labels and titles.

use std::ops::Range;

use bench_analysis::Series;
use bench_data::record::Metric;
use bench_data::spec::Parameter;
use bench_data::stats::median::Spread;
use plotters::chart::{ChartBuilder, ChartContext};
use plotters::coord::cartesian::Cartesian2d;
use plotters::coord::combinators::{IntoLogRange as _, LogCoord};
use plotters::coord::ranged1d::{DefaultFormatting, KeyPointHint, Ranged};
use plotters::coord::types::RangedCoordf64;
use plotters::style::text_anchor::{HPos, Pos, VPos};
use plotters::style::{FontTransform, TRANSPARENT};

use super::backend::{SvgBackend, to_pixels, to_units};
use super::canvas::{Canvas, DrawError, Font, Position, Root, regular, shortened, text_width};
use super::clipping::{self, ViewRange};
use super::layout::capitalized;
use super::page::Page;
use super::shapes::{self, Point};
use super::style::{GRID, INK, Look, MUTED};

/// The title of an axis of stable latencies.
pub(crate) const STABLE_LATENCY: &str = "stable latency (ms)";
/// The title of an axis that shows message counts.
pub(crate) const MESSAGES: &str = Metric::MsgsPerOp.axis_title();

/// Pixels to the left of a chart for the labels and the title of its vertical axis.
pub(crate) const LEFT: i32 = 64;
/// Pixels below a chart for the labels and the title of its horizontal axis.
pub(crate) const BELOW: i32 = 60;
/// Pixels that a tick label may extend past the chart's right edge. A figure for a paper is cropped there.
const MAX_PROTRUSION: i32 = 3;
/// Pixels that the title of a vertical axis may extend past each of its ends. The figure's title or its edge may be just above.
const MAX_TITLE_PROTRUSION: i32 = 7;
/// Minimum pixels between labels of the horizontal axis. A label that would be closer is dropped.
const LABEL_GAP: f64 = 6.0;
/// Pixels between an axis and its tick labels.
const LABEL_DISTANCE: f64 = 8.0;
/// The least pixels between an axis and the centre of a run, so that the axis passes the run's marker.
const RUN_CLEARANCE: f64 = 7.0;
const LABEL_FONT: Font = regular(14);
const TITLE_FONT: Font = regular(15);
/// Pixels from the horizontal axis to the bottom of its title.
const X_LABEL_AREA: f64 = 44.4;
/// Pixels from the vertical axis to the left edge of its title.
const Y_LABEL_AREA: f64 = 58.4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Scale {
    Linear,
    Logarithmic,
    /// Evenly spaced categories. Labels that do not fit are truncated, not dropped.
    Categorical,
}

/// A value of an axis that has a grid line and a label.
#[derive(Clone, Debug, PartialEq)]
struct Tick {
    value: f64,
    label: String,
}

/// The range, scale, ticks and title of an axis.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Axis {
    scale: Scale,
    /// The lower end of the range.
    pub(crate) start: f64,
    /// The upper end of the range.
    pub(crate) end: f64,
    ticks: Vec<Tick>,
    /// The axis title, or an empty string for none.
    title: String,
    /// What lies outside this range is not drawn. Any other value beyond an end is drawn at that end.
    shown: ViewRange,
}

impl Axis {
    /// Creates a linear axis from 0 to 5 % above `largest`, with up to eight round ticks.
    pub(crate) fn linear(largest: f64) -> Axis {
        let end = if largest > 0.0 { largest * 1.05 } else { 1.0 };
        Axis::new(Scale::Linear, (0.0, end), even_ticks(0.0, end))
    }

    /// Creates a linear axis that covers 0 and all `values`, negative ones too.
    pub(super) fn spanning(values: impl IntoIterator<Item = f64>) -> Axis {
        let (low, high) = values
            .into_iter()
            .fold((0.0_f64, 0.0_f64), |(low, high), value| {
                (low.min(value), high.max(value))
            });
        if low == 0.0 {
            return Axis::linear(high);
        }
        let padding = 0.05 * (high - low);
        Axis::new(
            Scale::Linear,
            (low - padding, high + padding),
            even_ticks(low - padding, high + padding),
        )
    }

    /// Creates the axis of a parameter. It is logarithmic if the values multiply, so that half of them would crowd at
    /// the start of a linear axis. A value of 0 then lies at the start.
    pub(super) fn of_parameter(values: impl IntoIterator<Item = f64>, page: Page) -> Axis {
        const MIN_RATIO: f64 = 30.0;
        /// The share of a linear axis within which half of the values are crowded.
        const CROWDED: f64 = 1.0 / 7.0;
        let mut values: Vec<f64> = values.into_iter().collect();
        values.sort_by(f64::total_cmp);
        values.dedup();
        if page.has_log_x {
            return Axis::logarithmic_from_zero(values);
        }

        let positive = values.strip_prefix(&[0.0]).unwrap_or(&values);
        let &[min, _, .., max] = positive else {
            return Axis::spanning(values);
        };
        if min < 0.0 || max < MIN_RATIO * min || positive[(positive.len() - 1) / 2] > CROWDED * max
        {
            return Axis::spanning(values);
        }
        Axis::logarithmic_from_zero(values)
    }

    /// Creates the axis of a parameter below fitted lines, which look straight only on a linear one.
    pub(super) fn for_lines(values: Vec<f64>, page: Page) -> Axis {
        if page.has_log_x {
            Axis::logarithmic_from_zero(values)
        } else {
            Axis::spanning(values)
        }
    }

    /// Creates a logarithmic axis that has a value of 0 at its start. Negative values need a linear axis.
    pub(super) fn logarithmic_from_zero(values: Vec<f64>) -> Axis {
        if values.iter().any(|value| *value < 0.0) {
            return Axis::spanning(values);
        }

        let mut axis = Axis::logarithmic(values.iter().copied());
        if values.contains(&0.0) {
            axis.start /= 2.5;
            axis.ticks.insert(
                0,
                Tick {
                    value: axis.start,
                    label: "0".to_owned(),
                },
            );
        }
        axis
    }

    pub(super) fn is_logarithmic(&self) -> bool {
        self.scale == Scale::Logarithmic
    }

    /// Creates a logarithmic axis around the positive `values`, or around 1 to 10 if there are none. The
    /// lowest tick is at or below the smallest value, so that every value can be read off.
    pub(crate) fn logarithmic(values: impl IntoIterator<Item = f64>) -> Axis {
        const PADDING: f64 = 1.25;
        let values = values
            .into_iter()
            .filter(|value| *value > 0.0 && value.is_finite());
        let (min, max) = Spread::of(values).map_or((1.0, 10.0), |values| (values.min, values.max));
        let (start, end) = (min / PADDING, max * PADDING);
        let mut ticks = round_values(start, end);
        let start = ticks
            .iter()
            .rfind(|tick| **tick <= min)
            .map_or(start, |lowest| lowest.min(start));
        ticks.retain(|tick| (start..=end).contains(tick));
        Axis::new(Scale::Logarithmic, (start, end), ticks)
    }

    /// Creates a categorical axis whose labels are `words`, placed at positions 0, 1, 2 and so on.
    pub(crate) fn words(words: impl IntoIterator<Item = String>) -> Axis {
        let tick = |(index, label)| Tick {
            value: f64::from(index),
            label,
        };
        let ticks: Vec<Tick> = (0..).zip(words).map(tick).collect();
        let end = ticks.len() as f64 - 0.5;
        Axis {
            scale: Scale::Categorical,
            start: -0.5,
            end,
            ticks,
            title: String::new(),
            shown: ViewRange::ALL,
        }
    }

    /// Creates a linear axis with exactly these ends. Negative values get no ticks, unless the axis is mostly negative.
    pub(super) fn between([start, end]: [f64; 2]) -> Axis {
        let mut axis = Axis::spanning([start, end]).within(ViewRange {
            from: start,
            to: end,
        });
        if end + start > 0.0 {
            axis.ticks.retain(|tick| tick.value >= 0.0);
        }
        axis
    }

    /// Creates an axis whose positions 0, 1, 2 and so on are labelled from 1 on, as far as there is room.
    pub(super) fn numbered(count: usize) -> Axis {
        Axis {
            scale: Scale::Linear,
            ..Axis::words((1..=count).map(|number| number.to_string()))
        }
    }

    /// Moves the ends of the axis to those of `range` that the user has given, and clips what lies beyond them.
    pub(super) fn within(self, range: ViewRange) -> Axis {
        if !range.is_given() {
            return self;
        }

        let lowest = if self.is_logarithmic() {
            0.0
        } else {
            f64::NEG_INFINITY
        };
        let mut start = if range.from > lowest {
            range.from
        } else {
            self.start
        };
        let mut end = if range.to.is_finite() && range.to > lowest {
            range.to
        } else {
            self.end
        };
        // The data may lie wholly on the other side of the one given end.
        if start >= end && range.from > lowest {
            end = start + start.abs().max(1.0);
        } else if start >= end {
            start = if self.is_logarithmic() {
                end / 10.0
            } else {
                end - end.abs().max(1.0)
            };
        }

        let mut ticks = if self.is_logarithmic() {
            round_values(start, end)
        } else {
            even_ticks(start, end)
        };
        let covered = ViewRange {
            from: start,
            to: end,
        };
        ticks.retain(|tick| covered.contains(*tick));
        Axis {
            title: self.title,
            shown: range,
            ..Axis::new(self.scale, (start, end), ticks)
        }
    }

    fn new(scale: Scale, (start, end): (f64, f64), ticks: Vec<f64>) -> Axis {
        let ticks = ticks
            .into_iter()
            .map(|value| Tick {
                value,
                label: format_tick(value),
            })
            .collect();
        Axis {
            scale,
            start,
            end,
            ticks,
            title: String::new(),
            shown: ViewRange::ALL,
        }
    }

    /// Sets the title, appending `, log scale` if the axis is logarithmic.
    pub(crate) fn titled(self, title: impl Into<String>) -> Axis {
        let scale = if self.scale == Scale::Logarithmic {
            ", log scale"
        } else {
            ""
        };
        Axis {
            title: title.into() + scale,
            ..self
        }
    }

    /// Returns whether the title is no longer than an axis of `length` pixels.
    pub(super) fn has_room_for_title(&self, length: i32) -> bool {
        text_width(&self.title, TITLE_FONT) <= f64::from(length)
    }

    pub(super) fn untitled(self) -> Axis {
        Axis {
            title: String::new(),
            ..self
        }
    }

    /// Keeps only the grid lines, for a chart that stands above another with the same axis.
    pub(super) fn unlabelled(mut self) -> Axis {
        self.ticks.iter_mut().for_each(|tick| tick.label.clear());
        self.untitled()
    }

    /// Lowers the start of an axis of `length` pixels, if the marker of a run at `value` would reach beyond it. On a
    /// logarithmic axis, 0 stays at the start, which stands for it.
    fn make_room_for(&mut self, value: f64, length: i32) {
        let share = RUN_CLEARANCE / f64::from(length);
        if !self.contains(value) || !(0.0..1.0).contains(&share) {
            return;
        }
        let start = (self.position(value) - share * self.position(self.end)) / (1.0 - share);
        self.start = self.start.min(self.value_at(start)).max(self.shown.from);
    }

    /// Returns `count + 1` values from `start` to `end` that are evenly spaced on the page.
    pub(crate) fn steps(&self, count: u32) -> impl Iterator<Item = f64> {
        let (from, to) = (self.position(self.start), self.position(self.end));
        (0..=count)
            .map(move |step| self.value_at(from + (to - from) * f64::from(step) / f64::from(count)))
    }

    fn value_at(&self, position: f64) -> f64 {
        match self.scale {
            Scale::Linear | Scale::Categorical => position,
            Scale::Logarithmic => 10_f64.powf(position),
        }
    }

    /// Returns the value that lies `share` of the axis's length beyond `value`.
    pub(super) fn shifted(&self, value: f64, share: f64) -> f64 {
        let length = self.position(self.end) - self.position(self.start);
        self.value_at(self.finite_position(value) + share * length)
    }

    /// Like [`Axis::position`], with 0 at the start of a logarithmic axis.
    fn finite_position(&self, value: f64) -> f64 {
        let has_position = value > 0.0 || !self.is_logarithmic();
        self.position(if has_position { value } else { self.start })
    }

    /// Returns the positions of the range that is shown.
    fn shown_positions(&self) -> ViewRange {
        let ViewRange { from, to } = self.shown;
        // The logarithm of a negative end is NaN, which `max` ignores.
        let [from, to] = [from, to].map(|end| self.position(end).max(f64::NEG_INFINITY));
        ViewRange { from, to }
    }

    fn contains(&self, value: f64) -> bool {
        (self.start..=self.end).contains(&value)
    }

    fn position(&self, value: f64) -> f64 {
        match self.scale {
            Scale::Linear | Scale::Categorical => value,
            Scale::Logarithmic => value.log10(),
        }
    }
}

/// An [`Axis`] as a plotters coordinate. One type for all scales lets a chart choose them at run time.
pub(super) struct AxisCoord<'a>(&'a Axis);

impl Ranged for AxisCoord<'_> {
    type FormatOption = DefaultFormatting;
    type ValueType = f64;

    fn map(&self, value: &f64, limit: (i32, i32)) -> i32 {
        let Axis {
            scale, start, end, ..
        } = *self.0;
        // Clamp the value first, because plotters overflows far outside the range, and 0 has no logarithm.
        let value = value.max(start.min(end)).min(start.max(end));
        match scale {
            Scale::Linear | Scale::Categorical => {
                RangedCoordf64::from(start..end).map(&value, limit)
            }
            Scale::Logarithmic => LogCoord::from((start..end).log_scale()).map(&value, limit),
        }
    }

    fn key_points<Hint: KeyPointHint>(&self, hint: Hint) -> Vec<f64> {
        self.0
            .ticks
            .iter()
            .map(|tick| tick.value)
            .take(hint.max_num_points())
            .collect()
    }

    fn range(&self) -> Range<f64> {
        self.0.start..self.0.end
    }
}

type Context<'a> = ChartContext<'a, SvgBackend, Cartesian2d<AxisCoord<'a>, AxisCoord<'a>>>;

/// Returns up to eight evenly spaced tick values between `start` and `end`, all of them round numbers.
fn even_ticks(start: f64, end: f64) -> Vec<f64> {
    // plotters rounds its ticks for ranges of ordinary size, so a tiny one is scaled up.
    let scale = 10_f64.powi((-(end - start).log10().floor()).max(0.0) as i32);
    let ticks = RangedCoordf64::from(start * scale..end * scale).key_points(8);
    ticks
        .into_iter()
        .map(|tick| (tick * 1e9).round() / 1e9 / scale)
        .collect()
}

/// Returns the candidates for the ticks of a logarithmic axis in ascending order, beginning at or below
/// `start`. The shorter the axis, the more of them each decade has.
fn round_values(start: f64, end: f64) -> Vec<f64> {
    let digits: &[f64] = match end / start {
        ..4.0 => {
            let mut ticks = even_ticks(start, end);
            if let [first, second, ..] = ticks[..]
                && 2.0 * first > second
            {
                ticks.insert(0, 2.0 * first - second);
            }
            return ticks;
        }
        ..15.0 => &[1.0, 1.5, 2.0, 3.0, 5.0, 7.0],
        ..40.0 => &[1.0, 2.0, 3.0, 5.0],
        ..30_000.0 => &[1.0, 2.0, 5.0],
        _ => &[1.0],
    };
    let powers =
        (start.log10().floor() as i32..=end.log10().ceil() as i32).map(|power| 10_f64.powi(power));
    powers
        .flat_map(|power| digits.iter().map(move |digit| digit * power))
        .collect()
}

fn format_tick(value: f64) -> String {
    // Remove floating-point error, as in 0.30000000000000004.
    let value: f64 = format!("{value:.9e}").parse().unwrap_or(value);
    match value {
        ..0.0 => format!("−{}", format_tick(-value)),
        _ if value.fract() == 0.0 => group_thousands(value.abs()),
        ..1e-4 => format!("{value:e}"),
        _ => format!("{value}"),
    }
}

/// Formats an integer, with thin spaces between thousands if it has five or more digits.
fn group_thousands(value: f64) -> String {
    let digits = format!("{value:.0}");
    let mut grouped = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index) % 3 == 0 && digits.len() > 4 {
            grouped.push('\u{2009}');
        }
        grouped.push(digit);
    }
    grouped
}

/// A chart's plotting area in pixels, and its two axes.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Axes {
    /// The left edge, excluding tick labels.
    pub(crate) left: i32,
    /// The top edge.
    pub(crate) top: i32,
    /// The width, excluding tick labels.
    pub(crate) width: i32,
    /// The height, excluding tick labels.
    pub(crate) height: i32,
    /// The horizontal axis.
    pub(crate) x: Axis,
    /// The vertical axis.
    pub(crate) y: Axis,
}

impl Axes {
    /// Converts data values to pixels. A point outside the axes is clamped to the edge.
    pub(crate) fn at(&self, x: f64, y: f64) -> Position {
        let x = AxisCoord(&self.x).map(&x, (to_units(self.left), to_units(self.left + self.width)));
        let y = AxisCoord(&self.y).map(&y, (to_units(self.top + self.height), to_units(self.top)));
        (to_pixels(x), to_pixels(y))
    }

    /// Returns whether both values are within the ranges of their axes.
    pub(crate) fn contains(&self, x: f64, y: f64) -> bool {
        self.x.contains(x) && self.y.contains(y)
    }

    /// Returns whether a point is drawn, which it is unless the user has clipped it away.
    pub(super) fn shows(&self, (x, y): Point) -> bool {
        self.x.shown.contains(x) && self.y.shown.contains(y)
    }

    /// Returns the pieces of the line through `points` that are drawn.
    pub(super) fn visible_pieces(&self, points: &[Point]) -> Vec<Vec<Point>> {
        let Axes { x, y, .. } = self;
        if !x.shown.is_given() && !y.shown.is_given() {
            return vec![points.to_vec()];
        }

        // A segment is straight on the page, which on a logarithmic axis it is not in the data.
        let on_page: Vec<Point> = (points.iter())
            .map(|at| (x.finite_position(at.0), y.finite_position(at.1)))
            .collect();
        let mut pieces = clipping::visible_pieces(&on_page, [x, y].map(Axis::shown_positions));
        for at in pieces.iter_mut().flatten() {
            *at = (x.value_at(at.0), y.value_at(at.1));
        }
        pieces
    }

    /// Moves the axes away from the runs, where their markers would lie on one.
    /// `lowest` has the lowest x and the lowest y of the runs.
    pub(super) fn clear_of(mut self, lowest: Point) -> Axes {
        self.x.make_room_for(lowest.0, self.width);
        self.y.make_room_for(lowest.1, self.height);
        self
    }

    /// Draws the grid, the axes, their labels and their titles.
    pub(crate) fn draw(&self, canvas: &mut Canvas) {
        let (x, y) = (&self.x, &self.y);
        let (x_labels, shifted) = self.x_labels();
        let label = |ticks: &[Tick], value: f64| {
            ticks
                .iter()
                .find(|tick| tick.value == value)
                .map(|tick| tick.label.clone())
                .unwrap_or_default()
        };
        let y_labels = self.y_labels();
        let y_title = self.y_title();
        canvas.with_root(|root| {
            let mut context = self.context(root)?;
            context
                .configure_mesh()
                .x_labels(x.ticks.len())
                .y_labels(y.ticks.len())
                .max_light_lines(0)
                .bold_line_style(shapes::stroke(GRID, 1.0))
                // plotters puts labels two tick lengths from the axis. The grid makes tick marks redundant,
                // and they share their style with the axis lines, so both are hidden here.
                .set_all_tick_mark_size(to_units(LABEL_DISTANCE / 2.0))
                .axis_style(TRANSPARENT)
                .label_style(LABEL_FONT.style(INK))
                .x_label_formatter(&|&value| label(&x_labels, value))
                .y_label_formatter(&|&value| label(&y_labels, value))
                .axis_desc_style(TITLE_FONT.style(INK))
                .x_desc(&x.title)
                .y_desc(&y_title)
                .draw()?;
            let axis_lines = [(x.start, y.end), (x.start, y.start), (x.end, y.start)];
            context
                .draw_series(shapes::line(&axis_lines, Look::solid(MUTED), 1.0))
                .map(|_| ())
        });
        if let Some((centre, label)) = shifted {
            let at = (centre, f64::from(self.top + self.height) + LABEL_DISTANCE);
            canvas.text(
                at,
                Pos::new(HPos::Center, VPos::Top),
                &label,
                LABEL_FONT,
                INK,
            );
        }
    }

    /// Writes only the two titles, for axes that span several charts.
    pub(super) fn draw_titles(&self, canvas: &mut Canvas) {
        /// From the outer edge of a title to its middle.
        const HALF_TITLE: f64 = 6.0;
        let [left, top, width, height] =
            [self.left, self.top, self.width, self.height].map(f64::from);
        let below = (left + width / 2.0, top + height + X_LABEL_AREA - HALF_TITLE);
        let beside = (left - Y_LABEL_AREA + HALF_TITLE, top + height / 2.0);
        canvas.write_centred(below, &self.x.title, TITLE_FONT, FontTransform::None);
        canvas.write_centred(
            beside,
            &self.y_title(),
            TITLE_FONT,
            FontTransform::Rotate270,
        );
    }

    /// Returns the title of the vertical axis, in the first form that is no longer than the axis.
    fn y_title(&self) -> String {
        let short = self.y.title.replace(MESSAGES, "msgs/op");
        let shorter = short.replace("stable ", "").replace("log scale", "log");
        let shortest = shorter
            .replace(" latency", "")
            .replace("steady-state median", "steady");
        let fits = |title: &String| text_width(title, TITLE_FONT) <= f64::from(self.height);
        [self.y.title.clone(), short, shorter]
            .into_iter()
            .find(fits)
            .unwrap_or_else(|| {
                shortened(
                    &shortest,
                    TITLE_FONT,
                    f64::from(self.height + 2 * MAX_TITLE_PROTRUSION),
                )
            })
    }

    /// Chooses the ticks of the vertical axis that have room for a label. Powers of ten are kept longest.
    fn y_labels(&self) -> Vec<Tick> {
        const MIN_DISTANCE: f64 = 13.0;
        let height_of = |tick: &Tick| self.at(self.x.start, tick.value).1;
        let are_apart = |a: &Tick, b: &Tick| (height_of(a) - height_of(b)).abs() >= MIN_DISTANCE;

        let mut ticks = self.y.ticks.clone();
        if self.y.is_logarithmic() && !ticks.is_sorted_by(are_apart) {
            let mut powers = ticks.clone();
            powers.retain(|tick| {
                tick.label == "0" || tick.label.trim_matches(['0', '.', '\u{2009}']) == "1"
            });
            if powers.len() > 1 {
                ticks = powers;
            }
        }
        ticks.dedup_by(|tick, kept| !are_apart(tick, kept));
        ticks
    }

    /// Builds the plotters chart whose plotting area is this rectangle.
    pub(super) fn context(&self, root: Root) -> Result<Context<'_>, DrawError> {
        let (left, below) = (to_units(Y_LABEL_AREA), to_units(X_LABEL_AREA));
        // plotters maps the end of an axis to the last unit inside the area, hence the extra unit.
        let size = (
            left + to_units(self.width) + 1,
            to_units(self.height) + 1 + below,
        );
        ChartBuilder::on(&root.shrink((to_units(self.left) - left, to_units(self.top)), size))
            .y_label_area_size(left)
            .x_label_area_size(below)
            .build_cartesian_2d(AxisCoord(&self.x), AxisCoord(&self.y))
    }

    /// Chooses labels for the horizontal axis so that none overlap. Returns the labels that are centred on
    /// their ticks. If the last label must shift left to stay on the page, it is returned separately, with
    /// its centre in pixels.
    fn x_labels(&self) -> (Vec<Tick>, Option<(f64, String)>) {
        let mut centred = Vec::new();
        let mut occupied = f64::MIN;
        for Tick { value, label } in &self.x.ticks {
            let label = match self.x.scale {
                Scale::Categorical => truncate(
                    label,
                    f64::from(self.width / self.x.ticks.len() as i32) - LABEL_GAP,
                ),
                Scale::Linear | Scale::Logarithmic => label.clone(),
            };
            let half = text_width(&label, LABEL_FONT) / 2.0;
            let (tick, _) = self.at(*value, self.y.start);
            let centre = tick.min(f64::from(self.left + self.width + MAX_PROTRUSION) - half);
            if centre - half <= occupied {
                continue;
            }
            if centre < tick {
                return (centred, Some((centre, label)));
            }
            centred.push(Tick {
                value: *value,
                label,
            });
            occupied = centre + half + LABEL_GAP;
        }
        (centred, None)
    }
}

/// Returns the lowest of `values`, or infinity if there are none.
pub(super) fn lowest(values: impl IntoIterator<Item = f64>) -> f64 {
    values.into_iter().fold(f64::INFINITY, f64::min)
}

/// Truncates a label to `width` pixels with an ellipsis. Keeps at least the first character.
pub(super) fn truncate(label: &str, width: f64) -> String {
    let mut shown = label.to_owned();
    let mut kept: Vec<char> = label.chars().collect();
    while text_width(&shown, LABEL_FONT) > width && kept.len() > 1 {
        kept.pop();
        shown = kept.iter().collect::<String>() + "…";
    }
    shown
}

/// Names a parameter in a figure, where a bare "latency" would be taken for the measured one.
pub(crate) fn parameter_name(parameter: &Parameter) -> String {
    match parameter.name() {
        "latency" => "network latency".to_owned(),
        _ => parameter.words(),
    }
}

/// Returns the title of the horizontal axis of `series`, with its unit.
pub(super) fn parameter_title(series: &Series<'_>) -> String {
    title_with_unit(&series.axis, series.axis_unit())
}

pub(super) fn title_with_unit(parameter: &Parameter, unit: &str) -> String {
    let name = parameter_name(parameter);
    match unit {
        "" => name,
        unit => format!("{name} ({unit})"),
    }
}

/// Returns the title of an axis of messages or of bytes.
/// Names a cost at the beginning of a figure's title.
pub(super) fn cost_subject(metric: Metric) -> String {
    match metric {
        Metric::MsgsPerOp => "Messages".to_owned(),
        _ => capitalized(metric.noun().trim_end_matches("/op")),
    }
}

#[cfg(test)]
mod tests {
    use super::super::page::Page;
    use super::*;

    fn labels(axis: &Axis) -> Vec<&str> {
        axis.ticks.iter().map(|tick| tick.label.as_str()).collect()
    }

    #[test]
    fn ticks_are_round() {
        assert_eq!(
            labels(&Axis::linear(800.0)),
            ["0", "200", "400", "600", "800"]
        );
        assert_eq!(
            labels(&Axis::logarithmic([0.3, 24.0, 7.0])),
            ["0.2", "0.5", "1", "2", "5", "10", "20"]
        );
        assert_eq!(
            labels(&Axis::logarithmic([300.0, 700.0])),
            ["300", "400", "500", "600", "700", "800"]
        );
        assert_eq!(
            labels(&Axis::logarithmic([0.6, 0.9])),
            ["0.5", "0.6", "0.7", "0.8", "0.9", "1", "1.1"]
        );
    }

    #[test]
    fn an_axis_of_many_powers_of_ten_has_no_other_ticks() {
        let axis = Axis::logarithmic([0.4, 20_000.0]);
        assert_eq!(
            labels(&axis),
            ["0.1", "1", "10", "100", "1000", "10\u{2009}000"]
        );
    }

    #[test]
    fn the_smallest_value_has_a_tick_at_or_below_it() {
        assert_eq!(
            labels(&Axis::logarithmic([1.6, 14.0])),
            ["1.5", "2", "3", "5", "7", "10", "15"]
        );
        for (low, span) in (0..60).flat_map(|low| (0..60).map(move |span| (low, span))) {
            let min = 0.01 * 1.23_f64.powi(low);
            let Axis { start, ticks, .. } = Axis::logarithmic([min, min * 1.2_f64.powi(span)]);
            assert!(
                0.0 < start && start <= ticks[0].value && ticks[0].value <= min,
                "{min}: {ticks:?}"
            );
            assert!((3..=16).contains(&ticks.len()), "{min}: {ticks:?}");
        }
    }

    #[test]
    fn an_axis_without_values_is_drawn_all_the_same() {
        let axis = Axis::logarithmic([]);
        assert!(axis.start < axis.end && !axis.ticks.is_empty(), "{axis:?}");
    }

    #[test]
    fn points_lie_where_the_axes_say() {
        let (x, y) = (Axis::linear(100.0), Axis::logarithmic([1.25, 80.0]));
        let axes = Axes {
            left: 10,
            top: 20,
            width: 105,
            height: 200,
            x,
            y,
        };
        assert_eq!(axes.at(0.0, 1.0), (10.0, 220.0));
        assert_eq!(axes.at(105.0, 100.0), (115.0, 20.0));
        assert_eq!(axes.at(0.0, 10.0), (10.0, 120.0));
        assert!(axes.contains(100.0, 10.0) && !axes.contains(106.0, 10.0));
        assert_eq!(axes.x.steps(2).collect::<Vec<_>>(), [0.0, 52.5, 105.0]);
    }

    #[test]
    fn an_axis_moves_only_for_a_run_that_would_lie_on_it() {
        let axes = Axes {
            left: 0,
            top: 0,
            width: 200,
            height: 100,
            x: Axis::linear(2000.0),
            y: Axis::logarithmic([1.0, 10_000.0]),
        };
        assert_eq!(
            axes.clone().clear_of((10.0, 1.0)).at(10.0, 1.0),
            (7.0, 93.0)
        );
        assert_eq!(axes.clone().clear_of((100.0, 10.0)), axes);
        assert_eq!(axes.clone().clear_of((lowest([]), 0.0)), axes);
    }

    #[test]
    fn labels_of_a_narrow_chart_neither_touch_nor_leave_it() {
        let labels = |width| {
            let (x, y) = (Axis::logarithmic([80.0, 10_000.0]), Axis::linear(1.0));
            let axes = Axes {
                left: LEFT,
                top: 10,
                width,
                height: 100,
                x,
                y,
            };
            let size = (LEFT + width + 28, 160);
            let svg = Canvas::draw(Page::SCREEN, size, |canvas| axes.draw(canvas));
            ["5000", "10\u{2009}000"].map(|label| svg.contains(&format!(">{label}<")))
        };
        assert_eq!((labels(500), labels(250)), ([true, true], [true, false]));
    }

    #[test]
    fn words_of_a_narrow_chart_are_shortened_and_not_dropped() {
        let words = ["constant", "uniform", "exponential"];
        let shown = |width| {
            let (x, y) = (Axis::words(words.map(str::to_owned)), Axis::linear(1.0));
            let axes = Axes {
                left: LEFT,
                top: 10,
                width,
                height: 100,
                x,
                y,
            };
            let size = (LEFT + width + 28, 160);
            Canvas::draw(Page::SCREEN, size, |canvas| axes.draw(canvas))
        };
        let wide = shown(300);
        assert!(
            words.iter().all(|word| wide.contains(&format!(">{word}<"))),
            "{wide}"
        );
        let narrow = shown(120);
        let starts: Vec<&str> = narrow
            .split('…')
            .filter_map(|text| Some(text.rsplit_once('>')?.1))
            .take(3)
            .collect();
        assert_eq!(starts.len(), 3, "{narrow}");
        assert!(
            starts
                .iter()
                .zip(words)
                .all(|(start, word)| word.starts_with(start)),
            "{starts:?}"
        );
    }

    #[test]
    fn thousands_are_grouped_from_five_digits_on() {
        let shown: Vec<String> = [0.0, 999.0, 4000.0, 12_000.0]
            .into_iter()
            .map(group_thousands)
            .collect();
        assert_eq!(shown, ["0", "999", "4000", "12\u{2009}000"]);
    }

    #[test]
    fn a_logarithmic_axis_says_so() {
        assert_eq!(
            Axis::logarithmic([1.0]).titled("latency (ms)").title,
            "latency (ms), log scale"
        );
        assert_eq!(
            Axis::linear(1.0).titled("latency (ms)").title,
            "latency (ms)"
        );
    }

    #[test]
    fn only_values_that_multiply_get_a_logarithmic_axis() {
        let axis = |values: &[f64]| Axis::of_parameter(values.iter().copied(), Page::SCREEN);
        assert!(axis(&[1.0, 2.0, 4.0, 8.0, 16.0, 32.0]).is_logarithmic());
        assert_eq!(
            labels(&axis(&[0.0, 1.0, 10.0, 100.0]))[..3],
            ["0", "1", "2"]
        );
        for linear in [
            &[50.0, 100.0, 150.0, 300.0, 500.0, 800.0][..],
            &[1.0, 200.0, 400.0],
            &[1.0, 100.0],
            &[-1.0, 1.0, 99.0],
        ] {
            assert!(!axis(linear).is_logarithmic(), "{linear:?}");
        }
    }

    #[test]
    fn negative_and_tiny_values_are_covered_and_have_distinct_ticks() {
        assert_eq!(
            labels(&Axis::spanning([-4.0, 4.0])),
            ["−4", "−2", "0", "2", "4"]
        );
        assert_eq!(
            labels(&Axis::spanning([1e-7, 4e-7])),
            ["0", "1e-7", "2e-7", "3e-7", "4e-7"]
        );
        assert!(Axis::spanning([-30.0, -10.0]).contains(-30.0));
    }
}
