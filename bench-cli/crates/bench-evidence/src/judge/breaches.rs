//! The findings that a node broke the protocol, and was read all the same.

use std::collections::BTreeSet;
use std::mem::discriminant;

use bench_harness::address::NodeId;
use bench_harness::checker::counterexample::{Claim, Counterexample, list};
use bench_harness::edn::Value;
use bench_harness::history::{History, MalformedReply};
use bench_harness::json;
use bench_harness::payload::short;

use super::{Cause, Finding, Findings};
use crate::explain::silence::Silence;
use crate::output_tail::OutputTail;
use crate::wire::breach::Breach;

impl Findings {
    /// Adds the breaches of the protocol, and those `silences` that they do not explain, with the threads of the `nodes`.
    pub fn add_replies(
        &mut self,
        history: &History,
        breaches: &[(NodeId, Breach)],
        silences: &[Silence],
        nodes: &[(String, OutputTail)],
    ) {
        for (index, (_, breach)) in breaches.iter().enumerate() {
            let is_same =
                |(_, other): &&(NodeId, Breach)| discriminant(other) == discriminant(breach);
            if !breaches[..index].iter().any(|earlier| is_same(&earlier)) {
                let name = |(node, _): &(NodeId, Breach)| history.nodes().get(node.index());
                let mut names = breaches.iter().filter(is_same).filter_map(name);
                let sentence = format!(
                    "{} {}",
                    names.next().map_or("a node", |name| name),
                    breach.what()
                );
                let others = list(names.collect::<Vec<_>>().iter());
                let others = if others.is_empty() {
                    others
                } else {
                    format!("So did {others}. ")
                };
                self.extend([Finding::new(Cause::StrayLine, sentence)
                    .with_evidence(others + breach.advice())]);
            }
        }
        let is_unexplained =
            |silence: &&Silence| breaches.iter().all(|(node, _)| *node != silence.node);
        self.add_silences(
            history,
            &silences
                .iter()
                .filter(is_unexplained)
                .cloned()
                .collect::<Vec<_>>(),
            nodes,
        );
        // These come last, since a malformed reply is an answer, and so explains no silence.
        self.extend(malformed_replies(history));
    }

    /// Replaces the advice for a missing write if messages of a node were dropped or rejected, which may be its cause.
    pub fn advised(&self, anomaly: Counterexample) -> Counterexample {
        if anomaly.claim() != Claim::Omission || !self.has(&Cause::StrayLine) {
            return anomaly;
        }
        Counterexample {
            advice: "This may follow from the breach of the protocol. Fix that first.".to_owned(),
            ..anomaly
        }
    }
}

/// Returns a finding for the first malformed reply to each type of request.
fn malformed_replies(history: &History) -> Vec<Finding> {
    let mut requests = BTreeSet::new();
    let findings = history.events().iter().filter_map(|event| {
        let failure = event.failure.as_ref()?;
        let (request, problems) = failure
            .malformation()
            .filter(|(request, _)| requests.insert(request.clone()))?;
        let of_maelstrom = if let Value::Str(text) = &failure.error {
            MalformedReply::parse(text)
        } else {
            None
        };
        let body = of_maelstrom.map_or_else(
            || short(&json::from_edn(failure.cause())),
            |reply| reply.body,
        );
        let sentence = format!(
            "{} {}",
            history.node_of(event.process),
            MalformedReply::phrase(&request, &problems)
        );
        let evidence = format!(
            "It sent {body}\nA right one is {}",
            history.workload().right_reply(&request)
        );
        Some(Finding::new(Cause::StrayLine, sentence).with_evidence(evidence))
    });
    findings.collect()
}
