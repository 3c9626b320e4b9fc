//! The line above a sweep's table, which says what was measured and by which engine.

use bench_data::record::RunRecord;
use bench_data::spec::Node;
use bench_data::spec::names::distinct;
use bench_evidence::options::engine::EngineKind;

/// Names the nodes and the engines of `records`, as in `The bundled hub in simulated time`. Returns `None` if the engine is
/// unknown, as that of a typed table is.
pub fn node_and_engine(records: &[RunRecord]) -> Option<String> {
    let engines = distinct(records.iter().filter_map(engine));
    if engines.is_empty() {
        return None;
    }

    let names = distinct(records.iter().map(RunRecord::series));
    let is_bundled = records
        .iter()
        .all(|record| record.run.node == Node::Bundled);
    let nodes = match (&names[..], is_bundled) {
        ([name], true) => format!("The bundled {name}"),
        (_, true) => "The bundled node".to_owned(),
        ([name], false) if name == "node" => "Your node".to_owned(),
        ([name], false) => format!("Your node ({name})"),
        (_, false) => "Your nodes".to_owned(),
    };
    Some(format!("{nodes} {}", engines.join(" and ")))
}

/// Names an engine for people. `embedded` is only its name in flags and files.
pub fn engine_name(engine: EngineKind) -> String {
    match engine {
        EngineKind::Embedded => "real time".to_owned(),
        other => other.to_string(),
    }
}

/// Names the engine of `record` with its version, for the settings of a report.
pub(crate) fn engine_and_version(record: &RunRecord) -> String {
    if record.run.has_engine() && record.run.engine == EngineKind::Embedded {
        format!(
            "bench-cli {} in real time",
            record.measured.version_of_engine()
        )
    } else {
        record.engine()
    }
}

fn engine(record: &RunRecord) -> Option<&'static str> {
    match record.run.engine {
        _ if !record.run.has_engine() => None,
        EngineKind::Maelstrom => Some("under Maelstrom"),
        _ if record.is_simulated() => Some("in simulated time"),
        _ => Some("in real time"),
    }
}

#[cfg(test)]
mod tests {
    use bench_data::examples::of_program;
    use bench_evidence::options::engine::ClockKind;

    use super::*;

    #[test]
    fn a_fallback_to_real_time_is_named() {
        let runs = [ClockKind::Simulated, ClockKind::Real].map(|clock| {
            of_program("gossip", 100).with(|record| {
                record.run.engine = EngineKind::Simulated;
                record.measured.clock = Some(clock);
            })
        });
        assert_eq!(
            node_and_engine(&runs).unwrap(),
            "Your node (gossip) in simulated time and in real time"
        );
    }
}
