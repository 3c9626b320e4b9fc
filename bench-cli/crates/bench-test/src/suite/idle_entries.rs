//! The entries of a plan that never took effect, because of a fix or of a typing error.

use std::collections::BTreeSet;

use bench_evidence::judge::{Cause, Finding};
use bench_evidence::store::journal::Journal;
use bench_harness::plural::count;
use bench_harness::schedule::{Plan, Trigger};
use bench_runner::runner::ExecutedRun;
use serde::Deserialize;

/// How many entries and types are listed.
const MAX_LISTED: usize = 12;

pub(super) fn finding(plan: &Plan, run: &ExecutedRun) -> Option<Finding> {
    let (names, journal) = (&run.spec.names, &run.result.as_ref().ok()?.journal);
    let (fired, begun) = run.injections.indices();
    let faults: Vec<_> = (0..)
        .zip(&plan.faults)
        .filter(|(index, _)| !fired.contains(index))
        .map(|(_, fault)| fault)
        .collect();
    let stalls = (0..)
        .zip(&plan.stalls)
        .filter(|(index, _)| !begun.contains(index));
    let texts = stalls
        .map(|(_, stall)| stall.to_text(names))
        .chain(faults.iter().map(|fault| fault.to_text(names)));
    let entries: Vec<String> = texts.map(|text| text.replace("  ", " ")).collect();
    let more = match entries.len().checked_sub(1)? {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    let mut evidence = String::new();
    if entries.len() > 1 {
        let listed = entries[..entries.len().min(MAX_LISTED)].join("\n  ");
        evidence = format!(
            "WARN {} of the plan had no effect:\n  {listed}\n",
            count(entries.len(), "line")
        );
    }
    let sent = types(journal);
    let unsent = faults.iter().find_map(|fault| match &fault.trigger {
        Trigger::Message { kind, .. } if !sent.contains(kind) => Some(kind),
        _ => None,
    });
    if let Some(kind) = unsent {
        let sent: Vec<_> = sent.into_iter().take(2 * MAX_LISTED).collect();
        evidence += &format!(
            "WARN No message had the type {kind}. These types were sent: {}.",
            sent.join(", ")
        );
    }
    Some(
        Finding::new(
            Cause::IdleEntry,
            format!("`{}`{more} never took effect", entries[0]),
        )
        .with_evidence(evidence.trim_end()),
    )
}

fn types(journal: &Journal) -> BTreeSet<String> {
    #[derive(Deserialize)]
    struct Typed {
        r#type: String,
    }

    let of_nodes = journal
        .messages()
        .iter()
        .flat_map(|message| [Some(&message.body), message.reply.as_ref()])
        .flatten();
    let bodies = of_nodes.chain(journal.others().iter().map(|message| &message.body));
    bodies
        .filter_map(|body| serde_json::from_str::<Typed>(body).ok())
        .map(|body| body.r#type)
        .collect()
}
