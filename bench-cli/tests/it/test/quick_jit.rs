//! In simulated time, the JVM and .NET get their quick compilers only. Plans and rows from before that choice replay without it.
#![cfg(simulated)]

use std::fs;

use bench_evidence::options::command_line::Reader;
use bench_sweep::store::Snapshot;

use crate::common::scripts::write_python_node;
use crate::common::tool::{Tool, has};
use crate::common::{Place, bench, records, stderr, write_csv};

/// An echo node that logs the options that `java` and `dotnet` would pick up.
const NODE: &str = r#"import os
print(os.environ.get("JDK_JAVA_OPTIONS"), os.environ.get("DOTNET_TC_CallCounting"), file=sys.stderr, flush=True)
for line in sys.stdin:
    m = json.loads(line); b = m["body"]
    reply = {"type": b["type"] + "_ok", "in_reply_to": b["msg_id"], "echo": b.get("echo")}
    print(json.dumps({"src": m["dest"], "dest": m["src"], "body": reply}), flush=True)
"#;
const FLAGS: &str = "-w echo --node-count 1 --time-limit 1 --seed 1";

fn run(place: &Place, line: &str) {
    write_python_node(&place.path("node.py"), NODE);
    let output = bench(place.0.path(), &format!("{line} --bin node.py --no-plots"));
    assert!(output.status.success(), "{line}: {}", stderr(&output));
}

#[test]
fn a_plan_has_the_quick_compiler_only_if_it_says_so() {
    if !has(Tool::Python) {
        return;
    }
    let place = Place::new();
    let is_quick = |flags: &str| {
        run(&place, &format!("test {flags}"));
        let log = fs::read_to_string(place.path("store/latest/node-logs/n0.log")).unwrap();
        let is_quick = log.contains("-XX:TieredStopAtLevel=1");
        assert!(
            log.contains(if is_quick { " 0\n" } else { "None None\n" }),
            "{log}"
        );
        is_quick
    };
    assert!(is_quick(FLAGS));
    assert!(!is_quick(&format!(
        "{FLAGS} --node-env BENCH_CLI_JIT=default"
    )));

    for (option, expected) in [("", false), ("option quick-jit\n", true)] {
        let plan = format!("test {FLAGS}\n{option}0ms client 0 echo \"a\"\n");
        fs::write(place.path("plan.txt"), plan).unwrap();
        assert_eq!(is_quick("--replay plan.txt"), expected);
    }
}

#[test]
fn slow_the_command_that_repeats_a_row_of_0_2_keeps_the_default_compilers() {
    if !has(Tool::Python) {
        return;
    }
    let place = Place::new();
    run(
        &place,
        &format!("sweep --engine simulated {FLAGS} --batch-timeout none --runs 2 --out out"),
    );
    let mut rows = records(&place.path("out"));
    rows[0].measured.bench_version = "0.2.0".into();
    write_csv(&place.path("out/sweep.csv"), &rows);

    let runs = Snapshot::read(&place.path("out")).unwrap().runs().unwrap();
    let commands = runs
        .grid()
        .iter()
        .map(|row| runs.test_command(row).unwrap().render(Reader::Anyone));
    let has_variable =
        Vec::from_iter(commands.map(|command| command.contains("BENCH_CLI_JIT=default")));
    assert_eq!(has_variable, [true, false]);
}
