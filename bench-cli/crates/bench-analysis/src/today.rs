//! What a command knows of the user's code as it is now. No sweep stores this.

use bench_evidence::options::value::ParameterValue;

/// How the node differs from the one that a sweep has measured. The default is an unchanged node.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Today {
    /// The node's files that have changed since. No command can then add runs to the sweep, or repeat one.
    pub changed_files: Vec<String>,
    /// The values that the source has, if a gate has looked and they differ from the measured ones.
    pub edited_values: Option<Vec<(String, ParameterValue)>>,
    /// Why the source beside the sweep could not be compared with the measured one.
    pub unchecked_source: Option<String>,
}

impl Today {
    pub const UNCHANGED: &'static Today = &Today {
        changed_files: Vec::new(),
        edited_values: None,
        unchecked_source: None,
    };
}
