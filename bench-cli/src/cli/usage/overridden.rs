//! Finds flags that clap accepts but that would not have the effect that the user expects.

use bench_evidence::options::secrets;
use clap::{Arg, ArgAction, Command};

/// Repeatable flags whose values are `NAME=…`. Only the last value of each name counts.
const KEYED: [&str; 2] = ["param", "node-env"];
/// Flags that apply once to a whole sweep instead of to each run. Placeholders such as `{fanout}` are
/// therefore not expanded in their values.
const LITERAL: [&str; 6] = ["name", "out", "label", "build", "bin", "sbatch"];
/// Flags that a node is unlikely to have. After `--`, they were probably meant for bench-cli.
const OWN: [&str; 8] = [
    "--name",
    "--out",
    "--runs",
    "--force",
    "--dry-run",
    "--challenge",
    "--engine",
    "--fail-if",
];

/// Checks `words`, the arguments of `command`. Returns a warning for each flag that is overridden by a later
/// one, contains a placeholder that is not expanded, or is passed to the node by mistake.
pub(super) fn warnings(command: &Command, words: &[String]) -> Vec<String> {
    let words = secrets::hidden_in(words.to_vec());
    let (given, for_node) = split(command, &words);
    let mut warnings = Vec::new();
    for (index, flag) in given.iter().enumerate() {
        let last = given[index + 1..]
            .iter()
            .rfind(|later| flag.key.is_some() && later.key == flag.key);
        if let Some(last) = last.filter(|last| last.setting() != flag.setting()) {
            // If a setting is given both through `--param` and through its own flag, the later one does not
            // necessarily win, so report a contradiction.
            let verb = if flag.long == last.long {
                "has no effect, since it is followed by"
            } else {
                "contradicts"
            };
            warnings.push(format!(
                "--{} {} {verb} --{} {}; give only one of them",
                flag.long, flag.value, last.long, last.value
            ));
        }
    }
    let parameters = given
        .iter()
        .filter(|flag| flag.long == "param")
        .filter_map(|flag| flag.value.split('=').next());
    let names: Vec<&str> = parameters.chain(["batch_timeout"]).collect();
    for Flag { long, value, .. } in given.iter().filter(|flag| LITERAL.contains(&flag.long)) {
        let mut all = names
            .iter()
            .flat_map(|name| ["", "_ms", "_s"].map(|unit| format!("{{{name}{unit}}}")));
        if let Some(placeholder) = all.find(|placeholder| value.contains(placeholder)) {
            warnings.push(format!(
                "{placeholder} is not expanded in --{long}; only the node's arguments and --node-env have placeholders"
            ));
        }
    }
    for word in for_node
        .iter()
        .filter(|word| OWN.contains(&word.as_str()) && find(command, word).is_some())
    {
        warnings.push(format!(
            "{word} comes after --, so it goes to the node; put it before -- for bench-cli"
        ));
    }
    warnings
}

/// A flag with a value.
struct Flag<'a> {
    long: &'a str,
    value: &'a str,
    /// The name of the setting that the flag assigns, or `None` if repeated uses of the flag accumulate.
    key: Option<String>,
}

impl<'a> Flag<'a> {
    fn new(arg: &'a Arg, value: &'a str) -> Flag<'a> {
        let long = arg.get_long().unwrap_or_default();
        let name = value.split('=').next().unwrap_or_default().trim();
        let takes_list =
            (arg.get_value_names().into_iter().flatten()).any(|name| name.ends_with("LIST"));
        let key = match long {
            // `--param batch_timeout=5` sets the same as `--batch-timeout 5`.
            "param" if !takes_list => Some(name.to_owned()),
            "node-env" => Some(format!("${name}")),
            _ => matches!(arg.get_action(), ArgAction::Set).then(|| long.replace('-', "_")),
        };
        Flag { long, value, key }
    }

    /// Returns the value without its `NAME=`.
    fn setting(&self) -> &str {
        match self.value.split_once('=') {
            Some((_, value)) if KEYED.contains(&self.long) => value,
            _ => self.value,
        }
    }
}

/// Splits `words` into the flags that have values, and the words after `--`.
fn split<'a>(command: &'a Command, words: &'a [String]) -> (Vec<Flag<'a>>, &'a [String]) {
    let mut given = Vec::new();
    let mut words = words.iter();
    while let Some(word) = words.next().filter(|word| *word != "--") {
        let (name, attached) = match word.split_at_checked(2) {
            Some(("--", _)) => word
                .split_once('=')
                .map_or((word.as_str(), None), |(a, b)| (a, Some(b))),
            Some((short, rest)) => (
                short,
                (!rest.is_empty()).then(|| rest.trim_start_matches('=')),
            ),
            None => continue,
        };
        let Some(arg) = find(command, name).filter(|arg| arg.get_action().takes_values()) else {
            continue;
        };
        given.extend(
            attached
                .or_else(|| words.next().map(String::as_str))
                .map(|value| Flag::new(arg, value)),
        );
    }
    (given, words.as_slice())
}

/// Finds the flag that is spelled `name`, with its dashes.
fn find<'a>(command: &'a Command, name: &str) -> Option<&'a Arg> {
    command
        .get_arguments()
        .find(|arg| match name.strip_prefix("--") {
            Some(long) => {
                arg.get_long() == Some(long)
                    || arg.get_all_aliases().is_some_and(|all| all.contains(&long))
            }
            None => arg
                .get_short()
                .is_some_and(|short| name == format!("-{short}")),
        })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::manual;

    fn warned(line: &str) -> String {
        let words = shlex::split(line).unwrap();
        warnings(&manual::command(&words[0]).unwrap(), &words[1..]).join("\n")
    }

    #[test]
    fn flags_that_would_be_ignored_get_a_warning() {
        for (line, start) in [
            (
                "test -w echo --workload=kafka",
                "--workload echo has no effect, since it is followed by --workload kafka",
            ),
            ("sweep --runs 2 -q --test-count 3", "--runs 2 has no effect"),
            ("test --param k=1 --param k=2", "--param k=1 has no effect"),
            (
                "sweep --node-env A=1 --node-env A=2",
                "--node-env A=1 has no effect",
            ),
            ("plot a -oa.svg -o b.svg", "--output a.svg has no effect"),
            (
                "sweep --param k=1,2 --label 'k {k}'",
                "{k} is not expanded in --label",
            ),
            (
                "sweep --build 'make T={batch_timeout_ms}'",
                "{batch_timeout_ms} is not expanded in --build",
            ),
            ("sweep --bin a -- -x --name b", "--name comes after --"),
        ] {
            assert!(warned(line).starts_with(start), "{line}: {}", warned(line));
        }
        for line in [
            "sweep --rate 5 --rate=5 --fail-if a --fail-if b --param a=1 --param b=2 --node-env a=2",
            "tune --param k=1 --param k=2 --rate 5 --rate 6 --batch-timeout 1 --batch-timeout 2",
            "test --nemesis kill --nemesis pause --challenge 3a --challenge 3b",
            "sweep --node-args --rate --rate 5 -- --rate 6",
        ] {
            assert_eq!(warned(line), "");
        }
    }
}
