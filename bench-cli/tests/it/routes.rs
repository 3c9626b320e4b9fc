//! The routes of broadcast values, in `test` and `sweep`, for nodes whose routes are known.
#![cfg(simulated)]

use std::fs;

use bench_evidence::routes::{self, Cost};

use crate::common::built::go_program;
use crate::common::tool::{Tool, has};
use crate::common::{Place, bench, built_node, copy_program, fixture_node, stdout};

const CHAIN: &str = "--node-count 6 --latency 150 --rate 10 --time-limit 6 --seed 1 --bin ./chain";

fn chain() -> Option<Place> {
    has(Tool::Go).then(|| {
        let place = Place::new();
        copy_program(
            &go_program(&fixture_node("workloads/chain.go")),
            &place.path("chain"),
        );
        place
    })
}

fn said(place: &Place, command: &str) -> String {
    stdout(&bench(place.0.path(), command))
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
}

#[test]
fn slow_values_are_followed_at_any_depth_and_among_counters() {
    let Some(place) = chain() else { return };
    for encoding in ["plain", "nested"] {
        let text = said(&place, &format!("test -w broadcast {CHAIN} -- {encoding}"));
        let routes = routes::read(&place.path("store/latest")).unwrap().unwrap();
        let Cost {
            hops,
            waited_ms,
            network_ms,
        } = routes.slowest.cost;
        assert!(
            hops == 5 && (250..265).contains(&waited_ms) && (745..=755).contains(&network_ms),
            "{routes:?}"
        );
        assert!(
            ["n0n1n2n3n4n5", "n5n4n3n2n1n0"].contains(&&*routes.slowest.nodes.concat()),
            "{routes:?}"
        );
        assert_eq!(
            (routes.messages.known, routes.messages.empty),
            (0, routes.messages.new)
        );
        assert!(
            text.contains(" msgs/op, median ")
                && text.contains("Half of the messages carry no value (pass_ok)."),
            "{text}"
        );
        let value = routes.slowest.value;
        assert!(
            text.contains(&format!("The slowest value, {value}, went n")),
            "{text}"
        );
        let page = fs::read_to_string(place.path("store/latest/run.html")).unwrap();
        assert!(page.contains(&format!(r#""follow":["{value}"]"#)));
    }
}

#[test]
fn slow_encoded_values_are_never_guessed() {
    let Some(place) = chain() else { return };
    for encoding in ["bits", "range"] {
        let sweep = format!(
            "sweep --engine simulated {CHAIN} --batch-timeout none --runs 1 --out o --force -v -- {encoding}"
        );
        for text in [said(&place, &sweep), said(&place, "plot o -o o.svg -v")] {
            assert!(
                text.contains("Values cannot be followed, since") && !text.contains(" hop"),
                "{text}"
            );
        }
    }
}

#[test]
fn slow_the_bundled_node_has_the_same_routes_in_process_and_as_a_program() {
    let place = Place::new();
    let sweep = "sweep --engine simulated --node-count 9 --rate 50 --time-limit 4 --batch-timeout 200 --runs 1 --seed 1 --force";
    let program = format!(
        "--bin {} -- --strategy tree --batch-timeout {{batch_timeout}}",
        built_node().display()
    );
    for node in ["--strategy tree", &program] {
        let text = said(&place, &format!("{sweep} --limit 3e --out out {node}"));
        assert!(
            text.contains("a typical value makes 3 hops (") && !text.contains("last node"),
            "{text}"
        );
        let summary = fs::read_to_string(place.path("out/summary.md")).unwrap();
        assert!(
            summary.contains(r"Half of the messages carry no value (broadcast\_internal\_ok)."),
            "{summary}"
        );
        let record = &place.records()[0];
        let mut table = csv::Reader::from_path(place.path("out/routes.csv")).unwrap();
        let row: std::collections::HashMap<String, String> =
            table.deserialize().next().unwrap().unwrap();
        let total: u128 = ["waited_ms", "network_ms"]
            .map(|column| row[column].parse::<u128>().unwrap())
            .iter()
            .sum();
        // Stable latency ends when the last read without the value began: up to a hop and a round of reads earlier.
        let stable = record.latencies().unwrap().p50.unwrap().as_millis();
        assert!(
            (total.saturating_sub(400)..total).contains(&stable),
            "{stable} ms of {total}"
        );
    }
}

#[test]
fn a_digest_of_values_is_no_delivery() {
    if !has(Tool::Python) {
        return;
    }
    let place = Place::new();
    let node = fixture_node("workloads/pull.py");
    let flags = "--node-count 3 --latency 100 --rate 50 --concurrency 3n --time-limit 3 --recovery 2 --seed 1";
    let text = said(
        &place,
        &format!("test -w broadcast {flags} --bin {}", node.display()),
    );
    let routes = routes::read(&place.path("store/latest"))
        .expect(&text)
        .unwrap();
    assert_eq!(
        (routes.last_wait_ms, routes.messages.empty_type.as_str()),
        (0, "digest"),
        "{routes:?}"
    );
}
