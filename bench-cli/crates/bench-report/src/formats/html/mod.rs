//! Pages for a browser: `report.html`, and the index of `bench-cli serve`.

mod advice;
mod failed;
mod figure;
mod header;
pub mod index;
mod location;
mod measurements;
mod plots;
pub mod report;
pub(crate) mod runs;
pub mod served;
mod settings;
mod top;
