//! `run.html`: the verdict of one run, a diagram of its messages over time, and message statistics.
//!
//! The page is self-contained. [`data`] encodes the run for four scripts: `axis.js` decodes the data,
//! `draw.js` draws the visible part of the diagram into the elements of [`view`], `search.js` finds a value's
//! messages, and `view.js` handles input. `load.js` starts them once it has decompressed the data. Everything else, including the statistics of
//! [`sent`], is static HTML that can be read without JavaScript.

mod data;
mod sent;
mod staleness;
mod svg;
mod view;

use std::ops::Range;
use std::path::Path;
use std::{fs, io};

use bench_harness::address::NodeId;
use bench_harness::checker::Validity;
use bench_harness::checker::counterexample::Counterexample;
use bench_harness::history::History;
use maud::{DOCTYPE, Html, html};

use self::data::Scene;
pub use self::sent::SentMessages;
use crate::explain;
use crate::output::html;
use crate::output::html::prose;
use crate::store::verdict::StoredVerdict;

/// The file name of the page in the run's folder.
pub const FILE: &str = "run.html";

/// Everything that `run.html` shows.
#[derive(Clone, Copy, Debug)]
pub struct RunPage<'a> {
    /// The page title, usually the command that started the run.
    pub title: &'a str,
    pub validity: Validity,
    /// The operations of the clients and the nemesis.
    pub history: &'a History,
    /// The counterexamples that the checker found.
    pub stories: &'a [Counterexample],
    /// The run's messages, or `None` if only its history is known. With `Some`, the page also links to
    /// other files in its own folder.
    pub sent: Option<&'a SentMessages<'a>>,
    /// Problems of the nodes that the checker does not report, as preformatted text.
    pub problems: &'a str,
}

/// A period in which a thread of a node was stalled.
#[derive(Clone, Debug)]
pub struct HeldThread {
    pub node: NodeId,
    /// The place in the node's code, such as `main.go:30`.
    pub location: String,
    /// In simulated nanoseconds.
    pub period: Range<u64>,
}

/// What the runner knows of a run beyond its history and its messages.
#[derive(Clone, Copy, Default)]
pub struct Highlights<'a> {
    pub stalls: &'a [HeldThread],
    /// The value with the slowest route, on which the page of a run without anomalies opens.
    pub slowest: Option<i64>,
    /// When a node has logged the error that the page is about. Without anomalies, the page opens there instead.
    pub error_at: Option<u64>,
}

/// Makes `verdict` the heading of the page in `folder`. Only the process that made the run has its messages, so
/// the rest of the page cannot be rendered again.
pub(crate) fn show_verdict(folder: &Path, verdict: &StoredVerdict) -> io::Result<()> {
    let file = folder.join(FILE);
    let mut page = fs::read_to_string(&file)?;

    // All text is escaped, so these are the tags of `heading_element`.
    let (Some(start), Some(end)) = (page.find("<h1>"), page.find("</h1>")) else {
        return Err(io::Error::other(format!(
            "{} has no heading",
            file.display()
        )));
    };
    let heading = html::printable(heading_element(&verdict.sentence));
    page.replace_range(start..end + "</h1>".len(), &heading.into_string());
    fs::write(file, page)
}

/// Renders the page that stands in for one of Maelstrom's, and leads to `run.html`.
pub fn redirect() -> String {
    let page = html! {
        (DOCTYPE)
        meta http-equiv="refresh" content={ "0; url=" (FILE) };
        a href=(FILE) { (FILE) " shows this run" }
    };
    page.into_string()
}

fn heading_element(sentence: &str) -> Html {
    html! { h1 { (sentence) } }
}

impl RunPage<'_> {
    /// Returns the names and contents of the files of a run's folder: `run.html`, `messages.svg`, and `timeline.html` and
    /// `explanation.html`, which redirect to the page. A valid run has no `explanation.html`.
    ///
    /// `heading` is given, since the checker's verdict knows nothing of a challenge's limits.
    pub fn files(&self, heading: &str, highlights: Highlights<'_>) -> Vec<(&'static str, String)> {
        let is_stored =
            |name| name != explain::EXPLANATION_FILE || self.validity != Validity::Valid;
        self.all_files(heading, highlights)
            .into_iter()
            .filter(|(name, _)| is_stored(*name))
            .collect()
    }

    fn all_files(&self, heading: &str, highlights: Highlights<'_>) -> [(&'static str, String); 4] {
        let scene = self.scene(highlights);
        [
            (FILE, self.render(&scene, heading, true)),
            (explain::EXPLANATION_FILE, redirect()),
            ("timeline.html", redirect()),
            ("messages.svg", svg::diagram(&scene).into_string()),
        ]
    }

    /// Renders `run.html`.
    pub fn html(&self) -> String {
        self.render(&self.scene(Highlights::default()), self.verdict(), true)
    }

    /// Renders the page for a file outside the run's folder. Without anomalies, it opens on the `slowest` value.
    pub fn standalone_html(&self, slowest: Option<i64>) -> String {
        self.render(
            &self.scene(Highlights {
                slowest,
                ..Highlights::default()
            }),
            self.verdict(),
            false,
        )
    }

    fn scene<'a>(&'a self, highlights: Highlights<'a>) -> Scene<'a> {
        Scene::new(self.history, self.stories, self.sent, highlights)
    }

    fn render(&self, scene: &Scene<'_>, heading: &str, is_in_folder: bool) -> String {
        let RunPage {
            title,
            history,
            stories: counterexamples,
            sent,
            problems,
            ..
        } = *self;
        let journal = sent.map(|sent| sent.journal);
        let body = html! {
            style { (Html::from_already_escaped_const(include_str!("run.css"))) }
            header {
                (heading_element(heading))
                @if let Some(first) = counterexamples.first() {
                    @let advice = explain::advice(history, first, journal);
                    p { (prose(format!("{advice} {}", first.more()).trim())) }
                }
                // One span per word keeps the browser from breaking a line after the dashes of a flag.
                p class="note" { @for word in title.split(' ') { span { (word) } " " } }
            }
            main {
                (view::section())
                @for (index, counterexample) in counterexamples.iter().enumerate() {
                    (explain::section(history, counterexample, journal, index > 0, &|subject| scene.locate(history, subject)))
                }
                @if !problems.trim().is_empty() {
                    pre { (problems.trim()) }
                }
                (staleness::section(history))
                @if let Some(traffic) = sent {
                    (sent::section(traffic))
                }
            }
            @if is_in_folder && journal.is_some() {
                footer class="note" {
                    "Other files of this run: "
                    (html::file_link("history.txt", "all operations")) ", "
                    // A sweep may remove the logs of a correct run.
                    @if self.validity != Validity::Valid { (html::file_link("node-logs/", "the nodes' logs")) ", " }
                    (html::file_link("", "its folder")) "."
                }
            }
        };
        let scripts = html! {
            (data::scripts(scene, history, counterexamples, journal))
            script type="text/plain" id="viewer" {
                (Html::from_already_escaped_const(concat!(include_str!("axis.js"), include_str!("draw.js"), include_str!("search.js"), include_str!("view.js"))))
            }
            script { (Html::from_already_escaped_const(include_str!("load.js"))) }
        };
        html::document(title, None, body, scripts)
    }

    pub fn verdict(&self) -> &str {
        match (self.stories, self.validity) {
            ([], Validity::Valid) => "Everything looks good",
            ([], Validity::Unknown) => "The checker cannot decide whether this run is valid",
            ([], Validity::Invalid) => "This run is not valid",
            ([counterexample, ..], _) => &counterexample.headline,
        }
    }
}
