//! The tables that all formats share, as cells of text.

pub(crate) mod best_timeouts;
pub mod cells;
pub mod comparison;
pub mod confirmation;
pub(crate) mod effects;
pub(crate) mod fits;
mod front;
pub(crate) mod medians;
pub(crate) mod ranking;

use bench_analysis::{Conclusions, Series};
use bench_data::spec::Limits;
use bench_evidence::output::sheet::Sheet;

use crate::sentences::{self, failures};

pub(crate) const FRONT: &str = "Pareto front";
pub(crate) const EFFECTS: &str = "Effects";
pub(crate) const FITS: &str = "Fits";
pub(crate) const FITS_OF_FORECAST: &str = "Fits of the forecast";
const FORECAST: &str = "Forecast with a batcher";
const NOTES: &str = "Notes";

/// A table with its legend. The terminal, `report.html` and `summary.md` all show the same parts.
#[derive(Clone, Debug)]
pub(crate) struct Part {
    pub(crate) title: &'static str,
    /// The table, which may have no rows.
    pub(crate) sheet: Sheet,
    /// The explanation of the columns, shown below the table.
    pub(crate) legend: String,
    /// Limits, warnings or counts of ok runs, shown as a list below the legend.
    pub(crate) remarks: Vec<String>,
}

/// Builds the tables of a sweep: medians, Pareto front, effects and fits. The last part holds the warnings
/// and the counts of ok runs instead of a table.
pub(crate) fn all(conclusions: &Conclusions<'_>) -> Vec<Part> {
    let mut parts = of_one_sweep(conclusions);
    if conclusions.series().iter().all(Series::is_unbatched) {
        for part in parts.iter_mut().filter(|part| part.title == FITS) {
            part.title = "Routes";
            part.sheet.rows.clear();
        }
        parts.retain(|part| !part.sheet.rows.is_empty() || !part.remarks.is_empty());
    }
    if let Some(forecast) = conclusions.with_batcher() {
        parts.retain(|part| part.title != FRONT);
        let mut batched = of_one_sweep(forecast);
        batched[0].title = FORECAST;
        if parts.iter().any(|part| part.title == FITS) {
            batched
                .iter_mut()
                .filter(|part| part.title == FITS)
                .for_each(|part| part.title = FITS_OF_FORECAST);
        }
        let notes = batched.pop_if(|part| part.title == NOTES);
        parts.splice(1..1, batched);
        match (parts.last_mut().filter(|part| part.title == NOTES), notes) {
            (Some(own), Some(notes)) => own.remarks.extend(
                notes
                    .remarks
                    .iter()
                    .map(|note| format!("{FORECAST}: {note}")),
            ),
            (_, notes) => parts.extend(notes),
        }
    }
    parts
}

fn of_one_sweep(conclusions: &Conclusions<'_>) -> Vec<Part> {
    let series = conclusions.series();
    let mut parts = vec![Part {
        title: "Medians over repetitions",
        sheet: medians::medians(conclusions, cells::spread),
        legend: medians::legend(conclusions),
        remarks: conclusions.limits().iter().map(Limits::to_string).collect(),
    }];
    parts.extend(front::front(conclusions));
    if let Some(sheet) = effects::effects_table(conclusions) {
        parts.push(Part {
            title: EFFECTS,
            sheet,
            legend: effects::EFFECTS_LEGEND.to_owned(),
            remarks: Vec::new(),
        });
    }
    let curves = conclusions.curves().iter();
    parts.push(Part {
        title: FITS,
        sheet: fits::fit_table(conclusions),
        legend: fits::fits_legend(series),
        remarks: curves
            .filter_map(|curve| Some(format!("{}: {}", curve.series().name, curve.explanation()?)))
            .collect(),
    });
    parts.push(Part {
        title: NOTES,
        sheet: Sheet::new(&[]),
        legend: String::new(),
        remarks: conclusions
            .warnings()
            .iter()
            .map(sentences::warning)
            .chain(failures::ok_rates(&failures::shown_series(conclusions)))
            .collect(),
    });
    parts.retain(|part| !part.sheet.rows.is_empty() || !part.remarks.is_empty());
    parts
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::time::Duration;

    use bench_analysis::Series;
    use bench_data::examples::{example, failed, with_max, with_nodes};
    use bench_data::record::Status;

    use super::*;
    use crate::Sweep;
    use crate::tables::cells::spread;
    use crate::testing::{points, summary_text as text};

    #[test]
    fn a_summary_shows_points_fits_and_failures() {
        let slow = with_max(400, 2, 700)
            .with(|record| record.stable_mut().p99 = Some(Duration::from_millis(650)));
        let crashed = failed(100, 2, Status::Crashed).with(|record| {
            record.measured.reason = "Node n1 crashed with exit status 3.".to_owned()
        });
        let records = [
            example(100, 1),
            crashed,
            example(200, 1),
            example(200, 2),
            example(400, 1),
            slow,
        ];
        let limits = Limits::challenges();
        insta::assert_snapshot!(text(
            Sweep {
                records: &records,
                spec: None,
                axis: None,
                limits
            },
            Path::new("results/x"),
            usize::MAX
        ));
    }

    #[test]
    fn without_limits_there_are_no_verdicts() {
        let records = [with_nodes(5, 100, 1)
            .with(|record| record.run.settings.time_limit = Duration::from_secs(1))];
        let sheet = points(&Series::group(&records), &[], spread);
        assert_eq!(sheet.header.last().map(String::as_str), Some("correct"));
        assert_eq!(sheet.rows[0].len(), sheet.header.len());
        let text = text(
            Sweep {
                records: &records,
                spec: None,
                axis: None,
                limits: &[],
            },
            Path::new("x"),
            usize::MAX,
        );
        assert!(
            !text.contains("3d") && !text.contains("challenge"),
            "{text}"
        );
    }

    #[test]
    fn a_sweep_too_small_for_a_fit_says_so() {
        let text = text(
            Sweep {
                records: &[example(100, 1)],
                spec: None,
                axis: None,
                limits: &[],
            },
            Path::new("x"),
            usize::MAX,
        );
        assert!(
            text.contains(
                "- Warning: no line for hub: a fit needs at least 3 usable runs; there is 1.\n"
            ),
            "{text}"
        );
    }
}
