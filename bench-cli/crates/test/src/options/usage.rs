//! What every command line shares: the name of the program, usage errors, and settings as flags.

use bench_harness::settings::Settings;

use crate::options::setting_table::SettingDef;

/// The name of this program in files.
pub const PROGRAM: &str = "bench-cli";

/// A command that cannot be executed as it was typed; the text says how to type it.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct UsageError(String);

impl UsageError {
    /// The error with this text.
    pub fn new(text: impl Into<String>) -> UsageError {
        UsageError(text.into())
    }

    /// The same error as a usage error.
    pub fn caused_by(error: &anyhow::Error) -> UsageError {
        UsageError(format!("{error:#}"))
    }
}

/// The flags that make a run in simulated time with these settings: those that are not at their defaults.
pub fn setting_flags(settings: &Settings) -> Vec<String> {
    differing_flags(settings, &Settings::default())
}

/// The flags of the settings that differ from `others`.
pub fn differing_flags(settings: &Settings, others: &Settings) -> Vec<String> {
    let differing = SettingDef::ALL.iter().filter(|setting| (setting.get)(settings) != (setting.get)(others));
    differing.flat_map(|setting| [format!("--{}", setting.flag()), setting.text_of(settings)]).collect()
}

/// The variable in which every node that has a batch timeout finds it, in milliseconds.
pub const BATCH_TIMEOUT_VARIABLE: &str = "BATCH_TIMEOUT_MS";

/// A seed that differs from one sweep to the next, small enough to type.
pub fn random_seed() -> u64 {
    u64::from(jiff::Timestamp::now().as_nanosecond() as u32)
}
