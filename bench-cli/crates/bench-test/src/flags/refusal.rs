//! Why a command refuses a flag of a sibling command, and what to type instead.

use clap::error::{ContextKind, ContextValue, ErrorKind};

/// The commands that run a node, between which users carry their flags.
pub const SIBLINGS: [&str; 5] = ["test", "soak", "doctor", "sweep", "tune"];

/// Rows of commands, flags and the reason, which continues the sentence that the command's name begins. The first
/// row that matches counts, and only a command that lacks the flag consults it.
const REASONS: &[(&str, &str, &str)] = &[
    (
        "sweep tune",
        "--plot",
        "draws all plots into its folder; to draw one into a file, run bench-cli plot FOLDER -o FILE afterwards",
    ),
    (
        "sweep tune",
        "--from --to --step",
        "takes a range in one flag; write it as --batch-timeout 100..500:100",
    ),
    (
        "sweep",
        "--csv",
        "always writes results/NAME/sweep.csv; choose NAME with --name",
    ),
    (
        "test soak doctor tune",
        "--drop-timeout",
        "changes no stored grid; leave it out, or use sweep",
    ),
    ("plot compare", "--challenge", "calls it --limit"),
    (
        "test",
        "--jobs",
        "executes one run at a time; leave it out, or use soak for parallel runs",
    ),
    (
        "test",
        "--for --budget",
        "does not search; use --time-limit for a run's length, --runs for more runs, or soak",
    ),
    (
        "test soak",
        "-o --out --name",
        "always stores its runs in ./store, as Maelstrom does; leave it out",
    ),
    (
        "test soak doctor tune",
        "--answer-only",
        "makes no extra runs for plots; leave it out",
    ),
    (
        "test soak",
        "--force --retry-failed",
        "always starts afresh; leave it out",
    ),
    (
        "test soak",
        "--label --x --fit-range --sample --spec",
        "runs one configuration; leave it out, or use sweep",
    ),
    (
        "test soak",
        "--maelstrom",
        "does not run Maelstrom; leave it out, or use sweep --engine maelstrom",
    ),
    (
        "test soak",
        "--skip-preflight",
        "has no checks before the first run; leave it out",
    ),
    (
        "test soak",
        "--run-timeout",
        "derives a run's deadline from --time-limit; leave it out",
    ),
    (
        "test soak",
        "--dry-run",
        "has no list of runs to print; leave it out, or check the node with doctor",
    ),
    (
        "test",
        "--fail-if",
        "judges single runs; use --max-msgs-per-op, --max-median or --max-latency",
    ),
    (
        "test",
        "--max-bytes-per-op",
        "has no limit on bytes; give it to sweep, with --fail-if unmet",
    ),
    (
        "test",
        "--strategy",
        "runs the program of --bin; use simulate --strategy for the bundled node",
    ),
    (
        "soak",
        "--limit --max-msgs-per-op --max-bytes-per-op --max-median --max-latency --fail-if",
        "varies latencies and faults, so limits do not apply to its runs; leave it out, or use test or sweep",
    ),
    (
        "soak",
        "--keep --no-plots",
        "keeps only the run that fails, with its plots; leave it out",
    ),
    (
        "soak",
        "--budget",
        "takes a time in --for, and a number of runs in --runs",
    ),
    (
        "soak",
        "--format",
        "prints only text; leave it out, or add it to the test command that soak prints",
    ),
    ("soak", "--strict", "is always strict; leave it out"),
    (
        "doctor",
        "--format --fit-range --fail-if",
        "measures nothing, and prints only text; leave it out",
    ),
    (
        "doctor",
        "--force --retry-failed --dry-run",
        "changes no sweep; leave it out",
    ),
    ("doctor", "--for --budget", "does not search; leave it out"),
    (
        "sweep",
        "--for --budget",
        "executes all its runs; use --runs or --sample for fewer, or tune --for",
    ),
    (
        "tune",
        "--fail-if",
        "fails if no configuration meets the limits; use --limit or --max-msgs-per-op",
    ),
    (
        "tune",
        "--retry-failed",
        "chooses its runs itself; leave it out, or give another --name",
    ),
    (
        "doctor sweep tune",
        "--strict",
        "has fixed rules for what fails a run; leave it out, or use test or soak",
    ),
    (
        "soak doctor sweep tune",
        "-n --node --nodes --nodes-file",
        "names the nodes itself; use --node-count",
    ),
    (
        "soak doctor sweep tune",
        "--log-stderr --log-net-send --log-net-recv --max-operations --kill-after-output --replay --start-date",
        "leaves the details of a single run to test; leave it out, or use test",
    ),
    (
        "test doctor sweep tune",
        "--shrink-runs --include",
        "does not search for failures; leave it out, or use soak",
    ),
    (
        "test soak doctor sweep",
        "--minimize",
        "does not choose a configuration; leave it out, or use tune",
    ),
    (
        "test soak doctor tune",
        "--shard --shards --on --sbatch",
        "runs on one machine; leave it out, or use sweep",
    ),
];

/// Says why `command`, which must lack `flag`, does so.
fn reason(command: &str, flag: &str) -> Option<String> {
    let has = |list: &str, word: &str| list.split(' ').any(|own| own == word);
    let (.., reason) = REASONS
        .iter()
        .find(|(commands, flags, _)| has(commands, command) && has(flags, flag))?;
    Some(format!("{command} {reason}"))
}

/// Adds a tip for each further flag among `words` that `command` refuses, so that one correction is enough.
pub fn with_other_flags(
    command: &clap::Command,
    words: &[String],
    mut error: clap::Error,
) -> clap::Error {
    let (Some(ContextValue::String(first)), Some(ContextValue::StyledStrs(tips))) = (
        error.get(ContextKind::InvalidArg),
        error.get(ContextKind::Suggested),
    ) else {
        return error;
    };
    let names = command.get_arguments().flat_map(|arg| {
        arg.get_long()
            .into_iter()
            .chain(arg.get_all_aliases().unwrap_or_default())
    });
    let known: Vec<&str> = names.collect();
    let flags = words
        .iter()
        .take_while(|word| *word != "--")
        .filter_map(|word| word.split('=').next());
    let refused = flags.filter(|flag| {
        flag != first
            && flag
                .strip_prefix("--")
                .is_some_and(|name| !known.contains(&name))
    });
    let more = refused.filter_map(|flag| {
        Some(
            format!(
                "{flag} is refused, too: {}",
                reason(command.get_name(), flag)?
            )
            .into(),
        )
    });
    let tips = tips.iter().cloned().chain(more).collect();
    error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips));
    error
}

/// Replaces clap's tips about an unknown flag of `command`, one of which would pass the flag to the node.
pub fn explained(command: &str, mut error: clap::Error) -> clap::Error {
    if let Some(ContextValue::Strings(missing)) = error.get(ContextKind::InvalidArg)
        && missing.iter().any(|flag| flag.starts_with("--bin"))
    {
        let tip = "to build the node in this folder, give --source . instead";
        error.insert(
            ContextKind::Suggested,
            ContextValue::StyledStrs(vec![tip.into()]),
        );
    }
    let flag = match error.get(ContextKind::InvalidArg) {
        Some(ContextValue::String(flag))
            if error.kind() == ErrorKind::UnknownArgument && flag.starts_with('-') =>
        {
            flag.clone()
        }
        _ => return error,
    };
    let tip = match reason(command, &flag) {
        Some(reason) => {
            error.remove(ContextKind::SuggestedArg);
            reason
        }
        // clap's tip is about the position of a subcommand.
        None if command.starts_with('-') => return error,
        None if error.get(ContextKind::SuggestedArg).is_some() || !SIBLINGS.contains(&command) => {
            error.remove(ContextKind::Suggested);
            return error;
        }
        None => {
            format!("{command} has no such flag. Only your node's own arguments go last, after --")
        }
    };
    error.insert(
        ContextKind::Suggested,
        ContextValue::StyledStrs(vec![tip.into()]),
    );
    error
}
