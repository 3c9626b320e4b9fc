//! Which findings fail which command. `docs/failures.md` shows the same table.

use super::Class;

/// The findings that fail a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Policy {
    /// Whether all that `maelstrom test` does not pass fails, whatever its class.
    pub(super) follows_maelstrom: bool,
    classes: &'static [Class],
}

impl Policy {
    /// `test` and `check`.
    pub const TEST: Policy = Policy {
        follows_maelstrom: true,
        classes: &[],
    };
    /// `test --challenge`.
    pub const CHALLENGE: Policy = Policy {
        follows_maelstrom: true,
        classes: &[Class::Challenge],
    };
    /// `test --strict`.
    pub const STRICT: Policy = Policy {
        follows_maelstrom: true,
        classes: &[Class::Safety, Class::Liveness],
    };
    /// `test --strict --challenge`.
    pub const STRICT_CHALLENGE: Policy = Policy {
        follows_maelstrom: true,
        classes: &[Class::Safety, Class::Liveness, Class::Challenge],
    };
    /// `sweep` and `tune`. They hold configurations to limits, not single runs.
    pub const SWEEP: Policy = Policy {
        follows_maelstrom: true,
        classes: &[Class::Safety, Class::Challenge],
    };
    /// `soak` and `test --replay`, many of whose runs are too small for Maelstrom's checkers.
    pub const SEARCH: Policy = Policy {
        follows_maelstrom: false,
        classes: &[Class::Safety, Class::Liveness, Class::Challenge],
    };

    pub(super) fn demands(self, class: Class) -> bool {
        self.classes.contains(&class)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_shows_the_table() {
        let manual = include_str!("../../../../docs/failures.md");
        for (commands, policy) in [
            ("`test`, `check`", Policy::TEST),
            ("`test --challenge`", Policy::CHALLENGE),
            ("`test --strict`", Policy::STRICT),
            ("`sweep`, `tune`", Policy::SWEEP),
            ("`soak`, `test --replay`", Policy::SEARCH),
        ] {
            let classes = [Class::Safety, Class::Liveness, Class::Challenge]
                .map(|class| policy.classes.contains(&class));
            let cells = [policy.follows_maelstrom].into_iter().chain(classes);
            let cells: Vec<&str> = cells
                .map(|fails| if fails { "fails" } else { "–" })
                .collect();
            let row = format!("| {commands} | {} |", cells.join(" | "));
            assert!(manual.lines().any(|line| line == row), "{row}");
        }
    }
}
