//! The operations and messages on which the page of a run opens.

use bench_harness::address::Address;
use bench_harness::checker::counterexample::Counterexample;
use bench_harness::history::{History, OpType};
use bench_harness::settings::WorkloadKind;

use super::search::Search;
use super::{Subject, proofs};
use crate::store::journal::{Journal, Message, plain};

/// What a finding names.
#[derive(Debug, Default)]
pub(crate) struct Focus {
    /// When the `selected` operation or message began, in nanoseconds.
    pub(crate) at: u64,
    pub(crate) selected: Option<Subject>,
    /// The rows of the proof, and the messages behind them.
    pub(crate) named: Vec<Subject>,
    /// A value, or a key and a value, that means the same throughout the run. It may be empty.
    pub(crate) followed: Vec<String>,
}

impl Focus {
    pub(crate) fn new(
        history: &History,
        counterexample: &Counterexample,
        journal: Option<&Journal>,
    ) -> Focus {
        let rows = proofs(history, counterexample, journal);
        let is_of_loss = !counterexample.lacking.is_empty();
        // A value is lost long before the read that shows it.
        let loss = rows[counterexample.moments.len()..]
            .iter()
            .find(|row| is_of_loss && !row.remark.is_empty());
        let (at, selected) = match (loss, counterexample.failing) {
            (Some(row), _) => (row.began, row.subject.clone()),
            (None, Some(failing)) => (history.began(failing), Some(Subject::Operation(failing))),
            (None, None) => (0, None),
        };

        // A register holds the same few values again and again.
        let has_unique_values = history.workload() != WorkloadKind::LinKv;
        let mut messages = Vec::new();
        if let Some(journal) = journal
            && !is_of_loss
        {
            let search = Search::without_counters(history, journal);
            messages = serving(history, counterexample, journal, &search);
            if !has_unique_values && !counterexample.subjects.is_empty() {
                messages.extend(search.of_counterexample(history, counterexample));
            }
        }

        let of_proof = rows.into_iter().filter_map(|row| row.subject);
        let followed = if has_unique_values {
            counterexample.subjects.iter().map(plain).collect()
        } else {
            Vec::new()
        };
        Focus {
            at,
            selected,
            named: of_proof
                .chain(messages.into_iter().cloned().map(Subject::Message))
                .collect(),
            followed,
        }
    }
}

/// Returns the messages on the counterexample's key that nodes have exchanged while they served its operations.
fn serving<'a>(
    history: &History,
    counterexample: &Counterexample,
    journal: &'a Journal,
    search: &Search<'a>,
) -> Vec<&'a Message> {
    let has_key = |message: &Message| match &*counterexample.subjects {
        [key, _] => search.has_word(message, &plain(key)),
        _ => true,
    };

    let mut messages = Vec::new();
    for witness in &counterexample.moments {
        let end = history.event(witness.operation);
        if end.kind != OpType::Ok {
            continue;
        }
        let Some(node) = history.node_named(&history.node_at(witness.operation)) else {
            continue;
        };
        let period = history.began(witness.operation)..=end.time;
        messages.extend(journal.messages().iter().filter(|message| {
            period.contains(&message.sent)
                && (message.src == node || message.dest == Address::Node(node))
                && has_key(message)
        }));
    }
    messages
}
