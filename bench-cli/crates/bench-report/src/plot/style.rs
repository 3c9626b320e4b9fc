//! Colours, markers, line styles and fonts.

use std::collections::BTreeSet;
use std::fmt;

use bench_analysis::Series;
use bench_data::record::Metric;
use node::StrategyKind;

/// The font of all text, regular weight.
pub(crate) const REGULAR: &[u8] = include_bytes!("../../assets/fonts/Roboto-Regular.ttf");
/// The font of titles.
pub(crate) const BOLD: &[u8] = include_bytes!("../../assets/fonts/Roboto-Bold.ttf");
/// The height of a line of text in ems.
pub(crate) const LINE: f64 = 1.24;
/// The font's family name.
pub(crate) const FAMILY: &str = "Roboto";
/// The SVG `font-family` list: the bundled font, followed by fallbacks for viewers that lack it.
pub(crate) const FAMILIES: &str = "Roboto, 'Helvetica Neue', Arial, sans-serif";

/// Red, green and blue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Colour(pub u8, pub u8, pub u8);

impl fmt::Display for Colour {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{:02X}{:02X}{:02X}", self.0, self.1, self.2)
    }
}

/// The background.
pub(crate) const WHITE: Colour = Colour(0xff, 0xff, 0xff);
/// The colour of text.
pub(crate) const INK: Colour = Colour(0x22, 0x22, 0x22);
/// The colour of secondary text and of axis lines.
pub(crate) const MUTED: Colour = Colour(0x59, 0x59, 0x59);
/// The colour of points in the background.
pub(crate) const PALE: Colour = Colour(0xa8, 0xa8, 0xa8);
/// The colour of grid lines.
pub(crate) const GRID: Colour = Colour(0xe3, 0xe3, 0xe3);

/// The shape of a point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Marker {
    Circle,
    Square,
    /// A square rotated by 45°.
    Diamond,
    /// A triangle pointing up.
    Triangle,
    /// A triangle pointing down.
    Wedge,
    /// A plus sign, which only the steady state has.
    Plus,
}

/// The style of a curve. The first few curves of a plot differ in colour and marker, so either distinguishes them.
/// Dashes mean the steady state in every figure, and dots a line that is neither measured nor fitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Look {
    /// The curve's colour. Most series use the colour-blind-safe Okabe–Ito palette.
    pub(crate) colour: Colour,
    /// The points' shape.
    pub(crate) marker: Marker,
    /// Length of dashes and of the gaps between them; `None` for a solid line.
    pub(crate) dash: Option<(i32, i32)>,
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
pub(super) const CRIMSON: Colour = Colour(0xb3, 0x12, 0x3f);
const INDIGO: Colour = Colour(0x45, 0x45, 0xd0);

/// Returns the look of a metric in the figure of one series. The median and the maximum have the two colours that differ most.
pub(crate) const fn of(metric: Metric) -> Look {
    let (colour, marker) = match metric {
        Metric::P50 | Metric::SteadyP50 => (BLUE, Marker::Circle),
        Metric::P95 => (PINK, Marker::Square),
        Metric::P99 => (TEAL, Marker::Diamond),
        Metric::Max => (VERMILION, Marker::Triangle),
        _ => (GREEN, Marker::Circle),
    };
    Look {
        colour,
        marker,
        dash: None,
    }
}

/// Returns the look of the steady state beside a median of this `colour`.
pub(super) const fn of_steady_state(colour: Colour) -> Look {
    Look {
        colour,
        marker: Marker::Plus,
        dash: Some((7, 4)),
    }
}

/// Assigns looks to the series of one plot. The first series of a strategy gets that strategy's look, which
/// is the same in every plot. The other series get the remaining colours, the strongest first.
pub(crate) fn of_series<'a>(series: impl IntoIterator<Item = &'a Series<'a>>) -> Vec<Look> {
    let series: Vec<&Series<'_>> = series.into_iter().collect();
    let has_timeouts = !series.iter().all(|series| series.is_unbatched());

    let mut strategies = BTreeSet::new();
    let mut fixed_looks = Vec::new();
    for series in &series {
        fixed_looks.push(match series.strategy() {
            // It takes no colour, so that the others have the same ones in plots that draw it as a level.
            _ if has_timeouts && series.is_unbatched() => Some(Look::solid(INK)),
            Some(strategy) if strategies.insert(strategy.name()) => of_strategy(strategy),
            _ => None,
        });
    }

    let taken: Vec<Look> = fixed_looks.iter().flatten().copied().collect();
    let mut colours = PALETTE.to_vec();
    colours.retain(|colour| taken.iter().all(|look| look.colour != *colour));
    let mut markers = MARKERS.to_vec();
    markers.push(Marker::Triangle);
    markers.sort_by_key(|marker| taken.iter().any(|look| look.marker == *marker));
    if !strategies.is_empty() && series.iter().any(|series| series.strategy().is_none()) {
        // Beside any strategies, a user's node has the same look: a colour and a marker that none of them has.
        colours.sort_by_key(|colour| *colour != TEAL);
        markers.sort_by_key(|marker| *marker != Marker::Triangle);
    }

    let mut free_looks = (0..).map(|index| of_other(index, &colours, &markers));
    fixed_looks
        .into_iter()
        .filter_map(|fixed| fixed.or_else(|| free_looks.next()))
        .collect()
}

/// Returns the fixed look of a strategy, if it has one.
pub(crate) const fn of_strategy(strategy: StrategyKind) -> Option<Look> {
    let (colour, marker) = match strategy {
        StrategyKind::Tree => (VERMILION, Marker::Diamond),
        StrategyKind::Hub => (BLUE, Marker::Circle),
        StrategyKind::Direct => (GREEN, Marker::Square),
        StrategyKind::Gossip => (PINK, Marker::Wedge),
        StrategyKind::Auto(_) => return None,
    };
    Some(Look {
        marker,
        ..Look::solid(colour)
    })
}

/// The colours of series. Those that resemble an earlier one come last.
const PALETTE: [Colour; 11] = [
    BLUE, VERMILION, GREEN, PINK, BROWN, SKY, TEAL, ORANGE, OLIVE, CRIMSON, INDIGO,
];

/// The markers that tell apart series of one colour.
pub(super) const MARKERS: [Marker; 4] = [
    Marker::Circle,
    Marker::Diamond,
    Marker::Square,
    Marker::Wedge,
];

fn of_other(index: usize, colours: &[Colour], markers: &[Marker]) -> Look {
    // A colour that comes back gets another marker.
    Look {
        marker: markers[index % markers.len()],
        ..Look::solid(colours[index % MAX_COLOURS.min(colours.len())])
    }
}

/// How many series without a strategy have colours of their own.
pub(super) const MAX_COLOURS: usize = 8;

/// The light end of the sequential colour scale.
pub(crate) const LIGHT: Colour = Colour(0x8f, 0xb8, 0xde);
/// The dark end of the sequential colour scale.
pub(crate) const DARK: Colour = Colour(0x12, 0x2a, 0x54);

/// Interpolates linearly between two colours; `share` runs from 0 to 1.
pub(crate) fn between(
    Colour(r, g, b): Colour,
    Colour(red, green, blue): Colour,
    share: f64,
) -> Colour {
    let mix = |from: u8, to: u8| {
        (f64::from(from) + (f64::from(to) - f64::from(from)) * share).round() as u8
    };
    Colour(mix(r, red), mix(g, green), mix(b, blue))
}

/// Darkens a colour enough for small text on white.
pub(crate) fn darker(Colour(red, green, blue): Colour) -> Colour {
    let [red, green, blue] = [red, green, blue].map(|part| (f64::from(part) * 0.72) as u8);
    Colour(red, green, blue)
}

#[cfg(test)]
mod tests {
    use bench_data::examples::{of_program, of_strategy};
    use bench_data::record::RunRecord;

    use super::*;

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
    fn a_strategy_keeps_its_colour_and_marker_and_is_solid_alone() {
        let with = |strategy| of_strategy(strategy, 50);
        let [hub, tree, direct] = [StrategyKind::Hub, StrategyKind::Tree, StrategyKind::Direct];
        let all = looks(&[
            with(direct),
            of_program("mine.py", 50),
            with(hub),
            with(tree),
        ]);
        for alone in [tree, hub, direct] {
            let (name, look) = looks(&[with(alone)]).remove(0);
            let (_, among_others) = all.iter().find(|(other, _)| *other == name).unwrap();
            assert_eq!(
                look,
                Look {
                    dash: None,
                    ..*among_others
                }
            );
        }
    }

    #[test]
    fn no_two_series_of_a_picture_look_alike() {
        let record = |strategy, node_count| {
            of_strategy(strategy, 50).with(|record| record.run.settings.node_count = node_count)
        };
        let records: Vec<RunRecord> = [StrategyKind::Hub, StrategyKind::Tree, StrategyKind::Direct]
            .into_iter()
            .flat_map(|strategy| (2..6).map(move |node_count| record(strategy, node_count)))
            .collect();
        let all = looks(&records);
        let mut seen: Vec<Look> = Vec::new();
        for (name, look) in all {
            assert!(!seen.contains(&look), "{name}: {look:?}");
            seen.push(look);
        }
    }

    #[test]
    fn a_users_only_series_is_solid_blue() {
        assert_eq!(looks(&[of_program("mine.py", 50)])[0].1, Look::solid(BLUE));
    }
}
