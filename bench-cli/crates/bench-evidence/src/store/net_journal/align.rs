//! Gives Maelstrom's messages what its journal leaves out: the history's clock, the process behind each client, the
//! reply to each request to a service, and the cause of each loss.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use bench_harness::address::{Address, ClientId, NodeId};
use bench_harness::history::{Function, History, Op, OpType, Process};
use bench_harness::nemesis::timeline::{self, FaultPeriod};
use bench_harness::network::Loss;
use bench_harness::settings::Fault;
use rustc_hash::FxHashMap;
use serde::Deserialize;

use super::{FOLDER, JournalError, Recording};
use crate::store::journal::{Journal, Message};
use crate::wire::breach::{self, Breach};

/// A later time, in nanoseconds, is damage, and would overflow the sums of the analyses. This is two years.
const MAX_TIME: u64 = 1 << 56;

/// The fields of a body that tie it to a request or an operation.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Head {
    #[serde(rename = "type")]
    kind: String,
    msg_id: Option<i64>,
    in_reply_to: Option<i64>,
    node_ids: Vec<String>,
}

impl Head {
    fn new(body: &str) -> Head {
        serde_json::from_str(body).unwrap_or_default()
    }

    /// Returns the function of the operation that makes this request.
    fn function(&self) -> Option<Function> {
        Function::ALL
            .iter()
            .copied()
            .find(|function| function.name() == self.kind)
    }
}

impl Recording {
    /// Returns the first node that got a request of type `rpc`, and whose reply has the type `reply`, or is missing.
    pub(in crate::store) fn node_that_replied(
        &self,
        rpc: &str,
        reply: Option<&str>,
    ) -> Option<&str> {
        let heads: Vec<_> = self
            .messages
            .iter()
            .map(|it| (it, Head::new(&it.body)))
            .collect();
        let (request, _) =
            heads
                .iter()
                .filter(|(_, head)| head.kind == rpc)
                .find(|(request, head)| {
                    let mut replies = heads
                        .iter()
                        .filter(|(it, _)| (it.src, it.dest) == (request.dest, request.src));
                    replies
                        .find(|(_, it)| it.in_reply_to == head.msg_id)
                        .map(|(_, it)| &*it.kind)
                        == reply
                })?;
        Some(&self.names[request.dest])
    }

    /// Returns the first reply of `node` that its client could not match to a request, also during set-up.
    pub(in crate::store) fn unmatched_reply(&self, node: &str) -> Option<Breach> {
        let (nodes, addresses) = self.addresses()?;
        let messages = self
            .messages
            .iter()
            .map(|it| (addresses[it.src], addresses[it.dest], &*it.body));
        let mut breaches = breach::unmatched_replies(messages).into_iter();
        breaches
            .find(|(of, _)| nodes[of.index()] == node)
            .map(|(_, breach)| breach)
    }

    /// Returns the names of the nodes, and the address of each of [`Recording::names`].
    fn addresses(&self) -> Option<(Vec<String>, Vec<Address>)> {
        let init = self
            .messages
            .iter()
            .map(|message| Head::new(&message.body))
            .find(|it| it.kind == "init");
        let nodes = init
            .map(|init| init.node_ids)
            .filter(|nodes| !nodes.is_empty())?;
        let address =
            |(index, name): (u32, &String)| match nodes.iter().position(|node| node == name) {
                Some(node) => Address::Node(NodeId(node as u32)),
                None => name
                    .parse()
                    .map_or(Address::Client(ClientId(index)), Address::Service),
            };
        let addresses = (0..).zip(&self.names).map(address).collect();
        Some((nodes, addresses))
    }

    pub(super) fn into_journal(self, history: &mut History) -> Result<Journal, JournalError> {
        let damaged = || JournalError::Unknown(FOLDER.to_owned());
        let (nodes, addresses) = self.addresses().ok_or_else(damaged)?;
        let origin = self.origin(&addresses, history);
        let relative = |time: i64| u64::try_from(time.saturating_sub(origin)).unwrap_or(0);
        let convert = |message: super::Message| {
            let (src, dest, sent) = (
                addresses[message.src],
                addresses[message.dest],
                relative(message.sent),
            );
            let delivered = match dest {
                // A client receives only while it waits, so it finds a late reply at its next request, or never.
                Address::Client(_) => Some(sent),
                _ => message.received.map(|at| relative(at).max(sent)),
            };
            Message {
                src,
                dest,
                sent,
                delivered,
                lost: None,
                body: message.body,
                reply: None,
            }
        };
        let mut messages: Vec<Message<Address>> = self.messages.into_iter().map(convert).collect();
        let end = messages
            .iter()
            .map(|it| it.delivered.unwrap_or(it.sent))
            .max()
            .unwrap_or_default();
        if end > MAX_TIME {
            return Err(damaged());
        }
        let clients = if history.clients() == 0 {
            usize::MAX
        } else {
            history.clients()
        };
        history.set_nodes(&nodes, clients);
        name_clients(&mut messages, history);
        add_replies(&mut messages);
        add_losses(&mut messages, history, end);
        Some(Journal::from_messages(messages))
            .filter(Journal::is_complete)
            .ok_or(JournalError::TooLarge)
    }

    /// Returns the time at which the history's clock began, which is stored nowhere.
    ///
    /// The n-th request of a function was sent after the n-th invocation of that function. This is the latest origin
    /// that allows it, about a millisecond after the true one. So no message seems to follow a read that saw it.
    fn origin(&self, addresses: &[Address], history: &History) -> i64 {
        let mut invocations: BTreeMap<Function, Vec<u64>> = BTreeMap::new();
        for event in history
            .events()
            .iter()
            .rev()
            .filter(|event| event.kind == OpType::Invoke)
        {
            invocations
                .entry(event.function)
                .or_default()
                .push(event.time);
        }
        let requests = self
            .messages
            .iter()
            .filter(|it| matches!(addresses[it.src], Address::Client(_)));
        let bounds = requests.filter_map(|request| {
            let invoked = invocations
                .get_mut(&Head::new(&request.body).function()?)?
                .pop()?;
            Some(request.sent.saturating_sub_unsigned(invoked))
        });
        bounds.min().unwrap_or(self.messages[0].sent)
    }
}

/// Renames each client after the thread of its process, and drops the messages of clients that only set up nodes.
///
/// A request belongs to an operation in progress with its function: preferably one of the client's process so far, or
/// else the oldest at the same node.
fn name_clients(messages: &mut Vec<Message<Address>>, history: &History) {
    /// Covers the error of the origin, in nanoseconds.
    const SLACK: u64 = 2_000_000;
    let mut operations = history.operations().peekable();
    let mut pending: Vec<(&Op, Option<&Op>)> = Vec::new();
    let mut processes: FxHashMap<ClientId, Process> = FxHashMap::default();
    messages.retain_mut(|message| {
        if let (Address::Client(client), Address::Node(node)) = (message.src, message.dest) {
            let has_begun = |(invocation, _): &(&Op, _)| invocation.time <= message.sent + SLACK;
            pending.extend(std::iter::from_fn(|| operations.next_if(has_begun)));
            pending.retain(|(_, completion)| completion.is_none_or(|it| it.time >= message.sent));
            let function = Head::new(&message.body).function();
            let fit = |&index: &usize| {
                let process = pending[index].0.process;
                let is_at_node = history.node_of(process) == history.nodes()[node.index()];
                (
                    processes.get(&client) == Some(&process),
                    is_at_node,
                    Reverse(index),
                )
            };
            let candidates =
                (0..pending.len()).filter(|&index| Some(pending[index].0.function) == function);
            if let Some(index) = candidates.max_by_key(fit) {
                processes.insert(client, pending.remove(index).0.process);
            }
        }
        [&mut message.src, &mut message.dest]
            .into_iter()
            .all(|address| {
                let Address::Client(client) = address else {
                    return true;
                };
                let Some(&Process::Client(process)) = processes.get(client) else {
                    return false;
                };
                *client = ClientId((process as usize % history.clients()) as u32);
                true
            })
    });
}

fn add_replies(messages: &mut [Message<Address>]) {
    let mut requests: FxHashMap<(Address, Address, Option<i64>), usize> = FxHashMap::default();
    for index in 0..messages.len() {
        let Message {
            src,
            dest,
            ref body,
            ..
        } = messages[index];
        if let Address::Service(_) = dest {
            requests.insert((src, dest, Head::new(body).msg_id), index);
        } else if let Address::Service(_) = src
            && let Some(request) = requests.remove(&(dest, src, Head::new(body).in_reply_to))
        {
            messages[request].reply = Some(Arc::clone(body));
        }
    }
}

/// Blames a fault for each message that was not received, if the receiver went on to later messages. All others were
/// still in flight at `end`.
fn add_losses(messages: &mut [Message<Address>], history: &History, end: u64) {
    let periods = timeline::periods(history);
    let delivered = || {
        messages
            .iter()
            .filter_map(|message| Some((message, message.delivered?)))
    };
    let last_sent: FxHashMap<Address, u64> =
        delivered().map(|(it, _)| (it.dest, it.sent)).collect();
    // The time of a loss is not recorded, so take the median delay.
    let between_nodes =
        |it: &Message<Address>| matches!((it.src, it.dest), (Address::Node(_), Address::Node(_)));
    let mut delays: Vec<u64> = delivered()
        .filter(|(it, _)| between_nodes(it))
        .map(|(it, at)| at - it.sent)
        .collect();
    delays.sort_unstable();
    let delay = delays.get(delays.len() / 2).copied().unwrap_or_default();
    for message in messages
        .iter_mut()
        .filter(|message| message.delivered.is_none())
    {
        let is_overtaken = last_sent
            .get(&message.dest)
            .is_some_and(|&sent| sent > message.sent);
        let loss = |period: &FaultPeriod| {
            let Address::Node(dest) = message.dest else {
                return None;
            };
            let why = match period.fault {
                Fault::Partition if between_nodes(message) => Loss::Partition,
                Fault::Kill if period.hits(&history.nodes()[dest.index()]) => Loss::Killed,
                _ => return None,
            };
            (is_overtaken && period.ended >= message.sent).then_some((message.sent + delay, why))
        };
        message.lost = periods.iter().find_map(loss).or(Some((end, Loss::Ended)));
    }
}

#[cfg(test)]
mod tests {
    use bench_harness::history::file::read_edn;

    use super::*;

    const MS: u64 = 1_000_000;

    /// Aligns messages, each with the milliseconds of its sending and its receipt, on a clock that is 1 s behind.
    fn journal(
        messages: &[(&str, &str, i64, Option<i64>, &str)],
        events: &[(u64, &str, u32)],
    ) -> Journal {
        let init = (
            "c0",
            "n0",
            -5,
            Some(-4),
            r#"{"type":"init","node_ids":["n0","n1"]}"#,
        );
        let names = ["c0", "c5", "c6", "n0", "n1", "seq-kv"];
        let index = |name| names.iter().position(|own| *own == name).unwrap();
        let time = |ms: i64| (ms - 1000) * MS as i64;
        let message = |&(src, dest, sent, received, body): &(_, _, _, Option<i64>, &str)| {
            let (src, dest, sent, received) =
                (index(src), index(dest), time(sent), received.map(time));
            super::super::Message {
                id: 0,
                src,
                dest,
                sent,
                received,
                body: body.into(),
            }
        };
        let messages = [init].iter().chain(messages).map(message).collect();
        let line = |(index, (ms, kind, process)): (usize, &(u64, &str, u32))| {
            let time = ms * MS;
            format!(
                "{{:index {index}, :time {time}, :type :{kind}, :process {process}, :f :broadcast, :value 1}}\n"
            )
        };
        let mut history =
            read_edn(&events.iter().enumerate().map(line).collect::<String>()).unwrap();
        Recording {
            names: names.map(str::to_owned).into(),
            messages,
        }
        .into_journal(&mut history)
        .unwrap()
    }

    const REQUEST: &str = r#"{"type":"broadcast"}"#;

    #[test]
    fn requests_get_the_process_and_the_clock_of_the_history() {
        // The requests overtake each other, and c5 goes on as process 3 after a timeout.
        let journal = journal(
            &[
                ("c5", "n1", 12, Some(12), REQUEST),
                ("c6", "n0", 13, Some(13), REQUEST),
                ("n0", "c6", 14, Some(15), "{}"),
                ("c5", "n1", 60, Some(60), REQUEST),
            ],
            &[
                (10, "invoke", 0),
                (11, "invoke", 1),
                (16, "ok", 0),
                (50, "info", 1),
                (60, "invoke", 3),
            ],
        );
        let others: Vec<String> = journal
            .others()
            .iter()
            .map(|it| format!("{} {} {}", it.src, it.dest, it.sent / MS))
            .collect();
        assert_eq!(others, ["c1 n1 12", "c0 n0 13", "n0 c0 14", "c3 n1 60"]);
    }

    #[test]
    fn a_request_to_a_service_has_its_reply_and_no_fault_is_invented() {
        let journal = journal(
            &[
                ("c5", "n0", 0, Some(0), REQUEST),
                ("n0", "seq-kv", 1, Some(2), r#"{"msg_id":1}"#),
                ("n1", "seq-kv", 1, Some(2), r#"{"msg_id":1}"#),
                ("n0", "n1", 2, None, "{}"),
                ("seq-kv", "n1", 3, Some(4), r#"{"in_reply_to":1}"#),
            ],
            &[(0, "invoke", 0)],
        );
        let replies: Vec<_> = journal
            .messages()
            .iter()
            .map(|it| it.reply.as_deref())
            .collect();
        assert_eq!(replies, [None, Some(r#"{"in_reply_to":1}"#), None]);
        assert_eq!(journal.messages()[2].lost, Some((4 * MS, Loss::Ended)));
    }
}
