//! The callback API for writing a node for any Maelstrom workload.

use std::collections::{BTreeMap, HashMap};
use std::io::{self, Read, Write};
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Clock, Machine, drive};
use crate::message::ErrorCode;
use crate::names::Names;
use crate::time::Time;
use crate::wire::OutgoingLine;

/// How long Maelstrom's clients wait for a reply. Maelstrom stops reading from a node that replies later.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(5);

/// A node's behaviour. Implement it, and pass it to [`serve`]. The [crate's page](crate) has an example.
///
/// Callbacks run one at a time, and must not block. To wait, pass another callback to [`Context::rpc`] or
/// [`Context::after`].
pub trait Handler: Sized + 'static {
    /// The requests that the node knows, from clients and other nodes. The runtime answers all others with an
    /// error.
    ///
    /// ```
    /// #[derive(serde::Deserialize)]
    /// #[serde(tag = "type", rename_all = "snake_case")]
    /// enum Request {
    ///     Add { delta: i64 },
    ///     Read,
    /// }
    /// ```
    ///
    /// With [`serde_json::Value`], the node gets each request's body as it is.
    type Request: DeserializeOwned;

    /// Called once, when the node knows its name and the other nodes.
    fn on_init(&mut self, _cx: &mut Context<Self>) {}

    /// Called for each request. Reply now, or keep `from` and reply later.
    fn on_request(&mut self, cx: &mut Context<Self>, from: Caller, request: Self::Request);
}

/// Runs a node on stdin and stdout, until stdin ends.
///
/// # Errors
/// If stdin cannot be read or stdout cannot be written.
pub fn serve(handler: impl Handler) -> io::Result<()> {
    serve_on(handler, io::stdin(), io::stdout().lock())
}

/// Runs a node on any input and output, for tests.
///
/// # Errors
/// If `input` cannot be read or `output` cannot be written.
pub fn serve_on(
    handler: impl Handler,
    input: impl Read + Send + 'static,
    output: impl Write,
) -> io::Result<()> {
    let server = Server::new(handler);
    let clock = server.cx.clock;
    drive(server, clock, input, output)
}

/// The sender of a request, either a client or another node. Pass it to [`Context::reply`] to answer.
#[derive(Debug)]
pub struct Caller {
    id: String,
    /// `None` if the sender expects no reply.
    msg_id: Option<u64>,
    request: String,
    gives_up_at: Time,
}

impl Caller {
    /// Returns the name of the client or node.
    pub fn id(&self) -> &str {
        &self.id
    }
}

/// Why a request failed.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, thiserror::Error)]
#[error("{text} (error {code})")]
pub struct Error {
    /// The number of an [`ErrorCode`], or a custom code of 1000 or more.
    pub code: u32,
    /// A human-readable explanation.
    #[serde(default)]
    pub text: String,
}

impl Error {
    /// Creates an error with one of Maelstrom's codes.
    pub fn new(code: ErrorCode, text: impl Into<String>) -> Error {
        Error {
            code: code.number(),
            text: text.into(),
        }
    }

    /// Returns whether the error has this code.
    pub fn is(&self, code: ErrorCode) -> bool {
        self.code == code.number()
    }
}

/// Lets a [`Handler`] send messages, set timers and look up node names.
pub struct Context<H> {
    id: &'static str,
    ids: &'static [&'static str],
    names: Names,
    clock: Clock,
    /// Whether the input that queued up during a pause is still being read.
    stalled: bool,
    /// The last ID given to an RPC or a timer.
    last_id: u64,
    calls: HashMap<u64, OnAnswer<H>>,
    timers: BTreeMap<(Time, u64), OnTimer<H>>,
    output: Vec<u8>,
}

type OnAnswer<H> = Box<dyn FnOnce(&mut H, &mut Context<H>, Result<Value, Error>)>;
type OnTimer<H> = Box<dyn FnOnce(&mut H, &mut Context<H>)>;

impl<H: Handler> Context<H> {
    /// Returns this node's name.
    pub fn id(&self) -> &'static str {
        self.id
    }

    /// Returns the names of all nodes, in the same order on each node.
    pub fn ids(&self) -> &'static [&'static str] {
        self.ids
    }

    /// Returns the names of all other nodes.
    pub fn peers(&self) -> impl Iterator<Item = &'static str> + use<H> {
        let me = self.id;
        self.ids.iter().copied().filter(move |id| *id != me)
    }

    /// Answers a request. `body` has the reply's own fields, or is `()`. The runtime adds the type, which is
    /// that of the request with `_ok` at the end.
    ///
    /// Does nothing if the caller expects no reply, or is a client that has given up.
    ///
    /// # Panics
    /// If `body` does not serialize to a JSON object. The same holds for the other methods that send.
    pub fn reply(&mut self, to: Caller, body: impl Serialize) {
        let kind = format!("{}_ok", to.request);
        self.answer(to, &kind, body);
    }

    /// Answers a request with an error.
    pub fn fail(&mut self, to: Caller, error: Error) {
        self.answer(to, "error", error);
    }

    fn answer(&mut self, to: Caller, kind: &str, fields: impl Serialize) {
        let Some(msg_id) = to.msg_id else { return };
        if self.clock.now() < to.gives_up_at || self.names.find(&to.id).is_some() {
            self.write(
                &to.id,
                Body {
                    kind: Some(kind),
                    in_reply_to: Some(msg_id),
                    msg_id: None,
                    fields,
                },
            );
        }
    }

    /// Sends a message to another node without expecting a reply. It may be lost. `body` needs a `type`
    /// field.
    pub fn send(&mut self, to: &str, body: impl Serialize) {
        self.write(
            to,
            Body {
                kind: None,
                in_reply_to: None,
                msg_id: None,
                fields: body,
            },
        );
    }

    /// Sends a request to another node or to one of Maelstrom's services: `seq-kv`, `lin-kv`, `lww-kv` or
    /// `lin-tso`. `body` needs a `type` field. Calls `then` with the reply's body, or with an error after
    /// `timeout`. A later reply is ignored.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use node::runtime::{Caller, Context, Handler};
    /// # use serde_json::{Value, json};
    /// # fn on_read<H: Handler>(cx: &mut Context<H>, from: Caller) {
    /// let read = json!({"type": "read", "key": "total"});
    /// cx.rpc("seq-kv", read, Duration::from_secs(1), |_node, cx, answer: Result<Value, _>| match answer {
    ///     Ok(body) => cx.reply(from, json!({"value": body["value"]})),
    ///     Err(error) => cx.fail(from, error),
    /// });
    /// # }
    /// ```
    pub fn rpc<A: DeserializeOwned>(
        &mut self,
        to: &str,
        body: impl Serialize,
        timeout: Duration,
        then: impl FnOnce(&mut H, &mut Context<H>, Result<A, Error>) + 'static,
    ) {
        let msg_id = self.next_id();
        self.write(
            to,
            Body {
                kind: None,
                in_reply_to: None,
                msg_id: Some(msg_id),
                fields: body,
            },
        );
        let typed = |body| {
            serde_json::from_value(body)
                .map_err(|why| Error::new(ErrorCode::Crash, format!("unexpected answer: {why}")))
        };
        let on_answer: OnAnswer<H> =
            Box::new(move |handler, cx, answer| then(handler, cx, answer.and_then(typed)));
        self.calls.insert(msg_id, on_answer);
        let late = Error::new(
            ErrorCode::Timeout,
            format!("no answer from {to} within {timeout:?}"),
        );
        self.after(timeout, move |handler, cx| {
            if let Some(on_answer) = cx.calls.remove(&msg_id) {
                on_answer(handler, cx, Err(late));
            }
        });
    }

    /// Calls `then` when `delay` has passed.
    pub fn after(&mut self, delay: Duration, then: impl FnOnce(&mut H, &mut Context<H>) + 'static) {
        let key = (self.clock.now() + delay, self.next_id());
        self.timers.insert(key, Box::new(then));
    }

    fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    fn write(&mut self, dest: &str, body: Body<'_, impl Serialize>) {
        serde_json::to_writer(
            &mut self.output,
            &OutgoingLine {
                src: self.id,
                dest,
                body,
            },
        )
        .expect("a message's body is a JSON object");
        self.output.push(b'\n');
    }
}

#[derive(Serialize)]
struct Body<'a, B> {
    #[serde(rename = "type", skip_serializing_if = "Option::is_none")]
    kind: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    in_reply_to: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    msg_id: Option<u64>,
    #[serde(flatten)]
    fields: B,
}

/// An incoming line. The body is parsed as a [`Value`] first, because with this crate's `serde_json` features
/// an internally tagged enum cannot be deserialized directly from text that contains floats.
#[derive(Deserialize)]
struct Message {
    src: String,
    body: Value,
}

struct Server<H> {
    handler: H,
    cx: Context<H>,
}

impl<H: Handler> Server<H> {
    fn new(handler: H) -> Server<H> {
        let cx = Context {
            id: "",
            ids: &[],
            names: Names::default(),
            clock: Clock::start(),
            stalled: false,
            last_id: 0,
            calls: HashMap::new(),
            timers: BTreeMap::new(),
            output: Vec::new(),
        };
        Server { handler, cx }
    }

    fn on_init(&mut self, from: Caller, body: Value) {
        let is_first = self.cx.names.me().is_none();
        let me = match self.cx.names.init(serde_json::from_value(body)) {
            Ok(me) => me,
            Err((code, text)) => return self.cx.fail(from, Error::new(code, text)),
        };
        if !is_first {
            return self.cx.reply(from, ());
        }
        // Leak the names, so that callbacks can capture them without cloning.
        let ids: Vec<&str> = self
            .cx
            .names
            .all()
            .iter()
            .map(|id| &*id.clone().leak())
            .collect();
        self.cx.id = ids[me.index()];
        self.cx.ids = ids.leak();
        self.cx.reply(from, ());
        self.handler.on_init(&mut self.cx);
    }

    fn on_request(&mut self, from: Caller, body: Value) -> Result<(), String> {
        if self.cx.names.me().is_none() {
            let text = "this node has not been initialised: send init first";
            self.cx
                .fail(from, Error::new(ErrorCode::TemporarilyUnavailable, text));
            return Ok(());
        }
        match serde_json::from_value(body) {
            Ok(request) => self.handler.on_request(&mut self.cx, from, request),
            Err(why) if from.msg_id.is_none() => return Err(format!("message skipped: {why}")),
            Err(why) => {
                let text = why.to_string();
                // This is how serde reports a `type` that the request enum lacks.
                let is_unknown = text.starts_with("unknown variant");
                let code = if is_unknown {
                    ErrorCode::NotSupported
                } else {
                    ErrorCode::MalformedRequest
                };
                self.cx.fail(from, Error::new(code, text));
            }
        }
        Ok(())
    }
}

impl<H: Handler> Machine for Server<H> {
    fn on_line(&mut self, line: &[u8]) -> Result<(), String> {
        let Message { src, body } =
            serde_json::from_slice(line).map_err(|why| format!("not a message: {why}"))?;
        let kind = body["type"].as_str().unwrap_or_default().to_owned();
        if let Some(msg_id) = body["in_reply_to"].as_u64() {
            let answer = if kind == "error" {
                Err(serde_json::from_value(body).map_err(|why| format!("not an error: {why}"))?)
            } else {
                Ok(body)
            };
            if let Some(on_answer) = self.cx.calls.remove(&msg_id) {
                on_answer(&mut self.handler, &mut self.cx, answer);
            }
            return Ok(());
        }
        let patience = if self.cx.stalled {
            Duration::ZERO
        } else {
            CLIENT_TIMEOUT
        };
        let gives_up_at = self.cx.clock.now() + patience;
        let from = Caller {
            id: src,
            msg_id: body["msg_id"].as_u64(),
            request: kind,
            gives_up_at,
        };
        if from.request == "init" {
            self.on_init(from, body);
            Ok(())
        } else {
            self.on_request(from, body)
        }
    }

    fn work(&mut self) {
        self.cx.stalled = false;
        let now = self.cx.clock.now();
        while let Some(timer) = self
            .cx
            .timers
            .first_entry()
            .filter(|timer| timer.key().0 <= now)
        {
            timer.remove()(&mut self.handler, &mut self.cx);
        }
    }

    fn next_deadline(&self) -> Option<Time> {
        self.cx
            .timers
            .first_key_value()
            .map(|((deadline, _), _)| *deadline)
    }

    fn on_stall(&mut self) {
        self.cx.stalled = true;
    }

    fn output(&mut self) -> &mut Vec<u8> {
        &mut self.cx.output
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A handler that sends an RPC to another node before it replies.
    struct Asking;

    impl Handler for Asking {
        type Request = Value;

        fn on_request(&mut self, cx: &mut Context<Asking>, from: Caller, _: Value) {
            cx.rpc(
                "n1",
                json!({"type": "ask"}),
                Duration::ZERO,
                |_, cx, answer: Result<Value, Error>| {
                    assert!(answer.expect_err("no answer came").is(ErrorCode::Timeout));
                    cx.reply(from, ());
                },
            );
        }
    }

    #[test]
    fn clients_that_have_given_up_get_no_reply() {
        let mut server = Server::new(Asking);
        let mut take = |src: &str, body: Value, stalled: bool| {
            if stalled {
                server.on_stall();
            }
            server
                .on_line(
                    json!({"src": src, "dest": "n0", "body": body})
                        .to_string()
                        .as_bytes(),
                )
                .unwrap();
            server.work();
            let sent = String::from_utf8(std::mem::take(server.output())).unwrap();
            sent.matches("in_reply_to").count()
        };
        let init = json!({"type": "init", "msg_id": 1, "node_id": "n0", "node_ids": ["n0", "n1"]});
        assert_eq!(take("c0", init, false), 1);
        let request = json!({"type": "go", "msg_id": 2});
        assert_eq!(take("c1", request.clone(), false), 1);
        assert_eq!(take("c1", request.clone(), true), 0);
        assert_eq!(take("n1", request, true), 1, "nodes remain");
    }
}
