//! The shape of a figure with fitted lines: how much room its chart gets, and what stands inside it.

use std::fs;

use crate::common::{Place, bench, stderr};

/// Makes the sweep `results/grid`, with 25 nodes, so that it has the default limits.
fn swept(flags: &str) -> Place {
    let place = Place::new();
    let grid =
        "--engine simulated --seed 1 --time-limit 5 --runs 2 --batch-timeout 100,300,500,800";
    let output = bench(place.0.path(), &format!("sweep --name grid {grid} {flags}"));
    assert!(output.status.success(), "{}", stderr(&output));
    place
}

fn figure(place: &Place, flags: &str) -> String {
    let output = bench(place.0.path(), &format!("plot grid -o figure.svg {flags}"));
    assert!(output.status.success(), "{flags}: {}", stderr(&output));
    fs::read_to_string(place.path("figure.svg")).unwrap()
}

fn numbers(text: &str) -> Vec<f64> {
    text.split([' ', ','])
        .filter_map(|word| word.parse().ok())
        .collect()
}

fn attribute<'a>(element: &'a str, name: &str) -> &'a str {
    let value = element.split(&format!(" {name}=\"")).nth(1).unwrap();
    value.split('"').next().unwrap()
}

/// Returns the width and the height of the layout.
fn size(svg: &str) -> (f64, f64) {
    let view_box = numbers(attribute(svg, "viewBox"));
    (view_box[2], view_box[3])
}

/// Returns the top and the bottom of the first chart. Its two axes are the first grey line with three corners.
fn vertical_extent(svg: &str) -> (f64, f64) {
    let grey_lines = svg
        .split('<')
        .filter(|element| element.starts_with("path") && element.contains("#595959"));
    let mut corners = grey_lines.map(|line| numbers(attribute(line, "d").trim_start_matches('M')));
    let axes = corners.find(|corners| corners.len() == 6).unwrap();
    (axes[1], axes[3])
}

#[test]
fn slow_one_chart_of_up_to_three_lines_has_most_of_the_height() {
    for (strategies, metrics) in [
        ("tree", ""),
        ("hub", "--y median,p95,max"),
        ("tree,hub,direct", "--y median"),
        ("tree,hub,direct", "--y max --limit 3e"),
    ] {
        let place = swept(&format!("--strategy {strategies}"));
        for shape in [
            "",
            "--width 1200 --height 600",
            "--width 1200 --height 675",
            "--width 1920 --height 1080",
            "--width 800 --height 450",
        ] {
            let svg = figure(&place, &format!("{metrics} {shape}"));
            let (width, height) = size(&svg);
            let (top, bottom) = vertical_extent(&svg);
            let share = (bottom - top) / height;
            assert!(
                width > height && share >= 0.6,
                "{strategies} {metrics} {shape}: {width} × {height}, {share}"
            );
        }
    }
}

#[test]
fn the_equations_stand_inside_the_chart_only_if_there_is_room() {
    let place = swept("--strategy tree,hub");
    for (flags, is_inside) in [("--y median", true), ("--plot trade-off", false)] {
        let svg = figure(&place, flags);
        let equation = svg
            .split("<text")
            .find(|text| text.contains(">median = "))
            .unwrap();
        let y: f64 = attribute(equation, "y").parse().unwrap();
        assert_eq!(y < vertical_extent(&svg).1, is_inside, "{flags}");
        assert!(svg.contains(">R² = 0.") && !svg.contains('†'));
    }
}

#[test]
fn slow_a_series_keeps_its_colour_when_others_are_hidden() {
    let place = swept("--node-count 3,4,5");
    let colours = |flags: &[&str]| {
        let output = place
            .bench(&["plot", "grid", "-o", "figure.svg"])
            .args(flags)
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", stderr(&output));
        let svg = fs::read_to_string(place.path("figure.svg")).unwrap();
        ["#0072B2", "#D55E00", "#009E73"].map(|colour| svg.contains(colour))
    };

    for plot in ["latency-fit", "trade-off", "msgs-per-op"] {
        assert_eq!(colours(&["--plot", plot]), [true; 3]);
        assert_eq!(
            colours(&["--plot", plot, "--series", "4 nodes,5 nodes"]),
            [false, true, true]
        );
        assert_eq!(
            colours(&["--plot", plot, "--series", "5 nodes"]),
            [false, false, true]
        );
    }
}
