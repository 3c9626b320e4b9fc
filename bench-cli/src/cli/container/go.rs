//! Finds the sources of a Go executable, which records its package and the paths of its files.

use std::collections::BTreeSet;
use std::path::Path;

use bench_test::options::shell;
use memchr::{memmem, memrchr};

use super::relative;

/// Begins the section that `go version -m` reads.
const BUILD_INFO: &[u8] = b"\xff Go buildinf:";
/// The package path of a program that was built from a list of files.
const FILE_LIST: &str = "command-line-arguments";

/// Returns the command that builds `executable` again for Linux, as the file `output`, when typed in the
/// folder `here`. Returns `None` if Go did not build it.
pub(super) fn build_command(executable: &[u8], output: &Path, here: &Path) -> Option<String> {
    let package = package(&executable[memmem::find(executable, BUILD_INFO)?..]).unwrap_or(FILE_LIST);
    let build =
        |output: &Path, source: &str| format!("GOOS=linux go build -o {} {source}", shell::path(output));
    let files = main_files(executable);
    let Some(folder) = files.first().and_then(|file| file.parent()) else {
        // The paths were trimmed, or the sources have moved. A package path works anywhere in its module.
        return Some(build(
            &relative(output, here),
            &shell::quote(if package == FILE_LIST { "." } else { package }),
        ));
    };
    let names = files.iter().filter_map(|file| file.file_name()?.to_str()).collect::<Vec<_>>();
    let source = if package == FILE_LIST { shell::join(&names) } else { ".".to_owned() };
    Some(if folder == here {
        build(&relative(output, here), &source)
    } else {
        // Go looks for `go.mod` from the current folder upwards.
        format!("(cd {} && {})", shell::path(&relative(folder, here)), build(output, &source))
    })
}

fn package(build_info: &[u8]) -> Option<&str> {
    const KEY: &[u8] = b"path\t";
    let value = &build_info[memmem::find(build_info, KEY)? + KEY.len()..];
    str::from_utf8(value.split(|&byte| byte == b'\n').next()?).ok()
}

/// Lists the files of package `main`. The line table, which stripping keeps, has NUL-terminated paths.
fn main_files(executable: &[u8]) -> BTreeSet<&Path> {
    let paths = memmem::find_iter(executable, b".go\0").filter_map(|end| {
        let start = memrchr(0, &executable[..end])? + 1;
        str::from_utf8(&executable[start..end + ".go".len()]).ok().map(Path::new)
    });
    let is_main = |text: String| {
        let clause = text.lines().find_map(|line| line.strip_prefix("package "));
        clause.and_then(|rest| rest.split_whitespace().next()) == Some("main")
    };
    paths.filter(|path| path.is_absolute() && std::fs::read_to_string(path).is_ok_and(is_main)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_is_built_again_from_its_own_sources() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().display().to_string();
        std::fs::write(folder.path().join("a.go"), "// A node.\npackage main\n").unwrap();
        std::fs::write(folder.path().join("lib.go"), "package maintenance\n").unwrap();
        let command = |package: &str, sources: &str, here: &str| {
            let tables = format!("path\t{package}\nmod\tm\n\0{sources}/lib.go\0{sources}/a.go\0");
            let here = Path::new(here);
            build_command(&[BUILD_INFO, tables.as_bytes()].concat(), &here.join("n-linux"), here).unwrap()
        };
        assert_eq!(command("m/cmd/a", &root, &root), "GOOS=linux go build -o ./n-linux .");
        assert_eq!(command(FILE_LIST, &root, &root), "GOOS=linux go build -o ./n-linux a.go");
        assert_eq!(
            command("m/cmd/a", &root, "/x"),
            format!("(cd {root} && GOOS=linux go build -o /x/n-linux .)")
        );
        assert_eq!(command("m/cmd/a", "m/cmd/a", "/x"), "GOOS=linux go build -o ./n-linux m/cmd/a");
        assert_eq!(build_command(b"\x7fELF\0/a.go\0", Path::new("n"), Path::new("/")), None);
    }
}
