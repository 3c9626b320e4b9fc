//! The order and the groups of the flags in the help of `sweep`.

use clap::Arg;

/// The flags of the README, which come first.
const FIRST: [&str; 6] = [
    "batch-timeout",
    "name",
    "bin",
    "source",
    "challenge",
    "answer-only",
];

/// Flags that other commands leave out of `-h`, but that a first grid needs.
const IN_SHORT_HELP: [&str; 2] = ["maelstrom", "node-env"];

/// The sweep suggests this flag when it needs it, so `-h` can use its line for another.
const ONLY_IN_LONG_HELP: &str = "vary";

/// The headings of the flags that `sweep` shares with other commands, where they have none.
const GROUPS: [(&str, &[&str]); 4] = [
    (
        "Node",
        &[
            "strategy",
            "vary",
            "build",
            "node-args",
            "node-env",
            "batcher",
            "label",
        ],
    ),
    (
        "Values",
        &["spec", "param", "runs", "sample", "x", "drop-timeout"],
    ),
    (
        "Output",
        &[
            "out",
            "format",
            "fit-range",
            "no-plots",
            "keep",
            "fail-if",
            "quiet",
            "verbose",
        ],
    ),
    (
        "Execution",
        &[
            "engine",
            "real-time",
            "maelstrom",
            "seed",
            "start-date",
            "jobs",
            "run-timeout",
            "skip-preflight",
            "shard",
            "force",
            "retry-failed",
            "dry-run",
        ],
    ),
];

/// Moves `arg` to the top if the README has it, and else into its group.
pub(super) fn arrange(arg: Arg) -> Arg {
    let arg = match arg.get_long().unwrap_or_default() {
        ONLY_IN_LONG_HELP => arg.hide_short_help(true),
        flag if IN_SHORT_HELP.contains(&flag) => arg.hide_short_help(false),
        _ => arg,
    };

    let flag = arg.get_long().unwrap_or_default();
    let position = FIRST.iter().position(|first| *first == flag);
    let order = position.unwrap_or(FIRST.len() + arg.get_display_order());
    match GROUPS.iter().find(|(_, flags)| flags.contains(&flag)) {
        Some((heading, _)) if !is_short_help() => arg.help_heading(*heading).display_order(order),
        _ => arg.display_order(order),
    }
}

/// With the headings, `-h` would not fit a screen. clap cannot show a heading only in the long help.
fn is_short_help() -> bool {
    std::env::args_os().any(|word| word == "-h")
}
