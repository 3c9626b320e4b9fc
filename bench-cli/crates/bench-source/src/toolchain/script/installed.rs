//! Asks Python which of the user's packages are installed for editing, since it imports those from the user's folder.

use std::path::{Path, PathBuf};
use std::process::Command;

use bench_evidence::options::shell;
use serde::Deserialize;

use crate::Trust;
use crate::cache::within;
use crate::snapshot::Snapshot;
use crate::toolchain::output;

/// Most installers add such a package to `sys.path`. setuptools only records its folder.
const QUESTION: &str = r#"
import glob, json, os, site, sys
from urllib.parse import unquote
path = [os.path.realpath(entry) for entry in sys.path if entry]
homes = tuple(os.path.realpath(home) + "/" for home in (sys.prefix, sys.base_prefix, site.getuserbase()))
editable = [entry for entry in path if not entry.startswith(homes) and not entry.endswith("-packages")]
for entry in list(path):
    for file in glob.glob(glob.escape(entry) + "/*.dist-info/direct_url.json"):
        origin = json.load(open(file))
        folder = os.path.realpath(unquote(origin["url"][len("file://"):]))
        if origin.get("dir_info", {}).get("editable") and not any(known.startswith(folder) for known in editable):
            path.append(folder)
            editable.append(folder)
print(json.dumps({"path": path, "editable": editable}))
"#;

#[derive(Debug, Default, Deserialize)]
pub(super) struct Installed {
    path: Vec<PathBuf>,
    pub(crate) editable: Vec<PathBuf>,
}

impl Installed {
    pub(crate) fn ask(interpreter: &str, trust: Trust) -> Installed {
        let is_python = interpreter
            .rsplit('/')
            .next()
            .is_some_and(|name| name.starts_with("py"));
        let is_on_path = !interpreter.contains('/');
        if !is_python || !(is_on_path || trust == Trust::Trusted) {
            return Installed::default();
        }
        let mut python = Command::new(interpreter);
        let answer = output(
            python
                .args(["-B", "-c", QUESTION])
                .env_remove("PYTHONPATH")
                .current_dir("/"),
            None,
        );
        answer
            .ok()
            .and_then(|json| serde_json::from_str(&json).ok())
            .unwrap_or_default()
    }

    /// Returns Python's path in its own order, quoted for a shell, with the editable packages and the virtual
    /// environment in `copy`. Returns nothing if no package is editable.
    pub(crate) fn search_path(&self, snapshot: &Snapshot, copy: &Path) -> String {
        if self.editable.is_empty() {
            return String::new();
        }

        let redirected = |entry: &PathBuf| {
            if self.editable.contains(entry) {
                within(copy, entry)
            } else {
                snapshot
                    .in_environment(entry, copy)
                    .unwrap_or_else(|| entry.clone())
            }
        };
        self.path
            .iter()
            .map(redirected)
            .map(|entry| format!("{}:", shell::path(&entry)))
            .collect()
    }
}
