//! Explains a node's complaint about a missing file that it would have found under Maelstrom.

use std::path::{Component, Path, PathBuf};

/// The start of the name of the nodes' working directory.
pub const WORKING_PREFIX: &str = "bench-cli-";

/// Returns the temporary directory, in which Maelstrom runs nodes. Here they get a new folder in it for each run.
pub fn working_directory() -> PathBuf {
    std::env::temp_dir()
}

/// Returns advice if `stderr` reports a missing file that a node would have found in `shared`, the temporary
/// directory.
pub(crate) fn missing_file_hint(stderr: &str, shared: &Path) -> Option<String> {
    let in_shared = |name: &str| {
        let mut parts = Path::new(name).components();
        if Path::new(name).is_absolute() {
            parts.find(|part| {
                part.as_os_str()
                    .to_string_lossy()
                    .starts_with(WORKING_PREFIX)
            })?;
        }
        let parts: Vec<Component<'_>> = parts.filter(|part| *part != Component::CurDir).collect();
        matches!(parts.first()?, Component::Normal(_))
            .then(|| shared.join(PathBuf::from_iter(parts)))
    };
    let path = stderr
        .lines()
        .filter_map(missing_file)
        .filter_map(in_shared)
        .find(|path| path.exists())?;
    Some(format!(
        "{} exists, but each run has a new, empty working directory and TMPDIR, unlike under Maelstrom. Open the \
         file by its absolute path.",
        path.display()
    ))
}

/// Returns the file that a line reports as missing. Runtimes name it after the error, in quotes or after a dash, or
/// else just before the error.
fn missing_file(line: &str) -> Option<&str> {
    const QUOTES: [char; 2] = ['\'', '"'];
    let (before, after) = line.split_at(line.to_ascii_lowercase().find("no such file")?);
    let before = before
        .trim_end_matches("[Errno 2] ")
        .trim_end_matches([' ', ':', '(']);
    after
        .split(QUOTES)
        .nth(1)
        .or_else(|| after.split_once(" - ")?.1.split(' ').next())
        .or_else(|| before.strip_suffix(QUOTES)?.rsplit(QUOTES).next())
        .or_else(|| before.rsplit(' ').next())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_missing_file_gets_a_hint_only_if_it_is_in_the_temporary_directory() {
        let folder = tempfile::tempdir().expect("a folder");
        for name in ["id", "node", "file"] {
            fs::write(folder.path().join(name), "").expect("a file");
        }
        for line in [
            "FileNotFoundError: [Errno 2] No such file or directory: 'NAME'",
            "python3: can't open file '/tmp/bench-cli-0000002a/NAME': [Errno 2] No such file or directory",
            "panic: open ./NAME: no such file or directory",
            "Error: ENOENT: no such file or directory, open 'NAME'",
            "Exception in thread \"main\" java.io.FileNotFoundException: NAME (No such file or directory)",
            "node:1:in 'IO.read': No such file or directory @ rb_sysopen - NAME (Errno::ENOENT)",
            "node: NAME: No such file or directory",
        ] {
            let hint = |name| missing_file_hint(&line.replace("NAME", name), folder.path());
            let path = folder.path().join("id");
            assert!(
                hint("id").is_some_and(|hint| hint.starts_with(&*path.to_string_lossy())),
                "{line}"
            );
            assert_eq!(hint("other"), None, "{line}");
        }
        for line in [
            "open /etc/id: no such file",
            "open id: permission denied",
            "no such file",
            "'.': No such file",
        ] {
            assert_eq!(missing_file_hint(line, folder.path()), None, "{line}");
        }
    }
}
