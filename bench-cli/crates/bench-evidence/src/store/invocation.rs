//! The command line of a stored run: from Maelstrom's log, or from the settings that our runner wrote.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;

use bench_harness::edn;
use bench_harness::settings::{InvalidSetting, Settings, WorkloadKind};

use super::{maelstrom_log, node_logs, recorded, settings};
use crate::optional_file;
use crate::options::engine::EngineKind;
use crate::options::setting_table::SettingDef;
use crate::options::{batcher, maelstrom};

/// What Maelstrom logs before its command line, at the start of each run.
pub const COMMAND_HEADING: &str = "Command line:";

#[derive(Clone, Debug, Default)]
pub struct StoredCommand {
    /// The words of `maelstrom test`, up to `--`. Empty if our runner wrote the folder.
    command: Vec<String>,
    /// The words after `--`.
    trailing: Vec<String>,
    /// The content of `settings.edn`, or of `embedded.edn` in a run without that file. Maelstrom writes neither.
    settings: Option<edn::Value>,
    /// The engine, if it was one of ours.
    engine: Option<EngineKind>,
    logged_nodes: usize,
}

impl StoredCommand {
    pub fn read(folder: &Path) -> StoredCommand {
        let metrics = recorded::metrics(folder);
        // The folder does not name its clock, but only a real one fires timers late.
        let lateness = metrics
            .as_ref()
            .and_then(|metrics| metrics.at(&[":timer-lateness-us", ":max"])?.as_int());
        let is_simulated = lateness.is_none_or(|micros| micros == 0);
        let settings = settings::read(folder).or(metrics);
        StoredCommand {
            engine: settings.as_ref().map(|_| {
                if is_simulated {
                    EngineKind::Simulated
                } else {
                    EngineKind::Embedded
                }
            }),
            settings,
            logged_nodes: node_logs::names(folder).len(),
            ..StoredCommand::read_log(folder)
        }
    }

    /// Reads only what Maelstrom's log in `folder` says.
    pub fn read_log(folder: &Path) -> StoredCommand {
        StoredCommand::from_log(&start_of_log(&folder.join(maelstrom_log::FILE)))
    }

    /// Reads the words of `maelstrom test` from the text of a run's log.
    pub fn from_log(log: &str) -> StoredCommand {
        let line = log
            .split_once(COMMAND_HEADING)
            .and_then(|(_, rest)| rest.trim_start().lines().next());
        let words = line.map(logged_words).unwrap_or_default();
        let mut parts = words.splitn(2, |word| word == "--").map(<[String]>::to_vec);
        let mut invocation = StoredCommand {
            command: parts.next().unwrap_or_default(),
            trailing: parts.next().unwrap_or_default(),
            ..StoredCommand::default()
        };
        invocation.logged_nodes = invocation
            .flag("nodes")
            .map_or(0, |names: String| names.split(',').count());
        invocation
    }

    /// Returns the value that the flag `--name` had in this run, if the folder records it.
    pub fn flag<T: FromStr>(&self, name: &str) -> Option<T> {
        if let Some(edn::Value::Str(value)) = self
            .settings
            .as_ref()
            .and_then(|run| run.get(&format!(":{name}")))
        {
            return value.parse().ok();
        }
        let long = format!("--{name}");
        let short = if name == "workload" { "-w" } else { &long };
        let index = self.command.iter().rposition(|word| {
            *word == long
                || word == short
                || word
                    .strip_prefix(&long)
                    .is_some_and(|rest| rest.starts_with('='))
        })?;
        let value = match self.command[index].split_once('=') {
            Some((_, value)) => value,
            None => self.command.get(index + 1)?,
        };
        value.parse().ok()
    }

    /// Returns the engine, if it was one of ours.
    pub fn engine(&self) -> Option<EngineKind> {
        self.engine
    }

    /// Returns the node's program, its arguments, and the timeout of a batcher if one has run it.
    pub fn node(&self) -> (Option<PathBuf>, Vec<String>, Option<Duration>) {
        let args = self.node_args();
        match batcher::parse_command(&args) {
            Some((timeout, bin, args)) => (Some(bin.into()), args.to_vec(), Some(timeout)),
            None => (
                self.flag("bin"),
                args,
                self.flag(settings::BATCHER_KEY).map(Duration::from_millis),
            ),
        }
    }

    /// Returns the node's arguments: the words that are not a flag or its value, and all after `--`.
    pub(crate) fn node_args(&self) -> Vec<String> {
        let options = self
            .command
            .iter()
            .position(|word| word == "test")
            .map_or(&[][..], |at| &self.command[at..]);
        let takes_value = |word: &str| {
            word.starts_with('-') && !word.contains('=') && !word.starts_with("--log-")
        };
        let free = options
            .windows(2)
            .filter(|pair| !takes_value(&pair[0]) && !pair[1].starts_with('-'));
        free.map(|pair| &pair[1])
            .chain(&self.trailing)
            .cloned()
            .collect()
    }

    /// Returns the run's settings, or `None` if the folder does not record them.
    pub fn settings(&self) -> Result<Option<Settings>, InvalidSetting> {
        if self.command.is_empty() && self.flag::<String>("node-count").is_none() {
            return Ok(None);
        }
        let mut settings = Settings {
            workload: WorkloadKind::LinKv,
            ..maelstrom::default_settings()
        };
        if self.logged_nodes > 0 {
            // `--nodes` names the nodes instead of counting them.
            settings.node_count = self.logged_nodes;
        }
        for setting in SettingDef::ALL {
            if let Some(text) = self.flag::<String>(&setting.flag()) {
                setting.apply_cell(&mut settings, &text.replace(' ', "").replace(',', "+"))?;
            }
        }
        Ok(Some(settings))
    }
}

fn start_of_log(log: &Path) -> String {
    const MAX_BYTES: u64 = 64 << 10;
    let mut bytes = Vec::new();
    optional_file::read(log, |path| {
        File::open(path)?.take(MAX_BYTES).read_to_end(&mut bytes)
    });
    String::from_utf8_lossy_owned(bytes)
}

/// Splits a command as Jepsen has logged it. That is no shell's syntax: only double quotes join words, with a backslash
/// before special characters, and an apostrophe or a `#` is a letter like any other.
fn logged_words(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut letters = line.chars();
    while let Some(first) = letters.find(|letter| !letter.is_whitespace()) {
        let mut word = String::new();
        if first == '"' {
            while let Some(letter) = letters.next().filter(|letter| *letter != '"') {
                word.extend(if letter == '\\' {
                    letters.next()
                } else {
                    Some(letter)
                });
            }
        } else {
            word.push(first);
            word.extend(
                letters
                    .by_ref()
                    .take_while(|letter| !letter.is_whitespace()),
            );
        }
        words.push(word);
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_is_read_as_jepsen_quotes_it() {
        let line = r#"test --bin /o'brien/node.py -- #1 "a \"b\" \$c\\" "" it's"#;
        assert_eq!(
            logged_words(line),
            [
                "test",
                "--bin",
                "/o'brien/node.py",
                "--",
                "#1",
                r#"a "b" $c\"#,
                "",
                "it's"
            ]
        );
    }
}
