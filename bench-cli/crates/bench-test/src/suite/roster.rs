//! Which program each challenge is tested with, if `--source` is given with several challenges.

use std::fmt;
use std::path::PathBuf;

use super::{SuiteVerdict, TestReport};

/// One entry for each challenge. Empty for a test of a single challenge, or of a program that is already built.
#[derive(Debug, Default)]
pub struct Roster(pub Vec<RosterEntry>);

#[derive(Debug)]
pub struct RosterEntry {
    pub challenge: &'static str,
    pub program: Option<PathBuf>,
    /// Why the challenge is not tested, if it is not.
    pub obstacle: Option<ProgramObstacle>,
}

#[derive(Debug)]
pub enum ProgramObstacle {
    NoProgram,
    /// These programs fit equally well.
    SeveralPrograms(Vec<PathBuf>),
    /// The program does not build, with this error.
    BuildFailed(String),
}

impl Roster {
    /// Iterates over the challenges that are not tested.
    pub fn obstacles(&self) -> impl Iterator<Item = (&'static str, &ProgramObstacle)> {
        self.0
            .iter()
            .filter_map(|entry| Some((entry.challenge, entry.obstacle.as_ref()?)))
    }

    /// Returns one sentence on each challenge that is not tested.
    pub fn describe_obstacles(&self) -> String {
        let sentences: Vec<String> = self
            .obstacles()
            .map(|(challenge, obstacle)| obstacle.sentence(challenge))
            .collect();
        sentences.join("\n")
    }

    /// Returns the status of `report`, unless that would make an untested challenge look like a pass.
    pub fn exit_status(&self, report: &TestReport) -> u8 {
        match report.exit_status() {
            0 => self
                .obstacles()
                .map(|(_, obstacle)| obstacle.exit_status())
                .max()
                .unwrap_or(0),
            status => status,
        }
    }
}

impl ProgramObstacle {
    pub fn exit_status(&self) -> u8 {
        match self {
            ProgramObstacle::NoProgram | ProgramObstacle::SeveralPrograms(_) => {
                SuiteVerdict::Unknown.exit_status()
            }
            ProgramObstacle::BuildFailed(_) => SuiteVerdict::NotStarted.exit_status(),
        }
    }

    pub fn sentence(&self, challenge: &str) -> String {
        format!("Challenge {challenge} was not tested: {self}")
    }
}

impl fmt::Display for ProgramObstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ProgramObstacle::NoProgram => {
                f.write_str("no program fits it. If there is one, name it with --source.")
            }
            ProgramObstacle::SeveralPrograms(programs) => {
                let names: Vec<_> = programs
                    .iter()
                    .map(|program| program.to_string_lossy())
                    .collect();
                write!(
                    f,
                    "several programs fit it. Name one of these with --source: {}",
                    names.join(", ")
                )
            }
            ProgramObstacle::BuildFailed(error) => f.write_str(error),
        }
    }
}
