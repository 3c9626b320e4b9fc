//! The four results of a challenge.

/// A verdict without its evidence, best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Grade {
    Passed,
    Undecided,
    Missed,
    Failed,
}

impl Grade {
    pub fn name(self) -> &'static str {
        match self {
            Grade::Passed => "passed",
            Grade::Undecided => "undecided",
            Grade::Missed => "missed",
            Grade::Failed => "failed",
        }
    }
}
