//! One slope for each design, with its hops, and a figure for any metric.

use std::collections::BTreeMap;
use std::fs;

use bench_data::record::Metric;

use crate::common::{Place, bench, records, stderr, stdout};

const SWEEP: &str = "sweep --engine simulated --seed 1 --out out";

fn run(place: &Place, command: &str) -> String {
    let output = bench(place.0.path(), command);
    let said = stdout(&output) + &stderr(&output);
    assert!(output.status.success(), "{command}: {said}");
    said
}

fn swept(flags: &str) -> (Place, String) {
    let place = Place::new();
    let said = run(&place, &format!("{SWEEP} {flags}"));
    (place, said)
}

fn figure(place: &Place, flags: &str) -> String {
    run(place, &format!("plot out -o figure.svg {flags}"));
    fs::read_to_string(place.path("figure.svg")).unwrap()
}

#[test]
fn slow_the_slope_of_gossip_follows_the_hops_of_its_topology() {
    let (place, said) = swept(
        "--no-plots --strategy gossip --topology total,tree4,tree2 --batch-timeout 400,600,800 --runs 2",
    );
    assert!(!said.contains("ignore"), "{said}");

    let mut fits = csv::Reader::from_path(place.path("out/fits.csv")).unwrap();
    let rows = fits
        .deserialize::<BTreeMap<String, String>>()
        .map(Result::unwrap);
    let mut hops = Vec::new();
    for row in rows.filter(|row| row["quantile"] == "steady_p50") {
        let [count, slope] = ["hops", "slope"].map(|name| row[name].parse::<f64>().unwrap());
        // The first wait is half a timeout, and each further one a whole.
        assert!((slope - (count - 0.5)).abs() < 0.5, "{row:?}");
        hops.push(count);
    }
    assert_eq!(hops, [1.0, 7.0, 5.0]);
    assert!(figure(&place, "--y steady").contains(">gossip, tree4 (5 hops)<"));
}

#[test]
fn gossip_loses_nothing_with_partitions_or_kills() {
    let grid = "--strategy gossip --topology grid,line,tree3,total --node-count 9 --rate 30 --batch-timeout 100 --runs 3";
    for faults in ["partition", "kill"] {
        let (place, _) = swept(&format!(
            "--no-plots {grid} --nemesis {faults} --nemesis-interval 3"
        ));
        let runs = records(&place.path("out"));
        assert!(
            runs.len() == 12 && runs.iter().all(|run| run.is_ok()),
            "{faults}"
        );
    }
}

#[test]
fn a_topology_that_the_strategy_ignores_is_pointed_out() {
    let (_, said) = swept(
        "--no-plots --strategy hub,gossip --topology line --node-count 3 --batch-timeout 100 --runs 1",
    );
    assert!(
        said.contains("hub ignores the topology; --strategy gossip"),
        "{said}"
    );
}

#[test]
fn slow_every_metric_can_be_drawn_alone_or_beside_a_latency() {
    let (place, _) = swept("--no-plots --node-count 5 --batch-timeout 400,600,800 --runs 2");
    for metric in Metric::EVERY {
        let name = if metric.is_latency() {
            metric.label()
        } else {
            metric.axis_title()
        };
        for flags in ["--y ", "--y max,"] {
            let svg = figure(&place, &format!("{flags}{}", metric.word()));
            assert!(svg.contains(&format!(">{name}")), "{flags}{metric:?}");
            assert_eq!(svg.contains(">msgs/op ("), metric == Metric::MsgsPerOp);
        }
    }
    assert!(run(&place, "plot out --y bytes -o figure.svg").contains(") / timeout + ("));
    assert!(run(&place, "plot out --y steady -o figure.svg").contains("makes 2 hops"));
}

#[test]
fn slow_many_series_have_one_slope_each_against_any_parameter() {
    let (place, said) = swept(
        "--no-plots --strategy tree,hub --node-count 4,5,9 --latency 10,100 --batch-timeout 400,600,800 --runs 2",
    );
    assert!(
        said.contains("steady-state median slope") && !said.contains("max slope"),
        "{said}"
    );

    let against_latency = figure(&place, "--plot slopes --x latency");
    assert!(
        against_latency.contains(">network latency (ms)<")
            && against_latency.contains("ms of timeout")
    );

    let rows = |series: &str| {
        let command = [
            "plot",
            "out",
            "-o",
            "figure.svg",
            "--y",
            "steady",
            "--series",
            series,
        ];
        stdout(&place.bench(&command).output().unwrap())
            .lines()
            .filter(|line| line.contains('±'))
            .count()
    };
    assert_eq!(
        ["tree, 9 nodes", "tree,9 nodes", "tree,hub,9 nodes"].map(rows),
        [2, 2, 4]
    );
}

#[test]
fn a_caveat_in_a_figure_names_its_series() {
    let place = Place::new();
    let mut table = "design,timeout,median\n".to_owned();
    for (ms, noise) in [100, 200, 400, 800, 1600]
        .into_iter()
        .flat_map(|ms| [0, 1, 2].map(|noise| (ms, noise)))
    {
        table += &format!(
            "straight,{ms},{}\ncurved,{ms},{}\n",
            2 * ms + 100 + noise,
            ms * ms / 500 + 300 + noise
        );
    }
    fs::write(place.path("table.csv"), table).unwrap();
    run(&place, "plot table.csv --y median -o figure.svg");
    assert!(
        fs::read_to_string(place.path("figure.svg"))
            .unwrap()
            .contains("bends for the series with design curved")
    );
}

#[test]
fn the_advice_is_for_the_series_that_comes_closest() {
    let flags = "--no-plots --strategy tree,hub --batch-timeout 600,800 --runs 2 --challenge 3d";
    let said = stdout(&bench(Place::new().0.path(), &format!("{SWEEP} {flags}")));
    let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(
        said.contains("hub travel over 2 hops") && said.contains("--strategy hub --batch-timeout"),
        "{said}"
    );
}

#[test]
fn slow_a_sweep_draws_no_figure_that_is_over_three_times_as_tall_as_wide() {
    let place = Place::with_plots();
    let flags = format!(
        "{SWEEP} --strategy tree,hub --node-count 2..=21:1 --rate 5 --time-limit 4 --batch-timeout 100,200,300 --runs 1"
    );
    let output = place
        .bench(&Vec::from_iter(flags.split(' ')))
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    let mut figures = 0;
    for file in fs::read_dir(place.path("out"))
        .unwrap()
        .map(|entry| entry.unwrap().path())
    {
        if file.extension().is_some_and(|extension| extension == "svg") {
            let svg = fs::read_to_string(&file).unwrap();
            let view_box = svg
                .split("viewBox=\"")
                .nth(1)
                .unwrap()
                .split('"')
                .next()
                .unwrap();
            let size: Vec<f64> = view_box
                .split(' ')
                .map(|number| number.parse().unwrap())
                .collect();
            assert!(size[3] <= 3.0 * size[2], "{file:?}");
            figures += 1;
        }
    }
    assert!(figures > 0);
}

#[test]
#[cfg(simulated)]
fn slow_an_imported_run_has_the_steady_state_of_its_sweep() {
    let node = crate::common::built_node();
    let (place, _) = swept(&format!(
        "--no-plots --bin {} --batch-timeout 2800 --runs 1 --node-count 5 --rate 30 --time-limit 15",
        node.display()
    ));
    let [swept] = &records(&place.path("out"))[..] else {
        panic!("one run was asked for")
    };
    let store = swept.measured.log.replace("log.txt", "store/latest");
    run(
        &place,
        &format!("import out/{store} --batch-timeout 2800 --out imported"),
    );
    assert!(swept.steady_median().is_some());
    assert_eq!(
        records(&place.path("imported"))[0].steady_median(),
        swept.steady_median()
    );
}

/// Lists the texts of a figure in the order in which they are drawn.
fn texts(svg: &str) -> Vec<&str> {
    let ends = svg.split("</text>");
    ends.filter_map(|text| Some(text.rsplit_once('>')?.1.trim()))
        .collect()
}

#[test]
fn the_wait_is_divided_between_the_first_node_and_the_forwarders() {
    let (place, said) =
        swept("--no-plots --strategy hub,tree --batch-timeout 800 --runs 1 --limit 3e");
    let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(
        said.contains("0.5 in its first and 0.0 in those that forward it"),
        "{said}"
    );

    let mut routes = csv::Reader::from_path(place.path("out/routes.csv")).unwrap();
    for row in routes
        .deserialize::<BTreeMap<String, String>>()
        .map(Result::unwrap)
    {
        let [whole, first, forward] = ["waited_ms", "first_wait_ms", "forward_wait_ms"]
            .map(|name| row[name].parse::<u64>().unwrap());
        assert_eq!(first + forward, whole);
        assert!((300..500).contains(&first), "{row:?}");
        assert_eq!(forward < 30, row["strategy"] == "hub", "{row:?}");
    }
    assert!(
        figure(&place, "--plot latency-breakdown").contains("waiting in nodes that forward it")
    );
}

#[test]
fn slow_three_series_have_one_equation_each_from_the_top_and_their_slopes_against_the_hops() {
    let (place, _) =
        swept("--no-plots --strategy hub,direct,tree --batch-timeout 400,600,800 --runs 2");

    for plot in ["latency-fit", "trade-off"] {
        let svg = figure(&place, &format!("--plot {plot}"));
        let texts = texts(&svg);
        assert_eq!(
            texts
                .iter()
                .filter(|text| text.contains("· timeout"))
                .count(),
            3,
            "{texts:?}"
        );
        let first = texts
            .iter()
            .find(|text| text.ends_with(" hops)") || text.ends_with(" hop)"));
        assert_eq!(first, Some(&"tree (5 hops)"));
    }

    assert!(figure(&place, "--plot slopes --x hops").contains("hops of a typical value"));
    let refused = bench(place.0.path(), "plot out --x hops");
    assert!(
        stderr(&refused).contains("add --plot slopes"),
        "{}",
        stderr(&refused)
    );
}

#[test]
fn a_cost_that_is_named_gets_its_equation() {
    let (place, _) = swept("--no-plots --node-count 5 --batch-timeout 400,600,800 --runs 2");
    for metrics in ["msgs", "median,msgs"] {
        let svg = figure(&place, &format!("--y {metrics}"));
        assert!(
            texts(&svg)
                .iter()
                .any(|text| text.starts_with("msgs/op = ") && text.contains("/ timeout")),
            "{svg}"
        );
    }
    assert!(!figure(&place, "--plot trade-off").contains("msgs/op = "));
}

#[test]
fn a_slope_that_partitions_hide_is_not_drawn() {
    let (place, _) =
        swept("--no-plots --node-count 5 --batch-timeout 400,500,600 --runs 3 --nemesis partition");
    let svg = figure(&place, "--y max");
    assert!(
        svg.contains("the faults hide the slope") && !svg.contains("· timeout"),
        "{svg}"
    );
}
