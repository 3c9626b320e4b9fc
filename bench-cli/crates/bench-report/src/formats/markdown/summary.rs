//! `summary.md`: a sweep's tables as Markdown.

use std::fmt::Write as _;

use bench_analysis::{Conclusions, names};
use bench_data::record::RunRecord;
use bench_data::spec::names::distinct;
use bench_evidence::output::html;

use super::{escape, list, table};
use crate::formats::html::runs;
use crate::sentences::failures::{self, FailureGroup, Section};
use crate::sentences::findings::{self, RecommendationText};
use crate::sentences::heading::engine_and_version;
use crate::sentences::slope_remark::SlopeRemark;
use crate::tables::{self, Part};

/// Renders `summary.md`: the result, the tables, the failed runs and the settings.
/// `change` says what an edit of the node has changed.
pub fn render(conclusions: &Conclusions<'_>, change: Option<&str>) -> String {
    let records = conclusions.records();
    let mut text = String::from("# Summary of the sweep\n\n");
    text.push_str(&super::block::render(conclusions, change));
    let mut slope_remark = SlopeRemark::in_report(conclusions);
    for Part {
        title,
        sheet,
        legend,
        remarks,
    } in tables::all(conclusions)
    {
        let _ = writeln!(text, "## {title}\n");
        if !sheet.rows.is_empty() {
            let _ = writeln!(text, "{}\n{}\n", table(&sheet), escape(&legend));
        }
        text.push_str(&list(&remarks));
        if [tables::FITS, tables::FITS_OF_FORECAST].contains(&title)
            && let Some(remark) = slope_remark.take()
        {
            let _ = writeln!(text, "{}", super::slope_remark(&remark));
        }
    }
    let mut answers = findings::all(conclusions, None);
    answers.retain(|answer| !answer.findings.is_empty());
    if !answers.is_empty() {
        text.push_str("## All configurations\n\n");
    }
    for RecommendationText {
        question, findings, ..
    } in answers
    {
        let _ = write!(text, "{}:\n\n{}", escape(&question), list(&findings));
    }
    text.push_str(&failed_runs(conclusions));
    if records.iter().all(|record| !record.run.has_settings()) && !records.is_empty() {
        return text + "## Settings\n\nUnknown.\n";
    }
    let engines = distinct(records.iter().map(engine_and_version)).join(", ");
    let _ = writeln!(
        text,
        "## Settings\n\nEngine: {}; {}.",
        escape(&engines),
        escape(&names::settings(records).join(", "))
    );
    text
}

fn failed_runs(conclusions: &Conclusions<'_>) -> String {
    let mut text = list(&failures::unreadable(conclusions));
    for Section {
        heading, groups, ..
    } in failures::sections(conclusions)
    {
        let _ = writeln!(text, "{heading}:\n");
        for FailureGroup {
            status,
            reason,
            runs,
        } in groups
        {
            let links: Vec<String> = runs
                .iter()
                .map(|(name, record)| link(name, record))
                .collect();
            let _ = writeln!(text, "- {}: {status}: {}", links.join(", "), escape(reason));
        }
        text.push('\n');
    }
    if text.is_empty() {
        text
    } else {
        format!("## Failed runs\n\n{text}")
    }
}

/// Links `name` to what explains the failure of `record`, if that was kept.
fn link(name: &str, record: &RunRecord) -> String {
    match runs::explanation(record) {
        Some(path) => format!("[{}]({})", escape(name), html::relative_url(&path)),
        None => escape(name),
    }
}

#[cfg(test)]
mod tests {
    use bench_data::examples::{example, failed, of_program, with_max, with_nodes};
    use bench_data::record::{RunRecord, Status};
    use bench_data::spec::Limits;

    use crate::Sweep;
    use crate::testing::summary;

    #[test]
    fn a_summary_is_tables_that_a_readme_can_show() {
        let records = [
            example(100, 1),
            failed(100, 2, Status::Crashed),
            example(200, 1),
            example(400, 1),
        ];
        insta::assert_snapshot!(summary(Sweep {
            records: &records,
            spec: None,
            axis: None,
            limits: &[Limits::of_3e()]
        }));
    }

    #[test]
    fn nonlinearity_and_a_busy_machine_are_reported() {
        let bend = |(timeout, repetition): (u64, u32)| {
            with_max(
                timeout,
                repetition,
                timeout.pow(3) / 20_000 + u64::from(repetition),
            )
        };
        let mut records: Vec<RunRecord> = [200, 400, 600, 800]
            .into_iter()
            .flat_map(|timeout| [(timeout, 1), (timeout, 2)])
            .map(bend)
            .collect();
        records[0].measured.timer_p99 = Some(std::time::Duration::from_millis(5));
        records[0].measured.late = Some(true);
        let said = summary(Sweep {
            records: &records,
            spec: None,
            axis: None,
            limits: &[],
        });
        for words in [
            "- Warning: hub: in 1 of 8 runs",
            "- Warning: hub, max: not linear (at",
        ] {
            assert!(said.contains(words), "{words}\n{said}");
        }
    }

    #[test]
    fn without_limits_there_are_no_verdicts() {
        let small = summary(Sweep {
            records: &[with_nodes(5, 100, 1)],
            spec: None,
            axis: None,
            limits: &[],
        });
        assert!(
            small.contains("| max | correct |\n") && !small.contains("3d"),
            "{small}"
        );
    }

    #[test]
    fn a_node_cannot_break_the_table_with_its_name() {
        let said = summary(Sweep {
            records: &[of_program("a|b<i>*c", 100)],
            spec: None,
            axis: None,
            limits: &[],
        });
        assert!(said.contains("| a\\|b\\<i>\\*c |"), "{said}");
    }

    #[test]
    fn a_summary_has_headings_and_nothing_empty_or_repeated() {
        let run = |timeout: u64| {
            of_program("a.py", timeout)
                .with(|record| record.metrics_mut().msgs_per_op = Some(900.0 / timeout as f64))
        };
        let said = summary(Sweep {
            records: &[100, 200, 400].map(run),
            spec: None,
            axis: None,
            limits: &[],
        });
        assert!(
            said.contains("## Fits\n")
                && said.contains("## Pareto front\n\n- All 3 configurations"),
            "{said}"
        );
        assert!(
            !said.contains("theory") && !said.contains("| front of |"),
            "{said}"
        );
    }
}
