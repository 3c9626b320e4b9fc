//! Warns of runs that were late, or fell back to real time.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use bench_data::record::RunRecord;
use bench_evidence::options::durations::milliseconds;
use bench_harness::plural::{count, enumeration, were};

use super::{Subject, Warning};
use crate::{Series, lateness};

impl Warning {
    /// Returns the warnings of [`Warning::fallbacks`] and [`Warning::lateness`], and those about runs with too few
    /// operations.
    pub fn timing(series: &[Series<'_>]) -> Vec<Warning> {
        let few_operations = series.iter().filter_map(Warning::few_operations).collect();
        [
            Warning::fallbacks(series),
            Warning::lateness(series),
            few_operations,
        ]
        .concat()
    }

    /// Warns about each series in which simulated runs fell back to real time.
    pub fn fallbacks(series: &[Series<'_>]) -> Vec<Warning> {
        series.iter().filter_map(Warning::fallback).collect()
    }

    fn fallback(Series { name, records, .. }: &Series<'_>) -> Option<Warning> {
        let real = records.iter().filter(|record| record.fell_back()).count();
        (real > 0).then(|| {
            let mixed = if real < records.len() { ", so the series mixes two clocks" } else { "" };
            let text = format!(
                "{name}: {real} of {} fell back to real time{mixed}. Such runs are not reproducible; \
                 see the clock column. With --engine embedded, all runs are in real time",
                count(records.len(), "run")
            );
            Warning { subject: Subject::Latency, text }
        })
    }

    /// Warns about each series in which a busy machine delivered messages late, inflating the latencies.
    pub fn lateness(series: &[Series<'_>]) -> Vec<Warning> {
        let all: Vec<&RunRecord> = series
            .iter()
            .flat_map(|one| one.records.iter().copied())
            .collect();
        series
            .iter()
            .filter_map(|one| Warning::late(one, &all))
            .collect()
    }

    fn late(Series { name, records, .. }: &Series<'_>, all: &[&RunRecord]) -> Option<Warning> {
        let late: Vec<_> = records
            .iter()
            .copied()
            .filter(|record| record.is_late() && record.is_result())
            .collect();
        if late.is_empty() {
            return None;
        }
        let hosts = late_hosts(records);
        let (late_runs, runs) = (late.len(), count(records.len(), "run"));
        let (busy, were) = (format_hosts(&hosts), were(hosts.len().max(1)));
        let worst = late
            .iter()
            .filter_map(|record| record.measured.timer_p99)
            .max();
        let worst = worst.map(|worst| format!(" (p99 up to {:.1} ms late)", milliseconds(worst)));
        let jobs = if lateness::ran_in_parallel(&late, all) {
            ", or lower --jobs"
        } else {
            ""
        };
        let text = format!(
            "{name}: in {late_runs} of {runs} {busy} {were} too busy to deliver messages in time{}, so latencies \
             read too high. Unless the nodes' own bursts are the cause, end other programs{jobs}, and resume",
            worst.unwrap_or_default()
        );
        Some(Warning {
            subject: Subject::Latency,
            text,
        })
    }
}

/// Counts the late runs on each host, highest count first. Empty if all runs were on one host.
fn late_hosts(records: &[&RunRecord]) -> Vec<(String, usize)> {
    let mut late: BTreeMap<&str, usize> = BTreeMap::new();
    for record in records {
        *late.entry(&record.measured.host).or_default() += usize::from(record.is_late());
    }
    if late.len() == 1 {
        return Vec::new();
    }
    let mut hosts: Vec<(String, usize)> = late
        .into_iter()
        .filter(|(_, late)| *late > 0)
        .map(|(host, late)| (host.to_owned(), late))
        .collect();
    hosts.sort_by_key(|(_, late)| Reverse(*late));
    hosts
}

/// Formats a list of hosts, naming at most three: `sim2 (6 runs) and sim1 (1 run)`.
fn format_hosts(hosts: &[(String, usize)]) -> String {
    const MAX_NAMED_HOSTS: usize = 3;
    if hosts.is_empty() {
        return "this machine".to_owned();
    }

    let mut names: Vec<String> = hosts
        .iter()
        .take(MAX_NAMED_HOSTS)
        .map(|(host, late)| format!("{host} ({})", count(*late, "run")))
        .collect();
    if hosts.len() > MAX_NAMED_HOSTS {
        names.push(count(hosts.len() - MAX_NAMED_HOSTS, "other host"));
    }
    enumeration(&names)
}
