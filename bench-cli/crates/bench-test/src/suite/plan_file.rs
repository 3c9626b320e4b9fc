//! The plan file of `test --replay`: a line with the flags of `test`, and then a plan.

use std::ffi::OsString;
use std::path::Path;

use anyhow::{Context as _, bail, ensure};
use bench_harness::plan::Plan;

use crate::config::TestConfig;
use crate::options::engine::ClockKind;

const FLAGS_PREFIX: &str = "test ";

pub(crate) struct PlanFile {
    name: String,
    text: String,
}

impl PlanFile {
    pub(crate) fn read(path: &Path) -> anyhow::Result<PlanFile> {
        let name = path.display().to_string();
        let text = crate::text::read(path).with_context(|| {
            format!("cannot read --replay {name}; name the plan.txt of a run that soak found")
        })?;
        Ok(PlanFile { name, text })
    }

    /// Returns the flags stored in the plan file. Flags on the command line override them.
    pub(crate) fn flags(&self) -> anyhow::Result<Vec<OsString>> {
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

    pub(crate) fn plan(&self, config: &TestConfig) -> anyhow::Result<Plan> {
        ensure!(config.clock == ClockKind::Simulated, "--replay needs simulated time; remove --real-time");
        let plan = Plan::from_text(&self.text, &config.names, &config.settings);
        let plan = plan.with_context(|| format!("{} is not a plan", self.name))?;
        for stall in &plan.stalls {
            let location = &stall.location;
            let is_valid = location.parse::<simtime::Location>().is_ok();
            ensure!(is_valid, "{}: cannot stall at {location:?}; write a line such as main.go:30", self.name);
        }
        Ok(plan)
    }
}

/// Returns the text of a plan file. `flags` must already be quoted for a shell.
pub(crate) fn plan_text(flags: &str, plan: &Plan, names: &[String]) -> String {
    let usage = "# Run this plan with: bench-cli test --replay THIS_FILE --bin YOUR_NODE";
    format!("{usage}\n{FLAGS_PREFIX}{flags}\n\n{}", plan.to_text(names))
}
