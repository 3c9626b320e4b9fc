//! Reads pieces of results that were pasted into prose or a comment, with unbalanced brackets and `...` between them.

use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use bench_harness::edn::Value;

use super::Content;
use crate::record::{MaybeMissing as _, Metrics, StableLatencies, Validity, results_edn};

/// The most bytes of a map of figures, and between the last figure and its verdict. A later verdict may be of another test.
const NEARBY: usize = 800;

/// The pieces of one result.
struct Excerpt<'a> {
    metrics: Metrics,
    /// The text from its first figure on.
    start: Option<&'a str>,
    has_servers: bool,
    /// The text from a `:msgs-per-op` on that is not within `:servers`.
    other_ratio: Option<&'a str>,
    /// The text after its last map of figures.
    ending: &'a str,
    ends_with_latencies: bool,
    objection: Option<Validity>,
}

/// Finds the results in `text`, which is a slice of `file`.
pub(super) fn find(text: &str, file: &str) -> anyhow::Result<Vec<Content>> {
    let mut excerpts = Vec::new();
    let mut current = Excerpt::new();
    let mut rest = text;
    while let Some(colon) = rest.find(':') {
        let piece = &rest[colon..];
        let length = piece[1..].find(|c: char| !c.is_ascii_lowercase() && !"-?".contains(c));
        let (key, after) = piece.split_at(length.map_or(piece.len(), |length| length + 1));

        if current.is_ended_by(key, after) {
            current.ending = &current.ending[..current.ending.len().saturating_sub(piece.len())];
            excerpts.push(std::mem::replace(&mut current, Excerpt::new()));
        }
        rest = current
            .read(key, after)
            .with_context(|| format!("{key} at line {}", line_of(piece, file)))?;
    }
    excerpts.push(current);

    for excerpt in &excerpts {
        excerpt.ensure_unambiguous(excerpts.len(), file)?;
    }
    excerpts.retain(|excerpt| excerpt.start.is_some());
    Ok(excerpts.into_iter().map(Excerpt::into_content).collect())
}

/// Returns the number of the line at which `slice` begins.
fn line_of(slice: &str, file: &str) -> usize {
    let offset = slice.as_ptr().addr() - file.as_ptr().addr();
    file[..offset].matches('\n').count() + 1
}

impl<'a> Excerpt<'a> {
    fn new() -> Excerpt<'a> {
        Excerpt {
            metrics: Metrics::missing(),
            start: None,
            has_servers: false,
            other_ratio: None,
            ending: "",
            ends_with_latencies: false,
            objection: None,
        }
    }

    fn is_complete(&self) -> bool {
        self.has_servers && self.metrics.stable.is_some()
    }

    /// Returns whether `key`, with the text `after` it, belongs to the next result.
    fn is_ended_by(&self, key: &str, after: &str) -> bool {
        let would_repeat = match key {
            ":servers" => self.has_servers,
            ":stable-latencies" => self.metrics.stable.is_some(),
            ":stats" | ":net" | ":all" | ":workload" => self.is_complete(),
            _ => false,
        };
        would_repeat && after.trim_start().starts_with('{')
    }

    /// Takes the value of `key` from the text `after` it, and returns the text that is left.
    fn read(&mut self, key: &str, after: &'a str) -> anyhow::Result<&'a str> {
        match key {
            ":servers" | ":stable-latencies" => {
                let Some((map, rest)) = flat_map(after)? else {
                    return Ok(after);
                };
                self.ends_with_latencies = key == ":stable-latencies";
                if self.ends_with_latencies {
                    self.metrics.stable = Some(latencies(&map)?);
                } else {
                    self.has_servers = true;
                    self.metrics.msgs_per_op = ratio(&map);
                }
                self.start.get_or_insert(after);
                self.ending = rest;
                return Ok(rest);
            }
            ":all" if after.starts_with(' ') => {
                if let Some((map, _)) = flat_map(after)? {
                    self.metrics.msgs_per_op_all = ratio(&map);
                }
            }
            ":msgs-per-op" if is_number(first_word(after)) => {
                self.other_ratio.get_or_insert(after);
            }
            ":valid?" => match first_word(after) {
                "false" => self.objection = Some(Validity::Invalid),
                ":unknown" => self.objection = self.objection.or(Some(Validity::Unknown)),
                _ => {}
            },
            ":lost-count" => read_count(&mut self.metrics.lost_count, after),
            ":stable-count" => read_count(&mut self.metrics.stable_count, after),
            ":attempt-count" => read_count(&mut self.metrics.attempt_count, after),
            ":never-read-count" => read_count(&mut self.metrics.never_read_count, after),
            _ => {}
        }
        Ok(after)
    }

    fn ensure_unambiguous(&self, excerpt_count: usize, file: &str) -> anyhow::Result<()> {
        if let Some(ratio) = self.other_ratio
            && self.metrics.msgs_per_op.is_none()
        {
            bail!(
                "nothing says that the :msgs-per-op at line {} is that of :servers; the one of :all also counts the \
                 clients' messages. Include the lines from `:servers {{` on",
                line_of(ratio, file)
            );
        }
        if let Some(start) = self.start {
            ensure!(
                self.is_complete() || excerpt_count == 1,
                "the result at line {} lacks :servers or :stable-latencies, so it is unclear which figures belong \
                 together; put each result into a file of its own",
                line_of(start, file)
            );
        }
        Ok(())
    }

    fn into_content(self) -> Content {
        let ending = nearby(self.ending);
        let has_lost_values = self.metrics.lost_count.known() > Some(0);
        let verdict = match self.objection {
            _ if has_lost_values || ending.contains("Analysis invalid") => Some(Validity::Invalid),
            None if ending.contains("Everything looks good")
                || self.ends_with_latencies && closes_as_valid(ending) =>
            {
                Some(Validity::Valid)
            }
            objection => objection,
        };

        let metrics = Metrics {
            validity: verdict.unwrap_or(Validity::Unknown),
            ..self.metrics
        };
        match verdict {
            Some(_) => Content::Results(metrics),
            None => Content::WithoutVerdict(metrics),
        }
    }
}

/// Returns whether the map of the workload closes, and is followed by the verdict over all checkers. Each checker has a
/// `:valid?` too, which proves nothing.
fn closes_as_valid(after_latencies: &str) -> bool {
    let Some((between, verdict)) = after_latencies.split_once(":valid?") else {
        return false;
    };
    between.matches('}').count() == between.matches('{').count() + 1
        && first_word(verdict) == "true"
}

fn nearby(text: &str) -> &str {
    &text[..text.floor_char_boundary(NEARBY)]
}

fn first_word(text: &str) -> &str {
    let mut words = nearby(text)
        .trim_start()
        .split(|c: char| c.is_whitespace() || ",}`".contains(c));
    words.next().unwrap_or_default()
}

fn read_count(count: &mut u64, text: &str) {
    *count = first_word(text).parse().unwrap_or(*count);
}

fn is_number(word: &str) -> bool {
    word.starts_with(|c: char| c.is_ascii_digit()) && word.parse::<f64>().is_ok_and(f64::is_finite)
}

/// Parses the map of numbers with which `text` begins, if it does, and returns the text after it too.
fn flat_map(text: &str) -> anyhow::Result<Option<(Value, &str)>> {
    let Some(inside) = text.trim_start().strip_prefix('{') else {
        return Ok(None);
    };
    let (body, rest) = match nearby(inside).find(['{', '}', '`']) {
        Some(end) if inside[end..].starts_with('}') => (&inside[..end], &inside[end + 1..]),
        // The excerpt ends within the map. A number without a comma or a line break after it may be cut off.
        end => {
            let open = end.map_or(nearby(inside), |end| &inside[..end]);
            inside.split_at(open.rfind([',', '\n']).unwrap_or(0))
        }
    };

    let entries: Vec<&str> = body.lines().flat_map(entries_in).collect();
    let map = results_edn::parse(&format!("{{{}}}", entries.join(" ")))
        .ok()
        .context("its figures are repeated or malformed")?;
    Ok(Some((map, rest)))
}

/// Returns the keys and values in a line, without the mark of a comment before them or a remark after them.
fn entries_in(line: &str) -> Vec<&str> {
    let unmarked = line.trim_start_matches(|c: char| c.is_whitespace() || "/#;>*!%-".contains(c));
    let words: Vec<&str> = unmarked
        .split(|c: char| c.is_whitespace() || c == ',')
        .filter(|word| !word.chars().all(|c| ".…".contains(c)))
        .collect();
    words
        .chunks_exact(2)
        .take_while(|entry| {
            (entry[0].starts_with(':') || is_number(entry[0])) && is_number(entry[1])
        })
        .flatten()
        .copied()
        .collect()
}

fn ratio(map: &Value) -> Option<f64> {
    map.get(":msgs-per-op")?.as_float()
}

fn latencies(map: &Value) -> anyhow::Result<StableLatencies> {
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

    let [p0, p50, p95, p99, max] = known.map(|latency| latency.unwrap_or(Duration::MISSING));
    Ok(StableLatencies {
        p0,
        p50,
        p95,
        p99,
        max,
    })
}
