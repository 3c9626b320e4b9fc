//! Makes a copy's virtual environment its own: no path in its files, or in the variables that activate it, leads back.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs::{self, Metadata};
use std::path::{Path, PathBuf};

use bench_evidence::listing;
use bench_evidence::options::shell;

use super::cache::within;
use super::copy::relocated_among;
use super::snapshot::{Entry, Snapshot};
use super::tree::{self, parent};

/// A larger file is a program or a library, which an installer replaces as a whole.
const MAX_REWRITTEN_BYTES: u64 = 1 << 20;
/// Linux cuts off a longer `#!` line.
const MAX_SHEBANG_BYTES: usize = 255;
/// The variables by which installers find an environment, apart from `PATH`.
const VARIABLES: [&str; 2] = ["VIRTUAL_ENV", "UV_PROJECT_ENVIRONMENT"];

pub(crate) fn is_environment(folder: &Path) -> bool {
    folder.join("pyvenv.cfg").exists()
}

/// A virtual environment of the user's.
pub(crate) struct Environment {
    folder: PathBuf,
    roots: Vec<PathBuf>,
    /// The folders in `site-packages` that were installed from the project.
    own_packages: BTreeSet<PathBuf>,
}

impl Environment {
    pub(crate) fn new(folder: &Path, snapshot: &Snapshot) -> Environment {
        let mut own_packages = BTreeSet::new();
        for version in listing::paths(&folder.join("lib")) {
            let site = version.join("site-packages");
            for distribution in listing::paths(&site) {
                if is_installed_from_folder(&distribution) {
                    let record = tree::read(&distribution.join("RECORD"));
                    let names = record.lines().filter_map(|line| line.split_once('/'));
                    own_packages.extend(names.map(|(name, _)| site.join(name)));
                }
            }
        }

        Environment {
            folder: folder.to_owned(),
            roots: snapshot.movable_roots().map(Path::to_owned).collect(),
            own_packages,
        }
    }

    /// Returns whether a tool may write to `file` in place when it installs the project again.
    pub(crate) fn is_rewritten(&self, file: &Path, metadata: &Metadata) -> bool {
        let is_of_project = file
            .ancestors()
            .any(|above| self.own_packages.contains(above));
        metadata.is_file()
            && metadata.len() <= MAX_REWRITTEN_BYTES
            && (self.may_have_paths(file) || is_of_project)
    }

    /// Returns whether `file` is a command, a `.pth` file or a loose module. `direct_url.json` has a path too, but must
    /// keep it: uv then sees that the package is not the copy's, and installs the edited code.
    fn may_have_paths(&self, file: &Path) -> bool {
        parent(file) == self.folder.join("bin") || parent(file).ends_with("site-packages")
    }

    /// Returns the bytes that `file` has in `copy`, or `None` if it cannot be read.
    pub(crate) fn content_in_copy(&self, file: &Path, copy: &Path) -> Option<Vec<u8>> {
        let bytes = fs::read(file)
            .inspect_err(|error| log::debug!("{} is not copied: {error}", file.display()))
            .ok()?;
        match str::from_utf8(&bytes) {
            Ok(text) if self.may_have_paths(file) => Some(self.relocated(text, copy).into_bytes()),
            _ => Some(bytes),
        }
    }

    fn relocated(&self, text: &str, copy: &Path) -> String {
        let folders = self
            .roots
            .iter()
            .chain([&self.folder])
            .map(PathBuf::as_path);
        let relocated = relocated_among(&self.with_canonical_path(text), folders, copy);
        with_usable_shebang(relocated, copy)
    }

    /// Replaces the paths in `text` that reach the environment through a link.
    fn with_canonical_path(&self, text: &str) -> String {
        const DELIMITERS: [char; 8] = [' ', '\n', '"', '\'', '=', '!', ':', ')'];

        let mut canonical = String::new();
        for word in text.split_inclusive(DELIMITERS) {
            let path = word.trim_end_matches(DELIMITERS);
            match self
                .alias_in(Path::new(path))
                .and_then(|alias| word.strip_prefix(alias))
            {
                Some(rest) => canonical.extend([&*self.folder.to_string_lossy(), rest]),
                None => canonical.push_str(word),
            }
        }
        canonical
    }

    /// Returns the beginning of `path` that leads to the environment.
    fn alias_in<'p>(&self, path: &'p Path) -> Option<&'p str> {
        if !path.is_absolute() {
            return None;
        }
        path.ancestors()
            .find(|above| above.canonicalize().is_ok_and(|real| real == self.folder))?
            .to_str()
    }
}

fn is_installed_from_folder(distribution: &Path) -> bool {
    tree::read(&distribution.join("direct_url.json")).contains("\"dir_info\"")
}

/// Starts the interpreter through a shell, as pip does, if its path in `copy` does not fit into a `#!` line.
fn with_usable_shebang(script: String, copy: &Path) -> String {
    let copy = copy.to_string_lossy();
    let Some((line, body)) = script.split_once('\n') else {
        return script;
    };
    let Some(command) = line.strip_prefix(&format!("#!{copy}")) else {
        return script;
    };
    if line.len() <= MAX_SHEBANG_BYTES && !copy.contains(char::is_whitespace) {
        return script;
    }
    format!("#!/bin/sh\n'''exec' \"{copy}\"{command} \"$0\" \"$@\"\n' '''\n{body}")
}

impl Snapshot {
    /// Borrows the activated environment, wherever it is, since `pip install` in a copy would write to it.
    pub(crate) fn add_active_environment(&mut self) {
        for folder in VARIABLES.into_iter().filter_map(std::env::var_os) {
            if Path::new(&folder).is_absolute()
                && let Ok(folder) = fs::canonicalize(folder)
                && is_environment(&folder)
                && !self.reaches(&folder)
                && !self.is_borrowed(&folder)
            {
                self.entries.insert(folder, Entry::Borrowed);
            }
        }
    }

    /// Returns where `copy` has the absolute `path`, if that lies in a virtual environment that it borrows.
    pub(crate) fn in_environment(&self, path: &Path, copy: &Path) -> Option<PathBuf> {
        if !path.is_absolute() {
            return None;
        }
        let named = path.ancestors().find(|above| is_environment(above))?;
        let folder = named.canonicalize().ok()?;
        if !self.is_borrowed(&folder) && !self.is_borrowed(named) {
            return None;
        }

        let mut own = within(copy, &folder);
        own.extend(path.strip_prefix(named).ok()?);
        Some(own)
    }

    /// Returns the lines of a shell script that exchange an activated environment for that of `copy`.
    pub(crate) fn activation(&self, copy: &Path) -> String {
        self.activation_for(|name| std::env::var(name).ok(), copy)
    }

    /// The lines test each variable again, since `--node-env` may give a node another value.
    pub(crate) fn activation_for(
        &self,
        variable: impl Fn(&str) -> Option<String>,
        copy: &Path,
    ) -> String {
        let mut lines = String::new();
        for name in VARIABLES.into_iter().chain(["PATH"]) {
            for folder in variable(name).unwrap_or_default().split(':') {
                if let Some(own) = self.in_environment(Path::new(folder), copy) {
                    let (users, own) = (shell::quote(folder), shell::path(&own));
                    let _ = writeln!(
                        lines,
                        "list=:${name}:; case $list in *:{users}:*) \
                         list=${{list%%:{users}:*}}:{own}:${{list#*:{users}:}}; list=${{list#:}}; {name}=${{list%:}};; esac"
                    );
                }
            }
        }
        lines
    }
}
