//! Recognises the versions of releases that stored no `version.toml`.

use std::path::Path;

/// Returns whether `name` is one that a sweep without `--name` gets, such as `sweep-20260131-120000-2`.
pub(super) fn is_generated_name(name: &str) -> bool {
    let mut numbers = name.strip_prefix("sweep-").unwrap_or_default().split('-');
    let mut has_digits = |count: usize| {
        numbers
            .next()
            .is_some_and(|digits| digits.len() == count && digits.parse::<u32>().is_ok())
    };
    has_digits(8) && has_digits(6)
}

/// Returns whether the sweep in `folder` was made in a folder with this `name`. Those releases left the title of its
/// report as it was. Returns `None` if it has no report.
pub(super) fn was_moved_from(folder: &Path, name: &str) -> Option<bool> {
    let report = bench_runner::text::read_lossy(&folder.join("report.html")).ok()?;
    Some(report.contains(&format!(" – {name}</title>")))
}
