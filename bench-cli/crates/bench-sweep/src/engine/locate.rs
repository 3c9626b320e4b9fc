//! Locates Maelstrom on this machine.

use std::ffi::OsString;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, io};

use anyhow::{Context as _, bail, ensure};
use bench_runner::program::is_executable;
use zip::ZipArchive;
use zip::result::ZipError;

use super::namesake;

/// The command that starts Maelstrom, and where it was found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Launcher {
    /// The executable: Maelstrom's wrapper script, or `java`.
    pub program: PathBuf,
    /// The arguments before `test`.
    pub(crate) leading_args: Vec<OsString>,
    /// Maelstrom's path and how it was found, for messages.
    pub shown: String,
}

/// The locations to search for Maelstrom, in order of precedence.
#[derive(Clone, Debug, Default)]
pub struct Places {
    /// The value of `--maelstrom`.
    pub(crate) flag: Option<PathBuf>,
    /// `MAELSTROM` in the environment.
    pub variable: Option<PathBuf>,
    /// The value of `PATH`.
    pub(crate) path: Option<OsString>,
    /// The folder to search for `./maelstrom/maelstrom`.
    pub(crate) current: PathBuf,
}

impl Places {
    /// Reads the locations from this process's environment. `flag` is the value of `--maelstrom`.
    pub fn of_process(flag: Option<PathBuf>) -> Places {
        Places {
            flag,
            variable: env::var_os("MAELSTROM")
                .filter(|value| !value.is_empty())
                .map(PathBuf::from),
            path: env::var_os("PATH"),
            current: env::current_dir().unwrap_or_default(),
        }
    }

    /// Searches for Maelstrom, and returns `None` if it is not found.
    ///
    /// # Errors
    /// If `--maelstrom` or `MAELSTROM` is set to an unusable path. Falling back to another installation would
    /// ignore the user's choice.
    pub fn find(&self) -> anyhow::Result<Option<Launcher>> {
        if let Some(path) = &self.flag {
            return self.resolve("--maelstrom", path).map(Some);
        }
        if let Some(path) = &self.variable {
            return self.resolve("MAELSTROM", path).map(Some);
        }
        let local = self.current.join("maelstrom/maelstrom");
        let mut candidates = self.all_on_path("maelstrom");
        if let Some(program) = candidates.find(|program| !namesake::is_other_program(program)) {
            return Ok(Some(script(program, "on PATH")));
        }
        Ok(is_executable(&local).then(|| script(local, "in this folder")))
    }

    /// Says which program on the `PATH` has only Maelstrom's name, if [`Places::find`] passes over one.
    pub fn passed_over(&self) -> Option<String> {
        if self.flag.is_some() || self.variable.is_some() {
            return None;
        }

        let program = self.on_path("maelstrom")?;
        namesake::is_other_program(&program).then(|| {
            format!(
                "passed over {}, another program, which refuses `test --help`",
                program.display()
            )
        })
    }

    /// Returns the path that `given` stands for. A bare name is looked up on the `PATH`, unless it is in this folder.
    pub fn locate(&self, given: &Path) -> PathBuf {
        let local: PathBuf = self.current.join(given).components().collect();
        if local.is_file() || program_in(&local).is_some() {
            return local;
        }

        let bare_name = given.to_str().filter(|name| !name.contains('/'));
        bare_name
            .and_then(|name| self.on_path(name))
            .unwrap_or(local)
    }

    /// Builds the launcher for a script, folder or jar. `origin` names the flag or variable that gave it.
    fn resolve(&self, origin: &str, given: &Path) -> anyhow::Result<Launcher> {
        let path = self.locate(given);
        let shown = given.display();
        if path.is_dir() {
            return match program_in(&path) {
                Some(inner) => self.resolve(origin, &inner),
                None => {
                    bail!(
                        "{origin} names the folder {shown}, which holds neither maelstrom nor lib/maelstrom.jar"
                    )
                }
            };
        }
        ensure!(
            path.is_file(),
            "{origin} names {shown}, which does not exist; give Maelstrom's wrapper script, its folder, or maelstrom.jar"
        );
        if path.extension().is_some_and(|extension| extension == "jar") {
            let no_java =
                || format!("{origin} names {shown}, but there is no java on PATH; install Java");
            let java = self.on_path("java").with_context(no_java)?;
            let shown = format!("{}, from {origin}", path.display());
            let leading_args = vec![
                "-Djava.awt.headless=true".into(),
                "-jar".into(),
                path.into(),
            ];
            return Ok(Launcher {
                program: java,
                leading_args,
                shown,
            });
        }
        ensure!(
            is_executable(&path),
            "{origin} names {shown}, which is not executable; run:\n  chmod +x {shown}"
        );
        Ok(script(path, &format!("from {origin}")))
    }

    fn on_path(&self, name: &str) -> Option<PathBuf> {
        self.all_on_path(name).next()
    }

    fn all_on_path(&self, name: &str) -> impl Iterator<Item = PathBuf> {
        let found = which::which_in_all(name.to_owned(), self.path.clone(), self.current.clone());
        found.into_iter().flatten()
    }
}

/// Finds Maelstrom's script or jar in the `folder` of its release, or in the one above.
fn program_in(folder: &Path) -> Option<PathBuf> {
    ["maelstrom", "lib/maelstrom.jar", "maelstrom/maelstrom"]
        .map(|name| folder.join(name))
        .into_iter()
        .find(|inner| inner.is_file())
}

impl Launcher {
    /// Creates the launcher of a program that takes Maelstrom's arguments, as bench-cli does.
    pub(super) fn from_program(program: PathBuf) -> Launcher {
        Launcher {
            shown: program.display().to_string(),
            program,
            leading_args: Vec::new(),
        }
    }

    /// Returns the command `maelstrom test --help`.
    pub(crate) fn help(&self) -> Command {
        let mut command = Command::new(&self.program);
        command
            .args(&self.leading_args)
            .args(["test", "--help"])
            .stdin(Stdio::null());
        command
    }

    /// Returns whether the program is Java itself, as opposed to a script.
    pub(crate) fn is_java(&self) -> bool {
        !self.leading_args.is_empty()
    }

    /// Returns Maelstrom's jar: the one in the arguments, or else `lib/maelstrom.jar` next to the script.
    pub(crate) fn jar(&self) -> Option<PathBuf> {
        let named = self.leading_args.iter().map(Path::new);
        let named =
            named.filter(|path| path.extension().is_some_and(|extension| extension == "jar"));
        let script = self.program.canonicalize().ok();
        let neighbour = script.and_then(|script| Some(script.parent()?.join("lib/maelstrom.jar")));
        named
            .map(Path::to_owned)
            .next_back()
            .or(neighbour)
            .filter(|jar| jar.is_file())
    }

    /// Returns whether this is Maelstrom's own script without its jar, as in a clone of a repository that ignores jars.
    pub fn lacks_jar(&self) -> bool {
        self.jar().is_none()
            && std::fs::read_to_string(&self.program)
                .is_ok_and(|script| starts_neighbouring_jar(&script))
    }
}

fn starts_neighbouring_jar(script: &str) -> bool {
    [" lib/maelstrom.jar", "SCRIPT_DIR}/lib/maelstrom.jar"]
        .iter()
        .any(|jar| script.contains(jar))
        && !script.contains("\ncd ")
}

/// The entry of Maelstrom's jar that records its version.
pub(crate) const PROPERTIES: &str = "META-INF/maven/maelstrom/maelstrom/pom.properties";

/// Reads Maelstrom's version from its jar, if recorded there. Maelstrom has no option that prints it.
///
/// # Errors
/// If the file is not a readable jar.
pub(crate) fn version(jar: &Path) -> io::Result<Option<String>> {
    /// The maximum number of bytes to read. The file normally holds only five short lines.
    const MAX_PROPERTIES_BYTES: u64 = 4 << 10;
    let mut archive = ZipArchive::new(File::open(jar)?)?;
    let properties = match archive.by_name(PROPERTIES) {
        Ok(properties) => properties,
        Err(ZipError::FileNotFound) => return Ok(None),
        Err(error) => return Err(error.into()),
    };
    let mut text = String::new();
    properties
        .take(MAX_PROPERTIES_BYTES)
        .read_to_string(&mut text)?;
    Ok(text
        .lines()
        .find_map(|line| line.strip_prefix("version="))
        .map(|version| version.trim().to_owned()))
}

/// Extracts from Java's output the reason why Maelstrom did not start.
pub(crate) fn java_complaint(output: &str) -> String {
    if output.trim().is_empty() {
        return "it printed nothing".to_owned();
    }
    let line = output
        .lines()
        .map(str::trim)
        .find(|line| !line.is_empty() && !is_preamble(line))
        .unwrap_or("it printed no error");

    // A Java that is too old prints a message like the following, from which both versions are parsed: "…
    // (class file version 55.0), this version of the Java Runtime only recognizes … up to 52.0"
    let versions = line
        .split_once("(class file version ")
        .and_then(|(_, needed)| {
            let (_, installed) = needed.rsplit_once("up to ")?;
            Some((java_version(needed)?, java_version(installed)?))
        });
    versions.map_or_else(
        || line.to_owned(),
        |(needed, installed)| {
            format!("Maelstrom needs Java {needed} or newer, and this is Java {installed}")
        },
    )
}

/// Converts the class file version with which `text` begins, such as `55.0`, to the version of Java.
fn java_version(text: &str) -> Option<u32> {
    let major: u32 = text.split('.').next()?.parse().ok()?;
    major.checked_sub(CLASS_FILE_VERSION_OFFSET)
}

/// Returns whether `line` is one of the notes and warnings that Java prints before its error.
fn is_preamble(line: &str) -> bool {
    const BEGINNINGS: [&str; 4] = [
        "Picked up ",
        "NOTE: Picked up ",
        "WARNING: ",
        "Error occurred during initialization of ",
    ];
    const PARTS: [&str; 3] = [" VM warning: ", "][warning", "][info"];

    BEGINNINGS.iter().any(|text| line.starts_with(text))
        || PARTS.iter().any(|text| line.contains(text))
}

/// The difference between a class file version and its Java version. For example, Java 8 reads class files up
/// to version 52, and Java 11 up to version 55.
const CLASS_FILE_VERSION_OFFSET: u32 = 44;

fn script(program: PathBuf, origin: &str) -> Launcher {
    let shown = format!("{}, {origin}", program.display());
    Launcher {
        program,
        leading_args: Vec::new(),
        shown,
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    fn put(path: PathBuf, mode: u32) -> PathBuf {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, "").unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        path
    }

    fn places(current: &Path) -> Places {
        Places {
            current: current.to_owned(),
            ..Places::default()
        }
    }

    #[test]
    fn the_places_are_searched_in_order() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        assert_eq!(places(root).find().unwrap(), None);
        let local = put(root.join("maelstrom/maelstrom"), 0o755);
        assert_eq!(places(root).find().unwrap().unwrap().program, local);
        let on_path = put(root.join("bin/maelstrom"), 0o755);
        let with_path = Places {
            path: Some(root.join("bin").into()),
            ..places(root)
        };
        assert_eq!(with_path.find().unwrap().unwrap().program, on_path);
        let named = put(root.join("elsewhere/run-it"), 0o755);
        let with_variable = Places {
            variable: Some("elsewhere/run-it".into()),
            ..with_path.clone()
        };
        assert_eq!(with_variable.find().unwrap().unwrap().program, named);
        let with_flag = Places {
            flag: Some("maelstrom".into()),
            ..with_variable
        };
        assert_eq!(with_flag.find().unwrap().unwrap().program, local);
    }

    #[test]
    fn java_says_why_it_does_not_start_maelstrom() {
        for (output, reason) in [
            (
                "Exception in thread \"main\" java.lang.UnsupportedClassVersionError: ch/qos/logback/A has been compiled \
                 by a more recent version of the Java Runtime (class file version 55.0), this version of the Java Runtime \
                 only recognizes class file versions up to 52.0\n\tat java.lang.A",
                "Maelstrom needs Java 11 or newer, and this is Java 8",
            ),
            (
                "Picked up JAVA_TOOL_OPTIONS: -Da=\"b\nUnmatched quote in JAVA_TOOL_OPTIONS\nError: Could not create",
                "Unmatched quote in JAVA_TOOL_OPTIONS",
            ),
            (
                "Error occurred during initialization of VM\nToo small maximum heap\n",
                "Too small maximum heap",
            ),
            (
                "NOTE: Picked up JDK_JAVA_OPTIONS: -XX:+UseZGC\nPicked up _JAVA_OPTIONS: -XX:+UseG1GC\n\
                 Error occurred during initialization of VM\nMultiple garbage collectors selected",
                "Multiple garbage collectors selected",
            ),
            (
                "OpenJDK 64-Bit Server VM warning: Ignoring option PermSize; support was removed in 8.0\n\
                 [0.002s][info][gc] Using Serial\nWARNING: Unknown module: a specified to --add-opens\n\
                 Error occurred during initialization of boot layer\njava.lang.module.FindException: Module a not found",
                "java.lang.module.FindException: Module a not found",
            ),
            (
                "Picked up _JAVA_OPTIONS: -Xlog:a\n[0.000s][error][logging] Invalid tag 'a' in log selection.",
                "[0.000s][error][logging] Invalid tag 'a' in log selection.",
            ),
            (
                "NOTE: Picked up JDK_JAVA_OPTIONS: -Xmx1g",
                "it printed no error",
            ),
            ("", "it printed nothing"),
        ] {
            assert_eq!(java_complaint(output), reason);
        }
    }

    #[test]
    fn a_jar_runs_under_java() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        let jar = put(root.join("m/lib/maelstrom.jar"), 0o644);
        let without = Places {
            flag: Some("m".into()),
            ..places(root)
        };
        assert!(
            without
                .find()
                .unwrap_err()
                .to_string()
                .contains("no java on PATH")
        );
        let java = put(root.join("bin/java"), 0o755);
        let launcher = Places {
            path: Some(root.join("bin").into()),
            ..without
        }
        .find()
        .unwrap()
        .unwrap();
        assert_eq!(launcher.program, java);
        assert_eq!(launcher.leading_args.last().unwrap(), jar.as_os_str());
    }

    #[test]
    fn a_path_that_is_not_maelstrom_is_an_error_not_a_fallback() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        put(root.join("maelstrom/maelstrom"), 0o755);
        put(root.join("plain"), 0o644);
        fs::create_dir(root.join("empty")).unwrap();
        let error = |path: &str| {
            Places {
                flag: Some(path.into()),
                ..places(root)
            }
            .find()
            .unwrap_err()
        };
        assert!(
            error("nowhere")
                .to_string()
                .contains("which does not exist")
        );
        assert!(
            error("empty")
                .to_string()
                .contains("names the folder empty, which holds neither")
        );
        assert_eq!(
            error("plain").to_string(),
            "--maelstrom names plain, which is not executable; run:\n  chmod +x plain"
        );
    }
}
