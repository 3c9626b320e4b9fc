//! The title, subtitle and footer around a plot's charts.

use std::collections::BTreeSet;

use bench_analysis::{Series, names};
use bench_data::record::RunRecord;
use bench_data::spec::names::first_names;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::output::wrap;
use bench_harness::plural::{count, were};

use super::canvas::{Canvas, Font, bold, regular, text_width};
use super::fitted::Caption;
use super::page::Page;
use super::style::{INK, MUTED};

/// Pixels between the plot's edges and its contents, and between charts side by side.
pub(crate) const MARGIN: i32 = 28;
/// The width of a plot with one column of charts, in pixels. Its text can still be read on a phone.
pub(super) const COLUMN: i32 = 560;
/// The width in pixels at which a typical footer fits on one line.
pub(crate) const FOOTER_WIDTH: i32 = 800;
/// Pixels for the title of one of several charts.
pub(crate) const CHART_TITLE: i32 = 30;
/// Pixels between the contents and the middle of the footer's first line.
const FOOTER_GAP: i32 = 24;
/// Pixels for each line of the footer.
const FOOTER_LINE: i32 = 20;
/// Pixels for the title.
const TITLE: i32 = 56;
/// Pixels for each further line of a long title.
const TITLE_LINE: i32 = 20;
/// Pixels for each line of the subtitle.
const SUBTITLE: i32 = 20;
/// Stands between the items of a footer.
pub(super) const SEPARATOR: &str = "  ·  ";

/// The text around a plot's charts.
#[derive(Clone, Debug)]
pub(crate) struct Layout<'a> {
    /// The output size, and whether to show the text at all.
    pub(crate) page: Page,
    pub(crate) title: &'a str,
    /// Lines that explain how to read the plot. Long lines are wrapped and empty ones skipped.
    pub(crate) subtitle: &'a [&'a str],
    /// The settings that all runs share.
    pub(crate) footer: String,
}

impl Layout<'_> {
    /// Like [`Layout::draw`], for a figure that shows `runs`. If any were late, the subtitle says how many.
    pub(super) fn draw_runs(
        &self,
        runs: &[&RunRecord],
        size: (i32, i32),
        contents: impl FnOnce(&mut Canvas, i32),
    ) -> String {
        let notice = lateness_notice(runs);
        let mut subtitle = self.subtitle.to_vec();
        subtitle.extend(notice.as_deref());

        let layout = Layout {
            subtitle: &subtitle,
            ..self.clone()
        };
        layout.draw(size, contents)
    }

    /// Draws the title, subtitle and footer around an area of `width` × `height` pixels, and returns the SVG.
    /// `contents` fills that area. Its left edge is at [`MARGIN`], and its top edge is passed as an argument,
    /// because it depends on how the subtitle wraps.
    pub(crate) fn draw(&self, size: (i32, i32), contents: impl FnOnce(&mut Canvas, i32)) -> String {
        self.draw_with_footer_gap(FOOTER_GAP, size, contents)
    }

    /// Like [`Layout::draw`], with `footer_gap` pixels between the contents and the middle of the footer's first line.
    pub(super) fn draw_with_footer_gap(
        &self,
        footer_gap: i32,
        (width, height): (i32, i32),
        contents: impl FnOnce(&mut Canvas, i32),
    ) -> String {
        let total_width = width + 2 * MARGIN;
        let mut canvas = Canvas::new(self.page, total_width);
        let top = if self.page.is_titled {
            self.draw_heading(&mut canvas, width)
        } else {
            MARGIN / 4
        };

        contents(&mut canvas, top);
        let mut bottom = draw_displaced_labels(&mut canvas, top + height, width);

        if self.page.is_titled {
            bottom += footer_gap;
            for words in wrap_footer(&self.footer, regular(12), width) {
                canvas.write((MARGIN, bottom), &words, regular(12), MUTED);
                bottom += FOOTER_LINE;
            }
        }
        canvas.finish(self.page, (total_width, bottom))
    }

    /// Draws the title and the subtitle, and returns their lower edge.
    fn draw_heading(&self, canvas: &mut Canvas, width: i32) -> i32 {
        let title = self.page.title.unwrap_or(self.title);
        let font = title_font(title, width);
        let title = wrap_lines(&[title], font, width);
        for (line, words) in (0..).zip(&title) {
            canvas.write((MARGIN, 34 + line * TITLE_LINE), words, font, INK);
        }

        let mut bottom = TITLE + TITLE_LINE * title.len().saturating_sub(1) as i32;
        for words in wrap_lines(self.subtitle, regular(15), width) {
            canvas.write((MARGIN, bottom + 4), &words, regular(15), MUTED);
            bottom += SUBTITLE;
        }
        bottom
    }
}

/// Writes the labels that had no room in their charts as a legend from `top` on, and returns its lower edge.
fn draw_displaced_labels(canvas: &mut Canvas, top: i32, width: i32) -> i32 {
    let mut legend = Caption::new(width);
    for entry in canvas.displaced_labels() {
        legend.add_note(entry.symbol, &entry.text);
    }
    legend.draw(canvas, (MARGIN, top));
    top + legend.height()
}

pub(super) fn lateness_notice(runs: &[&RunRecord]) -> Option<String> {
    let late = runs
        .iter()
        .filter(|run| run.is_late() && run.is_result())
        .count();
    if late == 0 {
        return None;
    }

    Some(format!(
        "{late} of {} {} late on a busy machine, which distorts the results.",
        count(runs.len(), "run"),
        were(late)
    ))
}

pub(super) fn runs_of<'a>(series: &[Series<'a>]) -> Vec<&'a RunRecord> {
    series
        .iter()
        .flat_map(|series| series.records.iter().copied())
        .collect()
}

/// Returns the largest font in which `title` fits into `width` pixels, or else the smallest.
fn title_font(title: &str, width: i32) -> Font {
    let fitting = [24, 20]
        .map(bold)
        .into_iter()
        .find(|font| text_width(title, *font) <= f64::from(width));
    fitting.unwrap_or(bold(16))
}

/// Wraps lines at spaces to `width` pixels. A single word may be wider.
pub(super) fn wrap_lines(texts: &[&str], font: Font, width: i32) -> Vec<String> {
    // Stands for the spaces around ±, since a figure must stay with its margin.
    const TIE: &str = "\u{2060}±\u{2060}";
    let untied = |line: &str| line.replace(TIE, " ± ");
    let fits = |_, line: &str| text_width(&untied(line), font) <= f64::from(width);
    texts
        .iter()
        .filter(|text| !text.is_empty())
        .flat_map(|text| wrap::lines(&text.replace(" ± ", TIE), fits))
        .map(|line| untied(&line))
        .collect()
}

pub(crate) fn capitalized(text: &str) -> String {
    let mut chars = text.chars();
    let first = chars.next().into_iter().flat_map(char::to_uppercase);
    first.chain(chars).collect()
}

/// Wraps a footer between its items. Only an item that is wider than `width` is broken.
fn wrap_footer(footer: &str, font: Font, width: i32) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for item in footer.split(SEPARATOR) {
        if let Some(line) = lines.last_mut() {
            let longer = format!("{line}{SEPARATOR}{item}");
            if text_width(&longer, font) <= f64::from(width) {
                *line = longer;
                continue;
            }
        }
        lines.extend(wrap_lines(&[item], font, width));
    }
    lines
}

/// Returns the width of the contents in pixels: `screen` on a screen, the column's width on paper.
pub(crate) fn width(page: Page, screen: i32) -> i32 {
    page.width().map_or(screen, |width| width - 2 * MARGIN)
}

/// Like [`width`], for a figure that is laid out for the shape of the page, if that has a width and a height in pixels.
pub(super) fn adaptive_width(page: Page, screen: i32) -> i32 {
    width(
        page,
        page.layout_width.map_or(screen, |width| width - 2 * MARGIN),
    )
}

/// Returns a chart's height in pixels: `screen` on a screen, 3/4 of `width` on paper, or what fills the page's height.
pub(crate) fn height(page: Page, width: i32, screen: i32) -> i32 {
    match (page.chart_height, page.width()) {
        (Some(height), _) => height,
        (None, None) => screen,
        (None, Some(_)) => width * 3 / 4,
    }
}

/// Writes a title above the chart whose top left corner is at `(left, top)`.
pub(crate) fn chart_title(canvas: &mut Canvas, (left, top): (i32, i32), title: &str) {
    canvas.write((left, top - 14), title, bold(16), INK);
}

/// Formats the settings and engines of the runs as a footer.
pub(crate) fn settings<'a>(series: impl IntoIterator<Item = &'a Series<'a>>) -> String {
    let (measured, typed): (Vec<&Series<'_>>, Vec<_>) = series
        .into_iter()
        .partition(|series| series.records.iter().any(|record| record.run.has_engine()));
    if measured.is_empty() || typed.is_empty() {
        return settings_of_series(&[measured, typed].concat());
    }
    format!(
        "Measured: {}. From a table: {}.",
        settings_of_series(&measured),
        names_of(&typed)
    )
}

fn settings_of_series(series: &[&Series<'_>]) -> String {
    settings_of_runs(
        series
            .iter()
            .flat_map(|series| series.records.iter().copied())
            .collect(),
    )
}

fn names_of(series: &[&Series<'_>]) -> String {
    let names: Vec<String> = series.iter().map(|series| series.name.clone()).collect();
    first_names(&names, 3)
}

pub(super) fn settings_of_runs(records: Vec<&RunRecord>) -> String {
    let engines: BTreeSet<String> = records.iter().map(|record| engine(record)).collect();
    let engines = engines
        .into_iter()
        .filter(|engine| !engine.is_empty())
        .collect::<Vec<_>>()
        .join(" / ");
    let is_forecast = records.iter().any(|record| record.run.has_batcher());
    let mut all = names::main_settings(records);
    all.extend(is_forecast.then(|| "with a batcher: a forecast".to_owned()));
    all.extend((!engines.is_empty()).then_some(engines));
    all.join(SEPARATOR)
}

/// Says what has made a run, as in `simulated by bench-cli 0.2.0`. Empty for a row of a typed table.
fn engine(record: &RunRecord) -> String {
    let how = match record.run.engine {
        _ if !record.run.has_engine() => return String::new(),
        EngineKind::Maelstrom => "measured by Maelstrom",
        _ if record.is_simulated() => "simulated by bench-cli",
        _ => "measured in real time by bench-cli",
    };
    let version = record.measured.version_of_engine().split('+').next();
    format!("{how} {}", version.unwrap_or_default())
        .trim_end()
        .to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_footer_breaks_between_its_items() {
        let footer = "25 nodes  ·  20 s  ·  least squares, with 95 % margins";
        let width = text_width(footer, regular(12)).ceil() as i32;

        assert_eq!(wrap_footer(footer, regular(12), width), [footer]);
        assert_eq!(
            wrap_footer(footer, regular(12), width - 10),
            ["25 nodes  ·  20 s", "least squares, with 95 % margins"]
        );
        assert!(wrap_footer("", regular(12), width).is_empty());
    }

    #[test]
    fn long_lines_break_at_spaces() {
        let texts = [
            "one two three four five six seven",
            "short",
            "much-too-long-to-be-broken",
        ];
        let lines = wrap_lines(&texts, regular(15), 120);
        assert!(lines.len() > texts.len());
        assert_eq!(lines.join(" "), texts.join(" "));
        for line in lines.iter().filter(|line| line.contains(' ')) {
            assert!(text_width(line, regular(15)) <= 120.0, "{line}");
        }
    }
}
