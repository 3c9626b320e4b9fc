//! Warnings about flags of `test` and `soak` that are accepted, but cannot take effect.

use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::setting_table::SettingDef;
use bench_harness::settings::Settings;

use super::node_args::NodeArgs;
use super::settings_args::SettingsArgs;

/// Warns of each given setting that affects none of the `runs`.
pub(super) fn settings(args: &SettingsArgs, runs: &[&Settings]) -> Vec<String> {
    let given = SettingDef::ALL
        .iter()
        .filter(|setting| args.given.contains_key(setting.name));
    given
        .filter(|setting| !runs.iter().any(|run| setting.scope.includes(run)))
        .map(|setting| {
            format!(
                "--{} has no effect without {}",
                setting.flag(),
                setting.scope.remedy()
            )
        })
        .collect()
}

/// Warns about placeholders in the node's command that no parameter fills. Also warns about environment
/// variables whose values will be overwritten.
pub(super) fn node(args: &NodeArgs, node: &NodeCommand) -> Vec<String> {
    let words = node
        .args
        .iter()
        .chain(node.env.iter().map(|(_, value)| value));
    let unfilled: Vec<&str> = if args.has_parameters() {
        Vec::new()
    } else {
        words.filter_map(|word| placeholder(word)).collect()
    };
    let placeholders = unfilled.into_iter().map(|name| {
        format!(
            "the node gets {{{name}}} as it is; give it a value with --batch-timeout or --param"
        )
    });
    let overwritten = node
        .env
        .iter()
        .enumerate()
        .filter_map(|(index, (name, value))| {
            let (_, last) = node.env[index + 1..]
                .iter()
                .rfind(|(other, _)| other == name)?;
            (last != value).then(|| {
                format!("--node-env {name}={value} has no effect, since {name}={last} follows")
            })
        });
    placeholders.chain(overwritten).collect()
}

/// Returns the name in the first `{name}` of `word`. JSON and a shell's `${name}` are not placeholders.
fn placeholder(word: &str) -> Option<&str> {
    word.match_indices('{')
        .filter(|(at, _)| !word[..*at].ends_with('$'))
        .find_map(|(at, _)| {
            let (name, _) = word[at + 1..].split_once('}')?;
            let is_name = name.starts_with(|first: char| first.is_ascii_alphabetic())
                && name
                    .chars()
                    .all(|character| character.is_ascii_alphanumeric() || "_-".contains(character));
            is_name.then_some(name)
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_in_braces_are_placeholders() {
        assert_eq!(placeholder("-batch={batch_timeout}"), Some("batch_timeout"));
        assert_eq!(placeholder(r#"{"wait":{wait_ms}}"#), Some("wait_ms"));
        for word in ["{}", r#"{"a":1}"#, "${HOME}", "a{2}", "{open"] {
            assert_eq!(placeholder(word), None, "{word}");
        }
    }
}
