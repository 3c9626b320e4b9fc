//! `best.patch`: a recommendation as a change to the node's source.

use std::path::Path;

use bench_sweep::analysis::conclusions::{Choice, Conclusions};
use bench_sweep::spec::RunSpec;
use bench_sweep::spec::names::plain_name;
use bench_test::options::shell;
use bench_test::outln;
use bench_test::source::{Change, Source};

use super::artifacts;

/// Writes a patch for each recommendation. The last one, which is that of 3e by default, is `best.patch`.
pub(super) fn write_all(source: &Source, conclusions: &Conclusions<'_>, folder: &Path) -> anyhow::Result<()> {
    artifacts::remove_patches(folder)?;
    let best = conclusions.decisions().filter_map(|(_, decision)| match decision.choice() {
        Choice::Best(best) => Some((decision.title(), &best.runs.first()?.run)),
        _ => None,
    });
    let best: Vec<_> = best.filter(|_| !source.varied().is_empty()).collect();
    for (index, (title, run)) in best.iter().enumerate() {
        outln!("{title}: {}", write(source, run, folder, Some(*title).filter(|_| index + 1 < best.len()))?);
    }
    Ok(())
}

/// Writes the patch that gives the source the values of `run`, and says how to apply it.
pub(crate) fn write(
    source: &Source,
    run: &RunSpec,
    folder: &Path,
    qualifier: Option<&str>,
) -> anyhow::Result<String> {
    let ((changes, base), mut patch) = (source.changes(&run.values())?, Vec::new());
    for Change { path, old, new } in &changes {
        patch.extend(format!("--- a/{0}\n+++ b/{0}\n", path.display()).bytes());
        similar::TextDiff::from_lines(*old, &new[..]).unified_diff().to_writer(&mut patch)?;
    }
    if patch.is_empty() {
        return Ok("the source needs no change".to_owned());
    }
    let name = qualifier
        .map_or("best.patch".to_owned(), |text| format!("best-{}.patch", plain_name(text).trim_matches('-')));
    artifacts::write(folder, [(&*name, patch)])?;
    Ok(match base == Path::new(".") {
        true => format!("to use it: git apply {}", shell::path(&folder.join(name))),
        false => format!(
            "to use it: git -C {} apply {}",
            shell::path(&base),
            shell::path(&std::path::absolute(folder.join(name))?)
        ),
    })
}
