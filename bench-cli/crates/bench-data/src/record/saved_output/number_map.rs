//! Reads the maps of `:servers` and `:stable-latencies`, which may be cut off, abridged or annotated.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use bench_harness::edn::Value;

use crate::record::{StableLatencies, results_edn};

/// The most bytes of a map of figures, and between the last figure and its verdict. A later verdict may be of another test.
pub(super) const NEARBY: usize = 800;

/// The keys of a map of message counts.
const MESSAGE_KEYS: [&str; 4] = [":send-count", ":recv-count", ":msg-count", ":msgs-per-op"];

pub(super) struct NumberMap<'a> {
    pub(super) entries: Value,
    pub(super) is_closed: bool,
    /// The text after the map.
    pub(super) rest: &'a str,
}

/// Parses the map of numbers with which `text` begins, if it does.
pub(super) fn parse(text: &str) -> anyhow::Result<Option<NumberMap<'_>>> {
    let Some(inside) = text.trim_start().strip_prefix('{') else {
        return Ok(None);
    };
    let own = own_lines(nearby(inside));
    let end = own.find(['{', '}', '`']).unwrap_or(own.len());
    let is_closed = own[end..].starts_with('}');
    let (body, rest) = if is_closed {
        (&inside[..end], &inside[end + 1..])
    } else {
        // A number without a comma or a line break after it may be cut off.
        inside.split_at(own[..end].rfind([',', '\n']).unwrap_or(0))
    };

    let entries: Vec<&str> = body.lines().flat_map(entries_in).collect();
    let entries = results_edn::parse(&format!("{{{}}}", entries.join(" ")))
        .ok()
        .context("its figures are repeated or malformed")?;
    Ok(Some(NumberMap {
        entries,
        is_closed,
        rest,
    }))
}

/// Cuts the `inside` of a map before the first line that begins with prose or with a key of another map.
fn own_lines(inside: &str) -> &str {
    let foreign = inside.match_indices('\n').find(|(end, _)| {
        let line = inside[end + 1..].lines().next().unwrap_or_default();
        let word = first_word(unmarked(line));
        word.contains(char::is_alphabetic) && !MESSAGE_KEYS.contains(&word)
    });
    foreign.map_or(inside, |(end, _)| &inside[..=end])
}

pub(super) fn nearby(text: &str) -> &str {
    &text[..text.floor_char_boundary(NEARBY)]
}

pub(super) fn first_word(text: &str) -> &str {
    let mut words = nearby(text)
        .trim_start()
        .split(|c: char| c.is_whitespace() || ",}`".contains(c));
    words.next().unwrap_or_default()
}

pub(super) fn is_number(word: &str) -> bool {
    word.starts_with(|c: char| c.is_ascii_digit()) && word.parse::<f64>().is_ok_and(f64::is_finite)
}

fn unmarked(line: &str) -> &str {
    line.trim_start_matches(|c: char| c.is_whitespace() || "/#;>*!%-".contains(c))
}

/// Returns the keys and values in a line, without the mark of a comment before them or a remark after them.
fn entries_in(line: &str) -> Vec<&str> {
    let words: Vec<&str> = unmarked(line)
        .split(|c: char| c.is_whitespace() || c == ',')
        .filter(|word| !word.chars().all(|c| ".…".contains(c)))
        .collect();
    words
        .as_chunks::<2>()
        .0
        .iter()
        .take_while(|[key, value]| (key.starts_with(':') || is_number(key)) && is_number(value))
        .flatten()
        .copied()
        .collect()
}

pub(super) fn ratio(map: &Value) -> Option<f64> {
    map.get(":msgs-per-op")?.as_float()
}

pub(super) fn latencies(map: &Value) -> anyhow::Result<StableLatencies> {
    let quantile = |key| {
        Some(Duration::from_millis(
            map.get(key)?.as_int()?.try_into().ok()?,
        ))
    };
    let known = [
        quantile("0").or(quantile("0.0")),
        quantile("0.5"),
        quantile("0.95"),
        quantile("0.99"),
        quantile("1").or(quantile("1.0")),
    ];
    ensure!(
        known.iter().any(Option::is_some),
        "it has no quantile, such as `0.5 412`"
    );
    ensure!(
        known.iter().flatten().is_sorted(),
        "the latencies must rise with their quantiles"
    );

    let [p0, p50, p95, p99, max] = known;
    Ok(StableLatencies {
        p0,
        p50,
        p95,
        p99,
        max,
    })
}
