//! The content of messages, as far as the harness needs it.

use serde_json::Value as Json;

use crate::address::NodeId;
use crate::edn::Value;
use crate::history::{Element, OpValue};
use crate::json;
use crate::json::Object;

/// The body of a message in an engine's own form: JSON text for real processes, a typed message in simulated
/// time.
pub trait Payload: Clone {
    /// The request that assigns a node its name, one of these.
    fn init(node: NodeId, names: &[String], msg_id: u64) -> Self;

    /// A workload's request.
    fn request(call: &Call, msg_id: u64) -> Self;

    /// The `msg_id` of the request that this message replies to, if it is a reply.
    fn in_reply_to(&self) -> Option<u64>;

    /// The message as a reply.
    fn reply(self) -> Reply;

    /// The elements of a set that this lists in `field`, if it answers the read `msg_id` in the usual form.
    /// That is most of the work of a run with long lists, and [`Payload::reply`] takes much longer.
    fn elements(&self, _msg_id: u64, _field: &str) -> Option<Vec<Element>> {
        None
    }

    /// The fields of the message, for a service.
    fn body(&self) -> Object;

    /// A service's reply.
    fn of_service(body: &Json) -> Self;
}

/// A workload's request.
#[derive(Clone, Debug, PartialEq)]
pub struct Call {
    /// Its `type`.
    pub kind: &'static str,
    /// Its other fields, without `msg_id`.
    pub fields: Object,
}

impl Call {
    /// A request without fields.
    pub fn plain(kind: &'static str) -> Call {
        Call::new(kind, [])
    }

    /// A request with these fields.
    pub fn new<const N: usize>(kind: &'static str, fields: [(&str, Json); N]) -> Call {
        Call { kind, fields: fields.into_iter().map(|(key, value)| (key.to_owned(), value)).collect() }
    }
}

/// A node's reply.
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    /// The operation succeeded, and has this value if it is another than that of its invocation. Simulated
    /// nodes reply like that.
    Done(Option<OpValue>),
    /// An error message.
    Error {
        /// The error's code, if it is a whole number.
        code: Option<i64>,
        /// Its text as the node sent it.
        text: Value,
    },
    /// Any other body, which may not be what the protocol asks for.
    Body(Object),
}

/// What a field of a reply must hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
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

/// A reply whose form does not fit its request: the problems, in words.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Malformed(pub String);

/// The fields of a reply to a request of this type. All must be there, and no others but `msg_id`.
///
/// # Errors
/// If the reply has another type or other fields.
pub fn fields<'a, const N: usize>(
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
                problems.push(format!("{key} is {}, which is not {}", short(value), shape.name()));
            }
            None if *key != "msg_id" => problems.push(format!("{key} is missing")),
            _ => {}
        }
    }
    let is_known = |key: &str| {
        ["type", "in_reply_to", "msg_id"].contains(&key) || expected.iter().any(|(known, _)| *known == key)
    };
    let unknown = body.keys().filter(|key| !is_known(key));
    problems.extend(unknown.map(|key| format!("{key:?} is not a field of {reply}")));
    if !problems.is_empty() {
        return Err(Malformed(problems.join("; ")));
    }
    Ok(expected.map(|(key, _)| &body[key]))
}

/// A value for a message, cut if it is long.
pub fn short(value: &impl serde::Serialize) -> String {
    const SHOWN: usize = 200;
    let text = serde_json::to_string(value).unwrap_or_default();
    match text.char_indices().nth(SHOWN) {
        None => text,
        Some((end, _)) => format!("{}… ({} bytes)", &text[..end], text.len()),
    }
}

/// Maelstrom's name for an error code, and whether it means that the request definitely did not happen.
pub fn error_meaning(code: Option<i64>) -> (&'static str, bool) {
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
            (r#"{"type":"read_ok","in_reply_to":1,"msg_id":4,"value":7}"#, ""),
            (r#"{"type":"read_ok","value":123456789012345678901234567890}"#, ""),
            (r#"{"type":"reads","value":7}"#, r#"type is "reads", not "read_ok""#),
            (r#"{"value":7}"#, r#"type is missing; it should be "read_ok""#),
            (r#"{"type":"read_ok","my key":7}"#, r#"value is missing; "my key" is not a field of read_ok"#),
            (
                r#"{"type":"read_ok","value":"7","msg_id":1.5}"#,
                r#"value is "7", which is not a whole number; msg_id is 1.5, which is not a whole number"#,
            ),
        ] {
            assert_eq!(problems(body, value), expected, "{body}");
        }
        assert_eq!(problems(r#"{"type":"read_ok","value":null}"#, [("value", Shape::List)]), "");
    }
}
