//! `bench_cli::plot` of earlier releases.

pub use bench_report::plot::{
    Content, DISTRIBUTION, EFFECTS, HEAT_MAP, PLOTS, PlotKind as Picture, PlotKind, Recommended,
    check_output, write,
};

/// The plots of a sweep without the heat map. [`PLOTS`] has all of them.
pub const PICTURES: [PlotKind; 5] = [PLOTS[0], PLOTS[1], PLOTS[2], PLOTS[3], PLOTS[4]];

pub mod axes {
    pub use bench_report::plot::axes::{Axes, Axis, BELOW, LEFT, MESSAGES, STABLE_LATENCY};
}

pub mod canvas {
    pub use bench_report::plot::canvas::{
        Canvas, Font, Note, Position as Point, Position, RADIUS, bold, regular, text_width,
    };
}

pub mod distribution {
    pub use bench_report::plot::distribution::draw;
}

pub mod draw {
    pub use bench_report::plot::canvas::RADIUS;
    use bench_report::plot::canvas::{Canvas, Font, Position};
    use bench_report::plot::style::{Colour, Look};

    pub fn text(canvas: &mut Canvas, at: (i32, i32), text: &str, font: Font, colour: Colour) {
        canvas.write(at, text, font, colour);
    }

    pub fn marker(canvas: &mut Canvas, at: Position, look: Look, radius: f64) {
        canvas.marker(at, look, radius);
    }

    pub fn ring(canvas: &mut Canvas, at: Position) {
        canvas.ring(at);
    }

    pub fn path(canvas: &mut Canvas, corners: &[Position], look: Look, width: f64) {
        canvas.path(corners, look, width);
    }

    pub fn line(canvas: &mut Canvas, corners: &[Position], colour: Colour, width: f64) {
        canvas.line(corners, colour, width);
    }

    pub fn shade(canvas: &mut Canvas, corners: [Position; 2], colour: Colour, opacity: f64) {
        canvas.shade(corners, colour, opacity);
    }

    pub fn fill(canvas: &mut Canvas, corners: &[Position], colour: Colour, opacity: f64) {
        canvas.fill(corners, colour, opacity);
    }

    pub fn cross(canvas: &mut Canvas, at: Position) {
        canvas.cross(at);
    }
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
        BOLD, Colour, DARK, FAMILIES, FAMILY, GRID, INK, LIGHT, LINE, Look, MUTED, Marker, PALE,
        REGULAR, WHITE, between, darker, of, of_series, of_strategy,
    };
}
