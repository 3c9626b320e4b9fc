//! `run.html`: one run as a page, with its verdict, its messages over time, and what these messages were.
//!
//! The page needs no other file. [`data`] condenses the run for the script `view.js`, which draws what is in
//! view with `draw.js`. Everything else is written here as text, so that it can be read without the script.

mod data;
mod sent;

use std::fmt::Write as _;

use bench_harness::checker::Validity;
use bench_harness::checker::counterexample::Counterexample;
use bench_harness::history::History;

pub use self::sent::Traffic;
use crate::explain;
use crate::output::html;
use crate::output::html::prose;
use crate::output::markup::escape;

/// The name of the page in the folder of its run.
pub const FILE: &str = "run.html";

/// A run to show.
#[derive(Clone, Copy, Debug)]
pub struct RunPage<'a> {
    /// What was run.
    pub title: &'a str,
    /// The verdict.
    pub validity: Validity,
    /// What clients and the nemesis did.
    pub history: &'a History,
    /// The faults that the checker has proved.
    pub stories: &'a [Counterexample],
    /// All messages, if they are known. The page is then next to the other files of the run.
    pub sent: Option<&'a Traffic<'a>>,
    /// The nodes' other problems, in lines.
    pub problems: &'a str,
}

impl RunPage<'_> {
    /// The page, and files under the names that its parts once had, which lead to it.
    pub fn files(&self) -> [(&'static str, String); 4] {
        let link = format!("<a href=\"{FILE}\">{FILE} shows this run</a>");
        let refresh =
            format!("<!doctype html>\n<meta http-equiv=\"refresh\" content=\"0; url={FILE}\">\n{link}\n");
        let drawn = format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"400\" height=\"60\" font-family=\"sans-serif\">\
             <rect width=\"400\" height=\"60\" fill=\"white\"/><a href=\"{FILE}\"><text x=\"20\" y=\"36\" \
             fill=\"#005a92\" text-decoration=\"underline\">{FILE} shows the messages of this run</text></a></svg>\n"
        );
        [
            (FILE, self.html()),
            ("explanation.html", refresh.clone()),
            ("timeline.html", refresh),
            ("messages.svg", drawn),
        ]
    }

    /// The page.
    pub fn html(&self) -> String {
        let RunPage { title, history, stories, sent, problems, .. } = *self;
        let journal = sent.map(|sent| sent.journal);
        let advice = stories.first().map_or(String::new(), |story| {
            format!(
                "<p>{}</p>\n",
                prose(format!("{} {}", explain::advice(history, story, journal), story.more()).trim())
            )
        });
        // The page begins with the words of the first one.
        let fault = |(place, story)| explain::section(history, story, journal, place > 0);
        let faults: String = stories.iter().enumerate().map(fault).collect();
        let sent = sent.map_or(String::new(), sent::section);
        let problems = match problems.trim() {
            "" => String::new(),
            lines => format!("<pre>{}</pre>\n", escape(lines)),
        };
        let files = journal.map_or(String::new(), |_| {
            let links = [("history.txt", "all operations"), ("node-logs/", "the nodes' logs")];
            let links = links.map(|(file, name)| html::file_link(file, name)).join(", ");
            format!("<footer class=\"note\">Other files of this run: {links}.</footer>\n")
        });
        let mut body = format!(
            "<style>\n{}</style>\n<header>\n<h1>{}</h1>\n{advice}<p class=\"note\">{}</p>\n</header>\n<main>\n\
             {}{faults}{problems}{sent}</main>\n{files}",
            include_str!("run.css"),
            prose(self.verdict()),
            // A line may end between words of the command, but not after the dashes of a flag.
            escape(title).split(' ').map(|word| format!("<span>{word}</span> ")).collect::<String>(),
            include_str!("view.html"),
        );
        data::write(&mut body, history, stories, journal);
        let _ = write!(body, "<script>\n{}{}</script>\n", include_str!("draw.js"), include_str!("view.js"));
        html::document(title, None, &body)
    }

    fn verdict(&self) -> &str {
        match (self.stories, self.validity) {
            ([], Validity::Valid) => "Everything looks good",
            ([], Validity::Unknown) => "The checker cannot decide whether this run is valid",
            ([], Validity::Invalid) => "This run is not valid",
            ([story, ..], _) => &story.headline,
        }
    }
}
