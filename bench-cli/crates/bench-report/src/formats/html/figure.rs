//! Plots as HTML figures.

use bench_evidence::output::html::file_link;
use maud::{Html, html};

use crate::Picture;
use crate::plot::{HEAT_MAP, versions};

/// Plots at least this wide, in pixels, span the whole width of the page.
const MIN_FULL_WIDTH: u32 = 1000;
/// Plots at least this high, in pixels, could not be read if two shared a printed page.
const MIN_TALL_HEIGHT: u32 = 700;

/// Renders a plot with its caption and links to its files. The image is omitted unless `embedded` is set.
pub(crate) fn picture(picture: &Picture, embedded: bool) -> Html {
    let Picture { name, caption, svg } = picture;
    let link = |extension| file_link(&format!("{name}.{extension}"), extension);
    html! {
        figure.full[embedded && pixels(svg, "width") >= MIN_FULL_WIDTH].tall[embedded && pixels(svg, "height") >= MIN_TALL_HEIGHT] {
            @if embedded {
                // Dark mode would invert the shades that the heat map's caption explains.
                div.picture.shaded[name.ends_with(HEAT_MAP)] role="img" aria-label=(caption) { (Html::from_already_escaped(svg.to_string())) }
            }
            @if name == versions::NAME {
                figcaption { (caption) ". " code { "bench-cli plot --versions" } " writes it to a file." }
            } @else {
                figcaption { (caption) " (" (link("svg")) " · " (link("png")) ")" }
            }
        }
    }
}

/// Like [`picture`], but a narrow screen shows the layout `narrow` instead.
pub(super) fn responsive(wide: &Picture, narrow: Option<&Picture>) -> Html {
    let Some(narrow) = narrow else {
        return picture(wide, true);
    };
    let svg = wide
        .svg
        .replacen("<svg ", r#"<svg class="wide-layout" "#, 1)
        + &narrow
            .svg
            .replacen("<svg ", r#"<svg class="narrow-layout" "#, 1);
    picture(
        &Picture {
            svg,
            ..wide.clone()
        },
        true,
    )
}

/// Returns the first `attribute` of `svg`, or 0 if there is none.
fn pixels(svg: &str, attribute: &str) -> u32 {
    let digits = svg
        .split_once(&format!("{attribute}=\""))
        .and_then(|(_, rest)| rest.split_once('"'));
    digits
        .and_then(|(digits, _)| digits.parse().ok())
        .unwrap_or_default()
}
