//! Plots as HTML figures.

use bench_test::output::html::file_link;
use maud::{Markup, PreEscaped, html};

use crate::Picture;

/// From this width on, in pixels, a plot has a row of the page for itself.
const WIDE: u32 = 1000;

/// A plot with a description for those who cannot see it, and links to its files; the links alone if it is
/// not `embedded`.
pub fn picture(picture: &Picture, embedded: bool) -> Markup {
    let Picture { name, caption, svg } = picture;
    let link = |extension| file_link(&format!("{name}.{extension}"), extension);
    html! {
        figure class=[(embedded && width(svg) >= WIDE).then_some("full")] {
            @if embedded {
                div class="picture" role="img" aria-label=(caption) { (PreEscaped(svg)) }
            }
            figcaption { (caption) " (" (link("svg")) " · " (link("png")) ")" }
        }
    }
}

/// The width of a plot in pixels.
fn width(svg: &str) -> u32 {
    let digits = svg.split_once("width=\"").and_then(|(_, rest)| rest.split_once('"'));
    digits.and_then(|(digits, _)| digits.parse().ok()).unwrap_or_default()
}
