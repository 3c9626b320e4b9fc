//! TODO

pub mod message;
pub mod names;
pub mod protocol_error;
