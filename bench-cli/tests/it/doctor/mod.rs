//! `bench-cli doctor`.

mod checks;
#[cfg(linux)]
mod container;
