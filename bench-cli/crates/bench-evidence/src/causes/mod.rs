//! Why a run of `broadcast` loses values or misses a limit, counted from its messages.
//!
//! `test`, `check` and `sweep` all take their cause from here. `table` has a row for each defect of a node, and `exchange`
//! pairs the requests with their replies and their earlier copies. `fatal` adds a deadlock or a crash from the findings of the run,
//! and `backlog` a node that is only too busy to answer.

pub mod backlog;
mod exchange;
mod fatal;
pub(crate) mod gap;
mod table;
#[cfg(test)]
mod tests;

use std::path::Path;

use bench_harness::checker::counterexample::Counterexample;
use bench_harness::history::History;
use serde::{Deserialize, Serialize};

use self::exchange::Exchanges;
use self::gap::Gap;
use self::table::{Run, TABLE};
use crate::routes::{self, Routes};
use crate::store::journal::Journal;

/// The file in a run's directory that holds its [`Causes`], if it has any.
pub const CAUSES_FILE: &str = "causes.json";

/// A behaviour of the nodes that can lose values, or cost messages or latency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Defect {
    ClientWaits,
    SendsNothing,
    SendsOneWay,
    WaitsForReplies,
    OmitsValue,
    ForwardsKnown,
    NeverAnswers,
    RepeatsEarly,
    RepeatsBehindBatcher,
    SendsOneByOne,
    SendsToItself,
    /// A final read lacks a value, but has later ones of the same origin.
    SkipsValue,
    /// A node receives messages faster than it handles them.
    FallsBehind,
    /// A node stops answering, although its process goes on.
    Hangs,
    /// A node's process ends, or its handler dies of an error.
    Crashes,
    /// A node prints a line that is not a message, after which nothing more is read from it.
    PrintsInvalidLine,
}

/// A defect that was found in a run's messages, with its cost and its description.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Explanation {
    #[serde(rename = "habit")]
    pub defect: Defect,
    /// The percentage of messages that fixing the defect would save, or 0 if the defect causes no extra messages.
    pub percent: u8,
    /// Whole sentences, with the figure and the change that removes the defect.
    pub text: String,
}

/// All explanations of one run, in the order of the table.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Causes(pub Vec<Explanation>);

/// What is wrong with a run.
#[derive(Clone, Copy, Debug, Default)]
pub struct RunProblems {
    pub has_failed: bool,
    /// Its msgs/op as a multiple of their limit, or 0 without one.
    pub load_of_messages: f64,
    pub is_too_slow: bool,
}

impl Defect {
    /// Returns whether the defect is a bug under any limit, and not a choice of design that has a cost.
    pub fn is_bug(self) -> bool {
        matches!(
            self,
            Defect::ForwardsKnown | Defect::NeverAnswers | Defect::RepeatsEarly
        )
    }

    /// Returns whether the timeline of a lost value says the same.
    pub fn is_in_timeline(self) -> bool {
        matches!(
            self,
            Defect::SendsNothing | Defect::OmitsValue | Defect::SkipsValue
        )
    }

    fn explains_failure(self) -> bool {
        matches!(
            self,
            Defect::SendsNothing
                | Defect::OmitsValue
                | Defect::Hangs
                | Defect::FallsBehind
                | Defect::Crashes
                | Defect::ClientWaits
                | Defect::SendsOneWay
                | Defect::WaitsForReplies
        )
    }
}

impl Causes {
    /// Examines a run. It has `routes` if it is valid, and else `anomalies`.
    pub fn find(
        history: &History,
        journal: &Journal,
        routes: Option<&Routes>,
        anomalies: &[Counterexample],
    ) -> Causes {
        if !routes::exist_in(history) {
            return Causes::default();
        }
        let loss = anomalies
            .iter()
            .find(|anomaly| !anomaly.lacking.is_empty() && journal.is_complete());
        let gap = if journal.is_complete() {
            Gap::find(history)
        } else {
            None
        };
        let run = Run {
            history,
            journal,
            exchanges: Exchanges::new(journal),
            routes,
            loss,
            gap,
        };
        let defects = TABLE.iter().filter_map(|row| row.explain(&run));
        Causes(
            backlog::explain(history, journal)
                .into_iter()
                .chain(defects)
                .collect(),
        )
    }

    /// Reads the causes of the run in `directory`.
    pub fn read(directory: &Path) -> Causes {
        let text = crate::text::read(&directory.join(CAUSES_FILE)).unwrap_or_default();
        serde_json::from_str(&text).unwrap_or_default()
    }

    pub fn of(&self, defect: Defect) -> Option<&Explanation> {
        self.0
            .iter()
            .find(|explanation| explanation.defect == defect)
    }

    /// Returns the first defect that is a mistake under any limit.
    pub fn bug(&self) -> Option<&Explanation> {
        self.0
            .iter()
            .find(|explanation| explanation.defect.is_bug())
    }

    /// Returns the defect that deserves a warning even in a run that passes.
    pub fn waste(&self) -> Option<&Explanation> {
        self.0
            .iter()
            .find(|cause| cause.defect.is_bug() || cause.defect == Defect::RepeatsBehindBatcher)
    }

    /// Returns the one cause that explains most of `miss`, if any is proven.
    pub fn lead(&self, miss: RunProblems) -> Option<&Explanation> {
        if miss.has_failed {
            return self
                .0
                .iter()
                .find(|explanation| explanation.defect.explains_failure());
        }
        if miss.is_too_slow
            && let Some(waiting) = self.of(Defect::WaitsForReplies)
        {
            return Some(waiting);
        }
        self.of_messages(miss.load_of_messages)
    }

    /// Finds the costliest defect, if it is a bug or accounts for half of the messages above the limit.
    fn of_messages(&self, load: f64) -> Option<&Explanation> {
        let excess_percent = 100.0 * (1.0 - load.recip());
        let costly = self
            .0
            .iter()
            .filter(|explanation| load >= 1.0 && explanation.percent > 0);
        let enough =
            costly.filter(|it| it.defect.is_bug() || f64::from(it.percent) >= excess_percent / 2.0);
        enough.rev().max_by_key(|explanation| explanation.percent)
    }
}
