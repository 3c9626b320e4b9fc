//! The table of `bench-cli confirm`: predictions for recommended configurations, next to fresh runs of them.

use bench_analysis::advice::{BestConfiguration, Predicted};
use bench_analysis::check;
use bench_data::record::{Metric, RunRecord};
use bench_data::stats::median::Spread;
use bench_harness::plural::count;
use bench_runner::output::sheet::Sheet;

use super::cells::spread;

/// A recommended configuration, and the runs that were made to confirm it.
#[derive(Clone, Debug)]
pub struct Confirmation<'a> {
    pub(crate) recommended: &'a BestConfiguration,
    runs: Vec<&'a RunRecord>,
    /// The runs on which the recommendation rests, if they are known.
    earlier: &'a [&'a RunRecord],
}

impl<'a> Confirmation<'a> {
    /// Pairs a recommendation with those of the `fresh` runs that have the configuration of its `earlier` ones.
    pub fn from_runs(
        recommended: &'a BestConfiguration,
        earlier: &'a [&'a RunRecord],
        fresh: &'a [RunRecord],
    ) -> Confirmation<'a> {
        let id = earlier[0].run.configuration();
        Confirmation {
            recommended,
            earlier,
            runs: fresh
                .iter()
                .filter(|one| one.run.configuration() == id)
                .collect(),
        }
    }

    /// Counts the runs that are ok and meet every limit.
    fn runs_within_limits(&self) -> usize {
        self.runs
            .iter()
            .filter(|record| self.recommended.limits.are_met_by(record))
            .count()
    }

    /// Returns whether all runs meet every limit, and a busy machine has left at least one of them meaningful.
    pub fn is_confirmed(&self) -> bool {
        check::verdict(&self.runs, &self.recommended.limits).is_within_limits()
            && self.runs_within_limits() == self.runs.len()
    }

    /// Returns whether all runs meet every limit, but a busy machine has spoiled each of them.
    pub fn awaits_idle_machine(&self) -> bool {
        !self.runs.is_empty()
            && self.runs_within_limits() == self.runs.len()
            && !self.is_confirmed()
    }

    /// Returns whether a run failed or exceeded a limit, and the machine cannot be the cause.
    fn is_refuted(&self) -> bool {
        check::verdict(&self.runs, &self.recommended.limits).is_ruled_out()
    }
}

/// Says whether the runs confirm all recommendations.
pub fn verdict(confirmations: &[Confirmation<'_>]) -> &'static str {
    if confirmations.iter().all(Confirmation::is_confirmed) {
        "confirmed"
    } else if confirmations
        .iter()
        .flat_map(|confirmation| &confirmation.runs)
        .any(|run| run.is_result() && !run.is_ok())
    {
        "not confirmed: some runs failed"
    } else if confirmations.iter().any(Confirmation::is_refuted) {
        "not confirmed: some runs did not stay below their limits"
    } else {
        "undecided: some runs were late or have no result; repeat them with another --out"
    }
}

/// Builds three rows per recommendation, one for each metric that can have a limit. The description of the
/// recommendation is spread over the first column, so that the table fits a narrow terminal.
pub fn sheet(confirmations: &[Confirmation<'_>]) -> Sheet {
    let mut sheet = Sheet::new(&["recommended", "figure", "predicted", "measured"]);
    for confirmation in confirmations {
        let BestConfiguration {
            limits,
            aim,
            assessed,
        } = confirmation.recommended;
        let runs = count(confirmation.runs.len(), "run");
        let below = format!(
            "{} of {runs} below limits",
            confirmation.runs_within_limits()
        );
        let titles = [
            format!("{}, {}:", limits.title(), aim),
            assessed.configuration(),
            below,
        ];
        sheet.rows.extend(
            titles
                .into_iter()
                .zip(Metric::LIMITED)
                .map(|(title, metric)| {
                    let decimals = metric.decimals();
                    let predicted = assessed
                        .predicted(metric)
                        .map(|Predicted { mean, margin }| {
                            let margin = margin
                                .map(|margin| format!(" ± {margin:.decimals$}"))
                                .unwrap_or_default();
                            format!("{mean:.decimals$}{margin}")
                        });
                    let earlier = metric.spread(confirmation.earlier.iter().copied());
                    let predicted = earlier.map(|_| spread(earlier, decimals)).or(predicted);
                    let measured = Spread::of(
                        confirmation
                            .runs
                            .iter()
                            .filter_map(|record| metric.of(record)),
                    );
                    vec![
                        title,
                        metric.label().to_owned(),
                        predicted.unwrap_or_else(|| "–".to_owned()),
                        spread(measured, decimals),
                    ]
                }),
        );
    }
    sheet
}

/// The legend of [`sheet`].
pub const LEGEND: &str =
    "Latencies in ms. Medians and ranges: predicted by the sweep, and measured afterwards.";

#[cfg(test)]
mod tests {
    use bench_analysis::{Advice, Series, Warning};
    use bench_data::examples::{example, failed, with_max};
    use bench_data::record::Status;
    use bench_data::spec::Limits;

    use super::*;
    use crate::formats::markdown::confirmation::markdown;

    impl<'a> Confirmation<'a> {
        /// Pairs a recommendation with the runs in `series` that have its configuration.
        fn new(recommended: &'a BestConfiguration, series: &[Series<'a>]) -> Confirmation<'a> {
            Confirmation {
                recommended,
                runs: recommended.assessed.runs(series),
                earlier: &[],
            }
        }
    }

    fn recommended() -> Vec<BestConfiguration> {
        let records =
            [(100, 1), (100, 2), (200, 1), (200, 2)].map(|(timeout, run)| example(timeout, run));
        Advice::on(&Series::group(&records), &Limits::of_3d()).recommended()
    }

    #[test]
    fn every_run_of_the_setting_has_to_stay_below_every_limit() {
        let fastest = &recommended()[1];
        assert_eq!(
            (fastest.aim, fastest.assessed.timeout_ms()),
            ("lowest latency", 100)
        );
        let confirmed = |records: &[RunRecord]| {
            let one = Confirmation::new(fastest, &Series::group(records));
            (one.runs_within_limits(), one.runs.len(), one.is_confirmed())
        };
        assert_eq!(
            confirmed(&[example(100, 1), example(100, 2), example(800, 1)]),
            (2, 2, true)
        );
        let bad = [
            example(100, 1),
            with_max(100, 2, 600),
            failed(100, 3, Status::Crashed),
        ];
        assert_eq!(confirmed(&bad), (1, 3, false));
        assert_eq!(confirmed(&[example(200, 1)]), (0, 0, false));
    }

    #[test]
    fn lateness_puts_a_small_miss_in_doubt_and_no_lost_value() {
        let fastest = &recommended()[1];
        let said = |max, status| {
            let late = bench_data::examples::late(100, 2).with(|record| {
                record.stable_mut().max = Some(std::time::Duration::from_millis(max));
                record.measured.status = status;
            });
            let records = [example(100, 1), late];
            verdict(&[Confirmation::new(fastest, &Series::group(&records))])
                .split(':')
                .next()
                .unwrap()
        };
        assert_eq!(
            [599, 610, 700].map(|max| said(max, Status::Ok)),
            ["confirmed", "undecided", "not confirmed"]
        );
        assert_eq!(said(300, Status::LostValues), "not confirmed");
    }

    #[test]
    fn the_table_is_narrow_and_names_each_limit_and_warning_once() {
        let (recommended, further) = (recommended(), [example(100, 1), example(100, 2)]);
        let series = Series::group(&further);
        let confirmations: Vec<Confirmation<'_>> = recommended
            .iter()
            .map(|one| Confirmation::new(one, &series))
            .collect();
        assert_eq!(confirmations.len(), 2);
        let narrow = sheet(&confirmations).text(0, 80);
        assert!(
            narrow.contains(" 3d, fewest messages:") && narrow.contains(" of 2 runs below limits "),
            "{narrow}"
        );
        // Equal values are shown as one number, not as a range.
        assert!(!narrow.contains('–'), "{narrow}");
        assert!(
            narrow.lines().all(|line| line.chars().count() <= 80),
            "{narrow}"
        );
        let warnings = Warning::lateness(&Series::group(&[bench_data::examples::late(100, 1)]));
        let said = markdown(&confirmations, &warnings, &[], "bench-cli confirm x");
        for line in [
            "- 3d (",
            "- Warning: hub: in 1 of 1 run this machine was too busy",
        ] {
            assert_eq!(said.matches(line).count(), 1, "{said}");
        }
    }
}
