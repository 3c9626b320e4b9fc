//! How commands start Maelstrom, and what they say if it does not start. Java is a stand-in here.

use std::ffi::OsString;
use std::fs;
use std::process::Command;

use bench_data::record::Status;

use crate::common::{Place, cat, fake, program, records, stderr, stdout, tools};

const SWEEP: &str = "sweep --bin node --batch-timeout 50,100 --runs 1 --jobs 1";
const TUNE: &str = "tune --engine maelstrom --strategy hub --node-count 3 --rate 30 --time-limit 3 \
                    --max-latency 1s --budget 40";
/// Longer than the preflight checks wait for Maelstrom.
const FAIL_SLOWLY: &str = "sleep 1; echo 'Error: no class a.B'; exit 1";

/// Installs a Java that notes each start of Maelstrom in `starts`, and executes the shell command `loading` before it
/// acts as Maelstrom. Like the real one, it rejects an unknown option at once. Also installs `node`.
fn install_java(place: &Place, loading: &str) {
    let script = format!(
        r#"#!/bin/sh
[ -z "$JDK_JAVA_OPTIONS" ] || echo "NOTE: Picked up JDK_JAVA_OPTIONS: $JDK_JAVA_OPTIONS"
case "$JAVA_TOOL_OPTIONS $JDK_JAVA_OPTIONS" in *-Xbad*) echo 'Unrecognized option: -Xbad'; exit 1 ;; esac
[ "$1" = -version ] && exit
echo "$*" >>'{starts}'
while [ "$1" != test ]; do shift; done
{loading}
exec '{maelstrom}' "$@"
"#,
        starts = place.path("starts").display(),
        maelstrom = fake().display(),
    );
    fs::create_dir_all(place.path("bin")).unwrap();
    program(&place.path("bin/java"), &script);
    fs::write(place.path("maelstrom.jar"), "").unwrap();
    program(
        &place.path("node"),
        &format!("#!/bin/sh\nexec '{}'\n", cat().display()),
    );
}

/// Returns a `PATH` that begins with the stand-in.
fn path(place: &Place) -> OsString {
    let mut path = place.path("bin:").into_os_string();
    path.push(tools());
    path
}

fn command(place: &Place, words: &str) -> Command {
    let mut command = place.bench(&words.split_whitespace().collect::<Vec<_>>());
    command
        .args(["--maelstrom", "maelstrom.jar", "--out", "out"])
        .env("PATH", path(place));
    for name in ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"] {
        command.env_remove(name);
    }
    command
}

/// Runs `command`, and returns what it has printed.
fn ends_with(status: i32, command: &mut Command) -> String {
    let output = command.output().unwrap();
    let said = stderr(&output) + &stdout(&output);
    assert_eq!(output.status.code(), Some(status), "{said}");
    said
}

/// Returns the arguments of each start of Maelstrom that was a run.
fn runs(place: &Place) -> Vec<String> {
    let starts = fs::read_to_string(place.path("starts")).unwrap_or_default();
    starts
        .lines()
        .filter(|line| line.contains("--bin"))
        .map(str::to_owned)
        .collect()
}

#[test]
fn the_jvms_options_yield_to_the_variables_of_each_run() {
    let place = Place::new();
    install_java(&place, "");
    let flags = "sweep --bin node --batch-timeout 50 --runs 1 --jobs 1 --skip-preflight \
                 --param option=-XX:+UseZGC,-Xmx1g --node-env _JAVA_OPTIONS={option}";
    ends_with(0, &mut command(&place, flags));

    let mut are_serial: Vec<bool> = runs(&place)
        .iter()
        .map(|run| run.contains("UseSerialGC"))
        .collect();
    are_serial.sort_unstable();
    assert_eq!(are_serial, [false, true]);
}

#[test]
fn the_variable_that_stops_java_is_named_before_any_run() {
    for words in [SWEEP, TUNE] {
        let place = Place::new();
        install_java(&place, "");
        let mut exported = command(&place, words);
        exported
            .env("JAVA_TOOL_OPTIONS", "-Xmx1g")
            .env("JDK_JAVA_OPTIONS", "-Xbad");
        let said = ends_with(1, &mut exported);
        assert!(
            said.contains("does not start: Unrecognized option: -Xbad"),
            "{said}"
        );
        assert!(
            said.contains("to fix it: correct JDK_JAVA_OPTIONS, or unset it"),
            "{said}"
        );

        let said = ends_with(
            1,
            command(&place, words).args(["--node-env", "JAVA_TOOL_OPTIONS=-Xbad"]),
        );
        assert!(
            said.contains("correct --node-env JAVA_TOOL_OPTIONS"),
            "{said}"
        );
        assert!(!place.path("out/sweep.csv").exists());
    }
}

#[test]
fn a_sweep_does_not_wait_for_maelstroms_help() {
    let place = Place::new();
    install_java(&place, "[ \"$2\" = --help ] && sleep 30 && : >printed-help");
    ends_with(0, &mut command(&place, SWEEP));
    assert_eq!(runs(&place).len(), 2);
    assert!(!place.path("printed-help").exists());
}

#[test]
fn slow_a_maelstrom_that_fails_while_loading_gets_one_message_and_no_row() {
    let place = Place::new();
    install_java(&place, FAIL_SLOWLY);
    let said = ends_with(1, &mut command(&place, SWEEP));
    assert!(said.contains("every run would fail"), "{said}");
    assert_eq!(said.matches("no class a.B").count(), 1, "{said}");
    assert_eq!(runs(&place).len(), 1);
    assert_eq!(fs::read_to_string(place.path("out/sweep.csv")).unwrap(), "");

    install_java(&place, "");
    ends_with(0, &mut command(&place, SWEEP));

    install_java(&place, FAIL_SLOWLY);
    ends_with(1, command(&place, SWEEP).arg("--force"));
    assert_eq!(place.records().len(), 2);
}

#[test]
fn a_corrected_node_env_can_keep_the_folder() {
    let place = Place::new();
    install_java(
        &place,
        &format!("[ \"$_JAVA_OPTIONS\" = -Xmx9m ] && {{ {FAIL_SLOWLY}; }}"),
    );
    let sweep = |heap: &str| {
        command(
            &place,
            &format!("{SWEEP} --node-env _JAVA_OPTIONS=-Xmx{heap}"),
        )
    };

    let said = ends_with(1, &mut sweep("9m"));
    assert!(said.contains("correct --node-env _JAVA_OPTIONS"), "{said}");
    ends_with(0, &mut sweep("1g"));
}

#[test]
fn tune_finds_a_maelstrom_that_fails_while_loading() {
    let place = Place::new();
    install_java(&place, FAIL_SLOWLY);
    let said = ends_with(1, &mut command(&place, TUNE));
    assert!(
        said.contains("every run would fail") && !said.contains("too close"),
        "{said}"
    );
}

#[test]
fn slow_runs_that_never_started_rule_out_no_candidate_of_tune() {
    let of_own_node = format!("{TUNE} --bin node").replace("--strategy hub", "");
    for (words, subject) in [(TUNE, "check"), (&of_own_node, "search")] {
        let place = Place::new();
        install_java(&place, "echo 'Error: no class a.B'; exit 1");
        let said = ends_with(1, command(&place, words).arg("--skip-preflight"));
        assert!(
            said.contains(&format!("the {subject} is undecided")),
            "{said}"
        );
        assert!(
            said.contains("no result: Maelstrom did not start: Error: no class a.B"),
            "{said}"
        );
        assert!(
            !said.contains("too close") && !said.contains("budget is used up"),
            "{said}"
        );
    }
}

#[test]
fn loading_does_not_count_towards_the_deadline() {
    let place = Place::new();
    install_java(&place, "sleep 4");
    // The user's script hides the jar, so only the process shows that a JVM is loading.
    program(&place.path("wrapper"), "#!/bin/sh\njava \"$@\"\n");
    let flags = "sweep --bin node --batch-timeout 50 --runs 1 --skip-preflight --run-timeout 2s";

    let mut maelstroms = vec!["maelstrom.jar"];
    // Only Linux names a process after its script.
    if cfg!(linux) {
        maelstroms.push("wrapper");
    }
    for maelstrom in maelstroms {
        let words = format!("{flags} --maelstrom {maelstrom} --out of-{maelstrom}");
        let mut sweep = place.bench(&words.split_whitespace().collect::<Vec<_>>());
        ends_with(0, sweep.env("PATH", path(&place)));

        let rows = records(&place.path(&format!("of-{maelstrom}")));
        assert_eq!(rows[0].measured.status, Status::Ok);
    }
}
