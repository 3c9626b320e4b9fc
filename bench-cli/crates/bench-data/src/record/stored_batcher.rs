//! How files say that a node runs behind a batcher: by a first variable that no node receives.

use std::path::PathBuf;
use std::time::Duration;

use bench_runner::options::secrets;
use bench_runner::options::template::{ArgsTemplate, EnvTemplate};
use serde::{Deserialize, Serialize};

use crate::spec::RunSpec;
use crate::spec::file::NodeTable;

const VARIABLE: &str = "BENCH_CLI_BATCHER_MS";

/// Returns the variables that the column `node_env` lists for `run`.
pub(super) fn variables_of(run: &RunSpec) -> impl Iterator<Item = (String, String)> {
    let batcher = run
        .batcher
        .map(|timeout| (VARIABLE.to_owned(), timeout.as_millis().to_string()));
    batcher.into_iter().chain(run.env.iter().cloned())
}

/// Gives `run` the variables of the column `node_env`.
pub(super) fn set_variables(run: &mut RunSpec, variables: impl Iterator<Item = (String, String)>) {
    for (name, value) in variables {
        match value.parse() {
            Ok(ms) if name == VARIABLE => run.batcher = Some(Duration::from_millis(ms)),
            _ => {
                let value = secrets::shown(&name, &value);
                run.env.push((name, value));
            }
        }
    }
}

/// The table `[node]` as `sweep.toml` has it.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, expecting = "a table [node]")]
pub(crate) struct StoredNodeTable {
    bin: Option<PathBuf>,
    label: Option<String>,
    args: Option<ArgsTemplate>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    env: Vec<EnvTemplate>,
}

impl From<NodeTable> for StoredNodeTable {
    fn from(table: NodeTable) -> StoredNodeTable {
        let NodeTable {
            bin,
            label,
            args,
            mut env,
            has_batcher,
        } = table;
        if has_batcher {
            let variable = format!("{VARIABLE}={{batch_timeout_ms}}");
            env.insert(0, variable.parse().expect("its braces are matched"));
        }
        StoredNodeTable {
            bin,
            label,
            args,
            env,
        }
    }
}

impl From<StoredNodeTable> for NodeTable {
    fn from(stored: StoredNodeTable) -> NodeTable {
        let StoredNodeTable {
            bin,
            label,
            args,
            mut env,
        } = stored;
        let has_batcher = env.iter().any(|variable| variable.name() == VARIABLE);
        env.retain(|variable| variable.name() != VARIABLE);
        NodeTable {
            bin,
            label,
            args,
            env,
            has_batcher,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::example;

    #[test]
    fn the_batcher_is_stored_as_the_first_variable() {
        let stored = "bin = \"n\"\nenv = [\"BENCH_CLI_BATCHER_MS={batch_timeout_ms}\", \"A=1\"]\n";
        let table: NodeTable = toml::from_str(stored).unwrap();
        assert!(table.has_batcher && table.env.len() == 1);
        assert_eq!(toml::to_string(&table).unwrap(), stored);

        let variables = [("BENCH_CLI_BATCHER_MS", "50"), ("A", "1")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()));
        let mut run = example(50, 1).run;
        set_variables(&mut run, variables.iter().cloned());
        assert_eq!(
            (run.batcher, &run.env[..]),
            (Some(Duration::from_millis(50)), &variables[1..])
        );
        assert!(variables_of(&run).eq(variables));
    }
}
