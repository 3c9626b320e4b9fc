//! Takes from Maelstrom's journal the figures that our own runner stores with a run.

use std::path::Path;
use std::time::Duration;

use bench_harness::history::History;
use bench_harness::settings::{Fault, Settings, node_names};
use bench_test::routes::{self, Followed};
use bench_test::runner::Lateness;
use bench_test::store::net_journal;

#[derive(Default)]
pub(super) struct MessageFigures {
    pub(super) routes: Option<Followed>,
    pub(super) timer_p99: Option<Duration>,
}

impl MessageFigures {
    /// Reads the journal in `store`. Follows the values only if the run `is_ok`.
    pub(super) fn read(store: &Path, history: &History, settings: &Settings, is_ok: bool) -> MessageFigures {
        let mut history = history.clone();
        history.set_nodes(&node_names(settings.node_count), settings.client_count());
        let journal = net_journal::read(store, &mut history);
        let routes = (is_ok && routes::exist_in(&history)).then(|| {
            journal
                .as_ref()
                .map_err(ToString::to_string)
                .and_then(|journal| routes::follow(&history, journal))
        });
        // The messages for a node that is down wait, however idle the machine is.
        let halts = [Fault::Kill, Fault::Pause].into_iter().any(|it| settings.nemesis.faults.contains(it));
        let lateness =
            journal.ok().filter(|_| !halts).and_then(|it| Lateness::from_journal(&it, settings.latency));
        MessageFigures { routes, timer_p99: lateness.map(|lateness| lateness.p99) }
    }
}
