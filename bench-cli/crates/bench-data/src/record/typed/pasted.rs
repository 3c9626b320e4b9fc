//! Tells Maelstrom's own output from the tables around it. Its lines of quantiles would pass for a table.

/// Maelstrom's log lines name their logger.
const LOGGERS: [&str; 4] = ["jepsen.cli", "jepsen.core", "jepsen.util", "maelstrom.db"];

const LATENCIES: &str = ":stable-latencies";

/// The map of latencies has at most a line for each of its five quantiles.
const LINES_OF_LATENCIES: usize = 5;

/// Returns whether `text` has a piece of Maelstrom's log or of its results.
pub(super) fn has_output(text: &str) -> bool {
    is_logged(text)
        || [":perf", ":stats", ":servers", LATENCIES]
            .iter()
            .any(|key| has_map(text, key))
}

/// Returns `text` without Maelstrom's output. All lines keep their numbers.
pub(super) fn remove(text: &str) -> String {
    if !has_output(text) {
        return text.to_owned();
    }

    let mut kept = String::new();
    let mut open_lines = 0_usize;
    for line in text.lines() {
        let is_markdown_row = line.trim_start().starts_with('|');
        let is_output = open_lines > 0 || is_logged(line) || is_edn(line);
        if is_markdown_row || !is_output {
            kept.push_str(line);
        }
        kept.push('\n');

        open_lines = match line.split_once(LATENCIES) {
            Some((_, after)) if !after.contains('}') && !is_markdown_row => LINES_OF_LATENCIES,
            _ if line.contains(['}', '`']) || line.trim().is_empty() => 0,
            _ => open_lines.saturating_sub(1),
        };
    }
    kept
}

fn is_logged(text: &str) -> bool {
    LOGGERS.iter().any(|logger| text.contains(logger))
}

fn has_map(text: &str, key: &str) -> bool {
    text.split(key)
        .skip(1)
        .any(|after| after.trim_start().starts_with('{'))
}

/// Returns whether `line` has a brace, or a keyword with a number, as in `:msg-count 11600`.
fn is_edn(line: &str) -> bool {
    let words = line.split_whitespace();
    let mut pairs = words.clone().zip(words.skip(1));
    line.contains(['{', '}'])
        || pairs.any(|(key, value)| {
            key.len() > 1 && key.starts_with(':') && value.starts_with(|c: char| c.is_ascii_digit())
        })
}
