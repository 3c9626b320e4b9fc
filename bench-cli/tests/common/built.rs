//! Programs in Go that several tests share.

use test_helpers::once::built_once;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Returns the program of a Go file, and builds it unless a test has done so.
pub fn go_program(source: &Path) -> PathBuf {
    edited_go_program(source, &[])
}

/// Like [`go_program`], after replacing each old text by its new one.
pub fn edited_go_program(source: &Path, edits: &[(&str, &str)]) -> PathBuf {
    let mut code = fs::read_to_string(source).unwrap();
    for (old, new) in edits {
        assert!(code.contains(old), "{} lacks {old}", source.display());
        code = code.replace(old, new);
    }
    let version = Command::new("go").arg("version").output().unwrap().stdout;
    built_once(
        env!("CARGO_TARGET_TMPDIR"),
        source.file_stem().unwrap().to_str().unwrap(),
        (&code, version),
        |program| {
            let copy = program.with_file_name(source.file_name().unwrap());
            fs::write(&copy, &code).unwrap();
            assert!(
                Command::new("go")
                    .args(["build", "-o"])
                    .args([program, &copy])
                    .status()
                    .unwrap()
                    .success()
            );
        },
    )
}
