//! What a node needs in a Linux container, for systems without simulated time.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::project::Project;
use super::tree::{parent, surroundings};
use super::{Recipe, Trust, WantedNode};

/// What a container needs to build or run a node.
#[derive(Debug, Default, PartialEq)]
pub struct Needs {
    /// An image with the compiler, and with the C library of bench-cli's image.
    pub compiler: Option<&'static str>,
    /// A program that an image may lack.
    pub program: Option<String>,
    /// The folders to mount at their own paths.
    pub folders: BTreeSet<PathBuf>,
    /// Further values of `-v`, quoted for a shell. They keep downloads, so that the next build works offline.
    pub volumes: Vec<String>,
}

impl Needs {
    /// Returns what `--source` needs.
    pub fn of(recipe: Recipe<'_>, trust: Trust) -> anyhow::Result<Needs> {
        let (
            Project {
                folder,
                toolchain,
                snapshot,
                ..
            },
            _,
        ) = Project::open(recipe, WantedNode::default(), trust)?;
        let mut all: BTreeSet<&Path> = snapshot.files().map(|(file, _)| parent(file)).collect();
        // Versions are named after their commits.
        all.extend(surroundings(&folder).find(|above| above.join(".git").exists()));

        let outermost = all
            .iter()
            .filter(|folder| !folder.ancestors().skip(1).any(|above| all.contains(above)));
        Ok(Needs {
            folders: outermost.map(|folder| folder.to_path_buf()).collect(),
            ..toolchain.needs()
        })
    }
}
