//! The test loop. `bench-cli test` in all formats, `soak` and the library functions are views of its report.

mod case;
mod report;

use std::time::Instant;

pub use self::case::TestCase;
pub use self::report::{CRASHED_STATUS, RunReport, TestReport, Verdict};
use crate::runner::{self, ExecutedRun, Repetition, TestConfig};

/// The runs of one test command.
#[derive(Clone, Debug)]
pub struct TestPlan {
    pub cases: Vec<TestCase>,
    /// Whether runs that pass get a `run.html`, too.
    pub pages_for_passing_runs: bool,
}

/// Follows a plan as it runs. The methods are listed in the order in which they are called.
pub trait Observer {
    fn case_started(&mut self, _index: usize, _case: &TestCase) {}

    fn run_started(&mut self, _config: &TestConfig) {}

    /// Called once the clock of a run that was to be simulated is certain, with the reason if it fell back
    /// to real time.
    fn clock_decided(&mut self, _config: &TestConfig, _fallback: Option<&str>) {}

    /// Called with the verdict and the full history. For a failed run, the check that its seed repeats it
    /// follows, which can take as long again.
    fn run_judged(&mut self, _report: &RunReport, _run: &ExecutedRun) {}

    fn run_finished(&mut self, _report: &RunReport) {}
}

impl Observer for () {}

impl TestPlan {
    /// Executes the runs in order, until one fails.
    pub fn run(&self, observer: &mut dyn Observer) -> TestReport {
        let mut runs = Vec::new();
        for (index, case) in self.cases.iter().enumerate() {
            observer.case_started(index, case);
            for config in case.configs() {
                let report = self.run_one(case, &config, observer);
                let has_failed = report.verdict != Verdict::Passed;
                runs.push(report);
                if has_failed {
                    return TestReport { runs };
                }
            }
        }
        TestReport { runs }
    }

    fn run_one(&self, case: &TestCase, config: &TestConfig, observer: &mut dyn Observer) -> RunReport {
        observer.run_started(config);
        let started = Instant::now();
        let run = runner::execute(config, &mut |fallback| observer.clock_decided(config, fallback));
        let mut report = RunReport::new(case, &run);
        if report.verdict != Verdict::Passed || self.pages_for_passing_runs {
            report.write_page(&run);
        }
        report.elapsed = started.elapsed();
        observer.run_judged(&report, &run);
        if report.verdict.blames_node() {
            report.repetition = Some(run.check_repetition());
        }
        if let Some(Repetition::Interrupted(signal)) = report.repetition {
            report.signal = Some(signal);
        }
        observer.run_finished(&report);
        report
    }
}
