//! `settings.edn`: the settings of a run. The file is written before the first operation, so that the `check`
//! command knows the settings even of a run that was interrupted or crashed.

use std::path::Path;
use std::{fs, io};

use bench_harness::edn::{self, Value};

use super::Store;
use crate::config::TestConfig;
use crate::optional_file;
use crate::options::setting_table::SettingDef;

const FILE: &str = "settings.edn";
/// The key of the batcher's timeout in ms, which only a run with `--batcher` has.
pub(crate) const BATCHER_KEY: &str = "batcher-ms";

/// Writes a map from each flag's name to its value, as typed on a command line.
pub fn write(store: &Store, config: &TestConfig) -> io::Result<()> {
    let settings = SettingDef::ALL
        .iter()
        .map(|setting| (setting.flag(), setting.text_of(&config.settings)));
    let entries = settings.chain([("seed".to_owned(), config.seed.to_string())]);
    let batcher = config.node.batcher;
    let entries = entries
        .chain(batcher.map(|timeout| (BATCHER_KEY.to_owned(), timeout.as_millis().to_string())));
    let lines: Vec<String> = entries
        .map(|(flag, text)| format!(":{flag} {}", Value::Str(text)))
        .collect();
    store.write(FILE, &format!("{{{}}}", lines.join(",\n ")))
}

/// Reads the settings in `folder`. Returns `None` if it has none, as in a run of Maelstrom.
pub(super) fn read(folder: &Path) -> Option<Value> {
    let path = folder.join(FILE);
    let text = optional_file::read(&path, fs::read_to_string)?;
    optional_file::parsed(&path, edn::parse(&text))
}
