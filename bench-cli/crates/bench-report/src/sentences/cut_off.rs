//! The remark that the runs are too short for their latencies, and what settles the slope.

use std::collections::BTreeMap;
use std::time::Duration;

use bench_runner::options::engine::EngineKind;
use bench_sweep::analysis::Conclusions;
use bench_sweep::analysis::conclusions::Curve;
use bench_sweep::analysis::cut_off::{self, CutOff};
use bench_sweep::spec::names::distinct;

use super::next_steps::longer_runs_in_report;
use super::{MAX_LISTED, equation, short_list};
use crate::plot::Selection;
use crate::plot::selection::ShownSeries;

/// One remark for all shown series.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remark {
    /// Ends with a colon if `commands` follow.
    pub text: String,
    /// One for each sweep that needs longer runs.
    pub commands: Vec<String>,
}

/// A shown series whose latencies are cut off.
struct Affected<'s, 'a> {
    shown: &'s ShownSeries<'a>,
    cut_off: CutOff,
    /// The same line, in runs that are long enough.
    in_long_runs: Option<&'s Curve<'a>>,
}

impl Remark {
    /// Returns `None` unless a shown line is affected. `command` gets the index of a sweep and a time limit, and
    /// returns the command that measures that sweep in such runs, if there is one.
    pub fn new(
        selection: &Selection<'_>,
        command: impl Fn(usize, Duration) -> Option<String>,
    ) -> Option<Remark> {
        let affected = find_affected(selection);
        if affected.is_empty() {
            return None;
        }

        let names_series = selection.shown.len() > 1;
        let mut sentences = vec![finding(&affected, names_series)];
        sentences.extend(settled_slopes(&affected));

        let unsettled: Vec<&Affected<'_, '_>> = (affected.iter())
            .filter(|series| series.in_long_runs.is_none())
            .collect();
        let time_limits = time_limits_by_sweep(&unsettled);
        let commands: Vec<String> = (time_limits.iter())
            .filter_map(|(&sweep, &time_limit)| command(sweep, time_limit))
            .collect();
        if let Some(longest) = time_limits.values().max() {
            sentences.push(advice(&unsettled, *longest, !commands.is_empty()));
        }

        Some(Remark {
            text: sentences.join(" "),
            commands,
        })
    }

    /// Returns the remark on a whole sweep, for a reader in the node's folder.
    pub(crate) fn in_report(conclusions: &Conclusions<'_>) -> Option<Remark> {
        Remark::new(&Selection::whole(conclusions), |_, time_limit| {
            longer_runs_in_report(conclusions, time_limit)
        })
    }
}

fn find_affected<'s, 'a>(selection: &'s Selection<'a>) -> Vec<Affected<'s, 'a>> {
    if !selection.metrics().has_latency() {
        return Vec::new();
    }

    let mut affected = Vec::new();
    for shown in &selection.shown {
        if let Some(cut_off) = shown.curve.cut_off() {
            affected.push(Affected {
                shown,
                cut_off,
                in_long_runs: cut_off::in_long_runs(&shown.curve, selection.all_curves()),
            });
        }
    }
    affected
}

fn time_limits_by_sweep(unsettled: &[&Affected<'_, '_>]) -> BTreeMap<usize, Duration> {
    let mut time_limits = BTreeMap::new();
    for series in unsettled {
        let time_limit = time_limits.entry(series.shown.sweep).or_default();
        *time_limit = series.cut_off.advised_time_limit.max(*time_limit);
    }
    time_limits
}

fn finding(affected: &[Affected<'_, '_>], names_series: bool) -> String {
    let mut places = distinct(affected.iter().map(|series| place(&series.cut_off)));
    if names_series {
        for shared in &mut places {
            let names: Vec<String> = (affected.iter())
                .filter(|series| place(&series.cut_off) == *shared)
                .map(|series| series.shown.series.name.clone())
                .collect();
            *shared = format!("{shared} for {}", series_names(&names));
        }
    }

    let subject = match affected {
        [_] if names_series => "that slope is",
        [_] => "the slope is",
        _ => "these slopes are",
    };
    let mut fits = affected
        .iter()
        .filter_map(|series| series.shown.curve.lines().next());
    let fault = if fits.all(|(_, fit)| fit.line.slope >= 0.0) {
        "low"
    } else {
        "flat"
    };
    format!(
        "The end of the run cuts off latencies {}, so {subject} probably too {fault}.",
        short_list(places)
    )
}

fn place(cut_off: &CutOff) -> String {
    match &cut_off.rows[..] {
        [first, ..] if cut_off.reaches_end => format!("from {first} on"),
        rows => format!("at {}", short_list(rows.to_vec())),
    }
}

/// Separates the names with semicolons, since a name may have commas.
fn series_names(names: &[String]) -> String {
    match names.split_at_checked(MAX_LISTED) {
        Some((first, others @ [_, ..])) => {
            format!("{} and {} more", first.join("; "), others.len())
        }
        _ => names.join("; "),
    }
}

/// Gives the slopes that longer runs have already measured.
fn settled_slopes(affected: &[Affected<'_, '_>]) -> Option<String> {
    let settled: Vec<&Curve<'_>> = affected
        .iter()
        .filter_map(|series| series.in_long_runs)
        .collect();
    let (quantile, _) = settled.first()?.lines().next()?;

    let mut slopes = Vec::new();
    for curve in settled {
        let Ok(fit) = curve.fit(quantile) else {
            continue;
        };
        let mut slope = format!(
            "{} in runs of {} s",
            equation::slope(fit),
            cut_off::time_limit(curve).as_secs()
        );
        if affected.len() > 1 {
            slope += &format!(" for {}", curve.series().name);
        }
        slopes.push(slope);
    }
    Some(format!(
        "The {}'s slope is {}.",
        quantile.label(),
        short_list(distinct(slopes))
    ))
}

fn advice(unsettled: &[&Affected<'_, '_>], time_limit: Duration, has_command: bool) -> String {
    let seconds = time_limit.as_secs();
    if !has_command {
        return format!("To settle that, repeat the runs with --time-limit {seconds}.");
    }

    let mut engines = unsettled
        .iter()
        .map(|series| series.shown.series.records[0].run.engine);
    if engines.any(|engine| engine == EngineKind::Maelstrom) {
        "Longer runs settle that, and are much quicker in simulated time (add --engine simulated):"
            .to_owned()
    } else {
        "Longer runs settle that:".to_owned()
    }
}

#[cfg(test)]
mod tests {
    use bench_sweep::analysis::{SweepRuns, View, conclude};
    use bench_sweep::examples::with_latencies;
    use bench_sweep::record::RunRecord;
    use node::StrategyKind;

    use super::*;

    /// Returns runs of `seconds` whose p95 is this many timeouts.
    fn line(strategy: StrategyKind, timeouts_per_value: u64, seconds: u64) -> Vec<RunRecord> {
        let run = |timeout| {
            with_latencies(timeout, timeouts_per_value * timeout, seconds)
                .with(|record| record.run.strategy = Some(strategy))
        };
        [500, 1000, 2000].map(run).to_vec()
    }

    fn remark(records: &[RunRecord], has_command: bool) -> Option<Remark> {
        let runs = SweepRuns::from_rows(records);
        let conclusions = conclude(&runs, View::new(&[]));
        Remark::new(&Selection::whole(&conclusions), |_, time_limit| {
            has_command.then(|| format!("{time_limit:?}"))
        })
    }

    #[test]
    fn the_remark_ends_with_the_command_or_else_the_flag() {
        let finding = "The end of the run cuts off latencies from 1000 ms on, so the slope is probably too low.";
        let mut tree = line(StrategyKind::Tree, 5, 20);
        assert_eq!(
            remark(&tree, true).unwrap(),
            Remark {
                text: format!("{finding} Longer runs settle that:"),
                commands: vec!["100s".to_owned()],
            }
        );

        tree.iter_mut()
            .for_each(|record| record.run.engine = EngineKind::Maelstrom);
        assert!(
            remark(&tree, true)
                .unwrap()
                .text
                .ends_with("(add --engine simulated):")
        );
        assert_eq!(
            remark(&tree, false).unwrap().text,
            format!("{finding} To settle that, repeat the runs with --time-limit 100.")
        );
        assert_eq!(remark(&line(StrategyKind::Hub, 1, 20), true), None);
    }

    #[test]
    fn several_series_get_one_remark_and_runs_that_suit_the_slowest() {
        let records = [
            line(StrategyKind::Tree, 5, 20),
            line(StrategyKind::Direct, 3, 20),
            line(StrategyKind::Hub, 1, 20),
        ];
        let Remark { text, commands } = remark(&records.concat(), true).unwrap();
        assert!(
            text.contains(
                "from 1000 ms on for tree and from 2000 ms on for direct, so these slopes are"
            ),
            "{text}"
        );
        assert_eq!(commands, ["100s"]);
    }

    #[test]
    fn a_long_enough_series_gives_its_slope_instead_of_advice() {
        let records = [
            line(StrategyKind::Tree, 5, 20),
            line(StrategyKind::Tree, 6, 200),
        ];
        let Remark { text, commands } = remark(&records.concat(), true).unwrap();
        assert!(
            text.ends_with("probably too low. The median's slope is 4.80 in runs of 200 s."),
            "{text}"
        );
        assert_eq!(commands, [""; 0]);
    }
}
