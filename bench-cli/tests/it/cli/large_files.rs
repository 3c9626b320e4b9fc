//! A huge file of the wrong kind is refused by its beginning, and a large one of the right kind is read.

use std::fs::{self, File};
use std::io::Write as _;

use tempfile::TempDir;

use crate::common::{bench, stderr, stdout};

/// The files are sparse.
const HUGE_BYTES: u64 = 2 << 30;

#[test]
fn slow_a_huge_file_of_another_kind_is_refused_by_its_beginning() {
    let folder = TempDir::new().unwrap();
    for beginning in [String::new(), "INFO a line of some log\n".repeat(5000)] {
        let mut file = File::create(folder.path().join("huge")).unwrap();
        file.write_all(beginning.as_bytes()).unwrap();
        file.set_len(HUGE_BYTES).unwrap();

        for command in [
            "plot huge",
            "compare huge huge",
            "check huge",
            "sweep --spec huge",
            "test --replay huge --bin /bin/cat",
        ] {
            let output = bench(folder.path(), command);
            let error = stderr(&output) + &stdout(&output);
            assert!(!output.status.success(), "{command}");
            assert!(error.contains("does not begin"), "{command}: {error}");
        }
    }
}

#[test]
fn a_large_history_is_checked() {
    let folder = TempDir::new().unwrap();
    let events = "{:index 0, :time 1, :type :invoke, :process 0, :f :generate, :value nil}\n\
                  {:index 1, :time 2, :type :ok, :process 0, :f :generate, :value 7}\n";
    let history = events.to_owned() + &(" ".repeat(1023) + "\n").repeat(17 << 10);
    fs::write(folder.path().join("history.edn"), history).unwrap();

    let output = bench(folder.path(), "check history.edn");
    assert!(output.status.success(), "{}", stderr(&output));
}
