//! The semantics of `read`, `write` and `cas` on one key, shared by all key-value services.

use node::ErrorCode;
use serde_json::{Value as Json, json};

use crate::json::{self, Object};

/// Returns a request's field in canonical form. A missing field is `null`, as in Maelstrom.
pub(super) fn field(request: &Object, name: &str) -> Json {
    json::canonical(request.get(name).cloned().unwrap_or_default())
}

/// Evaluates a request against the key's `current` value. Returns the reply and the value to store, if any,
/// or `None` for an unknown request type.
pub(super) fn evaluate(request: &Object, current: Option<&Json>) -> Option<(Json, Option<Json>)> {
    let error = |code: ErrorCode, text: String| {
        (
            json!({"type": "error", "code": code.number(), "text": text}),
            None,
        )
    };
    // As in Clojure, any value other than `null` and `false` enables the option.
    let creates = !matches!(
        request.get("create_if_not_exists"),
        None | Some(Json::Null | Json::Bool(false))
    );
    Some(match (request.get("type")?.as_str()?, current) {
        ("write", _) => (json!({"type": "write_ok"}), Some(field(request, "value"))),
        ("read", Some(value)) => (json!({"type": "read_ok", "value": value}), None),
        ("cas", None) if creates => (json!({"type": "cas_ok"}), Some(field(request, "to"))),
        ("read" | "cas", None) => {
            error(ErrorCode::KeyDoesNotExist, "key does not exist".to_owned())
        }
        ("cas", Some(value)) => match field(request, "from") {
            from if from == *value => (json!({"type": "cas_ok"}), Some(field(request, "to"))),
            from => error(
                ErrorCode::PreconditionFailed,
                format!("current value {value} is not {from}"),
            ),
        },
        _ => return None,
    })
}
