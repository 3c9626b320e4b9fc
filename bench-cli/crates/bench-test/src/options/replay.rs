//! The plan file of `test --replay`: a line with the flags of `test`, and then a scenario.

use std::ffi::OsString;
use std::path::Path;

use anyhow::{Context as _, bail, ensure};
use bench_harness::scenario::Scenario;

use super::engine::ClockKind;
use crate::runner::TestConfig;

const FLAGS_PREFIX: &str = "test ";

pub(super) struct PlanFile {
    name: String,
    text: String,
}

impl PlanFile {
    pub(super) fn read(path: &Path) -> anyhow::Result<PlanFile> {
        let name = path.display().to_string();
        let text = crate::text::read(path).with_context(|| {
            format!("cannot read --replay {name}; name the plan.txt of a run that soak found")
        })?;
        Ok(PlanFile { name, text })
    }

    /// Returns the flags stored in the plan file. Flags on the command line override them.
    pub(super) fn flags(&self) -> anyhow::Result<Vec<OsString>> {
        let mut flags = Vec::new();
        for (number, line) in (1..).zip(self.text.lines()) {
            if let Some(line) = line.trim_start().strip_prefix(FLAGS_PREFIX) {
                let Some(words) = shlex::split(line) else {
                    bail!("{}:{number}: a quote is not closed", self.name)
                };
                ensure!(
                    !words.iter().any(|word| word == "--"),
                    "{}:{number}: give the node's arguments with --node-args, or on the command line",
                    self.name
                );
                flags.extend(words.into_iter().map(OsString::from));
            }
        }
        Ok(flags)
    }

    pub(super) fn scenario(&self, config: &TestConfig) -> anyhow::Result<Scenario> {
        ensure!(config.clock == ClockKind::Simulated, "--replay needs simulated time; remove --real-time");
        let scenario = Scenario::from_text(&self.text, &config.names, &config.settings);
        let scenario = scenario.with_context(|| format!("{} is not a plan", self.name))?;
        for stall in &scenario.stalls {
            let location = &stall.location;
            let is_valid = location.parse::<simtime::Location>().is_ok();
            ensure!(is_valid, "{}: cannot stall at {location:?}; write a line such as main.go:30", self.name);
        }
        Ok(scenario)
    }
}

/// Returns the text of a plan file. `flags` must already be quoted for a shell.
pub(crate) fn plan_text(flags: &str, scenario: &Scenario, names: &[String]) -> String {
    let usage = "# Run this plan with: bench-cli test --replay THIS_FILE --bin YOUR_NODE";
    format!("{usage}\n{FLAGS_PREFIX}{flags}\n\n{}", scenario.to_text(names))
}
