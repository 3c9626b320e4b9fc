//! The flags that set limits on messages and latency.

use bench_analysis::conclusions::default_limits_at;
use bench_analysis::conditions::Conditions;
use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Limits, SweepSpec};
use bench_evidence::options::usage::setting_flags;
use bench_harness::settings::Settings;
use bench_test::flags::shared::OwnLimitArgs;
use clap::Args;

/// The limit flags. By default, sweeps with the settings of challenges 3d and 3e are held to their limits.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Limits")]
pub struct LimitArgs {
    /// Limits of a challenge: 3d or 3e
    #[arg(long, value_name = "NAME", value_delimiter = ',', long_help = format!(
        "{}; both: 3d,3e [default: those of sweep.toml; without those or a --max- flag, both for 25 nodes at 100 op/s and 100 ms]",
        challenges()))]
    limit: Vec<Limits>,
    #[command(flatten)]
    own: OwnLimitArgs,
    /// Limit on bytes/op, the size of the messages between nodes per operation
    #[arg(long, value_name = "N", value_parser = bytes, hide_short_help = true)]
    max_bytes_per_op: Option<f64>,
    /// Whether no limits apply, not even stored or default ones.
    #[arg(skip)]
    are_off: bool,
}

fn bytes(text: &str) -> Result<f64, String> {
    let number = text
        .parse()
        .ok()
        .filter(|number: &f64| number.is_finite() && *number > 0.0);
    number.ok_or_else(|| "give bytes/op as a number above 0, such as 500".to_owned())
}

/// Lists the challenges and their limits, for the help of `--limit`.
pub(crate) fn challenges() -> String {
    let challenges = Limits::challenges()
        .clone()
        .map(|limits| limits.to_string());
    format!("Limits of a challenge: {}", challenges.join(" or "))
}

impl LimitArgs {
    /// Switches all limits off, for a report that must not recommend a configuration.
    pub(crate) fn none() -> LimitArgs {
        LimitArgs {
            are_off: true,
            ..LimitArgs::default()
        }
    }

    /// Returns the limits given on the command line.
    pub fn given(&self) -> Vec<Limits> {
        let own = Limits::from(self.own.limits()).with(Metric::BytesPerOp, self.max_bytes_per_op);
        if self.limit.is_empty() {
            return Vec::from_iter((!own.is_empty()).then_some(own));
        }

        let mut given = Vec::new();
        for limits in self
            .limit
            .iter()
            .map(|challenge| challenge.with_bounds_of(&own))
        {
            if !given.contains(&limits) {
                given.push(limits);
            }
        }
        given
    }

    /// Returns the limits to check `records` against. Limits given as flags take precedence over those in
    /// `spec`. If there are neither, the challenges' limits apply, provided that the runs use the challenges'
    /// settings.
    pub(crate) fn for_runs(&self, records: &[RunRecord], spec: Option<&SweepSpec>) -> Vec<Limits> {
        self.over(spec.map_or(&[], |spec| &spec.limits), records)
    }

    /// Like [`LimitArgs::for_runs`], with the `stored` limits in place of a spec's.
    pub(crate) fn over(&self, stored: &[Limits], records: &[RunRecord]) -> Vec<Limits> {
        self.at(stored, records.iter().map(RunRecord::settings))
    }

    /// Like [`LimitArgs::for_runs`], before any run of `spec` is made.
    pub(crate) fn for_spec(&self, spec: &SweepSpec) -> anyhow::Result<Vec<Limits>> {
        // The outline has each value of each setting, without the million runs that a grid may have.
        let runs = if spec.grid.sample.is_some() {
            spec.runs()?
        } else {
            spec.outline()?
        };
        Ok(self.at(&spec.limits, runs.iter().map(|run| &run.settings)))
    }

    fn at<'a>(
        &self,
        stored: &[Limits],
        settings: impl Iterator<Item = &'a Settings> + Clone,
    ) -> Vec<Limits> {
        let limits = match Limits::overlaid(stored, &self.given()) {
            _ if self.are_off => Vec::new(),
            named if !named.is_empty() => named,
            _ => default_limits_at(settings.clone()).to_vec(),
        };
        limits
            .into_iter()
            .map(|limits| limits.at(settings.clone()))
            .collect()
    }
}

/// Explains that the challenges' limits were not checked because the runs have other settings. Returns `None`
/// if the settings match, or the workload has no stable latencies.
pub(crate) fn why_no_verdict(records: &[RunRecord]) -> Option<String> {
    let other = records
        .iter()
        .find(|record| Conditions::of(record.settings()) != Conditions::Challenge)?;
    if !other.settings().workload.has_stable_latencies() {
        return None;
    }
    let names = Limits::challenges().clone().map(|limits| limits.label());
    let flags = match other.run.has_settings() {
        true => setting_flags(other.settings()).join(" "),
        false => "unknown settings".to_owned(),
    };
    Some(format!(
        "The limits of {} were not checked, since this sweep has {flags}. To check them anyway, add --limit {}.",
        names.join(" and "),
        names.join(",")
    ))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::examples::example;
    use bench_data::record::RunRecord;
    use bench_harness::settings::Faults;
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Probe {
        #[command(flatten)]
        limits: LimitArgs,
    }

    fn try_parse(args: &str) -> Result<LimitArgs, String> {
        let words = std::iter::once("probe").chain(args.split_whitespace());
        Probe::try_parse_from(words)
            .map(|probe| probe.limits)
            .map_err(|error| error.to_string())
    }

    fn parse(args: &str) -> LimitArgs {
        try_parse(args).unwrap()
    }

    #[test]
    fn a_limit_that_nothing_can_meet_is_refused() {
        for args in [
            "--max-median 0",
            "--max-latency 0ms",
            "--max-msgs-per-op 0",
            "--max-bytes-per-op 0",
        ] {
            let error = try_parse(args).unwrap_err();
            assert!(
                error.contains("more than 0") || error.contains("above 0"),
                "{args}: {error}"
            );
        }
    }

    #[test]
    fn challenges_add_up_and_own_limits_change_each() {
        let given =
            parse("--limit 3d --limit 3e,3d --max-msgs-per-op 2 --max-latency 1.5s").given();
        let shown: Vec<String> = given.iter().map(Limits::to_string).collect();
        assert_eq!(
            shown,
            [
                "3d (msgs/op < 2.00, median < 400 ms, max < 1500 ms)",
                "3e (msgs/op < 2.00, median < 1000 ms, max < 1500 ms)"
            ]
        );
        // The flags in a suggested command parse back to the same limits.
        let flags = Limits::flags(&given)
            .into_iter()
            .map(|(name, value)| format!("--{name} {value}"));
        assert_eq!(parse(&flags.collect::<Vec<_>>().join(" ")).given(), given);
    }

    #[test]
    fn the_challenges_are_limits_of_their_own_cluster_only() {
        let limits_of = |records: &[RunRecord]| parse("").for_runs(records, None).len();
        assert_eq!(limits_of(&[example(50, 1)]), 2);
        assert_eq!(
            limits_of(&[example(50, 1).with(|record| record.run.settings.node_count = 5)]),
            0
        );
        assert_eq!(
            limits_of(&[example(50, 1)
                .with(|record| record.run.settings.nemesis.faults = Faults::partition())]),
            0
        );
        assert_eq!(
            limits_of(&[
                example(50, 1).with(|record| record.run.settings.message_faults.loss = 0.1)
            ]),
            0
        );
    }

    #[test]
    fn a_sweep_of_another_length_says_why_it_has_no_verdict() {
        let short =
            example(50, 1).with(|record| record.run.settings.time_limit = Duration::from_secs(3));
        let why = why_no_verdict(&[short]).unwrap();
        assert!(
            why.contains("limits of 3d and 3e were not") && why.contains("has --time-limit 3s."),
            "{why}"
        );
        assert_eq!(why_no_verdict(&[example(50, 1)]), None);
    }
}
