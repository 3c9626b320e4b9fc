use std::fs;
use std::path::Path;

use bench_evidence::routes::{Cost, MessageUses, Routes, Slowest};

use crate::examples::example;
use crate::record::details::{self, SideTables};
use crate::record::parameter_columns::ParameterColumns;
use crate::record::{Details, Distribution, LATENCIES_FILE, ROUTES_FILE, RunRecord};

const FILES: [&str; 2] = [LATENCIES_FILE, ROUTES_FILE];

fn record(repetition: u32) -> RunRecord {
    let cost = Cost {
        hops: 2,
        waited_ms: 30,
        network_ms: 200,
    };
    let routes = Routes {
        median: cost,
        first_wait_ms: Some(20),
        last_wait_ms: 0,
        slowest: Slowest {
            value: 17,
            nodes: vec!["n1".to_owned()],
            cost,
        },
        messages: MessageUses {
            new: 3,
            known: 4,
            empty: 5,
            empty_type: "ack".to_owned(),
        },
    };
    let details = Details::of_latencies(Distribution::of(&[200, 300]), Some(Ok(routes)));
    example(50, repetition).with(|record| record.measured.details = details)
}

/// Appends the runs with these repetitions, and returns the warnings.
fn resume(folder: &Path, repetitions: &[u32]) -> String {
    let mut file = SideTables::open(folder, ParameterColumns::default(), false).unwrap();
    file.append(&repetitions.iter().copied().map(record).collect::<Vec<_>>())
        .unwrap();
    file.warnings().join("\n")
}

/// Returns a folder with two runs whose file `name` has been changed, and the bytes of that file.
fn changed(name: &str, change: &dyn Fn(&str) -> Vec<u8>) -> (tempfile::TempDir, Vec<u8>) {
    let folder = tempfile::tempdir().unwrap();
    resume(folder.path(), &[1, 2]);
    let path = folder.path().join(name);
    let bytes = change(&fs::read_to_string(&path).unwrap());
    fs::write(path, &bytes).unwrap();
    (folder, bytes)
}

fn without_column(text: &str, index: usize) -> String {
    let line = |line: &str| {
        let mut fields: Vec<&str> = line.split(',').collect();
        fields.remove(index);
        fields.join(",") + "\n"
    };
    text.lines().map(line).collect()
}

#[test]
fn a_damaged_file_is_reported_backed_up_and_repaired() {
    type Change = fn(&str) -> String;
    let cases: [(Change, &str, usize); 7] = [
        (
            |text| without_column(text, 3),
            "(line 1: there is no column \"repetition\")",
            0,
        ),
        (
            |text| {
                text.replace(",p0,", ",q0,")
                    .replace(",waited_ms,", ",wait,")
            },
            "(line 1: there is no column",
            0,
        ),
        (
            |text| {
                text.replace(",p1,", ",p2,")
                    .replace(",hops,", ",network_ms,")
            },
            "there are two columns",
            0,
        ),
        (
            |text| text.replacen(",200,", ",200 ms,", 1),
            "(line 2, column ",
            1,
        ),
        (|text| text[..text.len() - 20].to_owned(), "is cut off", 1),
        // A stored table may have rows after a torn line.
        (
            |text| text[..text.len() - 20].to_owned() + "\n",
            "(line 3 has ",
            1,
        ),
        (
            |text| text.replace('\n', ",note\n"),
            "has an unknown column \"note\"",
            2,
        ),
    ];
    for (name, (change, problem, kept)) in FILES
        .into_iter()
        .flat_map(|name| cases.map(|case| (name, case)))
    {
        let (folder, bytes) = changed(name, &|text| change(text).into());
        let folder = folder.path();
        let said = details::warnings(folder, &[]).concat();
        assert_eq!(
            said.contains(problem) && said.contains(name),
            kept < 2,
            "{name}: {said}"
        );
        let said = resume(folder, &[3]);
        assert!(
            said.contains(problem) && said.contains(&format!("{name}.1.bak")),
            "{name}: {said}"
        );
        assert_eq!(
            fs::read(folder.join(format!("{name}.1.bak"))).unwrap(),
            bytes
        );
        assert_eq!(
            fs::read_to_string(folder.join(name))
                .unwrap()
                .lines()
                .count(),
            2 + kept,
            "{said}"
        );
        let (found, unread) = details::read(folder);
        assert_eq!(
            (found.get(&record(3).run.identity()), unread),
            (Some(&record(3).measured.details), 0)
        );

        fs::write(folder.join(name), &bytes).unwrap();
        assert!(
            resume(folder, &[]).contains(&format!("{name}.2.bak")),
            "a backup is never overwritten"
        );
    }
}

#[test]
fn percentiles_that_are_cut_within_the_last_field_are_no_row() {
    let (folder, _) = changed(LATENCIES_FILE, &|text| text[..text.len() - 2].into());
    assert!(
        details::warnings(folder.path(), &[])
            .concat()
            .contains("is cut off")
    );
}

#[test]
fn a_file_in_another_form_is_converted_when_a_row_is_added() {
    type Change = fn(&str) -> Vec<u8>;
    let changes: [Change; 5] = [
        |text| text.replace(',', ";").into(),
        |text| text.trim_end().into(),
        |text| {
            format!("\u{feff}{text}")
                .encode_utf16()
                .flat_map(u16::to_le_bytes)
                .collect()
        },
        |text| format!("Title\n\n{text}").into(),
        |text| format!("{text}{}\n", text.lines().next().unwrap()).into(),
    ];
    let clean = tempfile::tempdir().unwrap();
    resume(clean.path(), &[1, 2, 3]);
    for (name, change) in FILES
        .into_iter()
        .flat_map(|name| changes.map(|change| (name, change)))
    {
        let (folder, bytes) = changed(name, &change);
        let now = || fs::read(folder.path().join(name)).unwrap();
        assert_eq!((resume(folder.path(), &[]), now()), (String::new(), bytes));
        assert_eq!(
            (resume(folder.path(), &[3]), now()),
            (String::new(), fs::read(clean.path().join(name)).unwrap())
        );
    }
}

#[test]
fn a_row_that_no_longer_matches_its_run_is_reported_and_kept() {
    for name in FILES {
        let (folder, _) = changed(name, &|text| text.replacen(",grid,", ",line,", 1).into());
        let folder = folder.path();
        let said = details::warnings(folder, &[record(1), record(2)]).concat();
        assert!(
            said.starts_with("no run has the settings of 1 row of ") && said.contains(name),
            "{said}"
        );
        assert_eq!(details::warnings(folder, &[record(2)]), [""; 0]);
        SideTables::open(folder, ParameterColumns::default(), false)
            .unwrap()
            .rewrite(&[record(2)])
            .unwrap();
        let text = fs::read_to_string(folder.join(name)).unwrap();
        assert!(
            text.lines().count() == 3 && text.contains(",line,"),
            "{text}"
        );
    }
}

#[test]
fn a_foreign_file_stays_and_is_reported() {
    for text in ["from,to\nA,B\n", "mine"] {
        let (folder, bytes) = changed(ROUTES_FILE, &|_| text.into());
        assert!(
            resume(folder.path(), &[3]).contains("routes.csv cannot be read: there is no column")
        );
        drop(SideTables::open(folder.path(), ParameterColumns::default(), true).unwrap());
        assert_eq!(fs::read(folder.path().join(ROUTES_FILE)).unwrap(), bytes);
    }
}
