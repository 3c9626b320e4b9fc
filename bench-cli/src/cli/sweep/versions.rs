//! Gives a sweep's folder to the node as it is now, and says what has moved.

use std::path::Path;

use bench_runner::errln;
use bench_runner::options::engine::EngineKind;
use bench_source::Source;
use bench_sweep::campaign::sweep::succession::{Reason, Succession, WantedRuns, ignored_parameter};
use bench_sweep::campaign::sweep::{Existing, Options};
use bench_sweep::spec::names::first_names;
use bench_sweep::spec::{Node, SweepSpec};
use bench_sweep::store::folder;
use bench_sweep::store::versions::{History, Version};

use super::SweepArgs;
use crate::cli::output::progress::Screen;
use crate::cli::output::{artifacts, files};

/// Returns what the folder of this command is to store about its version.
pub(super) fn version(history: &History, args: &SweepArgs, options: &Options) -> Version {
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
pub(super) fn make_way(
    history: &History,
    args: &SweepArgs,
    spec: &mut SweepSpec,
    options: &mut Options,
) -> anyhow::Result<()> {
    let description = &args.description;
    let mut succession = Succession::new(history, wanted_runs(args, spec, options))?;
    // Every change of a source is noticed without a run.
    if succession.is_empty()
        && !args.dry_run
        && !spec.has_source()
        && spec.node != Node::Bundled
        && let Some(parameter) = ignored_parameter(&history.latest)
    {
        Screen::new(args.runs.detail()).note(&format!(
            "checking whether the node still ignores the {}",
            parameter.words()
        ));
        succession.notice_indirect_change(wanted_runs(args, spec, options))?;
    }
    if succession.is_empty() {
        return Ok(());
    }
    if let Some(member) = succession.back
        && succession.kept.is_empty()
    {
        spec.seed = member.spec.seed;
        if description.label().is_none() {
            spec.label.clone_from(&member.spec.label);
        }
    }
    if args.dry_run {
        pretend(&succession, options);
        return Ok(());
    }
    // A sweep that cannot start must not move the one before.
    if succession.back.is_none() && spec.engine == EngineKind::Maelstrom {
        options.programs.maelstrom()?;
    }
    // An edit that does not compile is no version.
    options
        .kept_node
        .source()
        .map_or(Ok(()), |source| source.build(&[]))?;
    succession.execute(artifacts::is_own)?;
    if let Some((reason, aside)) = &succession.aside {
        errln!("{}", describe(reason, aside));
        if !matches!(reason, Reason::Flaw(_))
            && let Err(error) = files::rewrite_reports(aside)
        {
            errln!(
                "warning: the report in {} still names {}: {error:#}",
                aside.display(),
                options.directory.display()
            );
        }
    }
    if let Some(member) = succession.back {
        errln!(
            "This code was measured before; reusing its results ({} is copied to {}).",
            member.folder.display(),
            options.directory.display()
        );
    }
    // The user's files must not look like a folder that no sweep has claimed.
    if !folder::files_in(&options.directory).is_empty() {
        version(history, args, options).store_as_latest(&options.directory)?;
    }
    Ok(())
}

/// Says what would move, and lets a dry run read the sweep that it would resume.
fn pretend(succession: &Succession<'_>, options: &mut Options) {
    if let Some((_, aside)) = &succession.aside {
        errln!(
            "{} would move to {}",
            options.directory.display(),
            aside.display()
        );
    }
    match succession.back {
        Some(member) if succession.kept.is_empty() => {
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

fn describe(reason: &Reason, aside: &Path) -> String {
    let aside = aside.display();
    let change = match reason {
        Reason::Flaw(flaw) => return format!("{flaw}; the files of that sweep are now in {aside}"),
        Reason::Node(files) if files.is_empty() => "the node has changed".to_owned(),
        Reason::Node(files) => format!("the node has changed ({})", first_names(files, 3)),
        Reason::Constants => "other constants of the node are now varied".to_owned(),
        Reason::Ignored(parameter) => format!("the node ignored the {}", parameter.words()),
        Reason::Engine => "the node now runs on another engine".to_owned(),
        Reason::Challenge => "the node is now measured for another challenge".to_owned(),
    };
    format!("{change}; its earlier sweep is now {aside}")
}
