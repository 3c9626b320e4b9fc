//! Compares the settings in a run's own log with those of its row, since a user's script may replace its arguments.

use bench_data::record::{RunOutcome, Status};
use bench_evidence::options::setting_table::SettingDef;
use bench_evidence::store::invocation::StoredCommand;
use bench_harness::settings::Settings;

/// Returns the outcome of a run whose log shows other settings than the `wanted` ones. A log that shows none is no
/// evidence. The node's path is not compared, since a script may map paths.
pub(super) fn mismatch(logged: &StoredCommand, wanted: &Settings) -> Option<RunOutcome> {
    let differences = match logged.settings() {
        Ok(logged) => differences(&logged?, wanted),
        // We pass only values that we can read.
        Err(error) => vec![format!(
            "a setting that the sweep has not asked for ({error})"
        )],
    };
    if differences.is_empty() {
        return None;
    }

    let reason = format!(
        "Maelstrom's log shows {}. The script must pass on all its arguments, as \"$@\", and change none",
        differences.join(", ")
    );
    Some(RunOutcome::failed(Status::RunnerFailed, reason))
}

fn differences(logged: &Settings, wanted: &Settings) -> Vec<String> {
    let mut logged = logged.clone();
    // `1n` and `25` can be the same clients.
    if logged.client_count() == wanted.client_count() {
        logged.concurrency = wanted.concurrency;
    }

    let mut differences = Vec::new();
    for setting in SettingDef::ALL {
        // An option is rounded as it is passed, such as a latency to whole milliseconds.
        if setting.scope.includes(wanted) && setting.option(&logged) != setting.option(wanted) {
            differences.push(format!(
                "--{} {} instead of {}",
                setting.flag(),
                setting.text_of(&logged),
                setting.text_of(wanted)
            ));
        }
    }
    differences
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_harness::settings::{Availability, Faults, WorkloadKind};

    use super::super::arguments::test_arguments;
    use super::*;

    /// Returns the complaint about a script that appends `flags` to the arguments for `wanted`.
    fn complaint(wanted: &Settings, flags: &str) -> Option<String> {
        let arguments = test_arguments(wanted);
        let words: Vec<String> = (arguments
            .iter()
            .map(|word| format!("\"{}\"", word.display())))
        .collect();
        let log = format!("Command line:\nlein run {} {flags}\n", words.join(" "));
        mismatch(&StoredCommand::from_log(&log), wanted).map(|outcome| outcome.reason().to_owned())
    }

    #[test]
    fn what_we_pass_is_no_mismatch_even_if_it_is_rounded() {
        for &workload in WorkloadKind::ALL {
            let mut wanted = Settings {
                workload,
                rate: 100.0 / 3.0,
                availability: Some(Availability::Fraction(0.9)),
                consistency_models: "read-committed,serializable".parse().unwrap(),
                ..Settings::default()
            };
            wanted.latency.mean = Duration::from_micros(2500);
            wanted.nemesis.faults = Faults::partition();
            wanted.nemesis.interval = Duration::from_millis(1234);
            assert_eq!(complaint(&wanted, "--bin /n"), None, "{workload}");
        }
    }

    #[test]
    fn a_flag_that_changes_no_recorded_setting_is_no_mismatch() {
        for flags in [
            "--log-stderr --bin /mapped/n",
            "--concurrency 25",
            "--nemesis-interval 3",
            "--bin /n -- --latency 0",
        ] {
            assert_eq!(complaint(&Settings::default(), flags), None, "{flags}");
        }
        assert!(mismatch(&StoredCommand::from_log("no command"), &Settings::default()).is_none());
    }

    #[test]
    fn another_value_or_an_added_fault_is_named_with_both_values() {
        for (flags, expected) in [
            ("--latency 0", "--latency 0ms instead of 100ms"),
            ("--node-count=5", "--node-count 5 instead of 25"),
            ("--nemesis partition", "--nemesis partition instead of none"),
            ("-w echo", "--workload echo instead of broadcast"),
            ("--nemesis meteor", "meteor"),
        ] {
            let complaint = complaint(&Settings::default(), flags).unwrap();
            assert!(
                complaint.contains(expected) && complaint.contains("\"$@\""),
                "{complaint}"
            );
        }
    }

    #[test]
    fn a_flag_that_the_script_leaves_out_has_maelstroms_default() {
        let logged =
            StoredCommand::from_log("Command line:\nlein run test -w broadcast --node-count 25\n");
        let outcome = mismatch(&logged, &Settings::default()).unwrap();
        assert!(outcome.reason().contains("--latency 0ms instead of 100ms"));
    }
}
