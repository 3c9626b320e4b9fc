//! One configuration to test, and the command line that repeats it.

use bench_harness::settings::{Settings, node_names};

use crate::challenge::{Challenge, Stage, maelstrom_defaults};
use crate::options::engine::ClockKind;
use crate::options::shell;
use crate::options::usage::{BATCH_TIMEOUT_VARIABLE, differing_flags};
use crate::runner::TestConfig;

/// One or more runs that differ only in their seeds.
#[derive(Clone, Debug)]
pub struct TestCase {
    /// The flags that describe the case in JSON and JUnit reports.
    pub name: String,
    pub challenge: Option<(&'static Challenge, &'static Stage)>,
    pub config: TestConfig,
    /// The number of runs.
    pub count: u64,
    /// Whether an anomaly that Maelstrom's checker overlooks fails the run.
    pub strict: bool,
}

impl TestCase {
    /// Returns a single run without a challenge.
    pub fn new(config: TestConfig) -> TestCase {
        TestCase { name: String::new(), challenge: None, config, count: 1, strict: false }
    }

    /// Returns the configuration of each run, with consecutive seeds.
    pub(super) fn configs(&self) -> impl Iterator<Item = TestConfig> {
        let first = self.config.seed;
        (0..self.count)
            .map(move |index| TestConfig { seed: first.wrapping_add(index), ..self.config.clone() })
    }

    /// Returns the shell command for the first run of this case. `program` is the name of bench-cli in it.
    pub fn command(&self, program: &str) -> String {
        let TestConfig { settings, names, node, seed, clock, max_operations, output_kill, .. } = &self.config;
        let (node_count, workload) = (settings.node_count, settings.workload);
        let mut words = vec!["test".to_owned()];
        let mut flag = |name: &str, value: String| words.extend([name.to_owned(), value]);
        flag("--bin", node.bin.display().to_string());
        if let Some((challenge, _)) = self.challenge {
            flag("--challenge", challenge.name.to_owned());
        }
        flag("-w", workload.to_string());
        if *names == node_names(node_count) {
            flag("--node-count", node_count.to_string());
        } else {
            flag("--nodes", names.join(","));
        }
        let implied = self.challenge.map_or_else(maelstrom_defaults, |(_, stage)| stage.settings());
        for pair in differing_flags(settings, &Settings { workload, node_count, ..implied }).chunks(2) {
            flag(&pair[0], pair[1].clone());
        }
        max_operations.iter().for_each(|max| flag("--max-operations", max.to_string()));
        output_kill.iter().for_each(|kill| flag("--kill-after-output", kill.to_string()));
        flag("--seed", seed.to_string());
        words.extend(self.strict.then(|| "--strict".to_owned()));
        words.extend((*clock == ClockKind::Real).then(|| "--real-time".to_owned()));
        if !node.args.is_empty() {
            words.push("--".to_owned());
            words.extend(node.args.iter().cloned());
        }
        // Nodes inherit this variable, so it is an input of the run.
        let variable = std::env::var(BATCH_TIMEOUT_VARIABLE)
            .map(|value| format!("{BATCH_TIMEOUT_VARIABLE}={} ", shell::quote(&value)));
        format!("{}{program} {}", variable.unwrap_or_default(), shell::join(&words))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::options::test_args::tests::parsed;

    #[test]
    fn the_command_of_a_run_parses_to_the_same_run() {
        for line in [
            "-w echo --bin ./a -n a -n b --rate 5 --rate=7 --seed 3 --real-time -- --fast",
            "-w kafka --bin ./a --node-count 2 --max-operations 7 --kill-after-output n1:57 --seed 3",
        ] {
            let config = parsed(line).expect("a run");
            let command = TestCase::new(config.clone()).command("bench-cli");
            let flags = command.split_once(" test ").expect("a command").1;
            assert_eq!(format!("{:?}", parsed(flags).expect("a run")), format!("{config:?}"), "{command}");
        }
    }
}
