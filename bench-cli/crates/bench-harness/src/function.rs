//! The function of an operation: Jepsen's `:f`.

use crate::named;

/// What an operation does, such as `read` or `kill`. Jepsen calls this the operation's function (`:f`).
/// Client functions are in alphabetical order, as in `results.edn`, and the nemesis's functions come last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Function {
    /// Adds an element to a set, or a number to a counter.
    Add,
    /// Assigns a Kafka client the keys to poll.
    Assign,
    /// Broadcasts a value.
    Broadcast,
    /// Compare-and-set: replaces a register's value if it equals the expected value.
    Cas,
    /// Crashes a Kafka client, which discards its assigned keys.
    Crash,
    /// Asks a node to return the text of the request.
    Echo,
    /// Asks a node for a unique ID.
    Generate,
    /// Fetches the next messages of the assigned Kafka logs.
    Poll,
    /// Reads a set, a counter or a register.
    Read,
    /// Appends a message to a Kafka log.
    Send,
    /// Performs a transaction.
    Txn,
    /// Writes a register.
    Write,
    /// The nemesis partitions the network.
    StartPartition,
    /// The nemesis heals the network.
    StopPartition,
    /// The nemesis kills nodes.
    Kill,
    /// The nemesis restarts killed nodes.
    Start,
    /// The nemesis pauses nodes.
    Pause,
    /// The nemesis resumes paused nodes.
    Resume,
}

named!(Function, "function",
    Add => "add", Assign => "assign", Broadcast => "broadcast", Cas => "cas", Crash => "crash",
    Echo => "echo", Generate => "generate", Poll => "poll", Read => "read", Send => "send", Txn => "txn",
    Write => "write",
    StartPartition => "start-partition", StopPartition => "stop-partition", Kill => "kill", Start => "start",
    Pause => "pause", Resume => "resume");
