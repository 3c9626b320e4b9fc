//! Every link of every served page leads somewhere.

use std::collections::BTreeSet;
use std::fs;

use super::{Server, status};
use crate::common::{Place, built_node};
use crate::source_helpers::says;

const SMALL: &str = "--node-count 2 --rate 20 --time-limit 2 --seed 1";

/// Returns where a link on the page at `path` leads, unless that is the same page or no page of the server.
fn joined(path: &str, address: &str) -> Option<String> {
    let address = address.split('#').next()?;
    if address.is_empty() || address.contains(':') {
        return None;
    }
    let (folder, _) = path.rsplit_once('/')?;
    Some(if address.starts_with('/') {
        address.to_owned()
    } else {
        format!("{folder}/{}", address.trim_prefix("./"))
    })
}

/// Follows all links from the index, and returns the paths of the pages.
fn crawl(server: &Server) -> BTreeSet<String> {
    let (mut seen, mut pages) = (BTreeSet::new(), BTreeSet::new());
    let mut waiting = vec![(String::new(), "/".to_owned())];
    while let Some((source, url)) = waiting.pop() {
        if !seen.insert(url.clone()) {
            continue;
        }
        let answer = server.get(&url);
        assert_eq!(status(&answer), 200, "{source} links to {url}");
        if answer.contains("content-type: text/html") {
            pages.insert(url.clone());
            for link in answer.split(" href=\"").skip(1) {
                let address = link.split('"').next().unwrap();
                waiting.extend(joined(&url, address).map(|target| (url.clone(), target)));
            }
        }
    }
    pages
}

#[test]
fn slow_the_pages_of_each_command_have_no_dead_link() {
    let place = Place::with_plots();
    let mut under_maelstrom = place.sweep(&[
        "--batch-timeout",
        "50,100,200",
        "--runs",
        "1",
        "--out",
        "results/real",
    ]);
    under_maelstrom.env("FAKE_50", "crash").output().unwrap();
    fs::create_dir(place.path("logs")).unwrap();
    for timeout in [100, 200] {
        let results = format!("results/real/runs/cat-{timeout}ms-r1/store/latest/results.edn");
        fs::copy(
            place.path(&results),
            place.path(&format!("logs/{timeout}.log")),
        )
        .unwrap();
    }

    let node = built_node();
    let node = node.display();
    for (command, code) in [
        (
            "import logs/100.log logs/200.log --batch-timeout 100,200 --name imported".to_owned(),
            0,
        ),
        (
            format!(
                "sweep --engine simulated {SMALL} --batch-timeout 50,100 --runs 3 --name bundled"
            ),
            0,
        ),
        (
            format!("tune --engine simulated {SMALL} --strategy hub --name tuned"),
            0,
        ),
        (
            "confirm results/bundled --runs 4 --engine simulated --max-latency 1s".to_owned(),
            0,
        ),
        (format!("test -w broadcast --bin {node} {SMALL}"), 0),
        (
            format!("soak -w g-set --node-count 2 --runs 1 --shrink-runs 2 --bin {node}"),
            1,
        ),
        (
            "test -w echo --node-count 1 --bin /usr/bin/false".to_owned(),
            255,
        ),
    ] {
        says(&place, &command, code, "");
    }

    let pages = crawl(&Server::spawn(&mut place.bench(&["serve"])));
    for name in ["real", "imported", "bundled", "tuned"] {
        assert!(pages.contains(&format!("/{name}/report.html")), "{pages:?}");
    }
    for workload in ["/broadcast/", "/g-set/"] {
        assert!(
            pages
                .iter()
                .any(|page| page.contains(workload) && page.ends_with("/run.html")),
            "{pages:?}"
        );
    }
}
