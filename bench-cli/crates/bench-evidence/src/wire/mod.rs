//! Maelstrom's wire protocol: JSON lines ([`message`]), the names in them ([`names`]), and the ways in which
//! a node can violate it ([`protocol_error`], `breach`).

pub mod breach;
pub mod message;
pub mod names;
pub mod protocol_error;
