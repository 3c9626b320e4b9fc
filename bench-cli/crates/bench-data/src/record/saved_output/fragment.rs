//! Divides a text into fragments, each of which comes from a single output of Maelstrom.
//!
//! A fragment ends with its verdict, at prose or the fence of a code block, and before a key that its output cannot have
//! again.
//!
//! A verdict counts only in the fragment of its figures. After prose or a fence, it may be another run's.

use anyhow::Context as _;

use super::lines::LineNumbers;
use super::number_map::{self, NEARBY, first_word, is_number, nearby};
use crate::record::{Metrics, Validity};

/// The last lines of Maelstrom's output.
const VERDICTS: [(&str, Validity); 3] = [
    ("Everything looks good", Validity::Valid),
    ("Analysis invalid", Validity::Invalid),
    ("Errors occurred during analysis", Validity::Unknown),
];

const FENCES: [&str; 3] = ["```", "~~~", "---"];

/// The maps that precede that of the workload.
const EARLY_MAPS: [&str; 4] = [":stats", ":net", ":all", ":servers"];

const COUNTS: [&str; 4] = [
    ":lost-count",
    ":stable-count",
    ":attempt-count",
    ":never-read-count",
];

/// The other keys that may follow the latencies of a broadcast. Any further key is of another workload.
const AFTER_LATENCIES: [&str; 15] = [
    ":valid?",
    ":never-read",
    ":duplicated",
    ":duplicated-count",
    ":lost",
    ":lost-latencies",
    ":stale",
    ":stale-count",
    ":servers",
    ":all",
    ":clients",
    ":send-count",
    ":recv-count",
    ":msg-count",
    ":msgs-per-op",
];

pub(super) struct Fragment<'a> {
    pub(super) metrics: Metrics,
    /// The line of its first map of figures.
    pub(super) figures_line: Option<usize>,
    /// The line of a `:msgs-per-op` that is not within `:servers`.
    pub(super) other_ratio_line: Option<usize>,
    /// The worst verdict that it states, and the line of that verdict.
    pub(super) verdict: Option<(Validity, usize)>,
    /// Whether it has the verdict over all checkers, after which an output has no figures.
    pub(super) is_finished: bool,
    /// The keys of its maps and counts.
    keys: Vec<&'a str>,
    /// The text after its last map of figures.
    ending: Option<&'a str>,
    /// Whether that map has all latencies, and no `:valid?` has followed it yet.
    awaits_verdict: bool,
}

/// Lists the fragments of `text` that have figures, counts or a verdict.
pub(super) fn split<'a>(
    text: &'a str,
    lines: &LineNumbers<'_>,
) -> anyhow::Result<Vec<Fragment<'a>>> {
    let mut fragments = Vec::new();
    let mut current = Fragment::new();
    let mut rest = text;
    while let Some((token, piece, after)) = next_token(rest) {
        rest = after;
        match token {
            Token::Break => current.end(&mut fragments),
            Token::Verdict(verdict) => {
                if !current.is_near(piece) {
                    current.end(&mut fragments);
                }
                current.conclude(verdict, lines.of(piece));
                current.end(&mut fragments);
            }
            Token::Key(key) => {
                if current.is_ended_by(key, after) {
                    current.end(&mut fragments);
                }
                rest = current
                    .read(key, after, lines)
                    .with_context(|| format!("{key} at line {}", lines.of(piece)))?;
            }
        }
    }
    current.end(&mut fragments);
    Ok(fragments)
}

/// Returns whether prose or a fence interrupts `results`. Pieces of two outputs can balance each other's brackets, and
/// words are valid EDN. Maelstrom's own symbols, as in a stack trace, are indented.
pub(super) fn is_interrupted(results: &str) -> bool {
    results
        .lines()
        .filter(|line| !line.starts_with("  "))
        .any(|line| {
            is_prose(line)
                || FENCES
                    .iter()
                    .any(|fence| line.trim_start().starts_with(fence))
        })
}

enum Token<'a> {
    /// A fence, or the start of a line of prose.
    Break,
    Verdict(Validity),
    Key(&'a str),
}

/// Returns the first token in `text`, the text from that token on, and the text after it.
fn next_token(text: &str) -> Option<(Token<'_>, &str, &str)> {
    let bytes = text.as_bytes();
    for (start, byte) in bytes.iter().enumerate() {
        let found = match byte {
            b':' if matches!(bytes.get(start + 1), Some(b'a'..=b'z')) => {
                let name = bytes[start + 1..]
                    .iter()
                    .take_while(|byte| matches!(byte, b'a'..=b'z' | b'-' | b'?'));
                let length = name.count() + 1;
                Some((Token::Key(&text[start..start + length]), length))
            }
            b'\n' if is_prose(&text[start + 1..]) => Some((Token::Break, 1)),
            b'`' | b'~' | b'-' => FENCES
                .iter()
                .find(|fence| text[start..].starts_with(**fence))
                .map(|fence| (Token::Break, fence.len())),
            b'A' | b'E' => VERDICTS
                .iter()
                .find(|(words, _)| text[start..].starts_with(words))
                .map(|(words, verdict)| (Token::Verdict(*verdict), words.len())),
            _ => None,
        };
        if let Some((token, length)) = found {
            return Some((token, &text[start..], &text[start + length..]));
        }
    }
    None
}

/// Returns whether the first word of the line at the start of `text` is neither a key, a value nor a verdict.
fn is_prose(text: &str) -> bool {
    let Some(start) = text.find(|c: char| c == '\n' || c.is_alphabetic()) else {
        return false;
    };
    let (before, word) = text.split_at(start);
    let is_key = before.ends_with(':');
    let is_value =
        before.ends_with('#') && word.starts_with("jepsen.") || first_word(word) == "nil";
    let is_verdict = VERDICTS.iter().any(|(words, _)| word.starts_with(words));
    !(word.starts_with('\n') || is_key || is_value || is_verdict)
}

impl<'a> Fragment<'a> {
    fn new() -> Fragment<'a> {
        Fragment {
            metrics: Metrics::default(),
            figures_line: None,
            other_ratio_line: None,
            verdict: None,
            is_finished: false,
            keys: Vec::new(),
            ending: None,
            awaits_verdict: false,
        }
    }

    pub(super) fn has(&self, key: &str) -> bool {
        self.keys.contains(&key)
    }

    pub(super) fn states(&self, verdict: Validity) -> bool {
        self.verdict.is_some_and(|(stated, _)| stated == verdict)
    }

    pub(super) fn is_complete(&self) -> bool {
        self.has(":servers") && self.has(":stable-latencies")
    }

    /// Moves this fragment to `fragments`, and begins the next one. Neighbours without figures are merged, so that the
    /// list is no longer than the results are many.
    fn end(&mut self, fragments: &mut Vec<Fragment<'a>>) {
        if self.keys.is_empty() && self.verdict.is_none() && self.other_ratio_line.is_none() {
            return;
        }
        let ended = std::mem::replace(self, Fragment::new());
        match fragments.last_mut() {
            Some(last) if last.figures_line.is_none() && ended.figures_line.is_none() => {
                if let Some((verdict, line)) = ended.verdict {
                    last.state(verdict, line);
                }
                last.other_ratio_line = last.other_ratio_line.or(ended.other_ratio_line);
                last.is_finished |= ended.is_finished;
            }
            _ => fragments.push(ended),
        }
    }

    /// Returns the text between the last map of figures and `piece`.
    fn between(&self, piece: &str) -> Option<&'a str> {
        let ending = self.ending?;
        ending.get(..ending.len().checked_sub(piece.len())?)
    }

    fn is_near(&self, piece: &str) -> bool {
        self.between(piece)
            .is_none_or(|between| between.len() < NEARBY)
    }

    /// Returns whether `key`, with the text `after` it, belongs to another output.
    fn is_ended_by(&self, key: &str, after: &str) -> bool {
        if COUNTS.contains(&key) {
            return self.is_finished || self.has(key);
        }
        if !is_map(key, after) {
            let is_foreign = self.awaits_verdict && !AFTER_LATENCIES.contains(&key);
            return is_foreign || self.is_finished && key == ":valid?";
        }

        let is_in_workload = self.has(":workload") || COUNTS.iter().any(|count| self.has(count));
        // People also paste the latencies before the messages.
        let starts_over =
            EARLY_MAPS.contains(&key) && is_in_workload && !self.has(":stable-latencies");
        self.is_finished || self.has(key) || self.is_complete() || starts_over
    }

    /// Takes the value of `key` from the text `after` it, and returns the text that is left.
    fn read(
        &mut self,
        key: &'a str,
        after: &'a str,
        lines: &LineNumbers<'_>,
    ) -> anyhow::Result<&'a str> {
        if is_map(key, after) {
            self.keys.push(key);
        }
        match key {
            ":servers" | ":stable-latencies" => {
                let Some(map) = number_map::parse(after)? else {
                    return Ok(after);
                };
                if key == ":servers" {
                    self.metrics.msgs_per_op = number_map::ratio(&map.entries);
                } else {
                    self.metrics.stable = Some(number_map::latencies(&map.entries)?);
                }
                self.figures_line.get_or_insert_with(|| lines.of(after));
                self.ending = Some(map.rest);
                self.awaits_verdict = key == ":stable-latencies" && map.is_closed;
                return Ok(map.rest);
            }
            ":all" if after.starts_with(' ') => {
                if let Some(map) = number_map::parse(after)? {
                    self.metrics.msgs_per_op_all = number_map::ratio(&map.entries);
                }
            }
            ":msgs-per-op" if is_number(first_word(after)) => {
                self.other_ratio_line.get_or_insert_with(|| lines.of(after));
            }
            ":valid?" => self.read_validity(after, lines),
            _ if COUNTS.contains(&key) => self.read_count(key, after, lines),
            _ => {}
        }
        Ok(after)
    }

    fn read_count(&mut self, key: &'a str, after: &str, lines: &LineNumbers<'_>) {
        let Ok(count) = first_word(after).parse::<u64>() else {
            return;
        };
        self.keys.push(key);
        match key {
            ":lost-count" => self.metrics.lost_count = Some(count),
            ":stable-count" => self.metrics.stable_count = Some(count),
            ":attempt-count" => self.metrics.attempt_count = Some(count),
            _ => self.metrics.never_read_count = Some(count),
        }
        if self.metrics.lost_count > Some(0) {
            self.state(Validity::Invalid, lines.of(after));
        }
    }

    /// Each checker has a `:valid?`, so `true` only counts after the map of the workload has closed.
    fn read_validity(&mut self, after: &str, lines: &LineNumbers<'_>) {
        let is_overall = std::mem::take(&mut self.awaits_verdict)
            && self.is_near(after)
            && self.between(after).is_some_and(closes_a_map)
            && !nearby(after).trim_start().starts_with("true},");
        let verdict = match first_word(after) {
            "false" => Validity::Invalid,
            ":unknown" => Validity::Unknown,
            "true" if is_overall => Validity::Valid,
            _ => return,
        };
        self.state(verdict, lines.of(after));
        self.is_finished |= is_overall;
    }

    fn conclude(&mut self, verdict: Validity, line: usize) {
        self.state(verdict, line);
        self.is_finished = true;
    }

    /// Notes a verdict, unless a worse one is known.
    fn state(&mut self, verdict: Validity, line: usize) {
        let is_worse = matches!(
            (self.verdict, verdict),
            (None | Some((Validity::Valid, _)), _)
                | (Some((Validity::Unknown, _)), Validity::Invalid)
        );
        if is_worse {
            self.verdict = Some((verdict, line));
        }
    }
}

/// Returns whether `key`, with the text `after` it, opens one of the maps that an output has once.
fn is_map(key: &str, after: &str) -> bool {
    (EARLY_MAPS.contains(&key) || key == ":workload" || key == ":stable-latencies")
        && after.trim_start().starts_with('{')
}

fn closes_a_map(text: &str) -> bool {
    text.matches('}').count() == text.matches('{').count() + 1
}
