//! Which runs have started together, and whether they have disturbed each other.

use crate::spec::RunSpec;

#[derive(Default)]
struct LaunchGroup<'a> {
    /// The runs that have started.
    runs: Vec<&'a RunSpec>,
    /// Whether one of them was late, or failed.
    is_disturbed: bool,
}

/// The groups so far, by their numbers.
pub(super) struct LaunchGroups<'a> {
    all: Vec<LaunchGroup<'a>>,
    /// The first group that has started since the pace was last lowered.
    first_at_this_pace: usize,
}

impl<'a> LaunchGroups<'a> {
    pub fn new() -> LaunchGroups<'a> {
        LaunchGroups {
            all: vec![LaunchGroup::default()],
            first_at_this_pace: 0,
        }
    }

    pub fn latest(&self) -> usize {
        self.all.len() - 1
    }

    pub fn runs(&self, group: usize) -> &[&'a RunSpec] {
        &self.all[group].runs
    }

    /// Adds a run to the latest group or to the next.
    pub fn join(&mut self, group: usize, run: &'a RunSpec) {
        self.all.resize_with(group + 1, LaunchGroup::default);
        self.all[group].runs.push(run);
    }

    pub fn disturb(&mut self, group: usize) {
        self.all[group].is_disturbed = true;
    }

    pub fn is_punctual(&self, group: usize) -> bool {
        !self.all[group].is_disturbed
    }

    /// Notes that the pace was lowered. The groups that have started say nothing about the new one.
    pub fn slow_down(&mut self) {
        self.first_at_this_pace = self.all.len();
    }

    pub fn has_present_pace(&self, group: usize) -> bool {
        group >= self.first_at_this_pace
    }
}
