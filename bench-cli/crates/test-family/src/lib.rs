//! A broadcast node whose [`Design`] is chosen by a test, so that the test knows which results to expect.
//!
//! Its copies exchange JSON messages through the harness, without processes. `tests/it/family` sweeps them. This is a crate
//! of its own so that it can be optimised, unlike the tests.

mod cluster;
mod design;
mod member;

pub use self::cluster::{Files, Recording, Timers, run};
pub use self::design::{BatchContent, Bug, Design, Peers, Repair, Replies, Sends};
