//! Reads committed files through one `git cat-file` process.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::path::Path;
use std::process::{Child, ChildStdout, Stdio};

#[derive(Debug)]
pub(crate) struct Blobs {
    git: Child,
    replies: BufReader<ChildStdout>,
}

impl Blobs {
    pub(crate) fn open(repository: &Path) -> Option<Blobs> {
        let mut git = crate::git::command(repository, crate::git::Query::CatFile)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .inspect_err(|error| {
                log::debug!("git does not start in {}: {error}", repository.display())
            })
            .ok()?;
        let replies = BufReader::new(git.stdout.take()?);
        Some(Blobs { git, replies })
    }

    /// Returns `None` if `commit` lacks the file. Its `path` starts at the top of the repository.
    pub(crate) fn read(&mut self, commit: &str, path: &str) -> Option<Vec<u8>> {
        if path.contains('\n') {
            return None;
        }
        let log_failure =
            |error: &std::io::Error| log::debug!("{commit}:{path} is not read from git: {error}");
        let request = format!("{commit}:{path}\n");
        self.git
            .stdin
            .as_mut()?
            .write_all(request.as_bytes())
            .inspect_err(log_failure)
            .ok()?;

        // The header ends with the size, or with "missing". A line break follows the content.
        let mut header = String::new();
        self.replies
            .read_line(&mut header)
            .inspect_err(log_failure)
            .ok()?;
        let size: usize = header.split_whitespace().next_back()?.parse().ok()?;
        let mut content = vec![0; size + 1];
        self.replies
            .read_exact(&mut content)
            .inspect_err(log_failure)
            .ok()?;
        content.pop();
        Some(content)
    }
}

impl Drop for Blobs {
    fn drop(&mut self) {
        let _ = self.git.kill();
        let _ = self.git.wait();
    }
}
