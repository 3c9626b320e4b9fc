//! `--build`: builds the node before the sweep.

use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context as _, bail};

use crate::cli::output::progress::Screen;

/// Runs `command` with `sh`. If it fails, the error includes its output.
pub(super) fn run(command: &str, screen: &Screen) -> anyhow::Result<()> {
    screen.note(&format!("building: {command}"));
    let started = Instant::now();
    // Redirect stderr to stdout to preserve the order of the lines.
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("{{ {command}\n}} 2>&1")]).stdin(Stdio::null());
    let output = shell.output().context("--build: cannot start sh")?;
    if !output.status.success() {
        bail!(
            "--build failed ({}), so nothing was measured: {command}\n{}",
            output.status,
            String::from_utf8_lossy(&output.stdout).trim_end()
        );
    }
    screen.note(&format!("built in {:.1} s", started.elapsed().as_secs_f64()));
    Ok(())
}
