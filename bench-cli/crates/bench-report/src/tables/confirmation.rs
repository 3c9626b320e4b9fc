//! The table of `bench-cli confirm`: predictions for recommended configurations, next to fresh runs of them.

use bench_analysis::advice::BestConfiguration;
use bench_analysis::conclusions::rerun::{Rerun, RerunOutcome};
use bench_data::record::Metric;
use bench_evidence::output::sheet::Sheet;
use bench_harness::plural::count;

use super::cells::spread;

pub fn verdict(outcome: RerunOutcome) -> &'static str {
    match outcome {
        RerunOutcome::Confirmed => "confirmed",
        RerunOutcome::Spoiled => {
            "undecided: the machine was too busy for these runs to count. Repeat the command when it is idle"
        }
        RerunOutcome::TooShort => {
            "undecided: these runs are too short for their latencies. Repeat the sweep with --time-limit 20"
        }
        RerunOutcome::Inconclusive => {
            "undecided: some runs were late or have no result; repeat them with another --out"
        }
        RerunOutcome::Missed => "not confirmed: some runs did not stay below their limits",
        RerunOutcome::Failed => "not confirmed: some runs failed",
    }
}

/// Builds three rows per recommendation, one for each metric that can have a limit. The description of the
/// recommendation is spread over the first column, so that the table fits a narrow terminal.
pub fn sheet(reruns: &[Rerun<'_>]) -> Sheet {
    let mut sheet = Sheet::new(&["recommended", "figure", "predicted", "measured"]);
    for rerun in reruns {
        let BestConfiguration {
            limits,
            aim,
            assessed,
        } = rerun.recommended;
        let runs = count(rerun.runs.len(), "run");
        let titles = [
            format!("{}, {}:", limits.title(), aim),
            assessed.configuration(),
            format!("{} of {runs} below limits", rerun.within_limits),
        ];

        for (title, metric) in titles.into_iter().zip(Metric::LIMITED) {
            let [predicted, measured] = [rerun.earlier, &rerun.runs]
                .map(|runs| spread(metric.spread(runs.iter().copied()), metric.decimals()));
            let label = metric.label().to_owned();
            sheet.rows.push(vec![title, label, predicted, measured]);
        }
    }
    sheet
}

/// The legend of [`sheet`].
pub const LEGEND: &str =
    "Latencies in ms. Medians and ranges: predicted by the sweep, and measured afterwards.";

#[cfg(test)]
mod tests {
    use bench_analysis::{Advice, Series, Warning};
    use bench_data::examples::example;
    use bench_data::spec::Limits;

    use super::*;
    use crate::formats::markdown::confirmation::markdown;

    #[test]
    fn the_table_is_narrow_and_names_each_limit_and_warning_once() {
        let runs = [example(100, 1), example(100, 2)];
        let recommended = Advice::on(&Series::group(&runs), &Limits::of_3d()).recommended();
        let earlier = runs.each_ref();
        let confirmations: Vec<Rerun<'_>> = recommended
            .iter()
            .map(|best| Rerun::new(best, &earlier, &runs))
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
