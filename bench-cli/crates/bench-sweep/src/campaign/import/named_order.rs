//! Reads the batch timeouts from the names of imported runs, to notice a list in another order.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

/// A batch timeout for each run. `None` stands for a run without one.
type Order = Vec<Option<Duration>>;

/// Returns the order in which `paths` or their folders name the `given` timeouts, unless that is the given order.
pub fn other_than(given: &[Option<Duration>], paths: &[&Path]) -> Option<Order> {
    let depth = paths.iter().map(|path| path.iter().count()).min()?;
    for level in 0..depth {
        let names = paths
            .iter()
            .map(|path| path.iter().rev().nth(level).unwrap_or_default());
        let numbers: Vec<Vec<Duration>> = names
            .map(|name| durations(&name.to_string_lossy()))
            .collect();

        let mut orders = readings(&numbers, given);
        orders.retain(|order| BTreeSet::from_iter(order) == BTreeSet::from_iter(given));
        if orders.iter().any(|order| order == given) {
            return None;
        }
        if !orders.is_empty() {
            return Some(orders.remove(0));
        }
    }
    None
}

/// Lists the ways in which names with these `numbers` may state their timeouts: always at the same place, or as the first
/// number that is `given`.
fn readings(numbers: &[Vec<Duration>], given: &[Option<Duration>]) -> Vec<Order> {
    let places = numbers.iter().map(Vec::len).max().unwrap_or_default();
    let at_place = |place: usize| numbers.iter().map(|own| own.get(place).copied()).collect();

    let mut orders: Vec<Order> = (0..places).map(at_place).collect();
    orders.push(
        numbers
            .iter()
            .map(|of_name| first_given(of_name, given))
            .collect(),
    );
    orders
}

fn first_given(numbers: &[Duration], given: &[Option<Duration>]) -> Option<Duration> {
    numbers
        .iter()
        .copied()
        .find(|number| given.contains(&Some(*number)))
}

/// Reads the numbers in `name` as milliseconds, or as seconds if an `s` follows.
fn durations(name: &str) -> Vec<Duration> {
    let mut found = Vec::new();
    let mut rest = name;
    while let Some(start) = rest.find(|letter: char| letter.is_ascii_digit()) {
        rest = &rest[start..];
        let end = rest.find(|letter: char| !letter.is_ascii_digit() && letter != '.');
        let (number, after) = rest.split_at(end.unwrap_or(rest.len()));

        if after.starts_with('s') && !number.ends_with('.') {
            let seconds = number.parse().ok();
            found.extend(seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok()));
        } else {
            let parts = number.split('.').filter_map(|part| part.parse().ok());
            found.extend(parts.map(Duration::from_millis));
        }
        rest = after;
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn order(list: &str) -> Order {
        list.split(',')
            .map(|ms| ms.parse().ok().map(Duration::from_millis))
            .collect()
    }

    #[test]
    fn a_list_in_another_order_than_the_names_is_corrected() {
        for (names, given, expected) in [
            ("100.edn 25.edn", "25,100", Some("100,25")),
            ("t100/results.edn t25/results.edn", "25,100", Some("100,25")),
            (
                "n25-t100.edn n25-t25.edn n25-t400.edn",
                "25,100,400",
                Some("100,25,400"),
            ),
            (
                "100.edn 25.edn none.edn",
                "25,100,none",
                Some("100,25,none"),
            ),
            (
                "0.1s.log 1s.log 25ms.log",
                "25,100,1000",
                Some("100,1000,25"),
            ),
            ("n100-t25.edn n100-t100.edn", "25,100", None),
            ("25/run100.edn 100/run100.edn", "25,100", None),
            ("run1.edn run2.edn", "100,25", None),
            ("b.edn a.edn", "25,100", None),
        ] {
            let paths: Vec<&Path> = names.split(' ').map(Path::new).collect();
            assert_eq!(
                other_than(&order(given), &paths),
                expected.map(order),
                "{names}"
            );
        }
    }
}
