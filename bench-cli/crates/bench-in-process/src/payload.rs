//! Message bodies as typed values, so that the simulation needs no JSON encoding.

use bench_evidence::routes::Tracer;
use bench_harness::address::{Address, NodeId};
use bench_harness::edn::Value as Edn;
use bench_harness::history::{Element, History, LogId, OpValue, ReadValue};
use bench_harness::json;
use bench_harness::json::Object;
use bench_harness::payload::{Call, Payload, WorkloadReply};
use node::{PeerMessage, Reply, Time, Value};
use serde_json::{Value as Json, json};

use super::json_len::json_len;

/// The body of a message. Kept small because every message is moved through several queues.
#[derive(Clone, Debug)]
pub(super) enum TypedBody {
    /// From a client to a node.
    Request { request: node::Request, msg_id: u64 },
    /// A node's reply to a client. It holds either an error or, for a read, the values that were read.
    Reply {
        reply: Result<Option<ReadValue>, Box<WorkloadReply>>,
        in_reply_to: u64,
    },
    /// From one node to another.
    Peer(PeerMessage),
}

const _: () = assert!(size_of::<TypedBody>() <= 40);

impl TypedBody {
    /// Converts a node's reply. For a read, `log` is the history's list of that node's values.
    pub(super) fn reply_to(in_reply_to: u64, reply: Reply, log: Option<LogId>) -> TypedBody {
        let reply = match reply {
            Reply::ReadOk { len } => Ok(log.map(|log| ReadValue {
                log,
                len: len as u32,
            })),
            Reply::Error { code, text } => {
                let (code, text) = (Some(i64::from(code.number())), Edn::Str(text.into_owned()));
                Err(Box::new(WorkloadReply::Error { code, text }))
            }
            Reply::InitOk | Reply::TopologyOk | Reply::BroadcastOk => Ok(None),
        };
        TypedBody::Reply { reply, in_reply_to }
    }

    /// Reports the delivery of this body. The workload numbers its values from 0, as the tracer needs.
    pub(super) fn trace(
        &self,
        tracer: &mut Tracer,
        (src, dest): (Address, NodeId),
        (sent, now): (Time, Time),
    ) {
        let index = |value: &Value| {
            if let Value::Int(value) = value {
                usize::try_from(*value).ok()
            } else {
                None
            }
        };
        match (self, src) {
            (
                TypedBody::Request {
                    request: node::Request::Broadcast(value),
                    ..
                },
                _,
            ) => {
                index(value)
                    .into_iter()
                    .for_each(|value| tracer.inject(value, dest, now.as_nanos()));
            }
            (TypedBody::Peer(message), Address::Node(src)) => {
                let (kind, values): (&str, &[Value]) = match message {
                    PeerMessage::TreeBatch { values, .. } => ("broadcast_internal", values),
                    PeerMessage::TreeAck { .. } => ("broadcast_internal_ok", &[]),
                    PeerMessage::Link(message) => ("batch", &message.values),
                };
                tracer.deliver(
                    (src, dest),
                    (sent.as_nanos(), now.as_nanos()),
                    kind,
                    values.iter().filter_map(index),
                );
            }
            _ => {}
        }
    }

    /// Encodes the body as JSON for the journal, looking up the values of a read in `history`.
    pub(super) fn to_json(&self, history: &History) -> String {
        match self {
            TypedBody::Request {
                request: node::Request::Init { .. },
                ..
            } => r#"{"type":"init"}"#.to_owned(),
            TypedBody::Request {
                request: node::Request::Topology | node::Request::Neighbours(_),
                ..
            } => r#"{"type":"topology"}"#.to_owned(),
            TypedBody::Request {
                request: node::Request::Broadcast(value),
                ..
            } => {
                format!(r#"{{"type":"broadcast","message":{}}}"#, json!(value))
            }
            TypedBody::Request {
                request: node::Request::Read,
                ..
            } => r#"{"type":"read"}"#.to_owned(),
            TypedBody::Reply {
                reply: Ok(None), ..
            } => r#"{"type":"ok"}"#.to_owned(),
            TypedBody::Reply {
                reply: Ok(Some(read)),
                ..
            } => {
                let values = history
                    .values(*read)
                    .iter()
                    .map(|value| json::from_edn(&history.edn(*value)));
                json!({"type": "read_ok", "messages": values.collect::<Json>()}).to_string()
            }
            TypedBody::Reply {
                reply: Err(error), ..
            } => match **error {
                WorkloadReply::Error {
                    code: Some(code), ..
                } => format!(r#"{{"type":"error","code":{code}}}"#),
                _ => r#"{"type":"error"}"#.to_owned(),
            },
            TypedBody::Peer(message) => node::wire::peer_body(message),
        }
    }
}

impl Payload for TypedBody {
    fn init(node: NodeId, names: &[String], msg_id: u64) -> TypedBody {
        let request = node::Request::Init {
            me: node,
            nodes: names.len() as u32,
        };
        TypedBody::Request { request, msg_id }
    }

    fn request(call: &Call, msg_id: u64) -> TypedBody {
        let request = match call.fields.get("message").and_then(Json::as_i64) {
            Some(value) => node::Request::Broadcast(value.into()),
            None if call.kind == "topology" => node::Request::Topology,
            None => node::Request::Read,
        };
        TypedBody::Request { request, msg_id }
    }

    fn in_reply_to(&self) -> Option<u64> {
        match self {
            TypedBody::Reply { in_reply_to, .. } => Some(*in_reply_to),
            TypedBody::Request { .. } | TypedBody::Peer(_) => None,
        }
    }

    fn reply(self) -> WorkloadReply {
        match self {
            TypedBody::Reply {
                reply: Ok(read), ..
            } => WorkloadReply::Done(read.map(OpValue::Read)),
            TypedBody::Reply {
                reply: Err(error), ..
            } => *error,
            TypedBody::Request { .. } | TypedBody::Peer(_) => {
                unreachable!("only replies are asked for")
            }
        }
    }

    fn compact_len(&self) -> usize {
        match self {
            TypedBody::Peer(message) => json_len(message),
            TypedBody::Request { .. } | TypedBody::Reply { .. } => {
                unreachable!("only messages between nodes are measured")
            }
        }
    }

    fn body(&self) -> Object {
        unreachable!("the bundled node uses no services")
    }

    fn of_service(_body: &Json) -> TypedBody {
        unreachable!("the bundled node uses no services")
    }
}

/// Converts a value to a history element. Panics unless it is a small integer, as the workload's values are.
pub(super) fn element(value: &Value) -> Element {
    match value {
        Value::Int(value) => Element::from_int(*value),
        Value::Other(_) => None,
    }
    .expect("the workload broadcasts small whole numbers")
}
