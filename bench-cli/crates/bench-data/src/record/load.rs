//! How much a run's nodes send, and how unevenly.

use bench_harness::network::traffic::Traffic;

use super::RunRecord;

/// The columns `bytes_per_op` and `busiest_share`.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Load {
    pub(crate) bytes_per_op: Option<f64>,
    pub(crate) busiest_share: Option<f64>,
}

// Neither a ratio of counts nor a cell of `sweep.csv` is ever NaN.
impl Eq for Load {}

impl Load {
    pub fn new(
        Traffic {
            messages,
            bytes,
            busiest,
        }: Traffic,
        operations: u64,
    ) -> Load {
        let ratio = |part: u64, whole: u64, steps: f64| {
            (whole > 0).then(|| (part as f64 / whole as f64 * steps).round() / steps)
        };
        Load {
            bytes_per_op: ratio(bytes, operations, 1e2),
            busiest_share: ratio(busiest, messages, 1e4),
        }
    }
}

impl RunRecord {
    /// Returns the size of the messages between nodes, per operation.
    pub fn bytes_per_op(&self) -> Option<f64> {
        self.measured.load.bytes_per_op
    }

    /// Returns the largest share of the messages between nodes that one node sends or receives.
    pub fn busiest_share(&self) -> Option<f64> {
        self.measured.load.busiest_share
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::{example, with_bytes};
    use crate::record::parameter_columns::ParameterColumns;
    use crate::record::{columns, csv_file};

    #[test]
    fn silent_nodes_send_no_bytes_and_none_is_the_busiest() {
        assert_eq!(
            Load::new(Traffic::default(), 5),
            Load {
                bytes_per_op: Some(0.0),
                busiest_share: None
            }
        );
    }

    #[test]
    fn the_columns_read_back_and_may_be_empty() {
        let (records, none) = (
            [with_bytes(50, 1, 238.25), example(50, 2)],
            ParameterColumns::default(),
        );
        let lines = records
            .iter()
            .flat_map(|record| columns::line(record, &none))
            .collect();
        let text = format!(
            "{}\n{}",
            columns::header(&none),
            String::from_utf8(lines).unwrap()
        );
        let read = csv_file::parse(&text).unwrap().records;
        assert_eq!(
            (read[0].bytes_per_op(), read[0].busiest_share()),
            (Some(238.25), Some(1.0))
        );
        assert_eq!(
            (read[0].stable_distribution(), read[1].measured.load),
            (None, Load::default())
        );
    }
}
