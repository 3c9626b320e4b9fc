use bench_test::options::durations::milliseconds;

use super::*;

fn table(text: &str) -> TypedTable {
    parse(text, Path::new("table.csv")).unwrap_or_else(|error| panic!("{text}: {error}"))
}

fn error(text: &str) -> String {
    parse(text, Path::new("table.csv")).unwrap_err().to_string()
}

/// Returns the timeout and the median of each row.
fn points(text: &str) -> Vec<[Option<f64>; 2]> {
    let point =
        |it: &RunRecord| [it.run.batch_timeout, it.latency(Quantile::P50)].map(|it| it.map(milliseconds));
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
    ] {
        assert_eq!(points(text), [[Some(50.0), Some(205.5)], [Some(300.0), Some(1234.0)]], "{text}");
    }
}

#[test]
fn what_a_table_lacks_is_unknown() {
    let TypedTable { records, notes } =
        table("T,msgs-per-op,max latency,mean\n5,2.125,n/a,1\n5,3,70,2\n9,crashed,,\n");
    assert_eq!(
        notes[0],
        r#"read "T" as batch timeout, "msgs-per-op" as msgs/op, "max latency" as max latency"#
    );
    assert_eq!(notes[1], r#"columns not used: "mean""#);
    let [first, second, failed] = &records[..] else { panic!("{records:?}") };
    assert_eq!((first.msgs_per_op(), first.latency(Quantile::Max)), (Some(2.125), None));
    assert_eq!((second.run.repetition, second.latency(Quantile::P50)), (2, None));
    assert!(!first.run.has_settings() && !first.has_verdict() && first.engine().is_empty());
    assert_eq!(failed.measured.status, Status::Invalid);
}

#[test]
fn parameters_are_told_from_measurements() {
    let names =
        |text| table(text).records[0].run.parameters.iter().map(|it| it.0.clone()).collect::<Vec<_>>();
    assert_eq!(names("run,max fanout,median,cpu\n1,2,500,7\n2,3,400,9\n"), ["max_fanout"]);
    assert_eq!(names("topology,timeout,max,cpu\na,1,5,1\na,2,6,2\nb,1,7,3\nb,2,8,4\n"), ["topology"]);
    assert_eq!(names("timeout,fanout,max\n50,1,5\n50,2,6\n"), ["fanout"]);
    assert_eq!(names("fanout,hops,max,fast\n1,9,5,no\n2,5,6,no\n3,4,7,yes\n4,3,8,yes\n"), ["fanout"]);
    assert_eq!(names("latency (ms),max\n10,50\n20,90\n"), ["latency"]);
    assert!(names("timeout,max,cpu\n1,5,1\n1,6,2\n2,7,3\n").is_empty());
}

#[test]
fn one_error_names_all_that_is_missing_or_ambiguous() {
    let all = error("name,colour,seed\na,red,1\nb,blue,2\n");
    assert!(all.contains("no parameter") && all.contains("no metric"), "{all}");
    let all = error("timeout,median,p50,max\n0.1,1,2,955\n0.2,soon,2,1.254\n0.3,1,2,1,500\n");
    for part in [
        "\"median\" and \"p50\"",
        "line 3, column \"median\": \"soon\"",
        "line 4 has 5 cells",
        "\"timeout (s)\"",
    ] {
        assert!(all.contains(part), "{part}: {all}");
    }
    assert!(error("timeout;max\n100;955\n200;1.254\n").contains("\"1.254\" may be a fraction or thousands"));
    assert!(error("timeout,max\n100,-5\n200,7\n").contains("\"-5\" is not a number"));
}
