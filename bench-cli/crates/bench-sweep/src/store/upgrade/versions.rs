//! Recognises the versions of releases that stored no `version.toml`.

use std::path::Path;

use bench_data::spec::SweepSpec;

use crate::store::folder::read_optional_text;
use crate::store::versions::history::{file_name, settings_that_differ};
use crate::store::versions::{Member, Version, VersionHistory};

/// Returns `sibling` if it is a version of this sweep in the format `NAME.vN` without `version.toml`.
pub(in crate::store) fn unmarked_member(
    history: &VersionHistory,
    sibling: &Path,
    latest: Option<&SweepSpec>,
) -> Option<Member> {
    let number = history.number_of(sibling);
    let has_fitting_name =
        number.is_some() || history.series.is_none() && is_generated_name(&file_name(sibling));
    if !has_fitting_name || Version::read(sibling).is_some() {
        return None;
    }
    let (stored, spec) = Member::read_sweep(sibling)?;
    let mut later = latest
        .into_iter()
        .chain(history.earlier.iter().map(|member| &member.spec))
        .peekable();
    let is_alone = later.peek().is_none();
    let successor = later.find(|later| settings_that_differ(&spec, later).is_empty());
    let is_moved_aside = number.is_some()
        && was_moved_from(sibling, &file_name(&history.latest)).unwrap_or_else(|| {
            successor.is_some_and(|later| later.seed == spec.seed && later.label == spec.label)
        });
    let version = Version {
        series: history.series.clone(),
        number,
        ..Version::default()
    };
    (is_moved_aside || successor.is_some() || is_alone).then(|| Member {
        folder: sibling.to_owned(),
        stored,
        version,
        spec,
        is_moved_aside,
    })
}

/// Returns whether `name` is one that a sweep without `--name` gets, such as `sweep-20260131-120000-2`.
pub(in crate::store) fn is_generated_name(name: &str) -> bool {
    let mut numbers = name.strip_prefix("sweep-").unwrap_or_default().split('-');
    numbers.next().is_some_and(|date| has_digits(date, 8))
        && numbers.next().is_some_and(|time| has_digits(time, 6))
}

fn has_digits(text: &str, count: usize) -> bool {
    text.len() == count && text.parse::<u32>().is_ok()
}

/// Returns whether the sweep in `folder` was made in a folder with this `name`. Those releases left the title of its
/// report as it was. Returns `None` if it has no report.
fn was_moved_from(folder: &Path, name: &str) -> Option<bool> {
    let report = read_optional_text(&folder.join("report.html"))?;
    Some(report.contains(&format!(" – {name}</title>")))
}
