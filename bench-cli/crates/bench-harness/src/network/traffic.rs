//! The size of the messages that msgs/op counts, and how they are spread over the nodes.
//!
//! A message's size is that of `{"src":…,"dest":…,"body":…}` as compact JSON. Maelstrom's `id` is left out, since
//! nodes do not send it.

use crate::address::Address;

/// A message without its names and its body.
const ENVELOPE: &str = r#"{"src":"","dest":"","body":}"#;

/// Totals over the messages between nodes, and between nodes and services.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    pub messages: u64,
    pub bytes: u64,
    /// The most messages that one node sent or was sent.
    pub busiest: u64,
}

/// Adds up the [`Traffic`] of a run. A message counts once, when it is sent, even if it is lost or duplicated.
#[derive(Clone, Debug)]
pub struct TrafficMeter {
    total: Traffic,
    name_lens: Vec<usize>,
    messages_by_node: Vec<u64>,
}

impl TrafficMeter {
    pub fn new(nodes: &[String]) -> TrafficMeter {
        TrafficMeter {
            total: Traffic::default(),
            name_lens: nodes.iter().map(String::len).collect(),
            messages_by_node: vec![0; nodes.len()],
        }
    }

    /// Counts a message, unless it is from or to a client. `body_len` returns the size of its body as compact JSON.
    pub fn add(&mut self, src: Address, dest: Address, body_len: impl FnOnce() -> usize) {
        let (Some(src_len), Some(dest_len)) = (self.name_len(src), self.name_len(dest)) else {
            return;
        };
        self.total.messages += 1;
        self.total.bytes += (ENVELOPE.len() + src_len + dest_len + body_len()) as u64;
        self.count_at(src);
        if dest != src {
            self.count_at(dest);
        }
    }

    pub fn total(&self) -> Traffic {
        Traffic {
            busiest: self
                .messages_by_node
                .iter()
                .copied()
                .max()
                .unwrap_or_default(),
            ..self.total
        }
    }

    fn name_len(&self, address: Address) -> Option<usize> {
        match address {
            Address::Node(node) => self.name_lens.get(node.index()).copied(),
            Address::Service(service) => Some(service.name().len()),
            Address::Client(_) => None,
        }
    }

    fn count_at(&mut self, address: Address) {
        if let Address::Node(node) = address {
            self.messages_by_node[node.index()] += 1;
        }
    }
}

/// Returns the size of valid `json` without whitespace, and with the shortest escapes and decimals. So the size depends
/// neither on a node's JSON library, nor on whether Maelstrom has parsed the text and stored its value.
pub fn compact_len(json: &str) -> usize {
    let (mut len, mut rest) = (0, json);
    while let Some(start) = rest.find('"') {
        let (string, after) = split_string(&rest[start..]);
        len += unquoted_len(&rest[..start]) + string_len(string);
        rest = after;
    }
    len + unquoted_len(rest)
}

/// Splits `text` after the string with which it begins.
fn split_string(text: &str) -> (&str, &str) {
    let mut is_escaped = false;
    let is_end = |byte: u8| {
        let is_end = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    };
    text.split_at(
        text.bytes()
            .skip(1)
            .position(is_end)
            .map_or(text.len(), |index| index + 2),
    )
}

fn string_len(string: &str) -> usize {
    if !string.contains('\\') {
        return string.len();
    }
    serde_json::from_str::<String>(string)
        .map_or(string.len(), |text| crate::json::quoted(&text).len())
}

/// Measures the text between two strings.
fn unquoted_len(text: &str) -> usize {
    const FLOAT_MARKS: [char; 3] = ['.', 'e', 'E'];
    // Lists of integers make up most of the bytes, and these searches are much faster than splitting.
    if !FLOAT_MARKS.iter().any(|&mark| text.contains(mark)) {
        return text.bytes().filter(|&byte| byte > b' ').count();
    }
    let is_separator = |c: char| c <= ' ' || matches!(c, ',' | ':' | '[' | ']' | '{' | '}');
    let token_len = |token: &str| {
        let float = token
            .contains(FLOAT_MARKS)
            .then(|| serde_json::Number::from_f64(token.parse().ok()?));
        float
            .flatten()
            .map_or(token.len(), |float| float.to_string().len())
    };
    let punctuation = text.chars().filter(|&c| c > ' ' && is_separator(c)).count();
    punctuation + text.split(is_separator).map(token_len).sum::<usize>()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::address::{ClientId, NodeId, Service};
    use crate::settings::node_names;

    #[test]
    fn the_size_does_not_depend_on_the_spelling() {
        for (written, compact) in [
            (
                "{\"type\": \"a b\",\t\"values\": [1, -20] }",
                r#"{"type":"a b","values":[1,-20]}"#,
            ),
            (
                r#"{"a": "\u003c\u00e9\/\ud83d\ude00\u000a"}"#,
                r#"{"a":"<é/😀\n"}"#,
            ),
            (
                r#"{"a\\": "\" 1.50 \\", "b": ""}"#,
                r#"{"a\\":"\" 1.50 \\","b":""}"#,
            ),
            (
                "[1.50, 1E2, true, false, null, 123456789012345678901]",
                "[1.5,100.0,true,false,null,123456789012345678901]",
            ),
            (r#"["\ud800", 1e999]"#, r#"["\ud800",1e999]"#),
        ] {
            assert_eq!(
                [written, compact].map(compact_len),
                [compact.len(); 2],
                "{written}"
            );
        }
    }

    #[test]
    fn services_count_but_clients_do_not() {
        let node = |index| Address::Node(NodeId(index));
        let (client, service) = (
            Address::Client(ClientId(0)),
            Address::Service(Service::LinKv),
        );
        let mut meter = TrafficMeter::new(&node_names(11));
        let routes = [
            (node(0), node(10)),
            (node(10), node(10)),
            (node(1), service),
            (service, node(2)),
        ];
        for (src, dest) in routes
            .into_iter()
            .chain([(client, node(10)), (node(10), client)])
        {
            meter.add(src, dest, || "{}".len());
        }
        let line =
            |(src, dest)| format!(r#"{{"src":"{src}","dest":"{dest}","body":{{}}}}"#).len() as u64;
        assert_eq!(
            meter.total(),
            Traffic {
                messages: 4,
                bytes: routes.map(line).iter().sum(),
                busiest: 2
            }
        );
    }
}
