//! `bench_cli::plot` of earlier releases.

pub use bench_report::plot::{
    Content, DISTRIBUTION, EFFECTS, PICTURES, PlotKind, Recommended, check_output, write,
};

pub mod axes {
    pub use bench_report::plot::axes::{Axes, Axis, BELOW, LEFT, MESSAGES, STABLE_LATENCY};
}

pub mod canvas {
    pub use bench_report::plot::canvas::{Canvas, Font, Note, Position, RADIUS, bold, regular, text_width};
}

pub mod distribution {
    pub use bench_report::plot::distribution::draw;
}

pub mod effects {
    pub use bench_report::plot::effects::draw;
}

pub mod latency {
    pub use bench_report::plot::latency::draw;
}

pub mod layout {
    pub use bench_report::plot::layout::{
        CHART_TITLE, FOOTER_WIDTH, Layout, MARGIN, chart_title, height, settings, width,
    };
}

pub mod legend {
    pub use bench_report::plot::legend::{Entry, Legend, Symbol, sample};
}

pub mod overlay {
    pub use bench_report::plot::overlay::draw;
}

pub mod page {
    pub use bench_report::plot::page::{Page, width};
}

pub mod store {
    pub use bench_report::plot::store::write;
}

pub mod style {
    pub use bench_report::plot::style::{
        BOLD, Colour, DARK, FAMILIES, FAMILY, GRID, INK, LIGHT, LINE, Look, MUTED, Marker, PALE, REGULAR,
        WHITE, between, darker, of, of_series, of_strategy,
    };
}
