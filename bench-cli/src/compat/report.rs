//! `bench_cli::report` of earlier releases.

pub use bench_report::{
    Picture, RunsDone as Progress, RunsDone, Sweep, SweepReport as Report, SweepReport,
};

pub mod advice {
    pub use bench_report::advice::{Answer, Described, answers};
    pub use bench_sweep::analysis::advice::describe::{describe, expected};
}

pub mod brief {
    pub use bench_report::brief::{WIDEST, text};
}

pub mod comparison {
    pub use bench_report::comparison::{Comparison, Shown, json, markdown, text};
}

pub mod confirm {
    pub use bench_report::confirm::{Confirmation, LEGEND, markdown, sheet};
}

pub mod data {
    pub use bench_report::data::{json, summary};
}

pub mod explanation {
    pub use bench_runner::explain::{EXPLANATION_FILE, text, width};
}

pub mod index {
    pub use bench_report::index::{Listed, folder, page};
}

pub mod json {
    pub use bench_report::data::json as rows;
}

pub mod markdown {
    pub use bench_report::markdown::{summary, table};
}

pub mod page {
    pub use bench_report::page::page;
}

pub mod parity {
    pub use bench_report::parity::{csv, text};
}

pub mod run_page {
    pub use bench_runner::page::{FILE, RunPage, Traffic as Sent};
}

pub mod settings {
    pub use bench_report::data::summary as csv;
}

pub mod sheet {
    pub use bench_runner::output::sheet::Sheet;
}

pub mod summary {
    pub use bench_report::summary::{
        ABOVE_MODEL, EFFECTS_LEGEND, Part, axis_title, effects, fits, fits_legend, parts, points,
        range, sentence, spread, text,
    };
}
