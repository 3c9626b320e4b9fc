use bench_evidence::options::durations::milliseconds;

use super::*;

fn table(text: &str) -> TypedTable {
    parse(text, Path::new("table.csv")).unwrap_or_else(|error| panic!("{text}: {error}"))
}

fn error(text: &str) -> String {
    parse(text, Path::new("table.csv")).unwrap_err().to_string()
}

/// Returns the timeout and the median of each row.
fn points(text: &str) -> Vec<[Option<f64>; 2]> {
    let point = |it: &RunRecord| {
        [it.run.batch_timeout, it.latency(Quantile::P50)].map(|it| it.map(milliseconds))
    };
    table(text).records.iter().map(point).collect()
}

#[test]
fn every_spelling_gives_the_same_points() {
    for text in [
        "batch_timeout_ms,stable_p50_ms\n50,205.5\n300,1234",
        "Batch timeout (ms),Median latency (ms)\r\n50,205.5\r\n300,\"1,234\"\r\n",
        "Median latency, by timeout\n\nnodes,25\nTimeout (s),latency p50\n0.05,205.5\n0.3,1 234\nTotal,1439.5\n",
        "timeout;median\n50;205,5\n300;1.234\n;\nAverage;719,75\n",
        "timeout\tmedian\ns\ts\n0,05\t0,2055\n0,3\t1,234\n",
        "timeout,median\n(ms),[s]\n50,0.2055\n300,1.234\n",
        "# Runs\n\nSome text, 2 runs.\n\n| **Interval** | `p50` |\n|---:|:-:|\n| 50 ms | ~205.5ms |\n| **0.3s** | **1.234 s** |\n",
        "run   flush interval   50th percentile\n1     50               205.5 ± 3\n2     300              1'234\n",
        "batchTimeoutMs medianLatency\n50 205.5\n300 1234\n",
        "median,max batch delay,notes\n205.5,50,first try\n1234,300,\n",
        "timeout,median\n50,205.5\n100,n/a\n200,-\n300,1234\nmeasured on a laptop\n",
        "timeout|median\n50|205.5\n300|1234\n\ntimeout|max\n50|1\n",
        "timeout,median\n\n50,205.5\n\n300,1234\n",
        "timeout,median\n50,205.5\ntimeout,median\n300,1234\n",
        "timeout,0,0.5,0.95,0.99,1\n50,0,205.5,300,310,320\n300,0,1234,1300,1310,1320\n",
        "timeout;0,5;1\n50;205,5;320\n300;1234;1320\n",
        "timeout,50%,max\n50,205.5,320\n300,1234,1320\n",
        "|Metric|50ms|0.3 s|\n|-|-|-|\n|msgs/op|20|9|\n|Median latency|205.5|1234|\n",
        "Timeout (ms),50,300\n0,0,0\n0.5,205.5,1234\n1,320,1320\n",
        "Metric,A,B\ninterval,50,300\nmedian,205.5,1234\n",
        "|timeout|median (<1s)|max (target: < 2 s)|\n|goal|< 1 s|< 2 s|\n|50|205.5|320|\n|300|1234|1320|\n",
        "|timeout|median|\n|50|205.5|\n|300|1234|\n\nRun `a | b` 2 times.\n\n|#|Challenge|Done|\n|1|Echo|yes|\n",
        "timeout,median (max 1s)\n50,205.5\n300,1234\n",
        "timeout   median   notes\n50        205.5    first try\n300       1234\n",
    ] {
        assert_eq!(
            points(text),
            [[Some(50.0), Some(205.5)], [Some(300.0), Some(1234.0)]],
            "{text}"
        );
    }
}

#[test]
fn what_a_table_lacks_is_unknown() {
    let TypedTable { records, notes, .. } =
        table("T,msgs-per-op,max latency,mean\n5,2.125,n/a,1\n5,3,70,2\n9,crashed,,\n");
    assert_eq!(
        notes[0],
        r#"read "T" as batch timeout, "msgs-per-op" as msgs/op, "max latency" as max latency"#
    );
    assert_eq!(notes[1], r#"columns not used: "mean""#);
    let [first, second, failed] = &records[..] else {
        panic!("{records:?}")
    };
    assert_eq!(
        (first.msgs_per_op(), first.latency(Quantile::Max)),
        (Some(2.125), None)
    );
    assert_eq!(
        (second.run.repetition, second.latency(Quantile::P50)),
        (2, None)
    );
    assert!(!first.run.has_settings() && !first.has_verdict() && first.engine().is_empty());
    assert_eq!(failed.measured.status, Status::Invalid);
}

#[test]
fn parameters_are_told_from_measurements() {
    let names = |text| {
        table(text).records[0]
            .run
            .parameters
            .iter()
            .map(|it| it.0.clone())
            .collect::<Vec<_>>()
    };
    assert_eq!(
        names("run,max fanout,median,cpu\n1,2,500,7\n2,3,400,9\n"),
        ["max_fanout"]
    );
    assert_eq!(
        names("topology,timeout,max,cpu\na,1,5,1\na,2,6,2\nb,1,7,3\nb,2,8,4\n"),
        ["topology"]
    );
    assert_eq!(names("timeout,fanout,max\n50,1,5\n50,2,6\n"), ["fanout"]);
    assert_eq!(
        names("fanout,hops,max,fast\n1,9,5,no\n2,5,6,no\n3,4,7,yes\n4,3,8,yes\n"),
        ["fanout"]
    );
    assert_eq!(names("latency (ms),max\n10,50\n20,90\n"), ["latency"]);
    assert!(names("timeout,max,cpu\n1,5,1\n1,6,2\n2,7,3\n").is_empty());
}

#[test]
fn one_error_names_all_that_is_missing_or_ambiguous() {
    let all = error("name,colour,seed\na,red,1\nb,blue,2\n");
    assert!(
        all.contains("no parameter") && all.contains("no metric"),
        "{all}"
    );
    let all = error("timeout,median,p50,max\n0.1,1,2,955\n0.2,soon,2,1.254\n0.3,1,2,1,500\n");
    for part in [
        "\"median\" and \"p50\"",
        "line 3, column \"median\": \"soon\"",
        "line 4 has 5 cells",
        "\"timeout (s)\"",
    ] {
        assert!(all.contains(part), "{part}: {all}");
    }
    assert!(
        error("timeout;max\n100;955\n200;1.254\n")
            .contains("\"1.254\" may be a fraction or thousands")
    );
    assert!(error("timeout,max\n100,-5\n200,7\n").contains("\"-5\" is not a number"));
}

/// Returns the series, the repetition and the median of each row.
fn series(text: &str) -> Vec<String> {
    let row = |it: &RunRecord| {
        let values = it
            .run
            .parameters
            .iter()
            .map(|(_, value)| format!(" {value}"))
            .collect::<String>();
        format!("{}{values} #{}", it.series(), it.run.repetition)
    };
    table(text).records.iter().map(row).collect()
}

#[test]
fn rows_are_repetitions_only_if_nothing_known_differs() {
    for (text, expected) in [
        ("timeout,max\n1,5\n1,6\n", ["table #1", "table #2"]),
        (
            "## Tree\n\nIt is slow.\n\n|timeout|max|\n|1|5|\n\n## Star\n|Timeout|Max|\n|2|6|\n",
            ["Tree #1", "Star #1"],
        ),
        (
            "timeout,max\nTree,\n1,5\nStar,\n2,6\n",
            ["Tree #1", "Star #1"],
        ),
        ("timeout,max\n1,5\n\n1,6\n", ["line 1 #1", "line 4 #1"]),
        (
            "timeout,max\n1,5\ntimeout,max\n1,6\n",
            ["line 1 #1", "line 3 #1"],
        ),
        (
            "design,timeout,max\ntree,1,5\nstar,1,6\n",
            ["table tree #1", "table star #1"],
        ),
        (
            "timeout,max,engine\n1,5,real\n1,6,simulated\n",
            ["table real #1", "table simulated #1"],
        ),
        (
            "timeout,max\n1,5\n# after lunch\n2,6\n",
            ["table #1", "table #1"],
        ),
        (
            "timeout,max,fast\n1,5,yes\n1,6,no\n",
            ["table #1", "table #2"],
        ),
        (
            "topology,timeout,max\ntotal,1,5\ngrid,1,6\nAverage,1,5.5\n",
            ["table total #1", "table grid #1"],
        ),
    ] {
        assert_eq!(series(text), expected, "{text}");
    }
    let notes = table("|timeout|max|\n|1|5|\n|2|6|\n\n|Fanout|msgs/op|\n|2|10|\n").notes;
    assert_eq!(notes[1], "left out: the table at line 5 (other headings)");
    let notes = table("|timeout|max|\n|100|5|\n|200|6|\n\n## Fanout\n\n|2|10|\n").notes;
    assert_eq!(notes[1], "left out: the rows from line 7 (no header)");
    assert_eq!(
        series("timeout,max,notes\n1,5,a\n1,6,b\n2,7,a\n2,8,b\n")[..2],
        ["table a #1", "table b #1"]
    );
}

#[test]
fn kilobytes_are_not_bytes() {
    let bytes = |heading| {
        table(&format!("timeout,max,{heading}\n1,5,2\n2,6,3\n")).records[0].bytes_per_op()
    };
    assert_eq!(
        [bytes("B/op"), bytes("kB/op"), bytes("KiB per op")],
        [Some(2.0), None, None]
    );
}

#[test]
fn the_axis_is_the_first_parameter() {
    let axis = table("retry_ms,branch,median\n100,2,767\n100,4,602\n200,2,1335\n200,4,1004\n").axis;
    assert_eq!(axis, Some(Parameter::User("retry".to_owned())));
    assert_eq!(
        table("branch,timeout,median\n2,100,767\n4,100,602\n2,200,900\n4,200,800\n").axis,
        None
    );
}

#[test]
fn impossible_readings_are_refused_with_their_line() {
    for (text, said) in [
        (
            "timeout,median,max\n100,450,800\n200,650,600\n",
            "line 3: the max, 600 ms, is below the median, 650 ms",
        ),
        (
            "timeout,median,max (s)\n100,450,800\n200,650,900\n",
            "line 2, column \"max (s)\": \"800\" would be 800 s",
        ),
        (
            "timeout   msgs/op   median\n100       20        450\n200                 650\n",
            "line 3 lacks a cell",
        ),
        (
            "timeout   msgs/op   median\n200                 650\n100       20        450\n",
            "line 2 lacks a cell",
        ),
        (
            "timeout;msgs/op;max\n100;20.1;800\n200;12.4;1.200\n",
            "line 3, column \"max\": \"1.200\" may be",
        ),
        (
            "Metric|100ms|200ms\nmedian|450|650\nmax|800|600\n",
            "line 3: the max, 600 ms, is below",
        ),
        (
            "Metric|100ms|200ms\nmedian|450\nmax|800|900\n",
            "line 2 lacks a cell",
        ),
        (
            "Metric|100|200\nmedian|450|650\nmax|800|900\n",
            "no parameter with several numbers",
        ),
    ] {
        assert!(error(text).contains(said), "{text}: {}", error(text));
    }
}

#[test]
fn only_a_row_that_is_known_to_be_good_passes() {
    let cases = [
        (":valid?", "true", ":unknown"),
        ("valid", "Y", "N"),
        ("status", "✅", "❌"),
        ("status", "OK", "not ok"),
        ("verdict", ":valid? true", ":valid? false"),
        ("correct", "3/3", "2/3"),
        ("result", "ok", "invalid"),
        ("notes", "nothing lost", "lost 3 values"),
        ("lost-count", "0", "41"),
    ];
    for (heading, good, bad) in cases {
        let text = format!("timeout,msgs/op,{heading}\n100,12,{good}\n800,3,{bad}\n");
        let records = super::parse(&text, "table.csv".as_ref()).unwrap().records;
        assert_eq!(
            [records[0].is_ok(), records[1].is_ok()],
            [true, false],
            "{text}"
        );
        assert!(!records[0].has_unknown_verdict(), "{text}");
    }
}

#[test]
fn a_row_with_an_unknown_verdict_has_its_figures_but_meets_no_limit() {
    let limits = crate::spec::Limits::default().with(crate::record::Metric::MsgsPerOp, Some(20.0));
    let cases = [
        ("status", "ok", "done"),
        ("status", "ok", "completed"),
        ("status", "ok", ""),
        ("status", "ok", "n/a"),
        ("valid?", "yes", "probably ok"),
        ("verdict", "pass", "best"),
        ("verdict", "pass", "meets 3e"),
        ("lost", "0", "unchecked"),
    ];
    for (heading, good, unknown) in cases {
        let text = format!("timeout,msgs/op,{heading}\n100,12,{good}\n800,3,{unknown}\n");
        let table = super::parse(&text, "table.csv".as_ref()).unwrap();
        let [passed, doubted] = &table.records[..] else {
            panic!("{text}")
        };
        assert!(
            doubted.is_ok() && doubted.msgs_per_op() == Some(3.0),
            "{text}"
        );
        assert!(
            limits.are_met_by(passed) && !limits.are_met_by(doubted),
            "{text}"
        );
        assert!(
            table
                .notes
                .last()
                .unwrap()
                .contains("never recommended: 1 row"),
            "{:?}",
            table.notes
        );
    }
}

#[test]
fn rows_without_a_parameter_are_named_designs() {
    for text in [
        "topology,max\ngrid,800\ntotal,100\n",
        "max,topology\n800,grid\n100,total\n",
        "topology,max\ngrid,800 (790–810)\ntotal,100\nTotal,900\n",
    ] {
        let table = parse(text, Path::new("table.csv")).unwrap();
        let names: Vec<String> = table.records.iter().map(RunRecord::series).collect();
        assert_eq!(names, ["grid", "total"], "{text}");
    }
}

#[test]
fn pasted_results_are_no_table() {
    let pasted = ":servers {:msg-count 11600,\n  :msgs-per-op 5.8},\n:stable-latencies {0 0,\n  0.5 550,\n  0.95 720,\n  0.99 770,\n  1 820},\n";
    assert!(error(pasted).starts_with("no header line"));

    for typed in ["|timeout|median|\n|50|205|\n", "timeout median\n50 205\n"] {
        for text in [format!("{pasted}\n{typed}"), format!("{typed}\n{pasted}")] {
            assert_eq!(points(&text), [[Some(50.0), Some(205.0)]], "{text}");
        }
    }
}

#[test]
fn the_beginning_of_a_large_file_tells_a_table_from_other_text() {
    let table = "timeout (ms),msgs/op,median\n".to_owned() + &"100,2.5,300\n".repeat(5000);

    assert!(begins_a_table(&table));
    assert!(begins_a_table(&table.replace('\n', "\r\n")));
    assert!(begins_a_table(&format!("My results\n\n{table}")));
    assert!(!begins_a_table(&"hello, world\n".repeat(5000)));
}

#[test]
fn unknown_verdicts_that_may_be_designs_are_still_not_recommended() {
    let text = "status,timeout,median\nfine,100,1\npoor,100,2\nfine,200,3\npoor,200,4";
    assert!(
        table(text)
            .records
            .iter()
            .all(RunRecord::has_unknown_verdict)
    );
}

#[test]
fn series_side_by_side_give_the_records_of_series_below_each_other() {
    let beside = "| timeout (ms) | tree: msgs/op | hub: msgs/op | tree: median (ms) | hub: median (ms) |\n|--|--|--|--|--|\n\
                  | 400 | 2.06 | 1.02 | 1638 | 269 |\n| 800 | 1.22 | 0.60 | 3373 | 485 |\n";
    let below = "series,timeout (ms),msgs/op,median (ms)\ntree,400,2.06,1638\ntree,800,1.22,3373\nhub,400,1.02,269\nhub,800,0.60,485\n";
    let [beside, below] =
        [beside, below].map(|text| parse(text, Path::new("post")).unwrap().records);
    assert_eq!(beside, below);
    assert_eq!(
        Vec::from_iter(below.iter().map(RunRecord::series)),
        ["tree", "tree", "hub", "hub"]
    );
}

#[test]
fn a_quote_that_swallows_rows_is_refused_with_its_line() {
    let table = |first: &str, second: &str| {
        let text = format!(
            "timeout,median,max,note\n200,90,300,ok\n400,200,500,{first}\n600,300,9000,{second}\n800,400,900,ok\n"
        );
        parse(&text, Path::new("table.csv")).map(|table| table.records.len())
    };
    for (first, second) in [("\"slow", "ok"), ("\"", "\""), ("\"a", "\"b\"")] {
        let error = table(first, second).unwrap_err().to_string();
        assert!(
            error.starts_with("a quote in line 3 is not closed"),
            "{error}"
        );
    }
    for (first, second) in [
        ("\"two lines,\nas Excel saves them\"", "ok"),
        ("a 5\" disk", "\"a, b\""),
    ] {
        assert_eq!(table(first, second).unwrap(), 4, "{first}");
    }
}
