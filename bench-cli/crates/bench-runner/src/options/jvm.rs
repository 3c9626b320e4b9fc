//! The options of a node's JVM in simulated time.
//!
//! Simulated time does not count computing, so optimised code only pays if it saves more processor time than its compiler
//! takes. In 25 JVMs that live for half a minute, it does not.

use std::ffi::OsString;
use std::process::Command;

/// The variables from which a JVM takes options.
pub const OPTION_VARIABLES: [&str; 3] = ["JAVA_TOOL_OPTIONS", QUICK_JIT.0, "_JAVA_OPTIONS"];
/// The variable, and the options for the quick compiler alone. They choose no garbage collector, since a JVM that is given
/// two does not start.
pub const QUICK_JIT: (&str, &str) = (
    "JDK_JAVA_OPTIONS",
    "-XX:TieredStopAtLevel=1 -XX:CompileThresholdScaling=10",
);

/// The ways to name a file with further options.
const FILE_WORDS: [&str; 3] = ["@", "VMOptionsFile", "Flags="];

pub fn may_choose_compiler(options: &str) -> bool {
    may_choose(
        options,
        &["Tiered", "-Xint", "-Xcomp", "CompilationMode", "JVMCI"],
    )
}

pub fn may_choose_collector(options: &str) -> bool {
    may_choose(options, &["GC", "AggressiveHeap"])
}

/// Returns whether `options` contain one of `words`, or name a file that may.
fn may_choose(options: &str, words: &[&str]) -> bool {
    words
        .iter()
        .chain(&FILE_WORDS)
        .any(|word| options.contains(word))
}

/// Returns the variable with which a simulated run keeps the JVM's defaults.
pub fn default_jit() -> (String, String) {
    (QUICK_JIT.0.to_owned(), String::new())
}

/// Gives `command` the quick compiler if the run `wants_quick_jit`, and the user has not decided otherwise.
pub(crate) fn choose_jit(command: &mut Command, wants_quick_jit: bool) {
    let (variable, options) = QUICK_JIT;
    let has_compiler = OPTION_VARIABLES
        .iter()
        .filter_map(|name| value_in(command, name))
        .any(|options| may_choose_compiler(&options.to_string_lossy()));

    match value_in(command, variable) {
        // Even an empty variable makes the JVM print a note.
        Some(own) if own.is_empty() => {
            command.env_remove(variable);
        }
        None if wants_quick_jit && !has_compiler => {
            command.env(variable, options);
        }
        _ => {}
    }
}

/// Returns whether a `line` of stderr only says that the JVM has got our options.
pub(crate) fn is_note_on_quick_jit(line: &str) -> bool {
    line.strip_circumfix("NOTE: Picked up ", QUICK_JIT.1)
        .is_some()
}

/// Returns the value that `command` sets or inherits.
fn value_in(command: &Command, name: &str) -> Option<OsString> {
    match command.get_envs().find(|(set, _)| *set == name) {
        Some((_, value)) => value.map(OsString::from),
        None => std::env::var_os(name),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(variables: &[(&str, &str)], wants_quick_jit: bool) -> Option<OsString> {
        let mut command = Command::new("java");
        for name in OPTION_VARIABLES {
            command.env_remove(name);
        }
        command.envs(variables.iter().copied());
        choose_jit(&mut command, wants_quick_jit);
        value_in(&command, QUICK_JIT.0)
    }

    #[test]
    fn the_users_choice_wins() {
        let quick = Some(QUICK_JIT.1.into());
        assert_eq!(chosen(&[], true), quick);
        assert_eq!(
            chosen(&[("JAVA_TOOL_OPTIONS", "-XX:+UseG1GC")], true),
            quick
        );

        assert_eq!(chosen(&[], false), None);
        assert_eq!(chosen(&[("JAVA_TOOL_OPTIONS", "-Xint")], true), None);
        assert_eq!(chosen(&[(QUICK_JIT.0, "")], true), None);
        assert_eq!(
            chosen(&[(QUICK_JIT.0, "-Xmx64m")], true),
            Some("-Xmx64m".into())
        );
    }
}
