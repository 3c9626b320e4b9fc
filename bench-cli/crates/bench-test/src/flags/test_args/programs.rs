//! Chooses and builds the node for each challenge of a test.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use anyhow::bail;
use bench_evidence::challenge::Challenge;
use bench_evidence::error::RunError;
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::usage::UsageError;
use bench_runner::runner::probe;
use bench_source::{Repository, Trust, WantedNode};

use super::TestArgs;
use crate::flags::node_args::NodeArgs;
use crate::suite::roster::{ProgramObstacle, Roster, RosterEntry};

/// The built nodes of a test.
#[derive(Default)]
pub(super) struct Programs {
    /// The challenges that can be tested, each with its node. A test without `--challenge` has one entry.
    pub nodes: Vec<(Option<&'static Challenge>, NodeCommand)>,
    pub roster: Roster,
}

impl Programs {
    pub(crate) fn build(
        args: &TestArgs,
        challenges: &[&'static Challenge],
    ) -> anyhow::Result<Programs> {
        let has_own_build = args.bin.is_some() || args.build.command.is_some();
        if challenges.len() > 1
            && !has_own_build
            && let Some(repository) = args
                .node_flags
                .source
                .source
                .as_deref()
                .and_then(|path| Repository::open(path, Trust::Trusted))
        {
            return Programs::one_for_each(args, challenges, &repository);
        }
        Programs::one_for_all(args, challenges)
    }

    fn one_for_all(args: &TestArgs, challenges: &[&'static Challenge]) -> anyhow::Result<Programs> {
        let first = challenges.first().copied();
        let workload = args
            .config(first.map(|first| &first.stages[0]))?
            .settings
            .workload;
        let has_one_workload = challenges
            .iter()
            .all(|challenge| purpose_of(challenge).workload == Some(workload));
        let purpose = WantedNode {
            measured: &[],
            challenge: if let [only] = challenges {
                Some(only.name)
            } else {
                None
            },
            workload: has_one_workload.then_some(workload),
        };
        let node = build_node(args, &args.node_flags, first, purpose)?;

        let mut programs = Programs::default();
        if challenges.len() < 2 {
            programs.nodes.push((first, node));
            return Ok(programs);
        }
        for &challenge in challenges {
            programs.nodes.push((Some(challenge), node.clone()));
            if let Some(source) = &args.node_flags.source.source {
                programs.enter(challenge, Some(args.bin.as_ref().unwrap_or(source)), None);
            }
        }
        Ok(programs)
    }

    fn one_for_each(
        args: &TestArgs,
        challenges: &[&'static Challenge],
        repository: &Repository,
    ) -> anyhow::Result<Programs> {
        let mut programs = Programs::default();
        let mut builds: HashMap<PathBuf, Result<NodeCommand, String>> = HashMap::new();
        for &challenge in challenges {
            let fitting = repository.programs_for(purpose_of(challenge));
            let [path] = &fitting[..] else {
                let obstacle = if fitting.is_empty() {
                    ProgramObstacle::NoProgram
                } else {
                    ProgramObstacle::SeveralPrograms(fitting)
                };
                programs.enter(challenge, None, Some(obstacle));
                continue;
            };

            if !builds.contains_key(path) {
                let flags = args.node_flags.with_source(path);
                let built = match build_node(args, &flags, Some(challenge), WantedNode::default()) {
                    Err(error) if ends_whole_test(&error) => return Err(error),
                    built => built.map_err(|error| format!("{error:#}")),
                };
                builds.insert(path.clone(), built);
            }
            if let Ok(node) = &builds[path] {
                programs.nodes.push((Some(challenge), node.clone()));
            }
            let obstacle = builds[path].clone().err().map(ProgramObstacle::BuildFailed);
            programs.enter(challenge, Some(path), obstacle);
        }

        if programs.nodes.is_empty() {
            let reasons = programs.roster.describe_obstacles();
            if builds.is_empty() {
                bail!(UsageError::new(reasons));
            }
            bail!(reasons);
        }
        Ok(programs)
    }

    fn enter(
        &mut self,
        challenge: &Challenge,
        program: Option<&Path>,
        obstacle: Option<ProgramObstacle>,
    ) {
        self.roster.0.push(RosterEntry {
            challenge: challenge.name,
            program: program.map(Path::to_owned),
            obstacle,
        });
    }
}

fn purpose_of(challenge: &Challenge) -> WantedNode<'static> {
    WantedNode {
        challenge: Some(challenge.name),
        workload: Some(challenge.stages[0].settings().workload),
        ..WantedNode::default()
    }
}

fn ends_whole_test(error: &anyhow::Error) -> bool {
    error.is::<UsageError>() || matches!(error.downcast_ref(), Some(RunError::Interrupted(_)))
}

fn build_node(
    args: &TestArgs,
    flags: &NodeArgs,
    challenge: Option<&Challenge>,
    purpose: WantedNode<'_>,
) -> anyhow::Result<NodeCommand> {
    let config = args.config(challenge.map(|challenge| &challenge.stages[0]))?;
    let mut node = config.node;
    flags.build_source(
        &mut node,
        &args.build,
        (&config.settings, purpose),
        &args.trailing_args,
        args.verbosity.quiet,
    )?;

    if flags.source.source.is_some() && config.clock == ClockKind::Real {
        probe::warm_up([&node], &config.settings)?;
    }
    Ok(node)
}
