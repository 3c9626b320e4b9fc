//! The revision of the bundled node, which a row stores at the end of `engine_version`: `0.2.0+node.5d41402a`.
//!
//! It is a hash of the Rust files in `node/src`, and so the same on every machine. A row lacks it if the executable was
//! replaced before the run ended, or if a user of the library has set another program.

use super::Measured;

const PREFIX: &str = "node.";

/// Returns the value of the column `engine_version`. `engine` is empty if the engine's version is unknown.
pub fn with_node_revision(engine: &str, revision: Option<&str>) -> String {
    match revision {
        None => engine.to_owned(),
        // A spreadsheet would take a leading `+` for a formula.
        Some(revision) if engine.is_empty() => format!("{PREFIX}{revision}"),
        Some(revision) => format!("{engine}+{PREFIX}{revision}"),
    }
}

impl Measured {
    /// Returns the revision of the bundled node that made the run, if it is known.
    pub fn node_revision(&self) -> Option<&str> {
        self.split_engine_version().1
    }

    /// Returns `engine_version` without the revision of the bundled node.
    pub fn version_of_engine(&self) -> &str {
        self.split_engine_version().0
    }

    fn split_engine_version(&self) -> (&str, Option<&str>) {
        let column = self.engine_version.as_str();
        let (engine, suffix) = column.rsplit_once('+').unwrap_or(("", column));
        match suffix.strip_prefix(PREFIX) {
            Some(revision) => (engine, Some(revision)),
            None => (column, None),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_versions_are_read_as_they_were_written() {
        for engine in ["", "0.2.4", "0.2.0+sim1"] {
            for revision in [None, Some("5d41402a")] {
                let measured = Measured {
                    engine_version: with_node_revision(engine, revision),
                    ..Measured::default()
                };
                assert_eq!(measured.split_engine_version(), (engine, revision));
                assert!(!measured.engine_version.starts_with('+'));
            }
        }
    }
}
