//! The table of best timeouts, with a row for each setting and a column for each design.

use bench_analysis::conclusions::best_timeouts::{BestTimeout, BestTimeouts, Support};
use bench_data::record::Metric;
use bench_evidence::output::sheet::Sheet;

use crate::plot::rename::{self, Rename};

/// The marks after a cell, with their meanings.
const UNCONFIRMED: (char, &str) = ('*', "not confirmed");
const BEST_OF_GRID: (char, &str) = (
    '†',
    "only among the measured timeouts; --answer-only searches all",
);
const FORECAST: (char, &str) = ('‡', "a forecast, if the node batched");

pub(crate) fn sheet(table: &BestTimeouts, renames: &[Rename]) -> Sheet {
    let mut sheet = Sheet::new(&[&format!("best timeout for {}", table.limits.title())]);
    sheet.header.extend(
        table
            .designs
            .iter()
            .map(|design| rename::name(renames, design)),
    );
    sheet.numbers = 0..0;

    for row in &table.rows {
        let mut cells = vec![rename::name(renames, &row.label)];
        cells.extend(
            row.cells
                .iter()
                .map(|best| best.as_ref().map_or("–".to_owned(), cell)),
        );
        sheet.rows.push(cells);
    }
    sheet
}

fn cell(best: &BestTimeout) -> String {
    let text = match best {
        BestTimeout::Found { values, score, .. } => {
            let mut parts = values.clone();
            parts.extend(score.map(|(metric, median)| describe_score(metric, median)));
            parts.join(", ")
        }
        BestTimeout::Undecided => "undecided".to_owned(),
        BestTimeout::NoneMeasured => "none found".to_owned(),
        BestTimeout::NonePasses => "none passes".to_owned(),
        BestTimeout::Fails => "failed".to_owned(),
    };
    match mark(best) {
        Some((sign, _)) => format!("{text} {sign}"),
        None => text,
    }
}

fn describe_score(metric: Metric, median: f64) -> String {
    if metric == Metric::MsgsPerOp {
        format!("{median:.2} msgs/op")
    } else {
        format!("{} {}", metric.label(), metric.show(median))
    }
}

fn mark(best: &BestTimeout) -> Option<(char, &'static str)> {
    match best {
        BestTimeout::Found { support, .. } => match support {
            Support::Confirmed => None,
            Support::BestOfGrid => Some(BEST_OF_GRID),
            Support::Unconfirmed => Some(UNCONFIRMED),
            Support::Forecast => Some(FORECAST),
        },
        BestTimeout::NoneMeasured => Some(BEST_OF_GRID),
        BestTimeout::Undecided | BestTimeout::NonePasses | BestTimeout::Fails => None,
    }
}

/// Explains the marks that the cells have. Returns `None` if they have none.
pub(crate) fn legend(table: &BestTimeouts) -> Option<String> {
    let cells = table.rows.iter().flat_map(|row| row.cells.iter().flatten());
    let used: Vec<_> = cells.filter_map(mark).collect();
    let sentences: Vec<String> = [UNCONFIRMED, BEST_OF_GRID, FORECAST]
        .into_iter()
        .filter(|mark| used.contains(mark))
        .map(|(sign, meaning)| format!("{sign}: {meaning}."))
        .collect();
    (!sentences.is_empty()).then(|| sentences.join(" "))
}
