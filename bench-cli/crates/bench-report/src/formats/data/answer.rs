//! `answer.json`: the result of a sweep for scripts, with an object for each challenge and scenario.

use std::collections::BTreeMap;

use bench_analysis::conclusions::{Candidate, ChallengeResult, Grade, Reason};
use bench_data::record::Metric;
use bench_evidence::options::value::ParameterValue;
use serde::Serialize;

/// Tells our file from one that a user's script has written, which may have the same keys.
const GENERATOR: &str = "bench-cli";

#[derive(Serialize)]
struct Entry<'a> {
    challenge: Option<&'static str>,
    /// Names the limits and the settings, which tells several entries for one challenge apart.
    scenario: String,
    result: &'static str,
    reason: Reason,
    limits: BTreeMap<&'static str, f64>,
    missed_limits: Vec<&'static str>,
    #[serde(flatten)]
    figures: Figures,
    patch: Option<&'a String>,
    current: Option<Current>,
    forecast: Option<Figures>,
    generator: &'static str,
}

/// The node without a patch.
#[derive(Serialize)]
struct Current {
    result: &'static str,
    missed_limits: Vec<&'static str>,
    #[serde(flatten)]
    figures: Figures,
}

impl Current {
    /// Returns `None` if nothing tells which of the configurations the node has.
    fn new(answer: &ChallengeResult<'_, '_>) -> Option<Current> {
        let current = answer.current();
        let grade = answer.current_grade();
        if current.is_none()
            && grade == Grade::Undecided
            && answer.conclusions.runs().notes().source_values.is_empty()
        {
            return None;
        }
        let missed = current
            .map(|current| current.missed(&answer.limits))
            .unwrap_or_default();
        Some(Current {
            result: grade.name(),
            missed_limits: missed.into_iter().map(key).collect(),
            figures: current.map(Figures::new).unwrap_or_default(),
        })
    }
}

/// Names a limited metric as [`Figures`] does.
fn key(metric: Metric) -> &'static str {
    const KEYS: [(Metric, &str); 4] = [
        (Metric::MsgsPerOp, "msgs_per_op"),
        (Metric::P50, "median_ms"),
        (Metric::Max, "max_ms"),
        (Metric::BytesPerOp, "bytes_per_op"),
    ];
    KEYS.iter()
        .find(|(known, _)| *known == metric)
        .map_or(metric.label(), |(_, key)| key)
}

/// Keeps a number a number. A duration has its unit, and so is text, as a word is.
fn to_json(value: &ParameterValue) -> serde_json::Value {
    let text = value.to_string();
    match text.parse::<serde_json::Number>() {
        Ok(number) if value.as_word().is_none() => number.into(),
        _ => text.into(),
    }
}

#[derive(Default, Serialize)]
struct Figures {
    engine: Option<String>,
    configuration: Option<String>,
    batch_timeout_ms: Option<u64>,
    parameters: BTreeMap<String, serde_json::Value>,
    msgs_per_op: Option<f64>,
    median_ms: Option<f64>,
    max_ms: Option<f64>,
}

impl Figures {
    fn new(candidate: &Candidate<'_>) -> Figures {
        let median = |metric: Metric| {
            Some(
                metric
                    .spread(candidate.deciding_runs().iter().copied())?
                    .median,
            )
        };
        let run = &candidate.deciding_runs()[0].run;
        Figures {
            engine: run.has_engine().then(|| run.engine.to_string()),
            configuration: Some(crate::sentences::answer::values(candidate.run())),
            batch_timeout_ms: candidate.run().batch_timeout_ms(),
            parameters: candidate
                .run()
                .parameters
                .iter()
                .map(|(name, value)| (name.clone(), to_json(value)))
                .collect(),
            msgs_per_op: median(Metric::MsgsPerOp),
            median_ms: median(Metric::P50),
            max_ms: median(Metric::Max),
        }
    }
}

pub fn json(answers: &[ChallengeResult<'_, '_>]) -> anyhow::Result<String> {
    let mut entries = Vec::new();
    for answer in answers {
        let forecast = answer
            .forecast
            .and_then(|forecast| forecast.outcome().within_limits());
        entries.push(Entry {
            challenge: answer.limits.challenge,
            scenario: answer.title(),
            result: answer.outcome.name(),
            reason: answer.reason(),
            limits: answer
                .limits
                .bounds
                .iter()
                .copied()
                .map(|(metric, limit)| (key(metric), limit))
                .collect(),
            missed_limits: answer.missed_limits().into_iter().map(key).collect(),
            current: Current::new(answer),
            figures: match answer.subject() {
                Some(subject) => Figures::new(subject),
                None => Figures {
                    engine: answer.engine().map(|engine| engine.to_string()),
                    ..Figures::default()
                },
            },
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
