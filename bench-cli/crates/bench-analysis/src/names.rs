//! Text descriptions of runs, their settings, and the differences between sweeps.

use std::collections::BTreeSet;
use std::time::Duration;

use bench_data::record::{Quantile, RunRecord};
use bench_data::spec::Parameter;
use bench_data::spec::names::distinct;
use bench_evidence::options::durations::milliseconds;
use bench_evidence::options::setting_table::{SettingDef, ValueKind};
use bench_evidence::options::value::ParameterValue;
use bench_harness::settings::Settings;

/// Compares the series, settings and parameters of two sweeps. For each one that differs, returns the
/// formatted values of both sweeps.
pub fn differences(one: &[RunRecord], other: &[RunRecord]) -> Vec<(String, String)> {
    let mut all = Parameter::all(one.iter().chain(other).map(|record| &record.run));
    // The series name already includes the strategy.
    all.retain(|parameter| *parameter != Parameter::Strategy);
    all.sort_by_key(|parameter| !matches!(parameter, Parameter::Setting(_)));
    let varying = Parameter::varying(one.iter().chain(other).map(|record| &record.run));
    all.retain(|parameter| {
        !matches!(parameter, Parameter::Setting(_)) || varying.contains(parameter)
    });
    let parameters = all.iter().map(|parameter| {
        differing(
            [one, other],
            &|record| parameter_label(parameter, record),
            &|record| parameter.of(&record.run),
        )
    });
    [differing([one, other], &RunRecord::series, &|_| None)]
        .into_iter()
        .chain(parameters)
        .flatten()
        .collect()
}

fn parameter_label(parameter: &Parameter, record: &RunRecord) -> String {
    match parameter.label(&record.run) {
        label if label.is_empty() => format!("no {}", parameter.name().replace('_', " ")),
        label => label,
    }
}

/// Lists the names that the runs of each sweep have, unless both sweeps have the same ones.
fn differing(
    sweeps: [&[RunRecord]; 2],
    name: &dyn Fn(&RunRecord) -> String,
    order: &dyn Fn(&RunRecord) -> Option<ParameterValue>,
) -> Option<(String, String)> {
    let [one, other] = sweeps.map(|records| {
        // Records are in the order in which runs finished. Sort them so that the values are listed in
        // ascending order.
        let mut records: Vec<&RunRecord> = records.iter().collect();
        records.sort_by_cached_key(|record| order(record));
        distinct(records.into_iter().map(name))
    });
    let is_same = one.len() == other.len() && one.iter().all(|name| other.contains(name));
    (!is_same).then(|| (one.join(", "), other.join(", ")))
}

/// Formats the settings of `records`, one string per setting, with differing values separated by `/`. Rarely
/// used settings are omitted if every run has the default.
pub fn settings<'a>(records: impl IntoIterator<Item = &'a RunRecord>) -> Vec<String> {
    settings_with(
        &[
            "node_count",
            "rate",
            "time_limit",
            "latency",
            "latency_dist",
            "topology",
            "nemesis",
        ],
        records,
    )
}

/// Like [`settings`], for a figure. Readers would take the default topology for that of the node, which may ignore it.
pub fn main_settings<'a>(records: impl IntoIterator<Item = &'a RunRecord>) -> Vec<String> {
    settings_with(
        &["node_count", "rate", "time_limit", "latency", "nemesis"],
        records,
    )
}

/// Formats the settings with the `usual` names, and those that differ from their defaults.
fn settings_with<'a>(
    usual: &[&str],
    records: impl IntoIterator<Item = &'a RunRecord>,
) -> Vec<String> {
    let (records, unknown): (Vec<&RunRecord>, Vec<_>) = records
        .into_iter()
        .partition(|record| record.run.has_settings());
    if records.is_empty() {
        return Vec::new();
    }

    let default = Settings::default();
    let known = SettingDef::ALL
        .iter()
        .filter(|setting| {
            usual.contains(&setting.name) || differs_in_any(setting, &records, &default)
        })
        .map(|setting| setting_values(setting, &records));
    let unknown = (!unknown.is_empty()).then(|| "some runs have unknown settings".to_owned());
    known.chain(unknown).collect()
}

fn differs_in_any(setting: &SettingDef, records: &[&RunRecord], default: &Settings) -> bool {
    records
        .iter()
        .any(|record| (setting.get)(record.settings()) != (setting.get)(default))
}

/// Formats the values that `setting` has in `records`.
fn setting_values(setting: &SettingDef, records: &[&RunRecord]) -> String {
    let labels = distinct(records.iter().map(|record| setting_label(setting, record)));
    if setting.name == "latency" {
        network_latencies(records).unwrap_or_else(|| labels.join(" / "))
    } else if setting.name == "topology" {
        // A node may ignore it.
        format!("suggested topology {}", labels.join(" / "))
    } else {
        labels.join(" / ")
    }
}

fn setting_label(setting: &SettingDef, record: &RunRecord) -> String {
    match setting.kind {
        _ if setting.name == "topology" => setting.text_of(record.settings()),
        // A bare word such as "constant" needs the name of its setting.
        ValueKind::Word => {
            format!(
                "{} {}",
                setting.name.replace('_', " "),
                setting.text_of(record.settings())
            )
        }
        _ => setting.label_of(record.settings()),
    }
}

/// Formats several latencies as `network latency 10, 50 or 100 ms`. Returns `None` if all runs have the same.
fn network_latencies(records: &[&RunRecord]) -> Option<String> {
    let means: BTreeSet<Duration> = (records.iter())
        .map(|record| record.settings().latency.mean)
        .collect();
    let mut texts: Vec<String> = (means.into_iter())
        .map(|mean| milliseconds(mean).to_string())
        .collect();
    let last = texts.pop()?;
    (!texts.is_empty()).then(|| format!("network latency {} or {last} ms", texts.join(", ")))
}

/// Describes a run and its metrics in a few short lines. `settings` is the text for the settings that
/// distinguish the run from others.
pub fn describe(settings: &str, record: &RunRecord) -> String {
    let repetition = record.run.repetition;
    let timeout = record.batch_timeout_ms().map(|ms| format!("{ms} ms"));
    let users = record
        .run
        .parameters
        .iter()
        .map(|(name, _)| Parameter::User(name.clone()).label(&record.run));
    let of_run = [record.series()]
        .into_iter()
        .chain(timeout)
        .chain(users)
        .collect::<Vec<_>>()
        .join(", ");
    let latencies = Quantile::ALL.into_iter().filter_map(|quantile| {
        let latency = record.latency(quantile)?;
        Some(format!("{} {}", quantile.label(), latency.as_millis()))
    });
    let latencies = latencies.collect::<Vec<_>>().join(", ");
    let lines = [
        Some(format!("{of_run}, repetition {repetition}")),
        (!settings.is_empty()).then(|| settings.to_owned()),
        record
            .msgs_per_op()
            .map(|msgs| format!("{msgs:.2} msgs/op")),
        (!latencies.is_empty()).then(|| format!("{latencies} ms")),
        record.run.seed.map(|seed| format!("seed {seed}")),
    ];
    lines.into_iter().flatten().collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use bench_data::examples::{example, with_nodes};

    use super::*;

    #[test]
    fn a_description_names_the_run_and_its_measurements() {
        let said = describe("5 nodes, latency 50 ms", &with_nodes(5, 50, 1));
        assert!(
            said.starts_with("hub, 50 ms, repetition 1\n5 nodes, latency 50 ms\n1.50 msgs/op\n"),
            "{said}"
        );
    }

    #[test]
    fn rare_settings_are_named_where_a_run_has_them() {
        let usual = "25 nodes, 100 op/s, 20 s, latency 100 ms, latency dist constant, suggested topology grid, no faults";
        assert_eq!(settings(&[example(50, 1)]).join(", "), usual);
        let busy =
            example(50, 1).with(|record| record.run.settings.noise = "busy".parse().unwrap());
        assert_eq!(
            settings(&[busy, example(50, 2)]).last().unwrap(),
            "noise busy / noise idle"
        );
    }

    #[test]
    fn sweeps_differ_in_settings_that_only_one_has() {
        let one = [example(100, 1), example(50, 1)];
        let other = [with_nodes(5, 50, 1), with_nodes(9, 100, 1)];
        assert_eq!(
            differences(&one, &other),
            [("25 nodes".to_owned(), "5 nodes, 9 nodes".to_owned())]
        );
        assert_eq!(
            differences(&one, &one[1..]),
            [("50 ms, 100 ms".to_owned(), "50 ms".to_owned())]
        );
        assert!(differences(&one, &one).is_empty());
    }
}
