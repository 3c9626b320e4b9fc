//! The SVG that plots are drawn on. Places and sizes are in pixels.

use std::borrow::Cow;
use std::f64::consts::PI;
use std::fmt::{Display, Write as _};
use std::sync::LazyLock;

use ab_glyph::{Font as _, FontRef};
use bench_test::output::markup::escape;

use super::page::Page;
use super::style::{BOLD, Colour, FAMILIES, INK, LINE, Look, Marker, REGULAR, WHITE};

/// A place, from the upper left corner.
pub type Position = (f64, f64);

/// The radius of a point.
pub const RADIUS: f64 = 4.2;
/// The radius within which the pointer is on a point.
const NOTE_RADIUS: f64 = 6.0;

/// The text that a viewer shows when the pointer rests on a point.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    /// The name of the run, if the point is one: a page that shows the plot can mark the run elsewhere.
    pub run: Option<String>,
    /// The note.
    pub text: String,
}

/// How every note in an SVG begins.
const NOTE: &str = "<circle class=\"note\"";

/// A drawing.
#[derive(Debug, Default)]
pub struct Canvas {
    elements: String,
    /// They come last in the file, so that no drawing covers them.
    notes: String,
}

impl Canvas {
    /// Draws a plot of `width` × `height` pixels for a page and returns its SVG.
    pub fn draw(page: Page, (width, height): (i32, i32), draw: impl FnOnce(&mut Canvas)) -> String {
        let mut canvas = Canvas::default();
        draw(&mut canvas);
        let shown = width - 2 * page.crop();
        let svg = format!(
            "<svg width=\"{}\" height=\"{}\" viewBox=\"{} 0 {shown} {height}\" xmlns=\"http://www.w3.org/2000/svg\" \
             font-family=\"{FAMILIES}\">\n<rect width=\"{width}\" height=\"{height}\" fill=\"white\"/>\n{}{}</svg>\n",
            page.length(shown),
            page.length(height),
            page.crop(),
            canvas.elements,
            canvas.notes
        );
        // A name may have characters that XML cannot.
        svg.replace(|c: char| c.is_control() && c != '\n' && c != '\t', "\u{fffd}")
    }

    /// Adds an element, such as `rect width="2"`.
    pub(super) fn element(&mut self, element: impl Display) {
        let _ = writeln!(self.elements, "<{element}/>");
    }

    /// Writes text with these attributes.
    pub(super) fn text(&mut self, text: &str, font: Font, colour: Colour, attributes: impl Display) {
        let weight = if font.is_bold { " font-weight=\"bold\"" } else { "" };
        let (size, text) = (font.em(), escape(text));
        let _ = writeln!(
            self.elements,
            "<text {attributes} font-size=\"{size:.2}\"{weight} fill=\"{colour}\">{text}</text>"
        );
    }

    /// Adds a note for a point. Only viewers of the SVG see it.
    pub fn note(&mut self, (x, y): Position, note: &Note) {
        let run = note.run.as_ref().map(|run| format!(" data-run=\"{}\"", escape(run))).unwrap_or_default();
        let text = escape(&note.text);
        let _ = write!(
            self.notes,
            "{NOTE}{run} cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"{NOTE_RADIUS}\" fill-opacity=\"0\"><title>{text}</title></circle>"
        );
    }

    /// Writes text with its left end and its middle height at `(x, y)`.
    pub fn write(&mut self, (x, y): (i32, i32), text: &str, font: Font, colour: Colour) {
        self.text(text, font, colour, format_args!("x=\"{x}\" y=\"{y}\" dy=\"0.5ex\""));
    }

    /// Draws a marker with a white rim, which keeps overlapping points apart.
    pub fn marker(&mut self, (x, y): Position, look: Look, radius: f64) {
        // All markers cover about the same area.
        let corners: &[Position] = match look.marker {
            Marker::Circle => {
                return self.element(format_args!(
                    "circle cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"{:.2}\" fill=\"{}\" stroke=\"white\" stroke-width=\"1.1\"",
                    radius + 0.55,
                    look.colour
                ));
            }
            Marker::Square => &[(-0.9, -0.9), (0.9, -0.9), (0.9, 0.9), (-0.9, 0.9)],
            Marker::Diamond => &[(0.0, -1.3), (1.3, 0.0), (0.0, 1.3), (-1.3, 0.0)],
            Marker::Triangle => &[(0.0, -1.3), (1.2, 0.85), (-1.2, 0.85)],
        };
        for (colour, radius) in [(WHITE, radius + 1.1), (look.colour, radius)] {
            let moved: Vec<Position> =
                corners.iter().map(|(dx, dy)| (x + dx * radius, y + dy * radius)).collect();
            self.fill(&moved, colour, 1.0);
        }
    }

    /// Draws a ring that a marker fits into: a configuration on the Pareto front.
    pub fn ring(&mut self, (x, y): Position) {
        let radius = RADIUS + 2.8;
        self.element(format_args!(
            "circle cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"{radius}\" fill=\"none\" stroke=\"{INK}\" stroke-width=\"1.2\""
        ));
    }

    /// Draws a star with a white rim: a recommended configuration.
    pub fn star(&mut self, (x, y): Position) {
        const RADIUS: f64 = 9.0;
        for (colour, radius) in [(WHITE, RADIUS + 3.0), (INK, RADIUS)] {
            let corner = |place: i32| {
                let radius = if place % 2 == 0 { radius } else { 0.45 * radius };
                let (sine, cosine) = (f64::from(place) * PI / 5.0).sin_cos();
                (x + radius * sine, y - radius * cosine)
            };
            self.fill(&(0..10).map(corner).collect::<Vec<_>>(), colour, 1.0);
        }
    }

    /// Draws a line of corners, dashed if the look is.
    pub fn path(&mut self, corners: &[Position], look: Look, width: f64) {
        let dash =
            look.dash.map(|(dash, gap)| format!(" stroke-dasharray=\"{dash} {gap}\"")).unwrap_or_default();
        self.element(format_args!(
            "polyline points=\"{}\" fill=\"none\" stroke=\"{}\" stroke-width=\"{width}\"{dash}",
            list(corners),
            look.colour
        ));
    }

    /// Draws a solid line of corners.
    pub fn line(&mut self, corners: &[Position], colour: Colour, width: f64) {
        self.path(corners, Look { colour, marker: Marker::Circle, dash: None }, width);
    }

    /// Fills the area between two corners.
    pub fn shade(&mut self, [(x, y), (right, bottom)]: [Position; 2], colour: Colour, opacity: f64) {
        self.fill(&[(x, y), (right, y), (right, bottom), (x, bottom)], colour, opacity);
    }

    /// Fills a polygon with these corners.
    pub fn fill(&mut self, corners: &[Position], colour: Colour, opacity: f64) {
        let opacity = if opacity < 1.0 { format!(" fill-opacity=\"{opacity}\"") } else { String::new() };
        self.element(format_args!("polygon points=\"{}\" fill=\"{colour}\"{opacity}", list(corners)));
    }

    /// Draws a cross with a white rim: a result of others.
    pub fn cross(&mut self, (x, y): Position) {
        const ARM: f64 = 4.0;
        for (colour, width) in [(WHITE, 3.4), (INK, 1.6)] {
            for arm in [ARM, -ARM] {
                self.line(&[(x - ARM, y - arm), (x + ARM, y + arm)], colour, width);
            }
        }
    }
}

/// Corners as SVG lists them.
fn list(corners: &[Position]) -> String {
    corners.iter().map(|(x, y)| format!("{x:.1},{y:.1}")).collect::<Vec<_>>().join(" ")
}

/// A plot without its notes, for formats that cannot show them: a plot may have thousands.
pub(super) fn without_notes(svg: &str) -> Cow<'_, str> {
    match svg.find(NOTE) {
        Some(notes) => Cow::Owned(format!("{}</svg>\n", &svg[..notes])),
        None => Cow::Borrowed(svg),
    }
}

/// A font of some size.
#[derive(Clone, Copy, Debug)]
pub struct Font {
    /// The height of a line.
    size: i32,
    is_bold: bool,
}

/// The regular font.
pub const fn regular(size: i32) -> Font {
    Font { size, is_bold: false }
}

/// The bold font.
pub const fn bold(size: i32) -> Font {
    Font { size, is_bold: true }
}

impl Font {
    fn em(self) -> f64 {
        f64::from(self.size) / LINE
    }
}

/// The width of a text.
pub fn text_width(text: &str, font: Font) -> f64 {
    static FONTS: LazyLock<[FontRef<'static>; 2]> = LazyLock::new(|| {
        [REGULAR, BOLD].map(|font| FontRef::try_from_slice(font).expect("the bundled font is a font"))
    });
    let glyphs = &FONTS[usize::from(font.is_bold)];
    let advance = |letter| f64::from(glyphs.h_advance_unscaled(glyphs.glyph_id(letter)));
    let em = f64::from(glyphs.units_per_em().unwrap_or(1.0));
    text.chars().map(advance).sum::<f64>() / em * font.em()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notes_come_last_and_are_escaped() {
        let svg = Canvas::draw(Page::SCREEN, (10, 10), |canvas| {
            canvas
                .note((1.0, 2.0), &Note { run: Some("a\"b".to_owned()), text: "a < b & c\u{1b}".to_owned() });
        });
        assert!(svg.contains("data-run=\"a&quot;b\""), "{svg}");
        assert!(svg.trim_end().ends_with("<title>a &lt; b &amp; c\u{fffd}</title></circle></svg>"), "{svg}");
        let bare = Canvas::draw(Page::SCREEN, (10, 10), |_| {});
        assert_eq!(without_notes(&svg), bare);
        assert_eq!(without_notes(&bare), bare);
    }

    #[test]
    fn text_is_measured_as_it_is_drawn() {
        // Roboto's digits are 1150 of 2048 units wide.
        assert!((text_width("100", regular(124)) - 3.0 * 100.0 * 1150.0 / 2048.0).abs() < 0.5);
        assert!(text_width("latency", bold(14)) > text_width("latency", regular(14)));
    }
}
