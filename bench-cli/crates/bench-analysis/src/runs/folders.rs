//! Where a sweep stores the runs of each variant and purpose.

use std::path::{Path, PathBuf};

use bench_data::spec::RunSpec;
use bench_data::spec::names::plain_name;

use super::{NodeVariant, PartitionKind, Purpose};

impl Purpose {
    /// Tells why the runs in a subfolder of a sweep were made.
    pub fn of_folder(subfolder: &Path) -> Purpose {
        let name = subfolder.file_name().unwrap_or_default().to_string_lossy();
        if subfolder.ends_with(NodeVariant::PROBES_FOLDER) {
            Purpose::Probe
        } else if subfolder.ends_with(NodeVariant::SEARCH_FOLDER) {
            Purpose::Search
        } else if subfolder.ends_with(NodeVariant::CONTROLS_FOLDER) {
            Purpose::Control
        } else if NodeVariant::FOLDERS_WITH_PARTITIONS
            .iter()
            .any(|folder| subfolder.ends_with(folder))
        {
            Purpose::Partitions
        } else if name.starts_with("check-") {
            Purpose::Check
        } else if name == Purpose::Confirm.name() {
            Purpose::Confirm
        } else {
            Purpose::Grid
        }
    }
}

impl PartitionKind {
    /// Tells which partitions the runs in a subfolder of a sweep had, if any.
    pub fn of_folder(subfolder: &Path) -> Option<PartitionKind> {
        match Purpose::of_folder(subfolder) {
            Purpose::Partitions if subfolder.ends_with(NodeVariant::LONG_PARTITION_FOLDER) => {
                Some(PartitionKind::Long)
            }
            Purpose::Partitions => Some(PartitionKind::Short),
            _ => None,
        }
    }
}

impl NodeVariant {
    pub const BATCHER_FOLDER: &str = "answer/batcher";
    pub const SIMULATED_FOLDER: &str = "answer/simulated";
    pub const TREE_FOLDER: &str = "answer/tree4";
    pub const PROBES_FOLDER: &str = "answer/probes";
    pub const CONTROLS_FOLDER: &str = "answer/controls";
    pub const PATCHES_FOLDER: &str = "answer/patches";
    pub const SEARCH_FOLDER: &str = "answer/search";
    pub const PARTITIONS_FOLDER: &str = "answer/partitions";

    /// The short partitions of a sweep under Maelstrom. A stored sweep may have Maelstrom's own in `partitions`.
    pub const SHORT_PARTITIONS_FOLDER: &str = "answer/short-cuts";
    pub const LONG_PARTITION_FOLDER: &str = "answer/long-cut";
    pub const FOLDERS_WITH_PARTITIONS: [&str; 3] = [
        NodeVariant::PARTITIONS_FOLDER,
        NodeVariant::SHORT_PARTITIONS_FOLDER,
        NodeVariant::LONG_PARTITION_FOLDER,
    ];

    /// Returns the folder that has the variant's `answer`, from the sweep's folder.
    pub fn folder(self) -> &'static Path {
        Path::new(if self.batcher {
            NodeVariant::BATCHER_FOLDER
        } else {
            ""
        })
    }

    pub(crate) fn folder_of(self, purpose: Purpose) -> PathBuf {
        match purpose {
            Purpose::Probe => self.folder().join(NodeVariant::PROBES_FOLDER),
            Purpose::Control => self.folder().join(NodeVariant::CONTROLS_FOLDER),
            Purpose::Partitions => self.folder().join(NodeVariant::PARTITIONS_FOLDER),
            Purpose::Grid if self.tree4 => self.folder().join(NodeVariant::TREE_FOLDER),
            Purpose::Grid => self.folder().to_owned(),
            _ => self.folder().join(NodeVariant::SEARCH_FOLDER),
        }
    }
}

/// Returns the file with the patch that gives the source the values of `run`.
pub fn patch_file(directory: &Path, run: &RunSpec) -> PathBuf {
    let values = run
        .values()
        .iter()
        .map(|(name, value)| format!("{name}-{value}"))
        .collect::<Vec<_>>()
        .join("-");
    let name = match plain_name(&values) {
        name if name == values.to_lowercase() => name,
        altered => format!("{altered}-{:08x}", crc32fast::hash(values.as_bytes())),
    };
    directory
        .join(NodeVariant::PATCHES_FOLDER)
        .join(format!("{name}.patch"))
}
