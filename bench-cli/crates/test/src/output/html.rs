//! Pieces of HTML. Text from users and nodes is escaped here.

use std::fmt::Write as _;

use super::sheet::Sheet;
use crate::output::markup::escape;
use crate::spacing::evenly_spaced;

/// The style of every page.
const STYLE: &str = include_str!("style.css");

/// A whole page, which may load its own style and script, and nothing from anywhere. It loads itself again
/// after `refresh` seconds.
pub fn document(title: &str, refresh: Option<u32>, body: &str) -> String {
    let refresh = refresh.map(|seconds| format!("<meta http-equiv=\"refresh\" content=\"{seconds}\">\n"));
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'; \
         script-src 'unsafe-inline'\">\n{}\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <title>{}</title>\n<style>\n{STYLE}</style>\n</head>\n<body>\n{body}</body>\n</html>\n",
        refresh.unwrap_or_default(),
        escape(title)
    )
}

/// Text as HTML, in which no line breaks between a number and its unit or its margin.
pub fn prose(text: &str) -> String {
    const UNITS: [&str; 4] = ["ms", "s", "µs", "%"];
    let is_unit = |word: &str| UNITS.contains(&word.trim_end_matches([',', ';', ':', '.', ')']));
    let mut words = text.split(' ');
    let mut last = words.next().unwrap_or_default();
    let mut html = escape(last);
    for word in words {
        let is_value = last.ends_with(|last: char| last.is_ascii_digit()) && is_unit(word);
        html.push(if is_value || last == "±" || word == "±" { '\u{a0}' } else { ' ' });
        html.push_str(&escape(word));
        last = word;
    }
    html
}

/// The most rows of a table: more are not read, and make a browser slow.
pub const MAX_ROWS: usize = 1000;

/// How many of all rows a table has, as the end of its caption; empty if it has all.
pub fn shown_of(all: usize, file: &str) -> String {
    if all > MAX_ROWS {
        format!(" ({MAX_ROWS} of {all}, evenly spaced; {file} has all)")
    } else {
        String::new()
    }
}

/// A table whose first column names its rows.
pub fn table(caption: &str, sheet: &Sheet) -> String {
    let header: Vec<(&str, bool)> =
        (0..).zip(&sheet.header).map(|(n, name)| (name.as_str(), !sheet.numbers.contains(&n))).collect();
    let caption = caption.to_owned() + &shown_of(sheet.rows.len(), "the summary");
    let mut html = open(&caption, "", &header);
    for cells in evenly_spaced(sheet.rows.len(), MAX_ROWS).into_iter().map(|row| &sheet.rows[row]) {
        html.push_str("<tr>");
        for (column, cell) in cells.iter().enumerate() {
            let _ = match cell.split_once(" (") {
                _ if column == 0 => write!(html, "<th scope=\"row\">{}</th>", escape(cell)),
                // A range or a remark leaves room for more columns.
                Some((value, remark)) => {
                    write!(html, "<td>{} <small>({}</small></td>", escape(value), escape(remark))
                }
                None => write!(html, "<td>{}</td>", escape(cell)),
            };
        }
        html.push_str("</tr>\n");
    }
    html + CLOSE
}

/// The start of a table, up to its first row. Each column has a name, and is text or not, that is, numbers.
pub fn open(caption: &str, class: &str, header: &[(&str, bool)]) -> String {
    let mut html = format!(
        "<div class=\"wide\" tabindex=\"0\" role=\"region\" aria-label=\"{0}\">\
         <table class=\"{class}\"><caption>{0}</caption>\n<thead><tr>",
        escape(caption)
    );
    for &(name, is_text) in header {
        let class = if is_text { " class=\"text\"" } else { "" };
        let _ = write!(html, "<th scope=\"col\"{class}>{}</th>", escape(name));
    }
    html + "</tr></thead>\n<tbody>\n"
}

/// The end of a table.
pub const CLOSE: &str = "</tbody></table></div>\n";

/// The address of a file below the page's own folder.
pub fn address(path: &str) -> String {
    let encoded = path.bytes().map(|byte| match byte {
        b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' | b'.' | b'~' | b'/' => {
            char::from(byte).to_string()
        }
        other => format!("%{other:02X}"),
    });
    // The dot makes every path relative, also one that begins with a slash or looks like a protocol.
    format!("./{}", encoded.collect::<String>())
}

/// A link to a file below the page's own folder, shown as `label`.
pub fn file_link(path: &str, label: &str) -> String {
    format!("<a href=\"{}\">{}</a>", address(path), escape(label))
}

/// Lines as a list.
pub fn list<'a>(lines: impl IntoIterator<Item = &'a String>) -> String {
    let lines = lines.into_iter().map(|line| format!("<li>{}</li>\n", prose(line)));
    format!("<ul>\n{}</ul>\n", lines.collect::<String>())
}

/// A list of names and values.
pub fn definitions(pairs: &[(&str, String)]) -> String {
    let mut html = "<dl>\n".to_owned();
    for (name, value) in pairs {
        let _ = writeln!(html, "<div><dt>{}</dt><dd>{}</dd></div>", escape(name), prose(value));
    }
    html + "</dl>\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_stays_with_its_unit_and_its_margin() {
        assert_eq!(
            prose("max 409 ± 41 ms (at 5 %), 3 runs < 2 s"),
            "max 409\u{a0}±\u{a0}41\u{a0}ms (at 5\u{a0}%), 3 runs &lt; 2\u{a0}s"
        );
    }

    #[test]
    fn a_link_never_leaves_the_folder_by_its_looks() {
        assert_eq!(file_link("runs/a b/log.txt", "a&b"), "<a href=\"./runs/a%20b/log.txt\">a&amp;b</a>");
        for (path, target) in
            [("javascript:alert(1)", "./javascript%3Aalert%281%29"), ("//host/x", ".///host/x")]
        {
            assert!(
                file_link(path, path).starts_with(&format!("<a href=\"{target}\">")),
                "{}",
                file_link(path, path)
            );
        }
    }
}
