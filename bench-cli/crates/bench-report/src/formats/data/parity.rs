//! `parity.csv`.

use bench_analysis::parity::{MedianRatio, Parity};
use bench_data::record::columns::Cell;
use node::StrategyKind;

/// Renders `parity.csv`, with one row per ratio.
pub fn csv(Parity { ratios, .. }: &Parity<'_>) -> anyhow::Result<String> {
    super::csv(ratios.iter().map(line))
}

/// Returns a row of `parity.csv` as pairs of column name and value.
fn line(one: &MedianRatio<'_>) -> Vec<(&'static str, Cell)> {
    let MedianRatio {
        configuration,
        recorded,
        measured,
        runs,
        interval,
        ..
    } = one;
    vec![
        (
            "batch_timeout_ms",
            Cell::Count(configuration.batch_timeout_ms().unwrap_or_default()),
        ),
        ("quantity", one.figure.key().into()),
        ("recorded", Cell::Number(recorded.median)),
        ("recorded_min", Cell::Number(recorded.min)),
        ("recorded_max", Cell::Number(recorded.max)),
        ("recorded_runs", Cell::Count(runs.0 as u64)),
        ("measured", Cell::Number(measured.median)),
        ("measured_min", Cell::Number(measured.min)),
        ("measured_max", Cell::Number(measured.max)),
        ("measured_runs", Cell::Count(runs.1 as u64)),
        ("ratio", Cell::Number(one.ratio())),
        ("tolerance", Cell::Number(one.limit)),
        ("within", Cell::Flag(one.is_within())),
        (
            "strategy",
            configuration
                .strategy()
                .map_or("", StrategyKind::name)
                .into(),
        ),
        (
            "ratio_low",
            interval.map_or(Cell::Empty, |(low, _)| Cell::Number(low)),
        ),
        (
            "ratio_high",
            interval.map_or(Cell::Empty, |(_, high)| Cell::Number(high)),
        ),
    ]
}
