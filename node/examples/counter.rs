//! A counter in Maelstrom's service `seq-kv`, for challenge 4 of Gossip Glomers.
//!
//! ```sh
//! cargo build --release --example counter
//! bench-cli test --challenge 4 --bin target/release/examples/counter
//! ```

use std::io;
use std::time::Duration;

use node::ErrorCode;
use node::runtime::{Caller, Context, Error, Handler, serve};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

const RPC_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Add { delta: i64 },
    Read,
}

/// The value stored in `seq-kv`. Even a client's read increments the version, because `seq-kv` may return
/// stale data to a request that does not write.
#[derive(Clone, Copy, Default, Deserialize, Serialize)]
struct Total {
    value: i64,
    version: u64,
}

#[derive(Deserialize)]
struct ReadOk {
    value: Total,
}

struct Counter;

impl Handler for Counter {
    type Request = Request;

    fn on_request(&mut self, cx: &mut Context<Counter>, from: Caller, request: Request) {
        match request {
            Request::Add { delta } => change(cx, from, delta, |_| json!({})),
            Request::Read => change(cx, from, 0, |total| json!({"value": total})),
        }
    }
}

/// Adds `delta` to the total with a compare-and-set, and replies. Retries if another node wrote first.
fn change(cx: &mut Context<Counter>, from: Caller, delta: i64, answer: fn(i64) -> Value) {
    let read = json!({"type": "read", "key": "total"});
    cx.rpc("seq-kv", read, RPC_TIMEOUT, move |_, cx, found: Result<ReadOk, Error>| {
        let old = match found {
            Ok(found) => found.value,
            Err(error) if error.is(ErrorCode::KeyDoesNotExist) => Total::default(),
            Err(error) => return cx.fail(from, error),
        };
        let new = Total { value: old.value + delta, version: old.version + 1 };
        let cas =
            json!({"type": "cas", "key": "total", "from": old, "to": new, "create_if_not_exists": true});
        cx.rpc("seq-kv", cas, RPC_TIMEOUT, move |_, cx, changed: Result<Value, Error>| match changed {
            Ok(_) => cx.reply(from, answer(new.value)),
            Err(error) if error.is(ErrorCode::PreconditionFailed) => change(cx, from, delta, answer),
            Err(error) => cx.fail(from, error),
        });
    });
}

fn main() -> io::Result<()> {
    serve(Counter)
}
