//! The output size of a plot: a screen, or a column of a paper.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

use bench_analysis::conclusions::Curve;
use bench_data::record::Metric;

use super::clipping::ViewRange;
use super::metrics::{MetricSelection, with_steady_state};
use super::style::LINE;

/// The font size of most text, in pixels.
const TEXT: f64 = 14.0 / LINE;
/// The smallest font size, in pixels.
const SMALLEST_TEXT: f64 = 11.0 / LINE;
/// Pixels cropped from the left and right of a figure for a paper, which has margins of its own.
const CROP: i32 = 24;
/// The smallest legible font size on paper, in points.
const MIN_FONT_SIZE: f64 = 6.0;
/// The default size of most text in points.
const DEFAULT_FONT_SIZE: f64 = 8.0;
const POINTS_PER_MM: f64 = 72.0 / 25.4;
/// The widths that a figure for a screen may be given.
const PIXEL_WIDTHS: RangeInclusive<i32> = 320..=8000;
const MAX_PIXEL_HEIGHT: i32 = 8000;
/// A narrower figure is laid out as a column, because scaling it down would make its text illegible.
const MIN_SCALED_PIXELS: i32 = 720;

/// The output size of a plot. Layout is always in pixels; on paper, the font size determines a pixel's
/// physical size.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Page {
    paper: Option<Paper>,
    /// Whether to draw the title, subtitle and footer.
    pub(crate) is_titled: bool,
    /// Whether to draw the published results of other people's nodes.
    pub(super) has_others: bool,
    /// Whether the user wants the parameter on a logarithmic axis.
    pub(super) has_log_x: bool,
    /// Whether the 95th and 99th percentiles are drawn beside the median and the maximum.
    pub(super) has_all_quantiles: bool,
    /// Whether to draw limits, and the stars of the configurations that meet them.
    pub(super) has_limits: bool,
    /// Whether the figure would not fit its height with the usual legend and footer.
    pub(super) is_cramped: bool,
    /// The user's title, which replaces that of the plot.
    pub(super) title: Option<&'static str>,
    /// The exact width of a figure for a screen.
    pixel_width: Option<i32>,
    /// The exact height of the figure.
    pub(super) height: Option<Height>,
    /// The height of each chart that gives the figure its `height`.
    pub(super) chart_height: Option<i32>,
    /// The width of the layout, if the figure may choose one that suits the shape of the page.
    pub(super) layout_width: Option<i32>,
    /// Whether the user wants the metrics on logarithmic axes.
    pub(super) has_log_y: bool,
    pub(super) metrics: MetricSelection,
    /// The part of the horizontal axis that the user wants to see.
    pub(super) x_range: ViewRange,
    pub(super) y_range: ViewRange,
}

/// A column's width, and the physical size of a pixel in it.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Paper {
    width_mm: f64,
    points_per_pixel: f64,
}

impl Page {
    /// A screen, with title, subtitle and footer.
    pub(crate) const SCREEN: Page = Page::screen(true);

    /// Creates a page for a screen, where each plot chooses its own width.
    pub const fn screen(is_titled: bool) -> Page {
        Page {
            paper: None,
            is_titled,
            has_others: true,
            has_log_x: false,
            has_all_quantiles: false,
            has_limits: true,
            is_cramped: false,
            title: None,
            pixel_width: None,
            height: None,
            chart_height: None,
            layout_width: None,
            has_log_y: false,
            metrics: MetricSelection::USUAL,
            x_range: ViewRange::ALL,
            y_range: ViewRange::ALL,
        }
    }

    /// Leaves out the published results of other people's nodes.
    pub const fn without_others(self) -> Page {
        Page {
            has_others: false,
            ..self
        }
    }

    /// Chooses whether the parameter, usually the batch timeout, always gets a logarithmic axis.
    pub const fn with_log_x(self, has_log_x: bool) -> Page {
        Page { has_log_x, ..self }
    }

    /// Chooses whether latencies and messages always get logarithmic axes.
    pub const fn with_log_y(self, has_log_y: bool) -> Page {
        Page { has_log_y, ..self }
    }

    pub const fn with_metrics(self, metrics: MetricSelection) -> Page {
        Page { metrics, ..self }
    }

    /// Clips the charts to these ranges.
    pub const fn with_ranges(self, x_range: ViewRange, y_range: ViewRange) -> Page {
        Page {
            x_range,
            y_range,
            ..self
        }
    }

    /// Returns the latencies of `curve` that a figure with fitted lines shows, in ascending order.
    pub(super) fn latencies(self, curve: &Curve<'_>) -> Vec<Metric> {
        if self.has_all_quantiles {
            with_steady_state(curve, &Metric::ALL)
        } else {
            self.metrics.latencies(curve)
        }
    }

    /// Gives every figure this height, unless it is `None`.
    ///
    /// # Errors
    /// If only one of the height and the width is a length on paper.
    pub fn with_height(self, height: Option<Height>) -> Result<Page, &'static str> {
        match (height, self.paper) {
            (Some(Height::Pixels(_)), Some(_)) => {
                Err("with a width on paper, --height needs a length on paper too, such as 60mm")
            }
            (Some(Height::Millimetres(_)), None) => {
                Err("a height on paper needs a width on paper; add one such as --width 84mm")
            }
            _ => Ok(Page { height, ..self }),
        }
    }

    pub(super) const fn with_chart_height(self, pixels: i32) -> Page {
        Page {
            chart_height: Some(pixels),
            ..self
        }
    }

    pub(super) const fn cramped(self) -> Page {
        Page {
            is_cramped: true,
            ..self
        }
    }

    /// Returns a page on which a figure takes the height that it needs with such charts.
    pub(super) const fn for_measuring(self, chart_height: i32) -> Page {
        Page {
            height: None,
            ..self.with_chart_height(chart_height)
        }
    }

    /// Returns the width and the height in pixels, if the user has given both and the layout is scaled to them.
    pub(super) fn scaled_size(self) -> Option<(i32, i32)> {
        match (self.pixel_width, self.height) {
            (Some(width @ MIN_SCALED_PIXELS..), Some(Height::Pixels(height))) => {
                Some((width, height))
            }
            _ => None,
        }
    }

    pub(super) const fn with_layout_width(self, pixels: i32) -> Page {
        Page {
            layout_width: Some(pixels),
            ..self
        }
    }

    /// Returns the units of the page's size that one pixel of a layout of this `width` takes.
    fn scale(self, width: i32) -> f64 {
        match (self.paper, self.pixel_width) {
            (Some(paper), _) => paper.points_per_pixel / POINTS_PER_MM,
            (None, Some(pixels)) => f64::from(pixels) / f64::from(width),
            (None, None) => 1.0,
        }
    }

    /// Converts `height` to the pixels of a layout of this `width`.
    pub(super) fn layout_height(self, height: Height, width: i32) -> i32 {
        let size = match height {
            Height::Pixels(pixels) => f64::from(pixels),
            Height::Millimetres(millimetres) => millimetres,
        };
        (size / self.scale(width) + 1e-6).floor() as i32
    }

    /// The inverse of [`Page::layout_height`], rounded up.
    pub(super) fn height_of_layout(self, height: i32, width: i32) -> Height {
        let size = (f64::from(height) * self.scale(width) - 1e-6).ceil();
        match self.paper {
            Some(_) => Height::Millimetres(size),
            None => Height::Pixels(size as i32),
        }
    }

    /// Chooses whether the plots with fitted lines also show the 95th and 99th percentiles.
    pub const fn with_all_quantiles(self, has_all_quantiles: bool) -> Page {
        Page {
            has_all_quantiles,
            ..self
        }
    }

    /// Chooses whether limits and stars are drawn.
    pub const fn with_limits(self, has_limits: bool) -> Page {
        Page { has_limits, ..self }
    }

    /// Replaces the title of every plot, unless `title` is `None`.
    pub const fn with_title(self, title: Option<&'static str>) -> Page {
        Page { title, ..self }
    }

    /// Makes the SVG and the PNG of a figure for a screen exactly this wide.
    pub const fn with_pixel_width(self, pixels: i32) -> Page {
        Page {
            pixel_width: Some(pixels),
            ..self
        }
    }

    /// Creates a page for a column of a paper that is `width_mm` wide. `font_size` is the size of most text
    /// in points, 8 by default.
    ///
    /// # Errors
    /// If some text would be smaller than 6 points, or the width is too small for the font.
    pub fn paper(width_mm: f64, font_size: Option<f64>, is_titled: bool) -> Result<Page, String> {
        /// The minimum plot width that leaves room for the axis labels and a readable chart.
        const MIN_PIXELS: f64 = 250.0;
        let font_size = font_size.unwrap_or(DEFAULT_FONT_SIZE);
        let points_per_pixel = font_size / TEXT;
        let smallest = SMALLEST_TEXT * points_per_pixel;
        if smallest < MIN_FONT_SIZE {
            // Round up, so that the suggested font size is accepted.
            let min_size = (MIN_FONT_SIZE * TEXT / SMALLEST_TEXT * 10.0).ceil() / 10.0;
            return Err(format!(
                "with a font size of {font_size} pt the smallest text would have {smallest:.1} pt; use at least {min_size:.1}"
            ));
        }
        let page = Page {
            paper: Some(Paper {
                width_mm,
                points_per_pixel,
            }),
            ..Page::screen(is_titled)
        };
        if page
            .width()
            .is_some_and(|pixels| f64::from(pixels) < MIN_PIXELS)
        {
            return Err(format!(
                "{width_mm:.1} mm is too narrow for a font size of {font_size} pt"
            ));
        }
        Ok(page)
    }

    /// Returns the plot's width in pixels before cropping, or `None` if the plot may choose it.
    pub(crate) fn width(self) -> Option<i32> {
        let Some(paper) = self.paper else {
            return self
                .pixel_width
                .filter(|&pixels| pixels < MIN_SCALED_PIXELS);
        };
        Some((paper.width_mm * POINTS_PER_MM / paper.points_per_pixel).round() as i32 + 2 * CROP)
    }

    /// Returns the pixels cropped from each side.
    pub(super) const fn crop(self) -> i32 {
        if self.paper.is_some() { CROP } else { 0 }
    }

    /// Formats the attributes `width` and `height` of an SVG whose layout has this size.
    pub(super) fn size(self, width: i32, height: i32) -> [String; 2] {
        match self.height {
            Some(exact @ Height::Pixels(_)) => {
                let width = self.pixel_width.unwrap_or(width);
                return [format!("{width}px"), exact.to_string()];
            }
            Some(exact) => return [self.length(width), exact.to_string()],
            None => {}
        }

        let Some(pixels) = self.pixel_width else {
            return [self.length(width), self.length(height)];
        };
        let scaled_height = f64::from(height) * f64::from(pixels) / f64::from(width);
        [format!("{pixels}px"), format!("{}px", scaled_height.ceil())]
    }

    /// Formats pixels as an SVG length: unitless on a screen, in millimetres on paper.
    fn length(self, pixels: i32) -> String {
        match self.paper {
            None => pixels.to_string(),
            Some(paper) => {
                format!(
                    "{:.3}mm",
                    f64::from(pixels) * paper.points_per_pixel / POINTS_PER_MM
                )
            }
        }
    }
}

/// The value of `plot --width`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Width {
    Pixels(i32),
    Millimetres(f64),
}

impl FromStr for Width {
    type Err = String;

    fn from_str(text: &str) -> Result<Width, String> {
        let Some(number) = number_of_pixels(text) else {
            return width(text)
                .map(Width::Millimetres)
                .map_err(|error| format!("{error} for paper, or 1200px for a screen"));
        };

        match number.trim().parse() {
            Ok(pixels) if PIXEL_WIDTHS.contains(&pixels) => Ok(Width::Pixels(pixels)),
            _ => Err(format!(
                "write a whole number of pixels from {}px to {}px, or a width on paper such as 84mm",
                PIXEL_WIDTHS.start(),
                PIXEL_WIDTHS.end()
            )),
        }
    }
}

/// The value of `plot --height`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Height {
    Pixels(i32),
    Millimetres(f64),
}

impl FromStr for Height {
    type Err = String;

    fn from_str(text: &str) -> Result<Height, String> {
        let Some(number) = number_of_pixels(text) else {
            return width(text).map(Height::Millimetres).map_err(|_| {
                format!("{text:?} is not a height; write 600px for a screen, or 60mm, 6cm or 2.4in for paper")
            });
        };

        match number.trim().parse() {
            Ok(pixels @ 1..=MAX_PIXEL_HEIGHT) => Ok(Height::Pixels(pixels)),
            _ => Err(format!(
                "write a whole number of pixels up to {MAX_PIXEL_HEIGHT}px"
            )),
        }
    }
}

/// Returns the digits of a length in pixels, which is the unit of a bare number.
fn number_of_pixels(text: &str) -> Option<&str> {
    let is_bare = text.parse::<u32>().is_ok();
    text.strip_suffix("px").or(is_bare.then_some(text))
}

impl fmt::Display for Height {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Height::Pixels(pixels) => write!(f, "{pixels}px"),
            Height::Millimetres(length) => write!(f, "{}mm", (length * 1e3).round() / 1e3),
        }
    }
}

/// Parses a width such as `84mm`, `8.4cm`, `3.3in` or `240pt` into millimetres.
///
/// # Errors
/// If the text is malformed, or the width is not between 1 and 2000 mm.
pub(crate) fn width(text: &str) -> Result<f64, String> {
    let invalid = || format!("{text:?} is not a width; write 84mm, 8.4cm, 3.3in or 240pt");
    let digits = text
        .find(|c: char| !c.is_ascii_digit() && c != '.')
        .unwrap_or(text.len());
    let (number, unit) = text.split_at(digits);
    let mm_per_unit = match unit.trim() {
        "mm" => 1.0,
        "cm" => 10.0,
        "in" => 25.4,
        "pt" => 1.0 / POINTS_PER_MM,
        _ => return Err(invalid()),
    };
    let number: f64 = number.parse().map_err(|_| invalid())?;
    let mm = number * mm_per_unit;
    if (1.0..=2000.0).contains(&mm) {
        Ok(mm)
    } else {
        Err(invalid())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_column_has_its_width_and_no_text_below_six_points() {
        let page = Page::paper(width("84mm").unwrap(), Some(8.0), false).unwrap();
        let pixels = page.width().unwrap() - 2 * page.crop();
        assert_eq!(pixels, 336);
        let mm: f64 = page.length(pixels).trim_end_matches("mm").parse().unwrap();
        assert!((mm - 84.0).abs() < 0.1, "{mm}");
        let error = Page::paper(width("84mm").unwrap(), Some(7.0), true).unwrap_err();
        assert!(
            error.contains("the smallest text would have 5.5 pt; use at least 7.7"),
            "{error}"
        );
        assert!(Page::paper(width("84mm").unwrap(), Some(7.7), true).is_ok());
        assert!(
            Page::paper(width("20mm").unwrap(), None, true)
                .unwrap_err()
                .contains("too narrow")
        );
        assert_eq!(
            (Page::SCREEN.width(), Page::SCREEN.length(20)),
            (None, "20".to_owned())
        );
    }

    #[test]
    fn widths_have_units() {
        assert_eq!(width("8.4cm").unwrap(), width("84mm").unwrap());
        assert!(
            (width("3in").unwrap() - 76.2).abs() < 1e-9
                && (width("72pt").unwrap() - 25.4).abs() < 1e-9
        );
        for invalid in ["84", "mm", "84px", "-3mm", "0mm", "1e9mm"] {
            assert!(width(invalid).is_err(), "{invalid}");
        }
    }
}
