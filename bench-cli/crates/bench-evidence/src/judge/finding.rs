//! A finding, its cause and its class.

use serde::{Deserialize, Serialize};

use super::{Circumstance, Weight};

/// What a finding says about the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Class {
    /// The node did something wrong.
    Safety,
    /// The node does not make progress.
    Liveness,
    /// The node misses a demand of its challenge or of `--availability`.
    Challenge,
    /// The node did something suspicious, and went on.
    Warning,
    /// The run cannot be judged, or not wholly.
    Inconclusive,
    /// The machine or the user got in the way.
    NotTheNode,
}

/// What was found. Findings are listed in the order of these variants, which puts causes before their effects.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cause {
    /// A signal ended the run.
    Interrupted,
    /// The runner could not continue, for example on a full disk.
    Runner,
    /// The node's program cannot be executed.
    NotStarted,
    Crash,
    /// The node did not answer `init` or `topology` as it must.
    SetUp,
    /// The nodes send or write without bound.
    Storm,
    /// Go's race detector or ThreadSanitizer reported a race.
    DataRace,
    /// A client saw a value that no delay or loss of messages explains. Holds the type of the anomaly.
    WrongValue(String),
    /// The node stopped answering requests that it had answered before.
    Stuck,
    /// A write is missing at the end. Holds the type of the anomaly.
    Omission(String),
    /// A client saw a wrong value that Maelstrom's checker lets pass.
    Overlooked,
    /// The node's runtime printed an error on stderr, and the process went on.
    ReportedError,
    /// An entry of the plan never took effect.
    IdleEntry,
    /// The node broke the protocol: it wrote a line that is not one deliverable message, or a reply that is malformed or
    /// matches no request. This is listed right after wrong values.
    StrayLine,
    /// The node answered a client that had left, so that nothing more was read from it.
    LateReply,
    /// The node's last line has no newline.
    UnfinishedLine,
    /// No operation of some type succeeded, or the operations of `broadcast` keep failing on a healthy network.
    NeverSucceeded,
    /// The node answers no request of some type.
    NeverAnswered,
    /// The node crashed, flooded or wrote a stray line while clients repeated their requests after the run.
    BrokeAfterRun,
    /// Fewer operations succeeded than `--availability` demands.
    Availability,
    /// Maelstrom's checker cannot decide, or rejects a history that shows no bug.
    Undecided,
    /// A final read lacks a value, which Maelstrom's checker lets pass.
    MissingValues,
    /// No final read of a counter succeeded, or none of some broadcast node.
    NoFinalRead,
    /// The run misses a limit of challenge 3d or 3e.
    Limits,
    /// Requests timed out, and whether the node would answer them later is unknown.
    LivenessUnknown,
    /// The node answered `init` twice in a row.
    RepeatedInit,
    /// A power loss could not take the unsynced writes of a file.
    UnmodelledPowerLoss,
    /// It is unknown whether a stall of the plan was at the line that it was made for.
    UnverifiedStall,
    /// The plan tests nothing.
    StalePlan,
    /// The clients made far fewer operations than the rate asks for.
    FewOperations,
    /// Messages were delivered late.
    BusyMachine,
}

impl Cause {
    pub const fn class(&self) -> Class {
        use Cause::*;
        match self {
            Crash | SetUp | DataRace | WrongValue(_) | Omission(_) | Overlooked | MissingValues => {
                Class::Safety
            }
            Storm | Stuck | StrayLine | NeverAnswered | BrokeAfterRun => Class::Liveness,
            NeverSucceeded | Availability | NoFinalRead | Limits => Class::Challenge,
            ReportedError | UnfinishedLine | RepeatedInit | IdleEntry => Class::Warning,
            LateReply | Undecided | LivenessUnknown | UnmodelledPowerLoss | UnverifiedStall => {
                Class::Inconclusive
            }
            Interrupted | Runner | NotStarted | FewOperations | BusyMachine | StalePlan => {
                Class::NotTheNode
            }
        }
    }

    /// Returns whether `maelstrom test` does not pass a run with this finding.
    pub const fn fails_maelstrom(&self) -> bool {
        use Cause::*;
        matches!(
            self,
            Crash | SetUp | WrongValue(_) | Omission(_) | NeverSucceeded | Availability | Undecided
        )
    }

    /// Returns whether this is an error of the node that explains later findings, even where it fails no run.
    pub const fn is_root(&self) -> bool {
        use Cause::*;
        matches!(
            self,
            Crash
                | SetUp
                | Storm
                | DataRace
                | Stuck
                | ReportedError
                | StrayLine
                | LateReply
                | UnfinishedLine
        )
    }

    /// Returns whether this finding shows in operations that did not succeed.
    pub(super) const fn fails_operations(&self) -> bool {
        use Cause::*;
        matches!(
            self,
            WrongValue(_)
                | Stuck
                | StrayLine
                | NeverSucceeded
                | NeverAnswered
                | Availability
                | NoFinalRead
        )
    }

    /// Returns whether a run with this finding has not tested what it was asked to, so that it cannot pass.
    pub(super) const fn is_gap(&self) -> bool {
        use Cause::*;
        matches!(
            self,
            Interrupted
                | Runner
                | NotStarted
                | Undecided
                | UnmodelledPowerLoss
                | UnverifiedStall
                | StalePlan
        )
    }
}

/// One thing that is wrong with a run, or that limits what the run shows.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Finding {
    /// That of the cause, unless the circumstances of the run make the finding inconclusive.
    pub class: Class,
    pub cause: Cause,
    /// The name of an anomaly, such as `Lost value`. Other findings have none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    /// One line, without a full stop, that can follow "passed, but".
    pub sentence: String,
    /// The operations, log lines or stack traces behind the finding, followed by advice.
    pub evidence: String,
    /// What may explain the finding although the node is correct.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub doubt: Option<Circumstance>,
}

impl Finding {
    pub fn new(cause: Cause, sentence: impl Into<String>) -> Finding {
        Finding {
            class: cause.class(),
            cause,
            title: String::new(),
            sentence: sentence.into(),
            evidence: String::new(),
            doubt: None,
        }
    }

    #[must_use]
    pub fn with_evidence(self, evidence: impl Into<String>) -> Finding {
        Finding {
            evidence: evidence.into(),
            ..self
        }
    }

    /// Returns what this finding weighs if it leaves a run undecided.
    pub fn weight(&self) -> Weight {
        match self.doubt {
            Some(doubt) => doubt.weight(),
            None if self.cause.is_gap() => Weight::Search,
            None => Weight::Run,
        }
    }

    /// Returns the sentence, followed by the reason to doubt it.
    pub fn with_doubt(&self) -> String {
        let doubt = self
            .doubt
            .filter(|doubt| doubt.weight() != Weight::Expected);
        doubt.map_or_else(
            || self.sentence.clone(),
            |doubt| format!("{}, but {}", self.sentence, doubt.reason()),
        )
    }

    /// Returns the sentence after its title, if it has one.
    pub fn headline(&self) -> String {
        if self.title.is_empty() {
            self.sentence.clone()
        } else {
            format!("{}: {}.", self.title, self.sentence)
        }
    }
}
