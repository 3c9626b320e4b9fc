//! Recognises what a column holds from the words of its heading.

use bench_evidence::options::setting_table::SettingDef;

use super::number::unit_in_ms;
use crate::record::Quantile;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Role {
    BatchTimeout,
    MsgsPerOp,
    BytesPerOp,
    Latency(Quantile),
    /// Whether the run passed.
    Verdict,
    /// Any text, which for some run says that it failed.
    Remark,
    /// How many values or operations went wrong.
    Losses,
    /// Neither a parameter nor a metric that is plotted: a run's number, a remark, another measurement.
    Aside,
    /// The name of a design. Rows with different names are different series.
    Design,
    /// Possibly a parameter.
    Other,
}

impl Role {
    pub(super) fn is_outcome(self) -> bool {
        matches!(self, Role::Verdict | Role::Remark | Role::Losses)
    }

    pub(super) fn is_metric(self) -> bool {
        matches!(self, Role::MsgsPerOp | Role::BytesPerOp | Role::Latency(_))
    }
}

/// Reads the headings of one table. Beside Maelstrom's other quantiles, `1` is the max and `0` the minimum.
pub(super) fn all<'a>(cells: impl Iterator<Item = &'a str>) -> Vec<Heading> {
    let mut all: Vec<Heading> = cells.map(Heading::new).collect();
    if all.iter().any(|heading| heading.has("0.5 0.50 0.95 0.99")) {
        for word in all.iter_mut().flat_map(|heading| &mut heading.words) {
            match word.as_str() {
                "1" | "1.0" | "1.00" => "max".clone_into(word),
                "0" | "0.0" | "0.00" => "min".clone_into(word),
                _ => {}
            }
        }
    }
    all
}

/// Returns whether `numbers` are quantiles of `results.edn` in ascending order, as fractions or percentages.
pub(super) fn are_quantiles(numbers: &[&str]) -> bool {
    let fraction = |text: &&str| {
        let number: f64 = text
            .trim_end_matches(['%', ' '])
            .replace(',', ".")
            .parse()
            .ok()?;
        let percent = if text.ends_with('%') {
            number
        } else {
            (number * 1e5).round() / 1e3
        };
        [0.0, 50.0, 95.0, 99.0, 100.0]
            .contains(&percent)
            .then_some(percent)
    };
    let all: Option<Vec<f64>> = numbers.iter().map(fraction).collect();
    all.is_some_and(|all| {
        all.is_sorted_by(|a, b| a < b) && all.iter().any(|one| (1.0..100.0).contains(one))
    })
}

/// Removes a limit such as `below 2 s`, whose unit need not be that of the column.
fn remove_limits(words: &mut Vec<String>) {
    let is_marker = |word: &str| ["below", "under", "goal", "target", "limit"].contains(&word);
    let is_number = |word: &str| word.starts_with(|c: char| c.is_ascii_digit());
    // Only as the first word is `max` a quantile.
    let begins = |words: &[String], at: usize| {
        (is_marker(&words[at]) || at > 0 && words[at] == "max") && is_number(&words[at + 1])
    };
    while let Some(at) = (0..words.len().saturating_sub(1)).find(|at| begins(words, *at)) {
        let markers = words[..at]
            .iter()
            .rev()
            .take_while(|word| is_marker(word))
            .count();
        let lacks_unit = !words[at + 1].ends_with('s');
        let has_unit = lacks_unit
            && words
                .get(at + 2)
                .is_some_and(|word| unit_in_ms(word).is_some());
        words.drain(at - markers..at + 2 + usize::from(has_unit));
    }
}

#[derive(Clone, Debug)]
pub(super) struct Heading {
    pub(super) text: String,
    /// In lower case, without the unit.
    words: Vec<String>,
    /// The milliseconds per unit, if the heading names a unit of time.
    pub(super) unit: Option<f64>,
}

impl Heading {
    pub(super) fn new(text: &str) -> Heading {
        let (mut spaced, mut previous) = (String::new(), ' ');
        for next in text.chars() {
            if previous.is_lowercase() && next.is_uppercase()
                || previous.is_numeric() && next == 'M'
            {
                spaced.push(' ');
            }
            match next {
                '<' | '≤' => spaced.push_str(" below "),
                ',' if previous == '0' => spaced.push('.'),
                _ => spaced.extend(next.to_lowercase()),
            }
            previous = next;
        }
        let words = spaced
            .split(|c: char| !c.is_alphanumeric() && c != '.')
            .map(|word| word.trim_matches('.'));
        let mut words: Vec<String> = words
            .filter(|word| !word.is_empty())
            .map(str::to_owned)
            .collect();
        remove_limits(&mut words);
        // `op/s` is a rate, whereas `timeout / s` is a time.
        let is_rate = words
            .iter()
            .any(|word| ["op", "ops", "msgs", "req", "rate", "per"].contains(&word.as_str()));
        let unit = if is_rate {
            None
        } else {
            words.iter().rev().find_map(|word| unit_in_ms(word))
        };
        words.retain(|word| unit_in_ms(word).is_none() && word != "in");
        Heading {
            text: text.to_owned(),
            words,
            unit,
        }
    }

    /// Returns whether the heading has any of the words in `list`.
    pub(super) fn has(&self, list: &str) -> bool {
        list.split(' ')
            .any(|word| self.words.iter().any(|own| own == word))
    }

    pub(super) fn is_known(&self) -> bool {
        self.role().is_metric() || self.role() == Role::BatchTimeout
    }

    /// Returns whether the heading only says that metrics follow, as the corner of a transposed table does.
    pub(super) fn is_generic(&self) -> bool {
        self.words.is_empty()
            || self.has("metric metrics measure figure result results stat statistic quantile")
    }

    /// Returns the heading as the name of a parameter.
    pub(super) fn name(&self) -> String {
        self.words.join("_")
    }

    pub(super) fn role(&self) -> Role {
        const MESSAGES: &str = "msg msgs message messages";
        const TIMERS: &str =
            "timeout timeouts batchtimeout interval delay period window tick timer wait linger";
        const ASIDES: &str = "run runs rep repetition repeat trial attempt seed id no index unnamed date time started \
                              note notes comment comments remark remarks operations count mean avg average min \
                              minimum p0 p90 p99.9 stddev std sd stable 3d 3e pass passes passed result latency latencies bytes kb kib pareto";
        let is_spread = self.has("stddev stdev std sd error ci limit target");
        let is_ratio = self.has(MESSAGES) && self.has("op ops operation operations request req");
        if self.has("bytes byte b") && self.has("op ops operation") {
            // The words of `kB` are `k` and `b`.
            return if is_spread || self.has("k ki m mi") {
                Role::Aside
            } else {
                Role::BytesPerOp
            };
        }
        if is_ratio || self.has("mpo msgsperop") {
            let is_other = is_spread || self.has("all client clients");
            return if is_other {
                Role::Aside
            } else {
                Role::MsgsPerOp
            };
        }
        if let Some(quantile) = self.quantile() {
            return if is_spread || self.has("op") {
                Role::Aside
            } else {
                Role::Latency(quantile)
            };
        }
        let is_timer = self.has(TIMERS)
            || self.has("batch batching flush gossip")
                && (self.unit.is_some() || self.has("time every duration"))
            || self.words == ["t"];
        match () {
            () if self.has("network net link retry rpc size") || self.is_setting() => Role::Other,
            () if is_timer => Role::BatchTimeout,
            () if self.has("lost missing") => Role::Losses,
            () if self.has("status valid validity verdict ok correct") && self.words.len() == 1 => {
                Role::Verdict
            }
            () if self.has("valid validity verdict") => Role::Verdict,
            () if self.words.is_empty() || self.has(MESSAGES) => Role::Aside,
            () if self.has(ASIDES) && !self.has("node nodes peer peers hub neighbor neighbour") => {
                Role::Aside
            }
            () => Role::Other,
        }
    }

    /// Returns whether this is a setting, by its name or its column in `sweep.csv`. A plain `latency` may be a metric.
    fn is_setting(&self) -> bool {
        let name = self.name();
        let is_named = |setting: &SettingDef| setting.name == name || setting.column == name;
        name != "latency" && SettingDef::ALL.iter().any(is_named)
    }

    fn quantile(&self) -> Option<Quantile> {
        const SPELLINGS: [(Quantile, &str); 4] = [
            (Quantile::P50, "median med p50 q50 50th 50 0.5 0.50"),
            (Quantile::P95, "p95 q95 95th 95 0.95"),
            (Quantile::P99, "p99 q99 99th 99 0.99"),
            (
                Quantile::Max,
                "max maximum maximal worst slowest p100 100th 100",
            ),
        ];
        let (quantile, spellings) = SPELLINGS
            .into_iter()
            .find(|(_, spellings)| self.has(spellings))?;
        // `max fanout` and `max batch delay` are parameters.
        let is_alone = self
            .words
            .iter()
            .all(|word| spellings.split(' ').any(|own| own == word));
        let is_latency =
            self.has("latency latencies lat stable percentile pct quantile case delay time op");
        (is_alone || is_latency && !self.has("batch")).then_some(quantile)
    }
}
