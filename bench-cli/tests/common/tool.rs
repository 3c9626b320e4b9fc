//! Tools and privileges that some tests need.

use test_helpers::skip::require;

use std::process::{Command, Stdio};

#[derive(Clone, Copy, Debug)]
pub enum Tool {
    Python,
    Pandas,
    Statsmodels,
    Go,
    Node,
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

/// Checks that a tool is available. A test returns early if it is not, and is reported as skipped.
pub fn has(tool: Tool) -> bool {
    let (needs, probe): (&str, &str) = match tool {
        Tool::Python => ("Python (apt install python3)", "python3 --version"),
        Tool::Pandas => ("pandas (pip install pandas)", &finds_module("pandas")),
        Tool::Statsmodels => (
            "statsmodels (pip install statsmodels)",
            &finds_module("statsmodels"),
        ),
        Tool::Go => ("Go (apt install golang-go)", "go version"),
        Tool::Node => ("Node.js (apt install nodejs)", "node --version"),
        Tool::CCompiler => ("a C compiler (apt install gcc)", "cc --version"),
        Tool::Make => ("make (apt install make)", "make --version"),
        Tool::Shell(name) => (
            &format!("{name} (apt install {name})"),
            &format!("command -v {name}"),
        ),
        Tool::GnuParallel => (
            "GNU parallel (apt install parallel)",
            "parallel --version | grep '^GNU parallel'",
        ),
        // Without a configuration, some of these fail even to print their version.
        Tool::Slurm => (
            "Slurm and root (apt install slurm-wlm munge)",
            "for p in slurmctld slurmd sbatch munged; do command -v $p || exit 1; done; [ $(id -u) = 0 ]",
        ),
        Tool::Root => ("root", "[ $(id -u) = 0 ]"),
        Tool::Mount => (
            "a mount namespace (unshare -rm)",
            "unshare -rm mount -t tmpfs -o size=64k none /mnt",
        ),
        Tool::PidNamespace => (
            "a PID namespace (unshare --pid, as root)",
            "unshare --pid --fork --mount-proc true",
        ),
        Tool::NetworkNamespace => ("a network namespace (unshare -rn)", "unshare -rn true"),
    };
    let output = Command::new("sh")
        .args(["-c", probe])
        .stdin(Stdio::null())
        .output();
    require(needs, output.is_ok_and(|output| output.status.success()))
}

/// Returns a command that succeeds if Python has `module`. Importing pandas would take a second.
fn finds_module(module: &str) -> String {
    format!("python3 -c 'import importlib.util; assert importlib.util.find_spec({module:?})'")
}
