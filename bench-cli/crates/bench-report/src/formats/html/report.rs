//! `report.html`: the report of a sweep as one self-contained file, which can be mailed or printed.

use bench_analysis::Conclusions;
use bench_evidence::output::html;
use maud::{Html, html};

use super::plots::{self, Plots};
use super::{advice, failed, header, measurements, runs, settings, top};
use crate::SweepReport;

const SCRIPT: &str = include_str!("script.js");
/// How often the page of a running sweep reloads itself.
pub(super) const REFRESH_SECONDS: u32 = 3;

/// Renders `report.html`.
pub fn render(report: &SweepReport<'_>, conclusions: &Conclusions<'_>) -> String {
    let plots = Plots::new(report, conclusions);
    let featured = non_empty_sections([
        ("messages", "Messages", plots.messages.map(plots::single)),
        ("versions", "Versions", plots.versions.map(plots::single)),
    ]);
    let folded = non_empty_sections([
        ("failed", "Failed runs", failed::render(conclusions)),
        (
            "advice",
            "Further advice",
            advice::render(report, conclusions),
        ),
        (
            "frontier",
            "Messages against latency",
            plots.frontier.map(plots::single),
        ),
        (
            "figures",
            "Measurements",
            Some(measurements::render(conclusions)),
        ),
        ("pictures", "More plots", plots::grid(&plots.others)),
        (
            "runs",
            "All runs",
            Some(runs::table(conclusions.runs(), report.csv)),
        ),
        (
            "run",
            "Settings",
            Some(settings::render(report, conclusions.runs())),
        ),
    ]);
    // Each reload would close what the reader has opened, so a running sweep folds nothing.
    let is_running = report.progress.is_some();

    let body = html! {
        (header::render(report, conclusions))
        main {
            (top::section(conclusions, report, &plots))
            nav aria-label="Sections" {
                @for section in featured.iter().chain(&folded) { (section.link()) " " }
            }
            p class="screen" { a href={ "./" (html::percent_encode(report.csv)) } download { "Download " (report.csv) } }
            div class="featured" {
                @for section in &featured { (section.plain()) }
            }
            @for section in &folded { (section.foldable(is_running)) }
        }
        div id="hover" role="status" hidden {}
        footer class="note" {
            "Written by bench-cli " (env!("CARGO_PKG_VERSION")) ". The runs are in "
            (html::file_link(report.csv, report.csv))
            @if let Some(fits) = report.fits { ", and the fitted lines in " (html::file_link(fits, fits)) }
            "."
        }
    };

    let title = format!("{} – {}", header::title(conclusions.runs()), report.title);
    let script = html! { script { (Html::from_already_escaped_const(SCRIPT)) } };
    html::document(&title, is_running.then_some(REFRESH_SECONDS), body, script)
}

/// A part of the page below the result.
struct Section {
    id: &'static str,
    title: &'static str,
    body: Html,
}

impl Section {
    fn link(&self) -> Html {
        html! { a href={ "#" (self.id) } { (self.title) } }
    }

    fn heading(&self) -> Html {
        html! { h2 id=(self.id) { (self.title) } }
    }

    fn plain(&self) -> Html {
        html! { section aria-labelledby=(self.id) { (self.heading()) (self.body) } }
    }

    fn foldable(&self, is_open: bool) -> Html {
        html! {
            section class="foldable" aria-labelledby=(self.id) {
                details open[is_open] { summary { (self.heading()) } (self.body) }
            }
        }
    }
}

fn non_empty_sections(
    parts: impl IntoIterator<Item = (&'static str, &'static str, Option<Html>)>,
) -> Vec<Section> {
    parts
        .into_iter()
        .filter_map(|(id, title, body)| body.map(|body| Section { id, title, body }))
        .collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_analysis::Series;
    use bench_analysis::plan::{RunsLeft, Tally};
    use bench_data::examples::{example, failed, of_program, with_nodes};
    use bench_data::record::{RunRecord, Status};
    use bench_data::spec::{Limits, SweepSpec};
    use bench_evidence::options::command_line::Reader;
    use bench_evidence::options::engine::EngineKind;
    use bench_evidence::output::html::prose;
    use node::StrategyKind;

    use super::plots::MAX_PLOT_BYTES;
    use super::*;
    use crate::testing::page;
    use crate::{Picture, Sweep};

    fn report<'a>(records: &'a [RunRecord]) -> SweepReport<'a> {
        report_with_limits(records, &[])
    }

    fn report_with_limits<'a>(records: &'a [RunRecord], limits: &'a [Limits]) -> SweepReport<'a> {
        SweepReport {
            title: "a <sweep>",
            folder: "/sweeps/a",
            csv: "half.csv",
            sweep: Sweep {
                records,
                spec: None,
                axis: None,
                limits,
            },
            pictures: &[],
            fits: None,
            change: None,
            progress: None,
        }
    }

    fn picture(name: &str) -> Picture {
        Picture {
            name: name.to_owned(),
            caption: name.to_owned(),
            svg: "<svg width=\"1\"></svg>".to_owned(),
        }
    }

    /// Returns the captions of the plots above the first folded section.
    fn unfolded_plots(page: &str) -> Vec<&str> {
        let unfolded = page.split("<details").next().unwrap();
        unfolded
            .split("role=\"img\" aria-label=\"")
            .skip(1)
            .filter_map(|rest| rest.split('"').next())
            .collect()
    }

    #[test]
    fn another_plot_replaces_a_missing_latency_plot() {
        let records = [example(100, 1)];
        for (names, main) in [
            (["half-frontier", "half-msgs-per-op"], "half-msgs-per-op"),
            (["msgs-per-op", "versions"], "versions"),
        ] {
            let page = page(&SweepReport {
                pictures: &names.map(picture),
                ..report(&records)
            });

            let (top, _) = page.split_once("<nav").unwrap();
            assert_eq!(unfolded_plots(top), [main]);
            assert_eq!(page.matches("<svg").count(), names.len());
        }
    }

    #[test]
    fn a_page_has_every_figure_picture_and_run() {
        let records = [example(100, 1), example(200, 1), example(400, 1)];
        let svg = "<svg width=\"1\"></svg>".to_owned();
        let picture = Picture {
            name: "fit-a b".to_owned(),
            caption: "One & all".to_owned(),
            svg,
        };
        let timeouts = [100, 200, 400].map(Duration::from_millis);
        let mut spec = SweepSpec::bundled(EngineKind::Embedded, &[StrategyKind::Hub], &timeouts);
        spec.grid.repetitions = 1;
        let limits = [Limits::of_3e()];
        let mut report = SweepReport {
            pictures: &[picture],
            ..report_with_limits(&records, &limits)
        };
        report.sweep.spec = Some(&spec);
        let page = page(&report);
        for part in [
            "<h1>a &lt;sweep&gt;: hub · real time · <time>2026-01-01 00:00 UTC</time></h1>",
            "<title>hub · real time · 2026-01-01 00:00 UTC – a &lt;sweep&gt;</title>",
            "<code>bench-cli sweep --spec a</code>",
            "role=\"img\" aria-label=\"One &amp; all\"><svg width=\"1\">",
            "<a href=\"./fit-a%20b.svg\">",
            "<tr data-run=\"hub 200 ms #1\">",
            "<li>3e (msgs/op &lt; 20.00, ",
            "<td>0.500</td>",
        ] {
            assert!(page.contains(part), "{part}\n{page}");
        }
        assert!(!page.contains("Failed runs") && !page.contains("http-equiv=\"refresh\""));
    }

    #[test]
    fn slow_large_sweeps_are_truncated_with_a_note() {
        let timeout = |millis: u64| example(millis, 1);
        let records: Vec<RunRecord> = (1..=3000).map(timeout).collect();
        let svg = format!("<svg width=\"1\">{}</svg>", "x".repeat(MAX_PLOT_BYTES));
        let picture = Picture {
            name: "large".to_owned(),
            caption: "Large".to_owned(),
            svg,
        };
        let page = page(&SweepReport {
            pictures: &[picture],
            ..report(&records)
        });
        assert!(page.len() < 1_000_000, "{}", page.len());
        for part in [
            "1000 of 3000, evenly spaced; half.csv has all",
            "hub 1 ms #1",
            "hub 3000 ms #1",
            "./large.svg",
        ] {
            assert!(page.contains(part), "{part}");
        }
    }

    #[test]
    fn without_a_spec_the_command_is_unknown() {
        let page = page(&report(&[example(100, 1)]));
        assert!(
            page.contains("There is no sweep.toml") && !page.contains("<code>bench-cli sweep"),
            "{page}"
        );
    }

    #[test]
    fn the_advice_matches_the_terminal() {
        let records = [(100, 1), (100, 2), (200, 1), (200, 2)].map(|(timeout, run)| {
            example(timeout, run).with(|record| {
                record.run.args = [
                    "--batch-timeout",
                    &format!("{timeout}ms"),
                    "--strategy",
                    "hub",
                ]
                .map(String::from)
                .into();
            })
        });
        let limits = [Limits::of_3d()];
        let page = page(&report_with_limits(&records, &limits));
        let answer = crate::testing::answers(&Series::group(&records), &limits, None).remove(0);
        assert!(!answer.findings.is_empty() && !answer.next.is_empty());
        let commands = answer
            .next
            .iter()
            .map(|(_, command)| command.render(Reader::Anyone));
        // The page has the verdict of the headline in an element of its own.
        let findings = answer
            .findings
            .iter()
            .map(|words| prose(words.trim_start_matches("Challenge 3d: passed")));
        for words in findings
            .chain(commands.map(|words| html! { (words) }))
            .map(Html::into_string)
        {
            assert!(page.contains(&words), "{words}\n{page}");
        }
        assert!(page.contains("<h3>What meets 3d"), "{page}");
        assert!(!crate::testing::page(&report(&records)).contains("Further advice"));
    }

    #[test]
    fn runs_of_a_grid_have_unique_names() {
        let with = |node_count, loss| {
            with_nodes(node_count, 100, 1)
                .with(|record| record.run.settings.message_faults.loss = loss)
        };
        let page = page(&report(&[with(5, 0.1), with(25, 0.1), with(5, 0.0)]));
        for part in [
            "hub 100 ms #1 (5 nodes, loss 0.1)",
            ">loss</th>",
            ">node count</th>",
        ] {
            assert!(page.contains(part), "{part}\n{page}");
        }
        assert!(!page.contains(">topology</th>"), "{page}");
    }

    #[test]
    fn node_output_is_escaped() {
        let attack = "<script>alert('x')</script>\"><img src=x onerror=alert(1)>";
        let record = of_program(attack, 100).with(|record| {
            record.run.args = vec![attack.to_owned()];
            let measured = &mut record.measured;
            measured.status = Status::Crashed;
            for text in [
                &mut measured.reason,
                &mut measured.log,
                &mut measured.engine_version,
                &mut measured.bench_version,
            ] {
                attack.clone_into(text);
            }
        });
        let records = [record, example(200, 1)];
        let limits = [Limits {
            challenge: Some(attack),
            ..Limits::of_3d()
        }];
        let page = page(&SweepReport {
            title: attack,
            csv: attack,
            ..report_with_limits(&records, &limits)
        });
        assert!(page.contains("&lt;script&gt;alert"));
        assert!(
            !page.contains("<script>alert") && !page.contains("<img"),
            "{page}"
        );
        assert_eq!(page.matches("<script>").count(), 1);
    }

    #[test]
    fn a_failed_run_shows_its_reason_and_log() {
        let failed = failed(100, 2, Status::TimedOut)
            .with(|record| record.measured.reason = "killed".to_owned());
        let page = page(&report(&[example(100, 1), failed]));
        assert!(
            page.contains("1 of 2 runs did not pass")
                && page.contains("<td class=\"text prose\">killed</td>")
        );
        assert!(page.contains("href=\"./runs/hub-50ms-r1/log.txt\""));
        assert!(
            page.contains("<li>Warning: no line for hub: a fit needs at least 3 usable runs"),
            "{page}"
        );
    }

    #[test]
    fn latency_messages_and_versions_come_first_and_the_rest_is_folded() {
        let failed = failed(100, 2, Status::TimedOut);
        let records = [example(100, 1), failed, example(200, 1)];
        let pictures = [
            "latency-fit",
            "msgs-per-op",
            "frontier",
            "effects",
            "versions",
        ]
        .map(picture);
        let limits = [Limits::of_3d()];
        let page = page(&SweepReport {
            pictures: &pictures,
            ..report_with_limits(&records, &limits)
        });
        let offsets: Vec<usize> = [
            "messages", "versions", "failed", "advice", "frontier", "figures", "pictures", "runs",
            "run",
        ]
        .iter()
        .map(|id| page.find(&format!("<h2 id=\"{id}\">")).unwrap())
        .collect();
        assert!(
            offsets.is_sorted() && page.find("./latency-fit.svg").unwrap() < offsets[0],
            "{offsets:?}"
        );
        assert_eq!(
            unfolded_plots(&page),
            ["latency-fit", "msgs-per-op", "versions"]
        );
        assert_eq!(page.matches("<details><summary><h2").count(), 7);
        assert_eq!(page.matches("<svg").count(), pictures.len());
        for link in [
            "<a href=\"./runs/hub-50ms-r1/log.txt\">log</a>",
            "<a href=\"./runs/hub-50ms-r1/store/latest/run.html\">messages</a>",
            "<a href=\"./runs/hub-50ms-r1/store/latest/history.edn\">history</a>",
        ] {
            assert!(page.contains(link), "{link}\n{page}");
        }
    }

    #[test]
    fn the_page_of_a_running_sweep_reloads() {
        let progress = Some(Tally {
            done: 1,
            correct: 1,
            left: RunsLeft::Exactly(17),
        });
        let page = page(&SweepReport {
            progress,
            ..report(&[example(100, 1)])
        });
        assert!(
            page.contains("<meta http-equiv=\"refresh\" content=\"3\">"),
            "{page}"
        );
        assert!(page.contains("running: 1 of 18 runs"), "{page}");
        assert!(!page.contains("<details><summary><h2"), "{page}");
    }

    #[test]
    fn the_page_names_no_other_host() {
        let page = page(&report(&[example(100, 1)]));
        assert!(
            !page.contains("http:") && !page.contains("https:") && !page.contains("@import"),
            "{page}"
        );
    }
}
