//! Saves the record of each run as soon as the run ends.

use std::collections::HashSet;
use std::fs;
use std::path::Path;

use anyhow::Context as _;
use bench_data::record::attempts::{Replaced, RetryReason};
use bench_data::record::csv_file::CsvFile;
use bench_data::record::details::SideTables;
use bench_data::record::{Measured, RunOutcome, RunRecord, Status, with_node_revision};
use bench_data::spec::Node;
use bench_evidence::explain::{EXPLANATION_FILE, early_end};
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::output::private::for_sharing;
use bench_evidence::page::{self, RunPage};
use bench_evidence::store::node_logs;
use bench_evidence::store::verdict::{StoredOutcome, StoredVerdict};
use bench_harness::{history, verdict};

use super::scheduler::{Completed, Job};
use super::stopping::{EarlyStop, StoppingRule};
use super::{Event, Observer, Options, space};
use crate::engine::EngineResult;
use crate::engine::child::{LOG_FILE, latest_store};
use crate::store::{VERSION, removal, replaced, row_digests};

/// Writes records, and reports them to the observer.
pub(super) struct Recorder<'a, O> {
    pub(crate) engine_version: String,
    pub(crate) latencies: Option<SideTables>,
    pub(crate) csv: &'a mut CsvFile,
    pub(crate) options: &'a Options,
    pub(crate) keeps_node_logs: bool,
    /// What the row digests of the rows name.
    pub(crate) node_digest: Option<&'a str>,
    /// Whether another node has made the rows that this command replaces.
    pub(crate) is_rebuilt: bool,
    /// The number of attempts at each run before the sweep was resumed, by run index.
    pub(crate) tried: &'a [u32],
    /// The number of pending runs, for the disk space check. The check runs once and resets this to zero.
    pub(crate) runs_for_space_check: usize,
    pub(crate) records: Vec<RunRecord>,
    /// The indices of the runs that this recorder has saved.
    pub(crate) saved: HashSet<usize>,
    pub(crate) rule: Option<StoppingRule<'a>>,
    /// Why `rule` has stopped the sweep.
    pub(crate) early_stop: Option<EarlyStop>,
    pub(crate) observer: O,
}

impl<O: Observer> Recorder<'_, O> {
    pub(crate) fn node(&mut self, index: usize, job: &Job) -> anyhow::Result<NodeCommand> {
        let current = self.options.kept_node.current(&job.node.bin, Some(index))?;
        if current.is_first_copy {
            self.observer.on(Event::Warned(&format!(
                "warning: {} was changed or removed; the sweep continues with a copy of the program with which it began",
                job.node.bin.display()
            )))?;
        }
        Ok(NodeCommand {
            bin: current.program,
            ..job.node.clone()
        })
    }

    pub(crate) fn vacate_directory(&mut self, index: usize, job: &Job) -> anyhow::Result<()> {
        if !self.saved.contains(&index) && self.tried[index] == 0 {
            return Ok(());
        }
        let log = self.log_in(&job.directory);
        let Some(earlier) = self
            .records
            .iter()
            .position(|record| record.measured.log == log)
        else {
            return Ok(());
        };

        // The next attempt may never finish, and the row must not lose its files then.
        self.records[earlier].measured.log = if job.directory.exists() {
            self.log_in(&replaced::set_aside(
                &job.directory,
                self.records[earlier].is_ok(),
            )?)
        } else {
            String::new()
        };
        self.csv.rewrite(&self.records)
    }

    pub(crate) fn discarded(
        &mut self,
        index: usize,
        job: &Job,
        completed: &Completed,
        reason: RetryReason,
    ) -> anyhow::Result<()> {
        let mut measured = self.measured(job, completed);
        measured.attempts += self.tried[index];
        if measured.status != Status::Ok
            && self.options.keep.keeps(measured.status)
            && job.directory.exists()
        {
            measured.log = self.log_in(&replaced::set_aside(&job.directory, false)?);
        }
        let record = RunRecord {
            run: job.run.clone(),
            measured,
        };
        replaced::store(&self.options.directory, vec![Replaced { record, reason }])?;
        self.observer.on(Event::Abandoned(index))
    }

    pub(crate) fn completed(
        &mut self,
        index: usize,
        job: &Job,
        completed: &Completed,
    ) -> anyhow::Result<()> {
        let leaves_files = job.run.backend().spawns_process();
        let kept = !leaves_files || self.options.keep.keeps(completed.finished.outcome.status());
        let mut measured = self.measured(job, completed);
        measured.attempts += self.tried[index];
        if leaves_files && kept {
            measured.log = self.log_in(&job.directory);
        }
        let record = RunRecord {
            run: job.run.clone(),
            measured,
        };
        if kept && !record.is_ok() && record.metrics().is_some() {
            explain(&job.directory, &job.name, &record).unwrap_or_else(|error| {
                log::warn!("run {} has no explanation: {error:#}", job.name)
            });
        }
        if leaves_files && kept && record.is_ok() {
            if !self.keeps_node_logs && record.warning().is_none() {
                // Ignore errors, since the result is valid even if the node logs cannot be removed.
                removal::try_remove_folder(&latest_store(&job.directory).join("node-logs"));
            }
            self.check_space(&job.directory)?;
        }
        // Warn only once per sweep. The summary counts all runs that fell back.
        if let Some(reason) = &completed.finished.fallback
            && !self.records.iter().any(RunRecord::fell_back)
        {
            let name = &job.name;
            self.observer.on(Event::Warned(&format!(
                "warning: {name} ran in real time, since {reason}"
            )))?;
        }
        // Write the latencies before the row. A run that has a row is not repeated on resuming, so its latencies
        // would be lost if the sweep were killed between the two writes.
        if let Some(file) = &mut self.latencies {
            file.append(std::slice::from_ref(&record))?;
        }
        if job.run.node != Node::Bundled {
            self.options.update_node_files()?;
            row_digests::add_rows(
                &self.options.directory,
                self.node_digest,
                std::slice::from_ref(&record),
            )?;
        }
        let is_repeated = !self.saved.insert(index);
        let replaces = is_repeated || self.tried[index] > 0;
        if replaces {
            self.replace_row(job, record, completed.retries)?;
        } else {
            self.csv.append(&record)?;
            self.records.push(record);
        }
        if !kept {
            removal::remove_logs(&job.directory);
        }
        let record = self.records.last().expect("it was just added");
        self.observer.on(Event::Completed(index, record))?;
        // The stopping rule has already seen the first attempt of a repeated run. Check again only if the repetition
        // passed, since that can cancel the rule's decision to stop.
        let is_news = if is_repeated {
            record.is_ok()
        } else {
            self.early_stop.is_none()
        };
        if is_news && let Some(rule) = self.rule.as_mut() {
            self.early_stop = rule.check(
                &self.records,
                completed.finished.outcome.cause(),
                &mut self.observer,
            )?;
        }
        Ok(())
    }

    /// Returns the path of the log in a run's `directory`, relative to the sweep's folder.
    fn log_in(&self, directory: &Path) -> String {
        let directory = directory
            .strip_prefix(&self.options.directory)
            .unwrap_or(directory);
        directory.join(LOG_FILE).display().to_string()
    }

    /// Puts `record` in the place of the earlier row of `job`, which moves to `attempts.csv`. That row keeps its files only
    /// if it has failed. `reason` is why the scheduler repeated the run, or `None` if the sweep was resumed.
    fn replace_row(
        &mut self,
        job: &Job,
        record: RunRecord,
        reason: Option<RetryReason>,
    ) -> anyhow::Result<()> {
        let identity = job.run.identity();
        let rows: Vec<RunRecord> = self
            .records
            .extract_if(.., |row| row.run.identity() == identity)
            .collect();

        let mut retired = Vec::new();
        let mut needless = Vec::new();
        for mut record in rows {
            let log = self.options.directory.join(&record.measured.log);
            if let Some(aside) = log.parent()
                && replaced::is_replaced_attempt(aside, &job.directory)
            {
                needless.push(aside.to_owned());
                record.measured.log.clear();
            }
            let reason = reason.unwrap_or_else(|| self.reason_on_resuming(&record));
            retired.push(Replaced { record, reason });
        }
        replaced::store(&self.options.directory, retired)?;

        self.records.push(record);
        self.csv.rewrite(&self.records)?;
        needless
            .iter()
            .for_each(|aside| removal::remove_logs(aside));
        Ok(())
    }

    fn reason_on_resuming(&self, earlier: &RunRecord) -> RetryReason {
        if !earlier.is_result() {
            RetryReason::NoResult
        } else if earlier.is_ok() && earlier.is_late() {
            RetryReason::Late
        } else if self.is_rebuilt {
            RetryReason::Rebuilt
        } else {
            RetryReason::Requested
        }
    }

    /// Warns if the remaining runs would fill the disk, assuming that each writes as much as the run in
    /// `directory`. A node's logs can be far larger than was estimated before the sweep.
    fn check_space(&mut self, directory: &Path) -> anyhow::Result<()> {
        let others = std::mem::take(&mut self.runs_for_space_check).saturating_sub(1);
        if others == 0 {
            return Ok(());
        }
        let warning = space::warning(
            bench_evidence::listing::size_of(directory).saturating_mul(others as u64),
            others,
            self.options,
        );
        warning.map_or(Ok(()), |text| self.observer.on(Event::Warned(&text)))
    }

    /// Builds the measured part of a run's record.
    fn measured(&self, job: &Job, completed: &Completed) -> Measured {
        let EngineResult {
            outcome,
            timer_p99,
            load,
            details,
            fallback,
            ..
        } = &completed.finished;
        let was_never_launched =
            completed.finished.is_slow_start && outcome.status() == Status::TimedOut;
        let node_revision = self.options.programs.node_revision(&job.run);
        let mut details = details.clone();
        for cause in &mut details.causes.0 {
            cause.text = for_sharing(&cause.text);
        }

        Measured {
            status: outcome.status(),
            reason: for_sharing(RunOutcome::reason(outcome)),
            figures: outcome.metrics().cloned(),
            load: *load,
            details,
            batches: None,
            timer_p99: *timer_p99,
            late: timer_p99
                .map(|_| completed.is_late)
                .or(was_never_launched.then_some(true)),
            clock: Some(if fallback.is_some() {
                ClockKind::Real
            } else {
                job.run.backend().clock()
            }),
            engine_version: with_node_revision(&self.engine_version, node_revision),
            // Only shards are made on several machines, of which one may be slow.
            host: self.options.shard.map(|_| host()).unwrap_or_default(),
            bench_version: VERSION.to_owned(),
            started_at: Some(completed.started_at),
            duration: Some(completed.duration),
            attempts: completed.attempts,
            log: String::new(),
            id: Default::default(),
        }
    }
}

/// Writes the HTML page that explains a failed run, unless the page exists. The embedded runner writes its
/// own page, but Maelstrom does not.
fn explain(directory: &Path, name: &str, record: &RunRecord) -> anyhow::Result<()> {
    let store = latest_store(directory);
    // A sweep demands more of a run than `test`, which has written the page.
    if store.join(page::FILE).exists()
        && StoredVerdict::read(&store).outcome == StoredOutcome::Passed
    {
        let verdict = StoredVerdict {
            outcome: StoredOutcome::Failed,
            sentence: format!("Run failed: {}", record.measured.reason),
        };
        verdict.replace_in(&store)?;
    }

    let page = store.join(EXPLANATION_FILE);
    if page.exists() {
        return Ok(());
    }
    let settings = record.settings();
    let text = fs::read_to_string(store.join("history.edn")).context("cannot read its history")?;
    let mut history = history::file::read_edn_of(&text, settings.workload)?;
    node_logs::name_nodes(&mut history, &store, settings);
    let report = verdict::check(&history, settings);
    let title = format!("{name}: {}", record.measured.reason);
    let shown = RunPage {
        title: &title,
        validity: report.validity(),
        history: &history,
        stories: &early_end::anomalies(&history, &report, None),
        sent: None,
        problems: "",
    };
    fs::write(&page, shown.html()).with_context(|| format!("cannot write {}", page.display()))
}

/// Returns Slurm's name for this machine, or else the host name.
fn host() -> String {
    let slurm = std::env::var("SLURMD_NODENAME")
        .ok()
        .filter(|name| !name.is_empty());
    slurm.unwrap_or_else(|| {
        rustix::system::uname()
            .nodename()
            .to_string_lossy()
            .into_owned()
    })
}
