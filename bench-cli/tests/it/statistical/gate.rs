//! False alarms and misses of `--fail-on-regression`.

use bench_analysis::compare::CompareOptions;
use bench_analysis::gate::{Gate, GatedSweep, Required, regression};
use bench_analysis::{Series, SweepRuns};
use bench_data::record::RunRecord;

use super::{choices, summarize};

const MAX_ALARMS_PERCENT: f64 = 3.0;
const MAX_MISSES_PERCENT: f64 = 1.0;
const MIN_POWER_PERCENT: f64 = 92.0;

pub fn gate(before: &[RunRecord], after: &[RunRecord]) -> Gate {
    let question = (
        &CompareOptions::default(),
        Series::challenges(&Series::group(before)),
    );
    let runs = [before, after].map(SweepRuns::from_rows);
    let [before, after] = runs
        .each_ref()
        .map(|runs| GatedSweep::without_plan("", runs));
    regression(&before, &[after], question, Required::All).remove(0)
}

pub fn scaled(sweep: &[RunRecord], latency: f64, messages: f64) -> Vec<RunRecord> {
    let scale = |run: &mut RunRecord| {
        run.metrics_mut().msgs_per_op = run.msgs_per_op().map(|count| count * messages);
        let stable = run.stable_mut();
        [&mut stable.p50, &mut stable.p95, &mut stable.max]
            .into_iter()
            .for_each(|one| *one = one.map(|one| one.mul_f64(latency)));
    };
    sweep.iter().map(|run| run.clone().with(scale)).collect()
}

/// Returns the change that a pass claims would have shown.
fn visible(gate: &Gate) -> Option<f64> {
    let Gate::Pass(covered) = gate else {
        return None;
    };
    let percent = covered.sentences()[0]
        .split_once("below ")?
        .1
        .split_once(' ')?
        .0;
    Some(percent.parse::<f64>().unwrap() / 100.0)
}

/// Compares each sweep with the next one, as it is and made worse. Returns whether the error rates are low enough.
pub fn check(name: &str, sweeps: &[Vec<RunRecord>]) -> bool {
    let holds = [1, 2, 6].map(|count| {
        let [mut alarms, mut misses, mut power] = [const { Vec::new() }; 3];
        for (timeouts, sweeps) in choices(sweeps, count) {
            let next = |index: usize| &sweeps[(index + 1) % sweeps.len()];
            let passes = |index: usize, after: &[RunRecord]| {
                matches!(gate(&sweeps[index], after), Gate::Pass(_))
            };
            let percent = |is_counted: &dyn Fn(usize) -> bool| {
                let counted = (0..sweeps.len()).filter(|index| is_counted(*index)).count();
                (
                    format!("{timeouts:?}"),
                    100.0 * counted as f64 / sweeps.len() as f64,
                )
            };
            let claims: Vec<_> = (0..sweeps.len())
                .map(|index| visible(&gate(&sweeps[index], next(index))))
                .collect();
            alarms.push(percent(&|index| claims[index].is_none()));
            misses.push(percent(&|index| {
                passes(index, &scaled(next(index), 2.0, 1.0))
            }));
            misses.push(percent(&|index| {
                passes(index, &scaled(next(index), 1.0, 2.0))
            }));
            // The claim is tried on fresh runs.
            power.push(percent(&|index| {
                claims[index].is_none_or(|change| {
                    !passes(index, &scaled(next(index + 1), 1.0 + change, 1.0))
                })
            }));
        }
        let what = |figure: &str| format!("{name}, {count} timeouts, % {figure}");
        (summarize(&what("of equal sweeps that do not pass"), &alarms, true) <= MAX_ALARMS_PERCENT)
            & (summarize(&what("of doublings that pass"), &misses, true) <= MAX_MISSES_PERCENT)
            & (summarize(
                &what("stopped of slowdowns that would have shown"),
                &power,
                false,
            ) >= MIN_POWER_PERCENT)
    });
    holds == [true; 3]
}
