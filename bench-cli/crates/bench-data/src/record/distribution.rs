//! All percentiles of a run's stable latencies, in `latencies.csv`. `sweep.csv` has only five.

use super::side_table::SideRow;
use super::{RunRecord, cell};

/// The name of the file in the folder of a sweep.
pub const LATENCIES_FILE: &str = "latencies.csv";
/// The number of percentiles, `p0` to `p100`.
const PERCENTILES: usize = 101;

/// The percentiles `p0` (minimum) to `p100` (maximum) of a run's stable latencies, in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Distribution {
    percentiles: Vec<u64>,
}

impl Distribution {
    /// Computes the percentiles of `sorted` latencies in milliseconds. Returns `None` if there are none.
    pub fn of(sorted: &[u64]) -> Option<Distribution> {
        let last = sorted.len().checked_sub(1)?;
        let at = |percent: usize| sorted[last.min(sorted.len() * percent / (PERCENTILES - 1))];
        Some(Distribution {
            percentiles: (0..PERCENTILES).map(at).collect(),
        })
    }

    /// Returns the percentiles in milliseconds, indexed by percent.
    pub fn percentiles(&self) -> &[u64] {
        &self.percentiles
    }
}

impl SideRow for Distribution {
    const FILE: &'static str = LATENCIES_FILE;
    const MARK: &'static str = "p0";

    fn of(record: &RunRecord) -> Option<&Distribution> {
        record.stable_distribution()
    }

    fn columns() -> Vec<String> {
        (0..PERCENTILES)
            .map(|percent| format!("p{percent}"))
            .collect()
    }

    fn fields(&self) -> Vec<String> {
        self.percentiles.iter().map(u64::to_string).collect()
    }

    fn parse(fields: &[&str]) -> Result<Distribution, String> {
        let mut percentiles: Vec<u64> = Vec::with_capacity(PERCENTILES);
        for (percent, field) in fields.iter().enumerate() {
            let ms = cell::number(field).ok().and_then(|ms| ms.parse().ok());
            let ms =
                ms.ok_or_else(|| format!("column p{percent}: {field:?} is not a whole number"))?;
            // This also reveals a line that is cut within its last field.
            if percentiles.last().is_some_and(|lower| ms < *lower) {
                return Err(format!(
                    "column p{percent}: {ms} is less than the percentile before it"
                ));
            }
            percentiles.push(ms);
        }
        Ok(Distribution { percentiles })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_steps_of_one_percent() {
        let distribution = Distribution::of(&(0..1000).collect::<Vec<_>>()).unwrap();
        let shown = [0, 1, 50, 99, 100].map(|percent| distribution.percentiles()[percent]);
        assert_eq!(shown, [0, 10, 500, 990, 999]);
        assert_eq!(
            Distribution::of(&[7]).unwrap().percentiles(),
            [7; PERCENTILES]
        );
        assert_eq!(Distribution::of(&[]), None);
    }
}
