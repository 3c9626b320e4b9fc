//! The HTML building blocks that all pages share.
//!
//! Pages are `maud` templates, which escape everything except [`Html`]. Use [`Html::from_already_escaped`] only for our own
//! CSS, JavaScript and SVG plots, and for data that has been made safe for a `<script>` element.

use maud::{DOCTYPE, Html, html};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::markup::is_unprintable;
use super::sheet::Sheet;
use crate::spacing::evenly_spaced;

const STYLE: &str = include_str!("style.css");

/// Allows inline styles and scripts, and forbids loading anything else.
const CONTENT_SECURITY_POLICY: &str =
    "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; img-src data:";

/// The maximum number of rows in a table. Nobody reads more, and they slow the browser down.
pub const MAX_ROWS: usize = 1000;

/// Renders a self-contained page, which reloads itself every `refresh` seconds.
///
/// Control characters in `title` and `body` become U+FFFD. `scripts` follows the body unchanged.
pub fn document(title: &str, refresh: Option<u32>, body: Html, scripts: Html) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta http-equiv="Content-Security-Policy" content=(CONTENT_SECURITY_POLICY);
                @if let Some(seconds) = refresh {
                    meta http-equiv="refresh" content=(seconds);
                }
                meta name="viewport" content="width=device-width, initial-scale=1";
                // Without an icon, Firefox asks for one, which the policy blocks.
                link rel="icon" href="data:,";
                title { (printable(html! { (title) })) }
                style { (Html::from_already_escaped_const(STYLE)) }
            }
            body {
                (printable(body)) (scripts)
                @if refresh.is_some() { script { (Html::from_already_escaped_const(include_str!("scroll.js"))) } }
            }
        }
        "\n"
    };
    page.into_string()
}

/// Replaces control characters, which `maud` passes through, with U+FFFD.
pub(crate) fn printable(markup: Html) -> Html {
    Html::from_already_escaped(markup.into_string().replace(is_unprintable, "\u{fffd}"))
}

/// Renders text with no-break spaces between a number and its unit, and around `±`.
pub fn prose(text: &str) -> Html {
    const UNITS: [&str; 4] = ["ms", "s", "µs", "%"];
    let is_unit = |word: &str| UNITS.contains(&word.trim_end_matches([',', ';', ':', '.', ')']));
    let mut words = text.split(' ');
    let mut previous = words.next().unwrap_or_default();
    let mut joined = previous.to_owned();
    for word in words {
        let is_quantity = previous.ends_with(|last: char| last.is_ascii_digit()) && is_unit(word);
        joined.push(if is_quantity || previous == "±" || word == "±" {
            '\u{a0}'
        } else {
            ' '
        });
        joined.push_str(word);
        previous = word;
    }
    html! { (joined) }
}

/// Returns a caption suffix that points to `file` if `rows` exceeds [`MAX_ROWS`], and otherwise "".
pub fn truncation_note(rows: usize, file: &str) -> String {
    if rows > MAX_ROWS {
        format!(" ({MAX_ROWS} of {rows}, evenly spaced; {file} has all)")
    } else {
        String::new()
    }
}

/// Renders up to [`MAX_ROWS`] evenly spaced rows of `sheet`, with the first column as row headers.
pub fn sheet(caption: &str, sheet: &Sheet) -> Html {
    let header: Vec<(&str, bool)> = (0..)
        .zip(&sheet.header)
        .map(|(n, name)| (name.as_str(), !sheet.numbers.contains(&n)))
        .collect();
    let caption = caption.to_owned() + &truncation_note(sheet.rows.len(), "the summary");
    let rows = html! {
        @for row in evenly_spaced(sheet.rows.len(), MAX_ROWS) {
            tr {
                @for (column, cell) in sheet.rows[row].iter().enumerate() {
                    @if column == 0 {
                        th scope="row" { (cell) }
                    } @else if let Some((value, remark)) = cell.split_once(" (") {
                        // Show a parenthesised range or remark in small print, to leave room for more
                        // columns.
                        td { (value) " " small { "(" (remark) } }
                    } @else if let Some(limits) = cell.strip_prefix("missed: ") {
                        td class="failed" { "missed: " small { (limits) } }
                    } @else if let Some(verdict) = ["passed", "failed"].into_iter().find(|verdict| cell.trim_end_matches([' ', '★']) == *verdict) {
                        td class=(verdict) { (cell) }
                    } @else {
                        td { (cell) }
                    }
                }
            }
        }
    };
    table(
        &caption,
        sheet.has_two_keys.then_some("two-keys"),
        &header,
        rows,
    )
}

/// Wraps `<tr>` elements in a table that scrolls horizontally. `header` has the title of each column, and
/// whether the column holds text (aligned left) rather than numbers.
pub fn table(caption: &str, class: Option<&str>, header: &[(&str, bool)], rows: Html) -> Html {
    html! {
        div class="wide" tabindex="0" role="region" aria-label=(caption) {
            table class=[class] {
                caption { (caption) }
                thead {
                    tr {
                        @for &(title, is_text) in header {
                            th scope="col" class=[is_text.then_some("text")] { (title) }
                        }
                    }
                }
                tbody { (rows) }
            }
        }
    }
}

/// Percent-encodes `path` as a URL relative to the page's folder.
pub fn relative_url(path: &str) -> String {
    // The dot keeps the URL relative even if the path begins with a slash or looks like a scheme.
    format!("./{}", percent_encode(path))
}

/// Percent-encodes every byte of `path` except slashes and the unreserved characters of RFC 3986.
pub fn percent_encode(path: &str) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'_')
        .remove(b'.')
        .remove(b'~')
        .remove(b'/');
    utf8_percent_encode(path, ESCAPED).to_string()
}

/// Renders a link to `path`, which is relative to the page's folder.
pub fn file_link(path: &str, label: &str) -> Html {
    html! { a href=(relative_url(path)) { (label) } }
}

/// Concatenates `items` with `separator` between them.
pub fn join(items: impl IntoIterator<Item = Html>, separator: &str) -> Html {
    html! {
        @for (index, item) in items.into_iter().enumerate() {
            @if index > 0 { (separator) }
            (item)
        }
    }
}

/// Renders a bulleted list with one item per line.
pub fn list(lines: &[String]) -> Html {
    html! { ul { @for line in lines { li { (prose(line)) } } } }
}

/// Renders pairs of a name and a value as a description list.
pub fn definitions(pairs: &[(&str, String)]) -> Html {
    html! { dl { @for (name, value) in pairs { div { dt { (name) } dd { (prose(value)) } } } } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_stays_with_its_unit_and_its_margin() {
        assert_eq!(
            prose("max 409 ± 41 ms (at 5 %), 3 runs < 2 s").into_string(),
            "max 409\u{a0}±\u{a0}41\u{a0}ms (at 5\u{a0}%), 3 runs &lt; 2\u{a0}s"
        );
    }

    #[test]
    fn links_are_always_relative() {
        let link = file_link("runs/a b/log.txt", "a&b").into_string();
        assert_eq!(link, "<a href=\"./runs/a%20b/log.txt\">a&amp;b</a>");
        assert_eq!(
            relative_url("javascript:alert(1)"),
            "./javascript%3Aalert%281%29"
        );
        assert_eq!(relative_url("//host/x"), ".///host/x");
    }

    #[test]
    fn control_characters_do_not_reach_a_page() {
        let text = "a\u{1b}[0m\u{0}\r\u{9b}\tb\n";
        let page = document(
            text,
            None,
            html! { p title=(text) { (text) } },
            Html::default(),
        );
        assert_eq!(
            page.matches("a\u{fffd}[0m\u{fffd}\u{fffd}\u{fffd}\tb\n")
                .count(),
            3,
            "{page}"
        );
    }
}
