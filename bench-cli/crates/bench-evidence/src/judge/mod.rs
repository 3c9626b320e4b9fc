//! The one judge of runs. Terminal, pages, JSON, `sweep.csv` and the search are views of its [`Judgement`].
//!
//! ```text
//! Evidence ─► judge(policy) ─► Pass | Fail | Undecided
//! ```
//!
//! `history` finds what the clients saw, `unanswered` what they were denied,
//! `shortfall` why they made few operations, `nodes` what the nodes' output
//! shows, and `breaches` which of their messages were of no use. `doubts` has the table of what may explain a finding, and
//! `policy` that of what fails which command.

mod breaches;
mod doubts;
mod evidence;
mod finding;
mod history;
mod judgement;
mod nodes;
mod policy;
mod shortfall;
mod unanswered;

use std::io;
use std::ops::Deref;
use std::path::Path;

use serde::{Deserialize, Serialize};

pub use self::doubts::{Circumstance, Weight};
pub use self::evidence::{Evidence, is_answer};
pub use self::finding::{Cause, Class, Finding};
pub use self::judgement::{Answer, Checked, Judgement, judge};
pub use self::policy::Policy;
pub use self::shortfall::few_operations;
pub use self::shortfall::few_operations_in;
pub use self::unanswered::has_healthy_network;
use crate::error::{RunError, with_path};
use crate::optional_file;

/// The file in a run's directory that lists its findings.
pub(crate) const FINDINGS_FILE: &str = "findings.json";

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
            Cause::WrongValue(_) => (Cause::WrongValue(String::new()), false),
            // A breach of the protocol explains silences and omissions, but no wrong value.
            Cause::StrayLine => (Cause::WrongValue(String::new()), true),
            Cause::Omission(_) => (Cause::Omission(String::new()), false),
            cause => (cause.clone(), false),
        });
    }
}

impl Findings {
    /// Returns the finding of a run that ended without results.
    pub fn from_error(error: &RunError) -> Findings {
        let cause = match error {
            RunError::Interrupted(_) => Cause::Interrupted,
            RunError::Node { .. } => Cause::Crash,
            RunError::SetUp { .. } => Cause::SetUp,
            RunError::Limit { .. } => Cause::Storm,
            RunError::Launch { .. } if !error.is_runners() => Cause::NotStarted,
            RunError::Launch { .. } | RunError::NotSimulated(_) | RunError::Io(_) => Cause::Runner,
        };
        Findings(vec![
            Finding::new(cause, error.headline()).with_evidence(error.to_string()),
        ])
    }

    pub fn has(&self, cause: &Cause) -> bool {
        self.iter().any(|finding| finding.cause == *cause)
    }

    /// Appends a paragraph to the evidence of the first finding with this cause.
    pub fn append_evidence(&mut self, cause: &Cause, paragraph: &str) {
        if let Some(finding) = self.0.iter_mut().find(|finding| finding.cause == *cause) {
            finding.evidence = format!("{}\n\n{paragraph}", finding.evidence)
                .trim_start()
                .to_owned();
        }
    }

    pub fn replace_in_evidence(&mut self, from: &str, to: &str) {
        self.0
            .iter_mut()
            .for_each(|finding| finding.evidence = finding.evidence.replace(from, to));
    }

    pub fn write(&self, directory: &Path) -> io::Result<()> {
        let path = directory.join(FINDINGS_FILE);
        std::fs::write(&path, serde_json::to_string_pretty(self)? + "\n")
            .map_err(|error| with_path("write", &path, &error))
    }

    /// Reads the findings of the run in `directory`. Some stored runs have none, such as Maelstrom's.
    pub fn read(directory: &Path) -> Option<Findings> {
        let path = directory.join(FINDINGS_FILE);
        let json = optional_file::read(&path, crate::text::read)?;
        optional_file::parsed(&path, serde_json::from_str(&json))
    }
}
