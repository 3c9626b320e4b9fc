//! Property tests: no input makes a parser panic. `bench-cli/fuzz` has fuzz targets for the same parsers.

use std::path::Path;
use std::time::Duration;

use ::bench_harness;
use bench_analysis::{SweepRuns, View, conclude};
use bench_data::record::csv_file;
use bench_data::spec::names::plain_name;
use bench_data::spec::template::ArgsTemplate;
use bench_evidence::options::durations::{DefaultUnit, parse_duration};
use bench_evidence::options::list;
use bench_evidence::options::value::ParameterValue;
use bench_harness::edn;
use bench_harness::settings::Settings;
use bench_report::formats::terminal;
use proptest::prelude::*;
use test_helpers::props;

use crate::common;

fn fixture(name: &str) -> String {
    std::fs::read_to_string(common::recorded().join(name)).expect("a recorded file")
}

/// Replaces or inserts a few characters of a text, or truncates it.
fn damaged(text: String) -> impl Strategy<Value = String> {
    let edit = (any::<prop::sample::Index>(), 0..3_usize, any::<char>());
    prop::collection::vec(edit, 1..5).prop_map(move |edits| {
        let mut characters: Vec<char> = text.chars().collect();
        for (at, kind, character) in edits {
            let at = at.index(characters.len());
            match kind {
                0 => characters[at] = character,
                1 => characters.insert(at, character),
                _ => characters.truncate(at.max(1)),
            }
        }
        characters.into_iter().collect()
    })
}

proptest! {
    #![proptest_config(props::config(256))]

    #[test]
    fn damaged_results_are_parsed_or_refused_with_a_position(text in damaged(fixture("fail-somelost/results.edn"))) {
        if let Err(error) = edn::parse(&text) {
            prop_assert!(error.line >= 1 && error.column >= 1);
        }
    }

    #[test]
    fn damaged_histories_are_checked_or_refused(text in damaged(fixture("fail-empty/history.edn"))) {
        if let Ok(history) = bench_harness::history::file::read_edn(&text) {
            let report = bench_harness::verdict::check(&history, &Settings::default());
            bench_harness::results::from_history(&history, &report).pretty();
        }
    }

    #[test]
    fn the_edn_parser_never_panics(text in "[\\[\\](){}#\"\\\\:;a1.\\-+ \n\t_^é]{0,60}") {
        let _ = edn::parse(&text);
    }

    #[test]
    fn the_csv_parser_and_the_summary_never_panic(text in "(batch_timeout_ms|status|stable_p50_ms|[a-z0-9,\"\n.é-]){0,80}") {
        if let Ok(read) = csv_file::parse(&text) {
            let runs = SweepRuns::from_rows(&read.records);
            terminal::full::render(&conclude(&runs, View::new(&[])), Path::new(""), 80);
        }
    }

    #[test]
    fn durations_lists_and_templates_are_parsed_or_refused(text in "([0-9]{1,22}|[.,=: ]|ms|s|min|µs|h|\\{|\\}|'|.){0,20}") {
        for unit in [DefaultUnit::Milliseconds, DefaultUnit::Seconds] {
            if let Ok(duration) = parse_duration(&text, unit) {
                prop_assert_eq!(duration.subsec_nanos() % 1_000_000, 0);
            }
            if let Ok(list) = list::choices(&text, Some(unit)) {
                prop_assert!(!list.is_empty() && list.is_sorted_by_key(|choice| &choice.value));
            }
        }
        if let Ok(template) = text.parse::<ArgsTemplate>() {
            let timeout = ParameterValue::Duration(Duration::from_millis(50));
            let _ = template.fill(&[("batch_timeout", timeout, "50ms".to_owned())]);
        }
    }

    #[test]
    fn a_plain_name_is_short_and_has_no_path_separator(text in any::<String>()) {
        let name = plain_name(&text);
        prop_assert!(name.chars().count() <= 60);
        prop_assert!(!name.contains(['/', '\\', '\0', '\n']));
    }

    #[test]
    fn slow_the_node_parses_or_skips_any_line(lines in prop::collection::vec(any_line(), 0..20)) {
        let mut wire = node::wire::Wire::default();
        for line in lines {
            if let Err(skipped) = wire.parse(&line) {
                prop_assert!(!skipped.to_string().is_empty());
            }
        }
    }
}

/// Generates lines that resemble messages, and random bytes.
fn any_line() -> impl Strategy<Value = Vec<u8>> {
    let field = "(\"(type|msg_id|in_reply_to|message|node_id|node_ids|values|seq|ack|messages)\":\
                 (null|-?[0-9]{1,20}(\\.5)?|\"(init|read|broadcast|topology|n0|é)\"|\\[\\]|\\[\"n0\",\"n1\"\\]|\\{\\}),?){0,5}";
    let message = ("(c1|n0|n1|)", field).prop_map(|(src, fields)| {
        format!(
            r#"{{"src":"{src}","dest":"n0","body":{{{}}}}}"#,
            fields.trim_end_matches(',')
        )
        .into_bytes()
    });
    prop_oneof![message, prop::collection::vec(any::<u8>(), 0..60)]
}
