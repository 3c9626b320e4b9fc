//! Sends each command that bench-cli has printed through its parser, without running it.

/// The subcommands that users are advised to run. `node` and `help` mostly occur in other text.
const SUBCOMMANDS: &str =
    "sweep plot test soak check doctor tune compare import serve confirm merge parity simulate";

/// Panics if `text` has a command that bench-cli would refuse.
pub fn assert_commands_parse(text: &str) {
    let refusals = refusals(text);
    assert!(
        refusals.is_empty(),
        "a printed command is refused:\n{}",
        refusals.join("\n")
    );
}

/// Lists each refused command in `text`, with the parser's error.
pub fn refusals(text: &str) -> Vec<String> {
    let mut refusals = Vec::new();
    for words in commands(text) {
        if let Err(error) = bench_cli::cli::try_parse(&words)
            && error.use_stderr()
        {
            refusals.push(format!("{}\n{error}", words.join(" ")));
        }
    }
    refusals
}

/// Lists the words of each command that begins a line or follows a colon, and that can be pasted as it is.
pub fn commands(text: &str) -> Vec<Vec<String>> {
    let mut commands = Vec::new();
    for line in text.replace("\\\n", " ").lines() {
        let Some(program) = line.find("bench-cli ") else {
            continue;
        };
        let start = line[..program].rfind(": ").map_or(0, |colon| colon + 2);
        commands.extend(command_at(line[start..].trim()));
    }
    commands
}

fn command_at(text: &str) -> Option<Vec<String>> {
    let text = text.strip_prefix("$ ").unwrap_or(text);
    // A comment stands further off. A single space precedes a number that a snapshot has masked.
    let text = text.split("  #").next()?;
    if text.contains(" #") || text.contains(char::is_control) {
        return None;
    }

    let mut words = shlex::split(text)?;
    if words.len() > 3 && words[0] == "cd" && words[2] == "&&" {
        words.drain(..3);
    }
    let words: Vec<String> = words
        .into_iter()
        .skip_while(|word| word.contains('='))
        .take_while(|word| !is_shell_operator(word))
        .collect();

    let [program, subcommand, arguments @ ..] = &words[..] else {
        return None;
    };
    let is_command = program.rsplit('/').next() == Some("bench-cli")
        && SUBCOMMANDS.split(' ').any(|name| name == subcommand)
        && !is_prose(arguments)
        && !words.windows(2).any(ends_in_placeholder);
    is_command.then_some(words)
}

fn is_shell_operator(word: &str) -> bool {
    ["|", "||", "&", "&&", ";", "<"].contains(&word)
        || word.starts_with('>')
        || word.starts_with("2>")
}

/// Returns whether the words after a subcommand continue a sentence, which may be wrapped after any word.
fn is_prose(arguments: &[String]) -> bool {
    let ends_clause = arguments.last().is_some_and(|last| {
        last.strip_suffix(['.', ',', ';', ':'])
            .is_some_and(|word| word.ends_with(char::is_alphanumeric))
    });
    let has_only_words = arguments.iter().take(3).all(|word| {
        word.trim_end_matches([',', ';'])
            .chars()
            .all(char::is_alphabetic)
    });
    ends_clause || has_only_words
}

/// Returns whether the second of two words stands for something that the reader fills in.
fn ends_in_placeholder(pair: &[String]) -> bool {
    let word = &pair[1];
    let is_upper_case = word.starts_with(char::is_uppercase)
        && word
            .chars()
            .all(|letter| letter.is_uppercase() || "_-/".contains(letter));
    // The value of `--vary` is the name of a real constant.
    is_upper_case && pair[0] != "--vary"
        || word.starts_with(['[', '<'])
        || word.contains(['…', '$'])
        || word.contains("...")
}
