//! Opens pages in headless Chromium.

use std::path::{Path, PathBuf};
use std::time::Duration;

use assert_cmd::Command;
use test_helpers::skip::require;

/// Opens a page, and returns the DOM after its scripts have run, and the console messages.
pub fn opened(chromium: &Path, url: &str) -> (String, Vec<String>) {
    opened_with(chromium, url, &[])
}

/// Like [`opened`], with `more` flags for Chromium.
pub fn opened_with(chromium: &Path, url: &str, more: &[&str]) -> (String, Vec<String>) {
    let start = || {
        let profile = tempfile::tempdir().unwrap();
        Command::new(chromium)
            .args([
                "--headless",
                "--disable-gpu",
                "--disable-quic",
                "--no-first-run",
            ])
            .args([
                "--disable-background-networking",
                "--disable-component-update",
                "--disable-sync",
            ])
            .args(["--enable-logging=stderr", "--dump-dom"])
            // Chromium's sandbox does not work as root.
            .args(
                rustix::process::geteuid()
                    .is_root()
                    .then_some("--no-sandbox"),
            )
            .args(more)
            .arg(format!("--user-data-dir={}", profile.path().display()))
            .arg(url)
            .timeout(Duration::from_secs(120))
            .output()
            .unwrap()
    };
    // On a busy machine, Chromium sometimes exits or hangs before it has opened the page.
    let mut output = start();
    for _ in 0..2 {
        if !output.status.success() || output.stdout.is_empty() {
            output = start();
        }
    }
    assert!(
        output.status.success(),
        "{}: {}",
        output.status,
        String::from_utf8_lossy(&output.stderr)
    );
    let said = String::from_utf8_lossy(&output.stderr);
    let console = said
        .lines()
        .filter(|line| line.contains("CONSOLE"))
        .map(String::from)
        .collect();
    (String::from_utf8(output.stdout).unwrap(), console)
}

/// Finds Chromium on `PATH`. Without it, the test is skipped or fails, as [`require`] decides.
pub fn chromium() -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let names = ["chromium", "chromium-browser", "google-chrome"];
    let found = std::env::split_paths(&path)
        .flat_map(|folder| names.map(|name| folder.join(name)))
        .find(|file| file.is_file());
    require("Chromium (apt install chromium)", found.is_some());
    found
}
