//! `bench-cli check` on the folders that users have: runs of older Maelstrom versions, aborted runs, whole
//! stores.

use std::fs;
use std::path::Path;

use crate::common;
use crate::common::seeded;

/// Builds a `history.edn` from the type, process and remaining fields of each event.
fn history(events: &[(&str, u32, &str)]) -> String {
    let line = |(index, (kind, process, rest)): (usize, &(&str, u32, &str))| {
        format!(
            "{{:index {index}, :time {index}000000, :type :{kind}, :process {process}, {rest}}}\n"
        )
    };
    events.iter().enumerate().map(line).collect()
}

/// Writes `files` into `folder` and runs `check` on it. Returns the exit status, stdout and stderr.
fn check(folder: &Path, files: &[(&str, &str)], arguments: &[&str]) -> (i32, String, String) {
    fs::create_dir_all(folder).expect("a folder");
    for (name, text) in files {
        fs::write(folder.join(name), text).expect("a file");
    }
    let mut check = seeded(common::called());
    let output = check
        .arg("check")
        .arg(folder)
        .args(arguments)
        .output()
        .expect("a run of bench-cli check");
    let [stdout, stderr] =
        [output.stdout, output.stderr].map(|text| String::from_utf8(text).expect("UTF-8"));
    (
        output.status.code().expect("an exit status"),
        stdout,
        stderr,
    )
}

/// Maelstrom 0.2.3 writes what the last polls returned to `history.txt` only.
#[test]
fn last_polls_of_an_older_maelstrom_are_read_from_the_text() {
    let folder = tempfile::tempdir().expect("a folder");
    let events = [
        ("invoke", 0, ":f :send, :value [[:send \"7\" 1]]"),
        ("ok", 0, ":f :send, :value [[:send \"7\" [0 1]]]"),
        (
            "invoke",
            1,
            ":f :assign, :value [7], :seek-to-beginning? true",
        ),
        ("ok", 1, ":f :assign, :value [7], :seek-to-beginning? true"),
        ("invoke", 1, ":f :poll, :value [[:poll]], :poll-ms 1000"),
        ("ok", 1, ":f :poll, :value [[:poll]], :poll-ms 1000"),
    ];
    let edn = history(&events);
    let (status, results, explained) = check(folder.path(), &[("history.edn", &edn)], &[]);
    assert_eq!(status, 2, "{explained}");
    assert!(
        results.contains(":valid? :unknown") && explained.starts_with("\nCannot decide: "),
        "{explained}"
    );
    let text = |polled: &str| {
        format!(
            "0\t:invoke\t:send\t[[:send \"7\" 1]]\n0\t:ok\t:send\t[[:send \"7\" [0 1]]]\n\
             1\t:invoke\t:assign\t[\"7\"]\n1\t:ok\t:assign\t[\"7\"]\n\
             1\t:invoke\t:poll\t[[:poll]]\n1\t:ok\t:poll\t[[:poll {{{polled}}}]]\n"
        )
    };
    let (status, ..) = check(
        folder.path(),
        &[("history.txt", &text("\"7\" [[0 1]]"))],
        &[],
    );
    assert_eq!(status, 0);
    let (status, _, explained) = check(folder.path(), &[("history.txt", &text(""))], &[]);
    assert!(
        status == 1 && explained.contains("Message never delivered"),
        "{explained}"
    );
    // An anomaly that does not depend on the polls is found without `history.txt`, too.
    let twice = [
        ("invoke", 0, ":f :send, :value [[:send \"7\" 2]]"),
        ("ok", 0, ":f :send, :value [[:send \"7\" [0 2]]]"),
    ];
    fs::remove_file(folder.path().join("history.txt")).expect("a removed file");
    let edn = history(&[&events[..], &twice].concat());
    let (status, _, explained) = check(folder.path(), &[("history.edn", &edn)], &[]);
    assert!(
        status == 1 && explained.contains("Two messages at one offset"),
        "{explained}"
    );
}

#[test]
fn an_aborted_run_is_invalid() {
    let edn = history(&[
        ("invoke", 0, ":f :generate, :value nil"),
        ("ok", 0, ":f :generate, :value \"a\""),
    ]);
    let log = "INFO x\nWARN\t[jepsen test runner] jepsen.core: Test crashed!\nclojure.lang.ExceptionInfo: Node n0 \
               crashed with exit status 101. Before crashing, it wrote to STDOUT:\n\n{}\n\nAnd to STDERR:\n\nno such \
               key\n\n\nFull STDERR logs are available in n0.log\n\tat x\n";
    let broke = "{:broke {:reason \"Node n0 crashed with exit status 101. It wrote to stderr: no such key\"}}";
    // Maelstrom reports the crash in `jepsen.log`, and bench-cli in `embedded.edn`.
    for (name, text) in [("jepsen.log", log), ("embedded.edn", broke)] {
        let folder = tempfile::tempdir().expect("a folder");
        let (status, results, explained) =
            check(folder.path(), &[("history.edn", &edn), (name, text)], &[]);
        assert!(
            status == 1 && results.trim_end().ends_with(":valid? false}"),
            "{results}"
        );
        let crash = "\nThe run broke: Node n0 crashed with exit status 101. It wrote to stderr: no such key\n";
        assert_eq!(explained, crash);
        // A run that has `results.edn` was not aborted, whatever its log says.
        let (status, ..) = check(folder.path(), &[("results.edn", "{:valid? true}")], &[]);
        assert_eq!(status, 0);
        // A run can abort before its first operation, and then has no history.
        fs::remove_file(folder.path().join("results.edn")).expect("a removed file");
        fs::remove_file(folder.path().join("history.edn")).expect("a removed file");
        assert_eq!(check(folder.path(), &[], &[]).2, crash);
    }
}

#[test]
fn a_run_without_a_successful_operation_shows_each_error_once() {
    let folder = tempfile::tempdir().expect("a folder");
    let events = [
        ("invoke", 0, ":f :txn, :value [[:append 3 1]]"),
        (
            "fail",
            0,
            ":f :txn, :value [[:append 3 1]], :error [:not-supported \"no txn\"]",
        ),
        ("invoke", 0, ":f :txn, :value [[:r 4 nil]]"),
        (
            "fail",
            0,
            ":f :txn, :value [[:r 4 nil]], :error [:not-supported \"no txn\"]",
        ),
        ("invoke", 0, ":f :txn, :value [[:r 4 nil]]"),
        (
            "info",
            0,
            ":f :txn, :value [[:r 4 nil]], :error :net-timeout",
        ),
    ];
    let (status, _, explained) = check(folder.path(), &[("history.edn", &history(&events))], &[]);
    assert_eq!(status, 1);
    assert!(
        explained.starts_with("\nNever successful: no txn operation succeeded.\n"),
        "{explained}"
    );
    for error in ["error not-supported: no txn", "no answer in time"] {
        assert_eq!(explained.matches(error).count(), 1, "{explained}");
    }
}

/// Sets and counters both have `add` and `read`. Only the result of a read tells them apart.
#[test]
fn a_counter_without_reads_is_known_by_its_folder_or_log() {
    let place = tempfile::tempdir().expect("a folder");
    let edn = history(&[
        ("invoke", 0, ":f :add, :value 3"),
        ("ok", 0, ":f :add, :value 3"),
    ]);
    let folder = place.path().join("some");
    let (status, _, error) = check(&folder, &[("history.edn", &edn)], &[]);
    assert!(
        status == 254 && error.contains("say which with -w g-set, -w g-counter"),
        "{error}"
    );
    assert!(
        check(&folder, &[], &["-w", "g-set"])
            .1
            .contains(":attempt-count 1")
    );
    let log = "INFO jepsen.core: Command line:\nlein run test -w g-counter --bin x -- -w g-set\n";
    assert!(
        check(&folder, &[("jepsen.log", log)], &[])
            .1
            .contains(":acceptable")
    );
    let run = place
        .path()
        .join("store/g-counter/20250101T100000.000+0000");
    assert!(
        check(&run, &[("history.edn", &edn)], &[])
            .1
            .contains(":acceptable")
    );
}

#[test]
fn the_consistency_model_is_taken_from_the_recorded_command_line() {
    let folder = tempfile::tempdir().expect("a folder");
    // A stale read.
    let events = [
        ("invoke", 0, ":f :txn, :value [[:w 1 1]]"),
        ("ok", 0, ":f :txn, :value [[:w 1 1]]"),
        ("invoke", 0, ":f :txn, :value [[:r 1 nil]]"),
        ("ok", 0, ":f :txn, :value [[:r 1 nil]]"),
    ];
    assert_eq!(
        check(folder.path(), &[("history.edn", &history(&events))], &[]).0,
        1
    );
    let log = "Command line:\nlein run test -w txn-rw-register --bin x --consistency-models read-uncommitted\n";
    assert_eq!(check(folder.path(), &[("jepsen.log", log)], &[]).0, 0);
}

#[test]
fn the_latest_run_is_found_from_any_parent_folder() {
    let place = tempfile::tempdir().expect("a folder");
    let store = place.path().join("store");
    for (run, id) in [
        ("unique-ids/20250101T100000.000+0000", "old"),
        ("unique-ids/20250102T100000.000+0000", "new"),
    ] {
        let id = format!(":f :generate, :value \"{id}\"");
        let edn = history(&[("invoke", 0, ":f :generate, :value nil"), ("ok", 0, &id)]);
        check(&store.join(run), &[("history.edn", &edn)], &[]);
    }
    for folder in [place.path(), &store] {
        // Without the link `latest`, as in a copied store, the newest run is checked.
        assert!(
            check(folder, &[], &[]).1.contains("\"new\""),
            "{}",
            folder.display()
        );
    }
    std::os::unix::fs::symlink("unique-ids/20250101T100000.000+0000", store.join("latest"))
        .expect("a link");
    for folder in [place.path(), &store, &store.join("latest")] {
        assert!(
            check(folder, &[], &[]).1.contains("\"old\""),
            "{}",
            folder.display()
        );
    }
}

/// Maelstrom's checker throws an exception on these replies, so its verdict is unknown.
#[test]
fn malformed_transactions_have_an_unknown_verdict() {
    let folder = tempfile::tempdir().expect("a folder");
    for (write, read, reason) in [
        ("[:w 1 1]", "[:r \"1\" 1]", "Number as text"),
        (
            "[:w 1 1]",
            "[:r 1.0 1]",
            "Key of another type: client 0's node answered a transaction with the key",
        ),
        (
            "[:append 1 1]",
            "[:r 1 [1 99]]",
            "Element from nowhere: client 0's node returned 99 in key 1",
        ),
    ] {
        let [write, read] = [write, read].map(|item| format!(":f :txn, :value [{item}]"));
        let events = [
            ("invoke", 0, &*write),
            ("ok", 0, &*write),
            ("invoke", 0, ":f :txn, :value [[:r 1 nil]]"),
            ("ok", 0, &*read),
        ];
        let (status, results, explained) =
            check(folder.path(), &[("history.edn", &history(&events))], &[]);
        assert!(
            status == 2 && results.trim_end().ends_with(":valid? :unknown}"),
            "{results}"
        );
        assert!(explained.trim_start().starts_with(reason), "{explained}");
        assert!(
            explained.contains("Cannot decide: ") && explained.contains("does not check such"),
            "{explained}"
        );
    }
}

/// Maelstrom 0.2.1 omits `nil` values, and Clojure has escapes and symbols that JSON lacks.
#[test]
fn all_forms_of_histories_are_read() {
    let folder = tempfile::tempdir().expect("a folder");
    let older = "{:f :read, :time 1, :process 0, :type :invoke, :index 0}
{:f :read, :time 2, :process 0, :type :ok, :value [0], :index 1}
{:f :broadcast, :value 0, :time 3, :process 0, :type :invoke, :index 2}
{:f :broadcast, :value 0, :time 4, :process 0, :type :ok, :index 3}
";
    assert!(
        check(folder.path(), &[("history.edn", "")], &[])
            .2
            .contains("no operations")
    );
    let (status, results, _) = check(folder.path(), &[("history.edn", older)], &[]);
    assert!(
        status != 254 && results.contains(":attempt-count 1"),
        "{results}"
    );
    let reply = "{:echo \"Please \\f\\b\", :type \"echo_ok\", :größe ##Inf}";
    let events = [
        ("invoke", 0, ":f :echo, :value \"Please \\f\\b\""),
        ("ok", 0, &*format!(":f :echo, :value {reply}")),
        ("invoke", 0, ":f :echo, :value \"Please\""),
        (
            "fail",
            0,
            ":f :echo, :value \"Please\", :error [:abort \"no\"]",
        ),
    ];
    let (status, results, explained) =
        check(folder.path(), &[("history.edn", &history(&events))], &[]);
    assert_eq!(status, 1);
    let results = results.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(
        results.contains("with :echo\" \"Please\" \"But received\" \"Please\"]"),
        "{results}"
    );
    assert!(
        explained.contains("Refused echo: client 0's node answered \"Please\" with an error."),
        "{explained}"
    );
}
