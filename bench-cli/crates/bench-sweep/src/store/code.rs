//! Whether a folder is from the same code, from other code, or from unknown code.

use std::path::{Path, PathBuf};

use bench_source::{Provenance, Source};

use super::folder::{SOURCE_FILE, read_toml};
use super::origin::{Origin, stored_provenance};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sameness {
    Same,
    Other,
    Unknown,
}

impl From<Option<bool>> for Sameness {
    fn from(is_same: Option<bool>) -> Sameness {
        match is_same {
            Some(true) => Sameness::Same,
            Some(false) => Sameness::Other,
            None => Sameness::Unknown,
        }
    }
}

/// What identifies the code of a node.
pub(crate) enum Code<'a> {
    /// What a folder says about the code that it has measured.
    Measured {
        folder: PathBuf,
        provenance: Option<Box<Provenance>>,
        origin: Option<Origin>,
    },
    /// The folder has a file that [`Code::damage_in`] reports.
    Damaged,
    /// The source as it is now.
    Source(&'a Source),
    /// The program as it is now.
    Program(Origin),
}

impl Code<'_> {
    pub(crate) fn read(folder: &Path) -> Code<'static> {
        match Origin::claimed(folder) {
            Ok(origin) => Code::Measured {
                folder: folder.to_owned(),
                provenance: stored_provenance(folder).map(Box::new),
                origin,
            },
            Err(_) => Code::Damaged,
        }
    }

    /// Says which of the files that identify the code in `folder` cannot be read.
    pub(crate) fn damage_in(folder: &Path) -> Option<anyhow::Error> {
        Origin::read(folder)
            .and(read_toml::<Provenance>(&folder.join(SOURCE_FILE)))
            .err()
    }

    /// Compares the code of a folder with `later` code.
    pub(crate) fn compare(&self, later: &Code<'_>) -> Sameness {
        let Code::Measured {
            folder,
            provenance,
            origin,
        } = self
        else {
            return Sameness::Unknown;
        };
        match (provenance, origin, later) {
            (
                Some(before),
                _,
                Code::Measured {
                    provenance: Some(after),
                    ..
                },
            ) => Some(before.is_same_as(after)).into(),
            (_, None, _) | (_, _, Code::Damaged | Code::Measured { origin: None, .. }) => {
                Sameness::Unknown
            }
            (_, Some(before), Code::Source(source)) => Some(before.is_of(source, folder)).into(),
            (_, Some(before), Code::Program(after))
            | (
                None,
                Some(before),
                Code::Measured {
                    provenance: None,
                    origin: Some(after),
                    ..
                },
            ) => before.has_same_code(after).into(),
            (
                _,
                Some(before),
                Code::Measured {
                    origin: Some(after),
                    ..
                },
            ) if before.has_same_code(after) == Some(true) => Sameness::Same,
            // Releases without `source.toml` computed the digest of a source in another way.
            (_, Some(_), Code::Measured { .. }) => Sameness::Unknown,
        }
    }
}
