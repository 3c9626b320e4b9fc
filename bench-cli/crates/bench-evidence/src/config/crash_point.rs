//! Crash points: killing a node between two of its outputs.

use std::fmt;
use std::str::FromStr;

/// Kills a node after a given number of outputs. Written as `n1:57`.
///
/// An output is a message or a change to a file on disk. Counting starts with the run's first operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CrashPoint {
    /// The node's name.
    pub node: String,
    /// The number of outputs that the node completes before it is killed.
    pub outputs: u64,
}

impl fmt::Display for CrashPoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.node, self.outputs)
    }
}

impl FromStr for CrashPoint {
    type Err = String;

    fn from_str(text: &str) -> Result<CrashPoint, String> {
        let parts = text
            .rsplit_once(':')
            .and_then(|(node, outputs)| Some((node, outputs.parse().ok()?)));
        let (node, outputs) = parts.ok_or("give a node and a number of outputs, such as n1:57")?;
        Ok(CrashPoint {
            node: node.to_owned(),
            outputs,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn display_and_parse_round_trip() {
        let kill = CrashPoint {
            node: "n1".to_owned(),
            outputs: 57,
        };
        assert_eq!(
            (kill.to_string().as_str(), "n1:57".parse()),
            ("n1:57", Ok(kill.clone()))
        );
        for text in ["n1", "57", "n1:", "n1:-1"] {
            assert!(
                text.parse::<CrashPoint>().unwrap_err().contains("n1:57"),
                "{text}"
            );
        }
    }
}
