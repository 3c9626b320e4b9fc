//! What to type instead of a flag or a command that does not exist.
//!
//! The first of these gives the tip: a word that users are known to try, a flag of another command, a flag that has the
//! typed word, a near miss in spelling.

use std::sync::OnceLock;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, Command};

/// The commands that run a node, between which users carry their flags.
pub const SIBLINGS: [&str; 5] = ["test", "soak", "doctor", "sweep", "tune"];
/// The other commands whose flags users try on those.
const READERS: [&str; 3] = ["plot", "compare", "confirm"];

/// Finds the definition of a command by its name. A program that only tests a node has none.
static DEFINITIONS: OnceLock<fn(&str) -> Option<Command>> = OnceLock::new();

/// The words of our own screens, of hyperfine and of Maelstrom, each with the flag that does the job, and what more to say.
/// The first row counts whose flag the command has.
const GUESSES: &[(&str, &str, &str)] = &[
    (
        "--timeout --timeouts --batch-timeouts --batch --interval --period -t",
        "--batch-timeout",
        "",
    ),
    (
        "--from --to --min --max --step --grid --parameter-scan -P",
        "--batch-timeout",
        "; a range is 100..=500:100",
    ),
    ("--parameter-list --parameter -L", "--param", ""),
    (
        "--repeat --repetitions --iterations --trials --samples --min-runs --max-runs -m -M",
        "--runs",
        "",
    ),
    ("--duration --time --seconds -d", "--time-limit", ""),
    (
        "--node",
        "--bin",
        " for the program, and --node-count for the number of nodes",
    ),
    ("--nodes --node --cluster-size -n", "--node-count", ""),
    ("--clients", "--concurrency", ""),
    ("--overwrite --replace", "--force", ""),
    ("--port --host --address -p", "--bind", ""),
    (
        "--simulated --simulate",
        "--engine",
        "; write --engine simulated",
    ),
    ("--parallel --threads --workers", "--jobs", ""),
    ("--delay --network-latency", "--latency", ""),
    ("--partition --partitions --fault --faults", "--nemesis", ""),
    ("--design --algorithm", "--strategy", ""),
    ("--program --binary --command", "--bin", ""),
    ("--prepare --setup", "--build", ""),
    ("--preset", "--challenge", ""),
    ("--challenge", "--limit", ""),
    ("--budget", "--for", ""),
    (
        "--csv --export-csv --export-markdown",
        "--name",
        "; results/NAME always gets sweep.csv and summary.md",
    ),
    ("--json --export-json --export-markdown", "--format", ""),
    (
        "--resume --continue",
        "--name",
        "; the same command with the same name resumes",
    ),
    ("--command-name", "--label", ""),
    ("--output", "--out", ""),
    ("--out --png --svg --pdf --file", "--output", ""),
    ("--metric --metrics --quantile", "--y", ""),
    ("--xlim --xmin --xmax", "--x-range", ""),
    ("--ylim --ymin --ymax", "--y-range", ""),
    (
        "--open",
        "--output",
        "; bench-cli serve shows reports in a browser",
    ),
];

/// The words that mean another flag in one command than in the others.
const GUESSES_OF_COMMANDS: &[(&str, &str, &str)] = &[
    ("soak", "--duration --time --timeout --seconds", "--for"),
    ("tune", "--duration --time", "--for"),
    ("test", "--timeout", "--time-limit"),
];

/// These look like one of our flags, but ask for something else.
const FALSE_FRIENDS: &str = "--fit --min-latency";
/// The last words that users add to a flag that takes a path.
const PATH_WORDS: [&str; 4] = ["-dir", "-path", "-file", "-folder"];

/// The same for the name of a command.
const COMMAND_GUESSES: &[(&str, &str)] = &[
    (
        "run bench benchmark measure",
        "bench-cli sweep measures a grid of timeouts, and bench-cli test makes one run",
    ),
    (
        "fit show report graph chart draw",
        "bench-cli plot prints a sweep's table and fits, and draws them",
    ),
    (
        "list ls open view",
        "bench-cli serve lists the sweeps in a browser",
    ),
    ("diff", "bench-cli compare compares two sweeps"),
    (
        "resume continue",
        "to resume a sweep, repeat its command with its --name",
    ),
    (
        "replay",
        "to replay a plan: bench-cli test --replay PLAN --bin NODE",
    ),
];

/// Lets tips name the commands that have a flag.
pub fn know_commands(definition: fn(&str) -> Option<Command>) {
    DEFINITIONS.get_or_init(|| definition);
}

fn has_word(list: &str, word: &str) -> bool {
    list.split(' ').any(|own| own == word)
}

fn has_flag(command: &Command, flag: &str) -> bool {
    command.get_arguments().any(|arg| {
        let mut longs = arg
            .get_long()
            .into_iter()
            .chain(arg.get_all_aliases().unwrap_or_default());
        longs.any(|long| flag.strip_prefix("--") == Some(long))
            || arg
                .get_short()
                .is_some_and(|short| flag == format!("-{short}"))
    })
}

/// Says what `command` has in place of `flag`, or else which commands have it.
fn tip(command: &Command, flag: &str) -> Option<String> {
    let calls_it = |own: String| format!("{} calls it {own}", command.get_name());
    known_guess(command, flag)
        .map(calls_it)
        .or_else(|| other_owners(flag))
        .or_else(|| flag_with_word(command, flag).map(calls_it))
}

/// Looks `flag` up in the tables.
fn known_guess(command: &Command, flag: &str) -> Option<String> {
    let of_command = GUESSES_OF_COMMANDS
        .iter()
        .filter(|(name, ..)| command.get_name().ends_with(name))
        .map(|&(_, guesses, own)| (guesses, own, ""));
    of_command
        .chain(GUESSES.iter().copied())
        .find(|(guesses, own, _)| has_word(guesses, flag) && has_flag(command, own))
        .map(|(_, own, more)| format!("{own}{more}"))
}

/// Finds the only flag of `command` that ends in the typed word, as `--node-env` does for `--env`, or that lacks its
/// last word, as `--out` does for `--out-dir`.
fn flag_with_word(command: &Command, flag: &str) -> Option<String> {
    if let Some(shorter) = PATH_WORDS.iter().find_map(|word| flag.strip_suffix(word))
        && has_flag(command, shorter)
    {
        return Some(shorter.to_owned());
    }
    let ending = format!("-{}", flag.strip_prefix("--")?);
    let shown = command.get_arguments().filter(|arg| !arg.is_hide_set());
    let longs = Vec::from_iter(
        shown
            .filter_map(Arg::get_long)
            .filter(|long| long.ends_with(&ending) && !long.starts_with("no-")),
    );
    match longs[..] {
        [only] => Some(format!("--{only}")),
        _ => None,
    }
}

fn other_owners(flag: &str) -> Option<String> {
    let definition = DEFINITIONS.get()?;
    let is_owner = |name: &&str| definition(name).is_some_and(|other| has_flag(&other, flag));
    let owners: Vec<String> = SIBLINGS
        .into_iter()
        .chain(READERS)
        .filter(is_owner)
        .map(str::to_owned)
        .collect();
    (!owners.is_empty()).then(|| {
        format!(
            "{flag} is a flag of {}",
            bench_harness::plural::enumeration(&owners)
        )
    })
}

/// Returns whether `typed` is a slip of the fingers for `known`, or its beginning.
fn is_near_miss(typed: &str, known: &str) -> bool {
    let [typed, known] = [typed, known].map(|word| word.replace(['-', '_'], "").to_lowercase());
    let slips = if typed.len() >= 8 { 2 } else { 1 };
    strsim::osa_distance(&typed, &known) <= slips || typed.len() >= 3 && known.starts_with(&typed)
}

fn set_tip(error: &mut clap::Error, tip: String) {
    error.insert(
        ContextKind::Suggested,
        ContextValue::StyledStrs(vec![tip.into()]),
    );
}

/// Adds a tip for each further flag among `words` that `command` refuses, so that one correction is enough.
pub fn with_other_flags(
    command: &Command,
    words: &[String],
    mut error: clap::Error,
) -> clap::Error {
    let (Some(ContextValue::String(first)), Some(ContextValue::StyledStrs(tips))) = (
        error.get(ContextKind::InvalidArg),
        error.get(ContextKind::Suggested),
    ) else {
        return error;
    };
    let own = words.iter().take_while(|word| *word != "--");
    let flags = own.filter_map(|word| word.split('=').next());
    let refused =
        flags.filter(|flag| flag != first && flag.starts_with("--") && !has_flag(command, flag));
    let more = refused
        .filter_map(|flag| Some(format!("{flag} is refused, too: {}", tip(command, flag)?).into()));
    let tips = tips.iter().cloned().chain(more).collect();
    error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips));
    error
}

/// Replaces clap's tips about an unknown flag of `command`, one of which would pass the flag to the node.
pub fn explained(command: &Command, mut error: clap::Error) -> clap::Error {
    if let Some(ContextValue::Strings(missing)) = error.get(ContextKind::InvalidArg)
        && missing.iter().any(|flag| flag.starts_with("--bin"))
    {
        set_tip(
            &mut error,
            "to build the node in this folder, give --source . instead".to_owned(),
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

    // The line of usage would show clap's guess.
    error.remove(ContextKind::Usage);
    error.remove(ContextKind::Suggested);
    let guess = error.remove(ContextKind::SuggestedArg);
    let name = command.get_name();
    match (tip(command, &flag), guess) {
        (Some(tip), _) => set_tip(&mut error, tip),
        (None, Some(guess))
            if !has_word(FALSE_FRIENDS, &flag) && is_near_miss(&flag, &guess.to_string()) =>
        {
            drop(error.insert(ContextKind::SuggestedArg, guess))
        }
        _ if SIBLINGS.contains(&name) => {
            set_tip(
                &mut error,
                format!(
                    "{name} has no such flag. Only your node's own arguments go last, after --"
                ),
            );
        }
        _ => {}
    }
    error
}

/// Replaces clap's tip about the unknown command `name`.
pub fn of_command(name: &str, mut error: clap::Error) -> clap::Error {
    let guesses = error.remove(ContextKind::SuggestedSubcommand);
    if let Some((_, tip)) = COMMAND_GUESSES
        .iter()
        .find(|(words, _)| has_word(words, name))
    {
        set_tip(&mut error, (*tip).to_owned());
    } else if let Some(ContextValue::Strings(mut guesses)) = guesses {
        guesses.retain(|known| is_near_miss(name, known));
        if !guesses.is_empty() {
            error.insert(
                ContextKind::SuggestedSubcommand,
                ContextValue::Strings(guesses),
            );
        }
    }
    error
}
