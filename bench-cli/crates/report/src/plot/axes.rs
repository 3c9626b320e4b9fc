//! The axes of every plot: linear or logarithmic, with grid, labels and titles.
//!
//! plotters chooses even ticks. Its own charts draw on whole pixels only, which makes lines crooked, so the
//! drawing is done in [`super::canvas`].

use plotters::coord::ranged1d::Ranged as _;
use plotters::coord::types::RangedCoordf64;
use bench_sweep::stats::median::Spread;

use super::canvas::{Canvas, Position, regular, text_width};
use super::style::{GRID, INK, MUTED};

/// The title of an axis of stable latencies.
pub const STABLE_LATENCY: &str = "stable latency (ms)";
/// The title of an axis of messages.
pub const MESSAGES: &str = "messages between nodes per operation";

/// Pixels to the left of a chart for the labels and the title of its vertical axis.
pub const LEFT: i32 = 64;
/// Pixels below a chart for the labels and the title of its horizontal axis.
pub const BELOW: i32 = 60;
/// How far a label of the horizontal axis may reach beyond the chart's right edge, in pixels. A figure for a
/// paper has no more room there.
const PROTRUSION: i32 = 4;
/// Pixels between two labels of the horizontal axis. A label that has less room is left out.
const LABEL_GAP: f64 = 6.0;

/// How values map to distances on paper.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Scale {
    Linear,
    Logarithmic,
    /// Words at equal distances. Each has a label, which is shortened if there is too little room.
    Words,
}

/// A value of an axis that has a grid line and a label.
#[derive(Clone, Debug, PartialEq)]
struct Tick {
    value: f64,
    label: String,
}

/// One axis.
#[derive(Clone, Debug, PartialEq)]
pub struct Axis {
    scale: Scale,
    /// The first value of the axis.
    pub start: f64,
    /// The last value of the axis.
    pub end: f64,
    ticks: Vec<Tick>,
    /// Empty if the axis needs none.
    title: String,
}

impl Axis {
    /// From 0 to 5 % above `largest`, with up to about eight round ticks.
    pub fn linear(largest: f64) -> Axis {
        let end = if largest > 0.0 { largest * 1.05 } else { 1.0 };
        Axis::new(Scale::Linear, (0.0, end), even_ticks(0.0, end))
    }

    /// Around `values`, which are above 0. Ticks are at 1, 2 and 5 times the powers of ten; if the axis holds
    /// fewer than four of those, at even distances. Without a value the axis runs from 1 to 10.
    pub fn logarithmic(values: impl IntoIterator<Item = f64>) -> Axis {
        const ROOM: f64 = 1.25;
        const ENOUGH: usize = 4;
        /// So many powers of ten leave no room for others.
        const MANY: i32 = 5;
        let (least, most) = Spread::of(values).map_or((1.0, 10.0), |values| (values.min, values.max));
        let (start, end) = (least / ROOM, most * ROOM);
        let (first, last) = (start.log10().floor() as i32, end.log10().ceil() as i32);
        let digits: &[f64] = if last - first > MANY { &[1.0] } else { &[1.0, 2.0, 5.0] };
        let powers = (first..=last).map(|power| 10_f64.powi(power));
        let ticks = powers.flat_map(|power| digits.iter().map(move |digit| digit * power));
        let ticks: Vec<f64> = ticks.filter(|tick| (start..=end).contains(tick)).collect();
        let ticks = if ticks.len() < ENOUGH { even_ticks(start, end) } else { ticks };
        Axis::new(Scale::Logarithmic, (start, end), ticks)
    }

    /// An axis of words at equal distances, the first one at 0.
    pub fn words(words: impl IntoIterator<Item = String>) -> Axis {
        let tick = |(place, label)| Tick { value: f64::from(place), label };
        let ticks: Vec<Tick> = (0..).zip(words).map(tick).collect();
        let end = ticks.len() as f64 - 0.5;
        Axis { scale: Scale::Words, start: -0.5, end, ticks, title: String::new() }
    }

    fn new(scale: Scale, (start, end): (f64, f64), ticks: Vec<f64>) -> Axis {
        let ticks = ticks.into_iter().map(|value| Tick { value, label: number(value) }).collect();
        Axis { scale, start, end, ticks, title: String::new() }
    }

    /// The same axis with a title.
    pub fn titled(self, title: impl Into<String>) -> Axis {
        Axis { title: title.into(), ..self }
    }

    /// Values from the start to the end at equal distances on paper.
    pub fn steps(&self, count: u32) -> impl Iterator<Item = f64> {
        let (from, to) = (self.position(self.start), self.position(self.end));
        (0..=count).map(move |step| {
            let position = from + (to - from) * f64::from(step) / f64::from(count);
            match self.scale {
                Scale::Linear | Scale::Words => position,
                Scale::Logarithmic => 10_f64.powf(position),
            }
        })
    }

    fn contains(&self, value: f64) -> bool {
        (self.start..=self.end).contains(&value)
    }

    fn position(&self, value: f64) -> f64 {
        match self.scale {
            Scale::Linear | Scale::Words => value,
            Scale::Logarithmic => value.log10(),
        }
    }

    /// Where a value is between the start (0) and the end (1).
    fn share(&self, value: f64) -> f64 {
        let [start, at, end] = [self.start, value, self.end].map(|value| self.position(value));
        (at - start) / (end - start)
    }
}

/// Up to eight multiples of a round step.
fn even_ticks(start: f64, end: f64) -> Vec<f64> {
    RangedCoordf64::from(start..end).key_points(8)
}

/// A number as people write it.
fn number(value: f64) -> String {
    // Sums and products of steps are off in the last places.
    let value = (value * 1e6).round() / 1e6;
    if value.fract() == 0.0 { thousands(value) } else { format!("{value}") }
}

/// A whole number with narrow spaces between thousands, from five digits on.
fn thousands(value: f64) -> String {
    let digits = format!("{value:.0}");
    let mut grouped = String::new();
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place) % 3 == 0 && digits.len() > 4 {
            grouped.push('\u{2009}');
        }
        grouped.push(digit);
    }
    grouped
}

/// A chart's place in the plot, in pixels, and its two axes.
#[derive(Clone, Debug, PartialEq)]
pub struct Axes {
    /// The left edge of the chart; labels are further left.
    pub left: i32,
    /// The upper edge.
    pub top: i32,
    /// The width.
    pub width: i32,
    /// The height; labels are below.
    pub height: i32,
    /// The horizontal axis.
    pub x: Axis,
    /// The vertical axis.
    pub y: Axis,
}

impl Axes {
    /// Where a point is; one beyond the axes is moved to the chart's edge.
    pub fn at(&self, x: f64, y: f64) -> Position {
        let place = |start: i32, length: i32, share: f64| {
            f64::from(start) + f64::from(length) * share.clamp(0.0, 1.0)
        };
        (place(self.left, self.width, self.x.share(x)), place(self.top, self.height, 1.0 - self.y.share(y)))
    }

    /// Whether a point is on the chart.
    pub fn contains(&self, x: f64, y: f64) -> bool {
        self.x.contains(x) && self.y.contains(y)
    }

    /// Draws the grid, the axes, their labels and their titles.
    pub fn draw(&self, canvas: &mut Canvas) {
        let (x, y) = (&self.x, &self.y);
        let mut occupied = f64::MIN;
        for Tick { value, label } in &x.ticks {
            let (at, bottom) = self.at(*value, y.start);
            canvas.line(&[(at, bottom), self.at(*value, y.end)], GRID, 1.0);
            let label = match x.scale {
                Scale::Words => &shortened(label, f64::from(self.width / x.ticks.len() as i32) - LABEL_GAP),
                Scale::Linear | Scale::Logarithmic => label,
            };
            let half = text_width(label, regular(14)) / 2.0;
            let middle = at.min(f64::from(self.left + self.width + PROTRUSION) - half);
            if middle - half > occupied {
                let place = format_args!(
                    "x=\"{middle:.1}\" y=\"{}\" dy=\"0.76em\" text-anchor=\"middle\"",
                    bottom + 8.0
                );
                canvas.text(label, regular(14), INK, place);
                occupied = middle + half + LABEL_GAP;
            }
        }
        for Tick { value, label } in &y.ticks {
            let (left, at) = self.at(x.start, *value);
            canvas.line(&[(left, at), self.at(x.end, *value)], GRID, 1.0);
            let place = format_args!("x=\"{}\" y=\"{at:.1}\" dy=\"0.5ex\" text-anchor=\"end\"", left - 8.0);
            canvas.text(label, regular(14), INK, place);
        }
        canvas.line(
            &[self.at(x.start, y.end), self.at(x.start, y.start), self.at(x.end, y.start)],
            MUTED,
            1.0,
        );
        let (middle, below) = (self.left + self.width / 2, self.top + self.height + 32);
        let place = format_args!("x=\"{middle}\" y=\"{below}\" dy=\"0.76em\" text-anchor=\"middle\"");
        canvas.text(&x.title, regular(15), INK, place);
        let (left, middle) = (self.left - 46, self.top + self.height / 2);
        let place = format_args!(
            "transform=\"translate({left} {middle}) rotate(270)\" dy=\"-0.5ex\" text-anchor=\"middle\""
        );
        canvas.text(&y.title, regular(15), INK, place);
    }
}

/// A label with at most this width (pixels); an ellipsis stands for what is left out, but for the first
/// character.
fn shortened(label: &str, width: f64) -> String {
    let mut shown = label.to_owned();
    let mut kept: Vec<char> = label.chars().collect();
    while text_width(&shown, regular(14)) > width && kept.len() > 1 {
        kept.pop();
        shown = kept.iter().collect::<String>() + "…";
    }
    shown
}

#[cfg(test)]
mod tests {
    use crate::plot::page::Page;
    use super::*;

    fn labels(axis: &Axis) -> Vec<&str> {
        axis.ticks.iter().map(|tick| tick.label.as_str()).collect()
    }

    #[test]
    fn ticks_are_round() {
        assert_eq!(labels(&Axis::linear(800.0)), ["0", "200", "400", "600", "800"]);
        assert_eq!(labels(&Axis::logarithmic([0.3, 24.0, 7.0])), ["0.5", "1", "2", "5", "10", "20"]);
        assert_eq!(labels(&Axis::logarithmic([300.0, 700.0])), ["300", "400", "500", "600", "700", "800"]);
        assert_eq!(labels(&Axis::logarithmic([0.6, 0.9])), ["0.5", "0.6", "0.7", "0.8", "0.9", "1", "1.1"]);
    }

    #[test]
    fn an_axis_of_many_powers_of_ten_has_no_other_ticks() {
        let axis = Axis::logarithmic([0.4, 20_000.0]);
        assert_eq!(labels(&axis), ["1", "10", "100", "1000", "10\u{2009}000"]);
    }

    #[test]
    fn an_axis_without_values_is_drawn_all_the_same() {
        let axis = Axis::logarithmic([]);
        assert!(axis.start < axis.end && !axis.ticks.is_empty(), "{axis:?}");
    }

    #[test]
    fn points_lie_where_the_axes_say() {
        let (x, y) = (Axis::linear(100.0), Axis::logarithmic([1.25, 80.0]));
        let axes = Axes { left: 10, top: 20, width: 105, height: 200, x, y };
        assert_eq!(axes.at(0.0, 1.0), (10.0, 220.0));
        assert_eq!(axes.at(105.0, 100.0), (115.0, 20.0));
        assert_eq!(axes.at(0.0, 10.0), (10.0, 120.0));
        assert!(axes.contains(100.0, 10.0) && !axes.contains(106.0, 10.0));
        assert_eq!(axes.x.steps(2).collect::<Vec<_>>(), [0.0, 52.5, 105.0]);
    }

    #[test]
    fn labels_of_a_narrow_chart_neither_touch_nor_leave_it() {
        let labels = |width| {
            let (x, y) = (Axis::logarithmic([80.0, 10_000.0]), Axis::linear(1.0));
            let axes = Axes { left: LEFT, top: 0, width, height: 100, x, y };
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
            let axes = Axes { left: LEFT, top: 0, width, height: 100, x, y };
            let size = (LEFT + width + 28, 160);
            Canvas::draw(Page::SCREEN, size, |canvas| axes.draw(canvas))
        };
        let wide = shown(300);
        assert!(words.iter().all(|word| wide.contains(&format!(">{word}<"))), "{wide}");
        let narrow = shown(120);
        let starts: Vec<&str> =
            narrow.split('…').filter_map(|text| Some(text.rsplit_once('>')?.1)).take(3).collect();
        assert_eq!(starts.len(), 3, "{narrow}");
        assert!(starts.iter().zip(words).all(|(start, word)| word.starts_with(start)), "{starts:?}");
    }

    #[test]
    fn thousands_are_grouped_from_five_digits_on() {
        let shown: Vec<String> = [0.0, 999.0, 4000.0, 12_000.0].into_iter().map(thousands).collect();
        assert_eq!(shown, ["0", "999", "4000", "12\u{2009}000"]);
    }
}
