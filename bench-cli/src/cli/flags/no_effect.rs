//! Warnings about sweep flags that would otherwise be silently ignored.
//!
//! They are not errors, because scripts that pass such flags must keep their exit status.

use std::path::Path;

use bench_data::spec::file::{NodeTable, SpecFile};
use bench_data::spec::{Node, SweepSpec};
use bench_evidence::errln;
use bench_evidence::options::setting_table::SettingDef;
use bench_evidence::options::{list, shell};
use bench_harness::settings::Settings;
use bench_test::flags::settings_args::SettingsArgs;

/// Warns that `flag` has no effect. `why` is printed directly after the words "has no effect".
pub(crate) fn warn(flag: &str, why: &str) {
    errln!("warning: {flag} has no effect {why}");
}

/// Warns about settings on the command line that none of `runs` uses, such as `--key-count` for broadcast.
pub(crate) fn of_settings(given: &SettingsArgs, runs: &[Settings]) {
    for setting in SettingDef::ALL
        .iter()
        .filter(|setting| given.given.contains_key(setting.name))
    {
        if !runs.iter().any(|settings| setting.scope.includes(settings)) {
            warn(
                &format!("--{}", setting.flag()),
                &format!("without {}", setting.scope.remedy()),
            );
        }
    }
}

/// Tells the user whether the node arguments in the `--spec` file still apply when `--bin` selects another
/// program, and warns about the file's environment variables that were dropped. `merged` is the node after
/// `flags` have been applied to `file`.
pub(crate) fn of_inherited(file: &SpecFile, flags: &NodeTable, merged: &NodeTable) {
    let inherits_args = flags.bin.is_some() && flags.args.is_none();
    let kept = if inherits_args {
        file.node.args.as_ref()
    } else {
        None
    };
    match kept {
        Some(args) if merged.args.is_some() => {
            errln!("note: --bin gets the arguments of --spec: {args}; --node-args '' drops them");
        }
        Some(args) => {
            errln!("warning: --bin does not get the bundled node's arguments of --spec: {args}")
        }
        None => {}
    }
    let stored = file.node.env.iter();
    for lost in stored.filter(|old| merged.env.iter().all(|new| new.name() != old.name())) {
        let flag = shell::quote(&lost.to_string()).into_owned();
        errln!("warning: a variable of --spec is dropped; to keep it, add --node-env {flag}");
    }
}

/// Warns that `command`, the build command of `--spec`, is left out.
pub(crate) fn of_build(command: &str, why: &str) {
    let command = shell::quote(command);
    errln!(
        "warning: the build command of --spec is not run, since {why}; to run it, add --build {command}"
    );
}

/// Warns if a stored sweep names its node by a relative path that is ambiguous: it resolves to one file from
/// the current directory, and to another from the sweep's folder or one of its parents.
pub(crate) fn of_other_node(spec: &SweepSpec, stored_at: &Path) {
    let Node::Program(program) = &spec.node else {
        return;
    };
    let (Ok(current_program), Ok(stored_at)) = (program.canonicalize(), stored_at.canonicalize())
    else {
        return;
    };
    let stored_program = stored_at
        .ancestors()
        .map(|folder| folder.join(program))
        .find(|file| file.is_file());
    if let Some(stored_program) = stored_program
        .and_then(|file| file.canonicalize().ok())
        .filter(|stored_program| *stored_program != current_program)
    {
        errln!(
            "warning: the sweep's node {} is taken from the current folder; for the one next to the sweep, run \
             this command there, or pass --bin {} to sweep",
            program.display(),
            shell::path(&stored_program)
        );
    }
}

/// Warns about each value of a parameter that is dropped because it equals an earlier one.
pub(crate) fn of_respellings(file: &SpecFile) {
    for (name, values) in &file.parameters {
        for (first, second) in list::respellings(&values.0) {
            errln!(
                "warning: {first} and {second} count as one value of {name}; only {first} is run"
            );
        }
    }
}
