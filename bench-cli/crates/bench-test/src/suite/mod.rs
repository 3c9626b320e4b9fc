//! The loop that executes the runs of a test. `bench-cli test`, `soak` and the library functions all produce
//! their output from its report.

mod active_stalls;
pub(crate) mod anchor;
mod case;
mod disk;
mod idle_entries;
mod injections;
mod performance;
pub(crate) mod plan_file;
mod problems;
mod report;
pub mod roster;
mod unverified;
mod verdict;

use std::time::Instant;

use bench_evidence::config::TestConfig;
use bench_evidence::store;
use bench_runner::runner::{self, ExecutedRun, Reproducibility, RunControl};

pub use self::case::TestCase;
use self::disk::DiskWatch;
pub(crate) use self::disk::Keep;
pub use self::report::{RunReport, TestReport};
pub(crate) use self::verdict::STALE_STATUS;
pub use self::verdict::{CRASHED_STATUS, SuiteVerdict};

/// The runs of one test command.
#[derive(Clone, Debug)]
pub struct TestSuite {
    pub cases: Vec<TestCase>,
    /// Whether runs that pass get a `run.html`, too.
    pub(crate) pages_for_passing_runs: bool,
    pub(crate) keep: Keep,
}

/// Receives progress callbacks while a suite runs. The methods are listed in the order in which they are
/// called.
pub trait SuiteObserver {
    fn case_started(&mut self, _index: usize, _case: &TestCase) {}

    fn run_started(&mut self, _config: &TestConfig) {}

    /// Called once it is known whether a run can use simulated time as requested. If it cannot, `fallback` is
    /// the reason why it uses real time instead.
    fn clock_decided(&mut self, _config: &TestConfig, _fallback: Option<&str>) {}

    /// Called when a run has been judged, with its report and full history. A failed run is then repeated to
    /// check that its seed reproduces it, which can take as long as the run itself.
    fn run_judged(&mut self, _report: &RunReport, _run: &ExecutedRun) {}

    fn run_finished(&mut self, _report: &RunReport) {}
}

impl SuiteObserver for () {}

impl TestSuite {
    /// Executes the runs in order. A failure skips the remaining runs of its challenge, but not other
    /// challenges.
    pub fn run(&self, observer: &mut dyn SuiteObserver) -> TestReport {
        let (mut runs, mut disk) = (Vec::<RunReport>::new(), DiskWatch::default());
        for (index, case) in self.cases.iter().enumerate() {
            if let Some(failed) = runs
                .last()
                .filter(|run| run.verdict != SuiteVerdict::Passed)
            {
                let would_fail_again = !failed.verdict.blames_node()
                    && failed.case.config.node.bin == case.config.node.bin;
                if failed.signal.is_some() {
                    break;
                } else if would_fail_again || failed.case.challenge_name() == case.challenge_name()
                {
                    continue;
                }
            }
            observer.case_started(index, case);
            for (done, config) in (0..).zip(case.configs()) {
                let last = match runs.last() {
                    Some(run) if done > 0 => run.directory.as_deref(),
                    _ => None,
                };
                disk.check(self, index, done, last);
                let report = self.run_one(case, &config, observer);
                let has_failed = report.verdict != SuiteVerdict::Passed;
                runs.push(report);
                if has_failed {
                    break;
                }
            }
        }
        TestReport { runs }
    }

    fn run_one(
        &self,
        case: &TestCase,
        config: &TestConfig,
        observer: &mut dyn SuiteObserver,
    ) -> RunReport {
        observer.run_started(config);
        let started = Instant::now();
        let control = RunControl {
            plan: case.plan.clone(),
            is_strict: case.is_strict(),
            ..RunControl::default()
        };
        let run = runner::execute(config, &control, &mut |fallback| {
            observer.clock_decided(config, fallback)
        });
        let mut report = RunReport::new(case, &run);
        let discarded = if self.keep.keeps(report.verdict) {
            None
        } else {
            report.directory.take()
        };
        report.write_files(
            &run,
            report.verdict != SuiteVerdict::Passed || self.pages_for_passing_runs,
        );
        report.elapsed = started.elapsed();
        observer.run_judged(&report, &run);
        if report.verdict.blames_node() {
            report.repetition = Some(run.check_repetition());
        }
        if let Some(Reproducibility::Interrupted(signal)) = report.repetition {
            report.signal = Some(signal);
        }
        if let Some(Err(error)) = discarded.as_deref().map(store::remove_run) {
            log::warn!("{error}");
        }
        observer.run_finished(&report);
        report
    }
}
