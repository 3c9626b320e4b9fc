//! Estimates the disk space of a sweep's runs.

use std::path::Path;

use bench_data::record::RunRecord;
use bench_data::spec::{RunSpec, SweepSpec};
use bench_evidence::listing::size_of;
use bench_evidence::store::space;
use bench_harness::plural::count;

use super::{Keep, Options};
use crate::engine::Backend;
use crate::store::Snapshot;
use crate::store::versions::VersionHistory;

/// Names the size of a sweep's folder and the flag that keeps less, if the files of its runs are large.
pub fn size_note(stored: &Snapshot, records: &[RunRecord], options: &Options) -> Option<String> {
    const MIN_BYTES: u64 = 200_000_000;
    // Runs in this process have no files, so that `--keep` would not help.
    let kept = || records.iter().filter(|run| !run.measured.log.is_empty());
    let mut earlier = VersionHistory::read(stored, true, None).earlier;
    earlier.retain(|member| member.is_moved_aside);
    let of_earlier: u64 = earlier.iter().map(|member| size_of(&member.folder)).sum();
    let bytes = if kept().next().is_some() || of_earlier > 0 {
        size_of(&options.directory)
    } else {
        0
    };
    if bytes + of_earlier < MIN_BYTES {
        return None;
    }
    let of_earlier = match earlier.len() {
        0 => String::new(),
        versions => format!(
            ", and {} {} MB",
            count(versions, "earlier version"),
            of_earlier / 1_000_000
        ),
    };
    let advice = match options.keep {
        Keep::All => "; with --keep failed, further sweeps keep only the logs of failed runs",
        _ => "",
    };
    Some(format!(
        "{} takes {} MB{of_earlier}{advice}",
        options.directory.display(),
        bytes / 1_000_000
    ))
}

/// Estimates the disk space, in bytes, that a successful run of `bench-cli test` takes. Returns 0 for other
/// backends; the preflight checks cover Maelstrom's disk usage.
fn expected_bytes(run: &RunSpec) -> u64 {
    if !matches!(run.backend(), Backend::Runner(_)) {
        return 0;
    }
    space::estimated_size(&run.settings, None)
}

/// Fails if a single run of `spec` cannot fit on the disk. Only runs in this process write no history.
pub fn ensure_room(spec: &SweepSpec, directory: &Path) -> anyhow::Result<()> {
    let runs = spec.outline()?;
    let with_files = runs
        .iter()
        .filter(|run| run.backend() != Backend::InProcess);
    let sizes = with_files.map(|run| space::estimated_size(&run.settings, None));
    Ok(space::ensure_room(sizes.max().unwrap_or(0), directory)?)
}

/// Returns a warning if the files of `runs` would not fit on the disk.
pub fn disk_warning(runs: &[RunSpec], options: &Options) -> Option<String> {
    warning(
        runs.iter().map(expected_bytes).fold(0, u64::saturating_add),
        runs.len(),
        options,
    )
}

/// Returns a warning if the disk has no room for `needed` bytes, the total size of `runs` runs.
pub(super) fn warning(needed: u64, runs: usize, options: &Options) -> Option<String> {
    let directory = &options.directory;
    let free = space::free_bytes(directory)
        .inspect_err(|error| {
            log::debug!("free space in {} is unknown: {error}", directory.display())
        })
        .ok()?;
    (options.keep == Keep::All && needed > free).then(|| {
        format!(
            "warning: {} would write about {} MB, but only {} MB are free for {}; add --keep failed to delete \
             the files of runs that pass",
            count(runs, "run"),
            needed >> 20,
            free >> 20,
            directory.display()
        )
    })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use bench_data::spec::Node;
    use bench_evidence::options::engine::EngineKind;

    use super::*;

    #[test]
    fn only_a_large_sweep_names_its_size() {
        let folder = tempfile::tempdir().unwrap();
        let options = Options::new(folder.path()).unwrap();
        let records = [bench_data::examples::example(50, 1)
            .with(|run| run.measured.log = "log.txt".to_owned())];
        assert_eq!(
            size_note(
                &Snapshot::read(&options.directory).unwrap(),
                &records,
                &options
            ),
            None
        );
        fs::File::create(folder.path().join("log.txt"))
            .unwrap()
            .set_len(250_000_000)
            .unwrap();
        assert!(
            size_note(
                &Snapshot::read(&options.directory).unwrap(),
                &records,
                &options
            )
            .unwrap()
            .contains(" takes 250 MB; with --keep failed, further sweeps")
        );
    }

    #[test]
    fn a_sweep_that_would_fill_the_disk_names_keep() {
        let mut run = RunSpec::of(EngineKind::Simulated, Node::Program("node".into()));
        // A run with the settings of challenge 3d was measured at 5.6 MB.
        assert!((5_000_000..7_500_000).contains(&expected_bytes(&run)));
        let options = Options::new("not/yet").unwrap();
        assert_eq!(disk_warning(&[run.clone()], &options), None);
        run.settings.rate = 1e7;
        assert!(
            disk_warning(&[run.clone()], &options)
                .unwrap()
                .contains("--keep failed")
        );
        assert_eq!(
            disk_warning(
                &[run],
                &Options {
                    keep: Keep::Failed,
                    ..options
                }
            ),
            None
        );
    }
}
