//! Code that is not the user's own: which of it gets sites on request, and which is worth that request.

use std::collections::BTreeMap;

/// Parts of the names of libraries that many nodes use, and that hold none of their protocol.
const PLUMBING: [&str; 26] = [
    "anyhow",
    "async",
    "bytes",
    "clap",
    "crossbeam",
    "futures",
    "gimli",
    "golang.org",
    "hashbrown",
    "json",
    "libc",
    "logger",
    "logrus",
    "maelstrom",
    "miniz",
    "parking_lot",
    "protobuf",
    "rand",
    "regex",
    "rustc_demangle",
    "sanitizer",
    "serde",
    "tokio",
    "tracing",
    "tsan",
    "zap",
];
const RUST_LIBRARY: [&str; 3] = ["std", "core", "alloc"];

/// Returns whether a source file belongs to one of the dependencies `names`.
pub(super) fn is_included(path: &str, names: &[String]) -> bool {
    // Go's module cache writes a capital letter as `!a`, and a crate's folder may have `-` for `_`.
    let plain = |text: &str| text.to_lowercase().replace('!', "").replace('-', "_");
    names.iter().any(|name| plain(path).contains(&plain(name)))
}

/// Returns the Go module or the crate of a function, unless it is part of the standard library.
fn library(function: &str) -> Option<&str> {
    let function = function.trim_start_matches(['<', '&']);
    if let Some((name, _)) = function.split_once("::") {
        return Some(name).filter(|name| !RUST_LIBRARY.contains(name) && !name.contains(' '));
    }
    let (domain, _) = function
        .split_once('/')
        .filter(|(domain, _)| domain.contains('.'))?;
    let is_plain = domain
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || ".-".contains(c));
    let end = function
        .match_indices('/')
        .nth(2)
        .map_or(function.len(), |(index, _)| index);
    let last = function[..end].rfind('/')?;
    is_plain.then(|| &function[..function[last..end].find('.').map_or(end, |dot| last + dot)])
}

/// Returns the library that has more code than the functions with sites. `others` are the demangled names and the
/// sizes of the functions without.
pub(super) fn main_library(
    own_size: u64,
    others: impl Iterator<Item = (String, u64)>,
) -> Option<String> {
    let mut sizes: BTreeMap<String, u64> = BTreeMap::new();
    for (function, size) in others {
        if let Some(name) =
            library(&function).filter(|name| !PLUMBING.iter().any(|part| name.contains(part)))
        {
            *sizes.entry(name.to_owned()).or_default() += size;
        }
    }
    sizes
        .into_iter()
        .max_by_key(|(_, size)| *size)
        .filter(|(_, size)| *size > own_size)
        .map(|(name, _)| name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_main_library_is_the_largest_that_is_no_plumbing() {
        let functions = [
            ("go.etcd.io/raft/v3.(*raft).Step", 60),
            ("go.etcd.io/raft/v3/quorum.MajorityConfig.VoteResult", 60),
            ("encoding/json.Marshal", 900),
            ("<serde_json::Value as core::fmt::Debug>::fmt", 900),
            ("core::fmt::write", 900),
            ("paxos::Acceptor::promise", 110),
        ];
        let main = |own| {
            main_library(
                own,
                functions
                    .iter()
                    .map(|(name, size)| (name.to_string(), *size)),
            )
        };
        assert_eq!(
            [main(100), main(120)],
            [Some("go.etcd.io/raft/v3".to_owned()), None]
        );
    }

    #[test]
    fn names_match_the_folders_of_caches() {
        let names = ["github.com/Shopify/x".to_owned(), "open_raft".to_owned()];
        let paths = [
            "/mod/github.com/!shopify/x@v1/a.go",
            "/src/open-raft-1.0/src/lib.rs",
            "/src/serde-1.0/src/lib.rs",
        ];
        assert_eq!(
            paths.map(|path| is_included(path, &names)),
            [true, true, false]
        );
    }
}
