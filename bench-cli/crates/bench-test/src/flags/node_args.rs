//! The flags `--node-args` and `--node-env` of `test` and `soak`.

use std::path::Path;

use bench_harness::settings::NodeCommand;
use clap::Args;

#[derive(Clone, Debug, Args)]
pub struct NodeArgs {
    /// Arguments of the node in one string, such as '-batch 50ms'
    #[arg(long, value_name = "ARGS", allow_hyphen_values = true, value_parser = words, requires = "bin")]
    node_args: Option<Words>,
    /// An environment variable of the node; repeatable
    #[arg(long, value_name = "NAME=VALUE", value_parser = variable, requires = "bin")]
    node_env: Vec<(String, String)>,
}

/// The words of `--node-args`. A newtype is needed because clap would treat a plain `Vec` as a repeated flag.
#[derive(Clone, Debug)]
struct Words(Vec<String>);

impl NodeArgs {
    /// Returns the node's command. `trailing` are the arguments after `--`, which come last.
    pub fn command(&self, bin: &Path, trailing: &[String]) -> NodeCommand {
        let args = self.node_args.iter().flat_map(|Words(words)| words).chain(trailing).cloned().collect();
        NodeCommand { bin: bin.to_owned(), args, env: self.node_env.clone() }
    }
}

/// Splits `text` into words as a shell does, but without expanding variables or globs.
fn words(text: &str) -> Result<Words, &'static str> {
    shlex::split(text).map(Words).ok_or("a quote is not closed")
}

fn variable(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) =
        text.split_once('=').filter(|(name, _)| !name.is_empty()).ok_or("write NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}
