//! Derives advice for a Go node that stopped answering from what its goroutines wait for.

use crate::stack_trace;

/// The first line of a dump of all goroutines. A stack that the node has logged itself says nothing about the others.
const DUMP_START: &str = "SIGQUIT: quit";

/// Returns the end of `log`, from where a dump of all goroutines begins.
pub(crate) fn dump_in(log: &str) -> Option<&str> {
    log.find(DUMP_START).map(|start| &log[start..])
}

/// Returns the advice that the `logs` of the silent nodes support, or `None` if the usual advice to look for a lock stands.
pub(crate) fn advice(logs: &[String]) -> Option<String> {
    let goroutines: Vec<&str> = logs
        .iter()
        .filter_map(|log| dump_in(log))
        .flat_map(|dump| dump.split("\ngoroutine ").skip(1))
        .collect();
    if goroutines.is_empty() {
        return None;
    }

    let has_mutex_waiter = goroutines.iter().copied().any(waits_for_mutex);
    let stalled_call = goroutines.iter().copied().find_map(stalled_rpc);
    match (stalled_call, has_mutex_waiter) {
        (None, true) => None,
        (None, false) => Some(
            "No thread waits for a mutex. Look for a handler that waits for a channel, or for a reply that never comes."
                .to_owned(),
        ),
        (Some(location), false) => Some(format!(
            "The call of SyncRPC at {location} has waited at least a minute for its reply. Give the call a timeout with \
             context.WithTimeout, and send the request again when the timeout expires."
        )),
        // The dump does not show who holds the lock, and the call may be waiting for a peer that has a deadlock.
        (Some(location), true) => Some(format!(
            "The call of SyncRPC at {location} has waited at least a minute for its reply. Give the call a timeout with \
             context.WithTimeout, and look for a lock that is held during the call, or never released."
        )),
    }
}

/// Examines the frames, since Go 1.19 reports the same state for a mutex and a `WaitGroup`.
fn waits_for_mutex(goroutine: &str) -> bool {
    goroutine.contains("sync.(*Mutex).") || goroutine.contains("sync.(*RWMutex).")
}

/// Returns the `file:line` from which `goroutine` has called `SyncRPC` of Maelstrom's library, if the call has lasted
/// a minute or more. A shorter wait proves nothing, since calls with a timeout may be pending at any time.
fn stalled_rpc(goroutine: &str) -> Option<String> {
    let (header, stack) = goroutine.split_once('\n')?;
    let (_, state) = header.split_once("[select, ")?;
    if !state.contains(" minutes") {
        return None;
    }

    let callers: Vec<&str> = stack
        .lines()
        .skip_while(|line| !line.contains(".(*Node).SyncRPC("))
        // A frame has two lines: the function and its location.
        .skip(2)
        .take_while(|line| !line.is_empty())
        .collect();
    let (location, _) = stack_trace::frames(&callers).find(|(_, is_own)| *is_own)?;
    location.rsplit('/').next().map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MUTEX: &str = "goroutine 7 [semacquire]:\nsync.(*Mutex).Lock(...)\n\t/go/src/sync/mutex.go:90\n\
        main.read()\n\t/a/main.go:39 +0x1";
    const WAIT_GROUP: &str = "goroutine 8 [semacquire]:\nsync.(*WaitGroup).Wait(0x1)\n\t/go/src/sync/waitgroup.go:139\n\
        main.flush()\n\t/a/main.go:50 +0x1";

    fn rpc(state: &str) -> String {
        format!(
            "goroutine 6 gp=0x1 m=nil [{state}]:\nruntime.selectgo(0x1)\n\t/go/src/runtime/select.go:351 +0x1\n\
             github.com/jepsen-io/maelstrom/demo/go.(*Node).SyncRPC(0x1)\n\t/lib/node.go:271 +0x1\n\
             main.send()\n\t/a/main.go:25 +0x1"
        )
    }

    fn dump(goroutines: &[&str]) -> String {
        format!("{DUMP_START}\nPC=0x1\n\n{}", goroutines.join("\n\n"))
    }

    #[test]
    fn a_call_without_a_timeout_is_not_taken_for_a_lock() {
        let said = advice(&[dump(&[WAIT_GROUP, &rpc("select, 1 minutes")])]).unwrap();
        assert!(said.contains("SyncRPC at main.go:25"), "{said}");
        assert!(!said.contains("lock"), "{said}");
    }

    #[test]
    fn a_recent_call_is_not_blamed() {
        let said = advice(&[dump(&[WAIT_GROUP, &rpc("select")])]).unwrap();
        assert!(said.starts_with("No thread waits for a mutex."), "{said}");
    }

    #[test]
    fn a_lock_in_any_node_stays_a_suspect() {
        assert_eq!(advice(&[dump(&[MUTEX, &rpc("select")])]), None);
        assert_eq!(advice(&[dump(&[WAIT_GROUP]), dump(&[MUTEX])]), None);

        let said = advice(&[dump(&[MUTEX, &rpc("select, 2 minutes")])]).unwrap();
        assert!(said.contains("main.go:25"), "{said}");
        assert!(said.contains("look for a lock"), "{said}");
    }

    #[test]
    fn only_a_dump_of_all_goroutines_rules_out_a_lock() {
        assert_eq!(advice(&[]), None);
        assert_eq!(advice(&[format!("recovered:\n{WAIT_GROUP}")]), None);
    }
}
