//! Writes the files of a run that has ended, and moves them out of a scratch folder.

use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use bench_evidence::config::TestConfig;
use bench_evidence::error::RunError;
use bench_evidence::store::abort::AbortReason;
use bench_evidence::store::{METRICS_FILE, Store};
use bench_harness::edn::Value;
use bench_harness::history;

use super::driver::DriverStats;
use super::{ExecutedRun, HISTORY_FILE};

impl ExecutedRun {
    /// Writes the history, the results and the findings. `results.edn` comes last, so that a run which has it is whole.
    pub(super) fn write_files(&mut self, store: &Store) -> io::Result<()> {
        let Some(history) = self.history() else {
            return Ok(());
        };
        store.write_with(HISTORY_FILE, |out| history::file::write_edn(history, out))?;
        store.write_with("history.txt", |out| history::file::write_text(history, out))?;
        self.directory = Some(store.path().to_owned());
        self.evidence.weighed().write(store.path())?;
        match &self.result {
            Ok(result) => {
                store.write(METRICS_FILE, &self.metrics.pretty())?;
                store.write("results.edn", &result.results.pretty())?;
                store.link_latest()
            }
            Err(RunError::Interrupted(_)) => Ok(()),
            Err(error) => store.write(METRICS_FILE, &AbortReason::from(error).to_edn().pretty()),
        }
    }

    /// Copies a disposable run from `scratch` into the store in `directory`, and completes its files there.
    pub fn keep(&mut self, scratch: &Path, directory: &Path) -> io::Result<()> {
        let from = fs::canonicalize(scratch.join("store/current"))?;
        let store = Store::create(directory, self.spec.settings.workload)?;
        copy_folder(&from, store.path())?;
        directory.clone_into(&mut self.spec.directory);
        if let Ok(result) = &mut self.result {
            store.path().clone_into(&mut result.directory);
        }
        self.evidence.findings.replace_in_evidence(
            &from.display().to_string(),
            &store.path().display().to_string(),
        );
        self.write_files(&store)
    }
}

/// Copies folders, regular files and links. The two folders are usually on different file systems.
fn copy_folder(from: &Path, to: &Path) -> io::Result<()> {
    /// Larger files, which may be sparse, stay behind.
    const MAX_BYTES: u64 = 1 << 28;
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (metadata, target) = (entry.metadata()?, to.join(entry.file_name()));
        if metadata.is_dir() {
            copy_folder(&entry.path(), &target)?;
        } else if metadata.is_symlink() {
            std::os::unix::fs::symlink(fs::read_link(entry.path())?, target)?;
        } else if metadata.is_file() && metadata.len() <= MAX_BYTES {
            fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}

/// Builds the content of [`METRICS_FILE`]: the seed, the checker's settings and the runner's own metrics.
/// They are kept out of `results.edn`, which has only Maelstrom's keys.
pub(super) fn runner_metrics(spec: &TestConfig, stats: &DriverStats) -> Value {
    let micros = |duration: Duration| Value::Int(duration.as_micros() as i64);
    let lateness = &stats.lateness;
    let delays = stats.counts.request_delays;
    let messages = stats.counts.clients.sent + stats.counts.servers.sent;
    let cpu_per_message = stats.cpu / (messages as u32).max(1);
    Value::record([
        // A string, because a seed may exceed a signed 64-bit integer.
        ("seed", Value::Str(spec.seed.to_string())),
        (
            "consistency-models",
            Value::Str(spec.settings.consistency_models.to_string()),
        ),
        (
            "availability",
            spec.settings
                .availability
                .map_or(Value::Nil, |demanded| Value::Str(demanded.to_string())),
        ),
        ("set-up-us", micros(stats.set_up)),
        ("cpu-us", micros(stats.cpu)),
        (
            "cpu-us-per-message",
            Value::Float(cpu_per_message.as_secs_f64() * 1e6),
        ),
        (
            "traffic",
            Value::record([
                ("messages", Value::Int(stats.traffic.messages as i64)),
                ("bytes", Value::Int(stats.traffic.bytes as i64)),
                ("busiest", Value::Int(stats.traffic.busiest as i64)),
            ]),
        ),
        (
            "request-delay-us",
            Value::record([
                ("count", Value::Int(delays.count as i64)),
                ("mean", micros(delays.mean())),
                ("max", micros(delays.max())),
            ]),
        ),
        (
            "timer-lateness-us",
            Value::record([
                ("count", Value::Int(lateness.count as i64)),
                ("p50", micros(lateness.p50)),
                ("p99", micros(lateness.p99)),
                ("max", micros(lateness.max)),
            ]),
        ),
    ])
}
