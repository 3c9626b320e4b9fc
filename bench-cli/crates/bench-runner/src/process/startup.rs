//! How long a language runtime takes to start, in simulated time.
//!
//! Computing takes almost no simulated time, so all nodes would start their timers within a few milliseconds.
//! Real interpreters and virtual machines compete for the processors first, and become ready tens of
//! milliseconds apart. Periodic timers keep these phases for the whole run. The phases decide how long a
//! value waits for the next tick, and whether messages between nodes hold up all clients at the same time
//! ([`bench_harness::network`]).
//!
//! The model is fitted to the measurements in `data/startup.toml`:
//!
//! - The nodes share the processors, so all are ready at about the time when the work of all is done. Real
//!   launches of 3 to 25 nodes take 0.8 to 1.0 times as long.
//! - A node's lead or lag adds up over many time slices, so it grows with the square root of that time.
//!
//! Native programs start in a millisecond or two, which [`bench_harness::launch`] already includes.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::LazyLock;
use std::time::Duration;

use bench_harness::network::delays::DelayDistribution;
use bench_harness::rng_streams::{RngStream, StreamPurpose};
use node::Time;
use serde::Deserialize;

/// The number of cores of the machine on which start-up times were measured. The local core count is not
/// used, so that a seed gives the same run on every machine.
const CORES: f64 = 2.0;

/// The maximum mean start-up delay, in seconds. A node has 10 s to answer `init`, and may start several
/// runtimes in that time. The cap keeps the modelled delays from causing a timeout.
const MAX_MEAN: f64 = 2.0;

static MEASURED: LazyLock<Measurements> = LazyLock::new(|| {
    toml::from_str(include_str!("../../data/startup.toml")).expect("valid measurements")
});

#[derive(Deserialize)]
struct Measurements {
    /// The distribution of start-up times, normalised to a mean of one second.
    spread: DelayDistribution,
    /// The CPU time that each runtime needs to start, in milliseconds.
    cpu_ms: BTreeMap<String, u32>,
}

/// Draws the start-up time of `executable` when `nodes` copies start together. The result is less than 3 s,
/// and zero unless the executable is a known runtime. `seed` should differ for each process.
pub(crate) fn delay(executable: &Path, nodes: usize, seed: u64) -> Duration {
    let Some(&cpu_ms) = runtime_name(executable).and_then(|name| MEASURED.cpu_ms.get(name)) else {
        return Duration::ZERO;
    };
    let mean = (f64::from(cpu_ms) / 1e3 * (nodes as f64 / CORES).max(1.0)).min(MAX_MEAN);
    let drawn = MEASURED
        .spread
        .after(Time::ZERO, &mut RngStream::new(seed, StreamPurpose::Launch));
    let deviation = drawn.saturating_since(Time::ZERO).as_secs_f64() - 1.0;
    Duration::from_secs_f64((mean + deviation * mean.sqrt()).max(0.0))
}

/// Derives the key in [`Measurements::cpu_ms`]: `python` for `python3.13t`, `pypy` for `pypy3.9-c`.
fn runtime_name(executable: &Path) -> Option<&str> {
    let name = executable.file_name()?.to_str()?;
    // A .NET launcher is named after its application, so recognise it by the configuration file next to it.
    if executable
        .with_file_name(format!("{name}.runtimeconfig.json"))
        .is_file()
    {
        return Some("dotnet");
    }
    let (stem, version) = name.split_at(
        name.find(|c: char| c.is_ascii_digit())
            .unwrap_or(name.len()),
    );
    match stem {
        "nodejs" => Some("node"),
        // A user's own binary may also be called `node` or `node3`. Treat it as Node.js only if it is in a
        // `bin` folder and the name does not end in a one-digit version.
        "node" if !executable.parent()?.ends_with("bin") || version.len() == 1 => None,
        _ => Some(stem),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Draws 2,000 delays, and returns their mean and standard deviation in milliseconds.
    fn mean_and_deviation(executable: &str, nodes: usize) -> (f64, f64) {
        let draw = |seed| delay(Path::new(executable), nodes, seed).as_secs_f64() * 1e3;
        let delays: Vec<f64> = (0..2_000).map(draw).collect();
        let mean = delays.iter().sum::<f64>() / 2e3;
        (
            mean,
            (delays
                .iter()
                .map(|delay| (delay - mean).powi(2))
                .sum::<f64>()
                / 2e3)
                .sqrt(),
        )
    }

    #[test]
    fn runtimes_are_recognised_with_any_version() {
        for (executable, runtime) in [
            ("/usr/bin/node", "node"),
            ("/usr/bin/node20", "node"),
            ("/usr/bin/nodejs", "node"),
            ("/usr/bin/python3.13t", "python"),
            ("/opt/pypy/bin/pypy3.9-c", "pypy"),
            ("/usr/bin/ruby3.1", "ruby"),
            ("/usr/lib/jvm/java-17/bin/java", "java"),
            ("/usr/lib/erlang/erts-13.1.5/bin/beam.smp", "beam.smp"),
        ] {
            assert_eq!(runtime_name(Path::new(executable)), Some(runtime));
            assert!(MEASURED.cpu_ms.contains_key(runtime), "{runtime}");
        }
    }

    #[test]
    fn native_programs_are_not_delayed() {
        for executable in [
            "/usr/bin/dash",
            "/usr/bin/env",
            "/src/target/release/node",
            "/go/bin/node3",
            "/bin/bundle",
            "/",
            "",
        ] {
            assert_eq!(
                delay(Path::new(executable), 25, 1),
                Duration::ZERO,
                "{executable}"
            );
        }
    }

    #[test]
    fn a_dotnet_apphost_is_recognised_by_its_configuration() {
        let folder = tempfile::tempdir().unwrap();
        let apphost = folder.path().join("My.Node");
        assert_eq!(delay(&apphost, 5, 1), Duration::ZERO);
        std::fs::write(folder.path().join("My.Node.runtimeconfig.json"), "{}").unwrap();
        assert_eq!(
            delay(&apphost, 5, 1),
            delay(Path::new("/usr/lib/dotnet/dotnet"), 5, 1)
        );
    }

    #[test]
    fn the_seed_decides_the_delay() {
        let draw = |seed| delay(Path::new("/usr/bin/node"), 5, seed);
        assert_eq!(draw(1), draw(1));
        assert_ne!(draw(1), draw(2));
    }

    #[test]
    fn delays_resemble_real_launches() {
        // The mean of real launches on an idle machine, and the range of their standard deviations.
        for (executable, nodes, real_mean, real_deviations) in [
            ("/usr/bin/dotnet", 5, 277.0, 9.0..52.0),
            ("/usr/bin/ruby", 5, 183.0, 8.0..50.0),
            ("/usr/bin/java", 25, 1_555.0, 68.0..219.0),
        ] {
            let (mean, deviation) = mean_and_deviation(executable, nodes);
            assert!(
                (0.9..1.25).contains(&(mean / real_mean)),
                "{executable}: {mean}"
            );
            assert!(
                real_deviations.contains(&deviation),
                "{executable}: {deviation}"
            );
        }
    }

    #[test]
    fn no_node_count_comes_near_the_timeout_of_init() {
        for nodes in [0, 1, 25, 1_000, usize::MAX] {
            let longest = (0..20_000)
                .map(|seed| delay(Path::new("beam.smp"), nodes, seed))
                .max();
            assert!(
                longest < Some(Duration::from_secs(3)),
                "{nodes} nodes: {longest:?}"
            );
        }
    }
}
