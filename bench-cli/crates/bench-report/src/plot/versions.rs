//! What each edit gave: a row for each version, with bars for its messages and latencies beside their limits.
//!
//! A version's name stands above its bars, so that a commit's subject fits into a figure that a phone can show.

use bench_analysis::compare::versions::{NamedVersion, VersionAnswer};
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::Limits;
use bench_data::spec::names::distinct;
use plotters::style::text_anchor::{HPos, Pos, VPos};

use super::canvas::{Canvas, Font, bold, regular, shortened, text_width};
use super::layout::{self, Layout, MARGIN};
use super::page::Page;
use super::rename::{self, Rename};
use super::style::{self, BLUE, Colour, GRID, INK, MUTED, PALE, VERMILION};
use crate::Picture;
use crate::sentences::version::outcome;

/// The name of the figure in a report.
pub(crate) const NAME: &str = "versions";
const TITLE: &str = "What each edit gave";
const METRICS: [Metric; 3] = [Metric::MsgsPerOp, Metric::P50, Metric::Max];

// Lengths are in pixels.
const WIDTH: i32 = 600;
const NARROW_WIDTH: i32 = 372;
/// The height of a caption's second line.
const LINE_HEIGHT: i32 = 22;
const HEADER_HEIGHT: i32 = 46;
const ROW_HEIGHT: i32 = 47;
/// From the top of a row to the middle of its name, and to that of its bars.
const NAME_OFFSET: i32 = 14;
const BAR_OFFSET: i32 = 34;
const BAR_HEIGHT: f64 = 11.0;
const GAP: i32 = 16;
const FONT_SIZE: i32 = 18;
const SMALL_FONT_SIZE: i32 = 16;

/// A bar ends at this multiple of the highest limit, so that one flood does not flatten all others.
const MAX_LIMIT_FACTOR: f64 = 1.6;
/// Limits that exceed all runs by this factor lie behind a break of the scale, or they would flatten all bars.
const FAR_LIMIT_FACTOR: f64 = 2.5;
/// The shares of a panel's length at which that break begins and ends.
const BREAK: [f64; 2] = [0.74, 0.86];

#[derive(Clone, Copy)]
enum Shape {
    /// A version's outcome is beside its name.
    Wide,
    /// For phones. A version's outcome is below its name.
    Narrow,
}

impl Shape {
    fn width(self) -> i32 {
        match self {
            Shape::Wide => WIDTH,
            Shape::Narrow => NARROW_WIDTH,
        }
    }

    fn extra_row_height(self) -> i32 {
        match self {
            Shape::Wide => 0,
            Shape::Narrow => LINE_HEIGHT,
        }
    }
}

/// Draws `versions`, oldest first, as SVG. `limits` replace those of the latest. `renames` apply to the folders' names.
pub fn draw(
    versions: &[NamedVersion],
    limits: &[Limits],
    renames: &[Rename],
    page: Page,
) -> String {
    let answers = VersionAnswer::all(versions, limits);
    draw_shape(&answers, renames, page, Shape::Wide)
}

fn draw_shape(
    answers: &[VersionAnswer<'_>],
    renames: &[Rename],
    page: Page,
    shape: Shape,
) -> String {
    let width = layout::width(page, shape.width());
    let row_height = ROW_HEIGHT + shape.extra_row_height();
    let bar_offset = BAR_OFFSET + shape.extra_row_height();
    let panels = Panel::all(answers, width, page);
    let reference = answers.iter().rev().find_map(first_run);
    let has_limit_lines = panels.iter().any(|panel| {
        answers
            .iter()
            .any(|answer| panel.bound(&answer.limits).is_some())
    });
    let layout = Layout {
        page,
        title: TITLE,
        subtitle: &[if has_limit_lines {
            "Median and range of each version's runs at its best timeout. Dotted lines are limits."
        } else {
            "Median and range of each version's runs at its best timeout."
        }],
        footer: layout::settings_of_runs(Vec::from_iter(reference)),
    };
    let height = HEADER_HEIGHT + row_height * answers.len() as i32;
    let shown: Vec<&RunRecord> = answers
        .iter()
        .flat_map(VersionAnswer::runs)
        .copied()
        .collect();
    layout.draw_runs(&shown, (width, height), |canvas, top| {
        panels
            .iter()
            .for_each(|panel| panel.draw_header(canvas, top, answers));
        for (index, answer) in answers.iter().enumerate() {
            let row_top = top + HEADER_HEIGHT + row_height * index as i32;
            let caption = Caption::new(answer, renames, reference, index + 1 == answers.len());
            caption.draw(canvas, row_top, width, shape);
            panels
                .iter()
                .for_each(|panel| panel.draw_bar(canvas, row_top + bar_offset, answer));
        }
    })
}

/// Draws the figure for the report of the latest version.
///
/// The picture has two `<svg>` elements. The stylesheet shows the one that suits the width of the screen.
pub fn picture(versions: &[NamedVersion], limits: &[Limits]) -> Picture {
    let answers = VersionAnswer::all(versions, limits);
    let wide = draw_shape(&answers, &[], Page::SCREEN, Shape::Wide);
    let narrow = draw_shape(&answers, &[], Page::SCREEN, Shape::Narrow);

    Picture {
        name: NAME.to_owned(),
        caption: TITLE.to_owned(),
        svg: with_class(&wide, "wide-layout") + &with_class(&narrow, "narrow-layout"),
    }
}

fn with_class(svg: &str, class: &str) -> String {
    svg.replacen("<svg ", &format!("<svg class=\"{class}\" "), 1)
}

fn first_run<'a>(answer: &VersionAnswer<'a>) -> Option<&'a RunRecord> {
    answer.runs().first().copied()
}

/// The line above a version's bars.
struct Caption {
    name: String,
    outcome: String,
    colour: Colour,
    is_latest: bool,
}

impl Caption {
    /// The footer describes the run `reference`, so the caption says where this version differs from it.
    fn new(
        answer: &VersionAnswer<'_>,
        renames: &[Rename],
        reference: Option<&RunRecord>,
        is_latest: bool,
    ) -> Caption {
        let NamedVersion { name, folder, .. } = answer.version;
        let renamed = rename::name(renames, folder);
        let mut outcome = outcome(answer);
        if let Some((own, reference)) = first_run(answer).zip(reference) {
            if own.run.engine != reference.run.engine {
                outcome += &format!(" · {}", own.run.engine);
            }
            if own.settings() != reference.settings() {
                outcome += " · other settings";
            }
        }
        Caption {
            name: if renamed == *folder {
                rename::name(renames, name)
            } else {
                renamed
            },
            outcome,
            colour: if answer.failure.is_some() {
                style::darker(VERMILION)
            } else {
                MUTED
            },
            is_latest,
        }
    }

    fn draw(&self, canvas: &mut Canvas, top: i32, width: i32, shape: Shape) {
        let left = f64::from(MARGIN);
        let right = f64::from(MARGIN + width);
        canvas.line(
            &[(left, f64::from(top)), (right, f64::from(top))],
            GRID,
            1.0,
        );

        let middle = top + NAME_OFFSET;
        match shape {
            Shape::Wide => self.write_on_one_line(canvas, middle, width),
            Shape::Narrow => self.write_on_two_lines(canvas, middle, width),
        }
    }

    fn name_font(&self) -> Font {
        if self.is_latest {
            bold(FONT_SIZE)
        } else {
            regular(FONT_SIZE)
        }
    }

    fn write_on_two_lines(&self, canvas: &mut Canvas, middle: i32, width: i32) {
        let name = shortened(&self.name, self.name_font(), f64::from(width));
        canvas.write((MARGIN, middle), &name, self.name_font(), INK);

        let font = regular(SMALL_FONT_SIZE);
        let outcome = shortened(&self.outcome, font, f64::from(width));
        canvas.write((MARGIN, middle + LINE_HEIGHT), &outcome, font, self.colour);
    }

    fn write_on_one_line(&self, canvas: &mut Canvas, middle: i32, width: i32) {
        let right = f64::from(MARGIN + width);
        let outcome = shortened(
            &self.outcome,
            regular(SMALL_FONT_SIZE),
            0.65 * f64::from(width),
        );
        write_right_aligned(
            canvas,
            (right, middle),
            &outcome,
            SMALL_FONT_SIZE,
            self.colour,
        );
        let font = self.name_font();
        let room = f64::from(width - 2 * GAP) - text_width(&outcome, regular(SMALL_FONT_SIZE));
        canvas.write(
            (MARGIN, middle),
            &shortened(&self.name, font, room),
            font,
            INK,
        );
    }
}

/// The column of one metric: a number for each version, and its bar.
struct Panel {
    metric: Metric,
    left: i32,
    width: i32,
    /// The pixels before the bars.
    number_width: f64,
    /// The value at which the scale ends.
    end: f64,
    /// The value after which the scale has a break.
    broken_at: Option<f64>,
    has_limits: bool,
}

impl Panel {
    fn all(answers: &[VersionAnswer<'_>], total_width: i32, page: Page) -> Vec<Panel> {
        let count = METRICS.len() as i32;
        let width = (total_width - GAP * (count - 1)) / count;
        let panel = |(index, metric)| {
            Panel::new(metric, MARGIN + index * (width + GAP), width, answers, page)
        };
        (0..).zip(METRICS).map(panel).collect()
    }

    fn new(
        metric: Metric,
        left: i32,
        width: i32,
        answers: &[VersionAnswer<'_>],
        page: Page,
    ) -> Panel {
        let spreads = || {
            answers
                .iter()
                .filter_map(|answer| metric.spread(answer.runs().iter().copied()))
        };
        let highest = spreads()
            .map(|spread| spread.max)
            .fold(f64::MIN_POSITIVE, f64::max);
        let limits = || {
            answers
                .iter()
                .filter_map(|answer| answer.limits.bound(metric))
        };
        let limit = if page.has_limits {
            limits().reduce(f64::max)
        } else {
            None
        };
        let are_far = limit.is_some() && limits().all(|limit| limit > FAR_LIMIT_FACTOR * highest);
        let end = limit.map_or(highest, |limit| {
            highest.min(MAX_LIMIT_FACTOR * limit).max(limit)
        });
        let numbers =
            spreads().map(|spread| text_width(&number(metric, spread.median), regular(FONT_SIZE)));
        let number_width = numbers.fold(0.0, f64::max) + 6.0;
        Panel {
            metric,
            left,
            width,
            number_width,
            end,
            broken_at: are_far.then_some(highest),
            has_limits: page.has_limits,
        }
    }

    fn draw_header(&self, canvas: &mut Canvas, top: i32, answers: &[VersionAnswer<'_>]) {
        let (label, unit) = (self.metric.label(), self.metric.unit());
        let title = if unit.is_empty() {
            (*label).to_owned()
        } else {
            format!("{label} ({unit})")
        };
        let room = f64::from(self.width);
        canvas.write(
            (self.left, top + 14),
            &shortened(&title, bold(FONT_SIZE), room),
            bold(FONT_SIZE),
            INK,
        );
        let limits = distinct(
            answers
                .iter()
                .filter_map(|answer| self.describe_limit(&answer.limits)),
        );
        let font = regular(SMALL_FONT_SIZE);
        canvas.write(
            (self.left, top + 33),
            &shortened(&limits.join(", "), font, room),
            font,
            MUTED,
        );
    }

    /// Returns the limit to draw for this metric.
    fn bound(&self, limits: &Limits) -> Option<f64> {
        if self.has_limits {
            limits.bound(self.metric)
        } else {
            None
        }
    }

    fn describe_limit(&self, limits: &Limits) -> Option<String> {
        Some(format!(
            "{} < {}",
            limits.challenge.unwrap_or("limit"),
            self.bound(limits)?
        ))
    }

    /// Converts a value to pixels from the left of the figure.
    fn x(&self, value: f64) -> f64 {
        self.x_of_share(match self.broken_at {
            None => value / self.end,
            Some(highest) if value <= highest => BREAK[0] * value / highest,
            Some(_) => BREAK[1] + (1.0 - BREAK[1]) * value / self.end,
        })
    }

    fn x_of_share(&self, share: f64) -> f64 {
        let start = f64::from(self.left) + self.number_width;
        let length = (f64::from(self.width) - self.number_width - BAR_HEIGHT / 2.0).max(0.0);
        start + length * share.clamp(0.0, 1.0)
    }

    fn draw_bar(&self, canvas: &mut Canvas, middle: i32, answer: &VersionAnswer<'_>) {
        let Some(spread) = self.metric.spread(answer.runs().iter().copied()) else {
            return;
        };
        let limit = self.bound(&answer.limits);
        let colour = match limit {
            _ if answer.failure.is_some() => PALE,
            Some(limit) if spread.median >= limit => VERMILION,
            _ => BLUE,
        };
        let number = number(self.metric, spread.median);
        write_right_aligned(
            canvas,
            (self.x(0.0) - 6.0, middle),
            &number,
            FONT_SIZE,
            style::darker(colour),
        );

        let y = f64::from(middle);
        let half = BAR_HEIGHT / 2.0;
        let end = self.x(spread.median);
        canvas.shade([(self.x(0.0), y - half), (end, y + half)], colour, 0.7);
        if spread.median > self.end {
            // An arrowhead says that the bar goes on.
            canvas.fill(
                &[
                    (end, y - half - 3.0),
                    (end + half, y),
                    (end, y + half + 3.0),
                ],
                colour,
                1.0,
            );
        } else if spread.max > spread.min {
            let ends = [self.x(spread.min), self.x(spread.max)];
            canvas.line(&ends.map(|x| (x, y)), INK, 1.2);
            ends.into_iter()
                .for_each(|x| canvas.line(&[(x, y - 3.0), (x, y + 3.0)], INK, 1.2));
        }
        if self.broken_at.is_some() {
            let centre = self.x_of_share(f64::midpoint(BREAK[0], BREAK[1]));
            for x in [centre - 2.0, centre + 2.0] {
                canvas.line(&[(x - 2.0, y + half), (x + 2.0, y - half)], MUTED, 1.0);
            }
        }
        if let Some(x) = limit.map(|limit| self.x(limit)) {
            let dotted = style::Look {
                dash: Some((2, 2)),
                ..style::Look::solid(INK)
            };
            canvas.path(
                &[(x, y - BAR_HEIGHT + 2.0), (x, y + BAR_HEIGHT)],
                dotted,
                1.5,
            );
        }
    }
}

fn number(metric: Metric, value: f64) -> String {
    format!("{value:.*}", metric.decimals())
}

fn write_right_aligned(
    canvas: &mut Canvas,
    (right, middle): (f64, i32),
    text: &str,
    size: i32,
    colour: Colour,
) {
    canvas.text(
        (right, f64::from(middle)),
        Pos::new(HPos::Right, VPos::Center),
        text,
        regular(size),
        colour,
    );
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use bench_analysis::SweepRuns;
    use bench_data::examples::{failed, with_max, with_nodes};
    use bench_data::record::Status;

    use super::*;

    static OF_3E: LazyLock<[Limits; 1]> = LazyLock::new(|| [Limits::of_3e()]);

    fn version(name: &str, rows: &[RunRecord]) -> NamedVersion {
        NamedVersion {
            name: name.to_owned(),
            folder: format!("{name}.v"),
            runs: SweepRuns::from_rows(rows),
        }
    }

    fn with_maxima(name: &str, max_ms: u64) -> NamedVersion {
        version(
            name,
            &[1, 2, 3].map(|run| with_max(200, run, max_ms + u64::from(run))),
        )
    }

    fn size(svg: &str) -> [u32; 2] {
        [1, 3].map(|field| svg.split('"').nth(field).unwrap().parse().unwrap())
    }

    #[test]
    fn each_row_has_its_name_its_timeout_and_its_outcome_in_order() {
        let versions = [
            with_maxima("slow <b>", 9000),
            version("broken", &[failed(300, 1, Status::Crashed)]),
            version("stopped", &[]),
            with_maxima("fast", 500),
        ];
        let svg = draw(
            &versions,
            &*OF_3E,
            &["fast.v=Star".parse().unwrap()],
            Page::SCREEN,
        );
        let mut rest = svg.as_str();
        for text in [
            "3e &lt; 2000<",
            "200 ms · 3e: missed<",
            ">slow &lt;b&gt;<",
            ">9002<",
            "300 ms · failed: crashed<",
            ">broken<",
            ">no result: unfinished<",
            ">stopped<",
            "200 ms · 3e: passed<",
            ">Star<",
            ">502<",
        ] {
            rest = rest
                .split_once(text)
                .unwrap_or_else(|| panic!("{text} is missing or too early: {svg}"))
                .1;
        }
    }

    #[test]
    fn dotted_lines_are_explained_only_if_there_are_any() {
        let versions = ["a", "b"].map(|name| version(name, &[with_nodes(5, 200, 1)]));
        assert!(draw(&versions, &*OF_3E, &[], Page::SCREEN).contains("Dotted lines"));
        assert!(!draw(&versions, &[], &[], Page::SCREEN).contains("Dotted lines"));
    }

    /// The canvas asserts that no text covers another or leaves the page.
    #[test]
    fn slow_eight_versions_are_wider_than_high_and_twenty_long_names_fit() {
        let name =
            "Send each batch through the hub, and acknowledge it with the next one ".repeat(2);
        let versions = vec![with_maxima(&name, 123_456); 20];
        let [width, height] = size(&draw(&versions[..8], &*OF_3E, &[], Page::SCREEN));
        assert!(width > height, "{width} × {height}");
        for page in [Page::SCREEN, Page::paper(84.0, None, false).unwrap()] {
            assert_eq!(
                draw(&versions, &*OF_3E, &[], page)
                    .matches(">123458<")
                    .count(),
                20
            );
        }
    }

    #[test]
    fn both_layouts_of_the_report_have_every_title_and_number() {
        let versions = vec![with_maxima(&"A long subject ".repeat(9), 123_456); 3];
        let svg = picture(&versions, &*OF_3E).svg;

        assert_eq!(svg.matches(">median (ms)<").count(), 2, "{svg}");
        assert_eq!(svg.matches(">123458<").count(), 2 * versions.len());
    }

    #[test]
    fn neither_a_far_limit_nor_a_flood_flattens_the_bars() {
        let length = |maxima: [u64; 2]| {
            let versions = maxima.map(|max_ms| with_maxima("", max_ms));
            let panel = Panel::new(
                Metric::Max,
                0,
                200,
                &VersionAnswer::all(&versions, &*OF_3E),
                Page::SCREEN,
            );
            assert!(panel.x(2000.0) > panel.x(maxima[0] as f64) && panel.x(f64::MAX) <= 200.0);
            panel.x(maxima[0] as f64) - panel.x(0.0)
        };
        assert!(length([100, 200]) > 40.0 && length([1000, 900_000]) > 40.0);
    }
}
