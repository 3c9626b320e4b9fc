//! Renders one configuration of a sweep as a `bench-cli test` command line.

use std::path::PathBuf;

use bench_harness::settings::{Nemesis, Settings};
use bench_runner::challenge::{Challenge, maelstrom_defaults};
use bench_runner::options::engine::EngineKind;
use bench_runner::options::node::Node;
use bench_runner::options::secrets;
use bench_runner::options::shell;
use bench_runner::options::usage::{differing_flags, node_flags};

use super::parameter::BATCH_TIMEOUT;
use super::{Limits, SweepSpec};

/// What a command needs to repeat one run.
#[derive(Clone, Debug, Default)]
pub struct Repetition {
    pub seed: Option<u64>,
    /// Whether the run has failed for a finding that Maelstrom overlooks.
    pub is_strict: bool,
    /// The file with the plan that the run has followed.
    pub plan: Option<PathBuf>,
}

impl SweepSpec {
    /// Returns a shell command that tests the sweep's first configuration, or `None` for the bundled node.
    /// `program` is the name of the bench-cli executable, quoted for a shell. If `limits` belong to a
    /// challenge, the command runs that challenge.
    pub fn test_command(&self, program: &str, limits: &Limits) -> Option<String> {
        self.repeating_test_command(program, limits, Repetition::default())
    }

    /// Like [`SweepSpec::test_command`], for one run.
    pub fn repeating_test_command(
        &self,
        program: &str,
        limits: &Limits,
        Repetition {
            seed,
            is_strict,
            plan,
        }: Repetition,
    ) -> Option<String> {
        let Node::Program(bin) = &self.node else {
            return None;
        };
        let mut run = self.first_run().ok()?;
        if plan.is_some() {
            run.settings.nemesis = Nemesis::default();
        }
        let mut words = vec!["test".to_owned()];
        let implied = match Challenge::ALL
            .iter()
            .find(|challenge| Some(challenge.name) == limits.challenge)
        {
            Some(challenge) => {
                words.extend(["--challenge".to_owned(), challenge.name.to_owned()]);
                challenge.last_stage().settings()
            }
            None => {
                words.extend(["-w".to_owned(), run.settings.workload.to_string()]);
                // Without this flag, the nodes are n1 to n5, and not n0 to n4.
                words.extend([
                    "--node-count".to_owned(),
                    run.settings.node_count.to_string(),
                ]);
                Settings {
                    workload: run.settings.workload,
                    node_count: run.settings.node_count,
                    ..maelstrom_defaults()
                }
            }
        };
        words.extend(differing_flags(&run.settings, &implied));
        words.extend(
            seed.into_iter()
                .flat_map(|seed| ["--seed".to_owned(), seed.to_string()]),
        );
        words.extend(
            plan.into_iter()
                .flat_map(|plan| ["--replay".to_owned(), plan.display().to_string()]),
        );
        words.extend(is_strict.then(|| "--strict".to_owned()));
        words.extend((self.engine != EngineKind::Simulated).then(|| "--real-time".to_owned()));
        // If a placeholder already passes the batch timeout to the node, omit the variable `BATCH_TIMEOUT_MS`.
        let mut variables = if self.mentions(BATCH_TIMEOUT) {
            run.env.clone()
        } else {
            run.environment()
        };
        words.extend(node_flags(
            bin,
            run.source.as_ref(),
            run.batcher,
            &mut variables,
        ));
        // An assignment would replace the exported value of a secret with the asterisks.
        for (name, value) in variables.extract_if(.., |(_, value)| value == secrets::HIDDEN) {
            words.extend(["--node-env".to_owned(), format!("{name}={value}")]);
        }
        if !run.args.is_empty() {
            words.push("--".to_owned());
            words.extend(run.args.iter().cloned());
        }
        Some(format!(
            "{}{program} {}",
            assignments(&variables),
            shell::join(&words)
        ))
    }
}

/// Formats environment variables as the prefix of a shell command. Uses `env` if a name is not a valid shell
/// identifier.
fn assignments(variables: &[(String, String)]) -> String {
    let is_identifier = |name: &str| {
        !name.starts_with(|first: char| first.is_ascii_digit())
            && name
                .chars()
                .all(|one| one.is_ascii_alphanumeric() || one == '_')
    };
    let needs_env = !variables.iter().all(|(name, _)| is_identifier(name));
    let words = variables
        .iter()
        .map(|(name, value)| format!("{}={} ", shell::quote(name), shell::quote(value)));
    needs_env
        .then(|| "env ".to_owned())
        .into_iter()
        .chain(words)
        .collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn command(args: &str, env: &[&str]) -> String {
        let mut spec =
            SweepSpec::bundled(EngineKind::Simulated, &[], &[Duration::from_millis(612)]);
        spec.node = Node::Program("./node".into());
        spec.args = args.parse().unwrap();
        spec.env = env
            .iter()
            .map(|variable| variable.parse().unwrap())
            .collect();
        spec.test_command("bench-cli", &Limits::of_3e()).unwrap()
    }

    #[test]
    fn the_batch_timeout_reaches_the_node_as_it_did_in_the_sweep() {
        let test = "bench-cli test --challenge 3e --bin ./node";
        assert_eq!(
            command("-batch={batch_timeout}", &[]),
            format!("{test} -- -batch=612ms")
        );
        assert_eq!(command("", &[]), format!("BATCH_TIMEOUT_MS=612 {test}"));
        assert_eq!(
            command("", &["WAIT={batch_timeout_s} s"]),
            format!("WAIT='0.612 s' {test}")
        );
        assert_eq!(
            command("", &["a.b={batch_timeout_ms}"]),
            format!("env a.b=612 {test}")
        );
    }
}
