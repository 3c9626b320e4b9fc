//! `report.html`: the report of a sweep as one self-contained file, which can be mailed or printed.

use std::path::Path;

use bench_harness::plural::count;
use bench_runner::options::shell;
use bench_runner::options::usage::PROGRAM;
use bench_runner::output::html;
use bench_runner::output::html::prose;
use bench_sweep::analysis::warning::Subject;
use bench_sweep::analysis::{Conclusions, Series, names};
use bench_sweep::record::{RunRecord, columns};
use bench_sweep::spec::names::{distinct, first_names};
use bench_sweep::spec::{Parameter, SweepSpec};
use maud::{Markup, PreEscaped, html};

use super::location::Location;
use super::{figure, runs, top};
use crate::plot::{LATENCY_FIT, versions};
use crate::sentences::failures::shown_series;
use crate::sentences::failures::{self, FailureGroup, Section};
use crate::sentences::findings::{self, Answer};
use crate::sentences::next_steps::Described;
use crate::tables::{self, Part};
use crate::{Picture, RunsDone, Sweep, SweepReport, sentences};

const SCRIPT: &str = include_str!("script.js");
/// The name of the plot that gets a section of its own, above the tables.
const FRONTIER: &str = "frontier";
/// The maximum total size of the plots embedded in one section. Further plots are only linked.
const MAX_PLOT_BYTES: usize = 2_000_000;
/// How often the page of a running sweep reloads itself.
const REFRESH_SECONDS: u32 = 3;

/// Renders `report.html`. `answer` precedes the other recommendations.
pub fn render(
    report: &SweepReport<'_>,
    conclusions: &Conclusions<'_>,
    answer: Option<&Answer>,
) -> String {
    let heading = heading(report.sweep.records);
    let of_versions = report
        .pictures
        .iter()
        .find(|picture| picture.name == versions::NAME);
    let has_skipped_lines = top::has_skipped_lines(conclusions);
    let first_plot = if has_skipped_lines {
        of_versions
    } else {
        top::fit_plot(report)
    };
    let mut others: Vec<&Picture> = report.pictures.iter().collect();
    others.retain(|picture| ![first_plot, of_versions].contains(&Some(picture)));
    if has_skipped_lines {
        others.retain(|picture| !picture.name.contains(LATENCY_FIT));
    }
    let of_versions = of_versions
        .filter(|_| !has_skipped_lines)
        .map(|picture| figure::picture(picture, true));
    let (frontier, others): (Vec<&Picture>, Vec<&Picture>) = others
        .into_iter()
        .partition(|picture| picture.name.ends_with(FRONTIER));
    let forecast = conclusions.with_batcher();
    let rows = [
        report.sweep.records,
        forecast.map_or(&[], Conclusions::records),
    ]
    .concat();
    let sections = [
        ("failed", "Failed runs", failed(conclusions)),
        ("versions", "Versions", of_versions),
        (
            "advice",
            "Recommendation",
            advice(report, conclusions, answer),
        ),
        ("frontier", "Messages against latency", pictures(&frontier)),
        ("figures", "Measurements", Some(measurements(conclusions))),
        ("pictures", "Plots", pictures(&others)),
        ("runs", "All runs", Some(runs::table(&rows, report.csv))),
        ("run", "What was run", Some(provenance(report))),
    ];
    let present = || {
        sections
            .iter()
            .filter_map(|(id, name, body)| Some((id, name, body.as_ref()?)))
    };
    let title = format!("{heading} – {}", report.title).replace('\u{a0}', " ");
    let body = html! {
        header {
            h1 { (heading) }
            p class="lead" { (lead(report.sweep, conclusions)) " " (prose(&names::settings(report.sweep.records).join(", "))) "." }
            @if let Some(done) = report.progress { (progress(done)) }
        }
        main {
            (top::section(conclusions, answer, first_plot))
            nav aria-label="Sections" {
                @for (id, name, _) in present() { a href={ "#" (id) } { (name) } " " }
            }
            @for (id, name, body) in present() {
                section aria-labelledby=(id) { h2 id=(id) { (name) } (body) }
            }
        }
        div id="hover" role="status" hidden {}
        footer class="note" {
            "Written by bench-cli " (env!("CARGO_PKG_VERSION")) ". The runs are in "
            (html::file_link(report.csv, report.csv)) "."
        }
    };
    let script = html! { script { (PreEscaped(SCRIPT)) } };
    html::document(
        &title,
        report.progress.map(|_| REFRESH_SECONDS),
        body,
        script,
    )
}

/// Returns the series, engines and start time of a sweep, which identify it better than its folder name.
pub(super) fn heading(records: &[RunRecord]) -> String {
    let subjects = first_names(&distinct(records.iter().map(RunRecord::series)), 4);
    let engine = |record: &RunRecord| format!("{}{}", record.run.engine, record.fallback_suffix());
    let engines = distinct(
        records
            .iter()
            .filter(|record| record.run.has_engine())
            .map(engine),
    )
    .join(", ");
    let began = records
        .iter()
        .filter_map(|record| record.measured.started_at)
        .min();
    // No-break spaces keep the timestamp on one line.
    let began = began.map(|at| at.strftime("%Y-%m-%d\u{a0}%H:%M\u{a0}UTC").to_string());
    [subjects, engines]
        .into_iter()
        .filter(|part| !part.is_empty())
        .chain(began)
        .collect::<Vec<_>>()
        .join(" · ")
}

/// Renders the progress bar of a running sweep.
pub(super) fn progress(RunsDone { done, planned }: RunsDone) -> Markup {
    html! {
        p class="progress" {
            progress value=(done) max=(planned.max(1)) {}
            " running: " (done) " of " (count(planned, "run"))
        }
    }
}

/// Summarizes the workload, the x axis and the number of ok runs, for the line below the heading.
fn lead(Sweep { records, axis, .. }: Sweep<'_>, conclusions: &Conclusions<'_>) -> String {
    let shown: Vec<&RunRecord> = shown_series(conclusions)
        .into_iter()
        .flat_map(|series| series.records)
        .collect();
    let ok = shown.iter().filter(|record| record.is_ok()).count();
    let runs = count(shown.len(), "run");
    let mut outcome = if ok == shown.len() {
        "all correct".to_owned()
    } else {
        format!("{ok} correct")
    };
    let others = conclusions
        .failures()
        .iter()
        .filter(|failure| !failure.attempt.is_row() && !shown.contains(&failure.attempt.record))
        .count();
    if others > 0 {
        outcome += &format!("; {} did not pass", count(others, "other attempt"));
    }
    let default = || Parameter::default_axis(records.iter().map(|record| &record.run));
    let axis = axis.cloned().unwrap_or_else(default);
    let varying = Parameter::varying(records.iter().map(|record| &record.run));
    let axis = varying
        .first()
        .filter(|_| !varying.contains(&axis))
        .unwrap_or(&axis)
        .words();
    if !records.iter().all(RunRecord::has_verdict) {
        return format!(
            "A table of {}, against {axis}.",
            count(records.len(), "row")
        );
    }
    let workload = records
        .first()
        .map_or_else(Default::default, |record| record.settings().workload);
    if conclusions.series().iter().all(Series::is_as_it_is) {
        return format!("{workload}: the node as it is written. {runs}, {outcome}.");
    }
    format!(
        "{workload}: {} and messages against {axis}. {runs}, {outcome}.",
        workload.latency_name()
    )
}

/// Lists the node's own parameters and the batch timeout, each with the values that were measured.
fn parameters(records: &[RunRecord]) -> String {
    let all = Parameter::all(records.iter().map(|record| &record.run));
    let own = all
        .iter()
        .filter(|parameter| matches!(parameter, Parameter::User(_) | Parameter::BatchTimeout));
    let shown = own.map(|parameter| {
        let shown = distinct(records.iter().map(|record| parameter.shown(&record.run))).join(", ");
        format!("{}: {shown}", parameter.words())
    });
    shown.collect::<Vec<_>>().join("; ")
}

/// Renders a command that the reader can paste, with a note on the directory to run it in.
fn command_block(location: &Location, command: &str) -> Markup {
    html! {
        pre { code { (command) } }
        (where_to_run(location))
    }
}

fn where_to_run(location: &Location) -> Markup {
    html! {
        @if location.landmark.starts_with("..") {
            p class="note" { "Run it in the node's folder." }
        } @else {
            p class="note" { "Run it in the folder that contains " code { (location.landmark) } "." }
        }
    }
}

fn provenance(report: &SweepReport<'_>) -> Markup {
    let Sweep { records, spec, .. } = report.sweep;
    let values =
        |text: &dyn Fn(&RunRecord) -> String| distinct(records.iter().map(text)).join(" / ");
    let began = || {
        records
            .iter()
            .filter_map(|record| record.measured.started_at)
    };
    let time = |at: Option<_>| at.map(columns::to_the_second).unwrap_or_default();
    let took: Option<f64> = records
        .iter()
        .map(|record| record.duration().map(columns::seconds))
        .sum();
    let mut pairs = vec![
        ("Node", values(&|record| record.run.node.shown())),
        ("Series", values(&RunRecord::series)),
        ("Parameters", parameters(records)),
        ("Engine", values(&RunRecord::engine)),
        (
            "bench-cli",
            values(&|record| record.measured.bench_version.clone()),
        ),
        ("First run began", time(began().min())),
        ("Last run began", time(began().max())),
        (
            "Total run time",
            took.map(|took| format!("{took:.0} s")).unwrap_or_default(),
        ),
    ];
    pairs.retain(|(_, value)| !value.is_empty());
    if let Some(sampled) = spec.and_then(SweepSpec::sampled) {
        pairs.push(("Sample of the configurations", sampled));
    }
    let settings = names::settings(records).join(", ");
    pairs.push((
        "Settings",
        if settings.is_empty() {
            "unknown".to_owned()
        } else {
            settings
        },
    ));
    html! { (html::definitions(&pairs)) (repeat_command(report)) }
}

/// Renders the command that repeats the sweep.
fn repeat_command(report: &SweepReport<'_>) -> Markup {
    let location = Location::new(Path::new(report.folder), report.sweep.spec);
    html! {
        h3 { "To repeat it" }
        @if report.sweep.spec.is_some() {
            (command_block(&location, &format!("{PROGRAM} sweep --spec {}", shell::quote(&location.folder))))
        } @else {
            p class="note" {
                "There is no sweep.toml next to the runs, so the command that made them is not known. "
                "The CSV has the settings of each run."
            }
        }
    }
}

/// Renders the tables. Those that few readers need are folded away.
fn measurements(conclusions: &Conclusions<'_>) -> Markup {
    let shown = |Part {
                     title,
                     sheet,
                     legend,
                     remarks,
                 }: &Part| {
        html! {
            @if !sheet.rows.is_empty() {
                (html::sheet(title, sheet))
                p class="note" { (prose(legend)) }
            }
            @if !remarks.is_empty() { (html::list(remarks)) }
        }
    };
    let folded = |part: &Part| html! { details { summary { (part.title) } (shown(part)) } };
    let render = |mut part: Part| match part.title {
        tables::FRONT | tables::EFFECTS => folded(&part),
        tables::FITS if !part.sheet.rows.is_empty() => {
            let robust = Part {
                title: "Robust fits",
                remarks: Vec::new(),
                ..part.clone()
            };
            ["robust slope", "robust intercept"]
                .into_iter()
                .for_each(|column| part.sheet.remove(column));
            html! { (shown(&part)) (folded(&robust)) }
        }
        _ => shown(&part),
    };
    html! { @for part in tables::all(conclusions) { (render(part)) } }
}

fn advice(
    report: &SweepReport<'_>,
    conclusions: &Conclusions<'_>,
    first: Option<&Answer>,
) -> Option<Markup> {
    let location = Location::new(Path::new(report.folder), report.sweep.spec);
    let sweep = report.sweep.spec.map(|spec| Described {
        spec,
        folder: Some(&location.folder),
    });
    let mut answers = findings::all(conclusions, sweep);
    if first.is_none() {
        // The top of the page has these.
        let shown: Vec<String> = sentences::answer::all(conclusions)
            .iter()
            .map(|line| line.text(conclusions))
            .collect();
        for answer in &mut answers {
            answer
                .findings
                .retain(|finding| !shown.iter().any(|line| line.trim() == finding.trim()));
        }
        answers.retain(|answer| !answer.findings.is_empty() || !answer.next.is_empty());
    }
    answers.splice(0..0, first.cloned());
    if answers.is_empty() {
        return None;
    }
    Some(html! {
        @for Answer { question, findings, next, .. } in &answers {
            h3 { (prose(question)) }
            (html::list(findings))
            @for (aim, command) in next {
                p { (aim) ":" }
                pre { code { (command) } }
            }
        }
        @if answers.iter().any(|answer| !answer.next.is_empty()) { (where_to_run(&location)) }
    })
}

fn pictures(pictures: &[&Picture]) -> Option<Markup> {
    if pictures.is_empty() {
        return None;
    }
    let mut bytes_left = MAX_PLOT_BYTES;
    let figures = pictures.iter().map(|picture| {
        bytes_left = bytes_left.saturating_sub(picture.svg.len());
        figure::picture(picture, bytes_left > 0)
    });
    Some(html! {
        p class="note screen" { "Point at a run to see its values; click it to find it in the table." }
        div class="pictures" { @for figure in figures { (figure) } }
    })
}

fn failed(conclusions: &Conclusions<'_>) -> Option<Markup> {
    let sections = failures::sections(conclusions);
    let unreadable = failures::unreadable(conclusions);
    if sections.is_empty() && unreadable.is_empty() {
        return None;
    }
    Some(html! {
        @for problem in &unreadable { p class="bad" { (prose(problem)) } }
        @for section in &sections { (failure_table(section)) }
        // If runs lost nearly all broadcast values, show the warning that names the likely cause.
        @for warning in conclusions.warnings() {
            @if warning.subject == Subject::Loss {
                p class="bad" { (prose(&sentences::warning(warning))) }
            }
        }
    })
}

fn failure_table(
    Section {
        heading, groups, ..
    }: &Section<'_>,
) -> Markup {
    let header = ["status", "reason", "runs"].map(|name| (name, true));
    let rows = html! {
        @for FailureGroup { status, reason, runs } in groups {
            tr {
                th scope="row" class="bad" { (status) }
                td class="text prose" { (prose(reason)) }
                td class="text prose" { (html::join(runs.iter().map(|(name, record)| link(name, record)), ", ")) }
            }
        }
    };
    html::table(heading, None, &header, rows)
}

/// Links `name` to what explains the failure of `record`, if that was kept.
fn link(name: &str, record: &RunRecord) -> Markup {
    match runs::explanation(record) {
        Some(path) => html::file_link(&path, name),
        None => html! { span { (name) } },
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_runner::options::engine::EngineKind;
    use bench_sweep::analysis::Series;
    use bench_sweep::examples::{example, failed, of_program, with_nodes};
    use bench_sweep::record::Status;
    use bench_sweep::spec::Limits;
    use node::StrategyKind;

    use super::*;
    use crate::page::page;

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
            progress: None,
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
        let limits = [Limits::CHALLENGES[1]];
        let mut report = SweepReport {
            pictures: &[picture],
            ..report_with_limits(&records, &limits)
        };
        report.sweep.spec = Some(&spec);
        let page = page(&report);
        for part in [
            "<h1>hub · embedded · 2026-01-01\u{a0}00:00\u{a0}UTC</h1>",
            "<title>hub · embedded · 2026-01-01 00:00 UTC – a &lt;sweep&gt;</title>",
            "<code>bench-cli sweep --spec a</code>",
            "role=\"img\" aria-label=\"One &amp; all\"><svg width=\"1\">",
            "<a href=\"./fit-a%20b.svg\">",
            "<tr data-run=\"hub 200 ms #1\">",
            "<li>3e (msgs/op &lt; 20.00, ",
            "0.500 ± 0.000",
        ] {
            assert!(page.contains(part), "{part}\n{page}");
        }
        assert!(!page.contains("Failed runs") && !page.contains("http-equiv=\"refresh\""));
    }

    #[test]
    fn large_sweeps_are_truncated_with_a_note() {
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
        let limits = [Limits::CHALLENGES[0]];
        let page = page(&report_with_limits(&records, &limits));
        let answer = crate::advice::answers(&Series::group(&records), &limits, None).remove(0);
        assert!(!answer.findings.is_empty() && !answer.next.is_empty());
        let commands = answer.next.iter().map(|(_, command)| command);
        let findings = answer.findings.iter().map(|words| prose(words));
        for words in findings
            .chain(commands.map(|words| html! { (words) }))
            .map(Markup::into_string)
        {
            assert!(page.contains(&words), "{words}\n{page}");
        }
        assert!(page.contains("<h3>What meets 3d"), "{page}");
        assert!(!crate::page::page(&report(&records)).contains("Recommendation"));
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
            name: attack,
            msgs_per_op: Some(1.0),
            median: None,
            max: None,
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
    fn the_page_opens_with_the_fit_and_then_failures_and_the_frontier() {
        let failed = failed(100, 2, Status::TimedOut);
        let records = [example(100, 1), failed, example(200, 1)];
        let picture = |name: &str| Picture {
            name: name.to_owned(),
            caption: name.to_owned(),
            svg: "<svg width=\"1\"></svg>".to_owned(),
        };
        let pictures = ["latency-fit", "msgs-per-op", "frontier"].map(picture);
        let limits = [Limits::CHALLENGES[0]];
        let page = page(&SweepReport {
            pictures: &pictures,
            ..report_with_limits(&records, &limits)
        });
        let offsets: Vec<usize> = [
            "failed", "advice", "frontier", "figures", "pictures", "runs", "run",
        ]
        .iter()
        .map(|id| page.find(&format!("<h2 id=\"{id}\">")).unwrap())
        .collect();
        assert!(
            offsets.is_sorted() && page.find("./latency-fit.svg").unwrap() < offsets[0],
            "{offsets:?}"
        );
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
        let progress = Some(RunsDone {
            done: 1,
            planned: 18,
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
