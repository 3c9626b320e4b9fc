//! Compiles the lists of public names of earlier releases. There is nothing to run: a name that no longer
//! resolves fails the build.

#[rustfmt::skip]
mod release_0feea638;
