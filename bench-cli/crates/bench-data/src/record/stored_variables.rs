//! How files say that a node runs behind a batcher, or is built by `--source`: by a first and a last variable that no
//! node receives.

use std::path::PathBuf;
use std::time::Duration;

use bench_evidence::options::source_flags::SourceFlags;
use bench_evidence::options::template::{ArgsTemplate, BATCH_TIMEOUT, EnvTemplate};
use bench_evidence::options::{secrets, shell};
use serde::{Deserialize, Serialize};

use crate::spec::RunSpec;
use crate::spec::file::NodeTable;

const BATCHER_VARIABLE: &str = "BENCH_CLI_BATCHER_MS";
const SOURCE_VARIABLE: &str = "BENCH_CLI_SOURCE";

/// Returns the variables that the column `node_env` lists for `run`.
pub(super) fn variables_of(run: &RunSpec) -> Vec<(String, String)> {
    let mut variables = Vec::new();
    if let Some(timeout) = run.batcher {
        variables.push((BATCHER_VARIABLE.to_owned(), timeout.as_millis().to_string()));
    }
    variables.extend(run.env.iter().cloned());
    if let Some(source) = &run.source {
        let flags = program_text(source) + &values_text(source);
        variables.push((SOURCE_VARIABLE.to_owned(), flags));
    }
    variables
}

/// Gives `run` the variables of the column `node_env`.
pub(super) fn set_variables(run: &mut RunSpec, variables: impl Iterator<Item = (String, String)>) {
    for (name, value) in variables {
        if name == BATCHER_VARIABLE
            && let Ok(ms) = value.parse()
        {
            run.batcher = Some(Duration::from_millis(ms));
        } else if name == SOURCE_VARIABLE
            && let Some(source) = parse_source(&value)
        {
            run.source = Some(source);
        } else {
            let value = secrets::shown(&name, &value);
            run.env.push((name, value));
        }
    }
}

fn program_text(source: &SourceFlags) -> String {
    shell::join(&source.program_flags().concat())
}

/// Quotes each `--param` and no timeout, so that a row has the text of `sweep.toml` with its placeholders filled.
fn values_text(source: &SourceFlags) -> String {
    let mut text = String::new();
    for (name, value) in &source.values {
        text += &if name == BATCH_TIMEOUT {
            format!(" --batch-timeout {value}")
        } else {
            format!(" --param '{name}={}'", value.replace('\'', r"'\''"))
        };
    }
    text
}

fn parse_source(text: &str) -> Option<SourceFlags> {
    let mut source = SourceFlags::default();
    let mut words = shlex::split(text)?.into_iter();
    while let Some(flag) = words.next() {
        let value = words.next()?;
        match flag.as_str() {
            "--source" => source.path = value.into(),
            "--build" => source.command = Some(value),
            "--bin" => source.bin = Some(value.into()),
            "--vary" => source.vary.push(value),
            "--batch-timeout" => source.values.push((BATCH_TIMEOUT.to_owned(), value)),
            "--param" => {
                let (name, value) = value.split_once('=')?;
                source.values.push((name.to_owned(), value.to_owned()));
            }
            _ => return None,
        }
    }
    Some(source)
}

/// Reads the flags from their variable in `sweep.toml`, where a brace that is no placeholder is doubled.
fn source_in(variable: &EnvTemplate) -> Option<SourceFlags> {
    if variable.name() != SOURCE_VARIABLE {
        return None;
    }
    parse_source(&variable.value().replace("{{", "{").replace("}}", "}"))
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
            source,
            has_batcher,
        } = table;
        if has_batcher {
            let variable = format!("{BATCHER_VARIABLE}={{batch_timeout_ms}}");
            env.insert(0, variable.parse().expect("its braces are matched"));
        }
        if let Some(source) = &source {
            let program = program_text(source).replace('{', "{{").replace('}', "}}");
            let variable = format!("{SOURCE_VARIABLE}={program}{}", values_text(source));
            env.push(variable.parse().expect("its braces are matched"));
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
        let has_batcher = env
            .iter()
            .any(|variable| variable.name() == BATCHER_VARIABLE);
        let source = env.iter().find_map(source_in);
        env.retain(|variable| ![BATCHER_VARIABLE, SOURCE_VARIABLE].contains(&variable.name()));
        NodeTable {
            bin,
            label,
            args,
            env,
            source,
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
        assert_eq!(variables_of(&run), variables);
    }

    #[test]
    fn the_source_is_stored_as_the_last_variable() {
        let stored = r#"env = ["A=1", "BENCH_CLI_SOURCE=--source 'my node' --build 'make ${{X}}' --bin n --vary a.go:3 --vary k=K --batch-timeout {batch_timeout} --param 'k={k}'"]"#;
        let table: NodeTable = toml::from_str(stored).unwrap();
        let mut source = table.source.clone().unwrap();
        assert_eq!(source.command.as_deref(), Some("make ${X}"));
        assert!(table.env.len() == 1 && table.uses("k") && !table.uses("X"));
        assert_eq!(toml::to_string(&table).unwrap().trim_end(), stored);

        source.values[0].1 = "50ms".to_owned();
        source.values[1].1 = "it's".to_owned();
        let flags = r"--source 'my node' --build 'make ${X}' --bin n --vary a.go:3 --vary k=K --batch-timeout 50ms --param 'k=it'\''s'";
        let variables = [("A", "1"), ("BENCH_CLI_SOURCE", flags)]
            .map(|(name, value)| (name.to_owned(), value.to_owned()));
        let mut run = example(50, 1).run;
        set_variables(&mut run, variables.iter().cloned());
        assert_eq!(
            (&run.source, &run.env[..]),
            (&Some(source), &variables[..1])
        );
        assert_eq!(variables_of(&run), variables);
    }
}
