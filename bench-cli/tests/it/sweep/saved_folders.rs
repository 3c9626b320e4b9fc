//! Compatibility of saved sweeps: folders of earlier releases, and files that editors or spreadsheets
//! rewrote.

use std::fs;
use std::process::{Command, Output};

use bench_data::record::parameter_columns::ParameterColumns;
use bench_data::record::{columns, csv_file};
use serde_json::Value as Json;

use crate::common::tool::{Tool, has};
use crate::common::{
    Place, bench, bench_cli, copy_folder, fixtures, recorded, records, stderr, stdout,
};

/// Copies the sweep `fixtures/sweeps/<columns>`, which an earlier release wrote, to `out`.
fn sweep_of(columns: &str) -> Place {
    let place = Place::new();
    copy_folder(&fixtures().join("sweeps").join(columns), &place.path("out"));
    place
}

/// Like [`sweep_of`], but with `node.py` beside the folder. A folder that holds its node is never moved aside.
fn sweep_beside_its_node(columns: &str) -> Place {
    let place = sweep_of(columns);
    fs::rename(place.path("out/node.py"), place.path("node.py")).unwrap();
    for name in ["out/sweep.toml", "out/sweep.csv"] {
        let text = fs::read_to_string(place.path(name)).unwrap();
        fs::write(place.path(name), text.replace("out/node.py", "./node.py")).unwrap();
    }
    place
}

fn done(output: &Output) -> String {
    let is_stopped = stderr(output).contains("the node ignores the batch timeout");
    assert_eq!(
        output.status.code(),
        Some(if is_stopped { 4 } else { 0 }),
        "{}{}",
        stdout(output),
        stderr(output)
    );
    stdout(output)
}

#[test]
fn a_sweep_without_sweep_toml_opens_and_resumes() {
    const TIMEOUTS: &str = "0,25,50..=800:50,1000..=1800:200";
    let place = sweep_of("45-columns");
    let before = records(&place.path("out"));
    assert_eq!(before.len(), 21);
    let args = "compare out out/sweep.csv --all";
    assert!(done(&bench(place.0.path(), args)).contains("tree"));
    assert!(
        place
            .bench(&["plot", "out", "-o", "fit.svg"])
            .status()
            .unwrap()
            .success()
    );

    // The last two runs are missing.
    let resume = |more: &[&str]| {
        bench_cli()
            .args([
                "sweep",
                "--no-plots",
                "--engine",
                "simulated",
                "--out",
                "out",
                "--runs",
                "1",
            ])
            .args(["--strategy", "tree", "--batch-timeout", TIMEOUTS])
            .args(more)
            .current_dir(place.0.path())
            .output()
            .unwrap()
    };
    let other = resume(&["--rate", "50"]);
    assert!(
        stderr(&other).contains("rate: 100 there, 50 now"),
        "{}",
        stderr(&other)
    );
    // A sweep of an older release resumes, with a warning.
    let resumed = resume(&[]);
    done(&resumed);
    let said = stdout(&resumed);
    assert!(
        said.contains(
            "warning: tree: the runs mix revisions of the bundled node (21 runs of an unknown one, "
        ),
        "{said}"
    );
    let after = records(&place.path("out"));
    assert_eq!(after[..21], before);
    let mut new: Vec<_> = after[21..]
        .iter()
        .map(|one| one.batch_timeout_ms().unwrap())
        .collect();
    new.sort_unstable();
    assert_eq!(new, [1600, 1800]);
    let text = fs::read_to_string(place.path("out/sweep.csv")).unwrap();
    assert!(
        text.lines().next().unwrap().contains(",series,host"),
        "{text}"
    );
    assert!(stderr(&resume(&[])).contains("done already"));
}

#[test]
fn a_sweep_of_format_1_opens_and_resumes() {
    let place = sweep_of("format-1");
    let before = records(&place.path("out"));

    done(&bench(place.0.path(), "sweep --out out --no-plots"));

    assert_eq!(records(&place.path("out")), before);
}

#[test]
fn slow_a_sweep_with_an_older_sweep_toml_opens_and_resumes() {
    let place = sweep_of("49-columns");
    let before = records(&place.path("out"));
    assert_eq!(before.len(), 8);
    assert!(done(&bench(place.0.path(), "compare out out/sweep.csv --all")).contains("hub"));
    done(&bench(place.0.path(), "plot out"));
    assert!(place.path("out/latency-distribution.svg").exists());
    let confirm = "confirm out --max-latency 5s --runs 1 --engine simulated";
    assert!(done(&bench(place.0.path(), confirm)).contains("confirmed"));
    let resumed = bench_cli()
        .args([
            "sweep",
            "--no-plots",
            "--spec",
            "out",
            "--out",
            "out",
            "--batch-timeout",
            "100,200,300,400,800",
        ])
        .current_dir(place.0.path())
        .output()
        .unwrap();
    done(&resumed);
    let after = records(&place.path("out"));
    assert_eq!((&after[..8], after.len()), (&before[..], 10));
}

#[test]
fn shards_of_an_earlier_version_are_merged() {
    let place = Place::new();
    copy_folder(&fixtures().join("sweeps/shards"), &place.path("out/shards"));
    // Give one shard CR line endings, as old spreadsheets on macOS write them.
    let saved = place.path("out/shards/2-of-2/sweep.csv");
    fs::write(
        &saved,
        fs::read_to_string(&saved).unwrap().replace('\n', "\r"),
    )
    .unwrap();
    assert!(done(&bench(place.0.path(), "merge out")).contains("4 of 4 runs"));
    // Extending a shard after an upgrade warns.
    let args = "sweep --spec out --out out --shard 1/2 --runs 3";
    let said = stderr(&bench(place.0.path(), args));
    assert!(
        said.contains("mix revisions of the bundled node (2 runs of an unknown one, 1 run of "),
        "{said}"
    );
}

/// The node's file is newer than the runs, so only the digest in `origin.toml` shows that it is the same
/// build.
#[test]
fn slow_a_sweep_of_the_first_release_opens_and_becomes_a_version() {
    if !has(Tool::Python) {
        return;
    }
    let place = sweep_beside_its_node("59-columns");
    let before = records(&place.path("out"));
    assert_eq!(before[0].latencies().unwrap().p50.unwrap().as_micros(), 308);
    assert!(done(&bench(place.0.path(), "plot out -v")).contains("2 of 2 runs correct"));
    done(&bench(
        place.0.path(),
        "sweep --spec out --out out --batch-timeout 50,100,200",
    ));
    assert_eq!(records(&place.path("out.v1")), before);
    assert!(
        records(&place.path("out"))
            .iter()
            .all(|row| !before.contains(row))
    );
}

/// Asserts that `now` has every key of `before` with its value.
fn assert_keeps(before: &Json, now: &Json) {
    match before {
        Json::Object(fields) => fields.iter().for_each(|(key, value)| {
            assert_keeps(
                value,
                now.get(key)
                    .unwrap_or_else(|| panic!("{key} is gone from {now}")),
            );
        }),
        Json::Array(items) => items
            .iter()
            .enumerate()
            .for_each(|(index, item)| assert_keeps(item, &now[index])),
        _ => assert_eq!(before, now),
    }
}

#[test]
fn slow_no_column_and_no_json_field_of_a_stored_sweep_moves() {
    if !has(Tool::Pandas) {
        return;
    }
    let place = sweep_of("61-columns");
    let before =
        |name: &str| fs::read_to_string(fixtures().join("sweeps/61-columns").join(name)).unwrap();
    let now = |name: &str| fs::read_to_string(place.path("new").join(name)).unwrap();
    let merged = bench(place.0.path(), "merge new out --format json,benchmark");
    assert!(
        done(&merged).contains("2 of 2 runs") && stderr(&merged).is_empty(),
        "{}",
        stderr(&merged)
    );
    for name in ["sweep.csv", "latencies.csv", "routes.csv", "summary.csv"] {
        let (before, now) = (before(name), now(name));
        let is_kept =
            |(before, now): (&str, &str)| format!("{now},").starts_with(&format!("{before},"));
        assert!(
            now.lines().count() == 3 && before.lines().zip(now.lines()).all(is_kept),
            "{name}:\n{now}"
        );
    }
    let json = |text: String| serde_json::from_str::<Json>(&text).unwrap();
    assert_keeps(&json(before("sweep.json")), &json(now("sweep.json")));

    // The manual's example reads the label as it was given.
    let manual = fs::read_to_string(fixtures().join("../../docs/files.md")).unwrap();
    let example = manual
        .split("```python\n")
        .nth(1)
        .unwrap()
        .split("```")
        .next()
        .unwrap();
    let script = format!("{example}assert list(runs.series) == ['+cache'] * 2, runs.series");
    done(
        &Command::new("python3")
            .args(["-c", &script])
            .current_dir(place.path("new"))
            .output()
            .unwrap(),
    );

    #[cfg(simulated)]
    {
        done(&bench(
            place.0.path(),
            "sweep --spec new --out new --param wait=50,100,200 --format benchmark",
        ));
        assert_eq!(records(&place.path("new.v1")), records(&place.path("out")));
        assert_eq!(now("routes.csv").lines().count(), 4);
        // Names in benchmark.json stay the same from release to release, or trends would break.
        let name = "+cache node_count=2 rate=20.0 time_limit_s=1.0 recovery_s=1.0 param_wait=200: stable_p50_ms";
        assert!(
            now("benchmark.json").contains(name),
            "{}",
            now("benchmark.json")
        );
    }
}

/// The format with `last_wait_ms`, `verdict.json` and `benchmark.json`. `run` is the store of one of its runs.
#[test]
fn slow_a_sweep_without_bytes_opens_whole_and_becomes_a_version() {
    let place = sweep_of("last-wait");
    let read = |name: &str| fs::read_to_string(place.path(name)).unwrap();
    let merged = bench(place.0.path(), "merge new out --format json,benchmark");
    assert!(
        done(&merged).contains("2 of 2 runs") && stderr(&merged).is_empty(),
        "{}",
        stderr(&merged)
    );
    assert_eq!(records(&place.path("new")).len(), 2);
    for row in read("out/routes.csv").lines() {
        assert!(read("new/routes.csv").contains(row), "{row}");
    }
    let entries = |name: &str| serde_json::from_str::<Vec<Json>>(&read(name)).unwrap();
    let now = entries("new/benchmark.json");
    assert!(
        entries("out/benchmark.json")
            .iter()
            .all(|entry| now.contains(entry)),
        "{now:#?}"
    );
    let checked = bench(place.0.path(), "check out/run");
    assert!(
        checked.status.success() && stderr(&checked).contains("0.39 msgs/op"),
        "{}",
        stderr(&checked)
    );

    #[cfg(simulated)]
    if has(Tool::Python) {
        fs::copy(
            fixtures().join("sweeps/61-columns/node.py"),
            place.path("node.py"),
        )
        .unwrap();
        let before = records(&place.path("out"));
        done(&bench(
            place.0.path(),
            "sweep --spec out --out out --batch-timeout 50,100,200",
        ));
        assert_eq!(records(&place.path("out.v1")), before);
        assert_eq!(records(&place.path("out")).len(), 3);
        assert!(!read("out/sweep.toml").contains("start_date"));
    }
}

#[test]
fn the_columns_of_every_earlier_release_keep_their_positions() {
    let header = columns::header(&ParameterColumns::default());
    for folder in [
        "45-columns",
        "49-columns",
        "59-columns",
        "last-wait",
        "shards/1-of-2",
    ] {
        let text =
            fs::read_to_string(fixtures().join("sweeps").join(folder).join("sweep.csv")).unwrap();
        assert!(
            header.starts_with(&format!("{},", text.lines().next().unwrap())),
            "{folder}"
        );
    }
}

#[test]
#[cfg(simulated)]
fn slow_every_command_reports_a_damaged_side_table() {
    if !has(Tool::Python) {
        return;
    }
    let place = sweep_beside_its_node("61-columns");
    done(&bench(place.0.path(), "sweep --spec out --out out"));
    let routes = |folder: &str| fs::read_to_string(place.path(folder).join("routes.csv")).unwrap();
    done(&bench(place.0.path(), "merge new out"));
    let (whole, damaged) = (routes("new"), routes("out").replace(",hops,", ",hop,"));
    fs::write(place.path("out/routes.csv"), &damaged).unwrap();
    for args in [
        "plot out -o plot.svg",
        "merge new out",
        "sweep --spec out --out out --skip-preflight",
    ] {
        let said = stderr(&bench(place.0.path(), args));
        let warning = "warning: 2 lines of out/routes.csv cannot be read (line 1: there is no column \"hops\")";
        assert!(said.contains(warning), "{args}: {said}");
    }
    assert_eq!(routes("new"), whole);
    assert_eq!(
        fs::read_to_string(place.path("out/routes.csv.1.bak")).unwrap(),
        damaged
    );
}

/// The earliest format had neither shards nor `sweep.toml`.
#[test]
fn parts_of_a_sweep_without_sweep_toml_are_merged() {
    let place = sweep_of("45-columns");
    let text = fs::read_to_string(place.path("out/sweep.csv")).unwrap();
    let (names, rows) = text.split_once('\n').unwrap();
    let rows: Vec<&str> = rows.lines().collect();
    for (part, rows) in [("one", &rows[..9]), ("two", &rows[7..])] {
        fs::create_dir(place.path(part)).unwrap();
        fs::write(
            place.path(part).join("sweep.csv"),
            format!("{names}\n{}\n", rows.join("\n")),
        )
        .unwrap();
    }
    let said = done(&bench(place.0.path(), "merge whole one two"));
    assert!(
        said.contains("merged 2 shards: 21 of 21 runs\nleft out 2 records"),
        "{said}"
    );
    let sorted = |folder: &str| {
        let mut records = records(&place.path(folder));
        records.sort_by_key(|record| record.run.seed);
        records
    };
    assert_eq!(sorted("whole"), sorted("out"));
    // The merged folder has a sweep.toml and can be resumed.
    let resumed = bench(place.0.path(), "sweep --spec whole --out whole");
    assert!(
        stderr(&resumed).contains("all 21 runs are done already"),
        "{}",
        stderr(&resumed)
    );
}

#[test]
fn a_sweep_without_sweep_toml_is_confirmed() {
    let place = sweep_of("45-columns");
    let again =
        "sweep --engine simulated --out out --runs 3 --strategy tree --batch-timeout 50,100";
    done(&bench(place.0.path(), again));
    let said = done(&bench(
        place.0.path(),
        "confirm out --max-latency 5s --runs 1",
    ));
    assert!(said.contains("confirmed"), "{said}");
}

/// Encodes a text as Windows editors do: UTF-16 with a byte order mark and CRLF.
fn utf16(text: &str) -> Vec<u8> {
    ("\u{feff}".to_owned() + text)
        .replace('\n', "\r\n")
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect()
}

#[test]
fn slow_input_files_may_have_utf16_a_byte_order_mark_or_no_final_newline() {
    let place = sweep_of("49-columns");
    let read = |args: &str| {
        let output = bench(place.0.path(), args);
        (done(&output), stderr(&output))
    };
    let parity = "parity --from out --recorded out";
    let plot = "plot out --plot latency-distribution -o plot.svg";
    let clean = [read("compare out out"), read(plot), read(parity)];
    for name in ["sweep.csv", "sweep.toml", "latencies.csv"] {
        let path = place.path("out").join(name);
        let text = fs::read_to_string(&path).unwrap();
        for saved in [
            utf16(&text),
            format!("\u{feff}{text}").into_bytes(),
            text.trim_end().into(),
        ] {
            fs::write(&path, saved).unwrap();
            assert_eq!(
                [read("compare out out"), read(plot), read(parity)],
                clean,
                "{name}"
            );
        }
    }
    let history = fs::read_to_string(recorded().join("pass/history.edn")).unwrap();
    let checked = |bytes: Vec<u8>| {
        fs::write(place.path("history.edn"), bytes).unwrap();
        read("check history.edn")
    };
    let clean = checked(history.clone().into_bytes());
    assert_eq!(checked(utf16(&history)), clean);
    assert_eq!(checked(format!("\u{feff}{history}").into_bytes()), clean);
}

#[test]
fn a_sweep_saved_by_a_spreadsheet_is_resumed() {
    let place = sweep_of("49-columns");
    let csv = place.path("out/sweep.csv");
    let text = fs::read_to_string(&csv).unwrap();
    let saved = text.replace(',', ";").replace(";true;", ";TRUE;");
    fs::write(&csv, saved.trim_end()).unwrap();
    let output = bench_cli()
        .args([
            "sweep",
            "--no-plots",
            "--spec",
            "out",
            "--out",
            "out",
            "--runs",
            "3",
        ])
        .current_dir(place.0.path())
        .output()
        .unwrap();
    done(&output);
    let now = fs::read_to_string(&csv).unwrap();
    let is_kept = |(before, now): (&str, &str)| now.starts_with(before);
    assert!(
        text.lines().zip(now.lines()).all(is_kept),
        "the rows are as they were:\n{now}"
    );
    assert_eq!(csv_file::read(&csv).unwrap().records.len(), 12);
}

#[test]
fn non_finite_numbers_and_duplicate_rows_are_reported() {
    let place = sweep_of("49-columns");
    let csv = place.path("out/sweep.csv");
    let text = fs::read_to_string(&csv).unwrap();
    for (number, wrong) in [("1.6908358", "inf"), ("1.6908358", "nan"), ("297", "-inf")] {
        fs::write(&csv, text.replacen(number, wrong, 1)).unwrap();
        for args in ["plot out", "compare out out"] {
            let output = bench(place.0.path(), args);
            let said = stderr(&output);
            assert_eq!(output.status.code(), Some(1), "{said}");
            assert!(
                said.contains("line 2, column ") && said.contains(wrong),
                "{said}"
            );
        }
    }
    let (_, rows) = text.split_once('\n').unwrap();
    fs::write(&csv, format!("{text}{rows}")).unwrap();
    let said = stderr(&bench(place.0.path(), "compare out out"));
    assert!(
        said.contains("8 rows of out/sweep.csv have the settings and the seed of an earlier one"),
        "{said}"
    );
}

#[test]
fn force_removes_only_what_a_sweep_wrote() {
    let place = Place::new();
    let write = |name: &str| {
        fs::create_dir_all(place.path(name).parent().unwrap()).unwrap();
        fs::write(place.path(name), "mine").unwrap();
    };
    let sweep = || {
        let args = "sweep --engine simulated --time-limit 1s --batch-timeout 50 --runs 1 --out out --force";
        bench(place.0.path(), args)
    };
    for name in [
        "report.html",
        "runs/thesis/notes.txt",
        "sweep.csv",
        "runs/mine.txt",
    ] {
        let name = format!("out/{name}");
        write(&name);
        let output = sweep();
        let said = stderr(&output);
        assert_eq!(output.status.code(), Some(1), "{name}: {said}");
        let shown = name.replace("/notes.txt", "");
        assert!(
            said.contains(&shown) && said.contains("give another"),
            "{said}"
        );
        assert_eq!(fs::read_to_string(place.path(&name)).unwrap(), "mine");
        fs::remove_dir_all(place.path("out")).unwrap();
    }
    done(&sweep());
    write("out/runs/hub-50ms-r1/log.txt");
    write("out/runs/hub-50ms-r1/core");
    write("out/notes.txt");
    done(&sweep());
    assert!(!place.path("out/runs").exists() && place.path("out/notes.txt").exists());
}

#[test]
#[cfg(simulated)]
fn slow_a_sweep_of_a_source_without_source_toml_opens_and_becomes_a_version() {
    use crate::common::tool::{Tool, has};
    use crate::source_helpers::says;
    if !has(Tool::Go) {
        return;
    }
    let place = Place::new();
    copy_folder(&fixtures().join("sweeps/source"), &place.path("out"));
    let code = fs::read_to_string(fixtures().join("nodes/source/flood.go")).unwrap();
    let resume = "sweep --spec out --out out --runs 3";
    fs::write(place.path("main.go"), &code).unwrap();
    says(
        &place,
        "plot out --max-latency 300ms -o fit.svg",
        0,
        "best.patch is still that of the sweep's own limits",
    );
    let rows = place.records();
    says(&place, resume, 0, "its earlier sweep is now out.v1");
    assert_eq!(records(&place.path("out.v1")), rows);
    says(&place, resume, 0, "all 9 runs are done already");
    assert!(
        place
            .records()
            .iter()
            .all(|record| record.bytes_per_op().is_some())
    );

    let edited = code.replace("resends = true", "resends = false");
    fs::write(place.path("main.go"), edited).unwrap();
    says(
        &place,
        resume,
        1,
        "the node has changed since its first run",
    );
}

/// `sweeps/answer` was written by 4610efb3.
#[cfg(simulated)]
#[test]
fn slow_a_sweep_with_an_answer_opens_and_resumes_with_the_same_answer() {
    use crate::source_helpers::says;
    const ANSWER: &str = "1650 ms            your 120 ms     limit\n  msgs/op                             0.04      1.09 (worst 1.12)";
    let place = sweep_of("answer");
    let shown = says(
        &place,
        "plot out -v -o fit.svg",
        0,
        "undecided, because 1650 ms",
    );
    assert!(shown.contains("Resume:"), "{shown}");
    if !has(Tool::Go) {
        return;
    }
    fs::copy(
        fixtures().join("nodes/source/flood.go"),
        place.path("main.go"),
    )
    .unwrap();
    let patch = fs::read_to_string(place.path("out/best.patch")).unwrap();
    let resumed = says(&place, "sweep --spec out --out out", 0, ANSWER);
    let mut runs = resumed.lines().filter(|line| line.starts_with('['));
    assert!(
        resumed.contains("with one node cut off")
            && runs.all(|run| run.contains("partition") || run.contains("cut off")),
        "{resumed}"
    );
    assert!(
        fs::read_to_string(place.path("out/best.patch"))
            .unwrap()
            .ends_with(&patch)
    );
}

/// `sweeps/forecast` was written by b8f7e861.
#[cfg(simulated)]
#[test]
fn slow_a_sweep_with_a_forecast_opens_and_resumes_without_another_run() {
    use crate::source_helpers::says;
    const ANSWER: &str = "send each peer one message every 470 ms";
    let place = sweep_of("forecast");
    let shown = says(&place, "plot out -v -o fit.svg", 0, ANSWER);
    assert!(
        shown.contains("500 ms was ") && !shown.contains("unfinished"),
        "{shown}"
    );
    if !has(Tool::Go) {
        return;
    }
    fs::copy(
        fixtures().join("nodes/source/forward.go"),
        place.path("main.go"),
    )
    .unwrap();
    let resumed = says(&place, "sweep --spec out --out out", 0, ANSWER);
    assert!(
        !resumed.contains("[1/") && !resumed.contains("unfinished"),
        "{resumed}"
    );
}

/// `sweeps/probes` was written by f8b020d3, which starred a value that loses values with partitions.
#[cfg(simulated)]
#[test]
fn slow_a_sweep_with_probes_and_causes_opens_resumes_and_moves_aside_whole() {
    use crate::source_helpers::says;
    let place = sweep_of("probes");
    let shown = says(&place, "plot out -v -o fit.svg", 0, "n0 last sent");
    assert!(
        shown.contains("1750") && !shown.contains("passed ★"),
        "{shown}"
    );
    if !has(Tool::Go) {
        return;
    }
    let code = fs::read_to_string(fixtures().join("nodes/source/flood.go")).unwrap();
    fs::write(
        place.path("main.go"),
        code.replace("resends = true", "resends = false"),
    )
    .unwrap();
    let sweep = "sweep . --challenge 3e --node-count 2 --rate 40 --time-limit 12 --recovery 4 --answer-only --out out";
    let rows = place.records();
    says(&place, sweep, 1, "loses values under network partitions");
    assert_eq!(place.records(), rows);
    fs::write(place.path("main.go"), code).unwrap();
    says(&place, sweep, 0, "since the last version: ");
    assert_eq!(crate::common::records(&place.path("out.v1")), rows);
}
