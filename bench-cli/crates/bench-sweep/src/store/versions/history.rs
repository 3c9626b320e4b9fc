//! Finds the earlier versions of a sweep, among the folders beside it.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bench_data::spec::SweepSpec;
use bench_data::spec::compatibility::differences;
use bench_data::spec::description::SourceTable;
use bench_data::spec::parameter::RUN_LENGTH;
use bench_source::Source;

use super::{Flaw, IsReport, Relocation, Version};
use crate::store::code::{Code, TodaysCode};
use crate::store::sameness::Sameness;
use crate::store::{Snapshot, folder, upgrade};

/// A sweep's folder, and the versions before it.
#[derive(Clone, Debug)]
pub struct VersionHistory {
    /// If the user's path is a symbolic link, this is its target, so that all versions stay on one disk.
    pub latest: PathBuf,
    /// What that folder held when the versions were read.
    pub stored: Arc<Snapshot>,
    /// See [`Version::series`].
    pub series: Option<String>,
    /// Oldest first.
    pub earlier: Vec<Member>,
    /// The copies that `--drop-timeout` has left, oldest first.
    pub archives: Vec<Member>,
    /// The last sweep of the series, if the user has named an earlier one.
    pub successor: Option<PathBuf>,
}

#[derive(Clone, Debug)]
pub struct Member {
    pub folder: PathBuf,
    pub stored: Arc<Snapshot>,
    pub(crate) version: Version,
    pub spec: SweepSpec,
    /// Whether bench-cli is known to have moved it aside. Any other is only shown and compared with.
    pub is_moved_aside: bool,
}

impl Member {
    /// Returns `None` if `folder` has no sweep that can be read.
    pub(in crate::store) fn read_sweep(folder: &Path) -> Option<(Arc<Snapshot>, SweepSpec)> {
        let stored = Snapshot::read(folder).ok()?;
        let spec = stored.intact_spec()?.clone();
        Some((Arc::new(stored), spec))
    }

    /// Returns whether it has the node's path, the engine and the settings of `spec`.
    pub fn is_like(&self, spec: &SweepSpec) -> bool {
        settings_that_differ(&self.spec, spec).is_empty()
    }
}

impl VersionHistory {
    /// Reads the versions before the `stored` sweep, which need not exist. `is_named` is false for a new folder
    /// that the user has not named, and then `wanted` tells whose sweep it will be.
    pub fn read(stored: &Snapshot, is_named: bool, wanted: Option<&SweepSpec>) -> VersionHistory {
        let latest = resolved(stored.path());
        let version = Version::read(&latest);
        let name = file_name(&latest);
        let series = match &version {
            _ if !is_named => None,
            Some(Version { series, number, .. })
                if series.is_none() || is_numbered(&name, *number) =>
            {
                series.clone()
            }
            None if upgrade::versions::is_generated_name(&name) => None,
            _ => Some(name),
        };
        let spec = stored.intact_spec().or(wanted);
        let mut history = VersionHistory {
            stored: stored.share_as(&latest),
            latest,
            series,
            earlier: Vec::new(),
            archives: Vec::new(),
            successor: None,
        };
        let siblings = history.siblings();
        history.earlier = siblings
            .iter()
            .filter_map(|sibling| history.stored_member(sibling, spec))
            .collect();
        let mut released = Vec::from_iter(
            siblings
                .iter()
                .filter_map(|sibling| upgrade::versions::unmarked_member(&history, sibling, spec)),
        );
        history.earlier.append(&mut released);
        history.align_times_with_numbers();
        history.earlier.sort_by(|a, b| {
            order(&a.version)
                .cmp(&order(&b.version))
                .then(a.folder.cmp(&b.folder))
        });
        (history.archives, history.earlier) = std::mem::take(&mut history.earlier)
            .into_iter()
            .partition(|member| Version::is_archive_in(&member.folder));
        // Longer runs give other figures for the same code, so they have a line of versions of their own.
        if let Some(spec) = spec {
            history.earlier.retain(|member| {
                member.is_moved_aside || !differ_only_in_length(&member.spec, spec)
            });
        }
        // The user may name any version, and means those before it.
        if let Some(version) = version.filter(|version| {
            is_numbered(&file_name(&history.latest), version.number) || version.series.is_none()
        }) {
            history.successor = history.last_after(&version);
            history
                .earlier
                .retain(|member| order(&member.version) < order(&version));
        }
        history
    }

    /// Makes no version older than one with a lower number. Its `version.toml` may be damaged, or restored by git.
    fn align_times_with_numbers(&mut self) {
        self.earlier.sort_by_key(|member| member.version.number);

        let mut time = None;
        for Member { version, .. } in &mut self.earlier {
            if version.number.is_some() {
                time = time.max(version.latest_since_us);
                version.latest_since_us = time;
            }
        }
    }

    fn last_after(&self, version: &Version) -> Option<PathBuf> {
        if version.number.is_some() {
            let folder = self.latest.with_extension("");
            return Snapshot::read(&folder).ok()?.has_runs().then_some(folder);
        }
        let last = self.earlier.last()?;
        (order(&last.version) > order(version)).then(|| last.folder.clone())
    }

    fn siblings(&self) -> Vec<PathBuf> {
        let entries = folder::files_in(&Path::new(".").join(self.latest.with_file_name("")));
        let mut siblings: Vec<PathBuf> = entries
            .iter()
            .filter_map(|entry| Some(self.latest.with_file_name(entry.file_name()?)))
            .collect();
        siblings.retain(|sibling| sibling.file_name() != self.latest.file_name());
        siblings
    }

    /// Returns `sibling` if its `version.toml` says that it belongs here.
    fn stored_member(&self, sibling: &Path, latest: Option<&SweepSpec>) -> Option<Member> {
        let version = Version::read(sibling)?;
        // The user may have renamed a whole series, or one version of it.
        let is_moved_aside = version.number.is_some() && self.number_of(sibling) == version.number;
        if !is_moved_aside && version.series != self.series {
            return None;
        }

        let (stored, spec) = Member::read_sweep(sibling)?;
        let is_member = match &self.series {
            _ if is_moved_aside => true,
            Some(_) => !is_numbered(&file_name(sibling), version.number),
            None => latest.is_some_and(|latest| is_same_program(latest, &spec)),
        };
        is_member.then(|| Member {
            folder: sibling.to_owned(),
            stored,
            version,
            spec,
            is_moved_aside,
        })
    }

    /// Returns N if `sibling` is named `LATEST.vN`.
    pub(in crate::store) fn number_of(&self, sibling: &Path) -> Option<u64> {
        let number = sibling
            .extension()?
            .to_str()?
            .strip_prefix('v')?
            .parse::<u32>()
            .ok()?
            .into();
        (self.folder_with(number) == sibling).then_some(number)
    }

    fn folder_with(&self, number: u64) -> PathBuf {
        let mut name = self.latest.file_name().unwrap_or_default().to_owned();
        name.push(format!(".v{number}"));
        self.latest.with_file_name(name)
    }

    /// Returns the folder that the latest sweep gets when it becomes an earlier version.
    pub fn next_folder(&self) -> PathBuf {
        self.folder_with(self.next_number())
    }

    /// Plans the move of the latest sweep to the [next folder](VersionHistory::next_folder).
    pub(crate) fn archival(&self, is_report: IsReport) -> Relocation {
        self.to_next_folder(false, is_report)
    }

    /// Plans a copy of the latest sweep in the [next folder](VersionHistory::next_folder), as an archive.
    pub(crate) fn copy_as_archive(&self, is_report: IsReport) -> Relocation {
        self.to_next_folder(true, is_report).into_copy()
    }

    fn to_next_folder(&self, archive: bool, is_report: IsReport) -> Relocation {
        let version = Version {
            series: self.series.clone(),
            number: Some(self.next_number()),
            archive,
            ..Version::read(&self.latest).unwrap_or_default()
        };
        Relocation::new(&self.latest, &self.next_folder(), version, is_report)
    }

    /// Returns a number above all whose names are taken, by a version or by anything else.
    pub(crate) fn next_number(&self) -> u64 {
        self.siblings()
            .iter()
            .filter_map(|sibling| self.number_of(sibling))
            .max()
            .map_or(1, |last| last + 1)
    }

    /// Iterates over the versions that may become the latest again, the most recent first.
    pub(crate) fn moved_aside(&self) -> impl Iterator<Item = &Member> {
        self.earlier
            .iter()
            .rev()
            .filter(|member| member.is_moved_aside)
    }

    /// Returns what a version has found out about this very `source`. Returns `None` for new code.
    pub fn findings_on(&self, source: &mut Source) -> Option<SourceTable> {
        std::iter::once(&self.stored)
            .chain(self.moved_aside().map(|member| &member.stored))
            .find(|sweep| is_of_source(sweep, source))
            .and_then(|sweep| sweep.build().source.clone())
    }

    /// Finds an earlier version of this very `source` that has varied no constant but the timeout.
    pub(crate) fn version_without_constants(&self, source: &mut Source) -> Option<PathBuf> {
        self.moved_aside()
            .filter(|member| member.spec.grid.users().next().is_none())
            .find(|member| is_of_source(&member.stored, source))
            .map(|member| member.folder.clone())
    }

    /// Returns the version that has just left the latest folder, if the sweep that was to replace it has not begun. Its
    /// command has then failed or was killed, and the next one continues from the same sweep.
    pub fn version_being_replaced(&self) -> Option<&Snapshot> {
        let is_reserved = Version::read(&self.latest)
            .is_some_and(|version| version.digest.is_none())
            && !self.stored.file().exists()
            && !self.stored.has_runs();
        if !is_reserved {
            return None;
        }
        Some(&self.moved_aside().next()?.stored)
    }

    /// Returns whether the latest sweep has runs of a user's node, but no list of its files.
    pub fn lacks_list(&self) -> bool {
        let stored = &self.stored;
        let of_rows = || Some(stored.rows().ok()?.first()?.run.node.clone());
        let of_spec = stored.intact_spec().map(|spec| spec.node.clone());
        (of_spec.or_else(of_rows)).is_some_and(|node| node != bench_data::spec::Node::Bundled)
            && stored.has_runs()
            && stored.node_files().is_none()
    }

    /// Returns whether the latest sweep can go on only as a new version, whatever the command.
    pub fn needs_new_version(&self) -> bool {
        self.lacks_list() || Flaw::find_cut_short(&self.stored).is_some()
    }

    /// Returns whether `member` has measured the code of the latest sweep.
    pub fn has_same_code(&self, member: &Member) -> bool {
        Code::read(&member.stored).compare(&Code::read(&self.stored)) == Sameness::Same
    }

    /// Lists all versions that have runs of known code, the current one last. Of those that
    /// put the same question to the same code, it has only the last.
    pub fn distinct(&self) -> Vec<Arc<Snapshot>> {
        let earlier = self
            .earlier
            .iter()
            .filter(|member| member.stored.has_runs());
        let earlier = earlier.map(|member| Measurement::read(&member.stored));
        let latest = Measurement::read(&self.stored);

        let mut distinct: Vec<Measurement<'_>> = Vec::new();
        for later in earlier.chain([latest]).flatten() {
            distinct.retain(|earlier| !later.repeats(earlier));
            distinct.push(later);
        }
        distinct
            .iter()
            .map(|measurement| measurement.stored.share())
            .collect()
    }
}

/// Returns whether the `stored` sweep has measured this very `source`, or `None` if it has no source. This
/// selects the constants that the sweep has varied.
pub(crate) fn has_measured_source(stored: &Snapshot, source: &mut Source) -> Option<bool> {
    let table = stored.build().source.as_ref()?;
    if source.select(&[], &table.vary).is_err() {
        return Some(false);
    }
    let today = TodaysCode::unstarted(crate::store::code::Entry::Source(source));
    Some(Code::read(stored).compare_with_today(&today) == Sameness::Same)
}

fn is_of_source(stored: &Snapshot, source: &mut Source) -> bool {
    has_measured_source(stored, source) == Some(true) && Flaw::find_replaced(stored).is_none()
}

/// What tells one version from another. It is read once for each folder.
struct Measurement<'a> {
    stored: &'a Snapshot,
    code: Code,
}

impl<'a> Measurement<'a> {
    /// Returns `None` if the rows may be those of other code.
    fn read(stored: &'a Snapshot) -> Option<Measurement<'a>> {
        Flaw::find_replaced(stored).is_none().then(|| Measurement {
            stored,
            code: Code::read(stored),
        })
    }

    /// Returns whether this makes `earlier` needless in a table of versions.
    fn repeats(&self, earlier: &Measurement<'_>) -> bool {
        let (Some(before), Some(after)) = (earlier.stored.intact_spec(), self.stored.intact_spec())
        else {
            return false;
        };
        (self.stored.has_rows() || !earlier.stored.has_rows())
            && earlier.code.compare(&self.code) == Sameness::Same
            && before
                .limits
                .iter()
                .all(|limits| after.limits.contains(limits))
            && settings_that_differ(before, after)
                .iter()
                .all(|name| name == "engine")
    }
}

fn resolved(directory: &Path) -> PathBuf {
    let plain: PathBuf = directory.components().collect();
    if plain.is_symlink() || plain.file_name().is_none() {
        Path::new(".").join(&plain).canonicalize().unwrap_or(plain)
    } else {
        plain
    }
}

pub(in crate::store) fn file_name(path: &Path) -> String {
    path.file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}

pub(super) fn is_numbered(name: &str, number: Option<u64>) -> bool {
    number.is_some_and(|number| name.ends_with(&format!(".v{number}")))
}

fn order(version: &Version) -> (Option<i64>, Option<u64>) {
    (version.latest_since_us, version.number)
}

/// Returns whether two sweeps have runs of different lengths, and are otherwise alike, apart from the engine.
pub fn differ_only_in_length(a: &SweepSpec, b: &SweepSpec) -> bool {
    let mut names = settings_that_differ(a, b);
    names.retain(|name| name != "engine");
    !names.is_empty() && names.iter().all(|name| RUN_LENGTH.contains(&name.as_str()))
}

fn is_same_program(a: &SweepSpec, b: &SweepSpec) -> bool {
    a.node == b.node && a.has_source() == b.has_source()
}

/// Returns whether `name` is a constant of the source that one sweep varies, and the other leaves as it is.
pub(crate) fn is_varied_by_only_one(name: &str, first: &SweepSpec, second: &SweepSpec) -> bool {
    let [in_first, in_second] = [first, second].map(|spec| {
        spec.grid
            .users()
            .any(|(parameter, _)| parameter.name() == name)
    });
    first.has_source() && second.has_source() && in_first != in_second
}

/// Names the settings in which `wanted` cannot resume `stored`, apart from the seed and what an edit changes.
pub(crate) fn settings_that_differ(stored: &SweepSpec, wanted: &SweepSpec) -> Vec<String> {
    let other_kind = (stored.has_source() != wanted.has_source()).then(|| "--source".to_owned());
    let [stored, wanted] = [stored, wanted].map(|spec| SweepSpec {
        seed: 0,
        source: None,
        ..spec.clone()
    });
    differences(&stored, &wanted, true)
        .into_iter()
        .map(|(name, ..)| name.to_owned())
        .chain(other_kind)
        .collect()
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::time::Duration;

    use bench_evidence::options::engine::EngineKind;
    use node::StrategyKind;

    use super::*;

    fn add(results: &Path, name: &str, seed: u64, version: Option<(&str, Option<u64>)>) {
        let folder = results.join(name);
        fs::create_dir(&folder).unwrap();
        let spec = SweepSpec::bundled(
            EngineKind::Simulated,
            &[StrategyKind::Hub],
            &[Duration::from_millis(50)],
        );
        let file = bench_data::spec::file::SpecFile::from(&SweepSpec { seed, ..spec });
        fs::write(
            folder.join(bench_data::spec::file::SPEC_FILE),
            file.to_toml().unwrap(),
        )
        .unwrap();
        if let Some((series, number)) = version {
            Version {
                series: Some(series.to_owned()),
                latest_since_us: Some(1),
                number,
                ..Version::default()
            }
            .write(&folder)
            .unwrap();
        }
    }

    fn members(directory: &Path) -> Vec<(String, bool)> {
        let earlier = VersionHistory::read(&Snapshot::read(directory).unwrap(), true, None).earlier;
        earlier
            .iter()
            .map(|member| (file_name(&member.folder), member.is_moved_aside))
            .collect()
    }

    #[test]
    fn versions_are_in_numeric_order_and_other_files_only_take_a_number() {
        let results = tempfile::tempdir().unwrap();
        for (name, number) in [("a.b.v10", 10), ("a.b.v2", 2)] {
            add(results.path(), name, 1, Some(("a.b", Some(number))));
        }
        add(results.path(), "a.v3", 1, Some(("a", Some(3))));
        add(results.path(), "a.b.v04", 1, None);
        add(results.path(), "a.b.v5", 1, Some(("a.b.v5", None)));
        fs::write(results.path().join("a.b.v11"), "").unwrap();
        let directory = results.path().join("a.b/");
        assert_eq!(
            members(&directory),
            [("a.b.v2".to_owned(), true), ("a.b.v10".to_owned(), true)]
        );
        assert_eq!(
            VersionHistory::read(&Snapshot::read(&directory).unwrap(), true, None).next_number(),
            12
        );
        assert_eq!(members(&results.path().join("a.b.v10")), []);
    }

    #[test]
    fn a_version_without_its_file_keeps_its_place() {
        let results = tempfile::tempdir().unwrap();
        add(results.path(), "mine.v1", 1, Some(("mine", Some(1))));
        add(results.path(), "mine.v2", 1, None);

        assert_eq!(members(&results.path().join("mine"))[1].0, "mine.v2");
    }

    #[test]
    fn a_folder_that_the_user_has_renamed_or_may_have_named_is_only_shown() {
        let results = tempfile::tempdir().unwrap();
        add(results.path(), "mine", 1, None);
        add(results.path(), "mine.v1", 1, None);
        add(results.path(), "mine.v2", 2, None);
        add(results.path(), "naive", 1, Some(("mine", Some(3))));
        let expected = [("mine.v1", true), ("mine.v2", false), ("naive", false)];
        assert_eq!(
            members(&results.path().join("mine")),
            expected.map(|(name, is_moved)| (name.to_owned(), is_moved))
        );
    }
}
