//! The names of the nodes, from the request `init`.

use rustc_hash::FxHashMap;
use serde::Deserialize;

use crate::message::{ErrorCode, PeerId};

/// The body of an `init` request.
#[derive(Deserialize)]
pub(crate) struct Init {
    node_id: String,
    node_ids: Vec<String>,
}

/// The names of all nodes, this one included. Empty before `init`.
#[derive(Debug, Default)]
pub(crate) struct Names {
    me: Option<PeerId>,
    all: Vec<String>,
    indices: FxHashMap<String, PeerId>,
}

/// The code and text of an error reply.
pub(crate) type RequestError = (ErrorCode, String);

impl Names {
    /// Stores the names from `init`, and returns this node's ID. A repeated `init` must be identical.
    pub(crate) fn init(
        &mut self,
        fields: serde_json::Result<Init>,
    ) -> Result<PeerId, RequestError> {
        let malformed = |text| Err((ErrorCode::MalformedRequest, text));
        let Init { node_id, node_ids } = match fields {
            Ok(fields) => fields,
            Err(error) => {
                let needs = "init needs node_id, a string, and node_ids, an array of strings";
                return malformed(format!("{needs}: {error}"));
            }
        };
        let indices: FxHashMap<String, PeerId> =
            node_ids.iter().cloned().zip((0..).map(PeerId)).collect();
        if indices.len() < node_ids.len() {
            return malformed("init's node_ids hold a name twice".to_owned());
        }
        let Some(&me) = indices.get(&node_id) else {
            return malformed(format!(
                "init's node_ids lack the node's own id {node_id:?}"
            ));
        };
        if self.me.is_none() {
            *self = Names {
                me: Some(me),
                all: node_ids,
                indices,
            };
        } else if self.me != Some(me) || self.all != node_ids {
            let text = "this node has another identity already: init came before, with other names";
            return Err((ErrorCode::PreconditionFailed, text.to_owned()));
        }
        Ok(me)
    }

    /// Returns this node's name, or `None` before `init`.
    pub(crate) fn me(&self) -> Option<&str> {
        self.me.map(|me| self.name(me))
    }

    /// Returns all names, in the order given by `init`.
    pub(crate) fn all(&self) -> &[String] {
        &self.all
    }

    pub(crate) fn name(&self, node: PeerId) -> &str {
        &self.all[node.index()]
    }

    pub(crate) fn find(&self, name: &str) -> Option<PeerId> {
        self.indices.get(name).copied()
    }
}
