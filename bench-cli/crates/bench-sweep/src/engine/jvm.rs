//! Options for Maelstrom's JVM. They go on its command line, since a node in Java would inherit a variable.

use bench_evidence::options::jvm::{OPTION_VARIABLES, may_choose_collector, may_choose_compiler};

use std::fs;
use std::path::PathBuf;

use super::environment::Environment;
use super::locate::Launcher;

/// A run is over before the optimising compiler has repaid its processor time.
const QUICK_COMPILER_ONLY: &str = "-XX:TieredStopAtLevel=1";
/// The default collector has threads for all cores, which other runs need, and takes more processor time and memory.
const SERIAL_COLLECTOR: &str = "-XX:+UseSerialGC";
/// The command of the script in Maelstrom's releases.
const RELEASED_COMMAND: &str =
    r#"exec java -Djava.awt.headless=true -jar "${SCRIPT_DIR}/lib/maelstrom.jar" "$@""#;

/// Adds the options, unless the user has chosen a compiler in the run's `environment`, or has a script of their own.
pub(crate) fn tuned(launcher: &Launcher, environment: &Environment) -> Launcher {
    let values = OPTION_VARIABLES.map(|name| environment.get(name).unwrap_or_default());
    let options = values.join(" ".as_ref());
    let options = options.to_string_lossy();
    if may_choose_compiler(&options) {
        return launcher.clone();
    }
    let (Some(program), Some(jar)) = (java_of(launcher, environment), launcher.jar()) else {
        return launcher.clone();
    };

    let mut leading_args = vec![QUICK_COMPILER_ONLY.into()];
    // A JVM refuses to start with two collectors.
    if !may_choose_collector(&options) {
        leading_args.push(SERIAL_COLLECTOR.into());
    }
    leading_args.extend(["-Djava.awt.headless=true".into(), "-jar".into(), jar.into()]);
    Launcher {
        program,
        leading_args,
        shown: launcher.shown.clone(),
    }
}

/// Returns the Java that `launcher` starts, unless it is a script that may do more than that.
fn java_of(launcher: &Launcher, environment: &Environment) -> Option<PathBuf> {
    if launcher.is_java() {
        return Some(launcher.program.clone());
    }

    let program = &launcher.program;
    let script = fs::read_to_string(program)
        .inspect_err(|error| log::debug!("{} is no readable script: {error}", program.display()))
        .ok()?;
    if is_as_released(&script) {
        environment.on_path("java")
    } else {
        None
    }
}

/// Returns whether `launcher` is a script other than Maelstrom's own. It may bring its own Java and tools, as a container
/// does, and need not know `--help`.
pub(crate) fn is_users_script(launcher: &Launcher) -> bool {
    let is_released = |script: String| is_as_released(&script);
    !launcher.is_java() && !fs::read_to_string(&launcher.program).is_ok_and(is_released)
}

fn is_as_released(script: &str) -> bool {
    script
        .lines()
        .map(str::trim)
        .filter(|line| is_command(line))
        .eq([RELEASED_COMMAND])
}

fn is_command(line: &str) -> bool {
    !line.is_empty() && !line.starts_with('#') && !line.starts_with("SCRIPT_DIR=")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the environment of a node with `variables`, which hides the options of this process.
    fn environment(variables: &[(&str, &str)]) -> Environment {
        let hidden = OPTION_VARIABLES.map(|name| (name, ""));
        let variables = hidden.iter().chain(variables);
        Environment {
            of_node: variables
                .map(|&(name, value)| (name.into(), value.into()))
                .collect(),
        }
    }

    #[test]
    fn the_options_yield_to_each_variable_of_the_run() {
        let jar = tempfile::Builder::new().suffix(".jar").tempfile().unwrap();
        let launcher = Launcher {
            program: "java".into(),
            leading_args: vec!["-jar".into(), jar.path().into()],
            shown: String::new(),
        };

        for name in OPTION_VARIABLES {
            for (options, added) in [
                ("-Xmx1g", &[QUICK_COMPILER_ONLY, SERIAL_COLLECTOR][..]),
                ("-XX:+UseZGC", &[QUICK_COMPILER_ONLY]),
                ("-XX:TieredStopAtLevel=4", &[]),
                ("@options", &[]),
                ("-XX:VMOptionsFile=options", &[]),
            ] {
                let mut arguments = tuned(&launcher, &environment(&[(name, options)])).leading_args;
                arguments.retain(|argument| argument.to_string_lossy().starts_with("-XX:"));
                assert_eq!(arguments, added, "{name}={options}");
            }
        }
    }

    #[test]
    fn the_released_script_is_replaced_by_the_java_on_the_runs_path() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name| folder.path().join(name);
        fs::create_dir(path("lib")).unwrap();
        fs::write(path("lib/maelstrom.jar"), "").unwrap();
        fs::write(path("maelstrom"), RELEASED_COMMAND).unwrap();
        let launcher = Launcher {
            program: path("maelstrom"),
            leading_args: Vec::new(),
            shown: String::new(),
        };
        let environment = environment(&[("PATH", folder.path().to_str().unwrap())]);
        assert_eq!(tuned(&launcher, &environment), launcher);

        std::os::unix::fs::symlink("/bin/sh", path("java")).unwrap();
        assert_eq!(tuned(&launcher, &environment).program, path("java"));
    }

    #[test]
    fn an_edited_script_is_not_as_released() {
        assert!(is_as_released(&format!(
            "#!/usr/bin/env bash\n\nSCRIPT_DIR=$(pwd)\n{RELEASED_COMMAND}\n"
        )));
        assert!(!is_as_released(&format!(
            "ulimit -n 4096\n{RELEASED_COMMAND}"
        )));
    }
}
