//! Maelstrom's wire format: one JSON object per line.
//!
//! ```text
//! {"src":"c1","dest":"n1","body":{"type":"broadcast","msg_id":1,"message":1000}}
//! {"src":"n1","dest":"n0","body":{"type":"batch","seq":[12,40,1764230000123,-3,10500],"values":[7,8]}}
//! ```
//!
//! [`Wire::parse`] turns a line into a typed [`Incoming`], [`Wire::encode`] a [`Transmit`] into a line. Both
//! know the nodes' names from the `init` request that [`Wire::parse`] saw.
//!
//! Nodes use three types of message among themselves. `broadcast_internal` and `broadcast_internal_ok` are
//! those of the `tree` strategy, named as in the tutorial. `batch` is a [`LinkMessage`], in the short form that
//! the private module `batch` describes.

mod batch;

use std::borrow::Cow;
use std::collections::HashMap;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use crate::message::{
    Batch, ErrorCode, LinkMessage, PeerId, PeerMessage, Reply, ReplyTo, Request, Transmit,
};
use crate::names::{Names, RequestError};
use crate::values::{Value, Values};

/// A parsed line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Incoming {
    /// A client's request.
    Request(ReplyTo, Request),
    /// An invalid request, and the error reply to send.
    Rejected(ReplyTo, Reply),
    /// Another node's message.
    Peer(PeerId, PeerMessage),
}

#[derive(Deserialize)]
struct Line<'a> {
    #[serde(borrow)]
    src: Cow<'a, str>,
    #[serde(borrow)]
    body: &'a RawValue,
}

/// The fields that determine how to parse the rest of a body.
#[derive(Deserialize)]
struct Head {
    /// A string in every valid message.
    #[serde(rename = "type", default)]
    kind: serde_json::Value,
    msg_id: Option<u64>,
    in_reply_to: Option<u64>,
}

#[derive(Deserialize)]
struct Broadcast {
    message: Value,
}

#[derive(Deserialize)]
struct Topology<'a> {
    #[serde(borrow)]
    topology: HashMap<String, &'a RawValue>,
}

#[derive(Deserialize)]
struct TreeBatch {
    msg_id: u64,
    messages: Batch,
}

/// The envelope of an outgoing message.
#[derive(Serialize)]
pub(crate) struct OutgoingLine<'a, B> {
    pub(crate) src: &'a str,
    pub(crate) dest: &'a str,
    pub(crate) body: B,
}

#[derive(Serialize)]
struct ReplyBody<'a> {
    in_reply_to: u64,
    #[serde(flatten)]
    content: ReplyContent<'a>,
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum ReplyContent<'a> {
    InitOk,
    TopologyOk,
    BroadcastOk,
    ReadOk { messages: &'a [Value] },
    Error { code: u32, text: &'a str },
}

/// Parses and encodes lines. Knows the names of the nodes once `init` has come.
#[derive(Debug, Default)]
pub struct Wire {
    names: Names,
}

impl Wire {
    /// Returns this node's name, or `None` before `init`.
    pub(crate) fn me(&self) -> Option<&str> {
        self.names.me()
    }

    /// Parses a line.
    ///
    /// # Errors
    /// If the line is not a message, or is a message that this node can neither use nor answer.
    pub fn parse(&mut self, line: &[u8]) -> Result<Incoming, String> {
        let not_a_message = |error: serde_json::Error| format!("not a message: {error}");
        let Line { src, body } = serde_json::from_slice(line).map_err(not_a_message)?;
        let head: Head = serde_json::from_str(body.get()).map_err(not_a_message)?;
        let kind = head.kind.as_str();
        let skipped = |why: &str| {
            Err(format!(
                "message of type {:?} from {src:?} skipped: {why}",
                kind.unwrap_or_default()
            ))
        };
        if let Some(peer) = self.names.find(&src)
            && let Some(message) = parse_peer(kind, &head, body)
        {
            return message
                .map(|message| Incoming::Peer(peer, message))
                .or_else(|error| skipped(&error.to_string()));
        }
        if head.in_reply_to.is_some() {
            return skipped("a reply to nothing that this node asked");
        }
        let Some(msg_id) = head.msg_id else {
            return skipped("no msg_id to answer to, so it is not a request");
        };
        let from = ReplyTo {
            client: src.into(),
            msg_id,
        };
        Ok(match self.parse_request(kind, body) {
            Ok(request) => Incoming::Request(from, request),
            Err((code, text)) => Incoming::Rejected(
                from,
                Reply::Error {
                    code,
                    text: text.into(),
                },
            ),
        })
    }

    /// Finds this node's neighbours in the body of `topology`.
    fn neighbours(&self, body: &RawValue) -> Option<Box<[PeerId]>> {
        let Topology { topology } = serde_json::from_str(body.get()).ok()?;
        let names: Vec<String> =
            serde_json::from_str(topology.get(self.names.me()?)?.get()).ok()?;
        names.iter().map(|name| self.names.find(name)).collect()
    }

    fn parse_request(
        &mut self,
        kind: Option<&str>,
        body: &RawValue,
    ) -> Result<Request, RequestError> {
        match kind {
            Some("init") => {
                let me = self.names.init(serde_json::from_str(body.get()))?;
                Ok(Request::Init {
                    me,
                    nodes: self.names.all().len() as u32,
                })
            }
            Some("topology") => Ok(self
                .neighbours(body)
                .map_or(Request::Topology, Request::Neighbours)),
            Some("read") => Ok(Request::Read),
            Some("broadcast") => {
                let Broadcast { message } =
                    fields(body, "broadcast needs a field message, a JSON value")?;
                Ok(Request::Broadcast(message))
            }
            Some(other) => {
                let known = "this node knows init, topology, broadcast and read";
                let shown: String = other.chars().take(50).collect();
                Err((
                    ErrorCode::NotSupported,
                    format!("unknown request type {shown:?}: {known}"),
                ))
            }
            None => malformed("the body needs a field type, a string".to_owned()),
        }
    }

    /// Appends `transmit` to `out` as a line. `values` is the node's log, from which `read_ok` takes its
    /// values.
    pub fn encode(&self, transmit: &Transmit, values: &Values, out: &mut Vec<u8>) {
        let src = self.me().unwrap_or_default();
        let written = match transmit {
            Transmit::ToClient { to, reply } => {
                let content = match reply {
                    Reply::InitOk => ReplyContent::InitOk,
                    Reply::TopologyOk => ReplyContent::TopologyOk,
                    Reply::BroadcastOk => ReplyContent::BroadcastOk,
                    Reply::ReadOk { len } => ReplyContent::ReadOk {
                        messages: &values.as_slice()[..*len],
                    },
                    Reply::Error { code, text } => ReplyContent::Error {
                        code: code.number(),
                        text,
                    },
                };
                let body = ReplyBody {
                    in_reply_to: to.msg_id,
                    content,
                };
                serde_json::to_writer(
                    &mut *out,
                    &OutgoingLine {
                        src,
                        dest: &to.client,
                        body,
                    },
                )
            }
            Transmit::ToPeer { to, message } => {
                let dest = self.names.name(*to);
                serde_json::to_writer(
                    &mut *out,
                    &OutgoingLine {
                        src,
                        dest,
                        body: message,
                    },
                )
            }
        };
        written.expect("every message has a JSON form");
        out.push(b'\n');
    }
}

/// Parses the body of a message from a peer. Returns `None` if `kind` is not a type that nodes exchange.
fn parse_peer(
    kind: Option<&str>,
    head: &Head,
    body: &RawValue,
) -> Option<serde_json::Result<PeerMessage>> {
    Some(match (kind?, head.in_reply_to) {
        ("batch", _) => {
            serde_json::from_str(body.get()).map(|link: Box<LinkMessage>| PeerMessage::Link(link))
        }
        ("broadcast_internal", _) => {
            serde_json::from_str(body.get()).map(|TreeBatch { msg_id, messages }| {
                PeerMessage::TreeBatch {
                    msg_id,
                    values: messages,
                }
            })
        }
        ("broadcast_internal_ok", Some(in_reply_to)) => Ok(PeerMessage::TreeAck { in_reply_to }),
        _ => return None,
    })
}

/// Deserializes a request's fields. On failure, the error text begins with `needs`.
fn fields<'a, T: Deserialize<'a>>(body: &'a RawValue, needs: &str) -> Result<T, RequestError> {
    serde_json::from_str(body.get()).or_else(|error| malformed(format!("{needs}: {error}")))
}

fn malformed<T>(text: String) -> Result<T, RequestError> {
    Err((ErrorCode::MalformedRequest, text))
}

/// Returns the JSON body of a message between nodes.
pub fn peer_body(message: &PeerMessage) -> String {
    serde_json::to_string(message).expect("every message has a JSON form")
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::link::Header;
    use crate::message::{Announcement, Incarnation, Plan};

    fn wire() -> Wire {
        let mut wire = Wire::default();
        let init = br#"{"src":"c0","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n0","n1"]}}"#;
        let request = Request::Init {
            me: PeerId(1),
            nodes: 2,
        };
        let from = ReplyTo {
            client: "c0".into(),
            msg_id: 1,
        };
        assert_eq!(wire.parse(init).unwrap(), Incoming::Request(from, request));
        wire
    }

    fn error_of(body: &str) -> (u32, String) {
        let line = format!(r#"{{"src":"c7","dest":"n1","body":{body}}}"#);
        match wire().parse(line.as_bytes()).unwrap() {
            Incoming::Rejected(_, Reply::Error { code, text }) => {
                (code.number(), text.into_owned())
            }
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn requests_are_read_whatever_their_spelling() {
        let line =
            br#" {"body": {"message" : [1, "x"], "msg_id":5, "\u0074ype":"broad\u0063ast", "extra":{}}, "id":3, "src":"c\n"} "#;
        let from = ReplyTo {
            client: "c\n".into(),
            msg_id: 5,
        };
        let value = Value::from_json(r#"[1,"x"]"#).unwrap();
        assert_eq!(
            wire().parse(line).unwrap(),
            Incoming::Request(from, Request::Broadcast(value))
        );
    }

    #[test]
    fn errors_say_which_field_is_wrong() {
        let (code, text) = error_of(r#"{"type":"broadcast","msg_id":2}"#);
        assert!(
            code == 12 && text.contains("needs a field message"),
            "{text}"
        );
        let (code, text) = error_of(r#"{"type":"init","msg_id":2,"node_id":3}"#);
        assert!(code == 12 && text.contains("node_id"), "{text}");
        let (code, text) =
            error_of(r#"{"type":"init","msg_id":2,"node_id":"n9","node_ids":["n0"]}"#);
        assert!(code == 12 && text.contains("n9"), "{text}");
        let (code, text) =
            error_of(r#"{"type":"init","msg_id":2,"node_id":"n0","node_ids":["n0","n0"]}"#);
        assert!(code == 12 && text.contains("twice"), "{text}");
        let (code, text) = error_of(r#"{"type":"frobnicate","msg_id":2}"#);
        assert!(code == 10 && text.contains("frobnicate"), "{text}");
        assert_eq!(error_of(r#"{"msg_id":2}"#).0, 12);
        assert_eq!(error_of(r#"{"type":7,"msg_id":2}"#).0, 12);
        let deep = "[".repeat(9999) + &"]".repeat(9999);
        let (code, text) = error_of(&format!(
            r#"{{"type":"broadcast","msg_id":2,"message":{deep}}}"#
        ));
        assert!(code == 12 && text.contains("recursion limit"), "{text}");
        assert_eq!(
            error_of(r#"{"type":"batch","msg_id":2}"#).0,
            10,
            "clients have no links"
        );
    }

    #[test]
    fn lines_that_are_not_requests_are_skipped() {
        for line in [
            "",
            "nonsense",
            "[1]",
            "{}",
            "\u{0}",
            r#"{"src":"c1","body":7}"#,
            r#"{"src":"c1","body":{"type":"broadcast","message":1}}"#,
            r#"{"src":"c1","body":{"type":"broadcast","message":1,"msg_id":"x"}}"#,
            r#"{"src":"c1","body":{"type":"x","msg_id":1,"in_reply_to":1}}"#,
            r#"{"src":"n0","body":{"type":"batch","header":{"seq":-1}}}"#,
            r#"{"src":"n0","body":{"type":"batch","seq":[1,2]}}"#,
            r#"{"src":"n0","body":{"type":"batch","values":[1,}}"#,
            r#"{"src":"n0","body":{"type":"broadcast_internal","messages":[1]}}"#,
        ] {
            assert!(wire().parse(line.as_bytes()).is_err(), "{line}");
        }
        assert!(wire().parse(b"{\"src\":\"c\xff\",\"body\":{}}").is_err());
        let mut deep = vec![b'['; 1_000_000];
        deep.extend_from_slice(b"}}");
        assert!(wire().parse(&deep).is_err());
    }

    #[test]
    fn peers_understand_each_other() {
        let values: Batch = [
            Value::Int(7),
            Value::Int(-8),
            Value::from_json(r#"{"a":[-0,1.50]}"#).unwrap(),
        ]
        .into();
        let us = Duration::from_micros;
        let full = LinkMessage {
            header: Header {
                from: Incarnation(1_764_230_000_123),
                to: Some(Incarnation(0)),
                seq: u64::MAX,
                ack: 3,
                ack_delay: Some(us(1500)),
                ack_requested: true,
                retransmission: 4,
                retransmissions_received: 2,
                received: [5..7, 9..10].into(),
            },
            values: values.clone(),
            aimed: true,
            hub_unreachable: true,
            announcement: Some(Box::new(Announcement {
                next_flush: Some(us(0)),
                plan: Some(Plan::Direct(us(3))),
            })),
        };
        let plan = Announcement {
            plan: Some(Plan::Hub(us(7))),
            ..Announcement::default()
        };
        let hub = LinkMessage {
            announcement: Some(Box::new(plan)),
            ..LinkMessage::default()
        };
        for message in [
            PeerMessage::TreeBatch { msg_id: 3, values },
            PeerMessage::TreeAck { in_reply_to: 3 },
            PeerMessage::Link(Box::default()),
            PeerMessage::Link(Box::new(full)),
            PeerMessage::Link(Box::new(hub)),
        ] {
            let mut line = Vec::new();
            // `wire()` is n1, so the encoded message parses back as one from peer 1.
            let transmit = Transmit::ToPeer {
                to: PeerId(0),
                message: message.clone(),
            };
            wire().encode(&transmit, &Values::default(), &mut line);
            assert_eq!(
                wire().parse(&line).unwrap(),
                Incoming::Peer(PeerId(1), message)
            );
        }
    }

    #[test]
    fn replies_have_the_form_that_clients_expect() {
        let wire = wire();
        let mut values = Values::default();
        values.insert(&Value::Int(1));
        values.insert(&Value::Int(2));
        let encode = |reply| {
            let mut out = Vec::new();
            let to = ReplyTo {
                client: "c\"1".into(),
                msg_id: 9,
            };
            wire.encode(&Transmit::ToClient { to, reply }, &values, &mut out);
            serde_json::from_slice::<serde_json::Value>(&out).unwrap()
        };
        let expected = serde_json::json!({"src": "n1", "dest": "c\"1",
            "body": {"type": "read_ok", "in_reply_to": 9, "messages": [1, 2]}});
        assert_eq!(encode(Reply::ReadOk { len: 2 }), expected);
        assert_eq!(
            encode(Reply::ReadOk { len: 0 })["body"]["messages"],
            serde_json::json!([])
        );
        let error = encode(Reply::Error {
            code: ErrorCode::NotSupported,
            text: "a\"b".into(),
        });
        assert_eq!(error["body"]["code"], 10);
        assert_eq!(error["body"]["text"], "a\"b");
    }
}
