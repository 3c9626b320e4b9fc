//! Recognises what a column holds from the words of its heading.

use super::number::unit_in_ms;
use crate::record::Quantile;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Role {
    BatchTimeout,
    MsgsPerOp,
    Latency(Quantile),
    /// Whether the run passed.
    Verdict,
    /// Neither a parameter nor a metric that is plotted: a run's number, a remark, another measurement.
    Aside,
    /// Possibly a parameter.
    Other,
}

impl Role {
    pub(super) fn is_metric(self) -> bool {
        matches!(self, Role::MsgsPerOp | Role::Latency(_))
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
            if previous.is_lowercase() && next.is_uppercase() || previous.is_numeric() && next == 'M' {
                spaced.push(' ');
            }
            spaced.extend(next.to_lowercase());
            previous = next;
        }
        let words =
            spaced.split(|c: char| !c.is_alphanumeric() && c != '.').map(|word| word.trim_matches('.'));
        let mut words: Vec<String> = words.filter(|word| !word.is_empty()).map(str::to_owned).collect();
        // `op/s` is a rate, whereas `timeout / s` is a time.
        let is_rate =
            words.iter().any(|word| ["op", "ops", "msgs", "req", "rate", "per"].contains(&word.as_str()));
        let unit = words.iter().rev().find_map(|word| unit_in_ms(word)).filter(|_| !is_rate);
        words.retain(|word| unit_in_ms(word).is_none() && word != "in");
        Heading { text: text.to_owned(), words, unit }
    }

    /// Returns whether the heading has any of the words in `list`.
    pub(super) fn has(&self, list: &str) -> bool {
        list.split(' ').any(|word| self.words.iter().any(|own| own == word))
    }

    pub(super) fn is_known(&self) -> bool {
        self.role().is_metric() || self.role() == Role::BatchTimeout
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
                              note notes comment comments remark remarks operations count lost mean avg average min \
                              minimum p0 p90 p99.9 stddev std sd stable 3d 3e pass passes passed result engine latency latencies";
        let is_spread = self.has("stddev stdev std sd error ci limit target");
        let is_ratio = self.has(MESSAGES) && self.has("op ops operation operations request req");
        if is_ratio || self.has("mpo msgsperop") {
            let is_other = is_spread || self.has("all client clients");
            return if is_other { Role::Aside } else { Role::MsgsPerOp };
        }
        if let Some(quantile) = self.quantile() {
            return if is_spread || self.has("op") { Role::Aside } else { Role::Latency(quantile) };
        }
        let is_timer = self.has(TIMERS)
            || self.has("batch batching flush gossip")
                && (self.unit.is_some() || self.has("time every duration"))
            || self.words == ["t"];
        match () {
            () if self.has("network net link retry rpc size") || self.name() == "node_count" => Role::Other,
            () if is_timer => Role::BatchTimeout,
            () if self.has("status valid ok correct") && self.words.len() == 1 => Role::Verdict,
            () if self.words.is_empty() || self.has(MESSAGES) => Role::Aside,
            () if self.has(ASIDES) && !self.has("node nodes peer peers hub neighbor neighbour") => {
                Role::Aside
            }
            () => Role::Other,
        }
    }

    fn quantile(&self) -> Option<Quantile> {
        const SPELLINGS: [(Quantile, &str); 4] = [
            (Quantile::P50, "median med p50 q50 50th 50 0.5"),
            (Quantile::P95, "p95 q95 95th 95 0.95"),
            (Quantile::P99, "p99 q99 99th 99 0.99"),
            (Quantile::Max, "max maximum maximal worst slowest p100 100th 100"),
        ];
        let (quantile, spellings) = SPELLINGS.into_iter().find(|(_, spellings)| self.has(spellings))?;
        // `max fanout` and `max batch delay` are parameters.
        let is_alone = self.words.iter().all(|word| spellings.split(' ').any(|own| own == word));
        let is_latency = self.has("latency latencies lat stable percentile pct quantile case delay time op");
        (is_alone || is_latency && !self.has("batch")).then_some(quantile)
    }
}
