//! Which findings fail which command. `docs/failures.md` shows the same table.

use super::{Cause, Class};

/// The findings that fail a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Policy {
    /// Whether all that `maelstrom test` does not pass fails, whatever its class.
    pub(super) follows_maelstrom: bool,
    /// Whether a finding of safety fails if it is not in doubt. Unlike with `classes`, a doubt prevents no pass.
    fails_on_proof: bool,
    classes: &'static [Class],
    /// The causes that fail although their class does not.
    causes: &'static [Cause],
}

impl Policy {
    /// `check`, whose job is to give Maelstrom's verdict.
    pub const CHECK: Policy = Policy {
        fails_on_proof: false,
        ..Policy::TEST
    };
    /// `test`.
    pub const TEST: Policy = Policy {
        follows_maelstrom: true,
        fails_on_proof: true,
        classes: &[],
        causes: &[],
    };
    /// `test --challenge`.
    pub const CHALLENGE: Policy = Policy {
        follows_maelstrom: true,
        fails_on_proof: true,
        classes: &[Class::Challenge],
        causes: &[],
    };
    /// `test --strict`.
    pub const STRICT: Policy = Policy {
        follows_maelstrom: true,
        fails_on_proof: true,
        classes: &[Class::Safety, Class::Liveness],
        causes: &[],
    };
    /// `test --strict --challenge`.
    pub const STRICT_CHALLENGE: Policy = Policy {
        follows_maelstrom: true,
        fails_on_proof: true,
        classes: &[Class::Safety, Class::Liveness, Class::Challenge],
        causes: &[],
    };
    /// `sweep` and `tune`. They hold configurations to limits, not single runs.
    pub const SWEEP: Policy = Policy {
        follows_maelstrom: true,
        fails_on_proof: true,
        classes: &[Class::Safety, Class::Challenge],
        causes: &[],
    };
    /// `soak` and `test --replay`, many of whose runs are too small for Maelstrom's checkers.
    pub const SEARCH: Policy = Policy {
        follows_maelstrom: false,
        fails_on_proof: true,
        classes: &[Class::Safety, Class::Liveness, Class::Challenge],
        causes: &[],
    };

    /// Also demands what makes a run of `broadcast` correct on a healthy network: every node serves its clients, and its
    /// final read has all acknowledged values and no others.
    #[must_use]
    pub const fn with_correct_broadcast(self) -> Policy {
        Policy {
            causes: &[
                Cause::NoFinalRead,
                Cause::MissingValues,
                Cause::Overlooked,
                Cause::NeverSucceeded,
            ],
            ..self
        }
    }

    /// Returns whether a finding fails the run. Its `class` differs from that of its `cause` if it is in doubt.
    pub(super) fn fails(self, class: Class, cause: &Cause) -> bool {
        self.demands(class, cause) || self.fails_on_proof && class == Class::Safety
    }

    /// Returns whether a run passes only if it has no such finding, not even in doubt.
    pub(super) fn demands(self, class: Class, cause: &Cause) -> bool {
        self.classes.contains(&class) || class == cause.class() && self.causes.contains(cause)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_shows_the_table() {
        let manual = include_str!("../../../../docs/failures.md");
        for (commands, policy) in [
            ("`check`", Policy::CHECK),
            ("`test`", Policy::TEST),
            ("`test --challenge`", Policy::CHALLENGE),
            ("`test --strict`", Policy::STRICT),
            ("`sweep`, `tune`", Policy::SWEEP),
            ("`soak`, `test --replay`", Policy::SEARCH),
        ] {
            let classes = [Class::Safety, Class::Liveness, Class::Challenge]
                .map(|class| policy.fails(class, &Cause::Undecided));
            let cells = [policy.follows_maelstrom].into_iter().chain(classes);
            let cells: Vec<&str> = cells
                .map(|fails| if fails { "fails" } else { "–" })
                .collect();
            let row = format!("| {commands} | {} |", cells.join(" | "));
            assert!(manual.lines().any(|line| line == row), "{row}");
        }
    }
}
