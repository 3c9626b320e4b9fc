//! What the logged command of a node says: its batch timeout, and which design it is.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path};
use std::time::Duration;

use bench_data::spec::{Node, RunSpec};
use bench_evidence::options::durations::{DefaultUnit, parse_duration};

/// Returns the name of the argument that is the batch timeout, and its value in each run. That is the only duration
/// that varies, or the only one at all if no other number varies. Returns `None` if it would be a guess.
pub fn logged_timeouts(runs: &[&RunSpec]) -> Option<(String, Vec<Duration>)> {
    let all: Vec<_> = runs.iter().map(|run| Argument::all(&run.args)).collect();
    let shared = all.first()?.iter().filter_map(|Argument { name, .. }| {
        let value = |own: &Vec<Argument>| own.iter().find(|other| other.name == *name)?.timer();
        Some((
            name.clone(),
            all.iter().map(value).collect::<Option<Vec<_>>>()?,
        ))
    });
    let mut shared: Vec<_> = shared.collect();
    let is_everywhere = |argument: &Argument| all.iter().all(|others| others.contains(argument));
    let has_varying_number = all.iter().flatten().any(|argument| {
        argument.value.contains(|c: char| c.is_ascii_digit()) && !is_everywhere(argument)
    });
    if shared.len() > 1 || has_varying_number {
        shared.retain(|(_, values)| values.iter().any(|value| *value != values[0]));
    }
    if shared.len() == 1 {
        shared.pop()
    } else {
        None
    }
}

/// Names the design of each run by what sets its program and its arguments apart, except for its batch timeout.
pub(super) fn designs(runs: &[&RunSpec]) -> Vec<String> {
    let mut all: Vec<Vec<Argument>> = runs.iter().map(|run| Argument::all(&run.args)).collect();
    let mut is_timeout: BTreeMap<String, bool> = BTreeMap::new();
    for (run, Argument { name, value, .. }) in runs
        .iter()
        .zip(&all)
        .flat_map(|(run, own)| own.iter().map(move |it| (run, it)))
    {
        *is_timeout.entry(name.clone()).or_insert(true) &= without_timeout(value, run).is_some();
    }
    for (run, own) in runs.iter().zip(&mut all) {
        for argument in own.iter_mut().filter(|argument| is_timeout[&argument.name]) {
            argument.value = without_timeout(&argument.value, run).unwrap_or_default();
        }
        own.retain(|argument| !is_timeout[&argument.name] || !argument.value.is_empty());
        own.sort();
    }
    programs(runs)
        .into_iter()
        .zip(&all)
        .map(|(program, arguments)| design(program, arguments, &all))
        .collect()
}

/// Joins `program` with those of its `arguments` that not all runs have.
fn design(program: String, arguments: &[Argument], of_all_runs: &[Vec<Argument>]) -> String {
    let differing = arguments
        .iter()
        .filter(|argument| !of_all_runs.iter().all(|other| other.contains(argument)));
    std::iter::once(program)
        .chain(differing.map(Argument::shown))
        .collect::<Vec<_>>()
        .join(" ")
}

/// Names each run's program by the shortest end of its path that tells the programs apart. A program for each
/// timeout, such as `node-100` and `node-200`, is one.
fn programs(runs: &[&RunSpec]) -> Vec<String> {
    let paths: Vec<String> = runs.iter().map(|run| program_path(run)).collect();
    let general: Option<Vec<String>> = if paths.iter().any(|path| *path != paths[0]) {
        runs.iter()
            .zip(&paths)
            .map(|(run, path)| without_timeout(path, run))
            .collect()
    } else {
        None
    };
    let paths: Vec<Vec<String>> = general
        .as_ref()
        .unwrap_or(&paths)
        .iter()
        .map(|path| path_parts(path))
        .collect();

    let programs = paths.iter().collect::<BTreeSet<_>>().len();
    let longest = paths.iter().map(Vec::len).max().unwrap_or(0);
    let is_enough = |names: &Vec<String>| names.iter().collect::<BTreeSet<_>>().len() == programs;
    (0..longest)
        .map(|length| path_ends(&paths, length))
        .find(is_enough)
        .unwrap_or_else(|| path_ends(&paths, longest))
}

fn program_path(run: &RunSpec) -> String {
    let path = match &run.node {
        Node::Program(path) => path.clone(),
        Node::Bundled => run.series().into(),
    };
    Path::new(&path).display().to_string()
}

/// Splits `path` into its components, without a leading `.` or `/`.
fn path_parts(path: &str) -> Vec<String> {
    Path::new(path)
        .components()
        .filter(|part| !matches!(part, Component::CurDir | Component::RootDir))
        .map(|part| part.as_os_str().to_string_lossy().into_owned())
        .collect()
}

/// Returns the last `length` components of each path, or the stem of its file if `length` is 0.
fn path_ends(paths: &[Vec<String>], length: usize) -> Vec<String> {
    paths
        .iter()
        .map(|path| {
            if length == 0 {
                stem(path)
            } else {
                path[path.len().saturating_sub(length)..].join("/")
            }
        })
        .collect()
}

fn stem(path: &[String]) -> String {
    let stem = path.last().and_then(|name| Path::new(name).file_stem());
    stem.map_or("node".into(), |stem| stem.to_string_lossy().into_owned())
}

/// Removes the run's batch timeout from `text`, if that has it as a number of milliseconds or seconds.
fn without_timeout(text: &str, run: &RunSpec) -> Option<String> {
    let timeout = run.batch_timeout?;
    let is_numeric = |c: char| c.is_ascii_digit() || c == '.';
    let starts = text
        .char_indices()
        .filter(|&(at, c)| c.is_ascii_digit() && !text[..at].ends_with(is_numeric));
    starts.rev().find_map(|(at, _)| {
        let number = text[at..]
            .split(|c| !is_numeric(c))
            .next()?
            .trim_end_matches('.');
        let units = [DefaultUnit::Milliseconds, DefaultUnit::Seconds];
        units
            .into_iter()
            .find(|unit| parse_duration(number, *unit).ok() == Some(timeout))?;
        let rest = &text[at + number.len()..];
        let rest = rest
            .strip_prefix("ms")
            .or(rest.strip_prefix('s'))
            .unwrap_or(rest);
        Some(format!("{}{rest}", text[..at].trim_end_matches(['-', '_'])))
    })
}

/// A flag with its value, or a positional argument.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Argument {
    /// The flag, or the position as in `argument 1`.
    name: String,
    value: String,
    is_positional: bool,
}

impl Argument {
    fn all(args: &[String]) -> Vec<Argument> {
        let (mut words, mut all) = (args.iter().enumerate().peekable(), Vec::new());
        while let Some((index, word)) = words.next() {
            let (name, value) = match word.split_once('=') {
                Some((name, value)) => (Some(name), value),
                None if word.starts_with('-') => (
                    Some(&**word),
                    words
                        .next_if(|(_, next)| !next.starts_with('-'))
                        .map_or("", |(_, next)| next),
                ),
                None => (None, &**word),
            };
            let position = || format!("argument {}", index + 1);
            all.push(Argument {
                name: name.map_or_else(position, str::to_owned),
                value: value.to_owned(),
                is_positional: name.is_none(),
            });
        }
        all
    }

    fn shown(&self) -> String {
        if self.is_positional {
            self.value.clone()
        } else {
            format!("{} {}", self.name, self.value).trim().into()
        }
    }

    /// Returns the value if it may be a batch timeout, by its unit or its name.
    fn timer(&self) -> Option<Duration> {
        let lower = self.name.to_lowercase();
        let has = |words: &[&str]| words.iter().any(|word| lower.contains(word));
        // A word begins after a sign, or with a capital as in `flushMs`.
        let after_sign = self.name.rsplit(['-', '_', '.']).next().unwrap_or_default();
        let capital = if after_sign.ends_with(char::is_lowercase) {
            after_sign.rfind(char::is_uppercase)
        } else {
            None
        };
        let stated_unit = match &*after_sign[capital.unwrap_or(0)..].to_lowercase() {
            "ns" | "nanos" | "nanoseconds" => Some("ns"),
            "us" | "usec" | "micros" | "microseconds" => Some("us"),
            "ms" | "msec" | "millis" | "milliseconds" => Some("ms"),
            "s" | "sec" | "secs" | "seconds" if lower.len() > "-s".len() => Some("s"),
            _ => None,
        };
        let is_named = has(&[
            "timeout", "batch", "interval", "delay", "period", "flush", "tick",
        ]);
        let is_timer = is_named || stated_unit.is_some() || self.value.ends_with('s');
        if !is_timer || has(&["size", "count", "retry", "rpc"]) {
            return None;
        }
        let unit = match stated_unit {
            Some(unit) if !self.value.ends_with('s') => unit,
            _ => "",
        };
        parse_duration(&format!("{}{unit}", self.value), DefaultUnit::Milliseconds).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unmistakable_timeout_is_taken() {
        for (lines, expected) in [
            (
                ["--batch-timeout=100ms", "--batch-timeout=0.2s"],
                Some([100, 200]),
            ),
            (
                ["-interval 100 -wait 1s", "-interval 200 -wait 1s"],
                Some([100, 200]),
            ),
            (["--flush-secs 0.1", "--flush-secs 2"], Some([100, 2_000])),
            (["100ms", "200ms"], Some([100, 200])),
            (["100", "200"], None),
            (["--batch-size 100", "--batch-size 200"], None),
            (["--timeout 0.1", "--timeout 0.2"], None),
            (["--a 1s --b 2s", "--a 2s --b 3s"], None),
            (["--timeout 100", ""], None),
        ] {
            let [one, other] = lines.map(|line| RunSpec {
                args: line.split_whitespace().map(str::to_owned).collect(),
                ..RunSpec::without_settings(Node::Bundled)
            });
            let found = logged_timeouts(&[&one, &other]).map(|(_, values)| values);
            assert_eq!(
                found,
                expected.map(|all| all.map(Duration::from_millis).to_vec()),
                "{lines:?}"
            );
        }
    }

    #[test]
    fn runs_are_of_one_design_if_only_their_timeouts_differ() {
        for (lines, expected) in [
            (
                [
                    "./a.py --wait 100ms --retry 200ms",
                    "a.py --retry 200ms --wait=0.2s",
                ],
                ["a", "a"],
            ),
            (["a 100", "a 200"], ["a", "a"]),
            (["bin/a-100", "bin/a-200"], ["a", "a"]),
            (["100ms/a", "200ms/a"], ["a", "a"]),
            (["a", "a --wait 200"], ["a", "a"]),
            (
                ["a --strategy hub -t 100", "a --strategy tree -t 200"],
                ["a --strategy hub", "a --strategy tree"],
            ),
            (
                ["a -fanout 2", "a -fanout 4 -v"],
                ["a -fanout 2", "a -fanout 4 -v"],
            ),
            (["/go/3d/main", "/go/3e/main"], ["3d/main", "3e/main"]),
            (["tree", "star"], ["tree", "star"]),
            (["a.py", "a.js"], ["a.py", "a.js"]),
        ] {
            let [one, other] = [(lines[0], 100), (lines[1], 200)].map(|(line, ms)| {
                let mut words = line.split(' ').map(str::to_owned);
                let run = RunSpec::without_settings(Node::Program(words.next().unwrap().into()));
                RunSpec {
                    args: words.collect(),
                    batch_timeout: Some(Duration::from_millis(ms)),
                    ..run
                }
            });
            assert_eq!(designs(&[&one, &other]), expected, "{lines:?}");
        }
    }

    #[test]
    fn a_constant_argument_is_not_the_timeout_while_another_number_varies() {
        let timeouts = |template: &str| {
            let run = |ms: &str| RunSpec {
                args: template
                    .replace("MS", ms)
                    .split(' ')
                    .map(str::to_owned)
                    .collect(),
                ..RunSpec::without_settings(Node::Bundled)
            };
            let (_, timeouts) = logged_timeouts(&[&run("100"), &run("200")])?;
            Some(timeouts.iter().map(Duration::as_millis).collect::<Vec<_>>())
        };
        for template in [
            "-gossip-ms MS -timeout 5s",
            "--interval-us MS000",
            "--flushMs=MS",
        ] {
            assert_eq!(timeouts(template), Some(vec![100, 200]), "{template}");
        }
        assert_eq!(timeouts("-gossip MS -timeout 5s"), None);
    }
}
