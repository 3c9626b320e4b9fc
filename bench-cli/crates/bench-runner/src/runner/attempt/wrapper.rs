//! Starts a wrapper in real time before its first simulated run.
//!
//! A wrapper may build its node, as `cargo run` does. Under a simulated clock, the results of that build would seem older
//! than their sources, so that each node would build again, and replace the program while another starts it.

use std::path::Path;

use bench_harness::settings::Settings;

use super::{NodeRecord, Precautions, Testbed};
use crate::config::{DATA_VARIABLE, TestConfig};
use crate::error::RunError;
use crate::options::engine::ClockKind;
use crate::options::node::NodeCommand;
use crate::process::orphans;
use crate::program::folder::temporary_folder;
use crate::program::{is_native, on_path};
use crate::runner::{RunControl, driver, with_data_folder};
use crate::store::Store;
use crate::store::log::Log;

/// Starts the first node of a simulated run in real time, if it may be a wrapper that this command has not started yet.
pub(super) fn start_once(spec: &TestConfig) {
    // A sweep has done this before it starts its runs.
    if spec.clock == ClockKind::Real || orphans::is_marked() || !may_be_wrapper(&spec.node) {
        return;
    }
    // The run itself explains a failure.
    NodeRecord::of(&spec.node)
        .has_wrapper_answered
        .get_or_init(|| start(spec).is_ok());
}

/// Returns whether `node` is a wrapper that has answered `init` in real time, so that no other check of that is needed.
pub(in crate::runner) fn has_answered(node: &NodeCommand) -> bool {
    NodeRecord::of(node).has_wrapper_answered.get() == Some(&true)
}

/// Returns whether the program is a script or an installed tool, such as `sh` or `cargo`. `--source` builds by itself.
fn may_be_wrapper(node: &NodeCommand) -> bool {
    node.source.is_none() && (!is_native(&node.bin) || is_on_path(&node.bin))
}

fn is_on_path(program: &Path) -> bool {
    let installed = program.file_name().and_then(|name| on_path(name.to_str()?));
    installed.as_deref() == Some(program)
}

fn start(run: &TestConfig) -> Result<(), RunError> {
    let folder = temporary_folder()?;
    let mut node = run.node.clone();
    // The run must find the user's data folder as it is.
    for (name, value) in &mut node.env {
        if name == DATA_VARIABLE {
            value.clear();
        }
    }
    let settings = Settings {
        nemesis: run.settings.nemesis,
        ..Settings::default()
    };
    let spec = TestConfig {
        names: run.names.clone(),
        ..TestConfig::silent(node, settings, ClockKind::Real, folder.path().to_owned())
    };

    let store = Store::create(&spec.directory, spec.settings.workload)?;
    let spec = with_data_folder(&spec, &RunControl::default(), &store)?;
    let mut log = Log::create(&store.file("jepsen.log"), spec.verbosity)?;
    let testbed = Testbed::new(&spec, Precautions::default());
    let outcome = driver::initialise_after_build(&spec, &store, &mut log, &testbed);
    orphans::end_run(store.path());
    outcome
}
