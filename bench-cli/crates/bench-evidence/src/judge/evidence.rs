//! What is known of a run, whichever engine made it and whichever command asks.

use std::collections::BTreeSet;

use bench_harness::checker::Validity;
use bench_harness::history::{Function, History, Op, OpType, Process};

use super::{Cause, Circumstance, Class, Finding, Findings};

/// The input of [`judge`](super::judge).
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Evidence {
    pub findings: Findings,
    pub circumstances: BTreeSet<Circumstance>,
    /// The verdict of Maelstrom's checkers. `None` if the run ended without results.
    pub validity: Option<Validity>,
    /// The number of answers that a checker had before it.
    pub checked: u64,
}

impl Evidence {
    /// Collects the evidence of a run that has completed.
    pub fn completed(findings: Findings, validity: Validity, history: &History) -> Evidence {
        Evidence {
            findings,
            circumstances: BTreeSet::new(),
            validity: Some(validity),
            checked: checked(history),
        }
    }

    /// Collects the evidence of a run that has no results.
    pub fn aborted(findings: Findings) -> Evidence {
        Evidence {
            findings,
            ..Evidence::default()
        }
    }

    /// Adds `circumstance` if it `holds`.
    #[must_use]
    pub fn under(mut self, circumstance: Circumstance, holds: bool) -> Evidence {
        self.circumstances.extend(holds.then_some(circumstance));
        self
    }

    /// Puts the silences of nodes in doubt, if the slow network is known to keep them busy. By itself it explains none,
    /// since a deadlocked node can have messages in flight too.
    #[must_use]
    pub fn with_retrying_nodes(mut self, holds: bool) -> Evidence {
        let is_silence =
            |finding: &&mut Finding| matches!(finding.cause, Cause::Stuck | Cause::NeverAnswered);
        if holds {
            for finding in self.findings.0.iter_mut().filter(is_silence) {
                finding.doubt.get_or_insert(Circumstance::SlowNetwork);
            }
        }
        self.under(Circumstance::SlowNetwork, holds)
    }

    /// Returns the findings, each with the lightest circumstance that explains it.
    pub fn weighed(&self) -> Findings {
        let weigh = |finding: &Finding| {
            let explaining = self
                .circumstances
                .iter()
                .copied()
                .filter(|one| one.explains(&finding.cause));
            match finding.doubt.or(explaining.min_by_key(|one| one.weight())) {
                None => finding.clone(),
                doubt => Finding {
                    class: Class::Inconclusive,
                    doubt,
                    ..finding.clone()
                },
            }
        };
        Findings(self.findings.iter().map(weigh).collect())
    }
}

/// Counts the answers that a checker can find wrong. If the workload ends with reads, these must have an answer too,
/// since writes alone show nothing.
fn checked(history: &History) -> u64 {
    let operations = || {
        history
            .events()
            .iter()
            .filter(|event| event.process != Process::Nemesis)
    };
    let final_reads = || {
        operations()
            .filter(|op| op.is_final && matches!(op.function, Function::Read | Function::Poll))
    };
    if final_reads().next().is_some() && !final_reads().any(is_answer) {
        return 0;
    }
    // Kafka's clients do these by themselves.
    operations()
        .filter(|op| !matches!(op.function, Function::Crash | Function::Assign) && is_answer(op))
        .count() as u64
}

/// Returns whether an operation has succeeded, or has failed for a reason that says what a key holds.
pub fn is_answer(op: &Op) -> bool {
    const ABOUT_STATE: [&str; 2] = ["key-does-not-exist", "precondition-failed"];
    op.kind == OpType::Ok
        || op
            .failure
            .as_ref()
            .is_some_and(|failure| ABOUT_STATE.iter().any(|name| failure.is_error(name)))
}
