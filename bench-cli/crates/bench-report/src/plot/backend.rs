//! A plotters backend that writes SVG with subpixel precision.
//!
//! plotters has integer coordinates, and whole pixels make curves jagged. So plotters draws in units of
//! 1/[`SUBPIXELS`] pixel, and this backend converts back. The SVG itself stays in pixels, which the style
//! sheets of the pages that embed it rely on.

use std::convert::Infallible;
use std::fmt::{self, Display, Write as _};

use bench_evidence::output::markup::escape;
use plotters_backend::text_anchor::{HPos, VPos};
use plotters_backend::{
    BackendColor, BackendCoord, BackendStyle, BackendTextStyle, DrawingBackend, DrawingErrorKind,
    FontStyle, FontTransform,
};

use super::canvas::measure;
use super::overlaps::{Mark, Rect};
use super::style::Colour;

/// Backend units per pixel.
const SUBPIXELS: f64 = 100.0;
/// The largest coordinate in backend units. The backend does not clip; the SVG's `viewBox` does.
pub(super) const MAX_COORDINATE: i32 = 1 << 29;

/// Converts pixels to backend units.
pub(super) fn to_units(pixels: impl Into<f64>) -> i32 {
    (pixels.into() * SUBPIXELS).round() as i32
}

/// Converts backend units to pixels.
pub(super) fn to_pixels(units: impl Into<f64>) -> f64 {
    units.into() / SUBPIXELS
}

type DrawResult = Result<(), DrawingErrorKind<Infallible>>;

/// Collects SVG elements.
#[derive(Debug, Default)]
pub(super) struct SvgBackend {
    elements: String,
    /// The stroke of the last `<path>`, while its `d` attribute is still open. plotters draws each dash and
    /// grid line separately; merging those with the same stroke keeps the file small.
    open_path: Option<Stroke>,
    texts: Vec<Mark>,
}

impl SvgBackend {
    /// Returns the elements drawn, one per line, and the boxes of the texts among them.
    pub(super) fn finish(mut self) -> (String, Vec<Mark>) {
        self.close_path();
        (self.elements, self.texts)
    }

    fn close_path(&mut self) {
        if let Some(stroke) = self.open_path.take() {
            let _ = writeln!(self.elements, "\" {stroke}/>");
        }
    }

    fn push(&mut self, element: fmt::Arguments<'_>) -> DrawResult {
        self.close_path();
        let _ = writeln!(self.elements, "{element}");
        Ok(())
    }

    /// Appends an element, such as `rect width="2"`, either filled or outlined.
    fn push_shape(
        &mut self,
        shape: fmt::Arguments<'_>,
        style: &impl BackendStyle,
        fill: bool,
    ) -> DrawResult {
        if fill {
            self.push(format_args!(
                "<{shape} {}/>",
                Paint::new("fill", style.color())
            ))
        } else {
            self.push(format_args!("<{shape} {}/>", Stroke::new(style)))
        }
    }
}

impl DrawingBackend for SvgBackend {
    type ErrorType = Infallible;

    fn get_size(&self) -> (u32, u32) {
        (MAX_COORDINATE as u32, MAX_COORDINATE as u32)
    }

    fn ensure_prepared(&mut self) -> DrawResult {
        Ok(())
    }

    fn present(&mut self) -> DrawResult {
        Ok(())
    }

    fn draw_pixel(&mut self, (x, y): BackendCoord, colour: BackendColor) -> DrawResult {
        self.draw_rect((x, y), (x + to_units(1), y + to_units(1)), &colour, true)
    }

    fn draw_line<S: BackendStyle>(
        &mut self,
        from: BackendCoord,
        to: BackendCoord,
        style: &S,
    ) -> DrawResult {
        self.draw_path([from, to], style)
    }

    fn draw_path<S: BackendStyle, I: IntoIterator<Item = BackendCoord>>(
        &mut self,
        path: I,
        style: &S,
    ) -> DrawResult {
        let points = point_list(path);
        if points.is_empty() || style.color().alpha == 0.0 {
            return Ok(());
        }
        let stroke = Some(Stroke::new(style));
        if self.open_path != stroke {
            self.close_path();
            self.elements.push_str("<path d=\"");
            self.open_path = stroke;
        }
        let _ = write!(self.elements, "M{points}");
        Ok(())
    }

    fn draw_rect<S: BackendStyle>(
        &mut self,
        (left, top): BackendCoord,
        (right, bottom): BackendCoord,
        style: &S,
        fill: bool,
    ) -> DrawResult {
        let [x, y, right, bottom] = [left, top, right, bottom].map(coordinate);
        let (width, height) = (right - x, bottom - y);
        let shape =
            format_args!("rect x=\"{x}\" y=\"{y}\" width=\"{width:.1}\" height=\"{height:.1}\"");
        self.push_shape(shape, style, fill)
    }

    fn draw_circle<S: BackendStyle>(
        &mut self,
        (x, y): BackendCoord,
        radius: u32,
        style: &S,
        fill: bool,
    ) -> DrawResult {
        let (x, y, radius) = (coordinate(x), coordinate(y), to_pixels(radius));
        self.push_shape(
            format_args!("circle cx=\"{x}\" cy=\"{y}\" r=\"{radius}\""),
            style,
            fill,
        )
    }

    fn fill_polygon<S: BackendStyle, I: IntoIterator<Item = BackendCoord>>(
        &mut self,
        vertices: I,
        style: &S,
    ) -> DrawResult {
        self.push_shape(
            format_args!("polygon points=\"{}\"", point_list(vertices)),
            style,
            true,
        )
    }

    fn draw_text<S: BackendTextStyle>(
        &mut self,
        text: &str,
        style: &S,
        (x, y): BackendCoord,
    ) -> DrawResult {
        if text.is_empty() {
            return Ok(());
        }
        let (x, y) = (coordinate(x), coordinate(y));
        self.texts.push(Mark {
            text: Some(text.to_owned()),
            place: text_box(text, style, (x, y)),
        });
        let rotated = |degrees: u32| format!("transform=\"translate({x} {y}) rotate({degrees})\"");
        let position = match style.transform() {
            FontTransform::None => format!("x=\"{x}\" y=\"{y}\""),
            FontTransform::Rotate90 => rotated(90),
            FontTransform::Rotate180 => rotated(180),
            FontTransform::Rotate270 => rotated(270),
        };
        let dy = match style.anchor().v_pos {
            VPos::Top => "0.76em",
            VPos::Center => "0.5ex",
            VPos::Bottom => "-0.5ex",
        };
        let anchor = match style.anchor().h_pos {
            HPos::Left => "",
            HPos::Center => " text-anchor=\"middle\"",
            HPos::Right => " text-anchor=\"end\"",
        };
        let weight = if matches!(style.style(), FontStyle::Bold) {
            " font-weight=\"bold\""
        } else {
            ""
        };
        let (size, fill, text) = (
            to_pixels(style.size()),
            Paint::new("fill", style.color()),
            escape(text),
        );
        self.push(format_args!(
            "<text {position} dy=\"{dy}\"{anchor} font-size=\"{size:.2}\"{weight} {fill}>{text}</text>"
        ))
    }
}

/// Returns the box that `text` covers if its anchor is at `(x, y)`.
fn text_box(text: &str, style: &impl BackendTextStyle, (x, y): (f64, f64)) -> Rect {
    // The font's measures, as shares of its size.
    const ASCENT: f64 = 0.76;
    const DESCENT: f64 = 0.2;
    const HALF_X_HEIGHT: f64 = 0.264;
    let size = to_pixels(style.size());
    let width = measure(text, size, matches!(style.style(), FontStyle::Bold));
    let height = (ASCENT + DESCENT) * size;
    let start = match style.anchor().h_pos {
        HPos::Left => 0.0,
        HPos::Center => -width / 2.0,
        HPos::Right => -width,
    };
    let baseline = match style.anchor().v_pos {
        VPos::Top => ASCENT,
        VPos::Center => HALF_X_HEIGHT,
        VPos::Bottom => -HALF_X_HEIGHT,
    };
    let top = (baseline - ASCENT) * size;
    match style.transform() {
        FontTransform::None => Rect {
            left: x + start,
            top: y + top,
            width,
            height,
        },
        FontTransform::Rotate90 => Rect {
            left: x - top - height,
            top: y + start,
            width: height,
            height: width,
        },
        FontTransform::Rotate180 => Rect {
            left: x - start - width,
            top: y - top - height,
            width,
            height,
        },
        FontTransform::Rotate270 => Rect {
            left: x + top,
            top: y - start - width,
            width: height,
            height: width,
        },
    }
}

/// Converts backend units to pixels, rounded to one decimal to keep the file small.
fn coordinate(units: i32) -> f64 {
    (to_pixels(units) * 10.0).round() / 10.0
}

/// Formats points as `x,y x,y …`.
fn point_list(points: impl IntoIterator<Item = BackendCoord>) -> String {
    let points = points
        .into_iter()
        .map(|(x, y)| format!("{},{}", coordinate(x), coordinate(y)));
    points.collect::<Vec<_>>().join(" ")
}

/// A `fill` or `stroke` attribute with its opacity.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Paint {
    attribute: &'static str,
    colour: Colour,
    opacity: f64,
}

impl Paint {
    fn new(
        attribute: &'static str,
        BackendColor {
            alpha,
            rgb: (red, green, blue),
        }: BackendColor,
    ) -> Paint {
        Paint {
            attribute,
            colour: Colour(red, green, blue),
            opacity: alpha,
        }
    }
}

impl Display for Paint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Paint {
            attribute,
            colour,
            opacity,
        } = self;
        write!(f, "{attribute}=\"{colour}\"")?;
        if *opacity < 1.0 {
            write!(f, " {attribute}-opacity=\"{opacity}\"")
        } else {
            Ok(())
        }
    }
}

/// The attributes of an unfilled shape.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Stroke {
    paint: Paint,
    /// The line width in backend units (hundredths of a pixel).
    width: u32,
}

impl Stroke {
    fn new(style: &impl BackendStyle) -> Stroke {
        Stroke {
            paint: Paint::new("stroke", style.color()),
            width: style.stroke_width(),
        }
    }
}

impl Display for Stroke {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "fill=\"none\" {} stroke-width=\"{}\"",
            self.paint,
            to_pixels(self.width)
        )
    }
}

#[cfg(test)]
mod tests {
    use super::super::canvas::Canvas;
    use super::super::page::Page;
    use super::super::style::{INK, Look, Marker};

    #[test]
    fn coordinates_keep_fractions_of_pixels_and_are_not_clipped() {
        let line = [(-2.0, 0.5), (30.3, 7.0)];
        let svg = Canvas::draw(Page::SCREEN, (10, 10), |canvas| {
            canvas.line(&line, INK, 1.3)
        });
        let path =
            r##"<path d="M-2,0.5 30.3,7" fill="none" stroke="#222222" stroke-width="1.3"/>"##;
        assert!(svg.contains(path), "{svg}");
    }

    #[test]
    fn the_dashes_of_a_line_are_one_element() {
        let look = Look {
            colour: INK,
            marker: Marker::Circle,
            dash: Some((3, 1)),
        };
        let line = [(0.0, 0.0), (5.0, 0.0), (5.0, 5.0)];
        let svg = Canvas::draw(Page::SCREEN, (10, 10), |canvas| {
            canvas.path(&line, look, 1.0)
        });
        assert!(svg.contains("d=\"M0,0 3,0M4,0 5,0 5,2M5,3 5,5\""), "{svg}");
    }
}
