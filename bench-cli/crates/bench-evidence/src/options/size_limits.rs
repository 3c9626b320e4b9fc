//! The largest runs. Beyond these sizes, a run would exhaust the machine before it could say anything.

use std::str::FromStr;

use bench_harness::settings::{Concurrency, Fault, InvalidSetting, Nemesis, Settings, Topology};
use node::StrategyKind;

/// The most runs of a command, and so the most shards.
pub const MAX_RUNS: u64 = 1_000_000;
/// `soak` and `test` make one run after another until one fails, and `soak` makes thousands in a second.
pub const MAX_SOAK_RUNS: u64 = 1_000_000_000;
/// Each job has a thread.
pub const MAX_JOBS: u64 = 1000;

/// An operation takes about half a kilobyte of memory.
const MAX_OPERATIONS: f64 = 3e6;
/// Every node keeps a copy of every value.
const MAX_COPIES: f64 = 1e8;
/// If every node knows every other, memory grows with the square of their number.
const MAX_FULLY_CONNECTED_NODES: usize = 1000;
/// A transaction takes about 300 bytes for each step of --max-txn-length.
const MAX_MICRO_OPERATIONS: f64 = 5e6;
/// The start or the end of a fault takes about a kilobyte.
const MAX_FAULTS: f64 = 1e6;
/// The history of a partition lists each link that it cuts.
const MAX_CUT_LINKS: f64 = 2e8;
/// Timers tick even while no operation is made.
const MAX_SECONDS: f64 = 1e5;

/// Fails if a size in `settings` is past its limit.
pub(crate) fn ensure_within_limits(settings: &Settings) -> Result<(), InvalidSetting> {
    ensure("node-count", settings.node_count as f64, 1e4, "nodes")?;
    let clients = match settings.concurrency {
        Concurrency::PerNode(clients) => clients as f64 * settings.node_count as f64,
        _ => settings.client_count() as f64,
    };
    ensure("concurrency", clients, 1e6, "clients")?;
    ensure("key-count", settings.key_count as f64, 1e6, "keys")?;
    ensure(
        "max-txn-length",
        settings.max_txn_length as f64,
        1e5,
        "micro-operations",
    )
}

/// Fails if one setting is too high for a new run. Stored runs may have a higher one, so their readers do not ask.
pub(crate) fn ensure_each_can_run(settings: &Settings) -> Result<(), InvalidSetting> {
    ensure("rate", settings.rate, 1e6, "operations per second")?;
    ensure(
        "max-writes-per-key",
        settings.max_writes_per_key as f64,
        1e6,
        "writes",
    )?;
    for (flag, time) in [
        ("time-limit", settings.time_limit),
        ("recovery", settings.recovery),
        ("latency", settings.latency.mean),
        ("nemesis-interval", settings.nemesis.interval),
    ] {
        ensure(flag, time.as_secs_f64(), MAX_SECONDS, "seconds")?;
    }
    Ok(())
}

/// Fails if a new run is too large, in one setting or as a whole. It ends after `max_operations`, if that is given.
pub fn ensure_size_can_run(
    settings: &Settings,
    max_operations: Option<u64>,
) -> Result<(), InvalidSetting> {
    ensure_each_can_run(settings)?;

    if settings.topology == Topology::Total && settings.node_count > MAX_FULLY_CONNECTED_NODES {
        return Err(InvalidSetting(format!(
            "--topology total has at most {MAX_FULLY_CONNECTED_NODES} nodes; lower --node-count, or choose another --topology"
        )));
    }

    let operations = (settings.rate * settings.time_limit.as_secs_f64())
        .min(max_operations.map_or(f64::MAX, |max| max as f64))
        .round();
    if operations > MAX_OPERATIONS {
        return Err(InvalidSetting(format!(
            "--rate and --time-limit ask for {operations} operations, and a run has at most {MAX_OPERATIONS}; lower one of them. \
             --time-limit is in seconds"
        )));
    }

    let copies = operations * settings.node_count as f64;
    if settings.workload.has_stable_latencies() && copies > MAX_COPIES {
        return Err(InvalidSetting(format!(
            "--rate, --time-limit and --node-count ask for {operations} operations on {} nodes, and the product of the two is at most \
             {MAX_COPIES}; lower one of these flags",
            settings.node_count
        )));
    }

    if settings.workload.has_transactions()
        && operations * settings.max_txn_length as f64 > MAX_MICRO_OPERATIONS
    {
        return Err(InvalidSetting(format!(
            "--rate, --time-limit and --max-txn-length ask for {operations} transactions of up to {} micro-operations, and the \
             product of the two is at most {MAX_MICRO_OPERATIONS}; lower one of these flags",
            settings.max_txn_length
        )));
    }
    ensure_faults_can_run(settings)
}

fn ensure_faults_can_run(settings: &Settings) -> Result<(), InvalidSetting> {
    let Nemesis { faults, interval } = settings.nemesis;
    if faults.is_empty() || interval.is_zero() {
        return Ok(());
    }

    let count = settings.time_limit.div_duration_f64(interval).round();
    if count > MAX_FAULTS {
        return Err(InvalidSetting(format!(
            "--time-limit and --nemesis-interval ask for {count} faults, and a run has at most {MAX_FAULTS}; lower the first, or \
             raise the second"
        )));
    }

    let nodes = settings.node_count as f64;
    if faults.contains(Fault::Partition) && count * nodes * nodes > MAX_CUT_LINKS {
        return Err(InvalidSetting(format!(
            "{count} partitions of {nodes} nodes are too many, since their number times the square of the nodes is at most \
             {MAX_CUT_LINKS}; lower --node-count or --time-limit, or raise --nemesis-interval"
        )));
    }
    Ok(())
}

/// Fails if the bundled node cannot run `strategy` in a cluster of this size.
pub fn ensure_strategy_can_run(
    strategy: StrategyKind,
    settings: &Settings,
) -> Result<(), InvalidSetting> {
    // A restarted node of `gossip` knows no topology.
    let is_total =
        settings.topology == Topology::Total || settings.nemesis.faults.contains(Fault::Kill);
    let connects_all = strategy == StrategyKind::Direct || strategy.follows_topology() && is_total;
    if connects_all && settings.node_count > MAX_FULLY_CONNECTED_NODES {
        let name = strategy.name();
        return Err(InvalidSetting(format!(
            "--strategy {name} has at most {MAX_FULLY_CONNECTED_NODES} nodes; lower --node-count, or choose another --strategy"
        )));
    }
    Ok(())
}

/// Parses a flag that counts something, from 1 to `MAX`.
pub fn count<T: FromStr, const MAX: u64>(text: &str) -> Result<T, String> {
    let is_within = text
        .parse()
        .is_ok_and(|count: u64| (1..=MAX).contains(&count));
    match text.parse::<T>() {
        Ok(count) if is_within => Ok(count),
        _ => Err(format!(
            "give a whole number of at least 1 and at most {MAX}"
        )),
    }
}

fn ensure(flag: &str, size: f64, max: f64, unit: &str) -> Result<(), InvalidSetting> {
    if size <= max {
        return Ok(());
    }
    Err(InvalidSetting(format!(
        "--{flag} asks for {size} {unit}; give at most {max}"
    )))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::options::setting_table::SettingDef;

    #[test]
    fn a_size_past_its_limit_is_refused_with_the_limit() {
        let apply = |name, text| {
            let setting = SettingDef::named(name).unwrap();
            let values = setting
                .parse_list(text)
                .map_err(|error| error.to_string())?;
            setting
                .apply(&mut Settings::default(), &values[0])
                .map_err(|error| error.to_string())
        };
        assert_eq!(apply("node_count", "10000"), Ok(()));
        for (name, text) in [
            ("node_count", "100000"),
            ("concurrency", "100000000"),
            ("concurrency", "9999999n"),
            ("key_count", "1000001"),
        ] {
            assert!(
                apply(name, text)
                    .unwrap_err()
                    .contains("give at most 10000"),
                "{name} {text}"
            );
        }
    }

    #[test]
    fn a_run_is_limited_as_a_whole() {
        let run = |nodes, rate, seconds, max_operations| {
            let time_limit = std::time::Duration::from_secs(seconds);
            ensure_size_can_run(
                &Settings {
                    node_count: nodes,
                    rate,
                    time_limit,
                    ..Settings::default()
                },
                max_operations,
            )
        };
        assert_eq!(run(25, 100.0, 20_000, None), Ok(()));
        assert_eq!(run(10_000, 100.0, 20, None), Ok(()));
        assert_eq!(run(25, 1e6, 600, Some(1000)), Ok(()));

        assert!(
            run(25, 1e6, 600, None)
                .unwrap_err()
                .0
                .starts_with("--rate and --time-limit")
        );
        assert!(
            run(5000, 100.0, 2000, None)
                .unwrap_err()
                .0
                .contains("--node-count")
        );
    }

    #[test]
    fn faults_and_transactions_count_towards_the_size_of_a_run() {
        let refusal = |flags: &[(&str, &str)]| {
            let mut settings = Settings::default();
            for (name, text) in flags {
                let setting = SettingDef::named(name).unwrap();
                setting
                    .apply(&mut settings, &setting.parse_list(text).unwrap()[0])
                    .unwrap();
            }
            ensure_size_can_run(&settings, None)
                .err()
                .map(|error| error.0)
                .unwrap_or_default()
        };
        let (often, long) = (("nemesis_interval", "10ms"), ("time_limit", "20000"));
        let (partitions, many_nodes) = (("nemesis", "partition"), ("node_count", "1000"));
        let (transactions, huge) = (
            ("workload", "txn-list-append"),
            ("max_txn_length", "100000"),
        );

        assert!(refusal(&[partitions, often, long]).contains("2000000 faults"));
        assert!(refusal(&[partitions, often, many_nodes]).contains("partitions of 1000 nodes"));
        assert!(refusal(&[transactions, huge]).contains("--max-txn-length"));
        for usual in [
            &[often, long][..],
            &[partitions, often],
            &[partitions, ("node_count", "10000")],
            &[("nemesis", "kill"), often, many_nodes],
            &[transactions, ("time_limit", "10000")],
            &[huge],
        ] {
            assert_eq!(refusal(usual), "", "{usual:?}");
        }
    }

    #[test]
    fn only_the_direct_strategy_has_fewer_nodes() {
        let can_run = |strategy, node_count| {
            ensure_strategy_can_run(
                strategy,
                &Settings {
                    node_count,
                    ..Settings::default()
                },
            )
            .is_ok()
        };
        assert!(can_run(StrategyKind::Direct, 1000) && can_run(StrategyKind::Hub, 10_000));
        assert!(!can_run(StrategyKind::Direct, 1001));
    }

    #[test]
    fn a_rate_past_its_limit_can_be_read_but_not_typed() {
        let rate = SettingDef::named("rate").unwrap();
        let mut stored = Settings::default();
        rate.apply_cell(&mut stored, "2000000.0").unwrap();
        assert!(crate::config::ensure_valid_settings(&stored).is_err());

        assert!(rate.ensure_can_run("100,1e6").is_ok());
        let error = rate.ensure_can_run("100,1e9").unwrap_err().to_string();
        assert!(error.ends_with("give at most 1000000"), "{error}");
    }
}
