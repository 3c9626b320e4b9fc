//! Runs and tables that people already have: `import`, `plot` of a typed table, and `check --challenge`.

use std::fs;
use std::path::Path;
use std::time::Duration;

use bench_data::record::{Quantile, RunRecord, Status};

use crate::common::{Place, fixtures, recorded, stderr, stdout};

/// Runs a command, checks its exit status, and returns all that it printed.
fn said(place: &Place, line: &str, status: i32) -> String {
    let output = place
        .bench(&line.split(' ').collect::<Vec<_>>())
        .output()
        .unwrap();
    let said = stdout(&output) + &stderr(&output);
    assert_eq!(output.status.code(), Some(status), "{line}: {said}");
    said
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        if from.is_dir() {
            copy(&from, &to);
        } else {
            fs::copy(from, to).unwrap();
        }
    }
}

fn log(run: &Path, flags: &str) {
    fs::create_dir_all(run).unwrap();
    fs::write(
        run.join("jepsen.log"),
        format!("INFO jepsen.core: Command line:\nlein run test {flags}\n"),
    )
    .unwrap();
}

#[test]
fn slow_the_articles_bare_results_have_a_slope_of_about_4() {
    let place = Place::new();
    let files = [25, 50, 100, 200, 400, 600, 800].map(|ms| {
        fs::copy(
            recorded().join(format!("article-T{ms}/results.edn")),
            place.path(&format!("{ms}.edn")),
        )
        .unwrap();
        format!("{ms}.edn")
    });
    let import = format!("import {} --out out", files.join(" "));
    assert!(said(&place, &import, 2).contains("5.86 msgs/op, median 615 ms, max 850 ms"));
    assert!(said(&place, &format!("{import} --batch-timeout 25,50"), 2).contains("has 2 values"));
    let import = format!("{import} --batch-timeout 25,50,100,200..=0.8s:200");
    assert!(said(&place, &import, 0).contains("median = (3.9 ± "));
    assert!(
        place
            .records()
            .iter()
            .all(|record| record.is_ok() && !record.run.has_settings())
    );
    let gated = said(
        &place,
        "plot out -o a.svg --limit 3e --fail-if msgs_per_op>10",
        3,
    );
    assert!(
        gated.contains("not known to be challenge 3e") && !gated.contains("next:"),
        "{gated}"
    );
    assert!(
        !fs::read_to_string(place.path("a.svg"))
            .unwrap()
            .contains("nodes")
    );
    said(&place, "compare out out", 0);
    said(&place, "check 200.edn --challenge 3e", 0);
    assert!(said(&place, "check 200.edn --challenge 3d", 1).contains("median 812 ms (limit 400)"));
}

#[test]
fn slow_a_store_gives_settings_timeouts_routes_and_failures() {
    let place = Place::new();
    let flags = "-w broadcast --bin ./batch.py --node-count 7 --topology tree2 --latency 50 --rate 20 --time-limit 15 \
                 --nemesis partition --nemesis-interval 3";
    // The clock was put back between the runs.
    let [first, second] = ["025000.000+0200", "021000.000+0100"]
        .map(|time| format!("store/broadcast/20251026T{time}"));
    for run in [&first, "store/broadcast/latest"] {
        copy(&fixtures().join("net-journal/partition"), &place.path(run));
    }
    log(&place.path(&first), &format!("{flags} -- --flush=0.1s"));
    log(&place.path(&second), &format!("{flags} -- --flush=50ms"));
    log(
        &place.path("store/echo/20250101T000000.000Z"),
        "-w echo --bin echo",
    );
    assert!(said(&place, "plot store", 1).contains(" import store --out "));
    assert!(said(&place, "import store --out store/out", 2).contains("only read"));
    let imported = said(&place, "import store --out out", 0);
    assert!(
        imported.contains(&format!("left out, without a verdict: {second}: ")),
        "{imported}"
    );
    said(
        &place,
        "import store --out listed --batch-timeout 100,50",
        0,
    );
    let records = place.records();
    let rows: Vec<_> = records
        .iter()
        .map(|it| (it.batch_timeout_ms(), it.measured.status))
        .collect();
    assert_eq!(rows, [(Some(100), Status::Ok)]);
    assert_eq!(
        (
            records[0].settings().node_count,
            records[0].series().as_str()
        ),
        (7, "batch")
    );
    assert!(place.path("out/routes.csv").exists());
    let checked = said(&place, &format!("check {first} --challenge 3b"), 0);
    assert!(
        checked.contains(" msgs/op, median ") && checked.contains("it is not challenge 3b"),
        "{checked}"
    );
}

#[test]
fn a_typed_table_is_fitted_and_nothing_else_is_claimed() {
    let place = Place::new();
    for (table, fit) in [
        (
            "Timeout (s),max\n0.001,10.5\n0.002,11\n0.003,11.5\n",
            "max = 0.500 · timeout",
        ),
        ("fanout;p99\n1;10\n2;20\n3;30\n", "p99 = 10.0 · fanout"),
        (
            "timeout|msgs/op\n100|5\n200|3\n400|2\n",
            "msgs/op = 400 / timeout",
        ),
    ] {
        fs::write(place.path("t.csv"), table).unwrap();
        let mut all = said(&place, "plot t.csv -o t.svg", 0);
        assert!(all.contains(fit), "{all}");
        all += &fs::read_to_string(place.path("t.svg")).unwrap();
        for claim in [
            "nodes",
            "maelstrom",
            "correct",
            "warning",
            "next:",
            "p95",
            "usable",
        ] {
            assert!(!all.contains(claim), "{claim}: {all}");
        }
    }
}

#[test]
fn slow_a_used_store_gives_the_runs_of_the_challenge_and_a_series_for_each_design() {
    let place = Place::new();
    let large = "--node-count 25 --rate 100 --latency 100 --time-limit 20";
    for (minute, (ms, flags)) in [
        (25, "--node-count 5 --rate 10".to_owned()),
        (100, format!("{large} --topology tree4 -- --strategy hub")),
        (200, format!("{large} --topology tree4 -- --strategy tree")),
        (400, format!("{large} --topology tree4 -- --strategy tree")),
        (600, format!("{large} --nemesis partition")),
    ]
    .into_iter()
    .enumerate()
    {
        let run = place.path(&format!("store/broadcast/20260101T100{minute}00.000Z"));
        log(&run, &format!("-w broadcast --bin node {flags}"));
        let results =
            fs::read_to_string(recorded().join(format!("article-T{ms}/results.edn"))).unwrap();
        fs::write(
            run.join("results.edn"),
            results.replace("1 3032", "1 14000"),
        )
        .unwrap();
    }
    let asked = said(&place, "import store --batch-timeout 200,200,200", 2);
    assert!(
        asked.contains("(5 nodes, ") && asked.contains("--challenge 3e takes only the 3 runs"),
        "{asked}"
    );
    let rows = |flags: &str| {
        let _ = fs::remove_dir_all(place.path("out"));
        said(&place, &format!("import store --out out {flags}"), 0);
        let row = |it: &RunRecord| {
            format!(
                "{} #{} {}",
                it.series(),
                it.run.repetition,
                it.measured.status
            )
        };
        place.records().iter().map(row).collect::<Vec<_>>()
    };
    let designs = [
        "node --strategy hub #1 ok",
        "node --strategy tree #1 ok",
        "node --strategy tree #2 ok",
    ];
    assert_eq!(rows("--challenge 3e --batch-timeout 200,200,200"), designs);
    assert_eq!(
        rows("--challenge 3e --batch-timeout 1,200,200,200,1"),
        designs
    );
    assert_eq!(
        rows("--challenge 3e --batch-timeout 200,200,200 --label a"),
        ["a #1 ok", "a #2 ok", "a #3 ok"]
    );
    // Without a history, a max above the recovery time is no loss.
    assert_eq!(rows("--batch-timeout 1,2,3,4,5")[4], "node #1 ok");
    assert_eq!(
        place.records()[4].latency(Quantile::Max),
        Some(Duration::from_secs(14))
    );
}
