//! The order of the flags in the help of `sweep`.

use clap::Arg;

/// The flags of the README.
const FIRST: [&str; 4] = ["source", "challenge", "name", "answer-only"];

/// Moves `arg` to the top if the README has it.
pub(super) fn readme_first(arg: Arg) -> Arg {
    let position = FIRST.iter().position(|flag| arg.get_long() == Some(flag));
    let order = position.unwrap_or(FIRST.len() + arg.get_display_order());
    arg.display_order(order)
}
