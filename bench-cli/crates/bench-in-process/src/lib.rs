//! A cluster of the bundled node, simulated without processes: the harness joined to the `node` crate's state machines.
//!
//! This crate is internal to bench-cli, and has no stable interface.
//!
//! Network, workload, faults, history and checks come from the harness, which the embedded runner drives as
//! well. Only the clock and the way to reach a node differ. Time jumps from one deadline to the next, so a
//! run of 30 s takes milliseconds. The same seed gives the same history on every platform.
//!
//! ```text
//!  harness ──► processes (stdin, wake-ups) ──► node's state machine ──► pipes (stdout) ──► harness
//! ```
//!
//! # Performance
//!
//! `make bench` measures the cost of a run. Time is spread evenly over the event loop, the nodes, the
//! [timer queues](node::TimerQueue), random delays and the checker. A message passes through up to four
//! queues, and changing the order in which they are served changes the history.
//!
//! This is a crate of its own so that it can be optimised more than `bench-sweep`.

mod json_len;
mod payload;
mod pipes;
mod processes;
mod simulation;

pub use self::simulation::Simulation;
