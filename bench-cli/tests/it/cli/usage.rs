//! Help, completions, manual pages, flag parsing, and closed pipes.

use std::fs;
use std::io::Read as _;
use std::process::{Command, Stdio};

use crate::common::tool::{Tool, has};
use crate::common::{self, called, cli_with, seeded, stderr, stdout};

#[test]
fn completions_and_manual_pages_are_valid() {
    for shell in ["bash", "zsh", "fish"] {
        let said = stdout(&cli_with(&["completions", shell]).output().unwrap());
        assert!(
            said.contains("batch-timeout") && said.contains("retry-failed"),
            "{shell}"
        );
        assert!(said.contains("log-net-send"), "{shell}: the flags of test");
        if !has(Tool::Shell(shell)) {
            continue;
        }
        let place = tempfile::tempdir().unwrap();
        fs::write(place.path().join("completions"), said).unwrap();
        let output = Command::new(shell)
            .args(["-n", "completions"])
            .current_dir(place.path())
            .output()
            .unwrap();
        assert!(output.status.success(), "{shell}: {}", stderr(&output));
    }
    for (typed, offered) in [
        ("bench-cli test --no-p", "--no-plots"),
        ("bench-cli sweep --retry", "--retry-failed"),
    ] {
        let complete = "eval \"$(\"$0\" completions bash)\"; COMP_WORDS=($1); COMP_CWORD=2
            _bench__cli bench-cli ${COMP_WORDS[2]} ${COMP_WORDS[1]}; echo ${COMPREPLY[*]}";
        let mut shell = seeded("bash");
        let output = shell
            .args(["-c", complete, &called(), typed])
            .output()
            .unwrap();
        assert_eq!(stdout(&output).trim(), offered, "{typed}");
    }
    let page = stdout(&cli_with(&["man", "sweep"]).output().unwrap());
    assert!(
        page.contains(".TH bench-cli-sweep 1") && page.contains("batch\\-timeout"),
        "{page}"
    );
    let overview = stdout(&cli_with(&["man"]).output().unwrap());
    assert!(
        overview.contains(".TH bench-cli 1") && overview.contains("\nbench\\-cli man sweep\n"),
        "{overview}"
    );
    assert!(!cli_with(&["man", "nothing"]).status().unwrap().success());
}

/// Lists the subcommands that `bench-cli help` shows.
fn commands() -> Vec<String> {
    let all = stdout(&cli_with(&["help"]).output().unwrap());
    let commands = all
        .split_once("Commands:\n")
        .unwrap()
        .1
        .lines()
        .take_while(|line| !line.is_empty());
    let commands = commands.filter(|line| line.starts_with("  ") && !line.starts_with("   "));
    commands
        .filter_map(|line| line.split_whitespace().next().map(str::to_owned))
        .collect()
}

#[test]
fn every_command_gets_its_manual_page() {
    let folder = tempfile::tempdir().unwrap();
    assert!(
        common::bench(folder.path(), "man --out share/man1")
            .status
            .success()
    );
    for name in commands()
        .iter()
        .map(|command| format!("bench-cli-{command}"))
        .chain(["bench-cli".to_owned()])
    {
        let page = fs::read_to_string(folder.path().join(format!("share/man1/{name}.1"))).unwrap();
        assert!(page.contains(&format!(".TH {name} 1")), "{page}");
    }
}

#[test]
fn short_help_fits_a_screen() {
    for args in [
        &["--help"][..],
        &["test", "-h"],
        &["sweep", "-h"],
        &["tune", "-h"],
    ] {
        let help = stdout(&cli_with(args).env("COLUMNS", "80").output().unwrap());
        assert!(
            help.lines().count() <= 40 && help.lines().all(|line| line.chars().count() <= 80),
            "{help}"
        );
    }
}

#[test]
fn short_help_has_what_a_first_grid_and_its_figure_need() {
    let help = |command| {
        stdout(
            &cli_with(&[command, "-h"])
                .env("COLUMNS", "200")
                .output()
                .unwrap(),
        )
    };

    let of_sweep = help("sweep");
    for flag in ["--maelstrom <", "--node-env <", "--node-args <", "--bin <"] {
        assert!(of_sweep.contains(flag), "{flag}: {of_sweep}");
    }
    assert!(of_sweep.contains("such as 400,600,800"), "{of_sweep}");
    let mut from_bin = of_sweep
        .lines()
        .skip_while(|line| !line.contains("--bin <"));
    assert!(
        from_bin.nth(1).unwrap().contains("--source <"),
        "{of_sweep}"
    );

    let of_plot = help("plot");
    let (_, options) = of_plot.split_once("Options:\n").unwrap();
    assert!(options.starts_with("  -o, --output"), "{of_plot}");
    let position = |flag| options.find(flag).unwrap();
    assert!(position("--title") < position("--fail-if"), "{of_plot}");
}

#[test]
fn the_overview_names_all_commands_and_describes_the_main_ones() {
    let overview = stdout(&cli_with(&["--help"]).env("COLUMNS", "80").output().unwrap());
    let (_, list) = overview.split_once("Commands:\n").unwrap();
    let main: Vec<&str> = list
        .lines()
        .map_while(|line| line.split_whitespace().next())
        .collect();
    assert_eq!(
        main,
        [
            "sweep", "plot", "test", "soak", "check", "doctor", "tune", "compare", "import",
            "serve"
        ]
    );
    for command in commands() {
        assert!(overview.contains(&command), "{command}");
        let help = stdout(&cli_with(&["help", &command]).output().unwrap());
        assert!(
            help.contains(&format!("Usage: bench-cli {command}")),
            "{help}"
        );
    }
    assert_eq!(
        cli_with(&["help", "nothing"]).status().unwrap().code(),
        Some(2)
    );
}

#[test]
fn slow_examples_in_help_are_valid_commands() {
    let mut examples = 0;
    let commands = commands();
    assert!(commands.len() >= 16, "{commands:?}");
    for command in commands
        .iter()
        .filter(|command| !["help", "test"].contains(&command.as_str()))
    {
        let help = ["-h", "--help"]
            .map(|flag| stdout(&cli_with(&[command, flag]).output().unwrap()))
            .concat();
        // Join lines that end in a backslash. Any other line break in a command would break it.
        let help = help.replace("\\\n", "");
        for line in help
            .lines()
            .filter_map(|line| line.trim().strip_prefix("bench-cli "))
        {
            // Drop redirections and the node's arguments.
            let line = line
                .split(" > ")
                .next()
                .unwrap()
                .split(" -- ")
                .next()
                .unwrap();
            let words = shlex::split(line).unwrap();
            // A trailing --help makes clap parse the flags without running the command.
            let words: Vec<&str> = words.iter().map(String::as_str).collect();
            let output = cli_with(&words).arg("--help").output().unwrap();
            assert!(output.status.success(), "{line}: {}", stderr(&output));
            examples += 1;
        }
    }
    assert!(examples > 25, "{examples}");
}

#[test]
fn help_headings_have_only_their_own_flags() {
    let group = |command: &str, heading: &str| {
        let help = stdout(&cli_with(&[command, "--help"]).output().unwrap());
        let group = help.split_once(&format!("\n{heading}:\n")).unwrap().1;
        let group = group.split("\n\n\n").next().unwrap();
        // The group ends at the first line that is not indented.
        let lines = group
            .lines()
            .take_while(|line| line.is_empty() || line.starts_with(' '));
        let flags = lines.filter_map(|line| {
            let starts = ["      --", "  -o, --", "  -r, --", "  -j, --"];
            starts
                .into_iter()
                .find_map(|start| line.strip_prefix(start))
        });
        flags
            .map(|flag| flag.split([' ', '=']).next().unwrap().to_owned())
            .collect::<Vec<_>>()
    };
    assert_eq!(
        group("sweep", "Options"),
        [
            "batch-timeout",
            "name",
            "bin",
            "source",
            "challenge",
            "answer-only"
        ]
    );
    for (heading, flag) in [
        ("Node", "node-args"),
        ("Values", "runs"),
        ("Output", "out"),
        ("Execution", "jobs"),
    ] {
        assert!(
            group("sweep", heading).contains(&flag.to_owned()),
            "{heading}"
        );
    }
    assert_eq!(group("sweep", "Clusters"), ["on", "shards", "sbatch"]);
    assert_eq!(
        group("plot", "What the figure shows"),
        [
            "y",
            "series",
            "rename",
            "title",
            "no-title",
            "no-limits",
            "log-x",
            "log-y",
            "x-range",
            "y-range",
            "width",
            "height",
            "font-size",
            "no-others",
            "all-quantiles"
        ]
    );
}

#[test]
fn a_command_line_given_as_bin_gets_advice_that_works() {
    let place = tempfile::tempdir().unwrap();
    let script = place.path().canonicalize().unwrap().join("node.sh");
    fs::write(&script, "").unwrap();
    for (command, flag) in [
        ("test", "--"),
        ("sweep", "--node-args"),
        ("doctor", "--node-args"),
    ] {
        let output = cli_with(&[command, "--bin", "sh", "node.sh", "-w", "echo"])
            .current_dir(place.path())
            .output();
        let said = output
            .map(|output| stdout(&output) + &stderr(&output))
            .unwrap();
        assert!(
            said.contains(&format!("/sh {flag} {}", script.display())),
            "{command}: {said}"
        );
    }
}

#[test]
fn slow_closing_stdout_early_keeps_the_exit_status() {
    let place = tempfile::tempdir().unwrap();
    let sweep = [
        "sweep",
        "--engine",
        "simulated",
        "--time-limit",
        "1s",
        "--batch-timeout",
        "50,100,200",
    ];
    let (first, second) = ("one/sweep.csv", "two/sweep.csv");
    for (args, status) in [
        (&[&sweep[..], &["--out", "one"]].concat()[..], 0),
        (
            &[
                &sweep[..],
                &["--out", "two", "--format", "json,markdown", "--no-plots"],
            ]
            .concat(),
            0,
        ),
        (&[&sweep[..], &["--out", "three", "--dry-run"]].concat(), 0),
        (&["plot", first], 0),
        (&["compare", first, second], 0),
        (&["parity", "--recorded", first, "--from", second], 1),
        (&["simulate", "--time-limit", "1s"], 0),
        (&["soak", "--runs", "2"], 0),
        (
            &[
                "tune",
                "--engine",
                "simulated",
                "--out",
                "tuned",
                "--time-limit",
                "1s",
                "--no-plots",
            ],
            0,
        ),
        (&["completions", "bash"], 0),
        (&["man", "sweep"], 0),
        (&["doctor", "--bin", "/bin/false"], 1),
    ] {
        let mut command = cli_with(args);
        command
            .current_dir(place.path())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        drop(child.stdout.take());
        let mut said = String::new();
        child
            .stderr
            .take()
            .unwrap()
            .read_to_string(&mut said)
            .unwrap();
        assert!(!said.contains("panicked"), "{args:?}: {said}");
        let ended = child.wait().unwrap().code();
        // `parity` may pass or fail on such short sweeps.
        let is_expected = ended == Some(status) || (args[0] == "parity" && ended == Some(0));
        assert!(is_expected, "{args:?}: {ended:?}, {said}");
    }
    assert!(
        place.path().join("one/report.html").exists()
            && place.path().join("two/summary.md").exists()
    );
}

#[test]
fn slow_no_home_and_no_terminal_are_needed() {
    let place = tempfile::tempdir().unwrap();
    let folder = place.path().join("où ça 测试");
    fs::create_dir(&folder).unwrap();
    let args = [
        "sweep",
        "--engine",
        "simulated",
        "--runs",
        "1",
        "--batch-timeout",
        "100,200,300",
    ];
    let output = cli_with(&args)
        .args(["--out", "out put"])
        .env_remove("HOME")
        .env("NO_COLOR", "1")
        .env("COLUMNS", "20")
        .current_dir(&folder)
        .output()
        .unwrap();
    let said = stderr(&output);
    assert!(output.status.success(), "{said}");
    assert!(!said.contains('\u{1b}') && !stdout(&output).contains('\u{1b}'));
    assert!(folder.join("out put/sweep.csv").is_file());
}

#[test]
fn wrong_flags_exit_with_status_2_in_every_command() {
    let place = tempfile::tempdir().unwrap();
    fs::write(place.path().join("sweep.csv"), "").unwrap();
    for args in [
        "sweep --no-such-flag",
        "sweep --batch-timeout 50-200",
        "sweep --engine simulated --node-args x",
        "sweep --engine embedded --maelstrom x",
        "sweep --engine embedded --noise busy",
        "sweep --engine maelstrom --maelstrom /bin/true --recovery 1s",
        "sweep --node-args {nothing}",
        "sweep --name a/b",
        "tune --limit 3d,3e",
        "tune --rate 5,x",
        "plot",
        "plot sweep.csv --fail-on-regression",
        "compare sweep.csv",
        "compare sweep.csv sweep.csv --threshold 5",
        "confirm",
        "check",
        "check --no-such-flag x",
        "doctor --no-such-flag",
        "completions tcsh",
        "man nothing",
        "parity --no-such-flag",
        "simulate --rate 5,10",
        "soak --runs 0",
        "serve no-such-folder",
        "serve --bind nowhere",
        "merge --no-such-flag",
        "node --no-such-flag",
        "no-such-command",
    ] {
        let words: Vec<&str> = args.split_whitespace().collect();
        let output = cli_with(&words).current_dir(place.path()).output().unwrap();
        let said = stderr(&output);
        assert_eq!(output.status.code(), Some(2), "{args}: {said}");
    }
}

#[test]
fn repeated_lists_add_up_and_the_last_single_value_counts() {
    let place = tempfile::tempdir().unwrap();
    let plan = |args: &str| {
        let common = ["sweep", "--engine", "simulated", "--dry-run", "--seed", "1"];
        let words: Vec<&str> = args.split_whitespace().collect();
        let output = cli_with(&[&common, words.as_slice()].concat())
            .current_dir(place.path())
            .output()
            .unwrap();
        assert!(output.status.success(), "{args}: {}", stderr(&output));
        stdout(&output)
    };
    let plain =
        plan("--batch-timeout 50,100 --node-count 5 --time-limit 2s --runs 2 --strategy tree");
    assert_eq!(plain.lines().count(), 4, "{plain}");
    let twice = "--batch-timeout 50 --batch-timeout 100 --node-count 5 --node-count 5 --time-limit 2s --strategy tree";
    assert_eq!(
        plan(&format!("--seed 7 --runs 5 {twice} --runs 2 --seed 1")),
        plain
    );
    for (flag, first, second) in [
        ("--strategy ", "hub", "tree"),
        ("--latency ", "10", "50"),
        ("--param rate=", "10", "50"),
        ("--nemesis ", "partition", "pause"),
        ("--challenge ", "3d", "3e"),
    ] {
        let as_list = plan(&format!("{flag}{first},{second}"));
        assert_eq!(
            plan(&format!("{flag}{first} {flag}{second}")),
            as_list,
            "{flag}"
        );
    }
    // --param and --node-env accumulate when they are repeated.
    let both = [
        "--engine",
        "embedded",
        "--bin",
        "/bin/cat",
        "--node-env",
        "A={a}",
        "--node-env",
        "B={b}",
    ];
    let params = [
        "sweep",
        "--dry-run",
        "--param",
        "a=1,2",
        "--param",
        "b=3",
        "--runs",
        "1",
    ];
    let output = cli_with(&[&params[..], &both].concat())
        .current_dir(place.path())
        .output()
        .unwrap();
    assert_eq!(stdout(&output).lines().count(), 2, "{output:?}");
    let spaced = cli_with(&["sweep", "--batch-timeout", "5", "min"])
        .output()
        .unwrap();
    let said = stderr(&spaced);
    assert!(
        said.contains("tip: lists and durations have no spaces, such as 50,100 or 5min"),
        "{said}"
    );
    let bare_challenge = cli_with(&["sweep", ".", "3e"]).output().unwrap();
    let said = stderr(&bare_challenge);
    assert!(
        said.contains("tip: to name a challenge, write --challenge 3e"),
        "{said}"
    );
    let ranged = cli_with(&["sweep", "--batch-timeout", "50-200"])
        .output()
        .unwrap();
    let said = stderr(&ranged);
    assert!(
        said.contains("the range \"50-200\" should be written as 50..=200:STEP, such as :50"),
        "{said}"
    );
}

#[test]
fn a_guessed_flag_gets_the_flag_that_does_its_job_or_no_tip() {
    for (line, tip) in [
        ("soak --duration 1m", "calls it --for"),
        ("soak --timeout 1m", "calls it --for"),
        ("test --timeout 10", "calls it --time-limit"),
        ("sweep --timeout 10", "calls it --batch-timeout"),
        ("sweep --node ./my-node", "calls it --bin"),
        ("sweep --samples 5", "calls it --runs"),
        ("sweep --min 100", "a range is"),
        ("sweep 100,200,300", "--batch-timeout 100,200,300"),
        ("sweep --simulated", "--engine simulated"),
        ("sweep --env A=1", "calls it --node-env"),
        ("sweep --args x", "calls it --node-args"),
        ("sweep --out-dir x", "calls it --out"),
        ("sweep --maelstrom-path x", "calls it --maelstrom"),
        ("sweep --overwrite", "calls it --force"),
        ("sweep --clients 4", "calls it --concurrency"),
        ("serve --port 9000", "calls it --bind"),
        ("sweep --min-latency 5", "has no such flag"),
        ("sweep --fit linear", "has no such flag"),
    ] {
        let output = cli_with(&Vec::from_iter(line.split(' '))).output().unwrap();
        // A tip that begins with "bench-cli test" is no command.
        let said = String::from_utf8_lossy_owned([output.stdout, output.stderr].concat());
        assert!(said.contains(tip), "{line}: {said}");
    }
}

/// `bench-cli COMMAND | true` prints no error.
#[test]
fn a_closed_pipe_ends_any_command_quietly() {
    let run = common::recorded().join("pass");
    for command in [
        format!("check {}", run.display()),
        "man sweep".to_owned(),
        "completions bash".to_owned(),
        "doctor --help".to_owned(),
        "--help".to_owned(),
        "test --help".to_owned(),
        "simulate --time-limit 1s".to_owned(),
    ] {
        let script = format!("'{}' {command} | true", common::called());
        let output = seeded("sh")
            .args(["-c", &script])
            .output()
            .expect("a shell");
        let figures = if command.starts_with("check") {
            "\n0.96 msgs/op, median 0 ms, max 0 ms\n"
        } else {
            ""
        };
        assert_eq!(stderr(&output), figures, "{command}");
    }
}

#[test]
fn a_sweep_in_place_of_a_source_gets_the_command_that_extends_it() {
    let folder = tempfile::TempDir::new().unwrap();
    std::fs::create_dir(folder.path().join("quick")).unwrap();
    std::fs::write(folder.path().join("quick/sweep.toml"), "").unwrap();

    let refused = crate::common::bench(folder.path(), "sweep quick --runs 5");
    let error = stderr(&refused);
    assert_eq!(refused.status.code(), Some(2), "{error}");
    assert!(error.contains(" --out quick --runs 5"), "{error}");
}

#[test]
fn a_rate_beyond_the_limit_makes_no_run_but_a_sweep_that_has_it_opens() {
    use crate::common::{Place, bench, copy_folder, fixtures, stderr, stdout};

    let place = Place::new();
    copy_folder(&fixtures().join("high-rate"), &place.path("old"));
    let resumed = bench(&place.path(""), "sweep --out old");
    assert!(resumed.status.success(), "{}", stderr(&resumed));
    assert!(stdout(&resumed).contains(" 2/2"), "{}", stdout(&resumed));

    for command in [
        "sweep --rate 1e9",
        "sweep --out old --runs 3",
        "sweep --spec old --skip-preflight --out new",
    ] {
        let refused = bench(&place.path(""), command);
        let error = stderr(&refused);
        assert!(!refused.status.success(), "{command}");
        assert!(error.contains("give at most 1000000"), "{command}: {error}");
    }
}
