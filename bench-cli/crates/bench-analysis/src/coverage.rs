//! Warnings about what runs that are ok do not show.

use std::collections::BTreeMap;

use bench_data::record::RunRecord;
use bench_data::spec::Node;
use bench_evidence::judge::{Finding, few_operations};
use bench_evidence::options::engine::{ClockKind, EngineKind};
use bench_harness::plural::count;

use crate::series::Series;
use crate::warning::{Subject, Warning};

impl Warning {
    /// Warns about each series whose node did something wrong in runs that are ok.
    pub fn of_nodes(series: &[Series<'_>]) -> Vec<Warning> {
        series.iter().filter_map(Warning::of_node).collect()
    }

    fn of_node(Series { name, records, .. }: &Series<'_>) -> Option<Warning> {
        let warnings: Vec<&str> = records
            .iter()
            .filter_map(|record| record.warning())
            .collect();
        let text = format!(
            "{name}: {} passed, but {}",
            count(warnings.len(), "run"),
            warnings.first()?
        );
        Some(Warning {
            subject: Subject::Loss,
            text,
        })
    }

    /// Warns if runs made far fewer operations than their rate asks for.
    pub(crate) fn few_operations(Series { name, records, .. }: &Series<'_>) -> Option<Warning> {
        // A run that was cut short says so in its own warning.
        let findings: Vec<_> = records
            .iter()
            .filter(|record| record.is_ok() && record.warning().is_none())
            .filter_map(|record| shortfall(record))
            .collect();
        let (first, runs) = (findings.first()?, count(records.len(), "run"));
        let text = format!(
            "{name}: {} of {runs} fell short; in the first, {}. {}",
            findings.len(),
            first.sentence,
            first.evidence
        );
        Some(Warning {
            subject: Subject::Latency,
            text,
        })
    }

    /// Warns if several engines or versions of one made these runs.
    pub fn mixed_engines<'a>(records: impl IntoIterator<Item = &'a RunRecord>) -> Option<Warning> {
        let mut engines: BTreeMap<_, &str> = BTreeMap::new();
        let mut made = Vec::from_iter(records.into_iter().filter(|record| record.run.has_engine()));
        made.sort_by_key(|record| record.run.node == Node::Bundled);
        for record in made {
            let (kind, version) = (record.run.engine, record.measured.version_of_engine());
            // Our own engines change with the revision of the simulated kernel, as in `+sim1`, and not with each release.
            let revision = match kind {
                EngineKind::Maelstrom => version,
                _ => version.split_once('+').map_or("", |(_, revision)| revision),
            };
            // The bundled node does not need that kernel.
            let needs_no_kernel = record.run.node == Node::Bundled && kind != EngineKind::Maelstrom;
            if !needs_no_kernel || engines.keys().all(|(known, _)| *known != kind) {
                engines.entry((kind, revision)).or_insert(version);
            }
        }

        let names: Vec<String> = engines
            .iter()
            .map(|((kind, _), version)| format!("{kind} {version}").trim_end().to_owned())
            .collect();
        (names.len() > 1).then(|| {
            let text = format!(
                "{} engines made these runs ({}), which may account for a difference between them; the columns engine \
                 and engine_version tell them apart",
                names.len(),
                names.join(", ")
            );
            Warning { subject: Subject::Latency, text }
        })
    }
}

/// Returns the finding that `record` made far fewer operations than its rate asks for, if it did.
fn shortfall(record: &RunRecord) -> Option<Finding> {
    if !record.run.has_settings() {
        return None;
    }

    let is_simulated = record.run.engine == EngineKind::Simulated && !record.fell_back();
    let clock = if is_simulated {
        ClockKind::Simulated
    } else {
        ClockKind::Real
    };
    few_operations(record.settings(), record.metrics()?.operations?, clock)
}

#[cfg(test)]
mod tests {
    use bench_data::examples::example;

    use super::*;

    #[test]
    fn a_third_of_the_operations_is_far_too_few_and_nine_tenths_are_not() {
        let warning = |engine, operations| {
            let records = [example(100, 1).with(|record| {
                (record.run.engine, record.metrics_mut().operations) = (engine, operations);
            })];
            Warning::few_operations(&Series::group(&records)[0]).map(|warning| warning.to_string())
        };
        let text = warning(EngineKind::Embedded, Some(700)).unwrap();
        assert!(
            text.contains("700 of the 2000") && !text.contains("held"),
            "{text}"
        );
        assert_eq!(warning(EngineKind::Embedded, Some(1800)), None);
        // 25 clients share 20 s. A record does not say whether they waited for the node or for the network.
        let text = warning(EngineKind::Simulated, Some(500)).unwrap();
        assert!(
            text.contains("one in 1000 ms") && !text.contains("held"),
            "{text}"
        );
    }

    #[test]
    fn the_bundled_node_and_a_program_share_the_engine_of_one_release() {
        let bundled =
            example(100, 1).with(|record| record.measured.engine_version = "1".to_owned());
        let program = bundled.clone().with(|record| {
            record.run.node = Node::Program("node".into());
            record.measured.engine_version = "1+sim1".to_owned();
        });
        assert_eq!(Warning::mixed_engines([&bundled, &program]), None);
    }

    #[test]
    fn a_typed_table_names_no_engine() {
        let typed = example(100, 1).with(|record| {
            record.run = bench_data::spec::RunSpec::without_settings(Node::Program("table".into()));
        });
        let simulated = example(100, 1).with(|record| {
            record.run.engine = bench_evidence::options::engine::EngineKind::Simulated
        });
        assert_eq!(Warning::mixed_engines([&typed, &simulated]), None);
    }

    #[test]
    fn a_new_release_alone_is_no_other_engine() {
        let are_mixed = |engine, node: &Node, versions: [&str; 2]| {
            let records = versions.map(|version| {
                example(100, 1).with(|record| {
                    (record.run.engine, record.run.node) = (engine, node.clone());
                    record.measured.engine_version = version.to_owned();
                })
            });
            Warning::mixed_engines(&records).is_some()
        };
        let program = Node::Program("node".into());
        for node in [&Node::Bundled, &program] {
            assert!(!are_mixed(EngineKind::Embedded, node, ["0.2.0", "0.3.0"]));
            assert!(!are_mixed(
                EngineKind::Simulated,
                node,
                ["0.2.0+sim1", "0.3.0+sim1"]
            ));
        }
        assert!(are_mixed(
            EngineKind::Simulated,
            &program,
            ["0.3.0+sim1", "0.3.0+sim2"]
        ));
    }

    #[test]
    fn two_versions_of_an_engine_are_named() {
        let of = |version: &str| {
            example(100, 1).with(|record| {
                record.run.engine = EngineKind::Maelstrom;
                record.measured.engine_version = version.to_owned();
            })
        };
        assert_eq!(Warning::mixed_engines(&[of("1"), of("1")]), None);
        assert!(
            Warning::mixed_engines(&[of("1"), of("2")])
                .unwrap()
                .to_string()
                .starts_with("2 engines")
        );
    }
}
