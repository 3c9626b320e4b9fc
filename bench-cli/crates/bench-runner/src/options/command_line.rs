//! Edits the words of the user's command line, to suggest a similar command.

/// Returns the index of the `--` that precedes the node's arguments, or else the number of words.
pub fn end_of_flags(words: &[String]) -> usize {
    (1..words.len())
        .find(|&index| words[index] == "--" && !is_node_argument(words, index))
        .unwrap_or(words.len())
}

/// Returns whether the word at `index` is the value of `--node-args`, which may look like a flag.
fn is_node_argument(words: &[String], index: usize) -> bool {
    words[index - 1] == "--node-args"
}

/// Adds `flags` to a command line, before the node's arguments.
pub fn with_flags(mut words: Vec<String>, flags: impl IntoIterator<Item = String>) -> Vec<String> {
    let end = end_of_flags(&words);
    words.splice(end..end, flags);
    words
}

/// Removes `flags` and their values.
pub fn without_options(mut words: Vec<String>, flags: &[&str]) -> Vec<String> {
    for index in (1..end_of_flags(&words)).rev() {
        let flag = words[index].split('=').next().unwrap_or_default();
        if flags.contains(&flag) && !is_node_argument(&words, index) {
            let length = if words[index] == flag { 2 } else { 1 };
            words.drain(index..words.len().min(index + length));
        }
    }
    words
}

/// Lists the values of a repeatable `flag`.
pub fn values_of(words: &[String], flag: &str) -> Vec<String> {
    let mut values = Vec::new();
    for index in (1..end_of_flags(words)).filter(|&index| !is_node_argument(words, index)) {
        match words[index].split_once('=') {
            Some((name, value)) if name == flag => values.push(value.to_owned()),
            None if words[index] == flag => values.extend(words.get(index + 1).cloned()),
            _ => {}
        }
    }
    values
}

/// Replaces the value of `flag`. Returns `None` if the command line lacks that flag.
pub fn with_value(words: &[String], flag: &str, value: &str) -> Option<Vec<String>> {
    // If the flag is repeated, the last one counts.
    let index = (1..end_of_flags(words)).rfind(|&index| {
        words[index].split('=').next() == Some(flag) && !is_node_argument(words, index)
    })?;

    let mut words = words.to_vec();
    if words[index] == flag {
        *words.get_mut(index + 1)? = value.to_owned();
    } else {
        words[index] = format!("{flag}={value}");
    }
    Some(words)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_value_of_a_flag_is_found_but_none_among_the_nodes_arguments() {
        let words = shlex::split("b --if a=1 --node-args --if=x --if=b>=2 -- --if y").unwrap();
        assert_eq!(values_of(&words, "--if"), ["a=1", "b>=2"]);
    }

    #[test]
    fn only_the_flag_that_counts_is_replaced() {
        for (line, expected) in [
            ("b test --bin=a", Some("b test --bin=new")),
            (
                "b test --bin a --bin a --node-args --bin=x",
                Some("b test --bin a --bin new --node-args --bin=x"),
            ),
            ("b doctor -- --bin a", None),
        ] {
            let words = with_value(&shlex::split(line).unwrap(), "--bin", "new");
            assert_eq!(words.map(|words| words.join(" ")).as_deref(), expected);
        }
    }
}
