//! Pages for a browser: `report.html`, and the index of `bench-cli serve`.

mod figure;
pub mod index;
mod location;
pub mod report;
pub(crate) mod runs;
mod top;
