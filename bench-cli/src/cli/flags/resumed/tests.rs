//! Every remembered flag is left out, repeated and contradicted in every situation. No process is started.

use bench_data::spec::description::Build;
use bench_data::spec::file::SpecFile;
use bench_data::spec::{FitRange, SweepSpec};
use bench_evidence::options::source_flags::SourceFlags;
use clap::Parser;

use super::*;
use crate::cli::sweep::SweepArgs;

#[derive(Parser)]
struct CommandLine {
    #[command(flatten)]
    args: SweepArgs,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Situation {
    NoChange,
    Edit,
    OtherChallenge,
    OtherEngine,
    Cloned,
}

use Situation::{Cloned, Edit, NoChange, OtherChallenge, OtherEngine};

/// A flag of the first command, another value for it, and the situations in which it is not kept.
struct Remembered(&'static str, &'static str, &'static [Situation]);

/// A first command. Later ones repeat `node`. They must repeat `in_clone` too if the sweep was cloned.
struct First {
    node: &'static str,
    in_clone: &'static [&'static str],
    flags: &'static [Remembered],
}

const FIRST_COMMANDS: [First; 4] = [
    First {
        node: "",
        in_clone: &[],
        flags: &[
            Remembered("--strategy tree,hub", "--strategy direct,tree", &[]),
            Remembered("--batch-timeout 200,400", "--batch-timeout 900", &[]),
            Remembered("--runs 5", "--runs 2", &[]),
            Remembered("--latency 10ms,50ms", "--latency 20", &[OtherChallenge]),
            Remembered("--loss 0.1", "--loss 0", &[OtherChallenge, OtherEngine]),
            Remembered("--seed 7", "--seed 8", &[]),
            Remembered("--engine simulated", "--engine embedded", &[OtherEngine]),
            Remembered("--limit 3e", "--limit 3d", &[OtherChallenge]),
            Remembered("--label mine", "--label other", &[]),
            Remembered("--fit-range 200..", "--fit-range ..", &[]),
        ],
    },
    First {
        node: "--bin ./node",
        in_clone: &["--node-args", "--node-env"],
        flags: &[
            Remembered("--node-args '-k {k}'", "--node-args ''", &[]),
            Remembered("--node-env A=1", "--node-env ''", &[]),
            Remembered("--param k=1,2", "--param k=3", &[]),
            Remembered("--batcher", "--batcher", &[Edit]),
            Remembered("--batch-timeout 100,300", "--batch-timeout none", &[]),
            Remembered("--node-count 3", "--node-count 4", &[OtherChallenge]),
            Remembered("--x k", "--x node_count", &[]),
        ],
    },
    First {
        node: "--bin ./node",
        in_clone: &[],
        flags: &[Remembered("--batch-timeout none", "--batcher", &[Edit])],
    },
    First {
        node: "--source src",
        in_clone: &["--build", "--bin"],
        flags: &[
            Remembered("--build 'make all'", "--build make", &[]),
            Remembered("--bin out/node", "--bin out/other", &[]),
            Remembered("--param fanout=2,5", "--param size=1,2", &[]),
            Remembered("--batch-timeout 100,300", "--answer-only", &[]),
        ],
    },
];

/// All that decides a sweep's runs and figures.
#[derive(Debug, PartialEq)]
struct Measured {
    spec: SweepSpec,
    build: Option<String>,
    fit_range: Option<FitRange>,
}

fn typed(line: &str, resumed: &Resumed) -> TypedCommand {
    let words = shlex::split(&format!("sweep {line}")).unwrap();
    let parsed =
        CommandLine::try_parse_from(words).unwrap_or_else(|error| panic!("{line}: {error}"));
    parsed.args.typed_command(resumed).unwrap()
}

/// Resolves `description` as a sweep does, as if the source had a constant for each parameter.
fn resolved(description: &Description) -> anyhow::Result<Measured> {
    let mut description = description.clone();
    if description.build.source.is_some() {
        let names = ["fanout", "size"].into_iter();
        let varied = names.filter(|name| description.file.parameters.contains_key(*name));
        let values = varied.map(|name| (name.to_owned(), format!("{{{name}}}")));
        description.file.node.source = Some(SourceFlags {
            values: values.collect(),
            ..SourceFlags::default()
        });
    }

    let mut spec = description.resolve(EngineKind::Simulated, 1)?;
    if !spec.engine.takes_seed() {
        spec.seed = 1;
    }
    Ok(Measured {
        spec,
        build: description.build.command().map(str::to_owned),
        fit_range: description.fit_range,
    })
}

fn in_empty_folder(line: &str) -> anyhow::Result<Measured> {
    resolved(&typed(line, &Resumed::default()).description)
}

fn stored(line: &str, situation: Situation) -> Resumed {
    let first = typed(line, &Resumed::default()).description;
    let description = Description {
        file: SpecFile::from(&resolved(&first).unwrap().spec),
        build: Build::new(first.build.command.clone(), first.build.source.clone()),
        order: Vec::new(),
        fit_range: first.fit_range,
    };

    let mut defaults = StoredDefaults {
        description,
        ..StoredDefaults::default()
    };
    if situation == Cloned {
        defaults.untyped_flags = defaults.launch_flags();
    }

    Resumed {
        defaults: Some(defaults),
        stored: Some(Snapshot::without_sweep("results/mine".as_ref()).into()),
        challenge: Some("3e".to_owned()),
        ..Resumed::default()
    }
}

impl First {
    fn line(&self) -> String {
        let flags: Vec<&str> = self.flags.iter().map(|flag| flag.0).collect();
        format!("{} {}", self.node, flags.join(" "))
    }

    /// Returns the second command, which has `extra` and what `situation` needs.
    fn second_line(&self, situation: Situation, extra: &str) -> String {
        let mut line = format!("{} {extra}", self.node);
        match situation {
            NoChange | Edit => {}
            OtherChallenge => line += " --challenge 3d",
            OtherEngine if extra.starts_with("--engine") => {}
            OtherEngine => line += " --maelstrom ./maelstrom",
            Cloned => {
                for Remembered(flag, ..) in self.flags {
                    if self.in_clone.contains(&name(flag)) && name(flag) != name(extra) {
                        line = format!("{line} {flag}");
                    }
                }
            }
        }
        line
    }

    fn resume(&self, situation: Situation, line: &str) -> (Description, Inheritance) {
        let resumed = stored(&self.line(), situation);
        let change = CodeChange {
            is_edited: situation == Edit,
            ..CodeChange::default()
        };
        resumed.complete(&typed(line, &resumed), &change).unwrap()
    }
}

fn name(flag: &str) -> &str {
    flag.split(' ').next().unwrap_or_default()
}

const SITUATIONS: [Situation; 5] = [NoChange, Edit, OtherChallenge, OtherEngine, Cloned];

#[test]
fn slow_the_typed_and_the_printed_flags_describe_the_same_runs_in_an_empty_folder() {
    let mut valid_commands = 0;
    for first in &FIRST_COMMANDS {
        let variations = first.flags.iter().flat_map(|flag| [flag.0, flag.1]);
        for extra in variations.chain([""]) {
            for situation in SITUATIONS {
                let line = first.second_line(situation, extra);
                let (description, inheritance) = first.resume(situation, &line);
                let printed = inheritance.lines(Path::new("mine"));
                let taken = printed
                    .iter()
                    .find_map(|line| line.strip_prefix("From mine: "));
                let whole = format!("{line} {}", taken.unwrap_or_default());

                match resolved(&description) {
                    Ok(measured) => {
                        assert_eq!(
                            measured,
                            in_empty_folder(&whole).unwrap(),
                            "{situation:?}: {whole}"
                        );
                        valid_commands += 1;
                    }
                    // Only typed flags may contradict each other.
                    Err(error) => assert!(
                        in_empty_folder(&line).is_err(),
                        "{situation:?}: {whole}: {error:#}"
                    ),
                }
            }
        }
    }
    assert!(valid_commands > 200, "{valid_commands}");
}

#[test]
fn a_flag_that_is_left_out_is_kept_as_long_as_the_table_says() {
    for first in &FIRST_COMMANDS {
        for situation in SITUATIONS {
            let line = first.second_line(situation, "");
            let (_, inheritance) = first.resume(situation, &line);
            let taken = format!(
                "{} ",
                bench_evidence::options::shell::join(&inheritance.taken_words())
                    .replace(['\'', '"'], "")
            );

            for Remembered(flag, _, expires) in first.flags {
                // Maelstrom takes no seed, so that one is kept without a word.
                let is_silent = name(flag) == "--seed" && situation == OtherEngine;
                let is_expected =
                    !expires.contains(&situation) && !line.contains(flag) && !is_silent;
                let is_taken = taken.contains(&format!("{} ", flag.replace('\'', "")));
                assert_eq!(is_taken, is_expected, "{flag} after {situation:?}: {taken}");
            }
        }
    }
}

#[test]
fn a_typed_flag_is_never_also_taken() {
    for first in &FIRST_COMMANDS {
        for Remembered(repeated, contradicting, _) in first.flags {
            for (extra, situation) in [repeated, contradicting]
                .into_iter()
                .flat_map(|extra| SITUATIONS.map(|situation| (extra, situation)))
            {
                let (_, inheritance) =
                    first.resume(situation, &first.second_line(situation, extra));
                assert!(
                    !inheritance.has_taken(name(repeated)),
                    "{extra} after {situation:?}: {inheritance:?}"
                );
            }
        }
    }
}

#[test]
fn the_screen_says_why_a_flag_is_not_kept() {
    let [bundled, program, baseline, source] = &FIRST_COMMANDS;
    for (first, situation, extra, expected) in [
        (program, Edit, "", "--batcher, because the code has changed"),
        (
            program,
            NoChange,
            "--node-env ''",
            "--node-env A=1, because the command clears it",
        ),
        (
            program,
            NoChange,
            "--node-args -v",
            "--param k=1,2 --x k, because nothing uses that parameter any more",
        ),
        (
            baseline,
            NoChange,
            "--batcher",
            "--batch-timeout none, because it cannot be combined with --batcher",
        ),
        (
            source,
            NoChange,
            "--answer-only",
            "--batch-timeout 100,300, because it cannot be combined with --answer-only",
        ),
        (
            bundled,
            NoChange,
            "--x latency",
            "--fit-range 200.., because the horizontal axis has changed",
        ),
        (
            bundled,
            OtherEngine,
            "",
            "--loss 0.1, because the engine maelstrom lacks that setting",
        ),
    ] {
        let (_, inheritance) = first.resume(situation, &first.second_line(situation, extra));
        let lines = inheritance.lines(Path::new("mine"));
        let unquoted = lines.last().unwrap().replace('\'', "");
        assert_eq!(unquoted, format!("Not kept: {expected}"));
    }
}
