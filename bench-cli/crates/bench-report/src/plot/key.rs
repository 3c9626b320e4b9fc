//! The symbols in the legend ("key") of a figure with fitted lines.

use super::canvas::{Canvas, RADIUS};
use super::shapes;
use super::style::PALE;
use super::style::{Colour, Look, MUTED};

/// The opacity of a confidence band, in the chart and in the legend.
pub(super) const BAND_OPACITY: f64 = 0.14;

/// A text in the legend, and the symbol that it explains.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct KeyEntry {
    pub(super) symbol: Option<KeySymbol>,
    pub(super) text: String,
}

impl KeyEntry {
    pub(super) fn new(symbol: KeySymbol, text: impl Into<String>) -> KeyEntry {
        KeyEntry {
            symbol: Some(symbol),
            text: text.into(),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum KeySymbol {
    Curve(Look),
    /// A narrow [`KeySymbol::Curve`] for the inside of a chart, where a marker alone would look like a run.
    Line(Look),
    Run(Look),
    Hollow,
    Star(Colour),
    /// The outline of a star, which surrounds the runs of a recommended configuration.
    OpenStar(Colour),
    Level(Look),
    Failed,
    Late,
    /// A larger, open marker around that of another series.
    Coinciding,
    /// A confidence band around a line of this colour.
    Band(Colour),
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
            KeySymbol::Line(look) => {
                canvas.path(&[start, end], look, 2.0);
                canvas.marker(centre, look, 0.6 * RADIUS);
            }
            KeySymbol::Run(look) => canvas.marker(centre, look, RADIUS),
            KeySymbol::Level(look) => canvas.path(&[start, end], look, 1.3),
            KeySymbol::Hollow => canvas.hollow_marker(centre, Look::solid(MUTED), RADIUS),
            KeySymbol::Star(colour) => canvas.coloured_star(centre, colour),
            KeySymbol::OpenStar(colour) => canvas.star_around(centre, colour, 8.0),
            KeySymbol::Failed => canvas.add([shapes::failure(centre)]),
            KeySymbol::Late => canvas.add([shapes::frame(centre)]),
            KeySymbol::Coinciding => {
                canvas.marker(centre, Look::solid(PALE), 6.0);
                canvas.add([shapes::rimless_marker(centre, Look::solid(MUTED), 3.0)]);
            }
            KeySymbol::Band(colour) => {
                let (x, y) = centre;
                canvas.shade(
                    [(x - 8.0, y - 5.0), (x + 8.0, y + 5.0)],
                    colour,
                    BAND_OPACITY,
                );
            }
        }
    }
}
