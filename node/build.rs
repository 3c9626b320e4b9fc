//! Computes `node::REVISION` from the node's source files.

use std::path::Path;
use std::{fs, io};

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=src");
    println!(
        "cargo::rustc-env=NODE_REVISION={}",
        revision(Path::new("src"))?
    );
    Ok(())
}

/// Hashes the Rust files below `source`. The result does not depend on where or how they were checked out.
///
/// `Cargo.toml` is left out, because `cargo package` rewrites it.
pub fn revision(source: &Path) -> io::Result<String> {
    let mut hasher = crc32fast::Hasher::new();
    hash_folder(source, &mut hasher)?;
    Ok(format!("{:08x}", hasher.finalize()))
}

fn hash_folder(folder: &Path, hasher: &mut crc32fast::Hasher) -> io::Result<()> {
    let mut entries = fs::read_dir(folder)?.collect::<io::Result<Vec<_>>>()?;
    entries.sort_by_key(fs::DirEntry::file_name);

    for entry in entries {
        let path = entry.path();
        let name = entry.file_name().to_string_lossy().into_owned();
        // Editors and macOS leave hidden files such as `.#lib.rs` and `._lib.rs`.
        if name.starts_with('.') || name == "tests.rs" {
            continue;
        }

        if path.is_dir() {
            hash_folder(&path, hasher)?;
        } else if name.ends_with(".rs") {
            let code = fs::read_to_string(&path)?.replace("\r\n", "\n");
            hasher.update(format!("{name}\0{code}\0").as_bytes());
        }
    }
    Ok(())
}
