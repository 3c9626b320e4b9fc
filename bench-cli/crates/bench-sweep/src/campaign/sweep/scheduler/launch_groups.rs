//! Which runs have started together, and whether they have disturbed each other.

use bench_data::spec::RunSpec;

#[derive(Default)]
struct LaunchGroup<'a> {
    /// The runs that have started.
    runs: Vec<&'a RunSpec>,
    /// Whether any run of the group had a disturbance: late messages, too few operations, a slow start or a failure.
    is_disturbed: bool,
}

/// The launch groups so far. A group is identified by its index.
pub(super) struct LaunchGroups<'a> {
    all: Vec<LaunchGroup<'a>>,
    /// The index of the first group to start after concurrency was last reduced.
    first_at_this_pace: usize,
}

impl<'a> LaunchGroups<'a> {
    pub(crate) fn new() -> LaunchGroups<'a> {
        LaunchGroups {
            all: vec![LaunchGroup::default()],
            first_at_this_pace: 0,
        }
    }

    pub(crate) fn latest(&self) -> usize {
        self.all.len() - 1
    }

    pub(crate) fn runs(&self, group: usize) -> &[&'a RunSpec] {
        &self.all[group].runs
    }

    /// Adds a run to the latest group or to the next.
    pub(crate) fn join(&mut self, group: usize, run: &'a RunSpec) {
        self.all.resize_with(group + 1, LaunchGroup::default);
        self.all[group].runs.push(run);
    }

    pub(crate) fn mark_disturbed(&mut self, group: usize) {
        self.all[group].is_disturbed = true;
    }

    pub(crate) fn is_undisturbed(&self, group: usize) -> bool {
        !self.all[group].is_disturbed
    }

    /// Records that concurrency was reduced. Groups that have already started ran at the old level, so their results
    /// must not be used to judge the new level.
    pub(crate) fn slow_down(&mut self) {
        self.first_at_this_pace = self.all.len();
    }

    pub(crate) fn has_present_pace(&self, group: usize) -> bool {
        group >= self.first_at_this_pace
    }
}
