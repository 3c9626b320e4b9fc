//! Colours, markers, line styles and fonts.

use std::collections::BTreeSet;
use std::fmt;

use node::StrategyKind;

use bench_sweep::analysis::Series;
use bench_sweep::record::Quantile;

/// The font of all text, regular weight.
pub const REGULAR: &[u8] = include_bytes!("../../assets/fonts/Roboto-Regular.ttf");
/// The font of titles.
pub const BOLD: &[u8] = include_bytes!("../../assets/fonts/Roboto-Bold.ttf");
/// The height of a line of text in ems.
pub const LINE: f64 = 1.24;
/// The font's family name.
pub const FAMILY: &str = "Roboto";
/// The SVG `font-family` list: the bundled font, followed by fallbacks for viewers that lack it.
pub const FAMILIES: &str = "Roboto, 'Helvetica Neue', Arial, sans-serif";

/// Red, green and blue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Colour(pub u8, pub u8, pub u8);

impl fmt::Display for Colour {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{:02X}{:02X}{:02X}", self.0, self.1, self.2)
    }
}

/// The background.
pub const WHITE: Colour = Colour(0xff, 0xff, 0xff);
/// The colour of text.
pub const INK: Colour = Colour(0x22, 0x22, 0x22);
/// The colour of secondary text and of axis lines.
pub const MUTED: Colour = Colour(0x59, 0x59, 0x59);
/// The colour of points in the background.
pub const PALE: Colour = Colour(0xa8, 0xa8, 0xa8);
/// The colour of grid lines.
pub const GRID: Colour = Colour(0xe3, 0xe3, 0xe3);

/// The shape of a point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Marker {
    Circle,
    Square,
    /// A square rotated by 45°.
    Diamond,
    /// A triangle pointing up.
    Triangle,
}

/// The style of a curve. The first few curves of a plot differ in colour, marker and dash pattern, so any one
/// of the three distinguishes them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Look {
    /// The curve's colour. Most series use the colour-blind-safe Okabe–Ito palette.
    pub colour: Colour,
    /// The points' shape.
    pub marker: Marker,
    /// Length of dashes and of the gaps between them; `None` for a solid line.
    pub dash: Option<(i32, i32)>,
}

impl Look {
    /// A solid line with round markers.
    pub(super) const fn solid(colour: Colour) -> Look {
        Look {
            colour,
            marker: Marker::Circle,
            dash: None,
        }
    }
}

pub(super) const BLUE: Colour = Colour(0x00, 0x72, 0xb2);
pub(super) const GREEN: Colour = Colour(0x00, 0x9e, 0x73);
pub(super) const VERMILION: Colour = Colour(0xd5, 0x5e, 0x00);
pub(super) const ORANGE: Colour = Colour(0xe6, 0x9f, 0x00);
const SKY: Colour = Colour(0x56, 0xb4, 0xe9);
const PINK: Colour = Colour(0xcc, 0x79, 0xa7);
const TEAL: Colour = Colour(0x11, 0x4b, 0x4b);
const BROWN: Colour = Colour(0x7f, 0x4f, 0x24);
const OLIVE: Colour = Colour(0x7f, 0xa0, 0x1e);
const CRIMSON: Colour = Colour(0xb3, 0x12, 0x3f);
const INDIGO: Colour = Colour(0x45, 0x45, 0xd0);

/// Returns the look of a quantile: darker for higher quantiles, in a hue that no series uses. Lines are solid
/// because dashes mark a poor fit.
pub const fn of(quantile: Quantile) -> Look {
    let (colour, marker) = match quantile {
        Quantile::P50 => (Colour(0xc0, 0x92, 0xd6), Marker::Circle),
        Quantile::P95 => (Colour(0x93, 0x4f, 0xb5), Marker::Square),
        Quantile::P99 => (Colour(0x6c, 0x2d, 0x8c), Marker::Diamond),
        Quantile::Max => (Colour(0x3f, 0x0f, 0x5c), Marker::Triangle),
    };
    Look {
        colour,
        marker,
        dash: None,
    }
}

/// Assigns looks to the series of one plot. The first series of a strategy gets that strategy's look, which
/// is the same in every plot. All other series cycle through a second palette.
pub fn of_series<'a>(series: impl IntoIterator<Item = &'a Series<'a>>) -> Vec<Look> {
    let series: Vec<&Series<'_>> = series.into_iter().collect();
    let has_timeouts = !series.iter().all(|series| series.is_unbatched());
    let mut taken = BTreeSet::new();
    let mut others = 0;
    let look = |series: &Series<'_>| {
        // It takes no colour, so that the others have the same ones in plots that draw it as a level.
        if has_timeouts && series.is_unbatched() {
            return Look::solid(INK);
        }
        let own = series
            .strategy()
            .filter(|strategy| taken.insert(strategy.name()))
            .and_then(of_strategy);
        own.unwrap_or_else(|| {
            others += 1;
            of_other(others - 1)
        })
    };
    series.into_iter().map(look).collect()
}

/// Returns the fixed look of a strategy, if it has one.
pub const fn of_strategy(strategy: StrategyKind) -> Option<Look> {
    let (colour, marker, dash) = match strategy {
        StrategyKind::Tree => (VERMILION, Marker::Triangle, Some((12, 4))),
        StrategyKind::Hub => (BLUE, Marker::Circle, None),
        StrategyKind::Direct => (GREEN, Marker::Square, Some((5, 4))),
        StrategyKind::Auto(_) => return None,
    };
    Some(Look {
        colour,
        marker,
        dash,
    })
}

fn of_other(index: usize) -> Look {
    const COLOURS: [Colour; MAX_COLOURS] = [ORANGE, SKY, BROWN, PINK, TEAL, OLIVE, CRIMSON, INDIGO];
    const MARKERS: [Marker; 4] = [
        Marker::Diamond,
        Marker::Triangle,
        Marker::Square,
        Marker::Circle,
    ];
    const DASHES: [Option<(i32, i32)>; 4] = [Some((2, 3)), Some((12, 4)), Some((5, 4)), None];
    // A colour that comes back gets another marker.
    let of_four = (index + index / COLOURS.len()) % MARKERS.len();
    Look {
        colour: COLOURS[index % COLOURS.len()],
        marker: MARKERS[of_four],
        dash: DASHES[of_four],
    }
}

/// How many series without a strategy have colours of their own.
pub(super) const MAX_COLOURS: usize = 8;

/// The light end of the sequential colour scale.
pub const LIGHT: Colour = Colour(0x8f, 0xb8, 0xde);
/// The dark end of the sequential colour scale.
pub const DARK: Colour = Colour(0x12, 0x2a, 0x54);

/// Interpolates linearly between two colours; `share` runs from 0 to 1.
pub fn between(Colour(r, g, b): Colour, Colour(red, green, blue): Colour, share: f64) -> Colour {
    let mix = |from: u8, to: u8| {
        (f64::from(from) + (f64::from(to) - f64::from(from)) * share).round() as u8
    };
    Colour(mix(r, red), mix(g, green), mix(b, blue))
}

/// Darkens a colour enough for small text on white.
pub fn darker(Colour(red, green, blue): Colour) -> Colour {
    let [red, green, blue] = [red, green, blue].map(|part| (f64::from(part) * 0.72) as u8);
    Colour(red, green, blue)
}

#[cfg(test)]
mod tests {
    use super::*;
    use bench_sweep::examples::{of_program, of_strategy};
    use bench_sweep::record::RunRecord;

    fn looks(records: &[RunRecord]) -> Vec<(String, Look)> {
        let series = Series::group(records);
        let looks = of_series(&series);
        series
            .into_iter()
            .map(|series| series.name)
            .zip(looks)
            .collect()
    }

    #[test]
    fn a_strategy_looks_the_same_whatever_it_is_drawn_with() {
        let with = |strategy| of_strategy(strategy, 50);
        let [hub, tree, direct] = [StrategyKind::Hub, StrategyKind::Tree, StrategyKind::Direct];
        let all = looks(&[
            with(direct),
            of_program("mine.py", 50),
            with(hub),
            with(tree),
        ]);
        for alone in [tree, hub, direct] {
            assert!(
                all.contains(&looks(&[with(alone)])[0]),
                "{alone:?}: {all:?}"
            );
        }
    }

    #[test]
    fn no_two_series_of_a_picture_and_no_quantile_look_alike() {
        let record = |strategy, node_count| {
            of_strategy(strategy, 50).with(|record| record.run.settings.node_count = node_count)
        };
        let records: Vec<RunRecord> = [StrategyKind::Hub, StrategyKind::Tree, StrategyKind::Direct]
            .into_iter()
            .flat_map(|strategy| (2..6).map(move |node_count| record(strategy, node_count)))
            .collect();
        let all = looks(&records);
        let mut seen: Vec<Look> = Quantile::ALL.map(of).to_vec();
        for (name, look) in all {
            assert!(!seen.contains(&look), "{name}: {look:?}");
            seen.push(look);
        }
        let of_quantile = |look: &Look| {
            Quantile::ALL
                .iter()
                .any(|quantile| of(*quantile).colour == look.colour)
        };
        assert!(!seen[Quantile::ALL.len()..].iter().any(of_quantile));
    }
}
