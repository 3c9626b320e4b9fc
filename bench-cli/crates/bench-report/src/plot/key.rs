//! The legend ("key") of the latency plot. Its entries are the equations of the fitted lines, and they wrap
//! if the plot is narrow.

use super::canvas::{Canvas, RADIUS, regular, text_width};
use super::layout;
use super::legend::sample;
use super::style::{INK, Look, MUTED};

/// Pixels from the left edge of a legend to its text.
pub(super) const INDENT: i32 = 52;

/// One row of the legend. The legend is drawn above the chart, where it cannot cover a point.
#[derive(Default)]
pub(super) struct KeyRow {
    symbol: Option<KeySymbol>,
    text: String,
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
    const GAP: i32 = 14;

    /// Lays out an entry within `width` pixels, on one row if it fits.
    pub(super) fn wrapped(symbol: Option<KeySymbol>, text: &str, remark: &str, width: i32) -> Vec<KeyRow> {
        let row = KeyRow { symbol, text: text.to_owned(), remark: remark.to_owned() };
        if f64::from(row.remark_offset()) + text_width(remark, regular(13)) <= f64::from(width) {
            return vec![row];
        }
        let texts = layout::wrap_lines(&[text], regular(14), width).into_iter();
        let remarks = layout::wrap_lines(&[remark], regular(13), width).into_iter();
        let texts = texts.map(|text| KeyRow { text, ..KeyRow::default() });
        let mut rows: Vec<KeyRow> =
            texts.chain(remarks.map(|remark| KeyRow { remark, ..KeyRow::default() })).collect();
        if let Some(first) = rows.first_mut() {
            first.symbol = symbol;
        }
        rows
    }

    fn remark_offset(&self) -> i32 {
        if self.text.is_empty() { 0 } else { text_width(&self.text, regular(14)).ceil() as i32 + KeyRow::GAP }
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
        canvas.write((x + INDENT, y), &self.text, regular(14), INK);
        canvas.write((x + INDENT + self.remark_offset(), y), &self.remark, regular(13), MUTED);
    }
}
