//! Checks the installed Maelstrom's version and the faults that it supports.

use bench_harness::settings::{Fault, Faults};

use super::CheckResult;
use crate::engine::locate;
use crate::engine::locate::Launcher;

/// The Maelstrom version that bench-cli's measurements were validated against.
pub(crate) const EXPECTED: &str = "0.2.4";

/// Checks that Maelstrom's jar is readable and has the [`EXPECTED`] version.
pub fn check(launcher: &Launcher) -> CheckResult {
    let shown = &launcher.shown;
    let fault = |text| CheckResult::fault("maelstrom", text, download());
    let Some(jar) = launcher.jar() else {
        let text = format!(
            "{shown}; there is no lib/maelstrom.jar next to it, so its version is not known"
        );
        return fault(text).softened();
    };
    let name = jar.display();
    match locate::version(&jar) {
        Ok(Some(version)) if version == EXPECTED => {
            CheckResult::fine("maelstrom", format!("v{version}, {shown}"))
        }
        Ok(Some(version)) => fault(format!(
            "v{version}, {shown}; bench-cli was validated against v{EXPECTED}"
        ))
        .softened(),
        Ok(None) => fault(format!("{shown}; {name} has no version information")).softened(),
        Err(error) => fault(format!("{shown}; {name} is not a readable jar: {error}")),
    }
}

/// Returns a finding if this Maelstrom cannot inject one of `faults`.
///
/// Every version supports partitions; other faults must be listed in its help. If the help is unavailable,
/// the faults are assumed to be supported.
pub fn lacks(launcher: &Launcher, faults: Faults) -> Option<CheckResult> {
    let others = faults.without(Fault::Partition);
    if others.is_empty() {
        return None;
    }
    let output = launcher
        .help()
        .output()
        .inspect_err(|error| log::debug!("{} does not start: {error}", launcher.shown))
        .ok()?;
    let help = String::from_utf8_lossy_owned(output.stdout);
    let known = help
        .lines()
        .find(|line| line.trim_start().starts_with("--nemesis "))?;
    let lacked = Faults::of(others.kinds().filter(|fault| !known.contains(fault.name())));
    (!lacked.is_empty()).then(|| {
        let text = format!("{} has no --nemesis {lacked}", launcher.shown);
        CheckResult::fault("maelstrom", text, "use --engine embedded or simulated")
    })
}

/// Returns a shell command that downloads and unpacks the [`EXPECTED`] version in the current directory.
pub fn download() -> String {
    let archive = "maelstrom.tar.bz2";
    let release =
        format!("https://github.com/jepsen-io/maelstrom/releases/download/v{EXPECTED}/{archive}");
    format!("curl -LO {release} && tar xf {archive}")
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::io::Write as _;
    use std::os::unix::fs::PermissionsExt as _;
    use std::path::Path;

    use zip::write::SimpleFileOptions;

    use super::*;
    use crate::engine::locate::PROPERTIES;
    use crate::preflight::Severity;

    /// Checks a Maelstrom installation whose jar contains `files`.
    fn check_jar(files: &[(&str, &str)]) -> CheckResult {
        with_jar(files, check_folder)
    }

    /// Calls `ask` with the folder of a Maelstrom installation whose jar contains `files`.
    fn with_jar<T>(files: &[(&str, &str)], ask: impl FnOnce(&Path) -> T) -> T {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("lib")).unwrap();
        let mut jar =
            zip::ZipWriter::new(File::create(folder.path().join("lib/maelstrom.jar")).unwrap());
        for (name, text) in files {
            jar.start_file(*name, SimpleFileOptions::default()).unwrap();
            jar.write_all(text.as_bytes()).unwrap();
        }
        jar.finish().unwrap();
        ask(folder.path())
    }

    fn check_folder(folder: &Path) -> CheckResult {
        check(&launcher(folder))
    }

    fn launcher(folder: &Path) -> Launcher {
        let script = folder.join("maelstrom");
        fs::write(&script, "").unwrap();
        let link = folder.join("link");
        std::os::unix::fs::symlink(&script, &link).unwrap();
        Launcher {
            program: link,
            leading_args: Vec::new(),
            shown: "m".to_owned(),
        }
    }

    #[test]
    fn kills_need_a_maelstrom_whose_help_names_them() {
        let all = Faults::of(Fault::ALL.iter().copied());
        let lacks = |help: &str, faults| {
            let script = format!("#!/bin/sh\n[ \"$2\" = --help ] && echo '{help}'");
            let folder = tempfile::tempdir().unwrap();
            let launcher = launcher(folder.path());
            fs::write(&launcher.program, script).unwrap();
            fs::set_permissions(&launcher.program, fs::Permissions::from_mode(0o755)).unwrap();
            super::lacks(&launcher, faults).map(|finding| finding.text)
        };
        let options = |faults: &str| {
            format!("  --rate RATE  5\n  --nemesis FAULTS  #{{}}  Faults to inject{faults}")
        };
        assert_eq!(
            lacks(&options(""), all).as_deref(),
            Some("m has no --nemesis kill,pause")
        );
        let old = options(", which can only be partition");
        assert_eq!(
            lacks(&old, Faults::of([Fault::Pause])).as_deref(),
            Some("m has no --nemesis pause")
        );
        assert_eq!(lacks(&options(": partition, kill or pause"), all), None);
        assert_eq!(lacks(&old, Faults::partition()), None);
        assert_eq!(lacks("", all), None, "nobody knows");
    }

    #[test]
    fn the_version_is_read_from_the_jar() {
        let properties = |version| format!("#Leiningen\ngroupId=maelstrom\nversion={version}\r\n");
        let right = check_jar(&[("a", "b"), (PROPERTIES, &properties("0.2.4"))]);
        assert_eq!(
            (right.severity, right.text.as_str()),
            (Severity::Fine, "v0.2.4, m")
        );
        let other = check_jar(&[(PROPERTIES, &properties("0.2.3"))]);
        assert_eq!(other.severity, Severity::Note);
        assert!(
            other
                .text
                .starts_with("v0.2.3, m; bench-cli was validated against v0.2.4"),
            "{other}"
        );
        assert!(other.remedy.unwrap().contains("/v0.2.4/maelstrom.tar.bz2"));
        assert!(
            check_jar(&[("a", "b")])
                .text
                .contains("has no version information")
        );
    }

    #[test]
    fn an_unreadable_jar_is_a_fault_and_a_missing_one_a_note() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(check_folder(folder.path()).severity, Severity::Note);
        fs::remove_file(folder.path().join("link")).unwrap();
        fs::create_dir(folder.path().join("lib")).unwrap();
        fs::write(folder.path().join("lib/maelstrom.jar"), "<html>404</html>").unwrap();
        let broken = check_folder(folder.path());
        assert!(
            broken.is_fault() && broken.text.contains("not a readable jar"),
            "{broken}"
        );
    }
}
