//! Translates Maelstrom's report of a malformed reply into the words that our clients use.

use crate::edn::{self, Value};
use crate::json::from_edn;
use crate::payload::short;

/// A reply that does not have the form which the workload demands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MalformedReply {
    pub node: String,
    /// The request's `type`.
    pub(crate) request: String,
    /// The reply's body as JSON.
    pub body: String,
    /// What is wrong with the body, as in [`Malformed`](crate::payload::Malformed).
    pub problems: String,
}

impl MalformedReply {
    /// Describes a malformed reply as a phrase that follows the node's name.
    pub fn phrase(request: &str, problems: &str) -> String {
        format!("answered {request} with a malformed reply: {problems}")
    }

    /// Parses the message of Maelstrom's exception. Returns `None` for any other text.
    pub fn parse(message: &str) -> Option<MalformedReply> {
        let (_, rest) = message.split_once("Malformed RPC response. Maelstrom sent node ")?;
        let (node, rest) = rest.split_once(" the following request:")?;
        let (request, rest) = rest.split_once("\nAnd expected a response")?;
        let (body, rest) = rest
            .split_once("\n... but instead received")?
            .1
            .split_once("\nThis is malformed because:")?;
        let errors = rest.split("\nSee doc/").next()?;
        let Some(Value::Str(request)) = edn::parse(request).ok()?.get(":type").cloned() else {
            return None;
        };
        let body = edn::parse(body).unwrap_or(Value::Nil);
        let problems = match edn::parse(errors) {
            Ok(Value::Map(errors)) => problems(&format!("{request}_ok"), &body, &errors),
            _ => errors.split_whitespace().collect::<Vec<_>>().join(" "),
        };
        Some(MalformedReply {
            node: node.to_owned(),
            request,
            body: short(&from_edn(&body)),
            problems,
        })
    }
}

/// Describes the `errors` of Maelstrom's schema library, which name each key of `body` that is wrong.
fn problems(reply: &str, body: &Value, errors: &[(Value, Value)]) -> String {
    let describe = |(key, error): &(Value, Value)| {
        let key = key.to_string();
        let written = short(&body.get(&key).map(from_edn));
        match (key.trim_start_matches(':'), error.to_string().as_str()) {
            ("type", "missing-required-key") => {
                (0, format!("type is missing; it should be \"{reply}\""))
            }
            ("type", _) => (0, format!("type is {written}, not \"{reply}\"")),
            (key, "missing-required-key") => (1, format!("{key} is missing")),
            (key, "disallowed-key") => (2, format!("{key:?} is not a field of {reply}")),
            (key, _) => (1, format!("{key} is {written}, which has the wrong form")),
        }
    };
    let mut problems: Vec<(u8, String)> = errors.iter().map(describe).collect();
    problems.sort();
    problems
        .into_iter()
        .map(|(_, problem)| problem)
        .collect::<Vec<_>>()
        .join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_error_of_the_schema_is_put_into_words() {
        for (body, errors, problems) in [
            (
                r#"{:type "read_ok", :values []}"#,
                "{:values disallowed-key,\n :messages missing-required-key}",
                r#"messages is missing; "values" is not a field of read_ok"#,
            ),
            (
                r#"{:type "ok"}"#,
                r#"{:type (not (= "read_ok" "ok"))}"#,
                r#"type is "ok", not "read_ok""#,
            ),
            (
                "{:messages 5}",
                "{:messages (not (sequential? 5))}",
                "messages is 5, which has the wrong form",
            ),
            ("{}", "{:a\n #<unreadable>}", "{:a #<unreadable>}"),
        ] {
            let message = format!(
                "Malformed RPC response. Maelstrom sent node n2 the following request:\n\n{{:type \"read\"}}\n\nAnd \
                 expected a response of the form:\n\n{{}}\n\n... but instead received\n\n{body}\n\nThis is malformed \
                 because:\n\n{errors}\n\nSee doc/protocol.md for more guidance."
            );
            let reply = MalformedReply::parse(&message).expect("a report");
            assert_eq!(
                [&reply.node, &reply.request, &reply.problems],
                ["n2", "read", problems]
            );
        }
        assert_eq!(MalformedReply::parse("Client read timeout"), None);
    }
}
