//! What a sweep says about the versions before it.

use std::path::Path;

use bench_analysis::Proof;
use bench_analysis::compare::answers::{
    ComparisonBasis, DesignAtBest, NoAnswer, Unpaired, changes,
};
use bench_analysis::compare::versions::GridChange;
use bench_analysis::{Conclusions, SweepRuns, View, conclude};
use bench_data::spec::{Limits, SweepSpec};
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_report::block::{BlockPart, Ending, Step};
use bench_report::sentences::{answer, change};
use bench_sweep::campaign::sweep::version_switch::WantedRuns;
use bench_sweep::store::versions::{Flaw, Member, VersionHistory};

use super::progress::Screen;

const LAST_VERSION: &str = "the last version";

/// The earlier versions of a sweep, the latest first.
pub(crate) struct Earlier {
    versions: Vec<Version>,
}

struct Version {
    /// [`LAST_VERSION`], or the name of its folder.
    name: String,
    runs: SweepRuns,
    /// Whether it has the engine and the settings of the new sweep.
    is_alike: bool,
    /// Whether it also has the same code, so that it is no other version.
    is_repeated: bool,
    /// Whether the new sweep may start its search where this one has ended.
    lends_answer: bool,
}

impl Version {
    fn in_simulated_time(&self) -> Option<Version> {
        let runs = SweepRuns::clone(self.runs.simulated()?);
        Some(Version {
            name: self.name.clone(),
            runs,
            ..*self
        })
    }
}

impl Earlier {
    /// Leaves out what cannot be read, since the new sweep does not need it. If that sweep `replaces` the last
    /// version, no other is called so.
    pub fn read(history: &VersionHistory, wanted: WantedRuns<'_>, replaces: bool) -> Earlier {
        Earlier::new(
            history,
            wanted.spec,
            |member| wanted.repeats(member),
            replaces,
        )
    }

    /// Reads the versions before the stored sweep of `spec`.
    pub fn of_stored(history: &VersionHistory, spec: &SweepSpec) -> Earlier {
        let repeats = |member: &Member| member.is_like(spec) && history.has_same_code(member);
        Earlier::new(history, spec, repeats, false)
    }

    fn new(
        history: &VersionHistory,
        spec: &SweepSpec,
        repeats: impl Fn(&Member) -> bool,
        replaces: bool,
    ) -> Earlier {
        /// Each takes time to read, and few want to compare with a much older one.
        const MAX_VERSIONS: usize = 8;
        let mut versions = Vec::new();
        let mut has_later_version = replaces;
        for member in history.earlier.iter().rev().take(MAX_VERSIONS) {
            let is_repeated = repeats(member);
            let is_last = !has_later_version;
            has_later_version |= !is_repeated;

            if Flaw::find_replaced(&member.stored).is_some() {
                continue;
            }
            let runs = match member.stored.runs() {
                Ok(runs) => runs,
                Err(error) => {
                    let folder = member.stored.path().display();
                    log::debug!("the version in {folder} is ignored: {error:#}");
                    continue;
                }
            };
            // Its rows were not measured at the values that they name.
            if Proof::new(&runs).ignored_parameter().is_some() {
                continue;
            }
            versions.push(Version {
                name: if is_last {
                    LAST_VERSION.to_owned()
                } else {
                    folder_name(member)
                },
                runs,
                is_alike: member.is_like(spec),
                is_repeated,
                lends_answer: member.is_moved_aside || history.series.is_none(),
            });
        }
        Earlier { versions }
    }

    /// Keeps only what the versions have found in simulated time, since two engines are never compared.
    pub fn in_simulated_time(&self) -> Earlier {
        Earlier {
            versions: self
                .versions
                .iter()
                .filter_map(Version::in_simulated_time)
                .collect(),
        }
    }

    fn alike(&self) -> impl Iterator<Item = &Version> {
        self.versions.iter().filter(|version| version.is_alike)
    }

    pub fn answer_ms(&self, limits: &[Limits]) -> Option<u64> {
        let mut lenders = self.alike().filter(|version| version.lends_answer);
        lenders
            .find_map(|version| DesignAtBest::new(&version.runs, limits.last()?).ok())?
            .timeout_ms
    }

    /// Prints the figures of the source as it was written, so that they stand beside the first ones of the new code.
    pub fn announce(&self, screen: &Screen) {
        let Some(Version { name, runs, .. }) = self
            .alike()
            .find(|version| !version.is_repeated && !version.runs.grid().is_empty())
        else {
            return;
        };
        let mut shown = runs.as_written();
        if shown.is_empty() {
            shown.extend(
                runs.grid()
                    .iter()
                    .filter(|row| row.run.configuration() == runs.grid()[0].run.configuration()),
            );
        }
        if shown.iter().any(|run| run.is_ok()) {
            let timeout = shown[0]
                .batch_timeout_ms()
                .map(|ms| format!(", at {ms} ms"))
                .unwrap_or_default();
            screen.progress(&answer::medians(&format!("{name}{timeout}"), &shown));
        }
    }

    /// Says in the last block what the edit has changed.
    pub fn add_change(&self, ending: &mut Ending, now: &Conclusions<'_>, directory: &Path) {
        if self.versions.iter().all(|version| version.is_repeated) {
            return;
        }

        *ending = std::mem::take(ending).with_change(self.change(now).as_deref());
        let command = CommandLine::new("plot")
            .with_operand(directory)
            .with_switch("--versions");
        ending.closing.push(BlockPart::Step(Step::Literal(
            "Compare",
            command.render(Reader::User),
        )));
    }

    /// Words the change from the last version, if both are plain grids, and otherwise from the latest version that has an
    /// answer to the same question, or else the same timeout.
    pub fn change(&self, now: &Conclusions<'_>) -> Option<String> {
        if let Some(last) = self.alike().find(|version| !version.is_repeated)
            && let Some(tests) = GridChange::new(&last.runs, now.runs())
        {
            let before = conclude(&last.runs, View::new(now.limits()));
            let changes = changes(&last.runs, now.runs(), now.limits()).unwrap_or_default();
            let line = change::of_grids(&tests, (&before, now), &changes);
            return Some(format!("The change since {}: {line}", last.name));
        }
        let mut pairs = Vec::new();
        for version in self.versions.iter().filter(|version| !version.is_repeated) {
            let changes = changes(&version.runs, now.runs(), now.limits());
            let is_best = changes
                .as_ref()
                .is_ok_and(|changes| changes[0].basis == ComparisonBasis::Answers);
            // A storm has no pair, but it is what the edit has ended.
            let is_storm = matches!(changes, Err(Unpaired::Before(NoAnswer::Storm(_))));
            pairs.push((version, changes));
            if is_best || is_storm {
                pairs.drain(..pairs.len() - 1);
                break;
            }
        }
        match pairs
            .iter()
            .find(|(_, changes)| changes.is_ok())
            .or(pairs.first())?
        {
            (version, Ok(changes)) => change::line(changes)
                .map(|line| format!("The change since {}: {line}", version.name)),
            (version, Err(unpaired)) => Some(format!(
                "There is no comparison: {}",
                unpaired.describe([&version.name, "this one"])
            )),
        }
    }
}

fn folder_name(member: &Member) -> String {
    member
        .folder
        .file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}
