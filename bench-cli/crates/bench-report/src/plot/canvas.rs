//! The SVG document of a plot. Positions and sizes are in pixels.

use std::borrow::Cow;
use std::cell::RefCell;
use std::convert::Infallible;
use std::fmt::Write as _;
use std::rc::Rc;
use std::sync::LazyLock;

use ab_glyph::{Font as _, FontRef};
use bench_evidence::output::markup::escape;
use plotters::coord::{CoordTranslate, Shift};
use plotters::drawing::{DrawingArea, DrawingAreaErrorKind};
use plotters::element::{IntoDynElement as _, Text};
use plotters::style::text_anchor::{HPos, Pos, VPos};
use plotters::style::{FontDesc, FontFamily, FontStyle, FontTransform, TextStyle};

use super::backend::{MAX_COORDINATE, SvgBackend, to_units};
use super::key::KeyEntry;
use super::overlaps::{self, Mark, Plotted, Rect};
use super::page::Page;
pub(crate) use super::shapes::RADIUS;
use super::shapes::{self, Element};
use super::style::{BOLD, Colour, FAMILIES, FAMILY, INK, LINE, Look, REGULAR};

/// `(x, y)` in pixels from the top left corner.
pub(crate) type Position = (f64, f64);

/// The radius of a tooltip's hover target.
const NOTE_RADIUS: f64 = 6.0;

/// The radius of the square that a star fills.
const STAR_RADIUS: f64 = 5.0;

/// The tooltip of a point.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Note {
    /// The name of the run that the point shows, if any. The report uses it to highlight the run's table row.
    pub(crate) run: Option<String>,
    /// The tooltip's text.
    pub(crate) text: String,
}

/// The start of every tooltip element.
const NOTE_START: &str = "<circle class=\"note\"";

/// The whole canvas as a plotters drawing area, in backend units.
pub(super) type Root = DrawingArea<SvgBackend, Shift>;
pub(super) type DrawError = DrawingAreaErrorKind<Infallible>;

/// The plotters coordinate system of a [`Position`].
struct PixelCoord;

impl CoordTranslate for PixelCoord {
    type From = Position;

    fn translate(&self, &(x, y): &Position) -> (i32, i32) {
        (to_units(x), to_units(y))
    }
}

/// An SVG document being drawn.
#[derive(Debug, Default)]
pub(crate) struct Canvas {
    elements: String,
    /// Tooltip elements. They come last in the file, so that no other element takes their hover events.
    notes: String,
    marks: Vec<Mark>,
    /// The runs and curves, which no text may cover.
    pub(super) plotted: Plotted,
    /// The labels that had no room in their charts.
    displaced: Vec<KeyEntry>,
    /// Whether the page has no room for a longer legend.
    pub(super) is_cramped: bool,
    /// Where the page ends on the right, if that is known.
    right_edge: Option<f64>,
}

impl Canvas {
    /// Draws a plot of `width` × `height` pixels for a page and returns its SVG.
    #[cfg(test)]
    pub(crate) fn draw(
        page: Page,
        (width, height): (i32, i32),
        draw: impl FnOnce(&mut Canvas),
    ) -> String {
        let mut canvas = Canvas::new(page, width);
        draw(&mut canvas);
        canvas.finish(page, (width, height))
    }

    /// Starts a plot whose height depends on what is drawn.
    pub(super) fn new(page: Page, width: i32) -> Canvas {
        Canvas {
            is_cramped: page.is_cramped,
            right_edge: Some((width - page.crop()).into()),
            ..Canvas::default()
        }
    }

    /// Returns the SVG of a plot of `width` × `height` pixels.
    pub(super) fn finish(self, page: Page, (width, height): (i32, i32)) -> String {
        let shown = width - 2 * page.crop();
        let height =
            (page.height).map_or(height, |exact| height.max(page.layout_height(exact, shown)));
        let visible = Rect {
            left: page.crop().into(),
            top: 0.0,
            width: shown.into(),
            height: height.into(),
        };
        overlaps::assert_legible(&self.marks, &self.plotted, visible);

        let [outer_width, outer_height] = page.size(shown, height);
        let svg = format!(
            "<svg width=\"{}\" height=\"{}\" viewBox=\"{} 0 {shown} {height}\" xmlns=\"http://www.w3.org/2000/svg\" \
             font-family=\"{FAMILIES}\">\n<rect width=\"{width}\" height=\"{height}\" fill=\"white\"/>\n{}{}</svg>\n",
            outer_width,
            outer_height,
            page.crop(),
            self.elements,
            self.notes
        );
        // Titles and names may contain characters that XML forbids.
        svg.replace(
            |c: char| {
                c.is_control() && c != '\n' && c != '\t' || matches!(c, '\u{fffe}' | '\u{ffff}')
            },
            "\u{fffd}",
        )
    }

    /// Keeps a label that has no room in its chart, for [`Layout`](super::layout::Layout) to write below the charts.
    pub(super) fn move_to_legend(&mut self, entry: KeyEntry) {
        if !self.displaced.contains(&entry) {
            self.displaced.push(entry);
        }
    }

    pub(super) fn displaced_labels(&self) -> &[KeyEntry] {
        &self.displaced
    }

    /// Calls `draw` with a plotters drawing area, and adds what it draws on top of the existing elements.
    pub(super) fn with_root(&mut self, draw: impl FnOnce(Root) -> Result<(), DrawError>) {
        let backend = Rc::new(RefCell::new(SvgBackend::default()));
        draw(Root::from(&backend)).expect("the SVG backend cannot fail");
        let (elements, texts) = backend.take().finish();
        self.elements += &elements;
        self.marks.extend(texts);
    }

    /// Draws elements whose points are in pixels.
    pub(super) fn add(&mut self, elements: impl IntoIterator<Item = Element>) {
        self.with_root(|root| {
            // plotters clamps points to the area, which would bend a line that starts at a negative position.
            let (corner, size) = (-MAX_COORDINATE, 2 * MAX_COORDINATE);
            let area = root
                .shrink((corner, corner), (size, size))
                .apply_coord_spec(PixelCoord);
            elements
                .into_iter()
                .try_for_each(|element| area.draw(&element))
        });
    }

    /// Writes text so that its `anchor` is at the position.
    pub(super) fn text(
        &mut self,
        at: Position,
        anchor: Pos,
        text: &str,
        font: Font,
        colour: Colour,
    ) {
        self.add([Text::new(text.to_owned(), at, font.style(colour).pos(anchor)).into_dyn()]);
    }

    /// Writes text that is centred on a position and then rotated.
    pub(super) fn write_centred(
        &mut self,
        at: Position,
        text: &str,
        font: Font,
        rotation: FontTransform,
    ) {
        let style = font
            .style(INK)
            .pos(Pos::new(HPos::Center, VPos::Center))
            .transform(rotation);
        self.add([Text::new(text.to_owned(), at, style).into_dyn()]);
    }

    /// Adds a tooltip at a position. PNG and PDF output omits it.
    pub(crate) fn note(&mut self, (x, y): Position, note: &Note) {
        let run = note
            .run
            .as_ref()
            .map(|run| format!(" data-run=\"{}\"", escape(run)))
            .unwrap_or_default();
        let text = escape(&note.text);
        let _ = write!(
            self.notes,
            "{NOTE_START}{run} cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"{NOTE_RADIUS}\" fill-opacity=\"0\"><title>{text}</title></circle>"
        );
    }

    /// Writes left-aligned text, vertically centred on `y`. Shortens a text that would leave the page.
    pub(crate) fn write(&mut self, (x, y): (i32, i32), text: &str, font: Font, colour: Colour) {
        let room = self
            .right_edge
            .map_or(f64::INFINITY, |edge| edge - f64::from(x));
        let text = shortened(text, font, room);
        self.text(
            (f64::from(x), f64::from(y)),
            Pos::new(HPos::Left, VPos::Center),
            &text,
            font,
            colour,
        );
    }

    /// Draws a marker with a white rim, which keeps overlapping points apart.
    pub(crate) fn marker(&mut self, at: Position, look: Look, radius: f64) {
        self.add([shapes::marker(at, look, radius)]);
    }

    /// Draws the outline of a marker.
    pub(super) fn hollow_marker(&mut self, at: Position, look: Look, radius: f64) {
        self.add([shapes::open_marker(
            at,
            look,
            radius - shapes::OUTLINE / 2.0,
        )]);
    }

    /// Draws the ring that marks a point as being on the Pareto front.
    pub(crate) fn ring(&mut self, at: Position) {
        self.add([shapes::ring(at)]);
    }

    /// Draws the small star that marks a recommended value above a chart.
    pub(super) fn coloured_star(&mut self, at: Position, colour: Colour) {
        self.add([shapes::star(at, colour)]);
        self.mark_star(at);
    }

    /// Draws the outline of a star around the runs of a recommended configuration.
    pub(super) fn star_around(&mut self, at: Position, colour: Colour, radius: f64) {
        self.add([shapes::open_star(at, colour, radius)]);
        self.mark_star(at);
    }

    fn mark_star(&mut self, at: Position) {
        self.marks.push(Mark {
            text: None,
            place: Rect::around(at, STAR_RADIUS),
        });
    }

    /// Draws a polyline in the colour and dash pattern of `look`.
    pub(crate) fn path(&mut self, corners: &[Position], look: Look, width: f64) {
        self.add(shapes::line(corners, look, width));
    }

    /// Draws a solid polyline.
    pub(crate) fn line(&mut self, corners: &[Position], colour: Colour, width: f64) {
        self.path(corners, Look::solid(colour), width);
    }

    /// Fills the rectangle between two opposite corners.
    pub(crate) fn shade(&mut self, corners: [Position; 2], colour: Colour, opacity: f64) {
        self.add([shapes::rectangle(corners, colour, opacity)]);
    }

    /// Fills a polygon.
    pub(crate) fn fill(&mut self, corners: &[Position], colour: Colour, opacity: f64) {
        self.add([shapes::polygon(corners.to_vec(), colour, opacity)]);
    }

    /// Draws the cross that marks a result published by someone else.
    pub(crate) fn cross(&mut self, at: Position) {
        self.add([shapes::cross(at)]);
    }
}

/// Strips the tooltips, of which a plot may have thousands, for formats that cannot show them.
pub(super) fn without_notes(svg: &str) -> Cow<'_, str> {
    match svg.find(NOTE_START) {
        Some(notes) => Cow::Owned(format!("{}</svg>\n", &svg[..notes])),
        None => Cow::Borrowed(svg),
    }
}

/// A size and weight of the bundled font.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Font {
    /// The line height in pixels.
    size: i32,
    is_bold: bool,
}

/// Returns the regular font with a line height of `size` pixels.
pub(crate) const fn regular(size: i32) -> Font {
    Font {
        size,
        is_bold: false,
    }
}

/// Returns the bold font with a line height of `size` pixels.
pub(crate) const fn bold(size: i32) -> Font {
    Font {
        size,
        is_bold: true,
    }
}

impl Font {
    fn em(self) -> f64 {
        f64::from(self.size) / LINE
    }

    pub(super) fn style(self, colour: Colour) -> TextStyle<'static> {
        let weight = if self.is_bold {
            FontStyle::Bold
        } else {
            FontStyle::Normal
        };
        FontDesc::new(
            FontFamily::Name(FAMILY),
            f64::from(to_units(self.em())),
            weight,
        )
        .color(&shapes::rgb(colour))
    }
}

static FONTS: LazyLock<[FontRef<'static>; 2]> = LazyLock::new(|| {
    [REGULAR, BOLD].map(|font| FontRef::try_from_slice(font).expect("the bundled font is a font"))
});

/// Returns whether the bundled font can draw `letter`.
pub(super) fn has_glyph(letter: char) -> bool {
    letter.is_ascii()
        || letter.is_whitespace()
        || FONTS.iter().all(|font| font.glyph_id(letter).0 != 0)
}

/// Measures text in pixels, ignoring kerning.
pub(crate) fn text_width(text: &str, font: Font) -> f64 {
    measure(text, font.em(), font.is_bold)
}

/// Replaces the middle of `text` by an ellipsis, if it is wider than `width` pixels. Names often differ only at the end.
pub(super) fn shortened(text: &str, font: Font, width: f64) -> String {
    let letters: Vec<char> = text.chars().collect();
    let mut shown = text.to_owned();
    for kept in (1..letters.len()).rev() {
        if text_width(&shown, font) <= width {
            break;
        }
        let kept_at_end = kept / 3;
        let start = &letters[..kept - kept_at_end];
        let end = &letters[letters.len() - kept_at_end..];
        shown = start.iter().chain(&['…']).chain(end).collect();
    }
    shown
}

/// Like [`text_width`], for a font size in pixels.
pub(super) fn measure(text: &str, size: f64, is_bold: bool) -> f64 {
    let glyphs = &FONTS[usize::from(is_bold)];
    let advance = |letter| f64::from(glyphs.h_advance_unscaled(glyphs.glyph_id(letter)));
    let em = f64::from(glyphs.units_per_em().unwrap_or(1.0));
    text.chars().map(advance).sum::<f64>() / em * size
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notes_come_last_and_are_escaped() {
        let svg = Canvas::draw(Page::SCREEN, (10, 10), |canvas| {
            canvas.note(
                (1.0, 2.0),
                &Note {
                    run: Some("a\"b".to_owned()),
                    text: "a < b & c\u{1b}".to_owned(),
                },
            );
        });
        assert!(svg.contains("data-run=\"a&quot;b\""), "{svg}");
        assert!(
            svg.trim_end()
                .ends_with("<title>a &lt; b &amp; c\u{fffd}</title></circle></svg>"),
            "{svg}"
        );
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
