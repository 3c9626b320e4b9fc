//! Which runs have started together, and whether they have disturbed each other.

use crate::spec::RunSpec;

#[derive(Default)]
struct Wave<'a> {
    /// The runs that have started.
    runs: Vec<&'a RunSpec>,
    /// Whether one of them was late, or failed.
    is_disturbed: bool,
}

/// The waves so far, by their numbers.
pub(super) struct Waves<'a> {
    all: Vec<Wave<'a>>,
    /// The first wave that has started since the pace was last lowered.
    first_at_this_pace: usize,
}

impl<'a> Waves<'a> {
    pub fn new() -> Waves<'a> {
        Waves {
            all: vec![Wave::default()],
            first_at_this_pace: 0,
        }
    }

    pub fn latest(&self) -> usize {
        self.all.len() - 1
    }

    pub fn runs(&self, wave: usize) -> &[&'a RunSpec] {
        &self.all[wave].runs
    }

    /// Adds a run to the latest wave or to the next.
    pub fn join(&mut self, wave: usize, run: &'a RunSpec) {
        self.all.resize_with(wave + 1, Wave::default);
        self.all[wave].runs.push(run);
    }

    pub fn disturb(&mut self, wave: usize) {
        self.all[wave].is_disturbed = true;
    }

    pub fn is_punctual(&self, wave: usize) -> bool {
        !self.all[wave].is_disturbed
    }

    /// Notes that the pace was lowered. The waves that have started say nothing about the new one.
    pub fn slow_down(&mut self) {
        self.first_at_this_pace = self.all.len();
    }

    pub fn has_present_pace(&self, wave: usize) -> bool {
        wave >= self.first_at_this_pace
    }
}
