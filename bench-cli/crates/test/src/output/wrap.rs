//! Breaks text into lines.

/// The lines of `text`, broken at spaces. `fits` says whether a line is short enough, and is told which line
/// it is, from 0. A word that is too long has a line of its own.
pub fn lines(text: &str, fits: impl Fn(usize, &str) -> bool) -> Vec<String> {
    let mut words = text.split(' ');
    let mut lines = vec![words.next().unwrap_or_default().to_owned()];
    for word in words {
        let last = lines.len() - 1;
        let longer = format!("{} {word}", lines[last]);
        if lines[last].trim().is_empty() || fits(last, &longer) {
            lines[last] = longer;
        } else {
            lines.push(word.to_owned());
        }
    }
    lines
}

/// A text in lines of up to `width` columns, those after the first one indented.
pub fn wrapped(text: &str, width: usize) -> String {
    const INDENT: &str = "    ";
    let room = |line| if line == 0 { width } else { width.saturating_sub(INDENT.len()) };
    let fits = |line, text: &str| text.chars().count() <= room(line);
    lines(text, fits).join(&format!("\n{INDENT}")) + "\n"
}

/// The commands of bench-cli, as far as messages name them.
pub(crate) const OWN_COMMANDS: [&str; 16] = [
    "test",
    "sweep",
    "tune",
    "plot",
    "compare",
    "serve",
    "confirm",
    "merge",
    "node",
    "check",
    "parity",
    "simulate",
    "soak",
    "doctor",
    "completions",
    "man",
];
/// The first words of other commands.
const OTHER_COMMANDS: [&str; 8] = ["cd", "(cd", "sudo", "chmod", "curl", "sed", "df", "scancel"];

/// A message in lines of up to `width` columns, those that continue one indented. A command stays whole, so
/// that it can be pasted.
pub fn message(text: &str, width: usize) -> String {
    let length = |text: &str| text.chars().count();
    let wrapped = |line: &str| {
        if length(line) <= width {
            return line.to_owned();
        }
        let indent = " ".repeat(length(line) - length(line.trim_start()) + 4);
        let (prose, command) = line.split_at(command_start(line));
        let room = |number| if number == 0 { width } else { width.saturating_sub(indent.len()) };
        let mut broken = lines(prose.trim_end(), |number, line| length(line) <= room(number));
        let last = broken.len() - 1;
        let joined = format!("{} {command}", broken[last]);
        match command {
            "" => {}
            _ if broken[last].trim().is_empty() => broken[last] = line.to_owned(),
            _ if length(&joined) <= room(last) => broken[last] = joined,
            _ => broken.push(command.to_owned()),
        }
        broken.join(&format!("\n{indent}"))
    };
    text.split('\n').map(wrapped).collect::<Vec<_>>().join("\n")
}

/// Where a command begins in a line, or else its end.
fn command_start(line: &str) -> usize {
    let mut start = 0;
    for word in line.split(' ') {
        let next = line[start + word.len()..].split(' ').nth(1).unwrap_or_default();
        let is_own = word.ends_with("bench-cli") && OWN_COMMANDS.contains(&next);
        if is_own || OTHER_COMMANDS.contains(&word) {
            return start;
        }
        start += word.len() + 1;
    }
    line.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_break_between_words_and_commands_do_not() {
        let shown = |text| message(text, 30);
        assert_eq!(shown("short\n\nlines stay"), "short\n\nlines stay");
        assert_eq!(
            shown("  another build of bench-cli made the runs there"),
            "  another build of bench-cli\n      made the runs there"
        );
        assert_eq!(
            shown("error: to resume: x/bench-cli sweep --out results/mine --seed 5"),
            "error: to resume:\n    x/bench-cli sweep --out results/mine --seed 5"
        );
        assert_eq!(shown("jobs 1 and 2 still run; scancel 1 2"), "jobs 1 and 2 still run;\n    scancel 1 2");
        let command = "  bench-cli sweep --out results/mine --seed 5";
        assert_eq!(shown(command), command);
    }

    fn of_eight(text: &str) -> Vec<String> {
        lines(text, |_, line| line.len() <= 8)
    }

    #[test]
    fn lines_break_at_spaces_and_long_words_do_not() {
        assert_eq!(of_eight("one two three four"), ["one two", "three", "four"]);
        assert_eq!(of_eight("  indented far"), ["  indented", "far"]);
        assert_eq!(of_eight("much-too-long to break"), ["much-too-long", "to break"]);
        assert_eq!(of_eight(""), [""]);
    }
}
