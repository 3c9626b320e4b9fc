//! Reconstructs the `go build` command of an executable, from what Go records in it.

mod files;
mod source;

use std::path::{Path, PathBuf};

use bench_runner::options::shell;
use memchr::{memmem, memrchr};

use self::files::Files;
use super::relative;

/// Begins the section that `go version -m` reads.
const BUILD_INFO: &[u8] = b"\xff Go buildinf:";
/// The package path of a program that was built from a list of files.
const FILE_LIST: &str = "command-line-arguments";
/// The recorded variables that apply to Linux too, each with its default.
const VARIABLES: [(&str, &str); 5] = [
    ("CGO_ENABLED", "1"),
    ("GOAMD64", "v1"),
    ("GOARM64", "v8.0"),
    ("GOEXPERIMENT", ""),
    ("GOFIPS140", "off"),
];

/// How to build a Go program again for Linux.
#[derive(Debug, PartialEq)]
pub(super) struct GoBuild {
    pub(crate) command: String,
    /// The folder of the sources or their module, if the build needs a C compiler for Linux.
    pub(crate) cgo_root: Option<PathBuf>,
    /// What the executable does not record and the user must check, in the imperative.
    pub(crate) checks: Vec<String>,
}

impl GoBuild {
    /// Returns the build of `executable`, read from `path`, into the file `output`. The command is for the
    /// folder `here`. Returns `None` if Go did not build it.
    pub(super) fn new(
        executable: &[u8],
        path: &Path,
        output: &Path,
        here: &Path,
    ) -> Option<GoBuild> {
        let info = BuildInfo::read(executable)?;
        let mut checks = Vec::new();
        let mut files = Files::linked(executable, &[path.parent().unwrap_or(here), here]);
        let sources = match &mut files {
            Some(files) if info.package == FILE_LIST => {
                let check =
                    |(taken, other)| format!("check that the node has {taken} and not {other}");
                checks.extend(files.add_unlinked().into_iter().map(check));
                files.names()
            }
            Some(_) => vec![".".to_owned()],
            None if info.package == FILE_LIST => {
                checks.push("give `go build` the node's files in place of `.`".to_owned());
                vec![".".to_owned()]
            }
            // The paths were trimmed, or the sources have moved. A package path works anywhere in its module.
            None => vec![info.package.to_owned()],
        };
        if info.get("-trimpath").is_some() {
            checks.push("add any -ldflags to `go build`, since -trimpath hides them".to_owned());
        }

        let folder = files.as_ref().map_or(here, |files| files.folder.as_path());
        let needs_cgo = info.needs_cgo() || calls_c(executable);
        let mut arguments = info.flags();
        // In a container, git refuses a repository that belongs to another user.
        arguments.extend(needs_cgo.then(|| "-buildvcs=false".to_owned()));
        let output = if folder == here {
            relative(output, here)
        } else {
            output.to_owned()
        };
        arguments.extend(["-o".to_owned(), output.display().to_string()]);
        arguments.extend(sources);
        let mut command = format!(
            "GOOS=linux {}go build {}",
            info.variables(),
            shell::join(&arguments)
        );
        if folder != here {
            // Go looks for `go.mod` from the current folder upwards.
            command = format!("(cd {} && {command})", shell::path(&relative(folder, here)));
        }
        let with = |file: &str| folder.ancestors().find(|root| root.join(file).exists());
        let cgo_root = needs_cgo.then(|| {
            with("go.work")
                .or_else(|| with("go.mod"))
                .unwrap_or(folder)
                .to_owned()
        });
        Some(GoBuild {
            command,
            cgo_root,
            checks,
        })
    }
}

/// What `go version -m` shows.
struct BuildInfo<'a> {
    package: &'a str,
    /// Flags, with their dash, and environment variables.
    settings: Vec<(&'a str, String)>,
}

impl<'a> BuildInfo<'a> {
    fn read(executable: &'a [u8]) -> Option<BuildInfo<'a>> {
        const FIRST_KEY: &[u8] = b"path\t";
        let section = &executable[memmem::find(executable, BUILD_INFO)?..];
        let start =
            memmem::find(section, FIRST_KEY).map_or(section.len(), |key| key + FIRST_KEY.len());
        // The marker that follows the text is not UTF-8.
        let mut lines = section[start..]
            .utf8_chunks()
            .next()
            .map_or("", |chunk| chunk.valid())
            .lines();
        let package = lines.next().unwrap_or(FILE_LIST);
        let settings = lines.filter_map(|line| line.strip_prefix("build\t")?.split_once('='));
        // Go quotes a value that has spaces or quotes. Printable text has the same escapes as in JSON.
        let unquote =
            |value: &str| serde_json::from_str(value).unwrap_or_else(|_| value.to_owned());
        Some(BuildInfo {
            package,
            settings: settings.map(|(key, value)| (key, unquote(value))).collect(),
        })
    }

    fn get(&self, key: &str) -> Option<&str> {
        self.settings
            .iter()
            .find(|(own, _)| *own == key)
            .map(|(_, value)| value.as_str())
    }

    fn flags(&self) -> Vec<String> {
        let flags = self.settings.iter().filter(|(key, _)| key.starts_with('-'));
        let words = flags.flat_map(|(key, value)| match (*key, value.as_str()) {
            ("-buildmode", "exe") | ("-compiler", "gc") => Vec::new(),
            // Go finds this profile by itself.
            ("-pgo", profile) if profile.ends_with("default.pgo") => Vec::new(),
            ("-asan" | "-cover" | "-msan" | "-race" | "-trimpath", "true") => vec![*key],
            (key, value) => vec![key, value],
        });
        words.map(str::to_owned).collect()
    }

    /// Returns shell assignments, each followed by a space.
    fn variables(&self) -> String {
        let assignment = |(name, default): (&str, &str)| {
            let value = self.get(name).filter(|value| *value != default)?;
            Some(format!("{name}={} ", shell::quote(value)))
        };
        VARIABLES.into_iter().filter_map(assignment).collect()
    }

    /// Returns whether the flags need cgo on Linux, which Go turns off when it compiles for another system.
    fn needs_cgo(&self) -> bool {
        let links_externally = |flags: &str| flags.replace('=', " ").contains("-linkmode external");
        ["-asan", "-msan", "-race"]
            .iter()
            .any(|flag| self.get(flag).is_some())
            || self.get("-ldflags").is_some_and(links_externally)
    }
}

pub(super) fn has_stamp(executable: &[u8]) -> bool {
    BuildInfo::read(executable).is_some_and(|info| info.get("vcs").is_some())
}

/// Returns whether the program calls C outside the standard library, which can do without.
fn calls_c(executable: &[u8]) -> bool {
    const STANDARD: [&[u8]; 5] = [
        b"net",
        b"os/user",
        b"plugin",
        b"runtime/cgo",
        b"runtime/race",
    ];
    let is_path = |byte: &u8| byte.is_ascii_alphanumeric() || b"/._-%".contains(byte);
    memmem::find_iter(executable, b"._Cfunc_").any(|end| {
        let package = &executable[memrchr(0, &executable[..end]).map_or(0, |nul| nul + 1)..end];
        // The symbol table of Mach-O adds an underscore.
        let package = package.strip_prefix(b"_").unwrap_or(package);
        package.iter().all(is_path) && !STANDARD.contains(&package)
    })
}

#[cfg(test)]
mod tests;
