//! The index pages of `bench-cli serve`: the list of sweeps and tests, and directory listings.

use bench_analysis::SweepRuns;
use bench_analysis::plan::{RunsLeft, Tally};
use bench_evidence::output::html;
use bench_evidence::store::verdict::{StoredOutcome, StoredVerdict};
use bench_harness::plural::count;
use jiff::civil::DateTime;
use maud::{Html, html};

use super::header::RUNNING;
use super::header::{heading, progress, runs_done};

/// A sweep in the list.
#[derive(Clone, Debug)]
pub struct Listed {
    /// The sweep's folder, relative to the index page.
    pub folder: String,
    /// The finished runs, or the error from reading them.
    pub runs: Result<SweepRuns, String>,
    /// Whether the sweep is still running.
    pub is_running: bool,
    /// The names of the files in `folder` to link to.
    pub files: Vec<String>,
}

/// A run of `test`, `soak` or Maelstrom in the list.
#[derive(Clone, Debug)]
pub struct ListedTest {
    /// The path of the store, relative to the index page. It is empty or ends in a slash.
    pub prefix: String,
    pub workload: String,
    /// The name of the run's folder, which is its start time.
    pub started: String,
    pub verdict: StoredVerdict,
    /// The files to link to. The verdict links to the first one.
    pub files: Vec<&'static str>,
}

#[derive(Clone, Debug, Default)]
pub struct Tests {
    pub newest: Vec<ListedTest>,
    /// The number of stored runs, whether listed or not.
    pub all: usize,
}

/// Renders the list of sweeps below `root`, running ones first and then the newest, and a table of `tests`. The page
/// reloads itself, and does so more often while a sweep runs, or until there is one.
pub fn page(root: &str, mut sweeps: Vec<Listed>, tests: &Tests) -> String {
    const REFRESH_SECONDS: u32 = 5;
    const IDLE_REFRESH_SECONDS: u32 = 20;
    let newest = |listed: &Listed| {
        let attempts = listed.runs.iter().flat_map(SweepRuns::ended);
        attempts
            .filter_map(|attempt| attempt.record.measured.started_at)
            .max()
    };
    let is_empty = sweeps.is_empty() && tests.all == 0;
    let may_change = is_empty || sweeps.iter().any(|listed| listed.is_running);
    sweeps.sort_by_cached_key(|listed| std::cmp::Reverse((listed.is_running, newest(listed))));
    let title = match (sweeps.is_empty(), tests.all) {
        (_, 0) if root == "." => "Sweeps".to_owned(),
        (_, 0) => format!("Sweeps in {root}"),
        (true, _) => "Tests".to_owned(),
        (false, _) => "Sweeps and tests".to_owned(),
    };
    let body = html! {
        header { h1 { (title) } }
        main {
            @if is_empty {
                p { "There is no sweep here yet, and no test. Run bench-cli test or bench-cli sweep, and it will appear here." }
            }
            div class="sweeps" { @for listed in &sweeps { (entry(listed)) } }
            @if tests.all > 0 { (test_table(tests)) }
        }
    };
    html::document(
        &title,
        Some(if may_change {
            REFRESH_SECONDS
        } else {
            IDLE_REFRESH_SECONDS
        }),
        body,
        Html::default(),
    )
}

/// Renders a directory listing with the title `shown` and a link to each of `names`. `path` is the URL path
/// of the request, with or without a trailing slash.
pub fn folder(shown: &str, path: &str, names: &[String]) -> String {
    // Without a trailing slash the browser resolves links against the parent, so repeat the last segment.
    let prefix = match path.trim_end_matches('/').rsplit_once('/') {
        Some((_, last)) if !path.ends_with('/') => format!("{last}/"),
        _ => String::new(),
    };
    let body = html! {
        header {
            h1 { (shown) }
            nav { a href="/" { "all sweeps and tests" } }
        }
        main {
            ul {
                @for name in names {
                    li { a href={ "./" (prefix) (html::percent_encode(name)) } { (name) } }
                }
            }
        }
    };
    html::document(shown, None, body, Html::default())
}

fn test_table(Tests { newest, all }: &Tests) -> Html {
    let caption = match newest.len() {
        listed if listed < *all => format!("The newest {listed} of {all} test runs"),
        _ => format!("{}, newest first", count(*all, "test run")),
    };
    let header = ["started", "workload", "verdict", "files"].map(|title| (title, true));
    html::table(
        &caption,
        None,
        &header,
        html! { @for test in newest { (test_row(test)) } },
    )
}

fn test_row(
    ListedTest {
        prefix,
        workload,
        started,
        verdict,
        files,
    }: &ListedTest,
) -> Html {
    let link = |file: &str, label: &str| {
        html::file_link(&format!("{prefix}{workload}/{started}/{file}"), label)
    };
    let links = files
        .iter()
        .skip(1)
        .map(|file| link(file, file))
        .chain([link("", "all")]);
    html! {
        tr {
            th scope="row" {
                time { (start_time(started).map_or(started.clone(), |start| start.strftime("%F %T").to_string())) }
            }
            td class="text" { (workload) }
            td.text.prose.bad[verdict.outcome != StoredOutcome::Passed] {
                (link(files.first().copied().unwrap_or_default(), &verdict.sentence))
            }
            td class="text" { (html::join(links, " · ")) }
        }
    }
}

/// Reads a folder name such as `20260101T093000.000+0100`.
pub fn start_time(name: &str) -> Option<DateTime> {
    DateTime::strptime("%Y%m%dT%H%M%S", name.get(..15)?).ok()
}

fn entry(listed: &Listed) -> Html {
    let Listed {
        folder,
        runs,
        is_running,
        files,
    } = listed;
    let path = |name: &str| {
        if folder.is_empty() {
            name.to_owned()
        } else {
            format!("{folder}/{name}")
        }
    };
    let title = if folder.is_empty() {
        "this folder"
    } else {
        folder.as_str()
    };
    let links = files.iter().map(|name| html::file_link(&path(name), name));
    html! {
        article {
            h2 {
                @match files.iter().find(|name| name.ends_with(".html")) {
                    Some(report) => { (html::file_link(&path(report), title)) }
                    None => { (title) }
                }
            }
            @match runs {
                Err(_) if *is_running => { p class="progress" { (RUNNING) "no run has ended yet" } }
                Err(problem) => { p class="bad" { (problem) } }
                Ok(runs) => {
                    @let ended = runs.ended();
                    @let further = ended.iter().filter(|attempt| !attempt.is_row()).count();
                    @if !ended.is_empty() { p { (heading(runs)) } }
                    (state(Tally::new(runs), *is_running))
                    @if further > 0 { p class="note" { "That includes " (count(further, "run")) " beyond the grid." } }
                }
            }
            p class="note" { (html::join(links, " · ")) }
        }
    }
}

/// Renders the progress of a sweep, and how many of its runs are ok.
fn state(tally: Tally, is_running: bool) -> Html {
    let Tally {
        done,
        correct,
        left,
    } = tally;
    let outcomes = html! {
        (correct) " correct"
        @if correct < done { ", " span class="bad" { (done - correct) " failed" } }
    };
    html! {
        @if is_running {
            (progress(tally))
            p { (outcomes) }
        } @else {
            p {
                (runs_done(tally)) ": " (outcomes)
                @if let RunsLeft::Exactly(left @ 1..) = left { ", " (left) " not run yet" }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use bench_analysis::runs::RunCount;
    use bench_data::examples::{example, failed};
    use bench_data::record::Status;

    use super::*;

    #[test]
    fn a_list_shows_running_sweeps_first_with_their_progress() {
        let done = vec![example(50, 1), failed(100, 1, Status::Crashed)];
        let listed = |folder: &str, records: Vec<_>, planned, is_running| {
            let mut runs = SweepRuns::from_rows(&records);
            let done = records.len();
            runs.missing_data_mut().unfinished_grid = Some(RunCount { done, planned });
            Listed {
                folder: folder.to_owned(),
                runs: Ok(runs),
                is_running,
                files: vec!["report.html".to_owned(), "sweep.csv".to_owned()],
            }
        };
        let sweeps = vec![
            listed("a <b>", done, 6, false),
            Listed {
                runs: Err("no <columns>".to_owned()),
                ..listed("", Vec::new(), 0, false)
            },
            listed("live/x", vec![example(50, 1)], 18, true),
        ];
        let idle = page("results", sweeps[..2].to_vec(), &Tests::default());
        assert!(idle.contains("http-equiv=\"refresh\" content=\"20\""));

        let page = page("results", sweeps, &Tests::default());
        let at = |text: &str| page.find(text).unwrap_or_else(|| panic!("{text}\n{page}"));
        assert!(
            at("running: 1 of 18 runs")
                < at("2 runs: 1 correct, <span class=\"bad\">1 failed</span>, 4 not run yet")
        );
        for part in [
            "<a href=\"./a%20%3Cb%3E/report.html\">a &lt;b&gt;</a>",
            "<a href=\"./live/x/sweep.csv\">sweep.csv</a>",
            "<p class=\"bad\">no &lt;columns&gt;</p>",
            "<p>hub · real time · <time>2026-01-01 00:00 UTC</time></p>",
            "http-equiv=\"refresh\" content=\"5\"",
        ] {
            at(part);
        }
        assert!(
            super::page("x", Vec::new(), &Tests::default()).contains("There is no sweep here yet")
        );
    }
}
