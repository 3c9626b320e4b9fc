//! The account of a search: it receives the judgement of each run, and alone gives the search's answer.

use std::io;
use std::path::Path;

use bench_evidence::judge::{Answer, Class, Finding, Judgement, Weight};
use bench_harness::plural::count;
use bench_runner::program::folder::TemporaryFolder;
use bench_runner::runner::ExecutedRun;

use super::exercised::Exercised;
use crate::suite::{RunReport, TestCase};

/// A run whose files are still in their scratch folder.
pub(super) struct ScratchRun {
    /// The test that repeats the run.
    pub(crate) case: TestCase,
    pub(crate) run: ExecutedRun,
    pub(crate) folder: TemporaryFolder,
}

impl ScratchRun {
    /// Moves the run into the store in `directory`, with its plan and its page. If that fails, the report says so.
    pub(crate) fn store(mut self, directory: &Path) -> RunReport {
        let kept: io::Result<()> = self.run.keep(self.folder.path(), directory);
        let mut report = RunReport::new(&self.case, &self.run);
        match kept {
            Ok(()) => report.write_files(&self.run, true),
            Err(error) => {
                report.page = Some(Err(format!("The files of this run are missing: {error}")))
            }
        }
        report
    }
}

/// Runs that have something in common, with the first of them.
#[derive(Default)]
pub struct RunGroup {
    pub runs: u64,
    first: Option<(Finding, Option<ScratchRun>)>,
    /// The stored report of the first run, once the search is over.
    pub report: Option<RunReport>,
}

impl RunGroup {
    fn add(&mut self, finding: &Finding, run: &mut Option<ScratchRun>) {
        self.runs += 1;
        self.first
            .get_or_insert_with(|| (finding.clone(), run.take()));
    }

    pub fn finding(&self) -> Option<&Finding> {
        self.first.as_ref().map(|(finding, _)| finding)
    }
}

#[derive(Default)]
pub struct Ledger {
    pub passed: u64,
    /// Those of the passed runs that have a warning about the node.
    pub warned: RunGroup,
    /// Runs that were too small for some check, or in which a node's output was not read to the end.
    pub partial: RunGroup,
    /// Runs with a finding that the search's own faults may explain.
    pub doubted: RunGroup,
    /// Runs in which the node may be at fault, or could not be tested as it was asked.
    pub unresolved: RunGroup,
    pub(super) exercised: Exercised,
    /// Whether any run has checked something and passed, wholly or in part.
    has_pass: bool,
    has_failure: bool,
}

/// The answer of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SearchAnswer {
    Pass,
    Fail,
    /// Holds the reason.
    Undecided(String),
    /// No run could be judged at all.
    NothingJudged(String),
}

impl Ledger {
    /// Counts a run, and takes it if it is the first of its tally.
    pub(super) fn add(&mut self, judgement: &Judgement, run: &mut Option<ScratchRun>) {
        let of_class = |class| {
            judgement
                .findings()
                .iter()
                .find(|finding| finding.class == class)
        };
        match judgement.answer() {
            Answer::Fail(_) => self.has_failure = true,
            Answer::Undecided(finding) => match finding.weight() {
                Weight::Expected => self.partial.add(finding, run),
                Weight::Run => self.doubted.add(finding, run),
                Weight::Search => self.unresolved.add(finding, run),
            },
            Answer::Pass(_) => {
                self.has_pass = true;
                match of_class(Class::Inconclusive) {
                    Some(finding) => self.partial.add(finding, run),
                    None => self.passed += 1,
                }
                of_class(Class::Warning)
                    .into_iter()
                    .for_each(|finding| self.warned.add(finding, run));
            }
        }
    }

    /// Returns the number of runs so far.
    pub(crate) fn runs(&self) -> u64 {
        self.passed
            + self.partial.runs
            + self.doubted.runs
            + self.unresolved.runs
            + u64::from(self.has_failure)
    }

    /// Stores the first run of each tally in `directory`, so that a command can repeat it.
    pub(super) fn store_examples(&mut self, directory: &Path) {
        for tally in [
            &mut self.partial,
            &mut self.warned,
            &mut self.doubted,
            &mut self.unresolved,
        ] {
            tally.report = tally
                .first
                .as_mut()
                .and_then(|(_, run)| run.take())
                .map(|run| run.store(directory));
        }
    }

    pub fn answer(&self) -> SearchAnswer {
        let first = [&self.unresolved, &self.doubted, &self.partial]
            .into_iter()
            .find_map(RunGroup::finding);
        let why = first.map_or_else(|| "no run has ended".to_owned(), Finding::with_doubt);
        let decided = self.passed + self.partial.runs;
        match () {
            () if self.has_failure => SearchAnswer::Fail,
            () if self.unresolved.runs > 0 => SearchAnswer::Undecided(why),
            () if !self.has_pass => SearchAnswer::NothingJudged(why),
            () if self.doubted.runs > decided => SearchAnswer::Undecided(format!(
                "{} of {} could not be judged",
                self.doubted.runs,
                count(self.runs() as usize, "run")
            )),
            () => self
                .exercised
                .gap()
                .map_or(SearchAnswer::Pass, SearchAnswer::Undecided),
        }
    }
}

#[cfg(test)]
mod tests {
    use bench_evidence::judge::{Cause, Circumstance, Evidence, Policy, judge};
    use bench_harness::checker::Validity;

    use super::*;

    /// Returns the answer after runs that are passed, too small, doubted, unresolved or failed, by their first letters.
    fn answer(runs: &str) -> SearchAnswer {
        let mut ledger = Ledger::default();
        for kind in runs.chars() {
            let (causes, circumstance) = match kind {
                'p' => (vec![], Circumstance::SmallRun),
                's' => (vec![Cause::NeverSucceeded], Circumstance::SmallRun),
                'd' => (vec![Cause::MissingValues], Circumstance::SlowNetwork),
                'u' => (vec![Cause::Crash], Circumstance::Polling),
                _ => (vec![Cause::Crash], Circumstance::SmallRun),
            };
            let checked = u64::from(kind != 's');
            let mut evidence = Evidence {
                validity: Some(Validity::Valid),
                checked,
                ..Evidence::default()
            };
            evidence
                .findings
                .extend(causes.into_iter().map(|cause| Finding::new(cause, "")));
            ledger.add(
                &judge(&evidence.under(circumstance, true), Policy::SEARCH),
                &mut None,
            );
        }
        assert_eq!(ledger.runs(), runs.len() as u64);
        ledger.answer()
    }

    #[test]
    fn passed_runs_outweigh_only_doubts_that_the_search_has_caused() {
        assert!(
            ["p", "pssss", "ppdd"]
                .iter()
                .all(|runs| answer(runs) == SearchAnswer::Pass)
        );
        assert!(
            ["pdd", "ppppu"]
                .iter()
                .all(|runs| matches!(answer(runs), SearchAnswer::Undecided(_)))
        );
        assert!(
            ["", "sss", "d"]
                .iter()
                .all(|runs| matches!(answer(runs), SearchAnswer::NothingJudged(_)))
        );
        assert_eq!(answer("ppuf"), SearchAnswer::Fail);
    }
}
