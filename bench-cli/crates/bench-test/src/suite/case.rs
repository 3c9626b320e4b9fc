//! One configuration to test, and the command line that repeats it.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bench_evidence::challenge::{
    Challenge, ChallengeStage, ChallengeVerdict, RunLimits, WHOLE_RUN_SECONDS, maelstrom_defaults,
    workload_settings,
};
use bench_evidence::config::{DATA_VARIABLE, TestConfig, empty_data_folder};
use bench_evidence::judge::{Cause, Circumstance, Evidence, Finding, Policy, has_healthy_network};
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::setting_table::SettingDef;
use bench_evidence::options::shell;
use bench_evidence::options::usage::{BATCH_TIMEOUT_VARIABLE, differing_flags, node_flags};
use bench_harness::checker::Validity;
use bench_harness::schedule::{FaultAction, Plan};
use bench_harness::settings::{Fault, FaultKind, Faults, Settings, WorkloadKind, node_names};
use bench_runner::runner::ExecutedRun;

use super::plan_file;

/// One or more runs that differ only in their seeds.
#[derive(Clone, Debug)]
pub struct TestCase {
    /// The flags that describe the case in JSON and JUnit reports.
    pub name: String,
    pub challenge: Option<(&'static Challenge, &'static ChallengeStage)>,
    /// Limits that each run must meet, in place of the challenge's on the same metrics.
    pub(crate) limits: RunLimits,
    pub config: TestConfig,
    /// The number of runs.
    pub count: u64,
    /// Whether findings of liveness fail the run, and doubts prevent its pass. They do so in any plan.
    pub(crate) strict: bool,
    /// A fixed schedule of operations and faults to use instead of randomly generated ones.
    pub(crate) plan: Option<Arc<Plan>>,
    /// Why the plan may no longer test what it was made for.
    pub(crate) unverified: Option<Finding>,
}

impl TestCase {
    /// Returns a single run without a challenge.
    pub(crate) fn new(config: TestConfig) -> TestCase {
        TestCase {
            name: String::new(),
            challenge: None,
            limits: RunLimits::default(),
            config,
            count: 1,
            strict: false,
            plan: None,
            unverified: None,
        }
    }

    pub(crate) fn is_strict(&self) -> bool {
        self.strict || self.plan.is_some()
    }

    pub(crate) fn policy(&self) -> Policy {
        let policy = match (
            self.is_strict(),
            self.challenge.is_some() || self.limits != RunLimits::default(),
        ) {
            (false, false) => Policy::TEST,
            (false, true) => Policy::CHALLENGE,
            (true, false) if self.plan.is_some() => Policy::SEARCH,
            (true, false) => Policy::STRICT,
            (true, true) => Policy::STRICT_CHALLENGE,
        };

        let settings = &self.config.settings;
        let is_healthy_broadcast =
            settings.workload == WorkloadKind::Broadcast && has_healthy_network(settings);
        if is_healthy_broadcast && (self.strict || self.challenge.is_some()) {
            policy.with_correct_broadcast()
        } else {
            policy
        }
    }

    /// Returns the evidence of a run, with what follows from this case's challenge and plan.
    pub(crate) fn evidence(&self, run: &ExecutedRun) -> Evidence {
        let mut evidence = run
            .evidence
            .clone()
            .under(Circumstance::SmallRun, self.policy() == Policy::SEARCH);
        evidence.findings.extend(
            self.challenge_verdict(run)
                .and_then(|verdict| verdict.finding()),
        );
        if run
            .result
            .as_ref()
            .is_ok_and(|result| result.validity == Validity::Valid)
        {
            evidence
                .findings
                .extend(self.limits.finding(&run.measurements));
            evidence.findings.extend(self.too_short(run));
        }
        evidence.findings.extend(self.unverified.clone());
        if self
            .plan
            .as_ref()
            .is_some_and(|plan| plan.operations.is_empty())
        {
            evidence.findings.extend([Finding::new(
                Cause::StalePlan,
                "the plan is stale, since it has no operation",
            )]);
        }
        evidence
    }

    /// Returns the case's own limits, and those of its challenge on the other metrics.
    pub(super) fn all_limits(&self) -> RunLimits {
        let of_challenge = self.challenge.and_then(|(challenge, _)| challenge.limits);
        self.limits
            .or(of_challenge.map(Into::into).unwrap_or_default())
    }

    /// Returns the finding of a run that may meet the limits only because it is shortened.
    fn too_short(&self, run: &ExecutedRun) -> Option<Finding> {
        if !self
            .all_limits()
            .may_be_met_by_cut(&run.spec.settings, &run.measurements)
        {
            return None;
        }

        let mut whole = TestCase {
            config: run.spec.clone(),
            count: 1,
            ..self.clone()
        };
        whole.config.settings.time_limit = Duration::from_secs(WHOLE_RUN_SECONDS);
        let sentence = format!(
            "the run is too short to tell, since its end may have cut off latencies above the limits; use --time-limit {WHOLE_RUN_SECONDS}"
        );
        let advice = format!("To decide:\n  {}", whole.command().render(Reader::Anyone));
        Some(Finding::new(Cause::Undecided, sentence).with_evidence(advice))
    }

    /// Measures a valid run against the case's challenge, if it has one.
    pub(super) fn challenge_verdict(&self, run: &ExecutedRun) -> Option<ChallengeVerdict> {
        let result = run
            .result
            .as_ref()
            .ok()
            .filter(|result| result.validity == Validity::Valid)?;
        Some(ChallengeVerdict::new(
            self.challenge?,
            self.limits,
            &run.spec,
            &result.history,
            &result.journal,
            &run.measurements,
        ))
    }

    pub fn challenge_name(&self) -> Option<&'static str> {
        self.challenge.map(|(challenge, _)| challenge.name)
    }

    /// Returns this stage's number and the number of stages, if the challenge has several.
    pub fn stage_number(&self) -> Option<(usize, usize)> {
        let (challenge, stage) = self
            .challenge
            .filter(|(challenge, _)| challenge.stages.len() > 1)?;
        Some((
            challenge.stages.iter().position(|other| other == stage)? + 1,
            challenge.stages.len(),
        ))
    }

    /// Returns the configuration of each run, with consecutive seeds.
    pub(super) fn configs(&self) -> impl Iterator<Item = TestConfig> {
        let first = self.config.seed;
        (0..self.count).map(move |index| TestConfig {
            seed: first.wrapping_add(index),
            ..self.config.clone()
        })
    }

    /// Returns the command that repeats the runs of this case.
    pub(crate) fn command(&self) -> CommandLine {
        let mut flags = self.flags();
        if self.config.clock == ClockKind::Simulated {
            let date = self.config.start_date();
            flags.extend(date.flag_if_needed(self.config.settings.workload));
        }
        self.command_with(flags)
    }

    /// Returns the command that replays the plan in `file`.
    pub fn replay_command(&self, file: &Path) -> CommandLine {
        self.command_with(vec!["--replay".to_owned(), file.display().to_string()])
    }

    fn command_with(&self, flags: Vec<String>) -> CommandLine {
        let mut node = self.config.node.clone();
        // The plan file has its own `--node-env DATA_DIR=`.
        node.env
            .retain(|variable| self.plan.is_none() || *variable != empty_data_folder());
        command_line("test", flags, node)
    }

    /// Returns the content of the plan file, if this case has a plan.
    pub(crate) fn plan_text(&self) -> Option<String> {
        let (plan, mut flags) = (self.plan.as_ref()?, self.flags());
        if self.has_data_folder() && !plan.kills_nodes() {
            flags.extend(["--node-env".to_owned(), format!("{DATA_VARIABLE}=")]);
        }
        flags.extend(self.config.start_date().flag());
        Some(plan_file::plan_text(
            &shell::join(&flags),
            plan,
            &self.config.names,
        ))
    }

    fn has_data_folder(&self) -> bool {
        self.config.node.env.contains(&empty_data_folder())
    }

    /// Returns the `bench-cli test` flags that describe the runs, excluding those that specify the node
    /// program.
    fn flags(&self) -> Vec<String> {
        let TestConfig {
            settings,
            names,
            seed,
            clock,
            max_operations,
            output_kill,
            ..
        } = &self.config;
        let (node_count, workload) = (settings.node_count, settings.workload);
        let mut words = Vec::new();
        let mut flag = |name: &str, value: String| words.extend([name.to_owned(), value]);
        if let Some((challenge, _)) = self.challenge {
            flag("--challenge", challenge.name.to_owned());
        }
        let implied = self
            .challenge
            .map_or_else(maelstrom_defaults, |(_, stage)| stage.settings());
        if self.challenge.is_none() || workload != implied.workload {
            flag("-w", workload.to_string());
        }
        if *names != node_names(node_count) {
            flag("--nodes", names.join(","));
        } else if self.challenge.is_none() || node_count != implied.node_count {
            flag("--node-count", node_count.to_string());
        }
        for pair in differing_flags(
            settings,
            &Settings {
                workload,
                node_count,
                ..implied
            },
        )
        .chunks(2)
        {
            flag(&pair[0], pair[1].clone());
        }
        max_operations
            .iter()
            .for_each(|max| flag("--max-operations", max.to_string()));
        output_kill
            .iter()
            .for_each(|kill| flag("--kill-after-output", kill.to_string()));
        self.limits
            .flags()
            .for_each(|(name, value)| flag(&format!("--{name}"), value));
        if self.count > 1 {
            flag("--runs", self.count.to_string());
        }
        flag("--seed", seed.to_string());
        words.extend((self.strict && self.plan.is_none()).then(|| "--strict".to_owned()));
        // A run that has fallen back, but may not ask for real time, will fall back again.
        words.extend(
            (*clock == ClockKind::Real && self.config.ensure_valid().is_ok())
                .then(|| "--real-time".to_owned()),
        );
        words
    }

    pub(crate) fn search_advice(&self) -> String {
        format!(
            "To search again:\n  {}",
            self.soak_command().render(Reader::Anyone)
        )
    }

    /// Returns a `soak` command that tests the node with the same faults and required guarantees as this
    /// case.
    pub fn soak_command(&self) -> CommandLine {
        const DEMANDS: [&str; 7] = [
            "workload",
            "node_count",
            "nemesis",
            "loss",
            "duplication",
            "availability",
            "consistency_models",
        ];
        let TestConfig { settings, node, .. } = &self.config;
        let mut words = Vec::new();
        let (subject, implied) = match self.challenge {
            Some((challenge, _)) => (
                ["--challenge", challenge.name],
                challenge.last_stage().settings(),
            ),
            None => {
                let workload = settings.workload;
                (
                    ["-w", workload.name()],
                    Settings {
                        workload,
                        ..workload_settings(workload)
                    },
                )
            }
        };
        words.extend(subject.map(str::to_owned));
        let mut settings = settings.clone();
        let actions = self
            .plan
            .iter()
            .flat_map(|plan| &plan.faults)
            .map(|fault| &fault.action);
        if self.plan.is_some() {
            let faults = settings.nemesis.faults.union(implied.nemesis.faults);
            let faults = actions.filter_map(kind_of).fold(faults, Faults::with);
            let needs_kills = self.has_data_folder() && !faults.contains(Fault::Kill);
            settings.nemesis.faults = faults.union(Faults::of(needs_kills.then_some(Fault::Kill)));
        }
        for setting in DEMANDS.into_iter().filter_map(SettingDef::named) {
            if (setting.get)(&settings) != (setting.get)(&implied) {
                words.extend([format!("--{}", setting.flag()), setting.text_of(&settings)]);
            }
        }
        let dependencies = self
            .plan
            .iter()
            .flat_map(|plan| bench_runner::runner::stalled_dependencies(plan));
        words.extend(dependencies.flat_map(|folder| ["--include".to_owned(), folder]));
        // Omit `DATA_DIR` from the command, since `soak` gives each run its own data directory.
        let mut node = node.clone();
        node.env.retain(|(name, _)| name != DATA_VARIABLE);
        command_line("soak", words, node)
    }
}

/// Returns the fault that lets a search try an action.
fn kind_of(action: &FaultAction) -> Option<FaultKind> {
    match action {
        _ if action.is_power_loss() => Some(FaultKind::Power),
        FaultAction::Kill { .. } => Some(FaultKind::Kill),
        FaultAction::Pause { .. } => Some(FaultKind::Pause),
        FaultAction::Clock { .. } => Some(FaultKind::Clock),
        FaultAction::Delay(_) | FaultAction::Duplicate => None,
        _ => Some(FaultKind::Partition),
    }
}

/// Returns the command that runs `node` with `flags`.
fn command_line(subcommand: &str, flags: Vec<String>, mut node: NodeCommand) -> CommandLine {
    let node_flags = node_flags(&node.bin, node.source.as_ref(), node.batcher, &mut node.env);
    // Nodes inherit this environment variable, so the command must set it to reproduce the run.
    let inherited = std::env::var(BATCH_TIMEOUT_VARIABLE)
        .map(|value| (BATCH_TIMEOUT_VARIABLE.to_owned(), value));

    CommandLine::new(subcommand)
        .with_flags(node_flags)
        .with_flags(flags)
        .with_node_inputs(&node.env, &node.args)
        .in_environment(inherited)
}
