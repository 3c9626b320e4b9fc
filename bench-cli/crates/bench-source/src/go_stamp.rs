//! Go writes the commit into an executable, which therefore changes with each commit.

use std::path::Path;

use memchr::memmem;

/// Returns whether the executable `file` has that stamp.
pub fn has_go_stamp(file: &Path) -> bool {
    bench_runner::program::is_native(file)
        && std::fs::read(file).is_ok_and(|bytes| has_stamp(&bytes))
}

/// Looks in what `go version -m` shows.
fn has_stamp(executable: &[u8]) -> bool {
    memmem::find(executable, b"\xff Go buildinf:")
        .is_some_and(|start| memmem::find(&executable[start..], b"\nbuild\tvcs=").is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_build_information_has_the_stamp() {
        assert!(has_stamp(b"\xff Go buildinf:path\tm\nbuild\tvcs=git\n"));
        assert!(!has_stamp(b"\xff Go buildinf:path\tm\nbuild\tGOOS=linux\n"));
        assert!(!has_stamp(b"\nbuild\tvcs=git\n"));
    }
}
