//! Parses and writes Maelstrom's messages: one JSON object per line.
//!
//! On the fast path, serde parses the envelope and leaves the body as text. Unusual lines fall back to
//! [`bench_harness::json`], which is as lenient as Maelstrom.

use std::borrow::Cow;
use std::fmt::Write as _;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;

use bench_harness::address::NodeId;
use bench_harness::edn::Value;
use bench_harness::history::Element;
use bench_harness::json::{NotJson, Object, first_value, may_be_too_deep, quoted, to_edn};
use bench_harness::network::traffic::compact_len;
use bench_harness::payload::{Call, Payload, WorkloadReply, short};
use core::fmt::NumBuffer;
use serde::Deserialize;
use serde_json::Value as Json;
use serde_json::value::RawValue;

/// The length above which strings in replies to clients are truncated, so that a node cannot fill the disk
/// through the history and the results.
const MAX_TEXT_BYTES: usize = 64 << 10;

/// A message's body: the text of a JSON object, passed on unchanged.
#[derive(Clone, Debug, PartialEq)]
pub struct Body(pub Arc<str>);

impl Body {
    pub fn into_text(self) -> Arc<str> {
        self.0
    }
}

impl From<&str> for Body {
    fn from(text: &str) -> Body {
        Body(text.into())
    }
}

/// A message that a node wrote.
#[derive(Debug, PartialEq)]
pub struct NodeMessage<'a> {
    /// The sender's name, as claimed by the message.
    pub src: Cow<'a, str>,
    /// The name of the receiver.
    pub dest: Cow<'a, str>,
    pub body: Body,
}

/// Why a line is not a message.
#[derive(Debug, thiserror::Error)]
pub enum BadLine {
    /// The line does not begin with a JSON value.
    #[error("not well-formed JSON: {0}")]
    NotJson(#[from] NotJson),
    /// The line is JSON, but its fields are not those of a message.
    #[error("{0}")]
    Malformed(String),
}

/// A well-formed message, as parsed on the fast path.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Envelope<'a> {
    #[serde(borrow)]
    src: Cow<'a, str>,
    #[serde(borrow)]
    dest: Cow<'a, str>,
    #[serde(borrow)]
    body: &'a RawValue,
    /// This is not an `Option`, because Maelstrom rejects a message whose `id` is `null`.
    #[serde(default, rename = "id")]
    _id: i64,
}

/// Parses a line of a node's stdout. Fails if Maelstrom would reject the line.
pub fn parse_line(line: &str) -> Result<NodeMessage<'_>, BadLine> {
    if !may_be_too_deep(line)
        && let Ok(envelope) = serde_json::from_str::<Envelope<'_>>(line)
        && envelope.body.get().starts_with('{')
    {
        return Ok(NodeMessage {
            src: envelope.src,
            dest: envelope.dest,
            body: envelope.body.get().into(),
        });
    }
    let Json::Object(fields) = first_value(line)? else {
        return Err(BadLine::Malformed(
            "the message is not an object".to_owned(),
        ));
    };
    from_fields(fields)
}

/// Validates the fields of a message on the slow path. The error lists all problems.
fn from_fields(mut message: Object) -> Result<NodeMessage<'static>, BadLine> {
    let mut problems = Vec::new();
    let mut name = |key: &str| match message.remove(key) {
        Some(Json::String(name)) => name,
        Some(other) => {
            problems.push(format!("{key} is {}, which is not a string", short(&other)));
            String::new()
        }
        None => {
            problems.push(format!("the key \"{key}\" is missing"));
            String::new()
        }
    };
    let (src, dest) = (name("src"), name("dest"));
    let body = match message.remove("body").unwrap_or_default() {
        Json::Object(body) => Json::Object(body).to_string(),
        // Maelstrom treats each of the following values as an empty body.
        Json::Null => "{}".to_owned(),
        Json::String(text) if text.is_empty() => "{}".to_owned(),
        Json::Array(items) if items.is_empty() => "{}".to_owned(),
        other => {
            problems.push(format!("body is {}, which is not an object", short(&other)));
            String::new()
        }
    };
    match message.remove("id") {
        Some(Json::Number(id)) if bench_harness::json::is_whole(&id) => {}
        Some(id) => problems.push(format!("id is {}, which is not an integer", short(&id))),
        None => {}
    }
    problems.extend(
        message
            .keys()
            .map(|key| format!("the key {key:?} is not allowed")),
    );
    if problems.is_empty() {
        return Ok(NodeMessage {
            src: src.into(),
            dest: dest.into(),
            body: body.as_str().into(),
        });
    }
    Err(BadLine::Malformed(problems.join("; ")))
}

/// Formats a message for a node's stdin, including the newline.
pub fn line(id: u64, src: &str, dest: &str, body: &Body) -> String {
    let mut line = String::with_capacity(64 + body.0.len());
    line.extend([r#"{"id":"#, id.format_into(&mut NumBuffer::new())]);
    for (key, name) in [(r#","src":"#, src), (r#","dest":"#, dest)] {
        if name.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
            line.extend([key, "\"", name, "\""]);
        } else {
            line.extend([key, &quoted(name)]);
        }
    }
    line.extend([r#","body":"#, &body.0, "}\n"]);
    line
}

impl Payload for Body {
    fn init(node: NodeId, names: &[String], msg_id: u64) -> Body {
        let name = Json::from(&*names[node.index()]);
        Body::request(
            &Call::new("init", [("node_id", name), ("node_ids", names.into())]),
            msg_id,
        )
    }

    fn request(call: &Call, msg_id: u64) -> Body {
        let mut text = format!(r#"{{"type":"{}""#, call.kind);
        for (key, value) in &call.fields {
            let _ = write!(text, ",{}:{value}", quoted(key));
        }
        let _ = write!(text, r#","msg_id":{msg_id}}}"#);
        text.as_str().into()
    }

    fn in_reply_to(&self) -> Option<u64> {
        self.body().get("in_reply_to")?.as_u64()
    }

    fn reply(self) -> WorkloadReply {
        let mut body = self.body();
        if self.0.len() > MAX_TEXT_BYTES {
            body = body
                .into_iter()
                .map(|(key, value)| (truncate_text(key), truncate_texts(value)))
                .collect();
        }
        if body.get("type").and_then(Json::as_str) != Some("error") {
            return WorkloadReply::Body(body);
        }
        let code = body.get("code").and_then(Json::as_i64);
        WorkloadReply::Error {
            code,
            text: body.get("text").map_or(Value::Nil, to_edn),
        }
    }

    fn elements(&self, msg_id: u64, field: &str) -> Option<Vec<Element>> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct ReadReply<'a> {
            r#type: &'a str,
            in_reply_to: u64,
            #[serde(default, rename = "msg_id")]
            _msg_id: i64,
            messages: Option<Vec<u32>>,
            value: Option<Vec<u32>>,
        }
        let read: ReadReply<'_> = serde_json::from_str(&self.0).ok()?;
        let elements = match (field, read.messages, read.value) {
            ("messages", Some(elements), None) | ("value", None, Some(elements)) => elements,
            _ => return None,
        };
        let is_answer = (read.r#type, read.in_reply_to) == ("read_ok", msg_id);
        let elements = elements
            .into_iter()
            .map(|element| Element::from_int(element.into()));
        if is_answer { elements.collect() } else { None }
    }

    fn kind(&self) -> Option<Cow<'_, str>> {
        #[derive(Deserialize)]
        struct Typed<'a> {
            #[serde(borrow)]
            r#type: Cow<'a, str>,
        }
        match serde_json::from_str::<Typed<'_>>(&self.0) {
            Ok(body) => Some(body.r#type),
            // Fall back to the lenient parser: serde rejects duplicate keys, but Maelstrom accepts them.
            Err(_) => Some(self.body().get("type")?.as_str()?.to_owned().into()),
        }
    }

    fn compact_len(&self) -> usize {
        compact_len(&self.0)
    }

    /// Parses the body. Returns an empty object if the text is not a JSON object.
    fn body(&self) -> Object {
        if let Ok(Json::Object(body)) = first_value(&self.0) {
            body
        } else {
            Object::new()
        }
    }

    fn of_service(body: &Json) -> Body {
        body.to_string().as_str().into()
    }
}

/// Applies [`truncate_text`] to all keys, strings and oversized numbers in `value`.
fn truncate_texts(value: Json) -> Json {
    match value {
        Json::String(text) => Json::String(truncate_text(text)),
        Json::Number(number) if number.as_str().len() > MAX_TEXT_BYTES => {
            Json::String(truncate_text(number.to_string()))
        }
        Json::Array(items) => items.into_iter().map(truncate_texts).collect(),
        Json::Object(fields) => fields
            .into_iter()
            .map(|(key, value)| (truncate_text(key), truncate_texts(value)))
            .collect(),
        other => other,
    }
}

/// Truncates a text longer than [`MAX_TEXT_BYTES`]. Appends its length and hash, so that distinct texts stay
/// distinct.
fn truncate_text(text: String) -> String {
    const PREFIX_BYTES: usize = 200;
    if text.len() <= MAX_TEXT_BYTES {
        return text;
    }
    let mut hasher = DefaultHasher::new();
    text.hash(&mut hasher);
    let start = &text[..text.floor_char_boundary(PREFIX_BYTES)];
    format!(
        "{start}… ({} bytes, hash {:x})",
        text.len(),
        hasher.finish()
    )
}

#[cfg(test)]
mod tests {
    use bench_harness::payload::Call;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn errors_carry_code_and_text() {
        let reply = |body: &str| Body::from(body).reply();
        assert_eq!(
            reply(r#"{"type":"error","in_reply_to":1,"code":11,"text":"later"}"#),
            WorkloadReply::Error {
                code: Some(11),
                text: Value::Str("later".into())
            }
        );
        let without = reply(r#"{"type":"error","in_reply_to":1,"code":"x"}"#);
        assert_eq!(
            without,
            WorkloadReply::Error {
                code: None,
                text: Value::Nil
            }
        );
        std::assert_matches!(
            reply(r#"{"type":"read_ok","messages":[1]}"#),
            WorkloadReply::Body(_)
        );
    }

    #[test]
    fn long_texts_in_replies_are_cut_and_stay_different() {
        let reply = |last: char| {
            let long = "é".repeat(MAX_TEXT_BYTES) + &last.to_string();
            let WorkloadReply::Body(body) =
                Body::from(&*format!(r#"{{"value":["{long}",1]}}"#)).reply()
            else {
                panic!("not a body")
            };
            body["value"].to_string()
        };
        assert!(
            reply('a').contains("é… (131073 bytes, hash "),
            "{}",
            reply('a')
        );
        assert!(reply('a').len() < 300 && reply('a') == reply('a') && reply('a') != reply('b'));
    }

    #[test]
    fn usual_reads_are_read_without_a_tree() {
        let elements = |body: &str, field| Body::from(body).elements(7, field);
        let read = r#"{"type":"read_ok","messages":[3,1],"msg_id":4,"in_reply_to":7}"#;
        assert_eq!(
            elements(read, "messages"),
            Some([3, 1].map(Element::generated).into())
        );
        assert_eq!(elements(read, "value"), None);
        for other in [
            r#"{"type":"read_ok","messages":[1],"in_reply_to":8}"#,
            r#"{"type":"read_ok","messages":null,"in_reply_to":7}"#,
            r#"{"type":"read_ok","messages":[-1],"in_reply_to":7}"#,
            r#"{"type":"read_ok","messages":[4000000000],"in_reply_to":7}"#,
            r#"{"type":"read_ok","messages":["1"],"in_reply_to":7}"#,
            r#"{"type":"read","messages":[1],"in_reply_to":7}"#,
            r#"{"type":"read_ok","messages":[1],"in_reply_to":7,"more":1}"#,
        ] {
            assert_eq!(elements(other, "messages"), None, "{other}");
        }
    }

    #[test]
    fn in_reply_to_is_found_among_other_fields() {
        let answers = |body: &str| Body::from(body).in_reply_to();
        assert_eq!(
            answers(r#"{"messages":[1,2],"in_reply_to":7,"type":"read_ok"}"#),
            Some(7)
        );
        assert_eq!(answers(r#"{"in_reply_to":1,"in_reply_to":7}"#), Some(7));
        assert_eq!(answers(r#"{"type":"gossip"}"#), None);
        assert_eq!(answers(r#"{"in_reply_to":"7"}"#), None);
    }

    #[test]
    fn the_kind_is_the_outermost_type() {
        let kind = |body: &str| Body::from(body).kind().map(Cow::into_owned);
        assert_eq!(
            kind(r#"{"entry":{"type":"write"},"type":"append"}"#).as_deref(),
            Some("append")
        );
        assert_eq!(kind(r#"{"type":"a","type":"b"}"#).as_deref(), Some("b"));
        assert_eq!(kind(r#"{"type":1}"#), None);
    }

    #[test]
    fn requests_are_json() {
        let names = ["n0".to_owned(), "n1".to_owned()];
        for (request, expected) in [
            (
                Body::init(NodeId(1), &names, 1),
                r#"{"type":"init","node_id":"n1","node_ids":["n0","n1"],"msg_id":1}"#,
            ),
            (
                Body::request(&Call::new("add", [("delta", (-3).into())]), 2),
                r#"{"type":"add","delta":-3,"msg_id":2}"#,
            ),
            (
                Body::request(&Call::plain("read"), 1),
                r#"{"type":"read","msg_id":1}"#,
            ),
        ] {
            assert_eq!(&*request.0, expected);
        }
    }

    #[test]
    fn a_written_line_reads_back() {
        let out = line(9, "c4", "n0", &r#"{"type":"read"}"#.into());
        assert_eq!(
            out,
            "{\"id\":9,\"src\":\"c4\",\"dest\":\"n0\",\"body\":{\"type\":\"read\"}}\n"
        );
        assert!(parse_line(&out).is_ok());
    }

    /// Every line here was given to Maelstrom v0.2.4 or follows from its source.
    #[test]
    fn lines_are_read_as_maelstrom_reads_them() {
        let body = |line: &str| match parse_line(line) {
            Ok(NodeMessage { src, dest, body }) => {
                assert_eq!((src.as_ref(), dest.as_ref()), ("n0", "c1"), "{line}");
                body.0.to_string()
            }
            Err(error) => format!("{error}"),
        };
        let plain = r#"{"src":"n0","dest":"c1","body":{"type":"x"}}"#;
        for line in [
            plain.to_owned(),
            format!("{plain},"),
            format!("{plain}{plain}"),
            format!("{plain} and more"),
            format!("\t {plain}\r"),
            r#"{"src":"n1","src":"n0","dest":"c1","body":{"type":"x"}}"#.to_owned(),
            r#"{"src":"n0","dest":"c1","body":{"type":"y"},"body":{"type":"x"}},"#.to_owned(),
            r#"{"src":"n0","dest":"c1","body":{"type":"y","type":"x"}},"#.to_owned(),
            r#"{"id":7,"src":"n0","dest":"c1","body":{"type":"x"}}"#.to_owned(),
            r#"{"id":-123456789012345678901234567890,"src":"n0","dest":"c1","body":{"type":"x"}}"#
                .to_owned(),
        ] {
            assert_eq!(body(&line), r#"{"type":"x"}"#, "{line}");
        }
        for (line, expected) in [
            (
                "{\"src\":\"n0\",\"dest\":\"c1\",\"body\":{\"a\":\"b\tc\"}}",
                r#"{"a":"b\tc"}"#,
            ),
            (r#"{"src":"n0","dest":"c1"}"#, "{}"),
            (r#"{"src":"n0","dest":"c1","body":null}"#, "{}"),
            (r#"{"src":"n0","dest":"c1","body":[]}"#, "{}"),
            (r#"{"src":"n0","dest":"c1","body":""}"#, "{}"),
            (
                r#"{"id":null,"src":"n0","dest":"c1","body":{}}"#,
                "id is null, which is not an integer",
            ),
            (
                r#"{"id":1.0,"src":"n0","dest":"c1","body":{}}"#,
                "id is 1.0, which is not an integer",
            ),
            (
                r#"{"id":"1","src":"n0","dest":"c1","body":{}}"#,
                r#"id is "1", which is not an integer"#,
            ),
            (
                r#"{"src":"n0","dest":"c1","body":3}"#,
                "body is 3, which is not an object",
            ),
            (
                r#"{"src":null,"body":{}}"#,
                "src is null, which is not a string; the key \"dest\" is missing",
            ),
            (
                r#"{"src":"n0","dest":"c1","body":{},"type":"x"}"#,
                "the key \"type\" is not allowed",
            ),
            ("[]", "the message is not an object"),
            (
                "NaN",
                "not well-formed JSON: expected value at line 1 column 1",
            ),
        ] {
            assert_eq!(body(line), expected, "{line}");
        }
        let deep = format!(
            r#"{{"src":"n0","dest":"c1","body":{{"a":{}{}}}}}"#,
            "[".repeat(1_000),
            "]".repeat(1_000)
        );
        assert!(
            body(&deep).starts_with(
                "not well-formed JSON: arrays and objects nest deeper than 1000 levels"
            )
        );
    }

    proptest! {
        #![proptest_config(test_helpers::props::config(1024))]

        /// Parsing never panics, and the fast path agrees with the slow path.
        #[test]
        fn any_line_is_a_message_or_an_error(line in arbitrary_line()) {
            match parse_line(&line) {
                Ok(NodeMessage { src, dest, body }) => {
                    let Ok(Json::Object(fields)) = first_value(&line) else { panic!("{line} is not an object") };
                    let slow = from_fields(fields).expect("a message");
                    prop_assert_eq!((slow.src, slow.dest), (src, dest));
                    prop_assert_eq!(slow.body.body(), body.body());
                    prop_assert_eq!(slow.body.in_reply_to(), body.in_reply_to());
                    let _ = body.reply();
                }
                Err(error) => prop_assert!(!error.to_string().is_empty()),
            }
        }
    }

    /// Generates messages with valid and invalid fields, and arbitrary text.
    fn arbitrary_line() -> impl Strategy<Value = String> {
        let value = prop_oneof![
            Just(r#""n0""#),
            Just(r#""c1""#),
            Just("null"),
            Just("1"),
            Just("1.5"),
            Just("99999999999999999999"),
            Just("-0"),
            Just("[1,2]"),
            Just(r#"{"type":"read_ok","in_reply_to":1,"messages":[1]}"#),
            Just(r#"{"type":"error","code":11}"#),
            Just(r#"{"in_reply_to":1,"in_reply_to":null}"#),
            Just("\"\t\""),
            Just(r#""\ud800""#),
            Just("nan"),
            Just("{}"),
        ];
        let key = prop_oneof![
            Just("src"),
            Just("dest"),
            Just("body"),
            Just("id"),
            Just("more")
        ];
        let end = prop_oneof![Just(""), Just(","), Just(" {}"), Just("\r")];
        let message = (prop::collection::vec((key, value), 0..6), end).prop_map(|(fields, end)| {
            let fields: Vec<String> = fields
                .iter()
                .map(|(key, value)| format!("\"{key}\":{value}"))
                .collect();
            format!(r#"{{"src":"n0","dest":"c1",{}}}{end}"#, fields.join(","))
        });
        prop_oneof![4 => message, 1 => ".{0,40}", 1 => any::<Vec<u8>>().prop_map(|bytes| String::from_utf8_lossy(&bytes).into_owned())]
    }
}
