//! The legend ("key") of the latency plot. Its entries are the equations of the fitted lines, and they wrap
//! if the plot is narrow.

use super::canvas::{Canvas, Font, RADIUS, regular, text_width};
use super::layout;
use super::legend::sample;
use super::page::Page;
use super::style::{INK, Look, MUTED};

/// Pixels from the left edge of a legend to its text.
pub(super) const INDENT: i32 = 52;

/// One row of the legend. The legend is drawn above the chart, where it cannot cover a point.
pub(super) struct KeyRow {
    symbol: Option<KeySymbol>,
    text: String,
    font: Font,
    /// Grey text after `text`.
    remark: String,
}

#[derive(Clone, Copy)]
pub(super) enum KeySymbol {
    Curve(Look),
    Hollow,
    Star,
}

impl KeyRow {
    const GAP: i32 = 8;

    /// Lays out an entry within `width` pixels, on one row if it fits.
    pub(super) fn wrapped(symbol: Option<KeySymbol>, text: &str, remark: &str, width: i32) -> Vec<KeyRow> {
        KeyRow::in_font(regular(14), symbol, (text, remark), width)
    }

    /// Lays out the equation of a curve. On a screen it is large, since it is what the plot is for.
    pub(super) fn equation(look: Look, text: &str, remark: &str, (width, page): (i32, Page)) -> Vec<KeyRow> {
        let font = regular(if page.width().is_none() { 19 } else { 14 });
        KeyRow::in_font(font, Some(KeySymbol::Curve(look)), (text, remark), width)
    }

    fn in_font(
        font: Font,
        symbol: Option<KeySymbol>,
        (text, remark): (&str, &str),
        width: i32,
    ) -> Vec<KeyRow> {
        let row = |text: String, remark: String| KeyRow { symbol: None, text, font, remark };
        let whole = row(text.to_owned(), remark.to_owned());
        let mut rows =
            if f64::from(whole.remark_offset()) + text_width(remark, regular(13)) <= f64::from(width) {
                vec![whole]
            } else {
                let texts =
                    layout::wrap_lines(&[text], font, width).into_iter().map(|text| row(text, String::new()));
                let remarks = layout::wrap_lines(&[remark], regular(13), width).into_iter();
                texts.chain(remarks.map(|remark| row(String::new(), remark))).collect()
            };
        if let Some(first) = rows.first_mut() {
            first.symbol = symbol;
        }
        rows
    }

    fn remark_offset(&self) -> i32 {
        /// A browser that lacks the bundled font may use a wider one.
        const WIDEST_FONT: f64 = 1.22;
        if self.text.is_empty() {
            0
        } else {
            (WIDEST_FONT * text_width(&self.text, self.font)).ceil() as i32 + KeyRow::GAP
        }
    }

    pub(super) fn draw(&self, canvas: &mut Canvas, (x, y): (i32, i32)) {
        match self.symbol {
            Some(KeySymbol::Curve(look)) => sample(canvas, (x, y), look),
            Some(KeySymbol::Hollow) => {
                canvas.hollow_marker((f64::from(x + 22), f64::from(y)), Look::solid(MUTED), RADIUS);
            }
            Some(KeySymbol::Star) => canvas.star((f64::from(x + 22), f64::from(y))),
            None => {}
        }
        canvas.write((x + INDENT, y), &self.text, self.font, INK);
        canvas.write((x + INDENT + self.remark_offset(), y), &self.remark, regular(13), MUTED);
    }
}
