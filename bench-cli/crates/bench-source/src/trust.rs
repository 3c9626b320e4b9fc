//! Whether the tools of a project may be started to describe it.

/// A project can choose the programs that describe it: its own Python, or a toolchain for Cargo. A command that only reads
/// a sweep takes the path of the project from the sweep's folder, so it must start none of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Trust {
    /// Only the machine's own tools are started.
    #[default]
    Untrusted,
    /// The command runs the project's node, so it may start the project's tools too.
    Trusted,
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;
    use crate::project::Project;
    use crate::{Recipe, WantedNode};

    #[test]
    fn the_interpreter_of_a_project_is_not_started_by_default() {
        let folder = tempfile::tempdir().unwrap();
        let [python, node, mark] =
            ["python", "node.py", "started"].map(|name| folder.path().join(name));
        fs::write(&python, format!("#!/bin/sh\ntouch {mark:?}\n")).unwrap();
        fs::set_permissions(&python, fs::Permissions::from_mode(0o755)).unwrap();
        fs::write(&node, format!("#!{}\nprint('init_ok')\n", python.display())).unwrap();
        let recipe = Recipe {
            path: folder.path(),
            command: None,
            bin: None,
        };

        for (trust, is_started) in [(Trust::default(), false), (Trust::Trusted, true)] {
            Project::open(recipe, WantedNode::default(), trust).unwrap();
            assert_eq!(mark.exists(), is_started, "{trust:?}");
        }
    }
}
