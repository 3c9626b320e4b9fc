//! Any table that a person may type is read exactly, or refused.
//!
//! This is an integration test because unit tests are compiled without optimisation.

use std::collections::HashSet;
use std::path::Path;
use std::time::Duration;

use bench_data::record::typed::parse;
use bench_data::record::{Quantile, RunRecord};
use bench_evidence::options::durations::milliseconds;
use proptest::prelude::*;

/// The timeout, msgs/op, bytes/op, median and max of a run. Times are in ms.
type Figures = [f64; 5];

/// How a person may type a table.
#[derive(Clone, Debug)]
struct Layout {
    delimiter: &'static str,
    order: Vec<usize>,
    spelling: usize,
    /// Where times are in seconds: 0 for nowhere, 1 for the headings, 2 for the cells.
    seconds: u8,
    has_decimal_comma: bool,
    groups_thousands: bool,
    is_transposed: bool,
    has_prose: bool,
    /// A cell that is left empty, by its position among those of the metrics.
    gap: Option<usize>,
}

impl Layout {
    fn heading(&self, column: usize) -> String {
        const SPELLINGS: [[&str; 5]; 3] = [
            ["timeout", "msgs/op", "bytes/op", "median", "max"],
            [
                "Batch interval",
                "Messages per operation (< 20)",
                "Bytes per op",
                "p50 latency",
                "Max latency (<2s)",
            ],
            ["T", "msgs-per-op", "bytes-per-op", "0.5", "1"],
        ];
        let unit = if self.seconds == 1 && is_time(column) {
            " (s)"
        } else {
            ""
        };
        format!("{}{unit}", SPELLINGS[self.spelling][column])
    }

    fn cell(&self, column: usize, value: f64) -> String {
        let in_seconds = self.seconds > 0 && is_time(column);
        let mut text = if in_seconds { value / 1e3 } else { value }.to_string();
        if self.groups_thousands && !text.contains('.') && text.len() > 3 {
            text.insert(text.len() - 3, ',');
        }
        if self.has_decimal_comma {
            text = text.chars().map(with_marks_swapped).collect();
        }
        text + if self.seconds == 2 && in_seconds {
            "s"
        } else {
            ""
        }
    }

    fn table(&self, runs: &[Figures]) -> String {
        let columns = || std::iter::once(0).chain(self.order.iter().copied());
        let mut rows: Vec<Vec<String>> =
            vec![columns().map(|column| self.heading(column)).collect()];
        rows.extend(runs.iter().map(|run| {
            columns()
                .map(|column| self.cell(column, run[column]))
                .collect()
        }));
        if let Some(gap) = self.gap {
            rows[1 + gap / 4 % runs.len()][1 + gap % 4].clear();
        }
        if self.is_transposed {
            rows = (0..5)
                .map(|column| rows.iter().map(|row| row[column].clone()).collect())
                .collect();
        }
        let line = |row: &Vec<String>| match self.delimiter {
            "|" => format!("| {} |\n", row.join(" | ")),
            " " => {
                row.iter()
                    .map(|cell| format!("{cell:34}"))
                    .collect::<String>()
                    + "\n"
            }
            "," => format!("\"{}\"\n", row.join("\",\"")),
            other => row.join(other) + "\n",
        };
        rows.iter().map(line).collect()
    }
}

fn is_time(column: usize) -> bool {
    !(1..=2).contains(&column)
}

prop_compose! {
    fn layouts()(
        delimiter in prop::sample::select(&["|", ",", ";", "\t", " "][..]),
        order in Just(vec![1, 2]).prop_shuffle(),
        latencies_first in any::<bool>(),
        spelling in 0..3_usize,
        seconds in 0..3_u8,
        [has_decimal_comma, groups_thousands, is_transposed, has_prose] in any::<[bool; 4]>(),
        gap in prop::option::weighted(0.2, 0..24_usize),
    ) -> Layout {
        let order = if latencies_first { [&[3, 4], &order[..]] } else { [&order[..], &[3, 4]] }.concat();
        Layout { delimiter, order, spelling, seconds, has_decimal_comma, groups_thousands, is_transposed, has_prose, gap }
    }
}

fn with_marks_swapped(character: char) -> char {
    match character {
        '.' => ',',
        ',' => '.',
        digit => digit,
    }
}

/// Generates the runs of one design.
fn designs() -> impl Strategy<Value = Vec<Figures>> {
    let figures = (1..5_000_u32, 20..3_000_u32, 10..4_000_u32, 0..2_000_u32);
    prop::collection::btree_map(1..40_u32, figures, 2..6).prop_map(|runs| {
        let run = |(step, (messages, bytes, median, tail)): (u32, (u32, u32, u32, u32))| {
            [
                f64::from(50 * step),
                f64::from(messages) / 100.0,
                bytes.into(),
                median.into(),
                (median + tail).into(),
            ]
        };
        runs.into_iter().map(run).collect()
    })
}

proptest! {
    #![proptest_config(test_helpers::props::config(600))]

    #[test]
    fn slow_a_table_is_read_exactly_or_refused_with_its_cause(
        layout in layouts(),
        designs in prop::collection::vec(designs(), 1..3),
    ) {
        let section = |(index, runs): (usize, &Vec<Figures>)| match layout.has_prose {
            true => format!("## Design {index}\n\nMeasured twice, on 2 laptops.\n\n{}\n", layout.table(runs)),
            false => layout.table(runs) + "\n",
        };
        let text: String = designs.iter().enumerate().map(section).collect();
        let records = match parse(&text, Path::new("table")) {
            Ok(table) => table.records,
            Err(error) => {
                let error = error.to_string();
                let is_shifted = layout.gap.is_some() && layout.delimiter == " " && error.contains("lacks a cell");
                let is_ambiguous = layout.groups_thousands && error.contains(" may be ");
                prop_assert!(is_shifted || is_ambiguous, "{text}{error}");
                return Ok(());
            }
        };
        prop_assert_eq!(records.len(), designs.concat().len(), "{}", text);
        let mut gaps = 0;
        for (record, typed) in records.iter().zip(designs.concat()) {
            let ms = |time: Option<Duration>| time.map(milliseconds);
            let [median, max] = [Quantile::P50, Quantile::Max].map(|quantile| ms(record.latency(quantile)));
            let read = [ms(record.run.batch_timeout), record.msgs_per_op(), record.bytes_per_op(), median, max];
            gaps += read.iter().filter(|one| one.is_none()).count();
            prop_assert!(read.iter().zip(typed).all(|(read, typed)| read.is_none_or(|it| it == typed)), "{text}{read:?}");
        }
        prop_assert_eq!(gaps, if layout.gap.is_some() { designs.len() } else { 0 }, "{}", text);
        let series: HashSet<String> = records.iter().map(RunRecord::series).collect();
        prop_assert_eq!(series.len(), designs.len(), "{}", text);
    }
}
