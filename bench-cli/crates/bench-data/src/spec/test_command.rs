//! The `bench-cli test` command for one configuration of a sweep.

use std::path::PathBuf;

use bench_evidence::challenge::{Challenge, maelstrom_defaults};
use bench_evidence::config::DATA_VARIABLE;
use bench_evidence::options::command_line::CommandLine;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::node::Node;
use bench_evidence::options::secrets;
use bench_evidence::options::start_date::StartDate;
use bench_evidence::options::usage::{differing_flags, node_flags};
use bench_harness::settings::{Nemesis, Settings};

use super::parameter::BATCH_TIMEOUT;
use super::{Limits, SweepSpec};

/// What a command needs to repeat one run.
#[derive(Clone, Debug, Default)]
pub struct ReplayFlags {
    pub seed: Option<u64>,
    /// The date on which the run's simulated clocks have started.
    pub start_date: Option<StartDate>,
    /// A further variable of the node.
    pub variable: Option<(String, String)>,
    /// Whether the run has failed for a finding that Maelstrom overlooks.
    pub is_strict: bool,
    /// The file with the plan that the run has followed.
    pub plan: Option<PathBuf>,
}

impl SweepSpec {
    /// Returns a command that tests the sweep's first configuration, or `None` for the bundled node. If `limits` belong
    /// to a challenge, the command runs that challenge.
    pub fn test_command(&self, limits: &Limits) -> Option<CommandLine> {
        self.repeating_test_command(limits, ReplayFlags::default())
    }

    /// Like [`SweepSpec::test_command`], for one run.
    pub fn repeating_test_command(
        &self,
        limits: &Limits,
        ReplayFlags {
            seed,
            start_date,
            is_strict,
            plan,
            variable,
        }: ReplayFlags,
    ) -> Option<CommandLine> {
        let Node::Program(bin) = &self.node else {
            return None;
        };
        let mut run = self.first_run().ok()?;
        if plan.is_some() {
            run.settings.nemesis = Nemesis::default();
        }

        let mut command = CommandLine::new("test");
        let implied = match Challenge::ALL
            .iter()
            .find(|challenge| Some(challenge.name) == limits.challenge)
        {
            Some(challenge) => {
                command = command.with("--challenge", challenge.name);
                challenge.last_stage().settings()
            }
            None => {
                command = command.with("-w", run.settings.workload);
                // Without this flag, the nodes are n1 to n5, and not n0 to n4.
                command = command.with("--node-count", run.settings.node_count);
                Settings {
                    workload: run.settings.workload,
                    node_count: run.settings.node_count,
                    ..maelstrom_defaults()
                }
            }
        };
        command = command.with_flags(differing_flags(&run.settings, &implied));

        if let Some(seed) = seed {
            command = command.with("--seed", seed);
        }
        if let Some(plan) = plan {
            command = command.with_path("--replay", plan);
        }
        if is_strict {
            command = command.with_switch("--strict");
        }
        if self.engine != EngineKind::Simulated {
            command = command.with_switch("--real-time");
        } else if let Some(date) = start_date {
            command = command.with_flags(date.flag_if_needed(run.settings.workload));
        }

        // If a placeholder already passes the batch timeout to the node, omit the variable `BATCH_TIMEOUT_MS`.
        let mut variables = if self.mentions(BATCH_TIMEOUT) {
            run.env.clone()
        } else {
            run.environment()
        };
        variables.extend(variable);
        let node = node_flags(bin, run.source.as_ref(), run.batcher, &mut variables);
        // An assignment would replace the exported value of a secret with the asterisks, and name no data folder.
        let as_flags: Vec<_> = variables
            .extract_if(.., |(name, value)| {
                value == secrets::HIDDEN || name == DATA_VARIABLE
            })
            .collect();
        Some(
            command
                .with_flags(node)
                .with_node_inputs(&as_flags, &run.args)
                .in_environment(variables),
        )
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_evidence::options::command_line::Reader;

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
        spec.test_command(&Limits::of_3e())
            .unwrap()
            .render(Reader::Anyone)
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
