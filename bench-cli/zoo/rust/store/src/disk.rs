//! Files in the data directory. Without one, nodes keep nothing.

use serde_json::Value;
use std::fs::{self, File, OpenOptions};
use std::io::Write;
use std::path::{Path, PathBuf};

pub fn path(node: &str, extension: &str) -> Option<PathBuf> {
    let dir = std::env::var_os("DATA_DIR").filter(|dir| !dir.is_empty())?;
    Some(Path::new(&dir).join(format!("{node}.{extension}")))
}

fn sync_parent(path: &Path) {
    let dir = File::open(path.parent().unwrap()).unwrap();
    dir.sync_all().unwrap();
}

/// Opens a log of JSON lines for appending and cuts off a torn tail.
/// The records that it returns are durable.
pub fn open_log(path: &Path) -> (File, Vec<Value>) {
    let file = OpenOptions::new()
        .create(true)
        .append(true)
        .open(path)
        .unwrap();
    let (mut records, mut length) = (Vec::new(), 0);
    for line in fs::read(path).unwrap().split_inclusive(|b| *b == b'\n') {
        match serde_json::from_slice(line) {
            Ok(record) if line.ends_with(b"\n") => records.push(record),
            _ => break,
        }
        length += line.len() as u64;
    }
    file.set_len(length).unwrap();
    file.sync_all().unwrap();
    sync_parent(path);
    (file, records)
}

/// Replaces a file atomically and durably.
pub fn replace(path: &Path, text: &str) {
    let temporary = path.with_extension("tmp");
    let mut file = File::create(&temporary).unwrap();
    file.write_all(text.as_bytes()).unwrap();
    file.sync_all().unwrap();
    fs::rename(&temporary, path).unwrap();
    sync_parent(path);
}
