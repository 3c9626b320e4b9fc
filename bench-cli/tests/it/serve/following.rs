//! A served report follows whatever command runs in its folder.

use std::fs;
use std::process::Stdio;

use bench_sweep::store::versions::Lock;

use super::{Server, status};
use crate::common::Place;
use crate::source_helpers::says;

const REFRESH: &str = "http-equiv=\"refresh\"";
const SMALL: &str = "--engine simulated --node-count 3 --rate 20 --time-limit 3 --seed 1 --name a";

fn etag(answer: &str) -> Option<&str> {
    answer.lines().find_map(|line| line.strip_prefix("etag: "))
}

#[test]
fn slow_an_earlier_report_or_none_refreshes_while_a_command_has_the_folder() {
    let place = Place::with_plots();
    let sweep = format!("sweep {SMALL} --strategy hub --batch-timeout 100,200 --runs 1");
    says(&place, &sweep, 0, "");
    let server = Server::spawn(&mut place.bench(&["serve"]));
    let resting = server.get("/a/report.html");
    assert!(!resting.contains(REFRESH) && resting.contains("data-etag"));

    let lock = Lock::take(&place.path("results/a")).unwrap();
    let earlier = server.get("/a/report.html");
    assert!(earlier.contains(REFRESH) && earlier.contains("of an earlier command"));
    assert_ne!(etag(&earlier), etag(&resting));

    // That is how a folder looks while its sweep moves to a version.
    for file in ["report.html", "sweep.csv", "sweep.toml"] {
        fs::remove_file(place.path("results/a").join(file)).unwrap();
    }
    let awaited = server.get("/a/report.html");
    assert!(
        status(&awaited) == 200 && awaited.contains(REFRESH),
        "{awaited}"
    );
    assert!(server.get("/").contains("href=\"./a/report.html\""));

    drop(lock);
    assert_eq!(status(&server.get("/a/report.html")), 404);
}

#[test]
fn slow_a_running_tune_has_a_report_without_a_command_to_resume() {
    let place = Place::with_plots();
    fs::create_dir(place.path("results")).unwrap();
    let server = Server::spawn(&mut place.bench(&["serve"]));
    let mut tune = place.bench(&["tune", "--name", "a", "--jobs", "1", "--runs", "1000"]);
    let mut tune = tune
        .args(["--engine", "simulated"])
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();

    let page = server.wait_for("/a/report.html", "done, with more to add");
    tune.kill().unwrap();
    tune.wait().unwrap();
    assert!(page.contains(REFRESH) && !page.contains("Resume"), "{page}");
    server.wait_for("/a/report.html", "stopped (its command resumes it)");
}
