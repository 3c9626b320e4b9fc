//! `verdict.json`: the verdict of a run, as its command gave it. Findings alone do not tell, since flags such as
//! `--strict` decide which of them fail a run.

use std::path::Path;
use std::{fs, io};

use bench_harness::checker::Validity;
use bench_harness::edn::{self, Value};
use serde::{Deserialize, Serialize};

use super::recorded;
use crate::judge::{Answer, Evidence, Findings, Policy, judge};
use crate::{optional_file, page, text};

pub const FILE: &str = "verdict.json";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StoredOutcome {
    Passed,
    Failed,
    Undecided,
}

impl From<&Answer> for StoredOutcome {
    fn from(answer: &Answer) -> StoredOutcome {
        match answer {
            Answer::Pass(_) => StoredOutcome::Passed,
            Answer::Fail(_) => StoredOutcome::Failed,
            Answer::Undecided(_) => StoredOutcome::Undecided,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredVerdict {
    pub outcome: StoredOutcome,
    pub sentence: String,
}

impl StoredVerdict {
    /// Reads the verdict of the run in `folder`. Runs without `verdict.json`, such as Maelstrom's, are judged
    /// by their results and findings.
    pub fn read(folder: &Path) -> StoredVerdict {
        let path = folder.join(FILE);
        let stored = optional_file::read(&path, text::read)
            .and_then(|json| optional_file::parsed(&path, serde_json::from_str(&json)));
        stored.unwrap_or_else(|| StoredVerdict::from_results(folder))
    }

    /// Makes this the verdict of the run in `folder`, in `verdict.json` and on its page.
    ///
    /// # Errors
    /// If the run has no page, or a file cannot be written.
    pub fn replace_in(&self, folder: &Path) -> io::Result<()> {
        page::show_verdict(folder, self)?;
        fs::write(folder.join(FILE), format!("{}\n", serde_json::json!(self)))
    }

    fn from_results(folder: &Path) -> StoredVerdict {
        let (outcome, reason) = match (validity(folder), recorded::crash(folder)) {
            (None, Some(crash)) => (StoredOutcome::Failed, crash),
            (None, None) => (
                StoredOutcome::Undecided,
                "it has no results; it is running or was interrupted".to_owned(),
            ),
            (validity, _) => {
                let findings = Findings::read(folder).unwrap_or_default();
                let judgement = judge(
                    &Evidence {
                        findings,
                        validity,
                        ..Evidence::default()
                    },
                    Policy::CHALLENGE,
                );
                (
                    judgement.answer().into(),
                    judgement
                        .lead()
                        .map(|lead| lead.headline())
                        .unwrap_or_default(),
                )
            }
        };
        let sentence = match outcome {
            StoredOutcome::Passed => "Test passed.".to_owned(),
            StoredOutcome::Failed => format!("Test failed: {reason}"),
            StoredOutcome::Undecided => format!("Test is undecided: {reason}"),
        };
        StoredVerdict { outcome, sentence }
    }
}

fn validity(folder: &Path) -> Option<Validity> {
    let path = folder.join("results.edn");
    let content = optional_file::read(&path, text::read)?;
    let results = optional_file::parsed(&path, edn::parse(&content))?;
    Some(match results.get(":valid?")? {
        Value::Bool(true) => Validity::Valid,
        Value::Bool(false) => Validity::Invalid,
        _ => Validity::Unknown,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_verdict_outweighs_the_results() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(
            StoredVerdict::read(folder.path()).outcome,
            StoredOutcome::Undecided
        );
        for (file, text, outcome) in [
            ("results.edn", "{:valid? false}", StoredOutcome::Failed),
            (
                "results.edn",
                "{:valid? :unknown}",
                StoredOutcome::Undecided,
            ),
            ("results.edn", "{:valid? true}", StoredOutcome::Passed),
            (
                FILE,
                r#"{"outcome":"failed","sentence":"Test failed: x"}"#,
                StoredOutcome::Failed,
            ),
        ] {
            std::fs::write(folder.path().join(file), text).unwrap();
            assert_eq!(
                StoredVerdict::read(folder.path()).outcome,
                outcome,
                "{text}"
            );
        }
    }
}
