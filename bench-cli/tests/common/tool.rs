//! Tools and privileges that some tests need.
//!
//! A test that lacks one is skipped, and says so on stderr. If [`REQUIRE_TOOLS`] is set, as it is by
//! `.ci/run`, the test fails instead.

use std::process::{Command, Stdio};

/// The environment variable that turns a skipped test into a failure.
const REQUIRE_TOOLS: &str = "REQUIRE_TEST_TOOLS";

#[derive(Clone, Copy, Debug)]
pub enum Tool {
    Python,
    Pandas,
    Statsmodels,
    Go,
    CCompiler,
    Make,
    Shell(&'static str),
    GnuParallel,
    /// The daemons and clients of Slurm and munge, and root to run them.
    Slurm,
    Root,
    /// Permission to mount a tmpfs in a private mount namespace.
    Mount,
    /// Permission to create a PID namespace.
    PidNamespace,
    /// Permission to create a network namespace.
    NetworkNamespace,
}

/// Checks that a tool is available. A test returns early if it is not.
pub fn has(tool: Tool) -> bool {
    let probe = match tool {
        Tool::Python => "python3 --version",
        Tool::Pandas => "python3 -c 'import pandas'",
        Tool::Statsmodels => "python3 -c 'import statsmodels'",
        Tool::Go => "go version",
        Tool::CCompiler => "cc --version",
        Tool::Make => "make --version",
        Tool::Shell(name) => &format!("command -v {name}"),
        Tool::GnuParallel => "parallel --version | grep '^GNU parallel'",
        // Without a configuration, some of these fail even to print their version.
        Tool::Slurm => {
            "for p in slurmctld slurmd sbatch munged; do command -v $p || exit 1; done; [ $(id -u) = 0 ]"
        }
        Tool::Root => "[ $(id -u) = 0 ]",
        Tool::Mount => "unshare -rm mount -t tmpfs -o size=64k none /mnt",
        Tool::PidNamespace => "unshare --pid --fork --mount-proc true",
        Tool::NetworkNamespace => "unshare -rn true",
    };
    let output = Command::new("sh").args(["-c", probe]).stdin(Stdio::null()).output();
    let is_available = output.is_ok_and(|output| output.status.success());
    require(&format!("{tool:?} (`{probe}` failed)"), is_available);
    is_available
}

/// Reports a missing tool.
///
/// # Panics
/// If the tool is missing and [`REQUIRE_TOOLS`] is set.
pub fn require(name: &str, is_available: bool) {
    if !is_available {
        assert!(
            std::env::var_os(REQUIRE_TOOLS).is_none(),
            "{REQUIRE_TOOLS} is set, but this test lacks {name}"
        );
        eprintln!("skipped: this test needs {name}");
    }
}
