//! The harness: what happens in a run, as Maelstrom conducts it, without I/O or a clock. It has the network, clients,
//! nemesis, services, workloads and checkers.
//!
//! This crate is internal to bench-cli, and has no stable interface.
//!
//! [`run::Run`] is the whole run as one state machine. Its *driver* passes in the time and the nodes'
//! messages, and polls for deliveries and the next deadline. `bench-test` drives it with child processes, in
//! real or simulated time. `bench-sweep`'s in-process engine drives it with the bundled node's state
//! machines. Afterwards, [`verdict::check`] checks the history.
//!
//! The crate performs no I/O and reads no clock. Its `clippy.toml` enforces that.
//!
//! # Modules
//!
//! A module imports only from the layers listed before its own.
//!
//! 1. [`edn`] (Maelstrom's file format), [`named`](mod@named), [`plural`], [`rng_streams`] (seeded
//!    randomness)
//! 2. [`address`], [`function`] (Jepsen's `:f`), [`json`]
//! 3. [`settings`] (the parameters of a run), [`launch`] (the nodes' start times)
//! 4. [`history`] (invocations and completions), [`network`]
//! 5. [`payload`] (message bodies), [`nemesis`] (faults), [`checker`] (checkers that workloads share)
//! 6. [`generator`] (what happens when), [`services`] (`lin-kv` and others), [`results`] (`results.edn`)
//! 7. [`workload`] (each workload's clients and checker)
//! 8. [`schedule`] (plans: the operations, faults and stalls of a run, written out)
//! 9. [`run`] (the state machine), [`verdict`] (runs all checkers)

pub mod address;
pub mod checker;
pub mod edn;
pub mod function;
pub(crate) mod generator;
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
pub mod schedule;
pub mod services;
pub mod settings;
pub mod verdict;
pub mod workload;
