//! Checks that run before a sweep, so that a problem costs seconds instead of a night of failed runs.
//!
//! [`node`] checks the node's program, [`maelstrom`] the Maelstrom installation, [`tools`] the programs that
//! Maelstrom calls, and [`machine`] disk, cores and clocks. Each returns [`CheckResult`]s; the caller decides
//! what to print and whether to continue.

pub mod machine;
pub mod maelstrom;
pub mod node;
pub(crate) mod start;
pub mod tools;

use std::fmt;

/// The result of one check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckResult {
    /// What was checked, such as `disk` or `java`.
    pub subject: String,
    /// Whether a sweep would work.
    pub severity: Severity,
    /// The observation, in one sentence.
    pub text: String,
    /// How to fix the problem, preferably as a command.
    pub remedy: Option<String>,
}

/// How serious a [`CheckResult`] is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The check passed.
    Fine,
    /// Worth reporting, but a sweep still works.
    Note,
    /// A sweep would fail or give misleading measurements.
    Fault,
}

impl CheckResult {
    /// Creates a finding for a check that passed.
    pub fn fine(subject: impl Into<String>, text: impl Into<String>) -> CheckResult {
        CheckResult {
            subject: subject.into(),
            severity: Severity::Fine,
            text: text.into(),
            remedy: None,
        }
    }

    /// Creates a finding for a problem that prevents a sweep.
    pub fn fault(
        subject: impl Into<String>,
        text: impl Into<String>,
        remedy: impl Into<String>,
    ) -> CheckResult {
        CheckResult {
            subject: subject.into(),
            severity: Severity::Fault,
            text: text.into(),
            remedy: Some(remedy.into()),
        }
    }

    /// Lowers the severity to at most [`Severity::Note`].
    #[must_use]
    pub(crate) fn softened(self) -> CheckResult {
        CheckResult {
            severity: self.severity.min(Severity::Note),
            ..self
        }
    }

    /// Returns whether the finding should prevent a sweep from starting.
    pub fn is_fault(&self) -> bool {
        self.severity == Severity::Fault
    }
}

impl fmt::Display for CheckResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let severity = match self.severity {
            Severity::Fine => "ok",
            Severity::Note => "note",
            Severity::Fault => "FAULT",
        };
        write!(f, "{severity:5} {}: {}", self.subject, self.text)?;
        match &self.remedy {
            Some(remedy) if self.severity != Severity::Fine => {
                write!(f, "\n      to fix it: {remedy}")
            }
            _ => Ok(()),
        }
    }
}
