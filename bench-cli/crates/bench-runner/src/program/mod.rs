//! Starting a node's program as Maelstrom starts it, and explaining why it does not start.

pub(crate) mod directory;
pub mod executable;
pub mod folder;

use std::borrow::Cow;
use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::io::Read as _;
use std::os::unix::ffi::OsStringExt as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use bench_evidence::missing_file::working_directory;
use bench_evidence::optional_file;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::shell;
use rustix::io::Errno;

/// The number of bytes read from the start of a program to detect its format.
const HEAD_BYTES: u64 = 256;

/// Not `sed -i`, whose argument and escapes differ between GNU and BSD.
const EDIT_IN_PLACE: &str = "perl -pi -e";

/// Compiled languages: the extension of source files, the tool whose `run` subcommand builds and starts a
/// program (if any), and advice on building. `{}` stands for the source path.
const COMPILED: [(&str, &str, &str); 9] = [
    ("go", "go", "go build -o my-node {}; then --bin ./my-node"),
    (
        "rs",
        "cargo",
        "cargo build --release; then --bin target/release/NAME",
    ),
    ("cs", "dotnet", "dotnet publish -o out; then --bin out/NAME"),
    (
        "swift",
        "swift",
        "swift build -c release; then --bin .build/release/NAME",
    ),
    ("c", "", "cc -O2 -o my-node {}; then --bin ./my-node"),
    ("cc", "", "c++ -O2 -o my-node {}; then --bin ./my-node"),
    ("cpp", "", "c++ -O2 -o my-node {}; then --bin ./my-node"),
    ("hs", "", "ghc -O -o my-node {}; then --bin ./my-node"),
    (
        "java",
        "",
        "javac {}; then name a script that begins with #!/bin/sh and ends with exec java -cp FOLDER CLASS",
    ),
];

/// Returns whether the node's command relies on files in [`working_directory`], so that it gets no new folder.
pub fn runs_in_temporary_directory(node: &NodeCommand) -> bool {
    directory::has_relative_path(node, &working_directory())
}

/// The nodes' `PATH`, with pyenv's shims replaced by the selected version's `bin` directory. `None` without
/// pyenv. A shim starts about 40 processes to find the real program, and would do so for each node.
pub static PATH_WITHOUT_PYENV: LazyLock<Option<OsString>> = LazyLock::new(|| {
    let path = std::env::var_os("PATH")?;
    let is_pyenvs = |folder: &PathBuf| folder.ends_with(".pyenv/shims");
    let root = std::env::split_paths(&path)
        .find(is_pyenvs)?
        .parent()?
        .to_owned();
    let found = Command::new("pyenv")
        .arg("prefix")
        .current_dir(working_directory())
        .output()
        .inspect_err(|error| log::debug!("pyenv does not start: {error}"))
        .ok()?;
    let version = PathBuf::from(OsString::from_vec(found.stdout.trim_ascii().to_vec()));
    let folders = std::env::split_paths(&path).map(|folder| {
        if is_pyenvs(&folder) {
            version.join("bin")
        } else {
            folder
        }
    });
    version
        .starts_with(root)
        .then(|| std::env::join_paths(folders).ok())?
});

/// Returns a command that runs `bin` with `/bin/sh`, if `error` is `ENOEXEC` and `bin` is not a binary. Java
/// and shells run scripts without `#!` in the same way.
pub(crate) fn shell_command(bin: &Path, error: &io::Error) -> Option<Command> {
    let is_no_format = error.raw_os_error() == Some(Errno::NOEXEC.raw_os_error());
    if !is_no_format || executable::platform(&head(bin)?).is_some() {
        return None;
    }
    let mut shell = Command::new("/bin/sh");
    shell.arg(bin);
    Some(shell)
}

/// Why a program cannot be run as a node.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{problem}")]
pub struct Unrunnable {
    /// What is wrong with the program, as a phrase to follow its name, such as "does not exist".
    problem: String,
    /// How to fix the problem, as a command if possible.
    pub remedy: String,
}

impl Unrunnable {
    fn new(problem: impl Into<String>, remedy: impl Into<String>) -> Unrunnable {
        Unrunnable {
            problem: problem.into(),
            remedy: remedy.into(),
        }
    }

    /// Diagnoses a path that is missing, a directory, or not executable. Does not read the file.
    pub fn of_file(bin: &Path) -> Option<Unrunnable> {
        let quoted = shell::path(bin);
        match std::fs::metadata(bin) {
            Err(_) => Some(Unrunnable::from_missing_path(&bin.to_string_lossy())),
            Ok(metadata) if metadata.is_dir() => Some(Unrunnable::new(
                "is a directory",
                format!(
                    "name the program in it: --bin {quoted}/PROGRAM, or have it built: --source {quoted}"
                ),
            )),
            Ok(_) if is_executable(bin) => None,
            Ok(_) => Some(Unrunnable::from_source_file(bin).unwrap_or_else(|| {
                Unrunnable::new("is not an executable file", format!("chmod +x {quoted}"))
            })),
        }
    }

    /// Diagnoses a path that does not exist. It may be a whole command, such as `python3 ./node.py`.
    fn from_missing_path(path: &str) -> Unrunnable {
        match build_instead(path) {
            Some(build) => {
                Unrunnable::new("is a command that builds a program, not a program", build)
            }
            None => Unrunnable::new("does not exist", missing_path_remedy(path)),
        }
    }

    /// Diagnoses a source file of a compiled language. Returns `None` for any other file.
    fn from_source_file(file: &Path) -> Option<Unrunnable> {
        build_advice(file)
            .map(|build| Unrunnable::new("is source code, which must be built first", build))
    }

    /// Diagnoses a program that did not start, from its file and the launch `error`. Returns `None` if
    /// neither shows a reason.
    pub fn explain(bin: &Path, error: Option<&io::Error>) -> Option<Unrunnable> {
        let problem = Unrunnable::of_file(bin);
        if problem.is_some() {
            return problem;
        }
        let directory = working_directory();
        if !directory.is_dir() {
            let shown = directory.display();
            let problem =
                format!("cannot run in {shown}, which does not exist (nodes run in TMPDIR)");
            return Some(Unrunnable::new(
                problem,
                format!("mkdir -p {}", shell::path(&directory)),
            ));
        }
        let head = head(bin)?;
        let this = executable::this_platform();
        match executable::platform(&head) {
            Some(other) if !this.starts_with(other) => Some(Unrunnable::new(
                format!("is built for {other}, this is {this}"),
                executable::rebuild_advice(),
            )),
            // The executable exists, so `ENOENT` must mean that its dynamic loader is missing.
            Some(_) => error.filter(|error| error.kind() == io::ErrorKind::NotFound).map(|_| {
                Unrunnable::new(
                    "needs a program loader that does not exist: it is built for another C library",
                    "build it on this machine, or link it statically (Go: CGO_ENABLED=0 go build)",
                )
            }),
            None => diagnose_shebang(bin, &head),
        }
    }

    /// Diagnoses a program that failed when run with `/bin/sh`. The shell is the fallback for files that are
    /// not binaries and do not start with `#!`.
    pub(crate) fn from_shell_fallback(bin: &Path) -> Option<Unrunnable> {
        let head = head(bin)
            .filter(|head| executable::platform(head).is_none() && !head.starts_with(b"#!"))?;
        let source = Unrunnable::from_source_file(bin);
        if source.is_some() {
            return source;
        }
        Some(if head.starts_with("\u{feff}#!".as_bytes()) {
            let remedy = format!(
                "{EDIT_IN_PLACE} 's/^[^#]*// if $. == 1' {}",
                shell::path(bin)
            );
            Unrunnable::new(
                "has a byte order mark before its #!, as files from Windows have",
                remedy,
            )
        } else {
            let remedy = "let it begin with #! and its interpreter, such as #!/usr/bin/env python3";
            Unrunnable::new("does not begin with #!, so the shell ran it", remedy)
        })
    }
}

/// Returns advice on building a source file, if its language is compiled.
fn build_advice(file: &Path) -> Option<String> {
    let extension = file.extension()?;
    let (_, tool, build) = COMPILED.iter().find(|(own, ..)| extension == *own)?;
    // Other files in the folder may be part of a Go program. Without a module, Go wants their names.
    let folder = file.parent().map(|folder| {
        if folder == Path::new("") {
            Path::new(".")
        } else {
            folder
        }
    })?;
    let source = if *tool == "go" { folder } else { file };
    if *tool == "go"
        && !std::path::absolute(file)
            .ok()?
            .ancestors()
            .any(|above| above.join("go.mod").exists())
    {
        return Some(build.replace("{}", &format!("{}/*.go", shell::path(folder))));
    }
    Some(build.replace("{}", &shell::path(source)))
}

/// Returns advice on building, if `command` builds and runs a program, as `go run .` does. Such a command
/// cannot start a node, because nodes run in another directory.
pub fn build_instead(command: &str) -> Option<String> {
    let mut words = command.split_whitespace();
    let tool = words.next()?.rsplit('/').next()?;
    let (.., build) = COMPILED.iter().find(|(_, own, _)| tool == *own)?;
    if words.next() != Some("run") {
        return None;
    }
    Some(build.replace("{}", words.next().unwrap_or(".")))
}

fn missing_path_remedy(path: &str) -> String {
    let command = path
        .split_once(' ')
        .and_then(|(program, rest)| Some((program.rsplit('/').next()?, rest)));
    match command.filter(|(program, _)| on_path(program).is_some()) {
        Some((program, rest)) => format!(
            "--bin takes one file, without arguments; write #!/usr/bin/env {program} in the first line of the \
             script and name that, or give --bin \"$(command -v {program})\" --node-args '{rest}' with full paths"
        ),
        None => "--bin must name an executable file by its path; PATH is not searched".to_owned(),
    }
}

pub fn is_executable(path: &Path) -> bool {
    path.metadata()
        .is_ok_and(|meta| meta.is_file() && meta.permissions().mode() & 0o111 != 0)
}

/// Searches `PATH` for an executable file with this name.
pub fn on_path(name: &str) -> Option<PathBuf> {
    which::which_global(name).ok()
}

/// Returns whether `file` is an ELF file, a 64-bit Mach-O file or a universal binary.
pub fn is_native(file: &Path) -> bool {
    const MAGIC: [&[u8]; 3] = [b"\x7fELF", b"\xcf\xfa\xed\xfe", b"\xca\xfe\xba\xbe"];
    file.is_file()
        && head(file).is_some_and(|head| MAGIC.iter().any(|magic| head.starts_with(magic)))
}

/// Reads the first [`HEAD_BYTES`] bytes of a file.
pub fn head(bin: &Path) -> Option<Vec<u8>> {
    optional_file::read(bin, |path| {
        let mut head = Vec::new();
        File::open(path)?.take(HEAD_BYTES).read_to_end(&mut head)?;
        Ok(head)
    })
}

/// Returns what follows `#!` in the first line of a file that begins with `head`.
pub fn shebang(head: &[u8]) -> Option<Cow<'_, str>> {
    let mut lines = head.strip_prefix(b"#!")?.split(|&byte| byte == b'\n');
    lines.next().map(String::from_utf8_lossy)
}

/// Diagnoses a `#!` line that ends in a carriage return or names a missing interpreter.
fn diagnose_shebang(bin: &Path, head: &[u8]) -> Option<Unrunnable> {
    let line = shebang(head)?;
    if line.ends_with('\r') {
        let problem =
            "has a carriage return at the end of its first line, as files from Windows have";
        return Some(Unrunnable::new(
            problem,
            format!("{EDIT_IN_PLACE} 's/\\r$//' {}", shell::path(bin)),
        ));
    }
    let mut words = line.split_whitespace();
    let mut program = words.next()?;
    if Path::new(program).exists() && Path::new(program).file_name()? == "env" {
        program = words.find(|word| !word.starts_with('-') && !word.contains('='))?;
    }
    let exists = if program.contains('/') {
        Path::new(program).exists()
    } else {
        on_path(program).is_some()
    };
    (!exists).then(|| {
        let (problem, bin) = ("in its first line, which does not exist", shell::path(bin));
        Unrunnable::new(
            format!("names the interpreter {program} {problem}"),
            format!("install {program}, or name another interpreter in the first line of {bin}"),
        )
    })
}

/// Returns whether a path is in a folder such as `__pycache__` or `~/.cache`, whose files are meant to be reused, or
/// is a runtime's own record.
pub fn is_in_runtime_cache(path: &Path) -> bool {
    const PREFIXES: [&str; 7] = [
        ".global-cache",
        "hsperfdata_",
        ".java_pid",
        ".dotnet",
        "node-compile-cache",
        "v8-compile-cache",
        "go-build",
    ];
    let is_of_runtime = |name: &std::ffi::OsStr| {
        PREFIXES
            .iter()
            .any(|prefix| name.as_encoded_bytes().starts_with(prefix.as_bytes()))
    };
    // With `PYTHONPYCACHEPREFIX`, `a.cpython-313.pyc` lies elsewhere. A module without a source has no such tag.
    let stem = Path::new(path.file_stem().unwrap_or_default());
    let is_cached_module =
        path.extension().is_some_and(|end| end == "pyc") && stem.extension().is_some();
    is_cached_module
        || path
            .iter()
            .any(|name| name == "__pycache__" || name == ".cache" || is_of_runtime(name))
}

/// Creates the command that runs a user's build `script`. Go then leaves out its stamp of the commit, which would make
/// the program another one after each commit.
pub fn build_shell(script: &str) -> std::process::Command {
    let mut shell = std::process::Command::new("sh");
    shell.args(["-c", script]);

    // In the user's module, Go might first download another toolchain.
    let asked = std::process::Command::new("go")
        .args(["env", "GOFLAGS"])
        .current_dir("/")
        .output();
    if let Ok(flags) = asked {
        let flags = format!(
            "{} -buildvcs=false",
            String::from_utf8_lossy(&flags.stdout).trim()
        );
        shell.env("GOFLAGS", flags.trim_start());
    }
    shell
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates a file with this content and mode, and diagnoses it.
    fn explained(content: &[u8], mode: u32) -> Option<Unrunnable> {
        let folder = tempfile::tempdir().expect("a folder");
        let bin = folder.path().join("node");
        std::fs::write(&bin, content).expect("a file");
        std::fs::set_permissions(&bin, std::fs::Permissions::from_mode(mode)).expect("a mode");
        Unrunnable::explain(&bin, Some(&io::ErrorKind::NotFound.into()))
    }

    /// Returns the header of a 64-bit ELF file for this machine.
    fn elf() -> Vec<u8> {
        let mut bytes = b"\x7fELF\x02\x01\x01".to_vec();
        bytes.resize(64, 0);
        bytes[18] = if cfg!(target_arch = "x86_64") {
            62
        } else {
            183
        };
        bytes
    }

    #[test]
    fn each_reason_is_named_and_has_a_remedy() {
        let mut elsewhere = b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0\x02\0\x15\0".to_vec();
        elsewhere.resize(100, 0);
        for (content, mode, expected) in [
            (&b"#!/bin/sh\n"[..], 0o755, None),
            (b"echo no first line\n", 0o755, None),
            (b"", 0o755, None),
            (b"#!/usr/bin/env -S sh -e\n", 0o755, None),
            (b"#!/bin/sh\n", 0o644, Some("is not an executable file")),
            (
                b"#!/bin/sh\r\nexit\r\n",
                0o755,
                Some("has a carriage return"),
            ),
            (
                b"#!/usr/bin/env sh\r\n",
                0o755,
                Some("has a carriage return"),
            ),
            (
                b"#!/no/such/sh -e\n",
                0o755,
                Some("names the interpreter /no/such/sh in"),
            ),
            (
                b"#! /no/such/sh",
                0o755,
                Some("names the interpreter /no/such/sh in"),
            ),
            (
                b"#!/usr/bin/env no-such-sh\n",
                0o755,
                Some("names the interpreter no-such-sh in"),
            ),
            (
                b"#!/usr/bin/env -S A=b no-such-sh -e\n",
                0o755,
                Some("names the interpreter no-such-sh in"),
            ),
            (
                &elsewhere,
                0o755,
                Some("is built for another machine, this is"),
            ),
            (b"MZ\x90\0", 0o755, Some("is built for windows, this is")),
        ] {
            assert_problem(explained(content, mode), expected);
        }
        if cfg!(target_os = "linux") {
            assert_problem(explained(&elf(), 0o755), Some("needs a program loader"));
            let mach_o = b"\xcf\xfa\xed\xfe\x0c\0\0\x01";
            assert_problem(
                explained(mach_o, 0o755),
                Some("is built for macos aarch64, this is"),
            );
        } else {
            assert_problem(explained(&elf(), 0o755), Some("is built for linux"));
        }
        assert_problem(
            Unrunnable::explain(Path::new("/no/such/file"), None),
            Some("does not exist"),
        );
        assert_problem(
            Unrunnable::explain(Path::new("/"), None),
            Some("is a directory"),
        );
    }

    /// Asserts that the problem starts with `expected` and has a remedy.
    fn assert_problem(found: Option<Unrunnable>, expected: Option<&str>) {
        let problem = found.as_ref().map(ToString::to_string).unwrap_or_default();
        assert!(
            found.is_some() == expected.is_some(),
            "{found:?} is not {expected:?}"
        );
        assert!(
            problem.starts_with(expected.unwrap_or_default()),
            "{found:?} is not {expected:?}"
        );
        assert!(found.is_none_or(|found| !found.remedy.is_empty()));
    }

    #[test]
    fn source_code_is_to_be_built() {
        for (command, expected) in [
            (
                "go run .",
                Some("go build -o my-node .; then --bin ./my-node"),
            ),
            (
                "/home/me/go run ./cmd/node -v",
                Some("go build -o my-node ./cmd/node; then --bin ./my-node"),
            ),
            (
                "cargo run",
                Some("cargo build --release; then --bin target/release/NAME"),
            ),
            ("go build .", None),
            ("python3 run", None),
            ("", None),
        ] {
            assert_eq!(build_instead(command).as_deref(), expected, "{command}");
        }
        for (file, expected) in [
            ("main.go", Some("go build -o my-node ./*.go; then")),
            (
                "../../zoo/go/raft/main.go",
                Some("go build -o my-node ../../zoo/go/raft; then"),
            ),
            (
                "cmd/a node/main.go",
                Some("go build -o my-node 'cmd/a node'/*.go; then"),
            ),
            (
                "src/main.cpp",
                Some("c++ -O2 -o my-node src/main.cpp; then"),
            ),
            ("node.py", None),
            ("node", None),
        ] {
            let build = build_advice(Path::new(file));
            assert!(build.is_some() == expected.is_some(), "{file}: {build:?}");
            assert!(
                build.is_none_or(|build| build.starts_with(expected.unwrap_or_default())),
                "{file}"
            );
        }
        assert_problem(
            Unrunnable::of_file(Path::new("go run .")),
            Some("is a command that builds"),
        );
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("main.go");
        std::fs::write(&file, "package main\n").expect("a file");
        // The diagnosis is the same whether or not the file is executable.
        assert_problem(Unrunnable::explain(&file, None), Some("is source code"));
        assert_problem(
            Unrunnable::from_shell_fallback(&file),
            Some("is source code"),
        );
    }

    #[test]
    fn a_program_that_only_the_shell_runs_is_told_so() {
        let folder = tempfile::tempdir().expect("a folder");
        let bin = folder.path().join("a node");
        for (content, expected) in [
            (&b"import sys\n"[..], Some("does not begin with #!")),
            (b"\n#!/bin/sh\n", Some("does not begin with #!")),
            (b"#!/bin/sh\n", None),
            (&elf(), None),
            (
                b"\xef\xbb\xbf#!/bin/sh\nexit 7\n",
                Some("has a byte order mark"),
            ),
        ] {
            std::fs::write(&bin, content).expect("a file");
            assert_problem(Unrunnable::from_shell_fallback(&bin), expected);
        }
        // The remedy can be pasted and leaves a script that runs.
        let remedy = Unrunnable::from_shell_fallback(&bin)
            .expect("a mark")
            .remedy;
        assert!(
            Command::new("sh")
                .args(["-c", &remedy])
                .status()
                .expect("a shell")
                .success()
        );
        assert_eq!(std::fs::read(&bin).expect("a file"), b"#!/bin/sh\nexit 7\n");
        std::fs::write(&bin, "#!/bin/sh\r\n").expect("a file");
        let remedy = Unrunnable::explain(&bin, None)
            .expect("a file that cannot be executed")
            .remedy;
        assert_eq!(remedy, format!("chmod +x '{}'", bin.display()));
        let remedy = diagnose_shebang(&bin, b"#!/bin/sh\r\n")
            .expect("a carriage return")
            .remedy;
        assert!(
            Command::new("sh")
                .args(["-c", &remedy])
                .status()
                .expect("a shell")
                .success()
        );
        assert_eq!(std::fs::read(&bin).expect("a file"), b"#!/bin/sh\n");
    }

    #[test]
    fn only_files_that_the_system_cannot_run_go_to_the_shell() {
        let folder = tempfile::tempdir().expect("a folder");
        let bin = folder.path().join("node");
        let no_format = io::Error::from_raw_os_error(Errno::NOEXEC.raw_os_error());
        std::fs::write(&bin, "exit 0\n").expect("a file");
        assert!(shell_command(&bin, &no_format).is_some());
        assert!(shell_command(&bin, &io::Error::from(io::ErrorKind::PermissionDenied)).is_none());
        std::fs::write(&bin, elf()).expect("a file");
        assert!(shell_command(&bin, &no_format).is_none());
    }
}
