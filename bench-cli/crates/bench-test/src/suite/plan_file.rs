//! The plan file of `test --replay`: a line with the flags of `test`, a plan, and the anchors of its stalls.

use std::ffi::OsString;
use std::path::Path;

use anyhow::{Context as _, ensure};
use bench_evidence::config::TestConfig;
use bench_evidence::options::engine::ClockKind;
use bench_evidence::text;
use bench_harness::schedule::Plan;

use super::anchor::{self, Anchor};

const FLAGS_KEYWORD: &str = "test";

pub(crate) struct PlanFile {
    name: String,
    text: String,
}

/// Returns whether the first entry of `text` begins with a keyword of plans, or with a time.
fn begins_a_plan(text: &str) -> bool {
    const KEYWORDS: [&str; 6] = [
        FLAGS_KEYWORD,
        anchor::KEYWORD,
        "option",
        "after",
        "between",
        "when",
    ];

    let first_word = text::first_entry(text).and_then(|line| line.split_whitespace().next());
    first_word.is_some_and(|word| {
        let word = word.to_ascii_lowercase();
        let is_time = word.starts_with(|first: char| first.is_ascii_digit())
            && word
                .chars()
                .all(|letter| letter.is_alphanumeric() || letter == '.')
            && word.len() < 32;
        is_time || KEYWORDS.contains(&word.as_str())
    })
}

impl PlanFile {
    pub(crate) fn read(path: &Path) -> anyhow::Result<PlanFile> {
        let path = &if path.is_dir() {
            path.join(bench_evidence::store::PLAN_FILE)
        } else {
            path.to_owned()
        };
        let name = path.display().to_string();
        ensure!(
            text::beginning_if_large(path).is_none_or(|beginning| begins_a_plan(&beginning)),
            "{name} does not begin as a plan; for --replay, name the plan.txt of a run that soak found"
        );

        let text = text::read(path).with_context(|| {
            format!("cannot read --replay {name}; name the plan.txt of a run that soak found")
        })?;
        Ok(PlanFile { name, text })
    }

    /// Returns the number and the further words of each line that begins with `keyword`.
    fn lines(&self, keyword: &str) -> anyhow::Result<Vec<(usize, Vec<String>)>> {
        let lines = (1..).zip(self.text.lines()).filter_map(|(number, line)| {
            let (first, rest) = line.trim_start().split_once(char::is_whitespace)?;
            let words = || {
                shlex::split(&rest.replace('\u{a0}', " "))
                    .with_context(|| format!("{}:{number}: a quote is not closed", self.name))
            };
            first
                .eq_ignore_ascii_case(keyword)
                .then(|| Ok((number, words()?)))
        });
        lines.collect()
    }

    /// Returns the flags stored in the plan file. Flags on the command line override them.
    pub(crate) fn flags(&self) -> anyhow::Result<Vec<OsString>> {
        let mut flags = Vec::new();
        for (number, words) in self.lines(FLAGS_KEYWORD)? {
            ensure!(
                !words.iter().any(|word| word == "--"),
                "{}:{number}: give the node's arguments with --node-args, or on the command line",
                self.name
            );
            flags.extend(words.into_iter().map(OsString::from));
        }
        Ok(flags)
    }

    pub(crate) fn anchors(&self) -> anyhow::Result<Vec<Anchor>> {
        let parse = |(number, words): (usize, Vec<String>)| {
            Anchor::parse(&words).with_context(|| {
                format!(
                    "{}:{number}: write it like: source main.go:30 in \"main.next\" is \"return id\" 1/1",
                    self.name
                )
            })
        };
        self.lines(anchor::KEYWORD)?
            .into_iter()
            .map(parse)
            .collect()
    }

    pub(crate) fn plan(&self, config: &TestConfig) -> anyhow::Result<Plan> {
        let plan = Plan::from_text(&self.text, &config.names, &config.settings);
        let plan = plan.with_context(|| format!("{} is not a plan", self.name))?;
        ensure!(
            config.clock == ClockKind::Simulated || plan.only_isolates(),
            "--replay needs simulated time; remove --real-time"
        );
        for stall in &plan.stalls {
            let location = &stall.location;
            let is_valid = location.parse::<simtime::Location>().is_ok();
            ensure!(
                is_valid,
                "{}: cannot stall at {location:?}; write a line such as main.go:30",
                self.name
            );
        }
        Ok(plan)
    }
}

/// Returns the text of a plan file. `flags` must already be quoted for a shell.
pub(crate) fn plan_text(flags: &str, plan: &Plan, names: &[String]) -> String {
    let usage = "# Run this plan with: bench-cli test --replay THIS_FILE --bin YOUR_NODE";
    format!(
        "{usage}\n{FLAGS_KEYWORD} {flags}\n\n{}",
        plan.to_text(names)
    )
}
