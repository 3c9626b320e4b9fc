//! The one judge of runs. A run yields a list of [`Findings`], and a command's [`Policy`] says which of them fail
//! it. Terminal, pages, JSON, `sweep.csv` and the search are views of that list.
//!
//! `history` finds what the clients saw, and `nodes` what the nodes' output shows.

mod finding;
mod history;
mod nodes;
mod policy;

use std::io;
use std::ops::Deref;
use std::path::Path;

use serde::{Deserialize, Serialize};

pub use self::finding::{Cause, Class, Finding};
pub use self::history::few_operations;
pub use self::policy::Policy;
use crate::error::{RunError, with_path};

/// The file in a run's directory that lists its findings.
pub const FINDINGS_FILE: &str = "findings.json";

/// The findings of one run, causes before their effects.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Findings(Vec<Finding>);

impl Deref for Findings {
    type Target = [Finding];

    fn deref(&self) -> &[Finding] {
        &self.0
    }
}

impl Extend<Finding> for Findings {
    fn extend<I: IntoIterator<Item = Finding>>(&mut self, findings: I) {
        self.0.extend(findings);
        // The sort is stable, since a checker lists its anomalies with causes first, too.
        self.0.sort_by_key(|finding| match &finding.cause {
            Cause::WrongValue(_) => Cause::WrongValue(String::new()),
            Cause::Omission(_) => Cause::Omission(String::new()),
            cause => cause.clone(),
        });
    }
}

impl Findings {
    /// Judges a run that ended without results.
    pub fn from_error(error: &RunError) -> Findings {
        let cause = match error {
            RunError::Interrupted(_) => Cause::Interrupted,
            RunError::Node { .. } => Cause::Crash,
            RunError::SetUp { .. } => Cause::SetUp,
            RunError::Limit { .. } => Cause::Storm,
            RunError::Launch { .. } if !error.is_runners() => Cause::NotStarted,
            RunError::Launch { .. } | RunError::NotSimulated(_) | RunError::Io(_) => Cause::Runner,
        };
        Findings(vec![Finding::new(cause, error.headline()).with_evidence(error.to_string())])
    }

    /// Returns the first finding that fails a command, if any.
    pub fn failure(&self, policy: Policy) -> Option<&Finding> {
        self.iter().find(|finding| policy.is_failed_by(finding))
    }

    /// Returns the finding with which to begin the report of a failure: the failure itself, or its root cause.
    pub fn lead(&self, policy: Policy) -> Option<&Finding> {
        self.failure(policy)?;
        self.iter().find(|finding| finding.cause.is_root() || policy.is_failed_by(finding))
    }

    /// Returns the first finding about the node, which a passing verdict must mention.
    pub fn reservation(&self) -> Option<&Finding> {
        self.iter()
            .find(|finding| finding.class != Class::NotTheNode && finding.cause != Cause::LivenessUnknown)
    }

    pub fn has(&self, cause: &Cause) -> bool {
        self.iter().any(|finding| finding.cause == *cause)
    }

    /// Makes the findings inconclusive that late or unread messages explain. A wrong value is never excused.
    pub fn excuse_absences(&mut self) {
        self.excuse(Cause::is_absence);
    }

    /// Excuses what a correct node may show in a small run: no final read, and a type of operation without success.
    pub(crate) fn excuse_small_run(&mut self, has_success: bool) {
        self.retain(|cause| !has_success || *cause != Cause::NeverSucceeded);
        self.excuse(|cause| matches!(cause, Cause::NoFinalRead | Cause::NeverSucceeded));
    }

    pub(crate) fn excuse(&mut self, is_excused: impl Fn(&Cause) -> bool) {
        let excused = self.0.iter_mut().filter(|finding| is_excused(&finding.cause));
        excused.for_each(|finding| finding.class = Class::Inconclusive);
    }

    pub fn retain(&mut self, keeps: impl Fn(&Cause) -> bool) {
        self.0.retain(|finding| keeps(&finding.cause));
    }

    pub(crate) fn write(&self, directory: &Path) -> io::Result<()> {
        let path = directory.join(FINDINGS_FILE);
        std::fs::write(&path, serde_json::to_string_pretty(self)? + "\n")
            .map_err(|error| with_path("write", &path, &error))
    }

    /// Reads the findings of the run in `directory`. Maelstrom and earlier releases wrote none.
    pub fn read(directory: &Path) -> Option<Findings> {
        serde_json::from_str(&crate::text::read(&directory.join(FINDINGS_FILE)).ok()?).ok()
    }
}
