//! The legend ("key") of the latency plot. Its entries are the equations of the fitted lines, and they wrap
//! if the plot is narrow.

use super::canvas::{Canvas, Font, RADIUS, bold, regular, shortened, text_width};
use super::layout;
use super::legend::SAMPLE;
use super::page::Page;
use super::shapes;
use super::style::{INK, Look, MUTED};

/// Pixels from the left edge of a legend to its text.
pub(super) const INDENT: i32 = 52;

/// The height of one row, in pixels.
const ROW_HEIGHT: i32 = 22;

/// Returns the pixels from the top of a panel to the end of its title and its legend.
pub(super) fn height(rows: &[KeyRow]) -> i32 {
    (rows.len() as i32 + 1) * ROW_HEIGHT + 12
}

/// Draws the title of a panel that is `width` pixels wide, and its legend below that.
pub(super) fn draw(
    canvas: &mut Canvas,
    (left, top): (i32, i32),
    width: i32,
    title: &str,
    rows: &[KeyRow],
) {
    let title = shortened(title, bold(16), width.into());
    canvas.write((left, top + 12), &title, bold(16), INK);
    for (line, row) in (1..).zip(rows) {
        row.draw(canvas, (left, top + 14 + line * ROW_HEIGHT));
    }
}

/// One row of the legend. The legend is drawn outside the chart, where it cannot cover a point.
pub(super) struct KeyRow {
    symbol: Option<KeySymbol>,
    text: String,
    font: Font,
    /// Grey text after `text`.
    remark: String,
    /// Pixels from the start of `text` to that of `remark`.
    remark_offset: i32,
    /// Further entries of this row, each with its distance from the first in pixels.
    others: Vec<(i32, KeyRow)>,
}

#[derive(Clone, Copy)]
pub(super) enum KeySymbol {
    Curve(Look),
    Hollow,
    Star,
    Level(Look),
    Failed,
    Late,
    /// A larger, open marker around that of another series.
    Coinciding,
    Band,
}

impl KeySymbol {
    /// Draws the symbol in the `width` pixels after `x`, vertically centred on `y`.
    pub(super) fn draw(self, canvas: &mut Canvas, (x, y): (i32, i32), width: i32) {
        let [start, centre, end] =
            [x, x + width / 2, x + width].map(|x| (f64::from(x), f64::from(y)));
        match self {
            KeySymbol::Curve(look) => {
                canvas.path(&[start, end], look, 2.0);
                canvas.marker(centre, look, RADIUS);
            }
            KeySymbol::Level(look) => canvas.path(&[start, end], look, 1.3),
            KeySymbol::Hollow => canvas.hollow_marker(centre, Look::solid(MUTED), RADIUS),
            KeySymbol::Star => canvas.star(centre),
            KeySymbol::Failed => canvas.add([shapes::failure(centre)]),
            KeySymbol::Late => canvas.add([shapes::frame(centre)]),
            KeySymbol::Coinciding => {
                canvas.marker(centre, Look::solid(MUTED), 3.0);
                canvas.add([shapes::open_marker(centre, Look::solid(MUTED), 6.0)]);
            }
            KeySymbol::Band => {
                let (x, y) = centre;
                canvas.shade([(x - 8.0, y - 5.0), (x + 8.0, y + 5.0)], MUTED, 0.2);
            }
        }
    }
}

impl KeyRow {
    const GAP: i32 = 8;

    /// Lays out an entry within `width` pixels, on one row if it fits.
    pub(super) fn wrapped(
        symbol: Option<KeySymbol>,
        text: &str,
        remark: &str,
        width: i32,
    ) -> Vec<KeyRow> {
        KeyRow::table(&[regular(15)], &[(symbol, text, remark)], width)
    }

    /// Lays out short entries on as few rows as `width` allows.
    pub(super) fn side_by_side<'a>(
        entries: impl Iterator<Item = (KeySymbol, &'a str)>,
        width: i32,
    ) -> Vec<KeyRow> {
        let (mut rows, mut offset) = (Vec::<KeyRow>::new(), 0);
        for row in entries.flat_map(|(symbol, text)| KeyRow::wrapped(Some(symbol), text, "", width))
        {
            let own = text_width(&row.text, row.font).ceil() as i32;
            match rows.last_mut().filter(|_| offset + own <= width) {
                Some(last) => last.others.push((offset, row)),
                None => {
                    offset = 0;
                    rows.push(row);
                }
            }
            // A symbol must be nearer to its own text than to the one before.
            offset += own + INDENT + 3 * KeyRow::GAP;
        }
        rows
    }

    /// Lays out the equation of each curve, and its remark. On a screen they are large, since they are what the plot
    /// is for.
    pub(super) fn equations(
        curves: &[(Look, String, String)],
        (width, page): (i32, Page),
    ) -> Vec<KeyRow> {
        let fonts: &[Font] = if page.width().is_none() {
            &[regular(19), regular(17)]
        } else {
            &[regular(14)]
        };
        let entries = curves
            .iter()
            .map(|(look, text, remark)| (Some(KeySymbol::Curve(*look)), &**text, &**remark));
        KeyRow::table(fonts, &entries.collect::<Vec<_>>(), width)
    }

    /// Lays out the remarks in one column beside the texts, in the first of `fonts` in which they fit. If there is
    /// none, each remark is below its text.
    fn table(
        fonts: &[Font],
        entries: &[(Option<KeySymbol>, &str, &str)],
        width: i32,
    ) -> Vec<KeyRow> {
        /// A browser that lacks the bundled font may use a wider one.
        const WIDEST_FONT: f64 = 1.22;
        let texts = |font| {
            entries
                .iter()
                .map(|entry| text_width(entry.1, font))
                .fold(0.0, f64::max)
        };
        let remarks = entries
            .iter()
            .map(|entry| text_width(entry.2, regular(13)))
            .fold(0.0, f64::max);
        let offset = |font| {
            if texts(font) > 0.0 {
                (WIDEST_FONT * texts(font)).ceil() as i32 + KeyRow::GAP
            } else {
                0
            }
        };
        let beside = fonts
            .iter()
            .copied()
            .find(|&font| f64::from(offset(font)) + remarks <= f64::from(width));
        let (font, remark_offset) =
            beside.map_or((fonts[fonts.len() - 1], 0), |font| (font, offset(font)));
        let row = |text: String, remark: String| KeyRow {
            symbol: None,
            text,
            font,
            remark,
            remark_offset,
            others: Vec::new(),
        };
        let rows = |&(symbol, text, remark): &(Option<KeySymbol>, &str, &str)| {
            let mut rows = if beside.is_some() {
                vec![row(text.to_owned(), remark.to_owned())]
            } else {
                let texts = layout::wrap_lines(&[text], font, width)
                    .into_iter()
                    .map(|text| row(text, String::new()));
                let remarks = layout::wrap_lines(&[remark], regular(13), width).into_iter();
                texts
                    .chain(remarks.map(|remark| row(String::new(), remark)))
                    .collect()
            };
            if let Some(first) = rows.first_mut() {
                first.symbol = symbol;
            }
            rows
        };
        entries.iter().flat_map(rows).collect()
    }

    fn draw(&self, canvas: &mut Canvas, (x, y): (i32, i32)) {
        if let Some(symbol) = self.symbol {
            symbol.draw(canvas, (x, y), SAMPLE);
        }
        self.others
            .iter()
            .for_each(|(offset, row)| row.draw(canvas, (x + offset, y)));
        canvas.write((x + INDENT, y), &self.text, self.font, INK);
        canvas.write(
            (x + INDENT + self.remark_offset, y),
            &self.remark,
            regular(13),
            MUTED,
        );
    }
}
