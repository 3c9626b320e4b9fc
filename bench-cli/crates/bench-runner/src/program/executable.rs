//! The system that an executable is built for, by its header.

use std::env::consts::{ARCH, OS};

/// Returns the OS and architecture that the first bytes of a file name, or `None` for a script. A universal
/// binary of macOS has no architecture.
pub fn platform(head: &[u8]) -> Option<&'static str> {
    match head {
        [0x7f, b'E', b'L', b'F', ..] => match head.get(18..20) {
            Some([62, 0]) => Some("linux x86_64"),
            Some([183, 0]) => Some("linux aarch64"),
            _ => Some("another machine"),
        },
        [0xcf, 0xfa, 0xed, 0xfe, 0x07, ..] => Some("macos x86_64"),
        [0xcf, 0xfa, 0xed, 0xfe, 0x0c, ..] => Some("macos aarch64"),
        // A Java class has the same magic number, followed by a version of at least 45.
        [0xca, 0xfe, 0xba, 0xbe, 0, 0, 0, 1..45, ..] => Some("macos"),
        [b'M', b'Z', ..] => Some("windows"),
        _ => None,
    }
}

/// Returns this machine's platform, in the words of [`platform`].
pub(super) fn this_platform() -> String {
    format!("{OS} {ARCH}")
}

/// Returns advice on building a node for this machine. It names Go's target, since the user may build outside
/// the container in which this program runs.
pub(super) fn rebuild_advice() -> String {
    let os = if OS == "macos" { "darwin" } else { OS };
    let arch = match ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    };
    format!(
        "build it for this machine (Rust: cargo build --release; Go: GOOS={os} GOARCH={arch} go build)"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_universal_binary_is_neither_a_script_nor_a_java_class() {
        assert_eq!(platform(b"\xca\xfe\xba\xbe\0\0\0\x02"), Some("macos"));
        assert_eq!(platform(b"\xca\xfe\xba\xbe\0\0\0\x3d"), None);
    }
}
