//! Maps URLs to files and folders, without ever leaving the served folder.

use std::path::{Path, PathBuf};
use std::{fs, io};

use bench_evidence::listing::is_file_manager_metadata;
use bench_evidence::page::FILE;
use bench_report::formats::html::index;
use percent_encoding::percent_decode_str;

use super::results::is_result;

/// The content type of HTML pages.
pub(super) const PAGE: &str = "text/html; charset=utf-8";
pub(super) const TEXT: &str = "text/plain; charset=utf-8";

/// Returns a file's content type, and whether the file must be sandboxed because a node may have put scripts
/// into it. bench-cli's own pages carry their own content security policy.
pub(super) fn content_type(path: &Path) -> (&'static str, bool) {
    let extension = path
        .extension()
        .and_then(|extension| extension.to_str())
        .unwrap_or_default();
    match extension.to_ascii_lowercase().as_str() {
        "html" => (
            PAGE,
            !path.ends_with("report.html") && !path.ends_with(FILE),
        ),
        "svg" => ("image/svg+xml", true),
        "png" => ("image/png", false),
        "pdf" => ("application/pdf", false),
        "txt" | "log" | "csv" | "md" | "edn" | "toml" | "json" | "" => (TEXT, false),
        _ => ("application/octet-stream", false),
    }
}

/// Resolves a URL path to a canonical path below `root`, which must itself be canonical.
///
/// Follows symlinks that stay below `root`, such as a run's `store/latest`. Returns `None` if the target is
/// missing or must not be served.
pub(super) fn find(root: &Path, url_path: &str) -> Option<PathBuf> {
    let mut path = root.to_owned();
    for part in percent_decode_str(url_path)
        .decode_utf8()
        .ok()?
        .split('/')
        .filter(|part| !part.is_empty() && *part != ".")
    {
        // Hidden files are private, and `..` would leave the folder.
        if part.starts_with('.') || part.contains(['\0', '\\']) {
            return None;
        }
        path.push(part);
    }
    // Reading a FIFO or a device could block forever.
    let may_be_shown = |path: &PathBuf| path.starts_with(root) && (path.is_dir() || path.is_file());
    path.canonicalize().ok().filter(may_be_shown)
}

/// Returns the path that a browser requests for a link to `address` on the page at `page_path`.
pub(super) fn resolve(page_path: &str, address: &str) -> String {
    let address = address.split(['#', '?']).next().unwrap_or_default();
    if address.is_empty() {
        return page_path.to_owned();
    }
    let (folder, _) = page_path.rsplit_once('/').unwrap_or_default();
    let folder = if address.starts_with('/') { "" } else { folder };

    let mut parts = Vec::new();
    for part in folder.split('/').chain(address.split('/')) {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()),
            name => parts.push(name),
        }
    }
    format!("/{}", parts.join("/"))
}

/// Renders a directory listing, with only the files of sweeps and tests.
pub(super) fn listing(root: &Path, folder: &Path, url_path: &str) -> io::Result<String> {
    let mut names: Vec<String> = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if !name.starts_with('.')
            && !is_file_manager_metadata(&entry.file_name())
            && is_result(root, &entry.path())
        {
            names.push(if entry.path().is_dir() {
                name + "/"
            } else {
                name
            });
        }
    }
    names.sort();
    let shown = folder
        .strip_prefix(root)
        .unwrap_or(folder)
        .display()
        .to_string();
    Ok(index::folder(&shown, url_path, &names))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn no_path_leads_out_of_the_folder() {
        let place = tempfile::tempdir().unwrap();
        let outside = place.path().canonicalize().unwrap();
        let root = outside.join("served");
        fs::create_dir_all(root.join("run/store/x")).unwrap();
        fs::write(outside.join("secret.txt"), "secret").unwrap();
        fs::write(root.join("run/store/x/a b.edn"), "{}").unwrap();
        fs::write(root.join(".hidden"), "").unwrap();
        symlink("x", root.join("run/store/latest")).unwrap();
        symlink(outside.join("secret.txt"), root.join("link.txt")).unwrap();
        symlink("..", root.join("up")).unwrap();
        let file = root.join("run/store/x/a b.edn");
        for path in ["/run/store/x/a%20b.edn", "/run//./store/latest/a%20b.edn"] {
            assert_eq!(find(&root, path), Some(file.clone()), "{path}");
        }
        assert_eq!(find(&root, "/run/"), Some(root.join("run")));
        for path in [
            "/../secret.txt",
            "/%2e%2e/secret.txt",
            "/run/..%2f..%2fsecret.txt",
            "/..%5csecret.txt",
            "/link.txt",
            "/up/secret.txt",
            "/.hidden",
            "/%00",
            "/%",
            "/%f",
            "/%ff",
            "/nothing",
            "//etc/passwd",
            "/run/%2fetc/passwd",
        ] {
            assert_eq!(find(&root, path), None, "{path}");
        }
    }

    #[test]
    fn files_that_a_node_may_have_written_cannot_run_scripts() {
        let of = |name: &str| content_type(Path::new(name));
        assert_eq!(
            (of("report.html"), of("timeline.html")),
            ((PAGE, false), (PAGE, true))
        );
        assert_eq!(of("run.html"), (PAGE, false));
        assert_eq!(
            (of("messages.svg").1, of("history.edn"), of("log.txt")),
            (true, (TEXT, false), (TEXT, false))
        );
    }

    #[test]
    fn a_link_is_resolved_as_in_a_browser() {
        for (page, address, path) in [
            ("/a/report.html", "./runs/x/log.txt", "/a/runs/x/log.txt"),
            ("/a/report.html", "./../../logs/1.log", "/logs/1.log"),
            ("/a/report.html", "#runs", "/a/report.html"),
            ("/a/runs", "./runs/x/", "/a/runs/x"),
            ("/a/runs/", "/", "/"),
        ] {
            assert_eq!(resolve(page, address), path);
        }
    }
}
