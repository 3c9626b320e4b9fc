//! Plots as HTML figures.

use bench_test::output::html::file_link;
use bench_test::output::markup::escape;

use crate::Picture;

/// From this width on, in pixels, a plot has a row of the page for itself.
const WIDE: u32 = 1000;

/// A plot with a description for those who cannot see it, and links to its files; the links alone if it is
/// not `embedded`.
pub fn picture(picture: &Picture, embedded: bool) -> String {
    let Picture { name, caption, svg } = picture;
    let label = format!("<svg role=\"img\" aria-label=\"{}\" ", escape(caption));
    let class = if width(svg) >= WIDE && embedded { " class=\"full\"" } else { "" };
    let svg = if embedded { svg.replacen("<svg ", &label, 1) } else { String::new() };
    let [file, bitmap] = ["svg", "png"].map(|extension| format!("{name}.{extension}"));
    format!(
        "<figure{class}><div class=\"picture\">\n{}</div><figcaption>{} ({} · {})</figcaption></figure>\n",
        svg,
        escape(caption),
        file_link(&file, "svg"),
        file_link(&bitmap, "png"),
    )
}

/// The width of a plot in pixels.
fn width(svg: &str) -> u32 {
    let digits = svg.split_once("width=\"").and_then(|(_, rest)| rest.split_once('"'));
    digits.and_then(|(digits, _)| digits.parse().ok()).unwrap_or_default()
}
