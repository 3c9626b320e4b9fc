//! `broadcast` and `g-set`: clients add values at any node, and each node's reads list all values.

use std::fmt::Display;
use std::time::Duration;

use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::{Value as Json, json};

use super::prelude::*;
use super::topology::neighbours;
use crate::checker::counterexample::seconds;
use crate::history::{Element, LogId};
use crate::plural::count;
use crate::settings::Topology;

/// The `broadcast` and `g-set` clients. Each operation either adds the next integer or reads, with equal
/// probability.
#[derive(Debug)]
pub(super) struct Set {
    /// The topology that `broadcast` sends to the nodes, or `None` if the workload is `g-set`.
    topology: Option<Topology>,
    next_value: u32,
    next_is_read: bool,
}

impl Set {
    pub(super) fn new(topology: Option<Topology>, rng: &mut RngStream) -> Set {
        Set {
            topology,
            next_value: 0,
            next_is_read: rng.below(2) == 1,
        }
    }
}

fn draw_is_read(rng: &mut RngStream) -> bool {
    rng.below(2) == 1
}

impl Workload for Set {
    fn set_up(&self, names: &[String]) -> Option<Call> {
        let neighbours = neighbours(self.topology?, names.len());
        let of = |(name, others): (&String, &Vec<usize>)| {
            let others: Vec<&str> = others.iter().map(|&other| names[other].as_str()).collect();
            (name.clone(), json!(others))
        };
        let mut topology: Object = names.iter().zip(&neighbours).map(of).collect();
        if self.topology == Some(Topology::Line) && names.len() == 1 {
            // Maelstrom builds a line from its links, so it omits a node that has none.
            topology.clear();
        }
        Some(Call::new(
            "topology",
            [("topology", Json::Object(topology))],
        ))
    }

    fn next(&mut self, turn: &Turn<'_>, rng: &mut RngStream) -> (usize, Invocation) {
        let is_read = std::mem::replace(&mut self.next_is_read, draw_is_read(rng));
        let operation = if is_read {
            Invocation::new(Function::Read, OpValue::Nil)
        } else {
            self.next_value += 1;
            let function = if self.topology.is_some() {
                Function::Broadcast
            } else {
                Function::Add
            };
            Invocation::new(
                function,
                OpValue::Element(Element::generated(self.next_value - 1)),
            )
        };
        (turn.first(), operation)
    }

    fn skip(&self, rng: &mut RngStream) -> bool {
        draw_is_read(rng);
        true
    }

    fn last(&mut self, turn: FinalTurn, _rng: &mut RngStream) -> Option<(Duration, Invocation)> {
        // As in Maelstrom, only `broadcast` marks these reads as final.
        let is_final = self.topology.is_some();
        let read = Invocation {
            is_final,
            ..Invocation::new(Function::Read, OpValue::Nil)
        };
        (turn.done == 0).then_some((Duration::ZERO, read))
    }

    fn begin(&mut self, _process: u32, operation: &Invocation) -> Step {
        Step::Ask(match operation.value {
            OpValue::Element(element) => {
                let field = if self.topology.is_some() {
                    "message"
                } else {
                    "element"
                };
                Call::new(
                    operation.function.name(),
                    [(field, element.number().into())],
                )
            }
            _ => Call::plain("read"),
        })
    }

    fn answered(&mut self, caller: Caller<'_>, body: &Object) -> Result<Step, Malformed> {
        if caller.operation.function != Function::Read {
            fields(body, caller.request, [])?;
            return Ok(Step::Done(None));
        }
        let list = if self.topology.is_some() {
            "messages"
        } else {
            "value"
        };
        let [list] = fields(body, caller.request, [(list, Shape::List)])?;
        Ok(Step::Done(Some(
            caller.history.set_read(caller.process, list),
        )))
    }

    fn errors(&self) -> ErrorPolicy {
        match self.topology {
            Some(_) => ErrorPolicy::Recorded {
                idempotent: Some(Function::Read),
            },
            None => ErrorPolicy::Thrown,
        }
    }
}

/// Finds a read of a value that no client had begun to add. Maelstrom's checker follows only the added values.
pub(super) fn unsent_value(history: &History) -> Option<Counterexample> {
    let mut sent: FxHashSet<Element> = FxHashSet::default();
    // Reads are prefixes of shared logs, so each entry of a log is checked only once.
    let mut checked: FxHashMap<LogId, usize> = FxHashMap::default();
    for (index, event) in (0..).zip(history.events()) {
        match (event.kind, &event.value) {
            (OpType::Invoke, OpValue::Element(value)) => drop(sent.insert(*value)),
            (OpType::Ok, OpValue::Read(read)) => {
                let (values, checked) =
                    (history.values(*read), checked.entry(read.log).or_default());
                if let Some(&value) = values
                    .iter()
                    .skip(*checked)
                    .find(|value| !sent.contains(value))
                {
                    let value = history.edn(value);
                    let answer = format!("{}, with {value}", count(values.len(), "value"));
                    let details: [(&str, &dyn Display); 3] = [
                        ("node", &history.node_at(index)),
                        ("value", &value),
                        ("time", &seconds(event.time)),
                    ];
                    let witnesses = vec![WitnessOp::new(history, index, "read", answer)];
                    return Some(Counterexample::new("unsent-value", &details, witnesses));
                }
                *checked = values.len().max(*checked);
            }
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_single_node_gets_the_topology_that_maelstrom_sends() {
        for (topology, expected) in [
            (Topology::Line, json!({})),
            (Topology::Grid, json!({"n0": []})),
        ] {
            let set = Set {
                topology: Some(topology),
                next_value: 0,
                next_is_read: false,
            };
            let call = set.set_up(&["n0".to_owned()]).unwrap();
            assert_eq!(call.fields["topology"], expected);
        }
    }
}
