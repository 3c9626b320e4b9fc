//! Options for Maelstrom's JVM. They go on its command line, since a node in Java would inherit a variable.

use std::fs;

use bench_runner::program::on_path;

use super::locate::Launcher;

/// A run is over before the optimising compiler has repaid its processor time.
const QUICK_COMPILER_ONLY: &str = "-XX:TieredStopAtLevel=1";
/// The default collector has threads for all cores, which other runs need, and takes more processor time and memory.
const SERIAL_COLLECTOR: &str = "-XX:+UseSerialGC";
const OPTION_VARIABLES: [&str; 3] = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"];
/// The command of the script in Maelstrom's releases.
const RELEASED_COMMAND: &str =
    r#"exec java -Djava.awt.headless=true -jar "${SCRIPT_DIR}/lib/maelstrom.jar" "$@""#;

/// Adds the options, unless the user has chosen a compiler in a `variable`, or has a script of their own.
pub(super) fn tuned(launcher: Launcher, variable: impl Fn(&str) -> Option<String>) -> Launcher {
    let names_compiler = |options: String| {
        ["Tiered", "-Xint", "-Xcomp", "CompilationMode"]
            .iter()
            .any(|word| options.contains(word))
    };
    if OPTION_VARIABLES
        .into_iter()
        .filter_map(&variable)
        .any(names_compiler)
    {
        return launcher;
    }
    let is_java = !launcher.leading_args.is_empty();
    let java = || {
        on_path("java").filter(|_| {
            fs::read_to_string(&launcher.program).is_ok_and(|script| is_as_released(&script))
        })
    };
    let Some((program, jar)) = is_java
        .then(|| launcher.program.clone())
        .or_else(java)
        .zip(launcher.jar())
    else {
        return launcher;
    };

    let mut leading_args = vec![QUICK_COMPILER_ONLY.into()];
    if !OPTION_VARIABLES
        .into_iter()
        .filter_map(&variable)
        .any(|options| may_name_collector(&options))
    {
        leading_args.push(SERIAL_COLLECTOR.into());
    }
    leading_args.extend(["-Djava.awt.headless=true".into(), "-jar".into(), jar.into()]);
    Launcher {
        program,
        leading_args,
        ..launcher
    }
}

/// Returns whether `options`, or a file that they name, may choose a garbage collector. A JVM refuses to start with two.
fn may_name_collector(options: &str) -> bool {
    ["GC", "@", "VMOptionsFile", "Flags=", "AggressiveHeap"]
        .iter()
        .any(|word| options.contains(word))
}

fn is_as_released(script: &str) -> bool {
    let is_code = |line: &&str| {
        !line.is_empty() && !line.starts_with('#') && !line.starts_with("SCRIPT_DIR=")
    };
    script
        .lines()
        .map(str::trim)
        .filter(is_code)
        .eq([RELEASED_COMMAND])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_options_yield_to_the_users_own() {
        let jar = tempfile::Builder::new().suffix(".jar").tempfile().unwrap();
        let launcher = Launcher {
            program: "java".into(),
            leading_args: vec!["-jar".into(), jar.path().into()],
            shown: String::new(),
        };
        assert_eq!(
            tuned(launcher.clone(), |_| Some("-Xmx1g".to_owned())).leading_args[0],
            QUICK_COMPILER_ONLY
        );
        assert_eq!(
            tuned(launcher.clone(), |_| Some(
                "-XX:TieredStopAtLevel=4".to_owned()
            )),
            launcher
        );
        for (options, is_serial) in [
            ("-Xmx1g", true),
            ("-XX:+UseZGC", false),
            ("@options", false),
        ] {
            let arguments = tuned(launcher.clone(), |_| Some(options.to_owned())).leading_args;
            assert_eq!(
                arguments.contains(&SERIAL_COLLECTOR.into()),
                is_serial,
                "{options}"
            );
        }
        assert!(is_as_released(&format!(
            "#!/usr/bin/env bash\n\nSCRIPT_DIR=$(pwd)\n{RELEASED_COMMAND}\n"
        )));
        assert!(!is_as_released(&format!(
            "ulimit -n 4096\n{RELEASED_COMMAND}"
        )));
    }
}
