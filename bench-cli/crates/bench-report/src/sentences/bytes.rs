//! How the bytes per operation differ between two sweeps.

use bench_analysis::compare::BytesChange;

use super::differences::conclusion_in_words;

/// Returns a heading, and a line such as `hub: 238 → 4046, +1600.0 % (17 ×), worse` for each series. Changes up to
/// `threshold` are left out, unless bytes have a limit. `None` if no line remains.
pub fn section(
    [first, other]: [&str; 2],
    changes: &[BytesChange],
    threshold: f64,
    has_limit: bool,
) -> Option<(String, Vec<String>)> {
    let line = |BytesChange {
                    series,
                    means: (before, after),
                    relative,
                    conclusion,
                    ..
                }: &BytesChange| {
        let factor = match 1.0 + relative {
            ratio @ 2.0.. => format!(" ({ratio:.1} ×)"),
            ratio @ ..=0.5 => format!(" ({:.1} × fewer)", 1.0 / ratio),
            _ => String::new(),
        };
        let percent = 100.0 * relative;
        format!(
            "{series}: {before:.0} → {after:.0}, {percent:+.1} %{factor}, {}",
            conclusion_in_words(*conclusion)
        )
    };
    let shown = changes
        .iter()
        .filter(|change| has_limit || change.relative.abs() > threshold);
    let lines: Vec<String> = shown.map(line).collect();
    let role = if has_limit {
        ""
    } else {
        " (no part of the result)"
    };
    (!lines.is_empty()).then(|| {
        (
            format!("Bytes per operation, {first} → {other}{role}"),
            lines,
        )
    })
}
