//! Lets the JVM and .NET optimise less in simulated time.
//!
//! Simulated time does not count computing, so optimised code only pays if it saves more processor time than its compiler
//! takes. In 25 processes that live for half a minute, it does not.

use std::ffi::OsString;
use std::process::Command;

use super::jvm::{OPTION_VARIABLES, may_choose_compiler};

/// With this variable and value, a simulated run keeps the defaults of every runtime. The node does not see it.
pub const DEFAULT_JIT: (&str, &str) = ("BENCH_CLI_JIT", "default");

/// Limits the JVM to its C1 compiler. Sets no garbage collector, since the JVM does not start if a script sets another.
const QUICK_JVM: (&str, &str) = (
    "JDK_JAVA_OPTIONS",
    "-XX:TieredStopAtLevel=1 -XX:CompileThresholdScaling=10",
);
/// Stops .NET from recompiling hot methods.
const QUICK_DOTNET: (&str, &str) = ("DOTNET_TC_CallCounting", "0");

/// Gives `command` the quick compilers if the run `wants_quick_jit`, and the user has not decided otherwise.
pub fn choose(command: &mut Command, wants_quick_jit: bool) {
    let keeps_defaults = value_in(command, DEFAULT_JIT.0).is_some_and(|own| own == DEFAULT_JIT.1);
    command.env_remove(DEFAULT_JIT.0);
    if keeps_defaults || !wants_quick_jit {
        return;
    }

    let has_compiler = OPTION_VARIABLES
        .iter()
        .filter_map(|name| value_in(command, name))
        .any(|options| may_choose_compiler(&options.to_string_lossy()));
    if !has_compiler {
        set_unless_set(command, QUICK_JVM);
    }
    set_unless_set(command, QUICK_DOTNET);
}

/// Returns whether a `line` of stderr only says that the JVM has got our options.
pub(crate) fn is_note_on_our_options(line: &str) -> bool {
    line.strip_circumfix("NOTE: Picked up ", QUICK_JVM.1)
        .is_some()
}

fn set_unless_set(command: &mut Command, (name, value): (&str, &str)) {
    if value_in(command, name).is_none() {
        command.env(name, value);
    }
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

    /// Returns the variables of the JVM and of .NET.
    fn chosen(variables: &[(&str, &str)], wants_quick_jit: bool) -> [Option<OsString>; 2] {
        let mut command = Command::new("node");
        for name in OPTION_VARIABLES
            .iter()
            .chain(&[QUICK_DOTNET.0, DEFAULT_JIT.0])
        {
            command.env_remove(name);
        }
        command.envs(variables.iter().copied());
        choose(&mut command, wants_quick_jit);
        assert_eq!(value_in(&command, DEFAULT_JIT.0), None);
        [QUICK_JVM.0, QUICK_DOTNET.0].map(|name| value_in(&command, name))
    }

    #[test]
    fn the_users_choice_wins() {
        let [jvm, dotnet] = [QUICK_JVM.1, QUICK_DOTNET.1].map(Some);
        for (variable, expected) in [
            (("A", "1"), [jvm, dotnet]),
            (("JAVA_TOOL_OPTIONS", "-XX:+UseG1GC"), [jvm, dotnet]),
            (("JAVA_TOOL_OPTIONS", "-Xint"), [None, dotnet]),
            ((QUICK_JVM.0, "-Xmx64m"), [Some("-Xmx64m"), dotnet]),
            ((QUICK_DOTNET.0, "1"), [jvm, Some("1")]),
            (DEFAULT_JIT, [None, None]),
        ] {
            let expected = expected.map(|value| value.map(OsString::from));
            assert_eq!(chosen(&[variable], true), expected, "{variable:?}");
        }
        assert_eq!(chosen(&[], false), [None, None]);
    }
}
