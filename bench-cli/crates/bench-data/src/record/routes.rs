//! `routes.csv`: where the time and the messages of each run of `broadcast` went.

use bench_evidence::routes::{Cost, MessageUses, Routes, RoutesResult, Slowest};

use super::RunRecord;
use super::cell::{self, Cell};
use super::side_table::SideRow;

/// The name of the file in the folder of a sweep.
pub const ROUTES_FILE: &str = "routes.csv";

const COLUMNS: [&str; 16] = [
    "hops",
    "waited_ms",
    "network_ms",
    "slowest_hops",
    "slowest_waited_ms",
    "slowest_network_ms",
    "slowest_value",
    "slowest_route",
    "messages_new",
    "messages_known",
    "messages_empty",
    "empty_type",
    "not_followed",
    "last_wait_ms",
    "first_wait_ms",
    "forward_wait_ms",
];

impl SideRow for RoutesResult {
    const FILE: &'static str = ROUTES_FILE;
    const MARK: &'static str = "waited_ms";

    fn of(record: &RunRecord) -> Option<&RoutesResult> {
        record.routes()
    }

    fn columns() -> Vec<String> {
        COLUMNS.map(str::to_owned).into()
    }

    fn fields(&self) -> Vec<String> {
        let text = |text: &str| Cell::from(text).field();
        let routes = match self {
            Ok(routes) => routes,
            Err(why) => {
                return [
                    vec![String::new(); 12],
                    vec![text(why)],
                    vec![String::new(); 3],
                ]
                .concat();
            }
        };
        let Routes {
            median,
            last_wait_ms,
            slowest,
            messages,
            ..
        } = routes;
        let cost = |cost: &Cost| {
            [cost.hops.into(), cost.waited_ms, cost.network_ms].map(|part: u64| part.to_string())
        };
        let mut fields = [cost(median), cost(&slowest.cost)].concat();
        fields.extend([slowest.value.to_string(), text(&slowest.nodes.join(" "))]);
        fields
            .extend([messages.new, messages.known, messages.empty].map(|count| count.to_string()));
        fields.extend([
            text(&messages.empty_type),
            String::new(),
            last_wait_ms.to_string(),
        ]);
        let waits = [routes.first_wait_ms, routes.forward_wait_ms()];
        fields.extend(waits.map(|wait| wait.map(|ms| ms.to_string()).unwrap_or_default()));
        fields
    }

    fn parse(fields: &[&str]) -> Result<RoutesResult, String> {
        // R writes `NA` for a missing value.
        let text = |index: usize| {
            if fields[index] == "NA" {
                ""
            } else {
                cell::unescaped(fields[index])
            }
        };
        if !text(12).is_empty() {
            return Ok(Err(text(12).to_owned()));
        }
        // pandas writes `5.0` in a column that has an empty field.
        let number = |index: usize| {
            let number = cell::number(fields[index])
                .ok()
                .and_then(|text| text.parse::<f64>().ok());
            number.ok_or_else(|| {
                format!(
                    "column {}: {:?} is not a number",
                    COLUMNS[index], fields[index]
                )
            })
        };
        let count = |index: usize| number(index).map(|number| number as u64);
        let cost = |first: usize| {
            Ok::<_, String>(Cost {
                hops: count(first)? as u32,
                waited_ms: count(first + 1)?,
                network_ms: count(first + 2)?,
            })
        };
        let nodes = text(7).split_whitespace().map(str::to_owned).collect();
        Ok(Ok(Routes {
            median: cost(0)?,
            first_wait_ms: if text(14).is_empty() {
                None
            } else {
                Some(count(14)?)
            },
            last_wait_ms: if text(13).is_empty() { 0 } else { count(13)? },
            slowest: Slowest {
                value: number(6)? as i64,
                nodes,
                cost: cost(3)?,
            },
            messages: MessageUses {
                new: count(8)?,
                known: count(9)?,
                empty: count(10)?,
                empty_type: text(11).to_owned(),
            },
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_reads_back_and_its_text_is_no_formula() {
        let cost = |hops| Cost {
            hops,
            waited_ms: 30,
            network_ms: 200,
        };
        let routes = Routes {
            median: cost(2),
            first_wait_ms: Some(20),
            last_wait_ms: 70,
            slowest: Slowest {
                value: 17,
                nodes: vec!["n1".to_owned(), "n0".to_owned()],
                cost: cost(1),
            },
            messages: MessageUses {
                new: 3,
                known: 4,
                empty: 5,
                empty_type: "=ack".to_owned(),
            },
        };
        let undivided = Routes {
            first_wait_ms: None,
            ..routes.clone()
        };
        for row in [Ok(routes), Ok(undivided), Err("why".to_owned())] {
            let fields = row.fields();
            assert!(
                fields.iter().all(|field| !field.starts_with('=')),
                "{fields:?}"
            );
            assert_eq!(
                RoutesResult::parse(&fields.iter().map(String::as_str).collect::<Vec<_>>()),
                Ok(row)
            );
        }
    }
}
