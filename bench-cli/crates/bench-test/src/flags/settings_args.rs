//! The clap flags for a run's settings, generated from [`SettingDef::ALL`].

use std::collections::BTreeMap;

use anyhow::bail;
use bench_evidence::options::durations::{DefaultUnit, parse_duration};
use bench_evidence::options::setting_table::SettingDef;
use bench_evidence::options::usage::UsageError;
use bench_evidence::options::value_list::ValueList;
use bench_harness::settings::Settings;
use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};

/// The settings given on the command line. Each may be a list; numbers and durations may be ranges.
#[derive(Clone, Debug, Default)]
pub struct SettingsArgs {
    /// The argument of each given flag, by setting name.
    pub given: BTreeMap<String, ValueList>,
}

impl SettingsArgs {
    /// Overrides `settings` with the given flags.
    ///
    /// # Errors
    /// If a flag has several values.
    pub fn applied_to(&self, mut settings: Settings) -> anyhow::Result<Settings> {
        for setting in SettingDef::ALL {
            let Some(ValueList(text)) = self.given.get(setting.name) else {
                continue;
            };
            match setting.parse_list(text)?.as_slice() {
                [value] => setting.apply(&mut settings, value)?,
                _ => bail!(UsageError::new(format!(
                    "only a sweep takes lists such as --{} {text}; give one value",
                    setting.flag()
                ))),
            }
        }
        Ok(settings)
    }
}

/// The heading of the flags in a command's help.
const HEADING: &str = "Network, workload and faults";

/// The settings that `-h` shows; `--help` shows all.
const COMMON: [&str; 6] = [
    "node_count",
    "rate",
    "time_limit",
    "latency",
    "nemesis",
    "workload",
];

/// Makes a settings flag take lists, which add up. Other flags are returned unchanged.
pub fn with_lists(arg: Arg) -> Arg {
    match arg.get_help_heading() {
        Some(HEADING) => arg
            .action(ArgAction::Append)
            .help_heading(format!("{HEADING} (also lists, such as 5,25)")),
        _ => arg,
    }
}

/// Sets the short and long help of `arg`. Both show the setting's default value, which is read from
/// `default`.
pub(crate) fn described(arg: Arg, setting: &SettingDef, default: &Settings) -> Arg {
    let short = setting
        .help
        .split_once("; ")
        .map_or(setting.help, |(short, _)| short);
    let with_default = |help: &str| format!("{help} [default: {}]", setting.text_of(default));
    arg.help(with_default(short))
        .long_help(with_default(setting.help))
}

impl FromArgMatches for SettingsArgs {
    fn from_arg_matches(matches: &ArgMatches) -> Result<SettingsArgs, clap::Error> {
        let mut args = SettingsArgs::default();
        args.update_from_arg_matches(matches)?;
        Ok(args)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        for setting in SettingDef::ALL {
            let lists = matches.get_many(setting.name).into_iter().flatten();
            if let Some(values) = ValueList::joined(lists) {
                self.given.insert(setting.name.to_owned(), values);
            }
        }
        Ok(())
    }
}

impl Args for SettingsArgs {
    fn augment_args(command: Command) -> Command {
        let flag = |setting: &'static SettingDef| {
            let parser = move |text: &str| {
                setting
                    .ensure_can_run(text)
                    .map(|()| ValueList(text.to_owned()))
            };
            let arg = Arg::new(setting.name)
                .long(setting.flag())
                .value_name(setting.value_name)
                .hide_short_help(!COMMON.contains(&setting.name))
                .value_parser(parser);
            let arg = described(arg, setting, &Settings::default());
            match setting.name {
                "workload" => arg.short('w'),
                _ if setting.is_set() => arg.action(ArgAction::Append),
                _ => arg,
            }
        };
        command
            .next_help_heading(HEADING)
            .args(SettingDef::ALL.iter().map(flag))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

/// Parses a flag's duration, which must not be zero. A bare number is in `unit`.
pub fn positive(text: &str, unit: DefaultUnit) -> Result<std::time::Duration, String> {
    let duration = parse_duration(text, unit).map_err(|error| error.to_string())?;
    if duration.is_zero() {
        Err("it must be more than 0".to_owned())
    } else {
        Ok(duration)
    }
}

#[cfg(test)]
mod tests {

    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Probe {
        #[command(flatten)]
        settings: SettingsArgs,
    }

    fn parse(args: &str) -> Result<Settings, String> {
        let words = std::iter::once("probe").chain(args.split_whitespace());
        let probe = Probe::try_parse_from(words).map_err(|error| error.to_string())?;
        probe
            .settings
            .applied_to(Settings::default())
            .map_err(|error| error.to_string())
    }

    #[test]
    fn a_single_run_rejects_lists() {
        assert!(
            parse("--rate 50,100")
                .unwrap_err()
                .contains("only a sweep takes lists")
        );
    }

    #[test]
    fn no_flag_is_the_challenge() {
        assert_eq!(parse(""), Ok(Settings::default()));
    }

    #[test]
    fn numbers_without_units_have_maelstroms_units() {
        assert_eq!(
            parse("--latency 50 --time-limit 5 --nemesis partition --nemesis-interval 2"),
            parse("--latency 50ms --time-limit 5s --nemesis partition --nemesis-interval 2s")
        );
    }

    #[test]
    fn values_out_of_range_are_refused_with_the_right_form() {
        for (args, hint) in [
            ("--node-count 0", "at least 1"),
            ("--node-count 5-25", "\"5-25\" should be written as 5..=25"),
            (
                "--latency 10-50ms",
                "\"10-50ms\" should be written as 10..=50ms:STEP",
            ),
            ("--rate -1", "unexpected argument"),
            ("--rate=-1", "at least 0"),
            ("--rate inf", "at least 0"),
            ("--time-limit 1500ms", "whole seconds only"),
            ("--time-limit 0", "more than 0"),
            ("--topology ring", "choose one of grid"),
            ("--nemesis melt", "partition"),
            ("--loss 1", "less than 1"),
        ] {
            let error = parse(args).unwrap_err();
            assert!(error.contains(hint), "{args}: {error}");
        }
    }
}
