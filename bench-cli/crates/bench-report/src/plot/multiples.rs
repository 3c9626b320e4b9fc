//! Small multiples: splits many series into panels with shared axes, so that each panel stays readable.

use bench_analysis::Series;
use bench_data::spec::names::distinct;

use super::style::MAX_COLOURS;

/// The maximum number of series in one panel.
const MAX_SERIES: usize = 6;

/// Splits the series into panels, keeping their order. Groups series whose names share a prefix (their first
/// parameters). If that gives too many or too large panels, fills each panel in turn instead.
pub(crate) fn multiples<'s, 'a>(series: &'s [Series<'a>]) -> Vec<&'s [Series<'a>]> {
    if series.len() <= MAX_SERIES {
        return vec![series];
    }
    let parts = |series: &Series<'_>| series.name.split(", ").count();
    let longest = series.iter().map(parts).max().unwrap_or(1);
    let by_parts = |count| {
        series
            .chunk_by(move |a, b| prefix(&a.name, count) == prefix(&b.name, count))
            .collect()
    };
    let max_panels = series.len().div_ceil(MAX_SERIES) * 2;
    let fits = |panels: &Vec<&[Series<'a>]>| {
        panels.len() <= max_panels && panels.iter().all(|panel| panel.len() <= MAX_SERIES)
    };
    (1..=longest)
        .map(by_parts)
        .find(fits)
        .unwrap_or_else(|| series.chunks(MAX_SERIES).collect())
}

/// Divides many series among rows of charts, and returns the indices in each. If possible, a row compares the designs
/// under one set of settings, so that a colour means the same in all rows.
pub(super) fn rows_of_designs(series: &[Series<'_>]) -> Vec<Vec<usize>> {
    if series.len() <= MAX_COLOURS {
        return vec![(0..series.len()).collect()];
    }

    let by_settings = indices_by(series, |series| &series.settings);
    let by_design = indices_by(series, |series| &series.subject);
    for rows in [by_settings, by_design] {
        if 2 * rows.len() <= series.len() && rows.iter().all(|row| row.len() <= MAX_COLOURS) {
            return rows;
        }
    }
    let mut indices = 0..series.len();
    let panels = multiples(series).into_iter();
    panels
        .map(|panel| indices.by_ref().take(panel.len()).collect())
        .collect()
}

/// Groups the indices of the series that have the same `key`, in the order of their first ones.
fn indices_by<'s, 'a>(
    series: &'s [Series<'a>],
    key: fn(&'s Series<'a>) -> &'s String,
) -> Vec<Vec<usize>> {
    let keys = distinct(series.iter().map(key));
    let indices = keys.iter().map(|own| {
        (0..series.len())
            .filter(|&index| key(&series[index]) == *own)
            .collect()
    });
    indices.collect()
}

/// Returns the first `count` comma-separated parts of a name.
fn prefix(name: &str, count: usize) -> Vec<&str> {
    name.split(", ").take(count).collect()
}

#[cfg(test)]
mod tests {
    use bench_data::examples::example;
    use bench_data::record::RunRecord;
    use bench_evidence::options::value::ParameterValue;

    use super::*;

    fn sizes(a: usize, b: usize) -> Vec<usize> {
        let run = |(a, b): (usize, usize)| {
            example(100, 1).with(|record| {
                let parameters = [("a", a), ("b", b)]
                    .map(|(name, value)| (name.to_owned(), ParameterValue::count(value)));
                record.run.parameters = parameters.to_vec();
            })
        };
        let all = (1..=a).flat_map(|a| (1..=b).map(move |b| (a, b)));
        let records: Vec<RunRecord> = all.map(run).collect();
        multiples(&Series::group(&records))
            .iter()
            .map(|panel| panel.len())
            .collect()
    }

    #[test]
    fn a_panel_has_one_value_of_the_first_parameter_if_that_leaves_few_panels() {
        assert_eq!(sizes(2, 3), [6]);
        assert_eq!(sizes(3, 3), [3, 3, 3]);
        assert_eq!(sizes(2, 6), [6, 6]);
        assert_eq!(sizes(10, 1), [6, 4]);
        assert_eq!(sizes(1, 9), [6, 3]);
    }
}
