use super::*;
use crate::spec::parameter::BATCH_TIMEOUT;

const BUNDLED: &str = "seed = 9\nrepetitions = 5\nsample = 4\n[parameters]\nstrategy = ['tree', 'hub']\n\
                       batch_timeout = [400, 1000]\nlatency = [10, 50]\nloss = 0.1";
const PROGRAM: &str = "seed = 9\n[node]\nbin = 'n'\nlabel = 'mine'\nargs = '-k {k}'\nenv = ['WAIT={batch_timeout_ms}']\n\
                       [parameters]\nrate = 5\nk = [1, 2]\nbatch_timeout = [70]\n[[limits]]\nmax_ms = 150\n\
                       [build]\ncommand = 'make n'";
const SOURCE: &str = "[node]\nbin = 'src'\n[build.source]";

fn read(text: &str) -> Description {
    Description::from_toml(text).unwrap()
}

fn stored(text: &str) -> StoredDefaults {
    StoredDefaults {
        description: read(text),
        ..StoredDefaults::default()
    }
}

fn cloned(text: &str) -> StoredDefaults {
    StoredDefaults {
        untyped_flags: stored(text).launch_flags(),
        ..stored(text)
    }
}

fn typed(text: &str) -> TypedCommand {
    TypedCommand {
        description: read(text),
        ..TypedCommand::default()
    }
}

fn complete(stored: &StoredDefaults, command: &TypedCommand) -> Description {
    stored.complete(command, &CodeChange::default()).unwrap().0
}

fn resume(stored: &StoredDefaults, command: &str) -> Description {
    complete(stored, &typed(command))
}

fn missing_flags(stored: &StoredDefaults, command: &str) -> String {
    let result = stored.complete(&typed(command), &CodeChange::default());
    bench_evidence::options::shell::join(&result.unwrap_err().flags)
}

fn values<'a>(description: &'a Description, name: &str) -> Option<&'a str> {
    let list = description.file.parameters.get(name)?;
    Some(&list.0)
}

/// A sweep of a source whose timeout is 120 ms.
fn source_with(parameters: &str) -> StoredDefaults {
    stored(&format!(
        "[node]\nbin = 'src'\n[parameters]\n{parameters}\n[[build.source.vary]]\nparameter = 'batch_timeout'\n\
         file = 'main.go'\ncode = 'wait = {{}}'\nvalue = '120ms'"
    ))
}

#[test]
fn a_command_without_flags_describes_the_stored_sweep() {
    assert_eq!(resume(&stored(BUNDLED), "").file, read(BUNDLED).file);
    assert_eq!(resume(&cloned(BUNDLED), "").file, read(BUNDLED).file);

    let program = resume(&stored(PROGRAM), "[node]\nbin = 'n'");
    assert_eq!(program.file, read(PROGRAM).file);
    assert_eq!(program.build.command(), Some("make n"));
}

#[test]
fn what_the_command_gives_replaces_what_is_stored() {
    let resumed = resume(
        &stored(BUNDLED),
        "repetitions = 7\n[parameters]\nbatch_timeout = 60",
    );
    assert_eq!(resumed.file.repetitions, Some(7));
    assert_eq!(values(&resumed, "batch_timeout"), Some("60"));
    assert_eq!(values(&resumed, "latency"), Some("10,50"));

    let command = "[node]\nbin = 'n'\nlabel = 'new'\nargs = '{k}'\nenv = ['A=1']\n[[limits]]\nchallenge = '3e'\n\
                   [build]\ncommand = ''";
    let resumed = resume(&stored(PROGRAM), command);
    assert_eq!(resumed.file.node, read(command).file.node);
    assert_eq!(resumed.file.limits, read(command).file.limits);
    assert_eq!(resumed.build.command(), None);
}

#[test]
fn a_program_is_always_named_by_the_command() {
    assert_eq!(missing_flags(&stored(PROGRAM), ""), "--bin n");

    let other = resume(&stored(PROGRAM), "[node]\nbin = 'other'");
    assert_eq!(other.file.node.args, None);
    assert_eq!(values(&other, "k"), None);
}

#[test]
fn a_cloned_file_chooses_no_code() {
    assert_eq!(
        missing_flags(&cloned(PROGRAM), "[node]\nbin = 'n'"),
        "--node-args '-k {k}' --node-env 'WAIT={batch_timeout_ms}'"
    );

    let built = "[node]\nbin = 'src'\n[build]\ncommand = 'make all'\n[build.source]\nbin = 'out/n'";
    assert_eq!(
        missing_flags(&cloned(built), ""),
        "--source src --build 'make all' --bin out/n"
    );
    for source in [SOURCE, "[node]\nbin = 'other'\n[build.source]"] {
        assert_eq!(
            missing_flags(&cloned(built), source),
            "--build 'make all' --bin out/n"
        );
    }

    let bundled = "[node]\nenv = ['LD_PRELOAD=x.so']\n[build.source]";
    assert_eq!(
        missing_flags(&cloned(bundled), ""),
        "--node-env LD_PRELOAD=x.so"
    );
    assert_eq!(resume(&cloned("[build.source]"), "").build.source, None);

    // With --spec, the file is the command.
    assert_eq!(resume(&cloned(built), built).build, read(built).build);
    assert_eq!(resume(&stored(built), "").build, read(built).build);
}

#[test]
fn another_challenge_replaces_only_the_settings() {
    let command = TypedCommand {
        changes_challenge: true,
        ..typed("")
    };
    let next = complete(&stored(BUNDLED), &command);

    assert_eq!(
        Vec::from_iter(next.file.parameters.keys()),
        [BATCH_TIMEOUT, "strategy"]
    );
    assert_eq!(next.file.repetitions, Some(5));
}

#[test]
fn another_engine_gets_only_the_settings_that_it_has() {
    let command = TypedCommand {
        engine: Some(EngineKind::Maelstrom),
        ..typed("")
    };
    let real = complete(&stored(BUNDLED), &command);

    assert_eq!(values(&real, "loss"), None);
    assert_eq!(values(&real, "latency"), Some("10,50"));
}

#[test]
fn the_engine_yields_to_a_setting_that_it_lacks() {
    let real = stored("engine = 'maelstrom'");
    assert_eq!(
        resume(&real, "[parameters]\nloss = 0").file.engine,
        Some(EngineKind::Maelstrom)
    );
    assert_eq!(resume(&real, "[parameters]\nloss = 0.1").file.engine, None);
}

#[test]
fn tune_keeps_the_settings_and_chooses_its_own_grid() {
    let command = TypedCommand {
        chooses_grid: true,
        ..typed("")
    };
    let search = complete(&stored(BUNDLED), &command);

    assert_eq!(
        Vec::from_iter(search.file.parameters.keys()),
        ["latency", "loss"]
    );
    assert_eq!((search.file.repetitions, search.file.sample), (None, None));
}

#[test]
fn the_timeouts_of_earlier_code_are_not_asked_for_again() {
    let timeouts =
        |stored: &StoredDefaults| values(&resume(stored, SOURCE), BATCH_TIMEOUT).map(str::to_owned);
    let defaults = source_with("batch_timeout = [50, 100, 120, 150, 300, 400, 500, 800]");
    assert_eq!(timeouts(&defaults), None);
    let earlier = source_with("batch_timeout = [50, 100, 120, 150, 300, 500, 800]");
    assert_eq!(
        timeouts(&earlier).unwrap(),
        "50ms,100ms,150ms,300ms,500ms,800ms"
    );

    let mut extended = source_with("batch_timeout = [50, 90, 100, 120, 150, 300, 500, 800, 900]");
    extended.former_timeouts_ms.insert(90);
    assert_eq!(
        timeouts(&extended).unwrap(),
        "50ms,100ms,150ms,300ms,500ms,800ms,900ms"
    );

    let listed = source_with("batch_timeout = [60, 120]");
    assert_eq!(timeouts(&listed).unwrap(), "60,120");
}

#[test]
fn a_constant_stays_as_long_as_the_code_has_it() {
    let sweep = source_with("batch_timeout = [60, 120]\nfanout = [2, 3]");
    let parameters_after = |command: &str, change: CodeChange| {
        let (description, _) = sweep.complete(&typed(command), &change).unwrap();
        Vec::from_iter(description.file.parameters.into_keys())
    };
    let edit = CodeChange {
        is_edited: true,
        ..CodeChange::default()
    };
    assert_eq!(
        parameters_after(SOURCE, edit.clone()),
        [BATCH_TIMEOUT, "fanout"]
    );

    let removal = CodeChange {
        removed_constants: ["fanout".to_owned()].into(),
        ..edit
    };
    assert_eq!(parameters_after(SOURCE, removal), [BATCH_TIMEOUT]);

    let other = format!("[parameters]\nsize = [1, 2]\n{SOURCE}");
    assert_eq!(
        parameters_after(&other, CodeChange::default()),
        [BATCH_TIMEOUT, "size"]
    );

    let measured_before = CodeChange {
        version_without_constants: Some("mine.v1".into()),
        ..CodeChange::default()
    };
    assert_eq!(parameters_after(SOURCE, measured_before), [BATCH_TIMEOUT]);
}
