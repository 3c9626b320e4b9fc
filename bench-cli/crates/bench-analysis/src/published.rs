//! Other people's results for challenges 3d and 3e, each with a source. Includes both the numbers that the
//! authors published and our own measurements of their nodes on one machine.

use bench_data::spec::Limits;
use bench_evidence::options::durations::milliseconds;
use bench_evidence::options::engine::EngineKind;
use serde::Deserialize;

const CSV: &str = include_str!("../data/peers.csv");

/// One row of `data/peers.csv`.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct Published {
    /// The author.
    pub name: String,
    /// The language of the node.
    pub language: String,
    /// Who measured the result: `author` for the node's author, or `us` for this project.
    pub by: String,
    /// Which messages are counted: `servers` for those between nodes, or `all` to include client messages.
    pub scope: String,
    /// The engine that ran the node, such as `maelstrom`.
    pub engine: String,
    pub msgs_per_op: f64,
    /// The median stable latency.
    pub median_ms: f64,
    /// The maximum stable latency.
    pub max_ms: f64,
    /// How the nodes deliver values, in a few words.
    pub protocol: String,
    /// Where the result or the node is published.
    pub source: String,
}

/// Parses the embedded CSV.
fn all() -> Vec<Published> {
    let records = csv::Reader::from_reader(CSV.as_bytes()).into_deserialize();
    records
        .collect::<Result<_, _>>()
        .expect("a test reads the file")
}

/// Returns the most trustworthy result for each node, among those that count only messages between nodes.
/// Prefers our measurement on real Maelstrom, then ours on another engine, then the author's own.
pub fn best_known() -> Vec<Published> {
    let mut all = all();
    all.retain(|one| one.scope == "servers");
    // Of several measurements of a solution, the first is kept: ours, and then one under Maelstrom.
    all.sort_by_key(|row| {
        (
            row.name.clone(),
            row.by != "us",
            row.engine != EngineKind::Maelstrom.name(),
        )
    });
    all.dedup_by(|later, earlier| later.name == earlier.name);
    all
}

/// Returns a sentence that ranks `msgs_per_op` among the published solutions within the latency limits.
pub fn compared(limits: &Limits, msgs_per_op: f64) -> String {
    let [median, max] =
        [limits.median(), limits.max()].map(|limit| limit.map_or(f64::INFINITY, milliseconds));
    let messages = limits.msgs_per_op().unwrap_or(f64::INFINITY);
    let mut others = best_known();
    others.retain(|one| one.msgs_per_op < messages && one.median_ms < median && one.max_ms < max);
    others.sort_by(|one, other| one.msgs_per_op.total_cmp(&other.msgs_per_op));
    let fewer = others
        .iter()
        .filter(|one| one.msgs_per_op < msgs_per_op)
        .count();
    let best = others.first().map(|one| {
        format!(
            "; {} ({}) is the best of them, at {:.2} msgs/op",
            one.name, one.language, one.msgs_per_op
        )
    });
    let (total, best) = (others.len(), best.unwrap_or_default());
    if total > 0 && others.iter().all(|one| msgs_per_op < one.msgs_per_op) {
        format!("fewer messages than all {total} published solutions within these limits{best}")
    } else {
        format!(
            "{fewer} of {total} published solutions within these limits send fewer messages{best}"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_result_is_plausible_and_has_a_source() {
        let all = all();
        assert!(all.len() > 20);
        for one in all {
            assert!(one.source.starts_with("https://"), "{one:?}");
            assert!(
                one.msgs_per_op > 0.0 && one.median_ms <= one.max_ms,
                "{one:?}"
            );
            assert!(["us", "author"].contains(&one.by.as_str()), "{one:?}");
            assert!(["servers", "all"].contains(&one.scope.as_str()), "{one:?}");
            assert!(one.by != "us" || one.scope == "servers", "{one:?}");
        }
    }

    #[test]
    fn the_best_known_result_of_a_node_is_the_measured_one() {
        let best = best_known();
        let of = |name: &str| {
            best.iter()
                .find(|one| one.name == name)
                .map(|one| (one.by.as_str(), one.engine.as_str()))
        };
        assert_eq!(of("teivah (3e)"), Some(("us", "maelstrom")));
        assert_eq!(of("teivah (3d)"), Some(("us", "embedded")));
        assert_eq!(of("tirasundaraa"), Some(("author", "maelstrom")));
        let mut names: Vec<&str> = best.iter().map(|one| one.name.as_str()).collect();
        names.dedup();
        assert_eq!(names.len(), best.len());
    }

    /// `results/README.md` compares the bundled node with those that need the fewest messages within some limits.
    #[test]
    fn the_readme_names_the_lowest_results() {
        let readme = include_str!("../../../../results/README.md");
        for (challenge, median, max) in [("3d", 400.0, 600.0), ("3e", 1_000.0, 2_000.0)] {
            let mut others = best_known();
            others.retain(|one| one.median_ms < median && one.max_ms < max);
            let lowest = others
                .iter()
                .map(|one| one.msgs_per_op)
                .fold(f64::INFINITY, f64::min);
            // Published nodes are links, and the best comes first.
            let start = format!("| {challenge} | [");
            let row = readme
                .lines()
                .find(|line| line.starts_with(&start))
                .expect(challenge);
            let shown = row.split('|').nth(4).map(str::trim);
            assert_eq!(shown, Some(&*format!("{lowest:.2}")), "{challenge}");
        }
    }
}
