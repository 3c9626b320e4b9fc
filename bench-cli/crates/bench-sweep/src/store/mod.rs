//! Reads and writes the folder of a sweep. Nothing here executes a run.
//!
//! A command reads the folder into a [`Snapshot`], and passes that along. Only `upgrade` knows the earlier formats.
//!
//! Three files are the sweep's *record*: `sweep.toml`, `sweep.csv` and `all-runs.csv`. The runs beyond the grid are made
//! in subfolders, the *parts*, each of which is a small sweep. The parts are working material:
//!
//! ```text
//! the record ── Session::begin ──► the parts ── runs ──► the parts ── Session::save ──► the record
//! ```
//!
//! The parts are read only during a `Session`, after one was killed, and in folders that have no record. So it changes
//! no result if they are missing, or left over from another branch.
//!
//! | on disk | owner |
//! |---|---|
//! | `sweep.toml` | `sweep_file` reads it, and `spec_file` writes it; its table `[attempts]` belongs to `attempts_table`, `[attempts.plan]` to `stored_plan`, and `[attempts.record]` to `index` |
//! | `sweep.csv`, `latencies.csv`, `routes.csv`, `causes.csv`, `tallies.csv` | `stored_sweep`, in the formats of `bench_data::record` |
//! | `all-runs.csv` | `record`; `own_columns` keeps what the user has added |
//! | `attempts.csv` | `replaced` |
//! | `origin.toml` | `origin` |
//! | `[node_files]` in `sweep.toml`, `.node-files/` | `node_files`, `local_list` |
//! | `.measured` | `row_digests` |
//! | `.measuring`, `.leftovers/` | `session`; `.leftovers/removed/` belongs to `removal` |
//! | `.gitignore` | `ignore` |
//! | `version.toml`, the lock, the folders `NAME.vN` | `versions` |
//! | `answer/answer.toml` | `manifest` |
//! | the rest of `answer/` | `sweep_folder` reads it, and `removal` deletes it |
//! | `check-N/`, `confirm/` | `checks` |
//! | `maelstrom.toml` | `maelstrom_file` |
//! | `runs/`, `shards/`, `node-copy/` | `folder` |
//!
//! `reader` turns all of them into [`SweepRuns`](bench_analysis::SweepRuns). `integrity` checks that they belong
//! together, `code`, `witness_note`, `sameness` and `todays_code` tell which code they have measured, `defaults` what the next command may leave out,
//! `typed_here` which stored values may run, and `resume` which runs are left. `shrink` takes runs out of a sweep. The reports,
//! the plots, `answer.json` and `best.patch` are derived from these files, by the crate `bench-cli`.

pub use self::code::{have_same_code_and_launch, is_same_node};
pub use self::defaults::{compare_program, compare_source, measured_code, read_defaults};
pub use self::gated::gated_sweep;
pub use self::manifest::FOLDER as ANSWER_FOLDER;
pub(crate) use self::reader::add_unless_known;
pub use self::sameness::{ChangedFile, Sameness};
pub use self::todays_code::{read_today, read_today_for_gate};
pub(crate) mod attempts_table;
pub(crate) mod behaviour;
pub(crate) mod checks;
pub(crate) mod code;
pub(crate) mod copy;
mod defaults;
mod document;
pub mod folder;
mod gated;
mod ignore;
mod index;
pub(crate) mod integrity;
mod local_list;
pub mod maelstrom_file;
pub(crate) mod manifest;
pub(crate) mod node_files;
pub mod origin;
mod own_columns;
pub(crate) mod reader;
mod record;
pub(crate) mod removal;
pub(crate) mod replaced;
pub(crate) mod resume;
pub(crate) mod row_digests;
pub(crate) mod sameness;
pub(crate) mod series_names;
mod session;
pub mod shrink;
mod snapshot;
pub(crate) mod spec_file;
pub(crate) mod stored_plan;
mod stored_sweep;
mod sweep_file;
mod sweep_folder;
mod todays_code;
pub mod typed_here;
pub(crate) mod upgrade;
pub mod versions;
pub(crate) mod witness_note;

pub(crate) use self::ignore::{hide_from_git, is_own_ignore_file};
pub use self::ignore::{is_hidden_from_git, renew_ignore_file};
pub(crate) use self::index::Index;
pub(crate) use self::record::add_recorded_figures;
pub use self::removal::remove_entry;
pub use self::resume::{OtherSettings, extended};
pub use self::session::Session;
pub use self::snapshot::Snapshot;
pub use self::spec_file::Extras;
pub use self::stored_sweep::StoredSweep;
pub use self::sweep_file::read_description;
pub use self::sweep_folder::SweepFolder;

/// The version of bench-cli, recorded in each row of `sweep.csv`.
pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Exists during a [`Session`], and names the record from which that has started.
const SESSION_FILE: &str = ".measuring";
/// Takes the working material of other sweeps, since no measurement is ever deleted, and files that cannot be
/// deleted.
pub const LEFTOVERS_FOLDER: &str = ".leftovers";
