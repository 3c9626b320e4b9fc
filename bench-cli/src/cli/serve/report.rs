//! The report of a folder, as it is served: it follows the command that runs there.

use std::path::Path;
use std::time::UNIX_EPOCH;
use std::{fs, io};

use bench_report::formats::html::served;

use super::sweeps::is_running;
use crate::cli::output::artifacts::REPORT;

pub(super) struct ServedReport {
    pub(super) page: String,
    /// Changes whenever the stored report does. `None` while a command is running.
    pub(super) etag: Option<String>,
}

/// Reads the report in `folder`. While a command is running there, there always is one.
pub(super) fn read(folder: &Path) -> io::Result<ServedReport> {
    let was_running = is_running(folder);
    let stored = read_with_etag(&folder.join(REPORT));
    // A command may begin or end while the file is read.
    if !was_running && !is_running(folder) {
        let (page, etag) = stored?;
        return Ok(ServedReport {
            page: served::resting_report(&page, &etag),
            etag: Some(etag),
        });
    }

    let page = match stored {
        Ok((page, _)) => served::running_report(&page),
        Err(error) => {
            log::debug!("{} has no report yet: {error}", folder.display());
            served::awaited_report(&folder.file_name().unwrap_or_default().to_string_lossy())
        }
    };
    Ok(ServedReport { page, etag: None })
}

fn read_with_etag(file: &Path) -> io::Result<(String, String)> {
    let metadata = file.symlink_metadata()?;
    // A link might lead out of the served folder.
    if !metadata.is_file() {
        return Err(io::ErrorKind::NotFound.into());
    }
    let modified = metadata
        .modified()?
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    Ok((
        fs::read_to_string(file)?,
        format!("\"{}\"", modified.as_nanos()),
    ))
}
