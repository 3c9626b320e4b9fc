//! The arguments of `maelstrom test`.

use std::ffi::OsString;

use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::setting_table::SettingDef;
use bench_harness::settings::Settings;

/// Returns `test` and the options for `settings`, without those that name the node.
pub(super) fn test_arguments(settings: &Settings) -> Vec<OsString> {
    let options = SettingDef::ALL
        .iter()
        .filter_map(|setting| Some((setting.flag(), setting.option(settings)?)));
    let words = options.flat_map(|(flag, value)| [format!("--{flag}"), value]);
    std::iter::once("test".to_owned())
        .chain(words)
        .map(OsString::from)
        .collect()
}

/// Returns `--bin PROGRAM`, followed by `--` and the node's arguments if it has any.
pub(super) fn node_arguments(node: &NodeCommand) -> Vec<OsString> {
    let mut args: Vec<OsString> = vec!["--bin".into(), node.bin.clone().into()];
    if !node.args.is_empty() {
        args.push("--".into());
        args.extend(node.args.iter().map(OsString::from));
    }
    args
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bench_data::spec::file::SpecFile;
    use bench_evidence::options::engine::EngineKind;
    use bench_evidence::options::value_list::ValueList;
    use bench_harness::settings::{Availability, Faults, Nemesis, WorkloadKind};

    use super::*;

    fn joined(args: &[OsString]) -> String {
        args.iter()
            .map(|arg| arg.to_str().unwrap())
            .collect::<Vec<_>>()
            .join(" ")
    }

    #[test]
    fn settings_become_maelstroms_options() {
        assert_eq!(
            joined(&test_arguments(&Settings::default())),
            "test --node-count 25 --concurrency 1n --rate 100 --time-limit 20 --latency 100 --latency-dist constant \
             --topology grid --workload broadcast"
        );
        let faulty = Settings {
            nemesis: Nemesis {
                faults: Faults::partition(),
                interval: Duration::from_secs(5),
            },
            availability: Some(Availability::Fraction(0.9)),
            rate: 2.5,
            recovery: Duration::from_millis(1_500),
            ..Settings::default()
        };
        let args = joined(&test_arguments(&faulty));
        assert!(
            args.contains("--rate 2.5 ") && args.ends_with("--recovery 1.5"),
            "{args}"
        );
        assert!(
            args.contains("--nemesis partition --nemesis-interval 5 --availability 0.9 "),
            "{args}"
        );
        let transactions = Settings {
            workload: WorkloadKind::TxnListAppend,
            consistency_models: "read-committed,serializable".parse().unwrap(),
            ..Settings::default()
        };
        let options = " --key-count 10 --max-txn-length 4 --max-writes-per-key 16 \
                       --consistency-models read-committed , serializable";
        assert!(joined(&test_arguments(&transactions)).ends_with(options));
    }

    /// Otherwise `sweep.csv` would show different settings for runs that were identical.
    #[test]
    fn each_setting_that_is_recorded_reaches_the_run_or_is_refused() {
        let mut passed = 0;
        for setting in SettingDef::ALL {
            let other = match setting.name {
                "concurrency" => "4n",
                "latency_dist" => "uniform",
                "topology" => "line",
                "nemesis" => "partition",
                "availability" => "total",
                "loss" | "duplication" => "0.5",
                "noise" => "busy",
                "workload" => "pn-counter",
                "consistency_models" => "serializable",
                _ => "7",
            };
            for (engine, workload) in EngineKind::ALL
                .iter()
                .flat_map(|engine| WorkloadKind::ALL.iter().map(move |one| (engine, one)))
            {
                let arguments = |text: &str| {
                    let mut file = SpecFile {
                        engine: Some(*engine),
                        ..SpecFile::default()
                    };
                    file.node.bin = Some("x".into());
                    file.parameters
                        .insert("workload".into(), ValueList(workload.to_string()));
                    file.parameters
                        .insert(setting.name.into(), ValueList(text.to_owned()));
                    let spec = file.resolve(*engine, 1).ok()?;
                    Some(test_arguments(&spec.first_run().unwrap().settings))
                };
                let usual = setting.text_of(&Settings::default());
                let Some(arguments) = arguments(&usual).zip(arguments(other)) else {
                    continue;
                };
                assert_ne!(
                    arguments.0,
                    arguments.1,
                    "{engine} {workload} --{} {other}",
                    setting.flag()
                );
                passed += 1;
            }
        }
        assert!(passed > 300, "{passed}");
    }

    #[test]
    fn a_node_without_arguments_gets_no_separator() {
        let node = NodeCommand {
            bin: "/n".into(),
            ..NodeCommand::default()
        };
        assert_eq!(joined(&node_arguments(&node)), "--bin /n");
        let node = NodeCommand {
            args: vec!["--x".to_owned()],
            ..node
        };
        assert_eq!(joined(&node_arguments(&node)), "--bin /n -- --x");
    }
}
