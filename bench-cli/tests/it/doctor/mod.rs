//! `bench-cli doctor`.

mod checks;
#[cfg(target_os = "linux")]
mod container;
