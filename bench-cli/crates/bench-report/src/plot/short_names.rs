//! Short names for the series of several sweeps.

use bench_analysis::Series;
use bench_data::spec::names::distinct;

/// Shortens the labels of sweeps to what tells them apart. Returns them unchanged if two would become equal.
pub(super) fn of_sweeps(labels: &[&str]) -> Vec<String> {
    let paths: Vec<Vec<&str>> = labels.iter().map(|label| components(label)).collect();
    let days = distinct(labels.iter().filter_map(|label| Some(timestamp(label)?.0)));

    let mut names = Vec::new();
    for (label, path) in labels.iter().zip(&paths) {
        let mut differing = path.clone();
        differing.retain(|part| !paths.iter().all(|other| other.contains(part)));
        names.push(match timestamp(label) {
            Some((_, time)) if days.len() == 1 => time,
            Some((day, time)) => format!("{day} {time}"),
            None if differing.is_empty() => (*label).to_owned(),
            None => differing.join("/"),
        });
    }

    if distinct(&names).len() == names.len() {
        names
    } else {
        labels.iter().map(|&label| label.to_owned()).collect()
    }
}

/// Splits the path of a CSV. Any other label, such as the subject of a commit, stays whole.
fn components(label: &str) -> Vec<&str> {
    match label
        .strip_suffix("/sweep.csv")
        .or_else(|| label.strip_suffix(".csv"))
    {
        Some(path) => path.split('/').collect(),
        None => vec![label],
    }
}

/// Formats the day and the time in the name of an unnamed sweep, such as `sweep-20270102-072539`.
pub(super) fn timestamp(label: &str) -> Option<(String, String)> {
    let (day, time) = label.strip_prefix("sweep-")?.split_once('-')?;
    // Sweeps that begin in the same second have a suffix.
    let mut digits = day.chars().chain(time.get(..6)?.chars());
    if day.len() != 8 || !digits.all(|digit| digit.is_ascii_digit()) {
        return None;
    }

    Some((
        format!("{}-{}-{}", &day[..4], &day[4..6], &day[6..]),
        format!("{}:{}:{}", &time[..2], &time[2..4], &time[4..]),
    ))
}

/// Returns whether the settings in the names only tell typed tables, which have none, from measured series.
pub(super) fn are_settings_redundant(series: &[&Series<'_>]) -> bool {
    let measured = series.iter().filter(|series| {
        series
            .records
            .iter()
            .any(|record| record.run.has_settings())
    });
    distinct(measured.map(|series| &series.settings)).len() == 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sweep_keeps_what_tells_it_from_the_others() {
        for (labels, expected) in [
            (["before", "fix a/b"], ["before", "fix a/b"]),
            (
                ["sweep-20270102-072539", "sweep-20270102-072539-2"],
                ["07:25:39", "07:25:39-2"],
            ),
            (
                ["sweep-20270102-072539", "sweep-20270103-080000"],
                ["2027-01-02 07:25:39", "2027-01-03 08:00:00"],
            ),
            (["/r/old/x/sweep.csv", "/r/new/x/sweep.csv"], ["old", "new"]),
            (["one.csv", "two.csv"], ["one", "two"]),
            (["a/b.csv", "b/a.csv"], ["a/b.csv", "b/a.csv"]),
            (
                ["sweep-größer-größer", "sweep-1"],
                ["sweep-größer-größer", "sweep-1"],
            ),
        ] {
            assert_eq!(of_sweeps(&labels), expected);
        }
    }
}
