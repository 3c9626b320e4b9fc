//! Stalls, and the places at which they happen.

use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

/// A place in a program's code.
///
/// It is written as `main.go:30` (a unique suffix of the source path), `main.go:30+map` (inside that line's write
/// to a Go map), `node+0x1a2b` (a module and an offset), or `PyThread_release_lock` (a symbol).
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Location(pub(crate) Place);

#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum Place {
    Line { path: String, line: u32 },
    MapWrite { path: String, line: u32 },
    Offset { module: String, offset: u64 },
    Symbol(String),
}

const MAP_SUFFIX: &str = "+map";

impl Location {
    /// Returns the path, as it is written, and the line.
    pub fn line(&self) -> Option<(&str, u32)> {
        match &self.0 {
            Place::Line { path, line } | Place::MapWrite { path, line } => Some((path, *line)),
            Place::Offset { .. } | Place::Symbol(_) => None,
        }
    }

    /// Returns whether the location is inside a write to a Go map.
    pub fn is_map_write(&self) -> bool {
        matches!(self.0, Place::MapWrite { .. })
    }
}

/// Text that is not a [`Location`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid location {0:?}; use main.go:30, node+0x1a2b or PyThread_release_lock")]
pub struct ParseLocationError(String);

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Place::Line { path, line } => write!(f, "{path}:{line}"),
            Place::MapWrite { path, line } => write!(f, "{path}:{line}{MAP_SUFFIX}"),
            Place::Offset { module, offset } => write!(f, "{module}+{offset:#x}"),
            Place::Symbol(name) => f.write_str(name),
        }
    }
}

impl FromStr for Location {
    type Err = ParseLocationError;

    fn from_str(text: &str) -> Result<Location, ParseLocationError> {
        let split = |separator: &str| {
            text.rsplit_once(separator)
                .filter(|(name, _)| !name.is_empty())
        };
        let line = || {
            let (path, line) = split(":")?;
            let in_map = line.strip_suffix(MAP_SUFFIX);
            let (path, line) = (
                path.to_owned(),
                in_map
                    .unwrap_or(line)
                    .parse()
                    .ok()
                    .filter(|line| *line > 0)?,
            );
            Some(if in_map.is_some() {
                Place::MapWrite { path, line }
            } else {
                Place::Line { path, line }
            })
        };
        let offset = || {
            let (module, offset) = split("+0x")?;
            Some(Place::Offset {
                module: module.to_owned(),
                offset: u64::from_str_radix(offset, 16).ok()?,
            })
        };
        let symbol = || {
            let is_identifier = text.starts_with(|first: char| !first.is_ascii_digit())
                && text
                    .bytes()
                    .all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
            is_identifier.then(|| Place::Symbol(text.to_owned()))
        };
        line()
            .or_else(offset)
            .or_else(symbol)
            .map(Location)
            .ok_or_else(|| ParseLocationError(text.to_owned()))
    }
}

/// A location at which a thread can be stalled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Site {
    /// The name of the site.
    pub location: Location,
    /// The source file, as the compiler recorded it, and the line.
    pub source: Option<(PathBuf, u32)>,
    /// The enclosing function. Empty if the executable has no symbols.
    pub function: String,
}

/// Where a blocked thread waits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stack {
    /// The name of the system call.
    pub call: String,
    /// The lines of the user's own code that lead to the call, the innermost first.
    pub lines: Vec<(PathBuf, u32)>,
}

/// An order to hold one thread once, before it executes a location.
///
/// The first thread that reaches the location at or after `from` is held. A symbol is different, since one unlock
/// function serves all locks: up to 31 calls pass first, and `from` alone decides how many.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stall {
    /// Where the thread is held. A location that the program lacks is never reached.
    pub location: Location,
    /// The earliest start, in simulated nanoseconds.
    pub from: u64,
    /// In simulated nanoseconds. At most half a second is used.
    pub duration: u64,
}

/// A stall that has begun.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StallEvent {
    /// Where the thread is held.
    pub location: Location,
    /// See [`Site::source`].
    pub source: Option<(PathBuf, u32)>,
    /// See [`Site::function`].
    pub function: String,
    /// The start, in simulated nanoseconds.
    pub at: u64,
    /// In simulated nanoseconds.
    pub duration: u64,
    /// The index that [`Program::add_stall`](crate::Program::add_stall) was given.
    pub index: usize,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_location_prints_as_it_was_parsed() {
        for text in [
            "main.go:30",
            "main.go:30+map",
            "a:b/c+0x1.rs:7",
            "node+0x1a2b",
            "c++:1+0x10",
            "PyThread_release_lock",
        ] {
            assert_eq!(text.parse::<Location>().unwrap().to_string(), text);
        }
        for text in [
            "",
            "30",
            "main.go",
            "main.go:",
            "main.go:0",
            ":3",
            "node+0xg",
            "+0x1",
        ] {
            assert!(text.parse::<Location>().is_err(), "{text}");
        }
    }
}
