//! Detects runs in which no operation succeeded because Maelstrom lost the nodes' replies.
//!
//! `:net :clients` counts every message sent between clients and nodes. Subtracting the setup messages (all
//! were answered, or no operation would have begun) and one request per operation leaves the nodes' replies.
//!
//! If there were replies and yet every operation timed out, Maelstrom lost them, and the run says nothing
//! about the nodes. If there were none, the nodes may be to blame, so the run counts as failed.

use bench_harness::edn::Value;
use bench_harness::history::{History, OpType, Process};
use bench_harness::settings::{Settings, WorkloadKind};

use super::exit_outcome::RunFiles;

/// Returns the number of setup messages per node: `init`, `topology` for broadcast, and their replies.
fn setup_messages(workload: WorkloadKind) -> i64 {
    if workload == WorkloadKind::default() {
        4
    } else {
        2
    }
}

/// Returns the number of replies that nodes sent, if there were any and yet every operation timed out.
pub(super) fn count(files: &RunFiles, settings: &Settings) -> Option<i64> {
    let results = files.results()?;
    let int = |path: &[&str]| results.at(path).and_then(Value::as_int);
    let [operations, ok] = [":count", ":ok-count"].map(|key| int(&[":stats", key]));
    if ok? != 0 || operations? == 0 || !all_timed_out(files.history()?) {
        return None;
    }
    let sent = int(&[":net", ":clients", ":send-count"])?;
    let setup = setup_messages(settings.workload) * i64::try_from(settings.node_count).ok()?;
    Some(sent - setup - operations?).filter(|&replies| replies > 0)
}

fn all_timed_out(history: &History) -> bool {
    let of_clients = history
        .events()
        .iter()
        .filter(|event| event.process != Process::Nemesis);
    let mut ended = of_clients.filter(|event| event.kind != OpType::Invoke);
    ended.all(|event| event.is_time_out())
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use bench_harness::edn;

    use super::*;

    /// Counts the lost replies of a run with three nodes and two operations. The first operation timed out;
    /// `second` is the completion of the other.
    fn lost_replies(ok: u32, sent: u32, second: &str) -> Option<i64> {
        let store = tempfile::tempdir().unwrap();
        let results = format!(
            "{{:stats {{:count 2, :ok-count {ok}}}, :net {{:clients {{:send-count {sent}, :recv-count {sent}}}}}}}"
        );
        fs::write(store.path().join("results.edn"), results).unwrap();
        let history = format!(
            "{{:index 0, :time 1, :type :invoke, :process 0, :f :broadcast, :value 0}}\n\
             {{:index 1, :time 2, :type :invoke, :process 1, :f :read, :value nil}}\n\
             {{:index 2, :time 9, :type :info, :process 0, :f :broadcast, :value 0, :error :net-timeout}}\n{second}\n"
        );
        fs::write(store.path().join("history.edn"), history).unwrap();
        count(
            &RunFiles::new(store.path().to_owned()),
            &Settings {
                node_count: 3,
                ..Settings::default()
            },
        )
    }

    const TIMED_OUT: &str =
        "{:index 3, :time 9, :type :fail, :process 1, :f :read, :value nil, :error :net-timeout}";
    const REFUSED: &str = "{:index 3, :time 9, :type :fail, :process 1, :f :read, :value nil, :error [:temporarily-unavailable \"no\"]}";

    #[test]
    fn only_replies_that_were_sent_and_lost_count() {
        assert_eq!(lost_replies(0, 12 + 2 + 2, TIMED_OUT), Some(2));
        assert_eq!(lost_replies(0, 12 + 2, TIMED_OUT), None, "silent nodes");
        assert_eq!(
            lost_replies(1, 12 + 2 + 2, TIMED_OUT),
            None,
            "an operation succeeded"
        );
        assert_eq!(
            lost_replies(0, 12 + 2 + 2, REFUSED),
            None,
            "a node's own error arrived"
        );
    }

    #[test]
    fn recorded_runs_lost_no_replies_and_their_counts_add_up() {
        let recorded = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/fixtures/maelstrom");
        for (run, nodes) in [
            ("pass", 3),
            ("fail-noread", 3),
            ("noack", 3),
            ("article-T200", 25),
        ] {
            let settings = Settings {
                node_count: nodes,
                ..Settings::default()
            };
            assert_eq!(
                count(&RunFiles::new(recorded.join(run)), &settings),
                None,
                "{run}"
            );
            let text = fs::read_to_string(recorded.join(run).join("results.edn")).unwrap();
            let results = edn::parse(&text).unwrap();
            let int = |path: &[&str]| results.at(path).and_then(Value::as_int).unwrap();
            let sent = int(&[":net", ":clients", ":send-count"]);
            let replies = sent
                - setup_messages(settings.workload) * nodes as i64
                - int(&[":stats", ":count"]);
            assert_eq!(replies, int(&[":stats", ":ok-count"]), "{run}");
        }
    }
}
