//! The flags that several commands share, and the specs and options that they make.

pub mod challenges;
pub mod description;
pub mod display;
pub mod engine;
pub mod limits;
pub mod runs;
