//! Helpers shared by all commands: the program's name, usage errors, and settings formatted as flags.

use bench_harness::settings::Settings;

use super::source_flags::SourceFlags;
use super::template::BATCH_TIMEOUT;
use super::{batcher, shell};
use crate::options::setting_table::SettingDef;

/// The program's name in generated files, regardless of how it was invoked.
pub const PROGRAM: &str = "bench-cli";

/// An invalid command line. The message says how to correct it.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct UsageError(String);

impl UsageError {
    pub fn new(text: impl Into<String>) -> UsageError {
        UsageError(text.into())
    }

    /// Converts `error` and its chain of causes into a usage error.
    pub fn caused_by(error: &anyhow::Error) -> UsageError {
        UsageError(format!("{error:#}"))
    }
}

/// Returns the flags for the settings that differ from their defaults.
pub fn setting_flags(settings: &Settings) -> Vec<String> {
    differing_flags(settings, &Settings::default())
}

/// Returns the flags for the settings that differ from `others`.
pub fn differing_flags(settings: &Settings, others: &Settings) -> Vec<String> {
    let differing = SettingDef::ALL
        .iter()
        .filter(|setting| (setting.get)(settings) != (setting.get)(others));
    differing
        .flat_map(|setting| [format!("--{}", setting.flag()), setting.text_of(settings)])
        .collect()
}

/// The environment variable that passes the batch timeout to a node, in milliseconds.
pub const BATCH_TIMEOUT_VARIABLE: &str = "BATCH_TIMEOUT_MS";

/// Fails if a node's `environment`, which begins with its batch timeout, replaces that with another.
pub fn ensure_one_timeout(environment: &[(String, String)]) -> Result<(), UsageError> {
    let mut timeouts = environment
        .iter()
        .filter(|(name, _)| name == BATCH_TIMEOUT_VARIABLE);
    match (timeouts.next(), timeouts.next_back()) {
        (Some((_, meant)), Some((_, fixed))) if meant != fixed => Err(UsageError::new(format!(
            "--node-env {BATCH_TIMEOUT_VARIABLE}={fixed} would keep the batch timeout of {meant} ms from the node; \
             leave that variable out, and give its value with --batch-timeout"
        ))),
        _ => Ok(()),
    }
}

/// Returns the flags that name a node, and removes from `env` the variable that they set. `--batcher` comes last,
/// since it alone has no value.
pub fn node_flags(
    bin: &std::path::Path,
    source: Option<&SourceFlags>,
    batcher: Option<std::time::Duration>,
    env: &mut Vec<(String, String)>,
) -> Vec<String> {
    if source.is_some_and(|source| source.varies(BATCH_TIMEOUT)) {
        env.retain(|(name, _)| name != BATCH_TIMEOUT_VARIABLE);
    }

    let mut flags = match source {
        Some(source) => source.words(),
        None => vec!["--bin".to_owned(), shell::path_argument(bin)],
    };
    if let [switch, timeout @ ..] = &batcher::flags(batcher)[..] {
        flags.extend(timeout.iter().chain([switch]).cloned());
    }
    flags
}

/// Derives a seed from the current time. It has 32 bits, so that it is short enough to type.
pub fn random_seed() -> u64 {
    #[cfg(feature = "test-support")]
    if let Ok(seed) = std::env::var("BENCH_CLI_TEST_SEED") {
        return seed.parse().expect("BENCH_CLI_TEST_SEED is a number");
    }
    u64::from(jiff::Timestamp::now().as_nanosecond() as u32)
}
