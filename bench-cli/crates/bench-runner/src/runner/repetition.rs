//! Checks that a seed reproduces its run.

use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::time::{Duration, Instant};
use std::{fs, io};

use bench_evidence::config::TestConfig;
use bench_evidence::config::Verbosity;
use bench_evidence::error::RunError;
use bench_evidence::judge::{Cause, Findings};
use bench_evidence::options::engine::ClockKind;
use bench_evidence::store::Store;
use bench_evidence::store::log::Log;
use bench_harness::history;
use rustix::process::Signal;

use super::attempt::{self, Testbed};
use super::{ExecutedRun, HISTORY_FILE, driver, with_data_folder};
use crate::process::orphans;
use crate::signals::CaughtSignals;

/// The time limit of the second run. If it is reached, only the history so far is compared.
const MAX_DURATION: Duration = Duration::from_secs(20);

/// Whether running again with the same seed reproduced a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reproducibility {
    /// A second run had the same history.
    Exact,
    /// A second run had a different history or outcome.
    Differs,
    /// The run used real time, which no seed reproduces.
    RealTime,
    /// There was no second run, or it was cut short before any difference.
    Unchecked,
    /// A signal ended the second run.
    Interrupted(Signal),
}

impl ExecutedRun {
    /// Executes the run again, silently, and compares the histories. Leaves the store as it was.
    pub fn check_repetition(&self) -> Reproducibility {
        if self.spec.clock == ClockKind::Real {
            return Reproducibility::RealTime;
        }
        let is_about_node = !self.evidence.findings.has(&Cause::Runner);
        // Skip the check for runs that are part of a sweep, since nobody would see its result.
        if !is_about_node || orphans::is_marked() {
            return Reproducibility::Unchecked;
        }
        let Some(first) = &self.directory else {
            return Reproducibility::Unchecked;
        };
        let checked = || -> Result<Reproducibility, RunError> {
            // Catch signals until the temporary run directory is removed.
            let signals = CaughtSignals::catch()?;
            // Use a sibling of the first run's directory: a DATA_DIR of another length would shift the node's
            // memory addresses.
            let repetition = attempt::until_exact(&self.spec, |testbed| {
                let store =
                    Store::create_unlinked(&self.spec.directory, self.spec.settings.workload)?;
                let repetition = self.compare(first, &store, testbed);
                fs::remove_dir_all(store.path())?;
                repetition
            });
            signals
                .arrived()
                .map(Reproducibility::Interrupted)
                .map_or(repetition, Ok)
        };
        checked().unwrap_or_else(|error| {
            log::warn!("cannot check that the run repeats: {error}");
            Reproducibility::Unchecked
        })
    }

    fn compare(
        &self,
        first: &Path,
        store: &Store,
        testbed: &Testbed,
    ) -> Result<Reproducibility, RunError> {
        let verbosity = Verbosity {
            silent: true,
            ..Verbosity::default()
        };
        let spec = with_data_folder(
            &TestConfig {
                verbosity,
                ..self.spec.clone()
            },
            &self.control,
            store,
        )?;
        let mut log = Log::create(&store.file("jepsen.log"), verbosity)?;
        let mut recording = super::Recording::default();
        let deadline = Instant::now() + MAX_DURATION;
        let again = driver::drive(
            &spec,
            &self.control,
            store,
            &mut log,
            &mut recording,
            Some(deadline),
            testbed,
        );
        orphans::end_run(store.path());
        let is_cut = match &again {
            Err(RunError::Interrupted(signal)) => return Ok(Reproducibility::Interrupted(*signal)),
            Err(RunError::NotSimulated(_)) => return Ok(Reproducibility::Differs),
            again => again
                .as_ref()
                .is_err_and(|error| Findings::from_error(error).has(&Cause::Runner)),
        };
        store.write_with(HISTORY_FILE, |out| {
            history::file::write_edn(&recording.history, out)
        })?;
        Ok(
            match overlap(&first.join(HISTORY_FILE), &store.file(HISTORY_FILE))? {
                Overlap::Whole | Overlap::Prefix if is_cut => Reproducibility::Unchecked,
                Overlap::Whole if again.is_ok() == self.result.is_ok() => Reproducibility::Exact,
                _ => Reproducibility::Differs,
            },
        )
    }
}

/// The result of comparing two files line by line.
#[derive(Debug, PartialEq, Eq)]
enum Overlap {
    Whole,
    /// The second file is a proper prefix of the first.
    Prefix,
    Diverges,
}

/// Compares two files line by line, since a history may be gigabytes long.
fn overlap(first: &Path, second: &Path) -> io::Result<Overlap> {
    let mut expected = BufReader::new(File::open(first)?).lines();
    for line in BufReader::new(File::open(second)?).lines() {
        if expected.next().transpose()? != Some(line?) {
            return Ok(Overlap::Diverges);
        }
    }
    Ok(if expected.next().is_some() {
        Overlap::Prefix
    } else {
        Overlap::Whole
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_history_that_is_cut_short_does_not_diverge() {
        let folder = tempfile::tempdir().expect("a folder");
        let [first, second] = ["first", "second"].map(|name| folder.path().join(name));
        fs::write(&first, "a\nb\n").expect("a file");
        for (text, expected) in [
            ("a\nb\n", Overlap::Whole),
            ("a\n", Overlap::Prefix),
            ("b\n", Overlap::Diverges),
            ("a\nb\nc\n", Overlap::Diverges),
        ] {
            fs::write(&second, text).expect("a file");
            assert_eq!(
                overlap(&first, &second).expect("two files"),
                expected,
                "{text:?}"
            );
        }
    }
}
