//! The `--challenge` flag of the commands that run sweeps.

use std::collections::BTreeMap;

use bench_data::spec::Limits;
use bench_data::spec::file::SpecFile;
use bench_evidence::challenge::Challenge;
use bench_evidence::options::usage::UsageError;
use bench_evidence::options::value_list::ValueList;

/// Returns the sweep description with the settings and limits of a challenge, or of several with equal settings.
pub(crate) fn description(challenges: &[&Challenge]) -> Result<SpecFile, UsageError> {
    let Some(first) = challenges.first() else {
        return Ok(SpecFile::default());
    };
    if let Some(other) = challenges
        .iter()
        .find(|other| settings(other) != settings(first))
    {
        return Err(UsageError::new(format!(
            "challenges {} and {} have different settings, so one sweep cannot serve both; sweep once for each",
            first.name, other.name
        )));
    }
    let mut limits = Limits::challenges().to_vec();
    limits.retain(|limits| {
        challenges
            .iter()
            .any(|challenge| Some(challenge.name) == limits.challenge)
    });
    Ok(SpecFile {
        parameters: settings(first),
        limits,
        ..SpecFile::default()
    })
}

fn settings(challenge: &Challenge) -> BTreeMap<String, ValueList> {
    // A challenge without --latency means 0 ms, whereas a sweep defaults to 100 ms.
    let settings = std::iter::once(("latency", "0ms".to_owned()))
        .chain(challenge.last_stage().explicit_settings());
    settings
        .map(|(name, value)| (name.to_owned(), ValueList(value)))
        .collect()
}

/// Parses one name of a list.
pub(crate) fn named(name: &str) -> Result<&'static Challenge, UsageError> {
    Challenge::from_name(name.trim())
}

/// Returns the challenge of a command that takes at most one, however often that is named.
pub(crate) fn only(named: &[&'static Challenge]) -> Result<Option<&'static Challenge>, UsageError> {
    match named.iter().find(|other| **other != named[0]) {
        None => Ok(named.first().copied()),
        Some(other) => Err(UsageError::new(format!(
            "this command takes one --challenge; run it once for {} and once for {}",
            named[0].name, other.name
        ))),
    }
}

#[cfg(test)]
mod tests {
    use bench_evidence::options::engine::EngineKind;
    use bench_harness::settings::Settings;

    use super::*;

    #[test]
    fn a_sweep_of_a_challenge_has_its_settings_and_limits_whatever_a_file_says() {
        let file: SpecFile = SpecFile {
            parameters: [("rate".to_owned(), ValueList("7".to_owned()))].into(),
            ..SpecFile::default()
        };
        let description = |name: &str| description(&[named(name)?]);
        let resolved = |name: &str| {
            let challenge = description(name).expect("a challenge");
            file.clone()
                .overlaid(challenge)
                .resolve(EngineKind::Simulated, 1)
                .expect("a sweep")
        };
        let spec = resolved("3e");
        assert_eq!(spec.runs().expect("runs")[0].settings, Settings::default());
        assert_eq!(spec.limits, [Limits::of_3e()]);
        for name in Challenge::ALL.iter().map(|challenge| challenge.name) {
            assert!(description(name).is_ok(), "{name}");
        }
        let log = description("5c").expect("a challenge").parameters;
        assert_eq!(
            (log["latency"].0.as_str(), log["workload"].0.as_str()),
            ("0ms", "kafka")
        );
    }
}
