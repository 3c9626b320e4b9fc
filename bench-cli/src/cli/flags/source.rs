//! `--source` in the commands that describe a sweep.

use anyhow::{bail, ensure};
use bench_harness::settings::NodeCommand;
use bench_sweep::campaign::sweep::KeptNode;
use bench_sweep::spec::description::Description;
use bench_sweep::spec::parameter::BATCH_TIMEOUT;
use bench_test::options::engine::EngineKind;
use bench_test::options::usage::{SOURCE_VARIABLE, UsageError};
use bench_test::source::{Conditions, Profile, Source, Vary};

/// Opens the node's source, if it has one, and completes `description` with the constants that are varied.
pub(super) fn open(
    description: &mut Description,
    typed: &[Vary],
    is_quiet: bool,
) -> anyhow::Result<KeptNode> {
    let Description { file, build, .. } = description;
    file.node.env.retain(|variable| variable.name() != SOURCE_VARIABLE);
    let path = file.node.bin.clone().unwrap_or_default();
    let (Some(recipe), Some(table)) = (build.recipe(&path), &build.source) else {
        ensure!(
            typed.is_empty(),
            UsageError::new("--vary names a constant in the node's source; add --source FOLDER")
        );
        return Ok(KeptNode::new(build.clone(), None));
    };
    let mut source = Source::open(recipe, Profile::Release)?;
    source.select(typed, &table.vary)?;
    let mut provisional = file.clone();
    provisional.node.env.push(recipe.variable(&source.varied()));
    let lacks_values =
        |vary: &&Vary| vary.parameter != BATCH_TIMEOUT && !file.parameters.contains_key(&vary.parameter);
    if let Some(vary) = source.varied().iter().find(lacks_values) {
        bail!(UsageError::new(vary.without_values()));
    }
    // Simulated time has every setting.
    provisional.engine = Some(EngineKind::Simulated);
    let spec =
        provisional.resolve(EngineKind::Simulated, 0).map_err(|error| UsageError::caused_by(&error))?;
    let (run, mut notes) = (spec.first_run()?, Vec::new());
    if run.batch_timeout.is_some() && !spec.mentions(BATCH_TIMEOUT) && source.lacks_timeout() {
        let node = NodeCommand { bin: path.clone(), args: run.args.clone(), env: run.env.clone() };
        notes = source.find_timeout(
            &Conditions { settings: &run.settings, node: &node, values: &run.values() },
            is_quiet,
        )?;
    }
    if !is_quiet {
        source.announce(&notes);
    }
    file.node.env.push(recipe.variable(&source.varied()));
    file.node.label.get_or_insert_with(|| source.name().to_owned());
    build.source.iter_mut().for_each(|table| table.vary = source.anchors());
    Ok(KeptNode::new(build.clone(), Some(source)))
}
