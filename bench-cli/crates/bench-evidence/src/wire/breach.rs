//! Breaches of the protocol after which a node is still read, but a message of it is lost.
//!
//! Maelstrom reports none of them, so they look like a silent node or a lost value. After a
//! [`ProtocolError`](super::protocol_error::ProtocolError), in contrast, nothing more is read.

use bench_harness::address::{Address, NodeId};
use bench_harness::payload::short;
use rustc_hash::{FxHashMap, FxHashSet};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value as Json;

use super::message::parse_line;
use crate::quote::quote;

#[derive(Clone, Debug, PartialEq)]
pub enum Breach {
    /// A request got no answer but this `body`, whose `in_reply_to` is missing or wrong.
    UnmatchedReply {
        request: String,
        msg_id: u64,
        in_reply_to: Json,
        body: String,
    },
    /// A line has several messages. Holds the first that was dropped.
    SharedLine(String),
}

impl Breach {
    /// Returns the breach of a line that begins with a message, if another one follows. Other text there does no harm.
    pub fn in_line(line: &str) -> Option<Breach> {
        // This spares nearly all lines a second parse.
        line.match_indices("\"dest\"").nth(1)?;
        let mut values = serde_json::Deserializer::from_str(line).into_iter::<IgnoredAny>();
        values.next()?.ok()?;
        let rest = &line[values.byte_offset()..];
        let rest = &rest[rest.find('{')?..];
        parse_line(rest)
            .is_ok()
            .then(|| Breach::SharedLine(quote(rest)))
    }

    /// Describes what the node did, as a phrase to follow its name.
    pub fn what(&self) -> String {
        match self {
            Breach::UnmatchedReply {
                request,
                in_reply_to: Json::Null,
                body,
                ..
            } => {
                format!("answered {request} without in_reply_to: {body}")
            }
            Breach::UnmatchedReply {
                request,
                msg_id,
                in_reply_to,
                body,
            } => {
                format!(
                    "answered {request} with in_reply_to {} instead of {msg_id}: {body}",
                    short(in_reply_to)
                )
            }
            Breach::SharedLine(dropped) => {
                format!("printed several messages on one line, so that this was dropped: {dropped}")
            }
        }
    }

    pub fn advice(&self) -> &'static str {
        match self {
            Breach::UnmatchedReply { .. } => {
                "A client ignores such a reply. Set in_reply_to in its body to the msg_id of the request."
            }
            Breach::SharedLine(_) => {
                "Maelstrom reads only the first message of a line. Write each message and its newline at once."
            }
        }
    }
}

/// The fields that tie a reply to its request.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Head {
    r#type: String,
    msg_id: Json,
    in_reply_to: Json,
}

/// What one client has asked.
#[derive(Default)]
struct Client {
    /// The `msg_id` and type of each request.
    asked: FxHashSet<(u64, String)>,
    /// The last request, until it is answered.
    pending: Option<(u64, String)>,
}

impl Client {
    /// Returns whether `reply` may be a late or repeated answer to some request.
    fn has_asked_for(&self, reply: &Head) -> bool {
        let Some(id) = reply.in_reply_to.as_u64() else {
            return false;
        };
        match reply.r#type.strip_suffix("_ok") {
            Some(request) => self.asked.contains(&(id, request.to_owned())),
            None => self.asked.iter().any(|(asked, _)| *asked == id),
        }
    }
}

/// Finds the first unmatched reply of each node. `messages` has senders, receivers and bodies, in the order sent.
///
/// A message counts only if it has the type of an answer to its client's pending request, answers no earlier request,
/// and no right answer follows. So late replies, duplicates and gossip to clients are no breach.
pub(crate) fn unmatched_replies<'a>(
    messages: impl Iterator<Item = (Address, Address, &'a str)>,
) -> Vec<(NodeId, Breach)> {
    let mut clients: FxHashMap<Address, Client> = FxHashMap::default();
    let mut suspects: FxHashMap<(Address, u64), (usize, NodeId, Breach)> = FxHashMap::default();
    for (index, (src, dest, body)) in messages.enumerate() {
        let head = || serde_json::from_str::<Head>(body).unwrap_or_default();
        match (src, dest) {
            (Address::Client(_), _) => {
                let (Head { r#type, msg_id, .. }, client) =
                    (head(), clients.entry(src).or_default());
                client.pending = msg_id.as_u64().map(|id| (id, r#type));
                client.asked.extend(client.pending.clone());
            }
            (Address::Node(node), Address::Client(_)) => {
                let (reply, client) = (head(), clients.entry(dest).or_default());
                let answered = reply.in_reply_to.as_u64();
                let is_right = client
                    .pending
                    .take_if(|(id, _)| Some(*id) == answered)
                    .is_some();
                if is_right || client.has_asked_for(&reply) {
                    suspects.remove(&(dest, answered.unwrap_or_default()));
                } else if let Some((msg_id, request)) = client.pending.clone()
                    && (reply.r#type == "error"
                        || reply.r#type.strip_suffix("_ok") == Some(&request))
                {
                    let (in_reply_to, body) = (reply.in_reply_to, quote(body));
                    let breach = Breach::UnmatchedReply {
                        request,
                        msg_id,
                        in_reply_to,
                        body,
                    };
                    suspects
                        .entry((dest, msg_id))
                        .or_insert((index, node, breach));
                }
            }
            _ => {}
        }
    }
    let mut suspects: Vec<_> = suspects.into_values().collect();
    suspects.sort_by_key(|(index, ..)| *index);
    let mut nodes = FxHashSet::default();
    suspects
        .into_iter()
        .filter_map(|(_, node, breach)| nodes.insert(node).then_some((node, breach)))
        .collect()
}

#[cfg(test)]
mod tests {
    use bench_harness::address::ClientId;

    use super::*;

    /// Describes the breach of a node that sends `replies` after an answered `add` 1 and a pending `read` 2.
    fn said(replies: &[&str]) -> String {
        let (client, node) = (Address::Client(ClientId(0)), Address::Node(NodeId(0)));
        let before = [
            (client, node, r#"{"type":"add","msg_id":1}"#),
            (node, client, r#"{"type":"add_ok","in_reply_to":1}"#),
            (client, node, r#"{"type":"read","msg_id":2}"#),
        ];
        let messages = before
            .into_iter()
            .chain(replies.iter().map(|reply| (node, client, *reply)));
        unmatched_replies(messages)
            .iter()
            .map(|(_, breach)| breach.what())
            .collect()
    }

    #[test]
    fn a_reply_that_its_client_cannot_match_is_a_breach() {
        for (reply, expected) in [
            (r#"{"type":"read_ok"}"#, "read without in_reply_to"),
            (
                r#"{"type":"error","code":11,"in_reply_to":null}"#,
                "read without in_reply_to",
            ),
            (
                r#"{"type":"read_ok","in_reply_to":0}"#,
                "in_reply_to 0 instead of 2",
            ),
            (
                r#"{"type":"read_ok","in_reply_to":1}"#,
                "in_reply_to 1 instead of 2",
            ),
            (
                r#"{"type":"read_ok","in_reply_to":"2"}"#,
                r#"in_reply_to "2" instead of 2"#,
            ),
        ] {
            assert!(
                said(&[reply]).contains(expected),
                "{reply}: {}",
                said(&[reply])
            );
        }
    }

    #[test]
    fn silence_duplicates_and_extra_messages_are_none() {
        for replies in [
            &[][..],
            &[r#"{"type":"add_ok","in_reply_to":1}"#],
            &[r#"{"type":"error","code":0,"in_reply_to":1}"#],
            &[r#"{"type":"gossip"}"#],
            &[
                r#"{"type":"read_ok"}"#,
                r#"{"type":"read_ok","in_reply_to":2}"#,
                r#"{"type":"read_ok"}"#,
            ],
        ] {
            assert_eq!(said(replies), "", "{replies:?}");
        }
    }

    #[test]
    fn only_a_second_message_on_a_line_is_a_breach() {
        let message = r#"{"src":"n0","dest":"c1","body":{"dest":"n1"}}"#;
        for between in ["", " ", "\\n"] {
            let breach = Breach::in_line(&format!("{message}{between}{message}"));
            assert_eq!(breach, Some(Breach::SharedLine(message.to_owned())));
        }
        assert_eq!(Breach::in_line(message), None);
        assert_eq!(Breach::in_line(&format!("{message} sent {{1}}")), None);
    }
}
