//! Where the copies of a user's source are built. A node's errors name its files there.

use std::path::PathBuf;

/// The name of a copy in the cache. Below it, each file has its whole path, so that `../lib` stays valid.
pub const COPY: &str = ".tree";

/// Replaces each path into a copy with the user's own.
pub(crate) fn with_own_paths(text: &str) -> String {
    let (mut own, marker) = (text.to_owned(), format!("/{COPY}/"));
    let Some(cache) = text
        .contains(&marker)
        .then(|| location()?.canonicalize().ok())
        .flatten()
    else {
        return own;
    };
    while let Some((start, end)) = own
        .find(&marker)
        .and_then(|end| Some((own[..end].rfind(cache.to_str()?)?, end)))
    {
        own.replace_range(start..end + marker.len(), "/");
    }
    own
}

/// The folder of the cache that notes what the user has typed. It never expires.
pub const NOTES_FOLDER: &str = "typed";

/// Returns the folder of the cache.
pub fn location() -> Option<PathBuf> {
    let named = std::env::var_os("XDG_CACHE_HOME")
        .map(PathBuf::from)
        .filter(|path| path.is_absolute());
    Some(
        named
            .or_else(|| Some(std::env::home_dir()?.join(".cache")))?
            .join("bench-cli"),
    )
}
