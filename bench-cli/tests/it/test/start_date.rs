//! New runs start years ahead. Saved plans and sweeps keep their date.
#![cfg(simulated)]

use std::fs;

use crate::common::scripts::write_python_node;
use crate::common::tool::{Tool, has};
use crate::common::{Place, bench, stderr, stdout};

/// An echo node that writes the year, and the variables of bench-cli that name a date, to its log.
const NODE: &str = r#"import os, time
print("year", time.gmtime().tm_year, [name for name in os.environ if "START_DATE" in name], file=sys.stderr, flush=True)
for line in sys.stdin:
    m = json.loads(line); b = m["body"]
    reply = {"type": b["type"] + "_ok", "in_reply_to": b["msg_id"], "echo": b.get("echo")}
    print(json.dumps({"src": m["dest"], "dest": m["src"], "body": reply}), flush=True)
"#;

fn place() -> Place {
    let place = Place::new();
    write_python_node(&place.path("node.py"), NODE);
    place
}

fn run(place: &Place, line: &str) -> String {
    let output = bench(place.0.path(), line);
    assert!(
        output.status.success(),
        "{line}: {}{}",
        stdout(&output),
        stderr(&output)
    );
    stdout(&output)
}

/// Returns the logs of the nodes in a folder, at any depth.
fn logs(folder: &std::path::Path) -> String {
    let entry = |entry: std::io::Result<fs::DirEntry>| match entry.unwrap().path() {
        path if path.is_symlink() => String::new(),
        path if path.is_dir() => logs(&path),
        path if path.ends_with("n0.log") => fs::read_to_string(path).unwrap(),
        _ => String::new(),
    };
    fs::read_dir(folder).unwrap().map(entry).collect()
}

#[test]
fn a_plan_keeps_its_date_and_a_printed_command_repeats_it() {
    if !has(Tool::Python) {
        return;
    }
    let place = place();
    let year = |flags: &str| {
        let json = run(
            &place,
            &format!("test --bin node.py --no-plots --format json {flags}"),
        );
        (logs(&place.path("store/latest")), json)
    };
    let flags = "-w echo --node-count 1 --time-limit 1 --seed 1";
    assert_eq!(year(flags).0, "year 2035 []\n");
    let (log, json) = year(&format!("{flags} --start-date 2031-05-06"));
    assert!(
        log == "year 2031 []\n" && json.contains("--seed 1 --start-date 2031-05-06"),
        "{log}{json}"
    );

    for (date, expected) in [("", "2026"), ("--start-date 2035-01-01", "2035")] {
        fs::write(
            place.path("plan.txt"),
            format!("test {flags} {date}\n0ms client 0 echo \"a\"\n"),
        )
        .unwrap();
        assert_eq!(year("--replay plan.txt").0, format!("year {expected} []\n"));
        let stored = fs::read_to_string(place.path("store/latest/plan.txt")).unwrap();
        assert!(
            stored.contains(&format!("--start-date {expected}-01-01")),
            "{stored}"
        );
    }
}

#[test]
fn slow_a_sweep_keeps_its_date_when_it_is_repeated_or_resumed() {
    if !has(Tool::Python) {
        return;
    }
    let place = place();
    let sweep = "sweep --engine simulated --bin node.py -w echo --node-count 1 --time-limit 1 --batch-timeout none";
    run(&place, &format!("{sweep} --runs 1 --out new"));
    run(&place, "sweep --spec new --out again");
    assert_eq!(
        logs(&place.path("new")) + &logs(&place.path("again")),
        "year 2035 []\n".repeat(2)
    );

    let spec = fs::read_to_string(place.path("new/sweep.toml")).unwrap();
    fs::write(
        place.path("old.toml"),
        spec.replace("start_date = \"2035-01-01\"\n", ""),
    )
    .unwrap();
    run(&place, "sweep --spec old.toml --out old");
    run(&place, &format!("{sweep} --runs 2 --out old"));
    assert_eq!(logs(&place.path("old")), "year 2026 []\n".repeat(2));
}
