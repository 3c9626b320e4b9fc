//! `answer.json`: the result of a sweep for scripts, with an object for each challenge and scenario.

use bench_sweep::analysis::MetricDef;
use bench_sweep::analysis::conclusions::{Answer, Candidate};
use serde::Serialize;

/// Tells our file from one that a user's script has written, which may have the same keys.
const GENERATOR: &str = "bench-cli";

#[derive(Serialize)]
struct Entry<'a> {
    challenge: Option<&'static str>,
    /// Names the limits and the settings, which tells several entries for one challenge apart.
    scenario: String,
    result: &'static str,
    engine: Option<String>,
    #[serde(flatten)]
    figures: Figures,
    patch: Option<&'a String>,
    forecast: Option<Figures>,
    generator: &'static str,
}

#[derive(Default, Serialize)]
struct Figures {
    configuration: Option<String>,
    batch_timeout_ms: Option<u64>,
    msgs_per_op: Option<f64>,
    median_ms: Option<f64>,
    max_ms: Option<f64>,
}

impl Figures {
    fn new(candidate: &Candidate<'_>) -> Figures {
        Figures {
            configuration: Some(crate::sentences::answer::values(candidate.run())),
            batch_timeout_ms: candidate.run().batch_timeout_ms(),
            msgs_per_op: candidate.median(MetricDef::MSGS_PER_OP),
            median_ms: candidate.median(MetricDef::MEDIAN),
            max_ms: candidate.median(MetricDef::MAX),
        }
    }
}

pub fn json(answers: &[Answer<'_, '_>]) -> anyhow::Result<String> {
    let mut entries = Vec::new();
    for answer in answers {
        let forecast = answer
            .forecast
            .and_then(|forecast| forecast.outcome().within_limits());
        entries.push(Entry {
            challenge: answer.limits.goal().challenge,
            scenario: answer.title(),
            result: answer.outcome.name(),
            engine: answer.engine().map(|engine| engine.to_string()),
            figures: answer.subject().map(Figures::new).unwrap_or_default(),
            patch: answer.patches.first(),
            forecast: forecast.map(|forecast| Figures::new(&forecast.best)),
            generator: GENERATOR,
        });
    }
    Ok(serde_json::to_string_pretty(&entries)? + "\n")
}

/// Returns whether [`json`] has written `text`. An empty list holds nothing that could be lost.
pub fn is_own(text: &str) -> bool {
    let entries = serde_json::from_str::<Vec<serde_json::Value>>(text);
    entries.is_ok_and(|entries| entries.iter().all(|entry| entry["generator"] == GENERATOR))
}
