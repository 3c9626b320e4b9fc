//! Removes from the tests' environment what slows down each of the tens of thousands of processes that they start.

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The changes to the environment. `None` removes a variable.
pub struct Environment(Vec<(&'static str, Option<OsString>)>);

impl Environment {
    pub fn new() -> anyhow::Result<Environment> {
        let pool = env::current_exe()?;
        let builds = pool.parent().unwrap_or(&pool);
        let mut changes = vec![
            ("LD_LIBRARY_PATH", without_cargos_folders(builds)),
            // With it, Python needs two system calls for a line, and each stops a simulated node.
            ("PYTHONUNBUFFERED", None),
            // Otherwise an installed setuptools imports a module whenever Python starts.
            ("SETUPTOOLS_USE_DISTUTILS", Some("stdlib".into())),
        ];
        if let Some(path) = path_without_pyenv() {
            changes.push(("PATH", Some(path)));
        }
        Ok(Environment(changes))
    }

    pub fn apply(&self, command: &mut Command) {
        for (name, value) in &self.0 {
            match value {
                Some(value) => command.env(name, value),
                None => command.env_remove(name),
            };
        }
    }
}

/// `cargo run` adds folders in which the loader would look for libc before each program starts.
fn without_cargos_folders(builds: &Path) -> Option<OsString> {
    let mut folders: Vec<PathBuf> = env::split_paths(&env::var_os("LD_LIBRARY_PATH")?).collect();
    folders.retain(|folder| {
        let is_of_rust =
            folder.join("rustlib").is_dir() || folder.iter().any(|part| part == "rustlib");
        !is_of_rust && !folder.starts_with(builds)
    });
    if folders.is_empty() {
        None
    } else {
        env::join_paths(folders).ok()
    }
}

/// Replaces pyenv's shims by the selected version. Each command of bench-cli would otherwise ask pyenv for it.
fn path_without_pyenv() -> Option<OsString> {
    let mut folders: Vec<PathBuf> = env::split_paths(&env::var_os("PATH")?).collect();
    let shims = folders
        .iter()
        .position(|folder| folder.ends_with(".pyenv/shims"))?;
    let prefix = Command::new("pyenv").arg("prefix").output().ok()?.stdout;
    let version = PathBuf::from(String::from_utf8(prefix).ok()?.trim()).join("bin");
    if !version.is_dir() {
        return None;
    }
    folders[shims] = version;
    folders.retain(|folder| !folder.ends_with(".pyenv/shims"));
    env::join_paths(folders).ok()
}
