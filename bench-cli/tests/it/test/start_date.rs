//! Simulated clocks start in the past, so that no file seems old. Saved plans and rows keep their date.
#![cfg(simulated)]

use std::fs;
use std::process::Command;
use std::time::{Duration, SystemTime};

use bench_evidence::options::command_line::Reader;
use bench_sweep::store::Snapshot;

use crate::common::scripts::write_python_node;
use crate::common::tool::{Tool, has};
use crate::common::{Place, bench, program, records, stderr, stdout, write_csv};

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
    assert_eq!(year(flags).0, "year 2026 []\n");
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

const SWEEP: &str = "sweep --engine simulated --bin node.py -w echo --node-count 1 --time-limit 1 --batch-timeout none";

/// Gives the sweep in `folder` a date and no format number, and lets its rows be an hour old.
fn set_date(place: &Place, folder: &str, date: &str) {
    let folder = place.path(folder);
    let spec = fs::read_to_string(folder.join("sweep.toml")).unwrap();
    fs::write(
        folder.join("sweep.toml"),
        spec.replacen("format = 1", &format!("start_date = \"{date}\""), 1),
    )
    .unwrap();

    let mut rows = records(&folder);
    let earlier = jiff::Timestamp::now() - Duration::from_hours(1);
    rows.iter_mut()
        .for_each(|row| row.measured.started_at = Some(earlier));
    write_csv(&folder.join("sweep.csv"), &rows);
}

#[test]
fn slow_a_sweep_keeps_its_date_when_it_is_repeated_or_resumed() {
    if !has(Tool::Python) {
        return;
    }
    let place = place();
    run(&place, &format!("{SWEEP} --runs 1 --out first"));
    assert_eq!(logs(&place.path("first")), "year 2026 []\n");

    set_date(&place, "first", "2024-05-06");
    run(&place, "sweep --spec first --out again");
    run(&place, &format!("{SWEEP} --runs 2 --out again"));
    assert_eq!(logs(&place.path("again")), "year 2024 []\n".repeat(2));
}

#[test]
fn slow_a_sweep_leaves_the_former_default_and_its_old_rows_replay_with_it() {
    if !has(Tool::Python) {
        return;
    }
    let place = place();
    run(&place, &format!("{SWEEP} --runs 1 --out old"));
    set_date(&place, "old", "2035-01-01");

    run(&place, &format!("{SWEEP} --runs 2 --out old"));
    run(&place, "sweep --spec old --out again");
    assert_eq!(
        logs(&place.path("old")) + &logs(&place.path("again")),
        "year 2026 []\n".repeat(4)
    );

    assert_eq!(replays_in_2035(&place.path("old")), [true, false]);
}

/// Says of each row whether the command that repeats it names the former default.
fn replays_in_2035(folder: &std::path::Path) -> Vec<bool> {
    let runs = Snapshot::read(folder).unwrap().runs().unwrap();
    let commands = runs
        .grid()
        .iter()
        .map(|row| runs.test_command(row).unwrap());
    commands
        .map(|command| {
            command
                .render(Reader::Anyone)
                .contains("--start-date 2035-01-01")
        })
        .collect()
}

#[test]
fn slow_merged_shards_know_which_rows_had_the_former_default() {
    if !has(Tool::Python) {
        return;
    }
    let place = place();
    let shard = |number: u8| {
        run(
            &place,
            &format!("{SWEEP} --runs 2 --seed 1 --out out --shard {number}/2"),
        )
    };
    shard(1);
    let first = fs::read_dir(place.path("out/shards"))
        .unwrap()
        .next()
        .unwrap()
        .unwrap();
    set_date(&place, first.path().to_str().unwrap(), "2035-01-01");

    shard(2);
    // Rows have their time in whole seconds.
    std::thread::sleep(Duration::from_secs(1));
    run(&place, "merge out");

    assert_eq!(logs(&place.path("out")), "year 2026 []\n".repeat(2));
    assert_eq!(replays_in_2035(&place.path("out")), [true, false]);
}

#[test]
fn slow_a_node_that_cleans_by_age_deletes_no_recent_file() {
    let place = Place::new();
    let (cache, node) = (place.path("cache"), crate::common::built_node());
    fs::create_dir(&cache).unwrap();
    let now = SystemTime::now();
    for (name, modified) in [
        ("yesterday", now - Duration::from_hours(24)),
        ("ancient", SystemTime::UNIX_EPOCH),
    ] {
        fs::File::create(cache.join(name))
            .unwrap()
            .set_modified(modified)
            .unwrap();
    }
    let script = format!("#!/bin/sh\nfind {cache:?} -type f -mtime +7 -delete\nexec {node:?}\n");
    program(&place.path("node.sh"), &script);

    for command in [
        "test -w broadcast --node-count 1 --time-limit 1",
        "sweep --engine simulated --node-count 2 --rate 10 --time-limit 1 --batch-timeout 50 --runs 1 --out out",
        "soak -w broadcast --nemesis none --runs 2",
    ] {
        run(&place, &format!("{command} --bin node.sh"));
        assert!(cache.join("yesterday").exists(), "{command}");
    }
    assert!(!cache.join("ancient").exists());
}

/// An echo node in Rust that writes `VERSION` to its log.
const RUST_NODE: &str = r##"
fn field<'a>(line: &'a str, key: &str) -> &'a str {
    let Some((_, rest)) = line.split_once(&format!("\"{key}\":")) else { return "0" };
    rest[..rest.find([',', '}']).unwrap()].trim()
}
fn main() {
    eprintln!("VERSION");
    for line in std::io::stdin().lines().map_while(Result::ok) {
        let [src, dest, kind, id, echo] = ["src", "dest", "type", "msg_id", "echo"].map(|key| field(&line, key));
        let more = if echo == "0" { String::new() } else { format!(",\"echo\":{echo}") };
        let kind = kind.trim_matches('"');
        println!(r#"{{"src":{dest},"dest":{src},"body":{{"type":"{kind}_ok","in_reply_to":{id}{more}}}}}"#);
    }
}
"##;

#[test]
fn slow_nodes_behind_cargo_run_pass_after_an_edit_and_cargo_sees_the_next_one() {
    let place = Place::new();
    fs::create_dir_all(place.path("echo/src")).unwrap();
    let manifest =
        "[package]\nname = \"echo\"\nversion = \"0.1.0\"\nedition = \"2024\"\n[workspace]\n";
    fs::write(place.path("echo/Cargo.toml"), manifest).unwrap();
    let edit = |version: &str| {
        fs::write(
            place.path("echo/src/main.rs"),
            RUST_NODE.replace("VERSION", version),
        )
        .unwrap()
    };
    let (folder, home, cargo) = (place.path("echo"), place.path("cargo-home"), env!("CARGO"));
    let script = format!(
        "#!/bin/sh\ncd {folder:?} && CARGO_HOME={home:?} exec {cargo:?} run -q --target-dir target\n"
    );
    program(&place.path("run.sh"), &script);

    for version in ["first", "second"] {
        edit(version);
        let said = run(
            &place,
            "test -w echo --node-count 3 --time-limit 1 --bin run.sh",
        );
        assert!(said.starts_with("Nodes run in simulated time"), "{said}");
        assert!(logs(&place.path("store/latest")).contains(version));
    }

    edit("third");
    let output = Command::new(place.path("run.sh")).output().unwrap();
    assert_eq!(stderr(&output), "third\n");
}

#[test]
fn slow_a_wrapper_may_build_for_longer_than_a_node_has_for_init() {
    let place = Place::new();
    let (built, node) = (place.path("built"), crate::common::built_node());
    // The build is a loop that computes for 11 s, and notes the time at its end.
    let build = "end=$(($(date +%s) + 11)); while [ $(date +%s) -lt $end ]; do sleep 0.02; ls -R /usr/share/doc >/dev/null; done";
    let script = format!(
        "#!/bin/sh\n[ -e {built:?} ] || {{ {build}; date +%s >{built:?}; }}\nexec {node:?}\n"
    );
    program(&place.path("node.sh"), &script);

    let before = jiff::Timestamp::now().as_second();
    run(
        &place,
        "test -w broadcast --node-count 2 --time-limit 1 --bin node.sh",
    );
    let built_at: i64 = fs::read_to_string(built).unwrap().trim().parse().unwrap();
    assert!(built_at > before);
}

#[test]
fn ids_that_count_from_now_are_unique_and_the_command_has_their_date() {
    if !has(Tool::Python) {
        return;
    }
    let place = Place::new();
    let written_at = jiff::Timestamp::now().as_millisecond();
    let node = format!(
        r#"import time
last = 0
for line in sys.stdin:
    m = json.loads(line); b = m["body"]
    elapsed = int(time.time() * 1000) - {written_at}
    assert elapsed >= 0, "the clock is before the epoch"
    last = max(last + 1, elapsed << 12)
    reply = {{"type": b["type"] + "_ok", "in_reply_to": b["msg_id"]}}
    if b["type"] == "generate":
        reply["id"] = last << 4 | int(m["dest"][1:])
    print(json.dumps({{"src": m["dest"], "dest": m["src"], "body": reply}}), flush=True)
"#
    );
    write_python_node(&place.path("node.py"), &node);

    let json = run(
        &place,
        "test --challenge 2 --time-limit 1 --rate 100 --bin node.py --format json",
    );
    assert!(json.contains(" --start-date 20"), "{json}");
}

#[test]
fn with_kills_only_the_flag_names_the_data_folder() {
    let place = Place::new();
    fs::create_dir(place.path("data")).unwrap();
    let (data, node) = (place.path("data"), crate::common::built_node());
    let logs_after = |flags: &str| {
        let line = format!(
            "test -w broadcast --node-count 2 --time-limit 2 --nemesis kill --bin {} {flags}",
            node.display()
        );
        let mut command = place.bench(&line.split_whitespace().collect::<Vec<_>>());
        command.env("DATA_DIR", &data).output().unwrap();
        fs::read_dir(&data).unwrap().count()
    };

    assert_eq!(logs_after(""), 0);
    assert_eq!(
        logs_after(&format!("--node-env DATA_DIR={}", data.display())),
        2
    );
}
