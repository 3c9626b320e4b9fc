//! TODO

pub mod html;
pub mod markup;
pub mod sheet;
pub mod terminal;
pub mod wrap;
