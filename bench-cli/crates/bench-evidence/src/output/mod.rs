//! Output helpers shared by all commands: printing ([`terminal`]), line wrapping ([`wrap`]), tables
//! ([`sheet`]), and pages ([`html`], [`markup`]).

pub mod html;
pub mod markup;
pub mod private;
pub mod sheet;
pub mod terminal;
pub mod wrap;
