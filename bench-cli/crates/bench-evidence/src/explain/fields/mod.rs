//! Finds out from a run which fields of its messages carry values. Values count up from 0, as counters do, so a number
//! alone proves nothing, and neither does the name of its field.
//!
//! `sets` judges the fields of `broadcast` and `g-set`, and `keys` those of the workloads whose values belong to keys.

mod keys;
mod sets;

use std::collections::BTreeSet;

use bench_harness::history::History;
use bench_harness::settings::WorkloadKind;
use serde_json::Value as Json;

pub(crate) use self::sets::{HasValue, ValueFields};
use crate::store::journal::{Journal, Message, plain};

/// The fields with which Maelstrom's protocol numbers messages.
pub(crate) const MESSAGE_IDS: [&str; 2] = ["msg_id", "in_reply_to"];

/// Returns the fields in which the nodes of a run number or count something, and carry no value of the workload.
pub(crate) fn counters(history: &History, journal: &Journal) -> BTreeSet<String> {
    match history.workload() {
        WorkloadKind::Broadcast | WorkloadKind::GSet => {
            ValueFields::of(history, journal).counters()
        }
        WorkloadKind::LinKv
        | WorkloadKind::Kafka
        | WorkloadKind::TxnListAppend
        | WorkloadKind::TxnRwRegister => keys::counters(history, journal),
        // Their nodes send sums or ids that no client has named.
        WorkloadKind::Echo
        | WorkloadKind::UniqueIds
        | WorkloadKind::GCounter
        | WorkloadKind::PnCounter => BTreeSet::new(),
    }
}

/// Returns the first messages of a run. They show how its fields are used, so only they are parsed.
fn sample(journal: &Journal) -> &[Message] {
    const MAX_BYTES: usize = 512 << 10;
    let mut bytes = 0;
    let fitting = journal.messages().iter().take_while(|message| {
        bytes += message.body.len();
        bytes <= MAX_BYTES
    });
    &journal.messages()[..fitting.count()]
}

/// A number in a message, which may be written as a string or as a key.
struct Item {
    field: String,
    text: String,
    place: Place,
}

/// Where a number stands in its field.
#[derive(Clone, Copy, PartialEq)]
enum Place {
    /// It is all that the field has.
    Alone,
    /// It is an item of a list, or a key as the 16 of `{"16": 17}`.
    InList,
    /// It is the 17 of `{"16": 17}`, or the 3 of `{"3": [17]}`, which mean nothing in a set.
    InMap,
}

fn items(message: &Message, nodes: &[String]) -> Vec<Item> {
    let body = serde_json::from_str(&message.body).unwrap_or_default();
    let mut items = Vec::new();
    collect(&body, ("", Place::Alone), nodes, &mut items);
    items
}

fn collect(json: &Json, (field, place): (&str, Place), nodes: &[String], items: &mut Vec<Item>) {
    /// A short list in a list may be a tuple such as `[sequence number, value]`, whose places are different fields.
    const MAX_TUPLE: usize = 4;

    match json {
        Json::Array(parts) if place == Place::InList && parts.len() <= MAX_TUPLE => {
            for (index, part) in parts.iter().enumerate() {
                collect(part, (&format!("{field}[{index}]"), place), nodes, items);
            }
        }
        Json::Array(parts) => {
            for part in parts {
                collect(part, (field, Place::InList), nodes, items);
            }
        }
        Json::Object(parts) => {
            for (name, part) in parts {
                if is_number(name) {
                    let (of_name, of_part) = if part.is_array() || part.is_object() {
                        (Place::InMap, place)
                    } else {
                        (Place::InList, Place::InMap)
                    };
                    items.push(Item {
                        field: field.to_owned(),
                        text: name.clone(),
                        place: of_name,
                    });
                    collect(part, (field, of_part), nodes, items);
                } else if nodes.contains(name) {
                    collect(part, (field, place), nodes, items);
                } else if !MESSAGE_IDS.contains(&name.as_str()) {
                    collect(part, (name, place), nodes, items);
                }
            }
        }
        _ => {
            let text = plain(json);
            if is_number(&text) {
                items.push(Item {
                    field: field.to_owned(),
                    text,
                    place,
                });
            }
        }
    }
}

fn is_number(text: &str) -> bool {
    text.parse::<i64>().is_ok()
}
