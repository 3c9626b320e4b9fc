//! The versions of a sweep: one for each edit of its node.
//!
//! The latest is in the folder that the user names, such as `results/mine`. Earlier ones lie beside it, as `mine.v1`,
//! `mine.v2` and so on. Sweeps without a name each have a folder of their own, and never move. The copy that
//! `--drop-timeout` leaves is numbered in the same way, but is an *archive*, and no version.
//!
//! | module | its job |
//! |---|---|
//! | `version` | `version.toml`, which says that a folder is a version, and of what |
//! | `history` | finds the earlier versions of a sweep |
//! | `names` | reads the versions for a figure, and names each after its code |
//! | `relocation` | moves or copies a sweep's own files, and no others |
//! | `lock` | keeps other commands out of the folder meanwhile |

pub(crate) mod history;
mod lock;
mod names;
pub(crate) mod relocation;
mod version;

pub use self::history::{Member, VersionHistory, differ_only_in_length};
pub use self::lock::Lock;
pub use self::names::{read_named, read_named_with_paths};
pub use self::relocation::{IsReport, Relocation};
pub(crate) use self::version::VERSION_FILE;
pub use self::version::Version;
pub use super::integrity::Flaw;
