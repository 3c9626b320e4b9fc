//! `bench-cli plot`: the figure of several sweeps, outliers, and the flags for a blog post.

use std::fs;

use bench_data::examples::{of_strategy, with_nodes};
use bench_data::record::RunRecord;
use node::StrategyKind;

use crate::common::{self, Place, stderr, stdout};

fn store(place: &Place, folder: &str, records: &[RunRecord]) {
    fs::create_dir_all(place.path(folder)).unwrap();
    common::write_csv(&place.path(folder).join("sweep.csv"), records);
}

fn store_grid(place: &Place, folder: &str, strategy: StrategyKind) {
    store(
        place,
        folder,
        &[50, 200, 800].map(|timeout| of_strategy(strategy, timeout)),
    );
}

fn plot_to(place: &Place, file: &str, args: &[&str]) -> Vec<u8> {
    let output = place
        .bench(&["plot", "-o", file])
        .args(args)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    fs::read(place.path(file)).unwrap()
}

fn svg(place: &Place, args: &[&str]) -> String {
    String::from_utf8(plot_to(place, "figure.svg", args)).unwrap()
}

#[test]
fn two_sweeps_get_the_trade_off_with_short_names() {
    let place = Place::new();
    let [hub, tree, later_hub] = [
        "sweep-20270102-072539",
        "sweep-20270102-073000",
        "sweep-20270102-080000",
    ];
    store_grid(&place, hub, StrategyKind::Hub);
    store_grid(&place, tree, StrategyKind::Tree);
    store_grid(&place, later_hub, StrategyKind::Hub);

    let designs = svg(&place, &[hub, tree]);
    assert_eq!(designs, svg(&place, &[hub, tree, "--plot", "trade-off"]));
    assert!(designs.contains(">hub<") && designs.contains(">tree<") && !designs.contains("sweep-"));

    let repeated = svg(&place, &[hub, later_hub]);
    assert!(repeated.contains(">hub (07:25:39)<") && repeated.contains(">hub (08:00:00)<"));
}

#[test]
fn a_figure_for_a_post_has_its_title_its_width_and_no_limits() {
    let place = Place::new();
    store_grid(&place, "out", StrategyKind::Hub);

    let titled = svg(&place, &["out", "--title", "<b>Fast</b> &\ncheap"]);
    assert!(titled.contains(">&lt;b&gt;Fast&lt;/b&gt; &amp; cheap</text>"));
    let long = svg(&place, &["out", "--title", &"gossip ".repeat(40)]);
    assert_eq!(long.matches("gossip").count(), 40);

    for name in ["trade-off", "latency-fit", "msgs-per-op", "frontier"] {
        let args = ["out", "--plot", name, "--limit", "3d", "--no-limits"];
        let named = ["out", "--plot", name, "--limit", "3d"];
        assert!(svg(&place, &named).contains(">3d"), "{name}");
        assert!(!svg(&place, &args).contains(">3d"), "{name}");
    }

    for pixels in [401_u32, 1200] {
        let png = plot_to(
            &place,
            "figure.png",
            &["out", "--width", &format!("{pixels}px")],
        );
        assert_eq!(png[16..20], pixels.to_be_bytes());
    }
}

#[test]
fn wrong_titles_and_widths_are_refused_with_a_fix() {
    let place = Place::new();
    store_grid(&place, "out", StrategyKind::Hub);

    for (args, reason) in [
        (&["--title", " "][..], "use --no-title"),
        (&["--title", "A", "--no-title"], "cannot be used with"),
        (&["--width", "wide"], "px for a screen"),
        (&["--width", "12px"], "from 320px to 8000px"),
        (&["--width", "900px", "--font-size", "9"], "--width 84mm"),
    ] {
        let refused = place.bench(&["plot", "out"]).args(args).output().unwrap();
        assert_eq!(refused.status.code(), Some(2), "{args:?}");
        assert!(stderr(&refused).contains(reason), "{}", stderr(&refused));
    }
}

#[test]
fn the_axis_may_be_spelled_like_its_flag_and_latency_is_the_networks() {
    let place = Place::new();
    store(
        &place,
        "out",
        &[5, 9, 25].map(|nodes| with_nodes(nodes, 100, 1)),
    );
    assert!(svg(&place, &["out", "--x", "node-count"]).contains(">Latency against node count<"));

    store(&place, "one", &[with_nodes(5, 100, 1)]);
    assert!(svg(&place, &["one", "--x", "latency"]).contains(">Latency against network latency<"));
}

#[test]
fn the_screen_names_an_outlier_among_single_runs() {
    let place = Place::new();
    let table = "timeout,max\n50,650\n100,18460\n200,1100\n300,1400\n500,2000\n";
    fs::write(place.path("a.csv"), table).unwrap();
    fs::write(place.path("b.csv"), table.replace("18460", "800")).unwrap();

    for tables in [&["a.csv"][..], &["a.csv", "b.csv"]] {
        let output = place
            .bench(&["plot", "-o", "a.svg"])
            .args(tables)
            .output()
            .unwrap();
        let screen = stdout(&output) + &stderr(&output);
        let screen = screen.split_whitespace().collect::<Vec<_>>().join(" ");
        for text in [
            "run 1 at 100 ms is an outlier, with a max latency of 18460 ms",
            "the robust slope of the other runs is 3.00",
        ] {
            assert_eq!(screen.matches(text).count(), 1, "{screen}");
        }
    }
}

/// Stores two designs with six runs each in the folder `both`.
fn store_both(place: &Place) {
    let mut records = Vec::new();
    for strategy in [StrategyKind::Tree, StrategyKind::Hub] {
        records.extend([50, 100, 200, 400, 600, 800].map(|ms| of_strategy(strategy, ms)));
    }
    store(place, "both", &records);
}

fn plot(place: &Place, args: &str) -> std::process::Output {
    common::bench(place.0.path(), &format!("plot {args}"))
}

#[test]
fn the_figure_the_table_and_the_fits_show_the_same_choice() {
    let place = Place::new();
    store_both(&place);
    let choice = "both --y p95 --series hub --rename hub=Star -o img/post.svg";

    let fits = stdout(&plot(&place, choice));
    let table = stdout(&plot(
        &place,
        &format!("{choice} --format markdown --no-limits"),
    ));
    let figure = fs::read_to_string(place.path("img/post.svg")).unwrap();

    let equation = fits
        .lines()
        .find(|line| line.starts_with("p95 = "))
        .unwrap();
    let equation = equation.split("  ").next().unwrap();
    assert!(
        table.starts_with("| timeout (ms) | p95 (ms) |\n"),
        "{table}"
    );
    assert!(
        table.contains(&format!("- Star: {}", equation.trim_end_matches(')'))),
        "{table}"
    );
    assert!(figure.contains(&format!(">{equation}<")) && figure.contains(">Star<"));
    for text in [&fits, &table] {
        assert!(!text.contains("tree") && !text.contains("median"), "{text}");
    }
    assert!(!figure.contains(">median") && !figure.contains("tree"));
    assert_eq!(fs::read_dir(place.path("both")).unwrap().count(), 1);
}

#[test]
fn several_sweeps_print_their_fits_or_their_whole_grids() {
    let place = Place::new();
    store_grid(&place, "hub", StrategyKind::Hub);
    store_grid(&place, "tree", StrategyKind::Tree);

    let fits = stdout(&plot(&place, "hub tree -o two.svg"));
    assert!(
        fits.contains("median slope") && fits.ends_with("drew two.svg\n"),
        "{fits}"
    );
    assert!(fits.lines().count() < 12, "{fits}");

    let table = stdout(&plot(
        &place,
        "hub tree -o two.svg --format markdown --no-limits",
    ));
    assert!(
        table.starts_with("| timeout (ms) | hub: msgs/op | tree: msgs/op | hub: median (ms) | "),
        "{table}"
    );
    assert_eq!(table.matches("\n| ").count(), 3, "{table}");
    assert!(
        table.contains("- tree: median = ") && !table.contains("3e"),
        "{table}"
    );
}

#[test]
fn the_fit_has_limits_only_on_request() {
    let place = Place::new();
    store_both(&place);

    assert!(!svg(&place, &["both"]).contains("&lt;"));
    assert!(svg(&place, &["both", "--limit", "3d"]).contains("3d: median &lt; 400 ms"));
}

#[test]
fn slow_a_height_is_exact_or_refused_with_the_smallest_that_fits() {
    let place = Place::new();
    store_both(&place);

    for (width, small) in [("1200px", "90px"), ("600px", "90px"), ("84mm", "20mm")] {
        let refused = plot(
            &place,
            &format!("both --width {width} --height {small} -o a.svg"),
        );
        assert_eq!(refused.status.code(), Some(2));
        let said = stderr(&refused);
        let smallest = said
            .split("fits is ")
            .nth(1)
            .unwrap()
            .split(". ")
            .next()
            .unwrap();

        let figure = svg(&place, &["both", "--width", width, "--height", smallest]);
        assert!(
            figure.contains(&format!("height=\"{smallest}\" viewBox")),
            "{said}"
        );
    }

    let png = plot_to(&place, "a.png", &["both", "--height", "600px"]);
    assert_eq!(png[20..24], 600_u32.to_be_bytes());
}

#[test]
fn a_limit_above_the_chart_is_named_only_if_there_is_room() {
    let place = Place::new();
    let sweep = [
        "sweep",
        "--engine",
        "simulated",
        "--seed",
        "1",
        "--no-plots",
        "--out",
        "bare",
    ];
    assert!(place.bench(&sweep).output().unwrap().status.success());

    for (height, is_named) in [("120mm", true), ("85mm", false)] {
        let flags = format!("bare --plot trade-off --y median --width 84mm --height {height}");
        let figure = svg(&place, &Vec::from_iter(flags.split(' ')));
        assert_eq!(figure.contains("above the chart"), is_named, "{height}");
    }
}

#[test]
fn a_latency_of_zero_is_reported_on_a_logarithmic_axis() {
    let place = Place::new();
    let mut records = [50, 200, 800].map(|ms| of_strategy(StrategyKind::Hub, ms));
    records[0].stable_mut().p0 = Some(std::time::Duration::ZERO);
    records[0].stable_mut().p50 = Some(std::time::Duration::ZERO);
    store(&place, "zero", &records);

    let said = stderr(&plot(&place, "zero --log-y -o zero.svg"));
    assert!(
        said.contains("a latency of 0 ms") && said.contains("(1 run)"),
        "{said}"
    );
    let figure = fs::read_to_string(place.path("zero.svg")).unwrap();
    assert!(figure.contains("drawn at the lower edge") && figure.contains("log scale"));
}

#[test]
fn two_designs_leave_room_for_text_on_a_page() {
    let place = Place::new();
    store_both(&place);

    let figure = svg(&place, &["both", "--plot", "trade-off", "--width", "84mm"]);
    let height = figure.split('"').nth(3).unwrap().trim_end_matches("mm");
    assert!(height.parse::<f64>().unwrap() < 180.0, "{height}");
}
