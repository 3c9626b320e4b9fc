//! A checker's verdict.

use std::fmt;

/// A verdict, ordered from best to worst.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Validity {
    /// The property holds.
    Valid,
    /// The checker could not decide whether the property holds.
    #[default]
    Unknown,
    /// The property does not hold.
    Invalid,
}

impl Validity {
    /// Returns `Valid` if `holds` is true, otherwise `Invalid`.
    pub(crate) const fn of(holds: bool) -> Validity {
        if holds {
            Validity::Valid
        } else {
            Validity::Invalid
        }
    }

    /// Returns the status with which Maelstrom exits after a run with this verdict.
    pub const fn exit_status(self) -> u8 {
        match self {
            Validity::Valid => 0,
            Validity::Invalid => 1,
            Validity::Unknown => 2,
        }
    }

    /// Returns the verdict for Maelstrom's exit status, or `None` if the status means that the run has no
    /// results.
    pub fn of_exit_status(status: i32) -> Option<Validity> {
        let all = [Validity::Valid, Validity::Unknown, Validity::Invalid];
        all.into_iter()
            .find(|validity| i32::from(validity.exit_status()) == status)
    }
}

impl fmt::Display for Validity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Validity::Valid => "valid",
            Validity::Unknown => "unknown",
            Validity::Invalid => "invalid",
        })
    }
}
