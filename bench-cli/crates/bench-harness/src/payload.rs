//! Message bodies: the interface to a driver's message type, and the validation of replies.

use std::borrow::Cow;

use serde_json::Value as Json;

use crate::address::NodeId;
use crate::edn::Value;
use crate::history::{Element, OpValue};
use crate::json;
use crate::json::Object;

/// A message body in the driver's own representation: JSON text for child processes, a typed message for
/// in-process nodes.
pub trait Payload: Clone {
    /// Builds the `init` request for `node`. `names` lists all nodes.
    fn init(node: NodeId, names: &[String], msg_id: u64) -> Self;

    /// Builds a workload's request.
    fn request(call: &Call, msg_id: u64) -> Self;

    /// Returns the `msg_id` of the request that this message answers, if it is a reply.
    fn in_reply_to(&self) -> Option<u64>;

    /// Interprets the message as a reply to a client.
    fn reply(self) -> WorkloadReply;

    /// Returns the set elements in `field` if this is a well-formed reply to the read `msg_id`.
    ///
    /// This is an optional fast path: parsing long lists takes most of a run's time, and [`Payload::reply`]
    /// is much slower at it. If this method returns `None`, the caller uses `reply` instead.
    fn elements(&self, _msg_id: u64, _field: &str) -> Option<Vec<Element>> {
        None
    }

    /// Returns the body's `type`. Runs that follow a plan call this for every message. Other runs never
    /// call it.
    fn kind(&self) -> Option<Cow<'_, str>> {
        Some(self.body().get("type")?.as_str()?.to_owned().into())
    }

    /// Returns the size of the body as compact JSON. Runs call this for every message between nodes. A driver that
    /// does not measure traffic can keep the default.
    fn compact_len(&self) -> usize {
        0
    }

    /// Returns the body as a JSON object, for a service to handle.
    fn body(&self) -> Object;

    /// Builds a message from the body of a service's reply.
    fn of_service(body: &Json) -> Self;
}

/// A workload's request.
#[derive(Clone, Debug, PartialEq)]
pub struct Call {
    /// The request's `type`.
    pub kind: &'static str,
    /// The other fields of the body, without `msg_id`.
    pub fields: Object,
}

impl Call {
    /// Creates a request without further fields.
    pub fn plain(kind: &'static str) -> Call {
        Call::new(kind, [])
    }

    pub fn new<const N: usize>(kind: &'static str, fields: [(&str, Json); N]) -> Call {
        Call {
            kind,
            fields: fields
                .into_iter()
                .map(|(key, value)| (key.to_owned(), value))
                .collect(),
        }
    }
}

/// A node's reply.
#[derive(Clone, Debug, PartialEq)]
pub enum WorkloadReply {
    /// A successful reply from an in-process node, which needs no validation. Holds the operation's result,
    /// or `None` if the result is the same as the invocation's value.
    Done(Option<OpValue>),
    /// A reply of type `error`.
    Error {
        /// The error's code, if it is a whole number.
        code: Option<i64>,
        /// The error's `text` field, as the node sent it.
        text: Value,
    },
    /// Any other body. The workload has yet to validate it.
    Body(Object),
}

/// The JSON type that a field of a reply must have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shape {
    /// Any value.
    Any,
    /// A whole number.
    Int,
    /// A list. `null` counts as an empty one, as in Maelstrom.
    List,
    /// An object.
    Object,
}

impl Shape {
    fn fits(self, value: &Json) -> bool {
        match self {
            Shape::Any => true,
            Shape::Int => matches!(value, Json::Number(number) if json::is_whole(number)),
            Shape::List => value.is_array() || value.is_null(),
            Shape::Object => value.is_object(),
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Shape::Any => "a value",
            Shape::Int => "a whole number",
            Shape::List => "a list",
            Shape::Object => "an object",
        }
    }
}

/// The error for a reply that does not match its request's schema. It holds a description of the problems.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Malformed(pub String);

/// Validates a reply to a request of type `request`, and returns the values of the `expected` fields.
///
/// # Errors
/// If the reply has the wrong `type`, lacks an expected field, has a field of the wrong shape, or has an
/// extra field other than `msg_id` and `in_reply_to`.
pub(crate) fn fields<'a, const N: usize>(
    body: &'a Object,
    request: &str,
    expected: [(&str, Shape); N],
) -> Result<[&'a Json; N], Malformed> {
    let reply = format!("{request}_ok");
    let mut problems = Vec::new();
    match body.get("type") {
        Some(Json::String(written)) if *written == reply => {}
        Some(written) => problems.push(format!("type is {}, not \"{reply}\"", short(written))),
        None => problems.push(format!("type is missing; it should be \"{reply}\"")),
    }
    let ours = [("msg_id", Shape::Int)];
    for (key, shape) in expected.iter().chain(&ours) {
        match body.get(*key) {
            Some(value) if !shape.fits(value) => {
                problems.push(format!(
                    "{key} is {}, which is not {}",
                    short(value),
                    shape.name()
                ));
            }
            None if *key != "msg_id" => problems.push(format!("{key} is missing")),
            _ => {}
        }
    }
    let is_known = |key: &str| {
        ["type", "in_reply_to", "msg_id"].contains(&key)
            || expected.iter().any(|(known, _)| *known == key)
    };
    let unknown = body.keys().filter(|key| !is_known(key));
    problems.extend(unknown.map(|key| format!("{key:?} is not a field of {reply}")));
    if !problems.is_empty() {
        return Err(Malformed(problems.join("; ")));
    }
    Ok(expected.map(|(key, _)| &body[key]))
}

/// Formats a value as JSON for an error message, truncated to 200 characters.
pub fn short(value: &impl serde::Serialize) -> String {
    const SHOWN: usize = 200;
    let text = serde_json::to_string(value).unwrap_or_default();
    match text.char_indices().nth(SHOWN) {
        None => text,
        Some((end, _)) => format!("{}… ({} bytes)", &text[..end], text.len()),
    }
}

/// Returns Maelstrom's name for an error code, and whether the error is definite: the request had no effect.
pub(crate) fn error_meaning(code: Option<i64>) -> (&'static str, bool) {
    match code {
        Some(0) => ("timeout", false),
        Some(1) => ("node-not-found", true),
        Some(10) => ("not-supported", true),
        Some(11) => ("temporarily-unavailable", true),
        Some(12) => ("malformed-request", true),
        Some(13) => ("crash", false),
        Some(14) => ("abort", true),
        Some(20) => ("key-does-not-exist", true),
        Some(21) => ("key-already-exists", true),
        Some(22) => ("precondition-failed", true),
        Some(30) => ("txn-conflict", true),
        _ => ("unknown", false),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problems<const N: usize>(body: &str, expected: [(&str, Shape); N]) -> String {
        let body = serde_json::from_str(body).expect("an object");
        fields(&body, "read", expected).map_or_else(|malformed| malformed.0, |_| String::new())
    }

    #[test]
    fn each_problem_of_a_reply_is_named() {
        let value = [("value", Shape::Int)];
        for (body, expected) in [
            (
                r#"{"type":"read_ok","in_reply_to":1,"msg_id":4,"value":7}"#,
                "",
            ),
            (
                r#"{"type":"read_ok","value":123456789012345678901234567890}"#,
                "",
            ),
            (
                r#"{"type":"reads","value":7}"#,
                r#"type is "reads", not "read_ok""#,
            ),
            (
                r#"{"value":7}"#,
                r#"type is missing; it should be "read_ok""#,
            ),
            (
                r#"{"type":"read_ok","my key":7}"#,
                r#"value is missing; "my key" is not a field of read_ok"#,
            ),
            (
                r#"{"type":"read_ok","value":"7","msg_id":1.5}"#,
                r#"value is "7", which is not a whole number; msg_id is 1.5, which is not a whole number"#,
            ),
        ] {
            assert_eq!(problems(body, value), expected, "{body}");
        }
        assert_eq!(
            problems(
                r#"{"type":"read_ok","value":null}"#,
                [("value", Shape::List)]
            ),
            ""
        );
    }
}
