//! `--batcher`: the node runs behind the batcher of the `node` crate.

use std::io;
use std::path::Path;
use std::time::Duration;

use super::durations::{DefaultUnit, parse_duration};
use crate::options::node::NodeCommand;

/// What follows the name of a node that runs behind the batcher.
pub const WITH_A_BATCHER: &str = " with a batcher";

/// Returns the flags of `test` that put a node behind a batcher with this timeout, if there is one.
pub fn flags(timeout: Option<Duration>) -> Vec<String> {
    let Some(timeout) = timeout else {
        return Vec::new();
    };
    vec![
        "--batcher".to_owned(),
        "--batch-timeout".to_owned(),
        format!("{}ms", timeout.as_millis()),
    ]
}

/// Returns the command that starts `bin`, the program of `node`, behind its batcher. Returns `None` if it has none.
pub fn command(node: &NodeCommand, bin: &Path) -> io::Result<Option<NodeCommand>> {
    let flags = flags(node.batcher);
    if flags.is_empty() {
        return Ok(None);
    }
    let mut args = vec!["node".to_owned()];
    args.extend(flags);
    args.push(bin.display().to_string());
    args.extend(node.args.iter().cloned());
    Ok(Some(NodeCommand {
        bin: std::env::current_exe()?,
        args,
        batcher: None,
        ..node.clone()
    }))
}

/// Returns the timeout, the node's program and its arguments, if `args` are those of a batcher.
pub(crate) fn parse_command(args: &[String]) -> Option<(Duration, &str, &[String])> {
    let mut rest = if args.first()? == "node" {
        &args[1..]
    } else {
        args
    };
    let mut timeout = node::Config::default().batch_timeout;
    let mut is_batcher = false;
    while let Some((word, later)) = rest.split_first() {
        rest = later;
        match word
            .split_once('=')
            .map_or((word.as_str(), None), |(flag, value)| (flag, Some(value)))
        {
            ("--batcher", _) => is_batcher = true,
            ("--batch-timeout", value) => {
                let value = value.or_else(|| rest.split_off_first().map(String::as_str))?;
                timeout = parse_duration(value, DefaultUnit::Milliseconds).ok()?;
            }
            ("--", _) => {}
            _ => return is_batcher.then_some((timeout, word, rest)),
        }
    }
    None
}

/// Returns how many messages of a node `body` stands for.
pub fn message_count(body: &str) -> u64 {
    node::batcher::format::bodies(body).map_or(1, |bodies| bodies.len() as u64)
}
