//! How the rows of a typed table fall into series.

use std::path::Path;

use bench_data::record::typed::{TypedTable, parse};

use crate::Series;

fn table(text: &str) -> TypedTable {
    parse(text, Path::new("table.csv")).unwrap_or_else(|error| panic!("{text}: {error}"))
}

fn designs(text: &str) -> Vec<String> {
    let records = table(text).records;
    let series = Series::group(&records);
    series.into_iter().map(|series| series.name).collect()
}

#[test]
fn differences_and_requirements_are_no_designs() {
    for (name, messages, median) in [
        ("Diff", "10.1", "70ms"),
        ("Delta", "-10.1", "70ms"),
        ("Δ", "10", "70"),
        ("∆", "10", "70"),
        ("Change in %", "-21%", "+16%"),
        ("Improvement (%)", "21", "16"),
        ("Difference vs before", "10", "70"),
        ("vs. Before", "0.79x", "1.16x"),
        ("%", "-21%", "16%"),
        ("Required", "30", "400"),
        ("3e requirement", "20", "1 s"),
    ] {
        let by_column = format!(
            "|Metric|Before|After|{name}|\n|-|-|-|-|\n|Msgs/op|48.2|38.1|{messages}|\n|Median|450ms|520ms|{median}|\n"
        );
        let by_row = format!(
            "version,msgs/op,median\nBefore,48.2,450ms\nAfter,38.1,520ms\n{name},{messages},{median}\n"
        );
        for text in [by_column, by_row] {
            assert_eq!(designs(&text), ["Before", "After"], "{text}");
            assert!(table(&text).notes.concat().contains("left out:"), "{text}");
        }
    }

    for heading in [
        "Diff",
        "Δ msgs/op",
        "Change in %",
        "Required",
        "Required max",
    ] {
        let text = format!("design,msgs/op,{heading}\nBefore,48,30\nAfter,38,20\n");
        assert_eq!(designs(&text), ["Before", "After"], "{text}");
    }
}

#[test]
fn designs_keep_their_order_and_may_be_named_like_differences() {
    let text =
        "design,msgs/op\nnaive,80\ntree2,24\ntree10,23\ndelta,12\nChange 2,9\ndiff gossip,7\n";
    assert_eq!(
        designs(text),
        [
            "naive",
            "tree2",
            "tree10",
            "delta",
            "Change 2",
            "diff gossip"
        ]
    );
}

/// Counts the series of a table that has these two `cells` under `heading`, at each of two timeouts.
fn series_count(heading: &str, cells: [&str; 2]) -> usize {
    let mut text = format!("{heading},timeout,median\n");
    for timeout in [100, 200] {
        for cell in cells {
            text += &format!("{cell},{timeout},{timeout}\n");
        }
    }
    Series::group(&table(&text).records).len()
}

#[test]
fn settings_and_names_set_series_apart_but_repetitions_and_verdicts_do_not() {
    for (heading, cells, expected) in [
        ("Strategy", ["tree", "hub"], 2),
        ("time_limit_s", ["20", "60"], 2),
        ("nemesis_interval_s", ["2", "10"], 2),
        ("message_loss", ["0", "0.1"], 2),
        ("latency_dist", ["constant", "uniform"], 2),
        ("run", ["plain", "batched"], 2),
        ("run", ["1", "2"], 1),
        ("run", ["r1", "r2"], 1),
        ("trial", ["A", "B"], 1),
        ("repetition", ["first", "second"], 1),
        ("date", ["Jan 4", "Jan 5"], 1),
        ("status", ["ok", "done"], 1),
        ("result", ["pass", "fail"], 1),
    ] {
        assert_eq!(
            series_count(heading, cells),
            expected,
            "{heading} {cells:?}"
        );
    }
}

#[test]
fn a_column_that_leaves_one_row_in_each_series_is_named_with_the_way_to_one_line() {
    let rows = "\nrun-1,100,50\nrun-2,100,52\nrun-3,200,99\nrun-4,200,101";
    let named = table(&format!("Name,timeout,median{rows}"));
    let notes = named.notes.join("\n");
    assert!(notes.contains("\"Name\" makes each row a series of its own"));
    assert!(notes.contains("rename it to \"run\""), "{notes}");
    assert_eq!(Series::group(&named.records).len(), 4);

    let renamed = table(&format!("run,timeout,median{rows}"));
    assert!(!renamed.notes.join("\n").contains("of its own"));
    assert_eq!(Series::group(&renamed.records).len(), 1);
}
