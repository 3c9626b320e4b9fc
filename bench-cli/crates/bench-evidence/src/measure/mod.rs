//! The figures of a run: its messages, its latencies, how late the machine was, and what a short run says about a full one.

pub mod budget;
pub mod early_count;
pub mod estimate;
pub mod lateness;
mod measurements;
pub mod message_storm;

pub use self::lateness::Lateness;
pub use self::measurements::Measurements;
