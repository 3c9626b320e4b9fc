//! Chooses the working directory for the commands that `report.html` shows. The page may be shared or moved,
//! so it contains only relative paths.

use std::path::{Component, Path};

use bench_data::spec::{Node, SweepSpec};
use bench_evidence::listing::relative;
use maud::{Html, html};

/// The default parent of a sweep's folder.
const RESULTS: &str = "results";

/// The directory in which the report's commands must be run. The report identifies it by a relative path that
/// exists there.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Location {
    /// The sweep's folder, relative to the working directory.
    pub(crate) folder: String,
    /// A relative path that helps the reader find the working directory: the path of the node program if
    /// possible, otherwise `folder`.
    pub(crate) landmark: String,
}

impl Location {
    /// Chooses the directory from which the node's relative path is valid. If that is unknown, chooses the
    /// nearest ancestor of `folder` that is not named `results`.
    pub(crate) fn new(folder: &Path, spec: Option<&SweepSpec>) -> Location {
        let has_dots = folder.components().any(|part| part == Component::ParentDir);
        let resolved = has_dots.then(|| folder.canonicalize().ok()).flatten();
        let folder = resolved.as_deref().unwrap_or(folder);
        if let Some(spec) = spec
            && let Node::Program(program) = &spec.node
            && let Some(start) = spec.start(folder)
        {
            let folder = relative(folder, &start).display().to_string();
            // `.` and `..` exist in every folder.
            let landmark = program
                .file_name()
                .map_or_else(|| folder.clone(), |_| program.display().to_string());
            return Location { folder, landmark };
        }
        let above = folder
            .ancestors()
            .skip(1)
            .find(|parent| !parent.ends_with(RESULTS));
        let folder = relative(folder, above.unwrap_or(folder))
            .display()
            .to_string();
        Location {
            landmark: folder.clone(),
            folder,
        }
    }
}

/// Renders a note that names the working directory.
pub(super) fn where_to_run(location: &Location) -> Html {
    html! {
        @if location.landmark.starts_with("..") {
            p class="note" { "Run it in the node's folder." }
        } @else {
            p class="note" { "Run it in the folder that contains " code { (location.landmark) } "." }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_leave_out_the_home_directory() {
        let folder = |path| Location::new(Path::new(path), None).folder;
        assert_eq!(
            [
                folder("/home/a/results/v1"),
                folder("/home/a/out"),
                folder("/")
            ],
            ["results/v1", "out", "."]
        );
        assert_eq!(
            relative(Path::new("/home/a/out"), Path::new("/home/a/node")),
            Path::new("../out")
        );
    }
}
