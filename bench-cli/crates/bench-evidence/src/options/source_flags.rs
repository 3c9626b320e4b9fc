//! The flags with which `--source` builds a node.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::template::{self, BATCH_TIMEOUT, Bindings};

/// The flags that build a node again. So each row of a sweep says how its node was made, and printed commands name the
/// source instead of a file in the cache.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct SourceFlags {
    pub path: PathBuf,
    /// The shell command of `--build`.
    pub command: Option<String>,
    /// The program that `command` writes.
    pub bin: Option<PathBuf>,
    /// The values of `--vary`.
    pub vary: Vec<String>,
    /// Each varied parameter, with its value as typed. The spec of a sweep has placeholders here, which each run fills.
    pub values: Vec<(String, String)>,
}

impl SourceFlags {
    /// Returns the flags that are the same for every configuration, each with its value.
    pub fn program_flags(&self) -> Vec<[String; 2]> {
        let mut flags = vec![["--source".to_owned(), self.path.display().to_string()]];
        if let Some(command) = &self.command {
            flags.push(["--build".to_owned(), command.clone()]);
        }
        if let Some(bin) = &self.bin {
            flags.push(["--bin".to_owned(), bin.display().to_string()]);
        }
        for vary in &self.vary {
            flags.push(["--vary".to_owned(), vary.clone()]);
        }
        flags
    }

    /// Returns all flags, as the words of a command.
    pub fn words(&self) -> Vec<String> {
        let mut words = self.program_flags().concat();
        for (name, value) in &self.values {
            if name == BATCH_TIMEOUT {
                words.extend(["--batch-timeout".to_owned(), value.clone()]);
            } else {
                words.extend(["--param".to_owned(), format!("{name}={value}")]);
            }
        }
        words
    }

    /// Returns whether a constant gets the value of `parameter`.
    pub fn varies(&self, parameter: &str) -> bool {
        self.values.iter().any(|(name, _)| name == parameter)
    }

    /// Returns the flags of one run. Fails if no parameter fills a placeholder.
    pub fn fill(&self, bindings: &Bindings<'_>) -> anyhow::Result<SourceFlags> {
        let mut filled = self.clone();
        for (_, value) in &mut filled.values {
            *value = template::fill(value, bindings)?;
        }
        Ok(filled)
    }
}

/// What the user has said about the source.
#[derive(Clone, Copy, Debug)]
pub struct Recipe<'a> {
    pub path: &'a Path,
    pub command: Option<&'a str>,
    /// The program that `command` writes.
    pub bin: Option<&'a Path>,
}

/// A varied constant, as `sweep.toml` stores it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Anchor {
    pub parameter: String,
    /// Relative to the source's folder.
    pub file: PathBuf,
    /// The constant's line, with `{}` in its place.
    pub code: String,
    /// Which of how many equal lines in the file it is, if there are several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub occurrence: Option<[usize; 2]>,
    /// What the source has in its place, as a value of the parameter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// The unit, if the user has stated it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<String>,
}

impl Anchor {
    /// Returns whether `folder` has the file of the constant.
    pub fn has_file_in(&self, folder: &Path) -> bool {
        folder.join(&self.file).is_file()
    }
}
