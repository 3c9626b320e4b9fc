//! The progress of a sweep: bars on a terminal, plain lines elsewhere.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use bench_analysis::plan::{NextSteps, Wave};
use bench_analysis::runs::Length;
use bench_data::record::{Metric, RunRecord};
use bench_evidence::errln;
use bench_evidence::output::terminal;
use bench_harness::plural::{are, count};
use bench_sweep::campaign::sweep::{Event, Jobs, Observer, Pace, PlannedWork};
use bench_sweep::engine::Phase;
use indicatif::{ProgressBar, ProgressState, ProgressStyle};

use super::estimate::{Estimate, time_left};
use super::live::LiveReport;
use super::ticker::Ticker;
use super::{artifacts, status_area};
use crate::cli::flags::display::ProgressDetail;

/// Shows a sweep's progress on the terminal.
pub struct Screen {
    detail: ProgressDetail,
    live: Option<LiveReport>,
    /// Takes the notes of a search, which is a series of small sweeps.
    ticker: Option<Ticker>,
    begun: bool,
    /// The overall bar, which counts finished runs.
    sweep: ProgressBar,
    /// A bar for each active run, by index. Without a terminal, the bars are hidden and only store names.
    runs: BTreeMap<usize, ProgressBar>,
    /// How many runs execute in parallel.
    jobs: usize,
    /// The time for which the finished runs have held up others.
    spent: Duration,
    /// The finished runs, some of which may be repeated.
    finished: BTreeSet<usize>,
    /// The active runs whose operations are not over.
    measuring: BTreeSet<usize>,
    /// For each run that the next has overlapped, when that began.
    overlapped: BTreeMap<usize, Duration>,
    /// Whether to withhold time estimates until a run has finished.
    needs_measurement: bool,
    /// Present if the waves belong to one plan, whose bar outlasts them.
    whole: Option<Estimate>,
    /// The runs of that plan that had ended before this wave.
    done_before: usize,
    /// What the runs of this wave are for.
    stage: String,
    wave_size: usize,
    /// When the last run is expected to end.
    end: Arc<Mutex<Option<Instant>>>,
    /// Whether the cost of a run has been printed. Later launch groups adapt their size silently.
    has_shown_cost: bool,
    /// Whether the command has `--fit-range`, and so has a purpose even if it makes no run.
    refits: bool,
}

impl Screen {
    pub fn new(detail: ProgressDetail) -> Screen {
        let (sweep, runs) = (ProgressBar::hidden(), BTreeMap::new());
        Screen {
            detail,
            live: None,
            ticker: None,
            begun: false,
            sweep,
            runs,
            jobs: 1,
            spent: Duration::ZERO,
            finished: BTreeSet::new(),
            measuring: BTreeSet::new(),
            overlapped: BTreeMap::new(),
            needs_measurement: false,
            whole: None,
            done_before: 0,
            stage: String::new(),
            wave_size: 0,
            end: Arc::default(),
            has_shown_cost: false,
            refits: false,
        }
    }

    /// Reports a sweep without missing runs as a new fit, if the command `refits`.
    pub(crate) fn refitting(self, refits: bool) -> Screen {
        Screen { refits, ..self }
    }

    /// Also keeps `report.html` up to date as runs finish.
    pub(crate) fn with_report(self, live: LiveReport) -> Screen {
        Screen {
            live: Some(live),
            ..self
        }
    }

    /// On a terminal, lets the notes of each round replace those of the last, unless `--verbose` was given.
    pub(crate) fn in_rounds(self) -> Screen {
        let has_ticker = self.hides_runs();
        Screen {
            ticker: has_ticker.then(Ticker::new),
            ..self
        }
    }

    /// Makes the next wave a part of one plan, which has a single bar. The runs after it have the `full` length.
    pub(crate) fn expect(&mut self, next_steps: &NextSteps, full: Length) {
        let wave = next_steps.wave.as_ref();
        self.done_before = next_steps.runs_done;
        self.whole
            .get_or_insert_with(|| Estimate::new(full))
            .expect(wave, next_steps.runs_after);
        let note = wave.map(|wave| wave.note.as_str()).unwrap_or_default();
        if self.has_bars() {
            self.stage = note.to_owned();
        } else if !note.is_empty() {
            self.note(note);
        }
    }

    /// Returns whether a run that is ok leaves no line of its own.
    pub(crate) fn hides_runs(&self) -> bool {
        self.has_bars() && self.detail == ProgressDetail::Runs
    }

    /// Removes the bar of the whole plan.
    pub(crate) fn finish(&mut self) {
        self.sweep.finish_and_clear();
        terminal::bars().remove(&self.sweep);
    }

    /// Starts over for the runs of another engine, whose number and duration differ.
    pub(crate) fn restart(&mut self) {
        self.finish();
        *self = Screen {
            live: self.live.take(),
            ..Screen::new(self.detail)
        };
    }

    /// Withholds time estimates until a run has finished. In simulated time, the duration of a run depends on
    /// the speed of the node program, which can differ by a factor of ten between programs.
    pub(crate) fn await_measurement(&mut self) {
        self.needs_measurement = true;
    }

    /// Formats the estimated duration of `plan`. Returns `None` if an estimate needs a finished run and there
    /// is none yet.
    fn estimate(&self, plan: &PlannedWork<'_>) -> Option<String> {
        (!self.needs_measurement || plan.done > 0).then(|| rounded(plan.duration()))
    }

    /// Returns whether a sweep has started, and so may have written files.
    pub fn has_begun(&self) -> bool {
        self.begun
    }

    /// Prints a line on stderr, unless `--quiet` was given.
    pub fn note(&self, text: &str) {
        if self.detail != ProgressDetail::Quiet {
            errln!("{text}");
        }
    }

    /// Like [`Screen::note`], for a line that need not stay on a terminal once the runs have ended.
    pub(crate) fn progress(&self, text: &str) {
        if status_area::is_open() {
            status_area::note(text);
        } else {
            self.note(text);
        }
    }

    fn has_bars(&self) -> bool {
        self.detail != ProgressDetail::Quiet && !terminal::bars().is_hidden()
    }

    fn planned(&mut self, plan: &PlannedWork<'_>) -> anyhow::Result<()> {
        if plan.replaced {
            artifacts::remove(plan.directory)?;
        }
        let is_first = !std::mem::replace(&mut self.begun, true);
        if is_first || self.ticker.is_none() && self.whole.is_none() {
            self.announce(plan);
        }
        self.jobs = plan.jobs.now.unwrap_or(plan.jobs.most).get();
        self.spent = Duration::ZERO;
        self.finished.clear();
        self.wave_size = plan.runs;
        if is_first || self.whole.is_none() {
            self.sweep = ProgressBar::hidden().with_style(sweep_style(self.end.clone()));
            if self.has_bars() {
                self.sweep = terminal::bars().add(self.sweep.clone());
                self.sweep.enable_steady_tick(Duration::from_millis(500));
            }
        }
        if self.whole.is_some() {
            self.sweep.set_position(self.done_before as u64);
        }
        // On one line with the bar, the stage would not fit 80 columns.
        let stage = if self.stage.is_empty() {
            String::new()
        } else {
            format!("{}\n", self.stage)
        };
        self.sweep.set_prefix(stage);
        self.sweep
            .set_length(self.sweep.position() + (plan.runs + self.runs_after()) as u64);
        let modelled = (!self.needs_measurement || plan.done > 0).then_some(plan.expected);
        let left = match &self.whole {
            Some(whole) => whole.time_left(&[], plan.runs, self.jobs, modelled),
            None => modelled.map(|_| plan.duration()),
        };
        self.set_time_left(left);
        Ok(())
    }

    fn runs_after(&self) -> usize {
        self.whole.as_ref().map_or(0, Estimate::runs_after)
    }

    fn set_time_left(&self, left: Option<Duration>) {
        *self.end.lock().unwrap_or_else(PoisonError::into_inner) =
            left.and_then(|left| Instant::now().checked_add(left));
    }

    /// Prints how many runs are about to start, and their estimated duration.
    fn announce(&self, plan: &PlannedWork<'_>) {
        let PlannedWork {
            runs, done, jobs, ..
        } = *plan;
        let done = done.max(self.done_before);
        let directory = plan.directory.display();
        if runs == 0 && self.refits {
            let stored = count(done, "stored run");
            return self.note(&format!(
                "fitted the {stored} in {directory} again, with your --fit-range"
            ));
        }
        if runs == 0 {
            let all = if done == 1 {
                "the runs are".to_owned()
            } else {
                format!("all {done} runs are")
            };
            self.note(&format!(
                "nothing to measure: {all} done already, in {directory}"
            ));
            return;
        }
        let after = self.runs_after();
        if done > 0 {
            let about = if after > 0 { "about " } else { "" };
            self.progress(&format!(
                "{done} of {about}{} runs {} done already",
                done + runs + after,
                are(done)
            ));
        }
        if after > 0
            && self
                .whole
                .as_ref()
                .is_some_and(Estimate::wave_has_partitions)
        {
            return self.progress(&format!(
                "starting with {} under network partitions; saving to {directory}",
                count(runs, "run")
            ));
        }
        if after > 0 {
            let jobs = describe_parallelism(jobs, runs + after);
            return self.progress(&format!(
                "about {}, {jobs}; saving to {directory}",
                count(runs + after, "run")
            ));
        }

        let is_worth_saying =
            (jobs.now.is_some() || runs == 1) && plan.duration() >= Duration::from_secs(1);
        let about = match self.estimate(plan) {
            Some(duration) if is_worth_saying => format!(", about {duration}"),
            _ => String::new(),
        };
        self.progress(&format!(
            "{}, {}{about}; saving to {directory}",
            count(runs, "run"),
            describe_parallelism(jobs, runs)
        ));
    }

    /// Notes that the next launch group begins, if the operations of all active runs are over. They then hold up no other run.
    fn note_overlap(&mut self) {
        if self.measuring.is_empty() {
            for (index, bar) in &self.runs {
                self.overlapped.entry(*index).or_insert(bar.elapsed());
            }
        }
    }

    /// Adds a progress bar for a run.
    pub(crate) fn started(&mut self, index: usize, name: &str) {
        if self.finished.remove(&index) {
            self.sweep.inc_length(1);
            // A run that is repeated loses the files to which the report links.
            self.update_report(LiveReport::rewrite);
        }
        self.note_overlap();
        self.measuring.insert(index);
        let mut bar = ProgressBar::hidden()
            .with_style(run_style())
            .with_prefix(name.to_owned());
        if self.has_bars() {
            bar = terminal::bars().insert_before(&self.sweep, bar);
            bar.set_message(Phase::Starting.to_string());
            bar.enable_steady_tick(Duration::from_millis(100));
        }
        self.runs.insert(index, bar);
    }

    /// Removes and returns a run's progress bar.
    fn remove(&mut self, index: usize) -> Option<ProgressBar> {
        let bar = self.runs.remove(&index)?;
        self.overlapped.remove(&index);
        self.measuring.remove(&index);
        bar.finish_and_clear();
        terminal::bars().remove(&bar);
        Some(bar)
    }

    /// Prints a finished run's result, and updates the time estimate and the live report.
    pub(crate) fn completed(&mut self, index: usize, record: &RunRecord) {
        let duration = record.duration().unwrap_or_default();
        let held_up = self.overlapped.get(&index).copied().unwrap_or(duration);
        let overlap = duration.saturating_sub(held_up);
        self.spent += held_up;
        self.finished.insert(index);
        let name = self
            .remove(index)
            .map(|bar| bar.prefix())
            .unwrap_or_default();
        self.sweep.inc(1);
        let (done, all) = (self.finished.len(), self.wave_size);
        let seconds = duration.as_secs_f64();
        self.needs_measurement = false;
        let of_this_group = self
            .runs
            .iter()
            .filter(|(index, _)| !self.overlapped.contains_key(index));
        let running: Vec<Duration> = of_this_group.map(|(_, bar)| bar.elapsed()).collect();
        let each = self.spent.div_f64(done.max(1) as f64);
        let unfinished = all.saturating_sub(done + self.overlapped.len());
        let left = match &mut self.whole {
            Some(whole) => {
                whole.count(record);
                whole
                    .time_left(&running, unfinished, self.jobs, Some(each))
                    .unwrap_or_default()
            }
            None if unfinished == 0 => Duration::ZERO,
            // No later launch group overlaps the end of the last.
            None => time_left(each, &running, unfinished, self.jobs) + overlap,
        };
        self.set_time_left(Some(left));
        // Omit the estimate if it is under a second, or if the bar already shows it.
        let left = Some(left).filter(|left| *left >= Duration::from_secs(1) && !self.has_bars());
        let left = left
            .map(|left| format!("; about {} left", rounded(left)))
            .unwrap_or_default();
        // The waves of one plan share a counter. Its total is an estimate until the search has ended.
        let counter = match self.whole.as_ref().and(self.sweep.length()) {
            Some(total) => format!("{}/{total}", self.sweep.position()),
            None => format!("{done}/{all}"),
        };
        let start = if status_area::is_open() {
            name.clone()
        } else {
            format!("[{counter}] {name}")
        };
        let timing = format!(" ({seconds:.0} s{left})");
        let line = match record.storm() {
            Some(message_count) => {
                format!("{start}: stopped after {} messages", message_count.messages)
            }
            None if !record.is_ok() && self.detail != ProgressDetail::Phases => {
                format!("{start}: {}", brief_failure(record))
            }
            // The figures of a short run are far from those of a full one.
            None if record.is_ok() && name.contains(Wave::SHORT_RUN_REMARK) => {
                format!("{start}: done{timing}")
            }
            None => result_line(
                &start,
                record,
                &timing,
                terminal::columns().unwrap_or(usize::MAX),
            ),
        };
        let is_on_bar = self.hides_runs();
        match &mut self.ticker {
            Some(ticker) if !record.is_ok() => ticker.keep(&line),
            None if !(record.is_ok() && is_on_bar) => self.note(&line),
            _ => {}
        }
        self.update_report(|live| live.update(duration));
    }

    /// A failed update is not fatal: the final report is written when the sweep ends.
    fn update_report(&mut self, update: impl FnOnce(&mut LiveReport) -> anyhow::Result<()>) {
        if let Some(Err(error)) = self.live.as_mut().map(update) {
            log::warn!("the report is not up to date: {error:#}");
        }
    }
}

impl Observer for Screen {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        match event {
            Event::Noted(text) => match &mut self.ticker {
                Some(ticker) if self.begun => ticker.show(text),
                Some(ticker) => ticker.keep(text),
                None => self.note(text),
            },
            Event::Warned(text) => match &mut self.ticker {
                Some(ticker) => ticker.warn(text),
                None => errln!("{text}"),
            },
            Event::Planned(plan) => self.planned(plan)?,
            Event::Started(index, name) => self.started(index, name),
            Event::Entered(index, phase) => {
                if matches!(phase, Phase::Recovery | Phase::Checking) {
                    self.measuring.remove(&index);
                }
                let bar = &self.runs[&index];
                bar.set_message(phase.to_string());
                if self.detail == ProgressDetail::Phases && !self.has_bars() {
                    errln!("{}: {phase}", bar.prefix());
                }
            }
            Event::Paced(jobs, why) => {
                self.jobs = jobs.get();

                let note = match why {
                    Pace::Cost(_) if std::mem::replace(&mut self.has_shown_cost, true) => {
                        return Ok(());
                    }
                    Pace::Cost(cores) => format!(
                        "a run takes {cores:.2} cores: {jobs} at a time for now; --jobs sets another number"
                    ),
                    Pace::Repeated(_) => {
                        format!(
                            "this machine was too busy: {jobs} at a time; late runs are repeated"
                        )
                    }
                };
                if status_area::is_open() {
                    status_area::note(&note);
                } else if self.wave_size > 1 {
                    self.on(Event::Noted(&note))?;
                }
            }
            Event::Completed(index, record) => self.completed(index, record),
            Event::Abandoned(index) => drop(self.remove(index)),
            Event::Ended if self.whole.is_some() => {}
            Event::Ended => self.finish(),
        }
        Ok(())
    }
}

/// Styles the overall bar. Its estimate counts down to `end`, and goes away once that has passed.
fn sweep_style(end: Arc<Mutex<Option<Instant>>>) -> ProgressStyle {
    ProgressStyle::with_template("{prefix}{pos}/{len} runs [{wide_bar}] {elapsed} so far{left}")
        .expect("the template is well-formed")
        .with_key(
            "left",
            move |_: &ProgressState, text: &mut dyn fmt::Write| write_time_left(&end, text),
        )
        .progress_chars("=> ")
}

/// Writes the time until `end`, unless it is unknown or less than a second.
fn write_time_left(end: &Mutex<Option<Instant>>, text: &mut dyn fmt::Write) {
    let end = *end.lock().unwrap_or_else(PoisonError::into_inner);
    let left = end.map(|end| end.saturating_duration_since(Instant::now()));
    if let Some(left) = left.filter(|left| *left >= Duration::from_secs(1)) {
        let _ = write!(text, ", about {} left", rounded(left));
    }
}

fn run_style() -> ProgressStyle {
    ProgressStyle::with_template("{spinner} {prefix}: {msg} ({elapsed})")
        .expect("the template is well-formed")
}

/// Formats a finished run, leaving out the least important metrics until the line fits `width`.
fn result_line(start: &str, record: &RunRecord, timing: &str, width: usize) -> String {
    let shortest = line_with_metrics(start, record, &[Metric::MsgsPerOp, Metric::Max], "");
    let longer = [
        line_with_metrics(start, record, &Metric::PREDICTED, timing),
        line_with_metrics(start, record, &Metric::LIMITED, timing),
        line_with_metrics(start, record, &Metric::LIMITED, ""),
    ];
    longer
        .into_iter()
        .find(|line| line.chars().count() <= width)
        .unwrap_or(shortest)
}

fn line_with_metrics(start: &str, record: &RunRecord, metrics: &[Metric], timing: &str) -> String {
    format!("{start}: {}{timing}", describe(record, metrics))
}

/// Says why a run did not pass, without the details that follow the first clause of its reason.
fn brief_failure(record: &RunRecord) -> String {
    let status = &record.measured.status;
    match first_clause(&record.measured.reason) {
        "" => status.to_string(),
        clause if record.has_lost_values() => clause.to_owned(),
        clause => format!("{status}: {clause}"),
    }
}

fn first_clause(text: &str) -> &str {
    let end = ["; ", ". ", "\n"]
        .into_iter()
        .filter_map(|separator| text.find(separator))
        .min();
    &text[..end.unwrap_or(text.len())]
}

/// Summarizes a run's result in one line.
fn describe(record: &RunRecord, metrics: &[Metric]) -> String {
    if !record.is_ok() {
        return format!("{}: {}", record.measured.status, record.measured.reason);
    }
    let shown = metrics.iter().filter_map(|metric| {
        let value = metric.of(record)?;
        Some(format!(", {} {}", metric.label(), metric.show(value)))
    });
    format!("ok{}", shown.collect::<String>())
}

/// Describes the parallelism of a sweep with `runs` runs, as in "4 at a time".
pub(crate) fn describe_parallelism(jobs: Jobs, runs: usize) -> String {
    match jobs.now {
        None if runs > 1 => "the first one alone, to see how many can run in parallel".to_owned(),
        now => format!("{} at a time", now.unwrap_or(jobs.most).get().min(runs)),
    }
}

/// Formats a duration, rounded to seconds, or rounded up to half minutes above two minutes.
pub fn rounded(duration: Duration) -> String {
    let seconds = duration.as_secs_f64().round() as u64;
    let seconds = if seconds > 120 {
        seconds.next_multiple_of(30)
    } else {
        seconds
    };
    node::durations::format(Duration::from_secs(seconds))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_fits_80_columns() {
        let line = example_line(80);
        assert!(line.len() <= 80 && line.contains("max"), "{line}");
        assert!(example_line(usize::MAX).contains("p95"));
    }

    fn example_line(width: usize) -> String {
        let record = bench_data::examples::example(100, 1);
        result_line(
            "[12/36] node, fanout 24 100 ms #1",
            &record,
            " (14 s)",
            width,
        )
    }

    #[test]
    fn a_brief_failure_leaves_out_the_details() {
        assert_eq!(
            first_clause("318 of 984 values lost; n4 lacks 20. See its log"),
            "318 of 984 values lost"
        );
        assert_eq!(
            first_clause("n1 crashed at 0.4 s. It said: a; b"),
            "n1 crashed at 0.4 s"
        );
    }

    #[test]
    fn long_times_are_rounded() {
        assert_eq!(rounded(Duration::from_millis(59_700)), "1m");
        assert_eq!(rounded(Duration::from_secs(290)), "5m");
        assert_eq!(rounded(Duration::from_secs(7)), "7s");
    }
}
