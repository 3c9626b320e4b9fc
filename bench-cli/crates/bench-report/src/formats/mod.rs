//! What is written, with a module for each format. All of them only arrange [`sentences`](crate::sentences) and
//! [`tables`](crate::tables).

pub mod data;
pub mod html;
pub mod markdown;
pub mod terminal;
