//! Derives from Maelstrom's files the findings and figures that our own runner stores with a run.

use std::path::Path;
use std::time::Duration;

use bench_evidence::causes::Causes;
use bench_evidence::explain::early_end;
use bench_evidence::judge::Findings;
use bench_evidence::measure::Lateness;
use bench_evidence::routes::{self, RoutesResult};
use bench_evidence::store::journal::Journal;
use bench_evidence::store::{net_journal, node_logs};
use bench_harness::history::History;
use bench_harness::network::traffic::Traffic;
use bench_harness::settings::{Fault, Settings};
use bench_harness::verdict;

#[derive(Default)]
pub(super) struct MessageFigures {
    pub(super) routes: Option<RoutesResult>,
    pub(super) causes: Causes,
    pub(super) timer_p99: Option<Duration>,
    pub(super) traffic: Option<Traffic>,
}

/// The history and the messages of a run of Maelstrom.
pub(super) struct Recording {
    pub(super) history: History,
    journal: Result<Journal, net_journal::JournalError>,
}

impl Recording {
    /// Reads the journal in `store`.
    pub(super) fn read(store: &Path, mut history: History, settings: &Settings) -> Recording {
        node_logs::name_nodes(&mut history, store, settings);
        Recording {
            journal: read_journal(store, &mut history),
            history,
        }
    }

    pub(super) fn findings(&self, store: &Path, settings: &Settings) -> Findings {
        let (history, journal) = (&self.history, self.journal.as_ref().ok());
        let report = verdict::check(history, settings);
        let anomalies = early_end::anomalies(history, &report, journal);
        let mut findings = Findings::from_history(history, settings, &report, &anomalies, journal);
        findings.add_stored(store, history, journal);
        findings
    }

    /// Follows the values only if the run `is_ok`.
    pub(super) fn figures(&self, settings: &Settings, is_ok: bool) -> MessageFigures {
        let journal = self.journal.as_ref();
        let routes = (is_ok && routes::exist_in(&self.history))
            .then(|| routes::follow(&self.history, journal.map_err(ToString::to_string)?));
        // The messages for a node that is down wait, however idle the machine is.
        let halts = [Fault::Kill, Fault::Pause]
            .into_iter()
            .any(|it| settings.nemesis.faults.contains(it));
        let lateness = match journal {
            Ok(journal) if !halts => Lateness::from_journal(journal, settings.latency),
            _ => None,
        };
        let traffic = journal
            .ok()
            .map(|journal| journal.traffic(self.history.nodes()));
        let anomalies = if is_ok {
            Vec::new()
        } else {
            let report = verdict::check(&self.history, settings);
            early_end::anomalies(&self.history, &report, journal.ok())
        };
        let causes = journal.map(|journal| {
            Causes::find(
                &self.history,
                journal,
                routes.iter().flatten().next(),
                &anomalies,
            )
        });
        MessageFigures {
            causes: causes.unwrap_or_default(),
            routes,
            timer_p99: lateness.map(|lateness| lateness.p99),
            traffic,
        }
    }
}

/// Reads the traffic of a run whose settings are unknown. The journal in `store` names the nodes.
pub(super) fn traffic(store: &Path, mut history: History) -> Option<Traffic> {
    let journal = read_journal(store, &mut history).ok()?;
    Some(journal.traffic(history.nodes()))
}

fn read_journal(store: &Path, history: &mut History) -> Result<Journal, net_journal::JournalError> {
    net_journal::read(store, history)
        .inspect_err(|error| log::debug!("{} has no journal, since {error}", store.display()))
}
