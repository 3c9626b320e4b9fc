//! The output size of a plot: a screen, or a column of a paper.

use std::ops::RangeInclusive;
use std::str::FromStr;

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
/// A narrower figure is laid out as a column, because scaling it down would make its text illegible.
const MIN_SCALED_PIXELS: i32 = 720;

/// The output size of a plot. Layout is always in pixels; on paper, the font size determines a pixel's
/// physical size.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Page {
    paper: Option<Paper>,
    /// Whether to draw the title, subtitle and footer.
    pub is_titled: bool,
    /// Whether to draw the published results of other people's nodes.
    pub(super) has_others: bool,
    /// Whether the user wants the parameter on a logarithmic axis.
    pub(super) has_log_x: bool,
    /// Whether the 95th and 99th percentiles are drawn beside the median and the maximum.
    pub(super) has_all_quantiles: bool,
    /// Whether to draw limits, and the stars of the configurations that meet them.
    pub(super) has_limits: bool,
    /// The user's title, which replaces that of the plot.
    pub(super) title: Option<&'static str>,
    /// The exact width of a figure for a screen.
    pixel_width: Option<i32>,
}

/// A column's width, and the physical size of a pixel in it.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Paper {
    width_mm: f64,
    points_per_pixel: f64,
}

impl Page {
    /// A screen, with title, subtitle and footer.
    pub const SCREEN: Page = Page::screen(true);

    /// Creates a page for a screen, where each plot chooses its own width.
    pub const fn screen(is_titled: bool) -> Page {
        Page {
            paper: None,
            is_titled,
            has_others: true,
            has_log_x: false,
            has_all_quantiles: false,
            has_limits: true,
            title: None,
            pixel_width: None,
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
    #[doc(hidden)]
    pub const fn with_log_x(self, has_log_x: bool) -> Page {
        Page { has_log_x, ..self }
    }

    /// Chooses whether the plots with fitted lines also show the 95th and 99th percentiles.
    #[doc(hidden)]
    pub const fn with_all_quantiles(self, has_all_quantiles: bool) -> Page {
        Page {
            has_all_quantiles,
            ..self
        }
    }

    /// Chooses whether limits and stars are drawn.
    #[doc(hidden)]
    pub const fn with_limits(self, has_limits: bool) -> Page {
        Page { has_limits, ..self }
    }

    /// Replaces the title of every plot, unless `title` is `None`.
    #[doc(hidden)]
    pub const fn with_title(self, title: Option<&'static str>) -> Page {
        Page { title, ..self }
    }

    /// Makes the SVG and the PNG of a figure for a screen exactly this wide.
    #[doc(hidden)]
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
    pub fn width(self) -> Option<i32> {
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
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Width {
    Pixels(i32),
    Millimetres(f64),
}

impl FromStr for Width {
    type Err = String;

    fn from_str(text: &str) -> Result<Width, String> {
        let Some(number) = text.strip_suffix("px") else {
            return width(text)
                .map(Width::Millimetres)
                .map_err(|error| format!("{error} for paper, or 1200px for a screen"));
        };

        match number.trim().parse() {
            Ok(pixels) if PIXEL_WIDTHS.contains(&pixels) => Ok(Width::Pixels(pixels)),
            _ => Err(format!(
                "write a whole number of pixels from {}px to {}px",
                PIXEL_WIDTHS.start(),
                PIXEL_WIDTHS.end()
            )),
        }
    }
}

/// Parses a width such as `84mm`, `8.4cm`, `3.3in` or `240pt` into millimetres.
///
/// # Errors
/// If the text is malformed, or the width is not between 1 and 2000 mm.
pub fn width(text: &str) -> Result<f64, String> {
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
