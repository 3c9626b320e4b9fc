//! Gives a sweep's folder to the node as it is now, and says what has moved.

use std::path::Path;

use bench_data::spec::{Node, SweepSpec};
use bench_evidence::errln;
use bench_evidence::options::engine::EngineKind;
use bench_source::Source;
use bench_source::go_stamp::has_go_stamp;
use bench_sweep::campaign::sweep::version_switch::{
    Archival, ArchiveReason, VersionSwitch, WantedRuns, has_script_lost_parameter,
    ignored_parameter,
};
use bench_sweep::campaign::sweep::{Existing, Options};
use bench_sweep::store::folder;
use bench_sweep::store::versions::{Version, VersionHistory};

use super::SweepArgs;
use crate::cli::output::progress::Screen;
use crate::cli::output::{artifacts, files};

/// Returns what the folder of this command is to store about its version.
pub(super) fn version(history: &VersionHistory, args: &SweepArgs, options: &Options) -> Version {
    Version {
        series: history.series.clone(),
        challenge: args.description.challenge().map(str::to_owned),
        label: args.description.label().map(str::to_owned),
        git: options.kept_node.source().and_then(Source::commit),
        ..Version::default()
    }
}

pub(super) fn wanted_runs<'a>(
    args: &'a SweepArgs,
    spec: &'a SweepSpec,
    options: &'a Options,
) -> WantedRuns<'a> {
    WantedRuns {
        spec,
        options,
        challenge: args.description.challenge(),
        has_seed: args.description.has_seed(),
    }
}

/// Moves a sweep of other code aside, and brings back one of the node as it is now. `spec` gets the seed of that one.
/// Returns whether the folder now holds another sweep, or would after a dry run.
///
/// The order of the steps matters:
///
/// 1. What is to move is decided first, from the folders as they are and the `spec` as it was typed.
/// 2. `spec` then takes the seed and label of the returning sweep, also in a dry run, or that sweep could not be resumed.
/// 3. Maelstrom is found and the node is built before anything moves, so that a command which cannot start leaves
///    the last version in its place.
/// 4. Reports are rewritten after the move, because they name their folder.
pub(super) fn make_way(
    history: &VersionHistory,
    args: &SweepArgs,
    spec: &mut SweepSpec,
    options: &mut Options,
) -> anyhow::Result<bool> {
    let description = &args.description;
    let wanted = wanted_runs(args, spec, options);
    let mut switch = VersionSwitch::new(history, wanted)?;
    let is_lost = has_script_lost_parameter(&history.stored);
    // Every change of a source is noticed without a run.
    if switch.is_empty()
        && !args.dry_run
        && (is_lost || !spec.has_source())
        && spec.node != Node::Bundled
        && let Some(parameter) = ignored_parameter(&history.stored)
    {
        let doubt = if is_lost {
            "the script still loses"
        } else {
            "the node still ignores"
        };
        Screen::new(args.runs.detail()).note(&format!(
            "checking whether {doubt} the {}",
            parameter.words()
        ));
        switch.notice_indirect_change(wanted)?;
    }
    if switch.is_empty() {
        return Ok(false);
    }
    if let Some(member) = switch.restored
        && switch.entries_from_git.is_empty()
    {
        spec.seed = member.spec.seed;
        if description.label().is_none() {
            spec.label.clone_from(&member.spec.label);
        }
    }
    if args.dry_run {
        pretend(&switch, options);
        return Ok(true);
    }
    // A sweep that cannot start must not move the one before.
    if switch.restored.is_none() && spec.engine == EngineKind::Maelstrom {
        options.programs.maelstrom()?;
    }
    // An edit that does not compile is no version.
    options
        .kept_node
        .source()
        .map_or(Ok(()), |source| source.build(&[]))?;

    switch.successor = version(history, args, options);
    switch.execute(artifacts::is_own)?;
    if let Some(Archival { reason, folder }) = &switch.archival {
        errln!("{}", describe(reason, folder));
        if let ArchiveReason::Node(bench_sweep::store::Sameness::OtherFiles(files)) = reason
            && files
                .iter()
                .any(|file| has_go_stamp(Path::new(&file.for_screen)))
        {
            errln!(
                "Go writes the commit into a program. To keep a sweep across commits, build with -buildvcs=false, as --build does."
            );
        }
        if !matches!(reason, ArchiveReason::Flaw(_)) {
            rewrite_reports(folder, &options.directory);
        }
    }
    if let Some(member) = switch.restored {
        errln!(
            "This code was measured before; reusing its results ({} is copied to {}).",
            member.folder.display(),
            options.directory.display()
        );
    }
    // The user's files must not look like a folder that no sweep has claimed.
    if !folder::files_in(&options.directory).is_empty() {
        switch.successor.store_as_latest(&options.directory)?;
    }
    Ok(true)
}

/// Makes the reports of the earlier version in `folder` name that folder, instead of `latest`.
pub(super) fn rewrite_reports(folder: &Path, latest: &Path) {
    if let Err(error) = files::rewrite_reports(folder) {
        errln!(
            "warning: the report in {} still names {}: {error:#}",
            folder.display(),
            latest.display()
        );
    }
}

/// Says what would move, and lets a dry run read the sweep that it would resume.
fn pretend(switch: &VersionSwitch<'_>, options: &mut Options) {
    if let Some(archival) = &switch.archival {
        errln!(
            "{} would move to {}",
            options.directory.display(),
            archival.folder.display()
        );
    }
    match switch.restored {
        Some(member) if switch.entries_from_git.is_empty() => {
            errln!(
                "{} would be copied to {}",
                member.folder.display(),
                options.directory.display()
            );
            options.directory.clone_from(&member.folder);
        }
        _ => options.existing = Existing::Replace,
    }
}

fn describe(reason: &ArchiveReason, archive: &Path) -> String {
    let archive = archive.display();
    let change = match reason {
        ArchiveReason::Flaw(flaw) => {
            return format!("{flaw}; the files of that sweep are now in {archive}");
        }
        ArchiveReason::Node(sameness) => sameness.describe(""),
        ArchiveReason::Launch => "the node is now started in another way".to_owned(),
        ArchiveReason::Constants => "other constants of the node are now varied".to_owned(),
        ArchiveReason::Ignored(parameter) => format!("the node ignored the {}", parameter.words()),
        ArchiveReason::Engine => "the node now runs on another engine".to_owned(),
        ArchiveReason::Challenge => "the node is now measured for another challenge".to_owned(),
    };
    format!("{change}; its earlier sweep is now {archive}")
}
