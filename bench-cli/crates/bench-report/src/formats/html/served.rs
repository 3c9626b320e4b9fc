//! Adapts stored pages to `serve`, which knows what a file cannot: whether its command is running, and where its links lead.

use bench_evidence::output::html;
use maud::{Html, html};

use super::header::RUNNING;
use super::report::REFRESH_SECONDS;

const STOPPED: &str = " stopped (its command resumes it), and unfinished: ";
/// Begins the paragraph with the command that resumes a sweep.
const RESUME: &str = r#"<p class="step resume">"#;
/// The last rule of a stored page's content security policy.
const LAST_RULE: &str = "img-src data:";

/// Returns the report of a running command. The `stored` one may be from an earlier command.
pub fn running_report(stored: &str) -> String {
    let page = with_link_to_index(stored);
    if page.contains(&refresh()) {
        return page;
    }

    let notice = html! { p class="progress" { (RUNNING) "the result below may be that of an earlier command" } };
    without_resume(&page)
        .replacen("</head>", &format!("{}</head>", refresh()), 1)
        .replacen(
            "</header>",
            &format!("{}</header>", notice.into_string()),
            1,
        )
}

/// Returns a page for a running command that has no report yet, or is moving it.
pub fn awaited_report(title: &str) -> String {
    let body = html! { header { h1 { (title) } p class="progress" { (RUNNING) "there is no report yet" } } };
    with_link_to_index(&html::document(
        title,
        Some(REFRESH_SECONDS),
        body,
        Html::default(),
    ))
}

/// Returns a report whose command has ended, or was killed before it could say so. The page reloads itself only when
/// the server gives it another `etag`, since a reload closes what the reader has opened.
pub fn resting_report(stored: &str, etag: &str) -> String {
    let mut page = with_link_to_index(stored);
    if page.contains(&refresh()) {
        page = page
            .replacen(&refresh(), "", 1)
            .replacen(RUNNING, STOPPED, 1);
    }

    let watch = html! {
        script data-etag=(etag) data-seconds=(REFRESH_SECONDS) { (Html::from_already_escaped_const(include_str!("watch.js"))) }
    };
    page.replacen(LAST_RULE, &format!("{LAST_RULE}; connect-src 'self'"), 1)
        .replacen("</head>", &format!("{}</head>", watch.into_string()), 1)
}

/// Turns each link into its text unless its address `leads_somewhere`.
pub fn without_dead_links(page: &str, leads_somewhere: impl Fn(&str) -> bool) -> String {
    const START: &str = "<a href=\"";
    let mut pieces = page.split(START);
    let mut kept = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let address = piece.split('"').next().unwrap_or_default();
        match piece.split_once('>') {
            Some((_, text)) if !leads_somewhere(address) => kept += &text.replacen("</a>", "", 1),
            _ => kept.extend([START, piece]),
        }
    }
    kept
}

fn refresh() -> String {
    html! { meta http-equiv="refresh" content=(REFRESH_SECONDS); }.into_string()
}

fn with_link_to_index(page: &str) -> String {
    let link = html! { nav { a href="/" { "all sweeps and tests" } } }.into_string();
    page.replacen("<header>", &format!("<header>{link}"), 1)
}

fn without_resume(page: &str) -> String {
    let Some((before, rest)) = page.split_once(RESUME) else {
        return page.to_owned();
    };
    let after = rest.split_once("</p>").map_or("", |(_, after)| after);
    format!("{before}{after}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dead_link_keeps_its_text() {
        let page = r#"<a href="./a" download>one</a> · <a href="./gone"><b>two</b></a> <a href="./a">three</a>"#;
        assert_eq!(
            without_dead_links(page, |address| address == "./a"),
            r#"<a href="./a" download>one</a> · <b>two</b> <a href="./a">three</a>"#
        );
    }
}
