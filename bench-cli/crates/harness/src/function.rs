//! The function of an operation: Jepsen's `:f`.

use crate::named;

/// What an operation does. In the order of names, as results list them; the nemesis's functions come last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Function {
    /// Adds an element or a number.
    Add,
    /// Chooses the logs to poll.
    Assign,
    /// Broadcasts a value.
    Broadcast,
    /// Changes a value if it is the expected one.
    Cas,
    /// Crashes its client.
    Crash,
    /// Asks for the same text again.
    Echo,
    /// Asks for an id.
    Generate,
    /// Asks for the next messages.
    Poll,
    /// Asks for what the nodes hold.
    Read,
    /// Adds a message to a log.
    Send,
    /// Performs a transaction.
    Txn,
    /// Sets a value.
    Write,
    /// The nemesis cuts links.
    StartPartition,
    /// The nemesis heals the network.
    StopPartition,
    /// The nemesis kills nodes.
    Kill,
    /// The nemesis starts the nodes that do not run.
    Start,
    /// The nemesis stops nodes.
    Pause,
    /// The nemesis resumes stopped nodes.
    Resume,
}

named!(Function, "function",
    Add => "add", Assign => "assign", Broadcast => "broadcast", Cas => "cas", Crash => "crash",
    Echo => "echo", Generate => "generate", Poll => "poll", Read => "read", Send => "send", Txn => "txn",
    Write => "write",
    StartPartition => "start-partition", StopPartition => "stop-partition", Kill => "kill", Start => "start",
    Pause => "pause", Resume => "resume");
