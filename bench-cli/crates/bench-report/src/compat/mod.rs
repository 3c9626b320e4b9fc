//! The paths of earlier releases. Nothing in this workspace imports them, except tests of the released functions.

mod functions;
pub mod overlay;

/// Recommendations as text.
pub mod advice {
    pub use super::functions::answers;
    pub use crate::sentences::findings::Answer;
    pub use crate::sentences::next_steps::Described;
}

/// The short summary of a sweep.
pub mod brief {
    pub use super::functions::brief_text as text;
    pub use crate::formats::terminal::WIDEST;
}

/// The differences between sweeps as text, JSON and Markdown.
pub mod comparison {
    pub use crate::formats::data::comparison::json;
    pub use crate::formats::markdown::comparison::markdown;
    pub use crate::formats::terminal::comparison::text;
    pub use crate::tables::comparison::{Comparison, Shown};
}

/// Recommended configurations next to fresh runs of them.
pub mod confirm {
    pub use crate::formats::markdown::confirmation::markdown;
    pub use crate::tables::confirmation::{Confirmation, LEGEND, sheet};
}

/// `sweep.json`, `summary.csv` and `fits.csv`.
pub mod data {
    pub use super::functions::{fits_csv as fits, summary_csv as summary};
    pub use crate::formats::data::json;
}

/// The index pages of `bench-cli serve`.
pub mod index {
    pub use crate::formats::html::index::{Listed, folder, page};
}

/// `summary.md`.
pub mod markdown {
    pub use super::functions::{summary, summary_with};
    pub use crate::formats::markdown::table;
}

/// The overview at the top of a comparison of sweeps.
pub mod overview {
    pub use crate::sentences::standings::{Overview, Unfinished};
}

/// `report.html`.
pub mod page {
    pub use super::functions::{page, page_with};
}

/// An engine's metrics next to those of recorded runs.
pub mod parity {
    pub use crate::formats::data::parity::csv;
    pub use crate::formats::terminal::parity::text;
}

/// The tables of a sweep.
pub mod summary {
    pub use super::functions::{effects, fits_sheet as fits, parts, points, summary_text as text};
    pub use crate::sentences::warning as sentence;
    pub use crate::tables::Part;
    pub use crate::tables::cells::{axis_title, range, spread};
    pub use crate::tables::effects::EFFECTS_LEGEND;
    pub use crate::tables::fits::fits_legend;
    pub use crate::tables::medians::ABOVE_MODEL;
}
