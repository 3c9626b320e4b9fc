//! What a sweep says about the version before it.

use std::path::Path;
use std::sync::Once;

use bench_report::sentences::{answer, change};
use bench_sweep::analysis::compare::answers::{Answer, changes};
use bench_sweep::analysis::conclusions::default_limits;
use bench_sweep::analysis::{Conclusions, SweepRuns};
use bench_sweep::campaign::sweep::StoredSweep;
use bench_sweep::spec::Limits;
use bench_test::output::wrap::wrapped;
use bench_test::{errln, out};

/// The sweep of the node before its last edit.
pub(crate) struct Earlier(SweepRuns);

impl Earlier {
    /// Returns `None` if `folder` cannot be read. The new sweep does not need it.
    pub fn read(folder: &Path) -> Option<Earlier> {
        Some(Earlier(SweepRuns::read(&StoredSweep::read(folder).ok()?)))
    }

    pub fn answer_ms(&self, limits: &[Limits]) -> Option<u64> {
        Answer::new(&self.0, limits.last()?)?.timeout_ms
    }

    /// Prints its figures, so that they stand beside the first ones of the new code. A second call prints nothing.
    pub fn announce(&self) {
        static ANNOUNCED: Once = Once::new();
        let stored = self.0.spec.as_ref().and_then(|spec| spec.limits.last());
        let limits = stored.or(default_limits(self.0.grid()).last()).copied().unwrap_or_default();
        if let Some(Answer { runs, .. }) = Answer::new(&self.0, &limits)
            && runs.iter().any(|run| run.is_ok())
        {
            ANNOUNCED.call_once(|| errln!("{}", answer::medians("the last version", &runs)));
        }
    }

    pub(super) fn print_change(&self, now: &Conclusions<'_>) {
        let limits = if now.limits().is_empty() { &[Limits::default()] } else { now.limits() };
        if let Some(line) = change::line(&changes(&self.0, now.runs(), limits)) {
            out!("{}", wrapped(&format!("since the last version: {line}"), super::width()));
        }
    }
}
