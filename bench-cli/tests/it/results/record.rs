//! `sweep.toml`, `sweep.csv` and `all-runs.csv` are the whole record of a sweep.

use std::fs;
use std::process::Command;

use serde_json::Value;

use super::truth::{CORRECT, FLAGS, NEVER_RESENDS, answer, status, status_and_screen};
use crate::common::tool::{Tool, has};
use crate::common::{Place, fixtures, records, stderr};

const RECORD: [&str; 3] = ["sweep.toml", "sweep.csv", "all-runs.csv"];

fn read_record(place: &Place, folder: &str) -> [String; 3] {
    RECORD.map(|name| fs::read_to_string(place.path(folder).join(name)).unwrap())
}

/// Checks that the sweep in `out` has the `record` of an earlier release, apart from what its conversion stores in
/// `sweep.toml`: the format's number, the list of files, and the end of the former start date.
fn assert_is_migrated(place: &Place, record: &[String; 3]) {
    let settings = |text: &str| {
        let mut table: toml::Table = text.parse().unwrap();
        remove_converted_keys(&mut table);
        table
    };
    let now = read_record(place, "out");
    assert!(now[0].contains("\nformat = 1\n"), "{}", now[0]);
    assert_eq!(settings(&now[0]), settings(&record[0]));
    assert_eq!(now[1..], record[1..]);
}

/// The inner tables repeat the `sweep.toml` of each subfolder, as far as it differs from the sweep's.
fn remove_converted_keys(table: &mut toml::Table) {
    const KEYS: [&str; 4] = [
        "format",
        "node_files",
        "start_date",
        "start_date_changed_at",
    ];

    table.retain(|key, value| {
        if let Some(inner) = value.as_table_mut() {
            remove_converted_keys(inner);
        }
        if key == "lacking-keys"
            && let Some(lacking) = value.as_array_mut()
        {
            lacking.retain(|key| !KEYS.contains(&key.as_str().unwrap()));
            return !lacking.is_empty();
        }
        !KEYS.contains(&key)
    });
}

/// Copies the three files of `whole`, and compares the result and the gates. Returns the folder of the copy.
pub(super) fn assert_copy_agrees(place: &Place, whole: &str) -> String {
    let copy = format!("{whole}-copy");
    fs::create_dir(place.path(&copy)).unwrap();
    for name in RECORD {
        fs::copy(place.path(whole).join(name), place.path(&copy).join(name)).unwrap();
    }

    for gate in [
        "plot THIS --fail-if unmet",
        "compare THIS WHOLE --fail-on-regression",
        "compare WHOLE THIS --fail-on-regression",
    ] {
        let [expected, actual] = [whole, &copy]
            .map(|folder| status(place, &gate.replace("THIS", folder).replace("WHOLE", whole)));
        assert_eq!(actual, expected, "{gate}");
    }
    let mut expected = answer(place, whole);
    expected["patch"] = Value::Null;
    assert_eq!(answer(place, &copy), expected);
    copy
}

/// Checks that the `copy` of a finished sweep resumes without a change, and gets the patch again.
pub(super) fn assert_copy_resumes(place: &Place, whole: &str, copy: &str) {
    status(
        place,
        &format!("sweep --spec {copy} --out {copy} --answer-only --no-plots"),
    );
    assert_eq!(read_record(place, copy), read_record(place, whole));
    let [expected, actual] =
        [whole, copy].map(|folder| fs::read_to_string(place.path(folder).join("best.patch")).ok());
    assert_eq!(actual, expected);
}

#[test]
fn slow_the_runs_of_another_branch_change_nothing_beside_two_committed_files() {
    if !has(Tool::Go) {
        return;
    }
    let sweep = format!("sweep {FLAGS} --seed 1 --answer-only --no-plots --out out");
    let place = &CORRECT.place();
    let other_branch = &NEVER_RESENDS.place();
    assert_eq!(status(place, &sweep), 0);
    assert_eq!(status(other_branch, &sweep), 1);

    for folder in ["alone", "mixed"] {
        fs::create_dir(place.path(folder)).unwrap();
        for name in ["sweep.toml", "sweep.csv"] {
            fs::copy(place.path("out").join(name), place.path(folder).join(name)).unwrap();
        }
    }
    fs::rename(other_branch.path("out/answer"), place.path("mixed/answer")).unwrap();

    for gate in [
        "plot THIS --fail-if unmet",
        "plot THIS --fail-if unmet-without-patch",
        "compare THIS out --fail-on-regression",
        "compare out THIS --fail-on-regression",
    ] {
        let [alone, mixed] =
            ["alone", "mixed"].map(|folder| status(place, &gate.replace("THIS", folder)));
        assert_eq!(mixed, alone, "{gate}");
    }
    assert_eq!(answer(place, "mixed"), answer(place, "alone"));
}

/// Checks that the answer in `out` is the `released` one, apart from the engine of the source and of the forecast, which
/// is newer.
fn assert_answer_is(place: &Place, released: &Value) {
    let mut now = answer(place, "out");
    for key in ["current", "forecast"] {
        if let Some(figures) = now.get_mut(key).and_then(Value::as_object_mut) {
            figures.remove("engine");
        }
    }
    for (key, value) in released.as_object().unwrap() {
        assert_eq!(now[key], *value, "{key}");
    }
}

fn unpack(archive: &str) -> Place {
    let place = Place::new();
    let mut tar = Command::new("tar");
    tar.args(["--no-same-owner", "-xzf"])
        .arg(fixtures().join("sweeps").join(archive))
        .current_dir(place.0.path());
    assert!(tar.status().unwrap().success());
    place
}

#[test]
fn slow_a_sweep_of_ecd01ef6_opens_and_resumes_as_it_is() {
    let place = &unpack("record-ecd01ef6.tar.gz");
    let released = answer(place, "out");
    let record = read_record(place, "out");

    assert_eq!(
        status(place, "plot out/all-runs.csv --fail-if unmet-anywhere"),
        0
    );
    assert_answer_is(place, &released);
    assert!(
        !fs::read_to_string(place.path("out/.gitignore"))
            .unwrap()
            .contains("png")
    );
    assert_resumes_unchanged(place, &record);
}

#[test]
fn slow_a_sweep_of_e53309a9_with_control_runs_opens_and_resumes_as_it_is() {
    let place = &unpack("record-e53309a9.tar.gz");
    let released = answer(place, "out");
    let record = read_record(place, "out");
    assert!(record[2].contains("control,"));

    assert_eq!(status(place, "plot out"), 0);
    assert_answer_is(place, &released);
    assert_resumes_unchanged(place, &record);
}

#[test]
fn slow_a_sweep_of_660d3480_with_controls_of_new_seeds_keeps_its_safe_patch() {
    let place = &unpack("record-660d3480.tar.gz");
    let released = answer(place, "out");
    let record = read_record(place, "out");
    assert!(record[2].matches("control,").count() >= 2);

    assert_eq!(status(place, "plot out"), 0);
    assert_answer_is(place, &released);
    assert_resumes_unchanged(place, &record);
}

#[test]
fn slow_a_sweep_of_44c18cde_keeps_its_fit_range_and_its_dropped_timeout() {
    let place = &unpack("dropped-44c18cde.tar.gz");
    let read = |name: &str| fs::read_to_string(place.path(name)).unwrap();
    let [record, before_drop] = ["out", "out.v1"].map(|folder| read_record(place, folder));
    let fits = read("out/fits.csv");
    let rows = place.records();

    for command in ["plot out", "plot out.v1", "sweep --out out"] {
        let (status, screen) = status_and_screen(place, command);
        assert_eq!(status, 0, "{command}");
        assert!(screen.contains("fitted on 100–400 ms"), "{screen}");
        assert!(!screen.contains("warning"), "{screen}");
    }
    assert_is_migrated(place, &record);
    assert_eq!(without_newer_columns(&read("out/fits.csv")), fits);

    fs::create_dir(place.path("clone")).unwrap();
    for (name, text) in RECORD.iter().zip(&record) {
        fs::write(place.path("clone").join(name), text).unwrap();
    }
    for folder in ["out", "clone"] {
        let (status, screen) = status_and_screen(place, &format!("sweep --out {folder} --runs 3"));
        assert_eq!(status, 0);
        assert!(screen.contains("fitted on 100–400 ms"), "{screen}");
        assert!(screen.contains("mix revisions"), "{screen}");
        let resumed = records(&place.path(folder));
        assert_eq!((&resumed[..10], resumed.len()), (&rows[..], 15));
    }
    assert_eq!(read_record(place, "out.v1"), before_drop);
    assert!(!place.path("out.v2").exists());
}

#[test]
fn slow_logs_that_e53309a9_has_imported_keep_their_figures() {
    let place = &unpack("record-e53309a9.tar.gz");
    let read = |name: &str| fs::read_to_string(place.path("imported").join(name)).unwrap();
    let tables = ["sweep.csv", "summary.csv", "fits.csv"].map(|name| (name, read(name)));

    assert_eq!(status(place, "plot imported"), 0);
    for (name, before) in tables {
        let after = without_newer_columns(&read(name));
        assert_eq!(after.lines().count(), before.lines().count(), "{name}");
        // Later releases may add columns at the end.
        for (row, earlier) in after.lines().zip(before.lines()) {
            assert!(row.starts_with(earlier), "{name}: {row}");
        }
    }
}

#[test]
fn a_damaged_file_is_not_taken_for_an_absent_one() {
    for (archive, name) in [
        ("record-ecd01ef6.tar.gz", "origin.toml"),
        ("record-ecd01ef6.tar.gz", "source.toml"),
        ("answer-7c18b02d.tar.gz", "answer/answer.toml"),
    ] {
        let place = &unpack(archive);
        fs::write(place.path("out").join(name), "<<<<<<< HEAD").unwrap();
        let output = place
            .bench(&["plot", "out", "-o", "fit.svg"])
            .output()
            .unwrap();
        let text = crate::common::stderr(&output) + &crate::common::stdout(&output);
        assert!(text.contains(name), "{text}");
    }
}

#[test]
fn slow_a_sweep_of_7c18b02d_opens_and_resumes_into_a_record() {
    let place = &unpack("answer-7c18b02d.tar.gz");
    let released = answer(place, "out");
    assert_eq!(status(place, "plot out --fail-if unmet"), 0);
    assert_answer_is(place, &released);
    if !has(Tool::Go) {
        return;
    }

    let rows = place.records();
    assert_eq!(
        status(place, "sweep --spec out --out out --answer-only --no-plots"),
        0
    );
    assert_eq!(place.records(), rows);
    assert_eq!(
        answer(place, "out")["batch_timeout_ms"],
        released["batch_timeout_ms"]
    );
    let copy = assert_copy_agrees(place, "out");
    assert_copy_resumes(place, "out", &copy);

    fs::write(place.path(&copy).join("all-runs.csv"), "").unwrap();
    let output = place.bench(&["compare", "out", &copy]).output().unwrap();
    assert!(crate::common::stderr(&output).contains("all-runs.csv"));
}

/// Resumes the sweep of a Go node in `out`, and a copy of it. Neither may change the rows or the settings in `record`.
fn assert_resumes_unchanged(place: &Place, record: &[String; 3]) {
    if !has(Tool::Go) {
        return;
    }

    assert_eq!(
        status(place, "sweep --spec out --out out --answer-only --no-plots"),
        0
    );
    assert_is_migrated(place, record);
    let copy = assert_copy_agrees(place, "out");
    assert_copy_resumes(place, "out", &copy);
}

/// The sweep has 200, 400 and 800 ms with one run, and then 600 ms with five, of which two are missing.
#[test]
fn slow_the_plan_of_b8d9cf7a_is_read_as_it_is_and_resumes_and_a_list_gets_its_runs() {
    let place = &unpack("plan-b8d9cf7a.tar.gz");
    let record = read_record(place, "out");
    let gate = "plot out --fail-if msgs_per_op>100";
    let (gate_status, screen) = status_and_screen(place, gate);
    assert!(
        gate_status == 4 && screen.contains("6 of 8 runs"),
        "{screen}"
    );
    assert_eq!(read_record(place, "out"), record);

    for (list, rows, names_runs) in [
        ("", 8, true),
        ("--batch-timeout 200,400,600,800", 20, true),
        ("--batch-timeout 900 --runs 6", 26, false),
        ("--batch-timeout 200,400", 26, false),
    ] {
        let mut sweep = place.bench(&["sweep", "--out", "out", "--no-plots"]);
        let output = sweep.args(list.split_whitespace()).output().unwrap();
        let screen = stderr(&output);
        assert!(output.status.success(), "{screen}");
        assert_eq!(records(&place.path("out")).len(), rows, "{list}");
        let inherited = screen.lines().find(|line| line.starts_with("From "));
        assert_eq!(
            inherited.unwrap().contains("--runs"),
            names_runs,
            "{screen}"
        );
    }
    assert_eq!(status(place, gate), 0);
}

#[test]
fn slow_an_unfinished_extension_of_9789f61d_is_read_as_it_is_and_resumes_also_in_a_clone() {
    let place = &unpack("extension-9789f61d.tar.gz");
    let record = read_record(place, "out");
    fs::create_dir(place.path("clone")).unwrap();
    for (name, text) in RECORD.iter().zip(&record) {
        fs::write(place.path("clone").join(name), text).unwrap();
    }

    for folder in ["out", "clone"] {
        let gate = format!("plot {folder} --fail-if msgs_per_op>100");
        let (gate_status, screen) = status_and_screen(place, &gate);
        assert!(
            gate_status == 4 && screen.contains("12 of 68 runs"),
            "{screen}"
        );
        assert_eq!(read_record(place, folder), record);
        assert_eq!(
            place.path(folder).join("extension.toml").exists(),
            folder == "out"
        );

        assert_eq!(status(place, &format!("sweep --out {folder}")), 0);
        assert_eq!(records(&place.path(folder)).len(), 8 + 60);
        assert_eq!(status(place, &gate), 0);
        assert!(!place.path(folder).join("extension.toml").exists());
    }
}

/// Removes the columns that the stored tables lack.
fn without_newer_columns(table: &str) -> String {
    let mut reader = csv::ReaderBuilder::new()
        .has_headers(false)
        .from_reader(table.as_bytes());
    let rows: Vec<csv::StringRecord> = reader.records().map(Result::unwrap).collect();
    let mut writer = csv::Writer::from_writer(Vec::new());
    for row in &rows {
        let cells = row
            .iter()
            .zip(&rows[0])
            .filter(|(_, name)| !["spoiled_runs", "hops"].contains(name));
        writer.write_record(cells.map(|(cell, _)| cell)).unwrap();
    }
    String::from_utf8(writer.into_inner().unwrap()).unwrap()
}
