//! The output of `bench-cli parity`: an engine's metrics next to those of recorded runs.

use std::fmt::Write as _;

use bench_analysis::parity::{MedianRatio, Parity};
use bench_analysis::{SweepRuns, View, Warning, conclude};
use bench_data::record::RunRecord;
use bench_evidence::output::sheet::Sheet;
use bench_evidence::output::wrap::wrapped;
use node::StrategyKind;

use crate::tables::cells;

/// Formats the ratios between the medians of `engine` and those of the reference runs, called
/// `recorded_name`, for a terminal of `width` columns. Also reports how late the engine's timers fired in
/// `records`.
pub fn text<'a>(
    Parity { ratios, tolerance }: &Parity<'a>,
    recorded_name: &str,
    engine: &str,
    records: &[RunRecord],
    width: usize,
) -> String {
    let mut sheet = Sheet::new(&[
        "strategy", "timeout", "figure", "recorded", "runs", engine, "runs", "ratio", "95 %", "",
    ]);
    sheet.numbers = 3..8;
    sheet.rows.extend(ratios.iter().map(|one| {
        let decimals = one.figure.decimals();
        let interval = one
            .interval
            .map(|(low, high)| cells::range(&(low..=high), 3));
        vec![
            one.configuration
                .strategy()
                .map_or("", StrategyKind::name)
                .to_owned(),
            format!(
                "{} ms",
                one.configuration.batch_timeout_ms().unwrap_or_default()
            ),
            one.figure.label().to_owned(),
            cells::spread(Some(one.recorded), decimals),
            one.runs.0.to_string(),
            cells::spread(Some(one.measured), decimals),
            one.runs.1.to_string(),
            format!("{:.3}", one.ratio()),
            interval.unwrap_or_else(|| "too few runs".to_owned()),
            if one.is_within() { "" } else { "OUTSIDE" }.to_owned(),
        ]
    }));
    let mut text = format!("recorded: {recorded_name}\n{}\n", sheet.text(0, width));
    let count =
        |wanted: fn(&MedianRatio<'a>) -> bool| ratios.iter().filter(|&one| wanted(one)).count();
    let within = format!(
        "{} of {} medians within the limits (latencies {:.0} %, msgs/op {:.0} %); \
         95 % intervals: {} entirely within, {} entirely outside",
        count(MedianRatio::is_within),
        ratios.len(),
        100.0 * tolerance.latency,
        100.0 * tolerance.messages,
        count(MedianRatio::is_reliably_within),
        count(MedianRatio::is_reliably_outside),
    );
    text.push_str(&wrapped(&within, width));
    if let Some(worst) = records
        .iter()
        .filter_map(|record| record.measured.timer_p99)
        .max()
    {
        let worst = worst.as_micros();
        let _ = writeln!(
            text,
            "the engine's timers were at most {worst} µs late (p99 of the worst run)"
        );
    }
    let runs = SweepRuns::from_rows(records);
    for warning in Warning::timing(conclude(&runs, View::new(&[])).series()) {
        text.push_str(&wrapped(&format!("warning: {warning}"), width));
    }
    text
}

#[cfg(test)]
mod tests {
    use bench_analysis::parity::Tolerance;
    use bench_data::examples::{late, of_strategy};
    use bench_data::record::Metric;
    use bench_data::stats::median::Spread;

    use super::*;
    use crate::formats::data::parity::csv;

    fn ratio(configuration: &RunRecord, measured: f64) -> MedianRatio<'_> {
        let spread = |median| Spread {
            median,
            min: median - 10.0,
            max: median + 10.0,
        };
        let (recorded, measured) = (spread(400.0), spread(measured));
        let (metric, runs, interval, limit) = (Metric::Max, (3, 7), None, 0.1);
        MedianRatio {
            configuration,
            figure: metric,
            recorded,
            measured,
            runs,
            interval,
            limit,
        }
    }

    fn parity<'a>(ratios: impl Into<Vec<MedianRatio<'a>>>) -> Parity<'a> {
        Parity {
            ratios: ratios.into(),
            tolerance: Tolerance::REAL_TIME,
        }
    }

    #[test]
    fn medians_outside_the_limits_are_marked() {
        let tree = of_strategy(StrategyKind::Tree, 50);
        let ratios = [ratio(&tree, 404.0), ratio(&tree, 500.0)];
        let text = text(
            &parity(ratios),
            "real Maelstrom",
            "embedded",
            &[],
            usize::MAX,
        );
        let rows: Vec<&str> = text
            .lines()
            .filter(|line| line.starts_with(" tree"))
            .collect();
        let words: Vec<&str> = rows[0].split_whitespace().collect();
        let expected = "tree 50 ms max 400 (390–410) 3 404 (394–414) 7 1.010 too few runs";
        assert_eq!(words.join(" "), expected);
        let equal = Spread {
            median: 400.0,
            min: 400.0,
            max: 400.2,
        };
        let equal = MedianRatio {
            recorded: equal,
            interval: Some((1.0, 1.0)),
            ..ratio(&tree, 404.0)
        };
        let shown = super::text(
            &parity([equal]),
            "real Maelstrom",
            "embedded",
            &[],
            usize::MAX,
        );
        let row = shown
            .lines()
            .find(|line| line.starts_with(" tree"))
            .unwrap();
        assert!(
            row.contains(" 400 ") && row.trim_end().ends_with(" 1.010   1.000"),
            "{row}"
        );
        assert!(
            rows[1].ends_with("OUTSIDE") && text.contains("1 of 2 medians within the limits"),
            "{text}"
        );
    }

    #[test]
    fn a_busy_machine_is_reported() {
        let late = late(50, 1);
        let text = text(
            &parity([ratio(&late, 404.0)]),
            "x",
            "embedded",
            std::slice::from_ref(&late),
            usize::MAX,
        );
        assert!(
            text.contains("\nwarning: hub: in 1 of 1 run this machine was too busy"),
            "{text}"
        );
    }

    #[test]
    fn the_csv_has_a_line_for_each_comparison() {
        assert_eq!(
            csv(&parity([ratio(
                &of_strategy(StrategyKind::Tree, 50),
                404.0
            )]))
            .unwrap(),
            "batch_timeout_ms,quantity,recorded,recorded_min,recorded_max,recorded_runs,measured,measured_min,\
             measured_max,measured_runs,ratio,tolerance,within,strategy,ratio_low,ratio_high\n\
             50,max_ms,400.0,390.0,410.0,3,404.0,394.0,414.0,7,1.01,0.1,true,tree,,\n"
        );
    }
}
