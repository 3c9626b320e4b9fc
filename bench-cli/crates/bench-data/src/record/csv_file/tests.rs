use std::fs;

use bench_evidence::options::value::ParameterValue;
use jiff::Timestamp;

use super::*;
use crate::examples::example;
use crate::record::Status;

fn written(rows: &[RunRecord]) -> String {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("sweep.csv");
    let mut file = CsvFile::open(&path, ParameterColumns::default(), false, true)
        .unwrap()
        .0;
    rows.iter().for_each(|row| file.append(row).unwrap());
    std::fs::read_to_string(path).unwrap()
}

#[test]
fn rows_read_back_as_they_were() {
    let failed = example(100, 2).with(|record| {
        record.measured.status = Status::Crashed;
        record.measured.figures = None;
    });
    let rows = vec![example(50, 1), failed];
    let read = parse(&written(&rows)).unwrap();
    assert_eq!(read.records, rows);
    assert_eq!(read.torn_line, None);
}

#[test]
fn a_torn_last_line_is_no_row() {
    let text = written(&[example(50, 1), example(100, 1)]);
    // Only the final newline is missing, as some spreadsheets save it.
    assert_eq!(parse(text.trim_end()).unwrap().records.len(), 2);
    for cut in 2..40 {
        let read = parse(&text[..text.len() - cut]).unwrap();
        assert_eq!(read.records, [example(50, 1)]);
        assert_eq!(read.torn_line, Some(3));
    }
}

#[test]
fn a_reason_of_several_lines_stays_on_one() {
    let reason = "first\nsecond\r\n\u{1b}third".to_owned();
    let row = example(50, 1).with(|record| record.measured.reason = reason);
    let text = written(&[row]);
    assert_eq!(text.lines().count(), 2);
    assert_eq!(
        parse(&text).unwrap().records[0].measured.reason,
        "first second third"
    );
}

#[test]
fn other_files_are_refused_with_the_reason() {
    let message = |text: &str| format!("{:#}", parse(text).unwrap_err());
    assert!(message("").contains("it is empty"));
    assert!(message("a,b\n1,2\n").contains("no column \"batch_timeout_ms\""));
    let broken = written(&[example(50, 1)]).replace(",50,1,ok,", ",fifty,1,ok,");
    let said = message(&broken);
    assert!(
        said.contains("line 2, column batch_timeout_ms: \"fifty\" is not a number"),
        "{said}"
    );
    for (column, number, problem) in [
        (
            "repetition",
            "1.5",
            "\"1.5\" is too large or not a whole number",
        ),
        ("msgs_per_op", "inf", "\"inf\" is not a finite number"),
        ("msgs_per_op", "NaN", "\"NaN\" is not a finite number"),
        ("stable_max_ms", "1e999", "\"1e999\" is not a finite number"),
        (
            "msgs_per_op",
            "\"1,500\"",
            "\"1,500\" may have a decimal comma; write a point, or no comma",
        ),
        (
            "started_at",
            "1/2/26",
            "\"1/2/26\" is not a time such as 2026-11-28T09:30:00Z",
        ),
        (
            "started_at",
            "1/2/26 3:04",
            "\"1/2/26 3:04\" may be 1 February or 2 January; save the column in the format",
        ),
    ] {
        let said = message(&with_field(
            &written(&[example(50, 1), example(100, 1)]),
            column,
            number,
        ));
        assert!(
            said.contains(&format!("line 3, column {column}: {problem}")),
            "{said}"
        );
    }
}

/// Replaces the value of `column` in the last line of `text`.
fn with_field(text: &str, column: &str, field: &str) -> String {
    let place = text
        .lines()
        .next()
        .unwrap()
        .split(',')
        .position(|name| name == column)
        .unwrap();
    let (above, last) = text.trim_end().rsplit_once('\n').unwrap();
    let mut fields: Vec<&str> = last.split(',').collect();
    fields[place] = field;
    format!("{above}\n{}\n", fields.join(","))
}

#[test]
fn a_file_means_the_same_whoever_saved_it() {
    let failed = example(100, 2).with(|record| {
        record.measured.status = Status::Crashed;
        record.measured.figures = None;
    });
    let parameters = vec![
        ("push".to_owned(), ParameterValue::word("true")),
        ("share".to_owned(), ParameterValue::number(0.5)),
    ];
    // Only the second date reveals the order of day and month.
    let rows = [
        (example(50, 1), "2026-12-05T09:30:00Z"),
        (failed, "2026-11-28T13:30:00Z"),
    ];
    let rows = rows.map(|(row, time)| {
        row.with(|record| {
            record.run.parameters = parameters.clone();
            record.measured.started_at = Some(time.parse().unwrap());
        })
    });
    let columns = ParameterColumns::of(rows.iter().map(|row| &row.run));
    let lines: Vec<u8> = rows
        .iter()
        .flat_map(|row| columns::line(row, &columns))
        .collect();
    let clean = columns::header(&columns) + "\n" + std::str::from_utf8(&lines).unwrap();
    let last = clean.lines().next().unwrap().matches(',').count();
    // Rewrites the file with another delimiter, passing each field through `change`.
    let saved = |delimiter: &str, change: &dyn Fn(&str) -> String| -> String {
        let line = |line: &str| {
            line.split(',')
                .map(change)
                .collect::<Vec<_>>()
                .join(delimiter)
                + "\n"
        };
        clean.lines().map(line).collect()
    };
    let is_number = |field: &str| field.parse::<f64>().is_ok();
    let with_comma = |field: &str| {
        if is_number(field) {
            field.replace('.', ",")
        } else {
            field.to_owned()
        }
    };
    let quoted = |field: &str| {
        if field.contains(',') {
            format!("\"{field}\"")
        } else {
            field.to_owned()
        }
    };
    let shouted = |field: &str| {
        if field == "true" {
            "TRUE".to_owned()
        } else {
            field.to_owned()
        }
    };
    let with_time =
        |field: &str, form| Some(field.parse::<Timestamp>().ok()?.strftime(form).to_string());
    let in_german = |field: &str| match field {
        "true" => "WAHR".to_owned(),
        _ => with_time(field, "%d.%m.%Y %H:%M").unwrap_or_else(|| with_comma(field)),
    };
    let in_british =
        |field: &str| with_time(field, "%d/%m/%Y %H:%M").unwrap_or_else(|| shouted(field));
    let in_american =
        |field: &str| with_time(field, "%-m/%-d/%y %-I:%M %p").unwrap_or_else(|| shouted(field));
    let in_r = |field: &str| match field {
        "" => "NA".to_owned(),
        "true" => "TRUE".to_owned(),
        _ if is_number(field) => field.to_owned(),
        _ => format!("\"{field}\""),
    };
    let in_pandas = |field: &str| match field.parse::<u32>() {
        Ok(number) => format!("{number}.0"),
        Err(_) => field.replace("true", "True"),
    };
    let numbered = |text: String| -> String {
        let number = |(row, line)| {
            if row == 0 {
                format!("\"\",{line}\n")
            } else {
                format!("\"{row}\",{line}\n")
            }
        };
        text.lines().enumerate().map(number).collect()
    };
    for (how, text) in [
        ("clean", clean.clone()),
        (
            "Excel",
            saved(",", &|field| {
                shouted(
                    field
                        .strip_suffix(".0")
                        .filter(|_| is_number(field))
                        .unwrap_or(field),
                )
            }),
        ),
        (
            "Excel, German",
            saved(";", &in_german).replace('\n', "\r\n"),
        ),
        ("Excel, British", saved(",", &in_british)),
        ("Excel, American", saved(",", &in_american)),
        (
            "LibreOffice, German",
            saved(",", &|field| quoted(&with_comma(field))),
        ),
        ("Google Sheets", clean.trim_end().replace('\n', "\r\n")),
        ("tabs", clean.replace(',', "\t")),
        ("spaces", clean.replace(',', " , ")),
        (
            "capitals",
            clean.replacen(
                &columns::header(&columns),
                &columns::header(&columns).to_uppercase(),
                1,
            ),
        ),
        (
            "words",
            clean
                .replacen("batch_timeout_ms", "Batch Timeout Ms", 1)
                .replacen("node_args", "Node Args", 1),
        ),
        ("pandas", saved(",", &in_pandas)),
        ("R", numbered(saved(",", &in_r))),
        ("title", format!("My sweep{}\n\n{clean}", ",".repeat(last))),
        (
            "empty rows",
            clean.replace('\n', &format!("\n{}\n\n", ",".repeat(last))),
        ),
        ("empty columns", clean.replace('\n', ",,\n")),
    ] {
        let read = parse(&text).unwrap_or_else(|error| panic!("{how}: {error:#}\n{text}"));
        assert_eq!(read.records, rows, "{how}\n{text}");
        assert_eq!(read.torn_line, None, "{how}");
    }
    let joined = parse(&format!("{clean}{}", written(&[example(50, 3)]))).unwrap();
    assert_eq!(joined.records, [&rows[..], &[example(50, 3)]].concat());
}

#[test]
fn messages_name_the_right_line() {
    let clean = written(&[example(50, 1), example(100, 1)]).replace(",100,1,ok,", ",100,1,fine,");
    for (text, line) in [
        (clean.clone(), 3),
        (clean.replace('\n', "\r\n"), 3),
        (format!("Title\n\n{clean}"), 5),
        (clean.replace('\n', "\n\n"), 5),
    ] {
        let said = parse(&text).unwrap_err().to_string();
        assert!(
            said.starts_with(&format!("line {line}, column status: ")),
            "{said}"
        );
    }
}

fn open(path: &Path) -> anyhow::Result<(CsvFile, Rows)> {
    CsvFile::open(path, ParameterColumns::default(), false, true)
}

#[test]
fn a_file_is_continued_after_its_last_whole_row() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("sweep.csv");
    let text = written(&[example(50, 1), example(100, 1)]);
    for cut in [0, 1, 10] {
        fs::write(&path, &text[..text.len() - cut]).unwrap();
        let (
            mut file,
            Rows {
                records: rows,
                torn_line,
                ..
            },
        ) = open(&path).unwrap();
        assert_eq!(
            (rows.len(), torn_line),
            if cut < 2 { (2, None) } else { (1, Some(3)) }
        );
        file.append(&example(200, 1)).unwrap();
        let read = read(&path).unwrap();
        assert_eq!((read.records.len(), read.torn_line), (rows.len() + 1, None));
        assert_eq!(read.records.last(), Some(&example(200, 1)));
    }
    // A torn header.
    fs::write(&path, &text[..30]).unwrap();
    open(&path).unwrap().0.append(&example(50, 1)).unwrap();
    assert_eq!(
        fs::read_to_string(&path).unwrap(),
        written(&[example(50, 1)])
    );
}

#[test]
fn sweeps_of_other_versions_are_left_alone() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("sweep.csv");
    let other = written(&[example(50, 1)]).replacen("\n", ",more\n", 1);
    let other = other.trim_end().to_owned() + ",1\n";
    for (text, problem) in [
        ("kept\n", "no column"),
        ("kept", "it is empty"),
        (other.as_str(), "column \"more\""),
    ] {
        fs::write(&path, text).unwrap();
        let refused = format!("{:#}", open(&path).unwrap_err());
        assert!(refused.contains(problem), "{refused}");
        assert_eq!(fs::read_to_string(&path).unwrap(), text);
    }
    CsvFile::open(&path, ParameterColumns::default(), true, true)
        .unwrap()
        .0
        .append(&example(50, 1))
        .unwrap();
    assert_eq!(
        fs::read_to_string(&path).unwrap(),
        written(&[example(50, 1)])
    );
}

#[test]
fn a_file_in_another_form_is_left_alone_until_a_row_is_added() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("sweep.csv");
    let rows = [example(50, 1), example(100, 1)];
    let text = written(&rows);
    // An earlier version has neither series nor host.
    let earlier: String = text
        .lines()
        .map(|line| line.rsplitn(3, ',').last().unwrap().to_owned() + "\n")
        .collect();
    for there in [text.replace(',', ";"), text.replace('\n', "\r\n"), earlier] {
        fs::write(&path, &there).unwrap();
        drop(open(&path).unwrap());
        assert_eq!(fs::read_to_string(&path).unwrap(), there);
        let (mut file, read) = open(&path).unwrap();
        assert_eq!(read.records.len(), 2);
        file.append(&example(200, 1)).unwrap();
        file.append(&example(400, 1)).unwrap();
        let now = fs::read_to_string(&path).unwrap();
        assert!(now.starts_with(text.lines().next().unwrap()), "{now}");
        assert_eq!(parse(&now).unwrap().records.len(), 4);
    }
}

#[test]
fn a_row_is_not_appended_in_another_encoding_than_the_files() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let utf16: Vec<u8> = format!("\u{feff}{}", written(&[example(50, 1)]))
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    fs::write(&file, utf16).unwrap();
    open(file.path())
        .unwrap()
        .0
        .append(&example(100, 1))
        .unwrap();
    assert_eq!(
        read(file.path()).unwrap().records,
        [example(50, 1), example(100, 1)]
    );
}

#[test]
fn two_sweeps_do_not_write_to_one_file() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("sweep.csv");
    let (mut file, _) = open(&path).unwrap();
    assert!(
        open(&path)
            .unwrap_err()
            .to_string()
            .starts_with("another sweep is writing to")
    );
    file.rewrite(&[example(50, 1)]).unwrap();
    file.append(&example(100, 1)).unwrap();
    assert!(open(&path).is_err());
    drop(file);
    assert_eq!(
        open(&path).unwrap().1.records,
        [example(50, 1), example(100, 1)]
    );
    assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
}

#[test]
fn a_file_that_was_replaced_is_not_taken_for_the_one_at_its_path() {
    let directory = tempfile::tempdir().unwrap();
    let [path, other] = ["sweep.csv", "other.csv"].map(|name| directory.path().join(name));
    let file = open_locked(&path).unwrap();
    assert!(file.is_at_path());
    fs::write(&other, "").unwrap();
    fs::rename(&other, &path).unwrap();
    assert!(!file.is_at_path());
    fs::remove_file(&path).unwrap();
    assert!(!file.is_at_path());
    assert!(open_locked(&path).unwrap().is_at_path());
}
