//! A run as Maelstrom conducts it, without I/O and without a clock.
//!
//! [`run::Run`] is the whole run as one state machine. Its driver passes in the nodes' messages and the time,
//! and takes out the messages that are due at nodes and the next deadline. The runner drives it with child
//! processes, in real or simulated time. The simulated engine drives it with the bundled node's state
//! machines. Both get the same network, workload, faults, history and checks from here.
//!
//! ```text
//!  generator ──► run (clients, phases) ──► network ──► the driver's nodes
//!  partition ─┘        │      ▲            │               │
//!                      │      │        services            │
//!                      ▼      └────────────────────────────┘
//!                  history ──► checker ──► results
//! ```

pub mod address;
pub mod checker;
mod compat;
pub mod edn;
pub mod function;
pub mod generator;
pub mod history;
pub mod json;
pub mod launch;
pub mod named;
pub mod nemesis;
pub mod network;
pub mod payload;
pub mod plural;
pub mod results;
pub mod rng_streams;
pub mod run;
pub mod services;
pub mod settings;
pub mod verdict;
pub mod workload;

#[cfg(test)]
#[path = "../../../../node/tests/it/props.rs"]
mod props;
