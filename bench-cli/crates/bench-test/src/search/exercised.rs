//! Which types of operation a search has exercised.

use std::collections::BTreeMap;

use bench_evidence::judge::is_answer;
use bench_harness::history::{Function, History, OpType, Process};
use bench_harness::plural::count;

/// For each type of operation, the number of attempts, and whether any got an answer that can be checked.
#[derive(Default)]
pub(super) struct Exercised(BTreeMap<Function, (usize, bool)>);

impl Exercised {
    pub(super) fn from_history(history: &History) -> Exercised {
        let mut exercised = Exercised::default();
        for op in history
            .events()
            .iter()
            .filter(|op| op.kind != OpType::Invoke && op.process != Process::Nemesis)
        {
            // Kafka's clients do these by themselves.
            if op.function != Function::Crash && !(op.function == Function::Assign && op.is_final) {
                exercised.count(op.function, (1, is_answer(op)));
            }
        }
        exercised
    }

    pub(super) fn add(&mut self, other: &Exercised) {
        other
            .0
            .iter()
            .for_each(|(function, counts)| self.count(*function, *counts));
    }

    fn count(&mut self, function: Function, (attempts, is_answered): (usize, bool)) {
        let own = self.0.entry(function).or_default();
        *own = (own.0 + attempts, own.1 || is_answered);
    }

    /// Describes the first type of operation that never got such an answer.
    pub(super) fn gap(&self) -> Option<String> {
        let (function, (attempts, _)) = self.0.iter().find(|(_, (_, is_answered))| !is_answered)?;
        let request = if *function == Function::Assign {
            "list_committed_offsets"
        } else {
            function.name()
        };
        Some(format!(
            "no {request} request got a usable reply in {}",
            count(*attempts, "attempt")
        ))
    }
}
