//! Links in the documents, and the source files that they name, must exist.

use std::fs;
use std::path::{Path, PathBuf};

use crate::common::repository;

/// Lists the files below `folder`, without build products and hidden files.
fn files_below(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).unwrap().map(Result::unwrap) {
        let name = entry.file_name().to_string_lossy().into_owned();
        if name == "target" || name.starts_with('.') {
            continue;
        }
        if entry.file_type().unwrap().is_dir() {
            files.extend(files_below(&entry.path()));
        } else {
            files.push(entry.path());
        }
    }
    files
}

fn source_tree() -> Vec<PathBuf> {
    ["bench-cli", "node"]
        .iter()
        .flat_map(|folder| files_below(&repository().join(folder)))
        .collect()
}

/// Reads the hand-written Markdown files. Generated summaries link to logs, which are not in git.
fn documents() -> Vec<(PathBuf, String)> {
    let mut paths = source_tree();
    paths.push(repository().join("README.md"));
    for folder in ["results", "results/parity", "results/tutorial"] {
        paths.extend(
            fs::read_dir(repository().join(folder))
                .unwrap()
                .map(|entry| entry.unwrap().path()),
        );
    }
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "md"));
    paths.retain(|path| !path.ends_with("summary.md"));
    paths
        .into_iter()
        .map(|path| (path.clone(), fs::read_to_string(path).unwrap()))
        .collect()
}

#[test]
fn links_lead_to_files() {
    let mut broken = Vec::new();
    for (path, text) in documents() {
        for (target, _) in text
            .split("](")
            .skip(1)
            .filter_map(|rest| rest.split_once(')'))
        {
            let file = target.split_once('#').map_or(target, |(file, _)| file);
            if !target.contains("://") && !path.parent().unwrap().join(file).exists() {
                broken.push(format!("{}: {target}", path.display()));
            }
        }
    }
    assert!(broken.is_empty(), "broken links:\n{}", broken.join("\n"));
}

/// Returns the anchor that GitHub gives a heading.
fn anchor(heading: &str) -> String {
    let title = heading.trim_start_matches('#').trim().to_lowercase();
    title
        .replace(
            |letter: char| !letter.is_alphanumeric() && !" -_".contains(letter),
            "",
        )
        .replace(' ', "-")
}

#[test]
fn links_lead_to_headings() {
    let mut broken = Vec::new();
    for (path, text) in documents() {
        for (target, _) in text
            .split("](")
            .skip(1)
            .filter_map(|rest| rest.split_once(')'))
        {
            let Some((file, wanted)) = target.split_once('#').filter(|_| !target.contains("://"))
            else {
                continue;
            };
            let page = if file.is_empty() {
                path.clone()
            } else {
                path.with_file_name(file)
            };
            let page = fs::read_to_string(page).unwrap_or_default();
            if !page
                .lines()
                .any(|line| line.starts_with('#') && anchor(line) == wanted)
            {
                broken.push(format!("{}: {target}", path.display()));
            }
        }
    }
    assert!(broken.is_empty(), "broken links:\n{}", broken.join("\n"));
}

#[test]
fn named_source_files_exist() {
    let (sources, mut missing) = (source_tree(), Vec::new());
    for (path, text) in documents() {
        for name in text
            .split('`')
            .filter(|name| name.ends_with(".rs") && !name.contains(' '))
        {
            if !sources.iter().any(|source| source.ends_with(name)) {
                missing.push(format!("{}: {name}", path.display()));
            }
        }
    }
    assert!(
        missing.is_empty(),
        "missing source files:\n{}",
        missing.join("\n")
    );
}
