//! A comparison as JSON or Markdown.

use bench_report::formats::data::comparison::{bytes_json, slopes_json};
use bench_report::formats::markdown::{comparison, escape};
use bench_report::sentences::slopes;
use bench_report::sentences::standings::Overview;

use super::report::Report;
use crate::cli::gate;
use crate::cli::output::fit_notes;

pub(super) fn json(report: &Report<'_, '_>) -> anyhow::Result<String> {
    let overview = Overview {
        comparisons: &report.comparisons(),
        standings: &report.standings(),
        unfinished: &report.unfinished,
    };
    let gates: Vec<_> = report.gates.iter().map(gate::json).collect();
    let sizes: Vec<_> = report
        .tested()
        .map(|later| bytes_json(&later.sizes, report.has_limit_on_bytes))
        .collect();
    let slopes: Vec<_> = (report.tested())
        .map(|later| slopes_json(&report.selection, later.pair()))
        .collect();
    overview.json(&gates, &sizes, &slopes)
}

pub(super) fn markdown(report: &Report<'_, '_>) -> String {
    let overview = Overview {
        comparisons: &report.comparisons(),
        standings: &report.listed_standings(),
        unfinished: report.listed_unfinished(),
    };
    let designs = if report.shows_designs() {
        comparison::rankings(report.combined)
    } else {
        String::new()
    };
    let [mut text, last] = report.args.place_designs(designs);

    text += &report.gate_answers(gate::markdown);
    for verdict in report.verdicts() {
        text += &format!("**{}**\n\n", escape(&verdict));
    }
    text += &overview.markdown();
    text += &sizes_and_slopes(report);
    text += &comparison::markdown(overview.comparisons, report.args.shown());
    if !last.is_empty() {
        text += &format!("\n{last}");
    }
    for sentence in &report.failed {
        text += &format!("\n{}\n", escape(sentence));
    }
    text
}

fn sizes_and_slopes(report: &Report<'_, '_>) -> String {
    let Report {
        sweeps, combined, ..
    } = report;
    let mut sections = report.size_sections();
    for later in report.tested() {
        let pair = later
            .pair()
            .map(|index| (&*sweeps.labels[index], &combined.conclusions()[index].1));
        sections.extend(slopes::section(pair));
    }
    let mut text = comparison::sections_markdown(&sections);

    text += &comparison::slope_to_quote(&report.selection);
    let remark =
        fit_notes::slope_remark_as_markdown(&report.selection, &sweeps.in_folders(combined));
    if !remark.is_empty() {
        text += &format!("{}\n", remark.trim_start());
    }
    text
}
