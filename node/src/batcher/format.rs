//! The JSON of a batch. Bodies are never parsed, so they stay byte for byte.
//!
//! ```json
//! {"src":"n1","dest":"n2","body":{"type":"batcher_batch","bodies":[{"type":"broadcast","message":7}]}}
//! ```

use std::borrow::Cow;
use std::sync::LazyLock;

use memchr::memmem::Finder;
use serde::Deserialize;
use serde_json::value::RawValue;

const TYPE: &str = "batcher_batch";

/// A line that is beyond doubt one valid message.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Envelope<'a> {
    #[serde(borrow)]
    pub(crate) src: Cow<'a, str>,
    #[serde(borrow)]
    pub(crate) dest: Cow<'a, str>,
    #[serde(borrow)]
    pub(crate) body: &'a RawValue,
    #[serde(default, rename = "id")]
    _id: i64,
}

impl Envelope<'_> {
    pub(crate) fn parse(line: &[u8]) -> Option<Envelope<'_>> {
        let line = str::from_utf8(line).ok()?.trim_ascii();
        // Maelstrom ends a line at a carriage return. And serde would take a list for a struct.
        if line.contains('\r') || !line.starts_with('{') {
            return None;
        }
        let envelope: Envelope<'_> = serde_json::from_str(line).ok()?;
        envelope.body.get().starts_with('{').then_some(envelope)
    }
}

/// Rules out most other texts without parsing them.
pub(super) fn may_be_batch(text: &[u8]) -> bool {
    static FINDER: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new(TYPE));
    FINDER.find(text).is_some()
}

/// Returns the bodies in `body`, if that is the body of a batch.
pub fn bodies(body: &str) -> Option<Vec<&str>> {
    #[derive(Deserialize)]
    struct Batch<'a> {
        r#type: &'a str,
        #[serde(borrow)]
        bodies: Vec<&'a RawValue>,
    }
    if !may_be_batch(body.as_bytes()) {
        return None;
    }
    let batch: Batch<'_> = serde_json::from_str(body).ok()?;
    (batch.r#type == TYPE).then(|| batch.bodies.into_iter().map(RawValue::get).collect())
}

/// Returns the names of all nodes, if `line` is the request `init`.
pub(super) fn names_in_init(line: &[u8]) -> Option<Vec<String>> {
    #[derive(Deserialize)]
    struct Init {
        node_ids: Vec<String>,
    }
    let init: Init = serde_json::from_str(Envelope::parse(line)?.body.get()).ok()?;
    Some(init.node_ids)
}

/// Appends the line of a batch. `bodies` have commas between them.
pub(super) fn write_batch(out: &mut Vec<u8>, route: (&str, &str), bodies: &str) {
    out.push(b'{');
    write_route(out, route);
    for text in [r#"{"type":""#, TYPE, r#"","bodies":["#, bodies, "]}}\n"] {
        out.extend_from_slice(text.as_bytes());
    }
}

/// Appends a line as Maelstrom would deliver it.
pub(super) fn write_delivery(out: &mut Vec<u8>, id: u64, route: (&str, &str), body: &str) {
    out.extend_from_slice(format!(r#"{{"id":{id},"#).as_bytes());
    write_route(out, route);
    out.extend_from_slice(body.as_bytes());
    out.extend_from_slice(b"}\n");
}

/// Appends the sender, the receiver and the key of the body.
fn write_route(out: &mut Vec<u8>, (src, dest): (&str, &str)) {
    for (key, name) in [(r#""src":"#, src), (r#","dest":"#, dest)] {
        out.extend_from_slice(key.as_bytes());
        serde_json::to_writer(&mut *out, name).expect("a vector takes any string");
    }
    out.extend_from_slice(br#","body":"#);
}
