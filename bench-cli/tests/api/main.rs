//! Compiles the public names of earlier releases: a name that no longer resolves fails the build.
//! Only the names that `removed.md` lists are missing. A release adds its new names to `names.rs`.

#[rustfmt::skip]
mod names;
mod types;
mod wrappers;
