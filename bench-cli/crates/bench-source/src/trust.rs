//! A project can choose the programs that describe it: its own Python, or a toolchain for Cargo. A command that only reads
//! a sweep takes the path of the project from the sweep's folder, so it must start none of them.

use std::sync::atomic::{AtomicBool, Ordering};

static IS_TRUSTED: AtomicBool = AtomicBool::new(true);

/// Makes this process describe projects with the machine's own tools only.
pub fn distrust_projects() {
    IS_TRUSTED.store(false, Ordering::Relaxed);
}

pub(crate) fn may_run_tools_of_project() -> bool {
    IS_TRUSTED.load(Ordering::Relaxed)
}
