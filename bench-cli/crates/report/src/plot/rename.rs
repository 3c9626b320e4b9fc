//! The user's names for series, from `plot --rename`.

use std::str::FromStr;

use bench_sweep::analysis::Series;
use bench_sweep::spec::names::{distinct, first_names};
use bench_test::options::usage::UsageError;

/// Replaces the name of a series, or one of its comma-separated parts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rename {
    old: String,
    new: String,
}

impl FromStr for Rename {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Rename, &'static str> {
        match text.split_once('=').map(|(old, new)| (old.trim(), new.trim())) {
            Some((old, new)) if !old.is_empty() && !new.is_empty() => {
                Ok(Rename { old: old.to_owned(), new: new.to_owned() })
            }
            _ => Err("write OLD=NEW, such as 'node=Batched gossip'"),
        }
    }
}

/// Renames `series`. All of `renames` refer to the original names, so two names can be swapped.
///
/// # Errors
/// If a rename has no effect, or two series would get the same name.
pub fn apply(renames: &[Rename], series: &mut [Series<'_>]) -> Result<(), UsageError> {
    let mut is_used = vec![false; renames.len()];
    let mut replace = |text: &str| {
        let index = renames.iter().position(|rename| rename.old == text)?;
        is_used[index] = true;
        Some(renames[index].new.clone())
    };
    let renamed = |Series { name, .. }: &Series<'_>| {
        replace(name).unwrap_or_else(|| {
            let parts = name.split(", ").map(|part| replace(part).unwrap_or_else(|| part.to_owned()));
            parts.collect::<Vec<_>>().join(", ")
        })
    };
    let names: Vec<String> = series.iter().map(renamed).collect();
    if let Some((Rename { old, .. }, _)) = renames.iter().zip(is_used).find(|(_, is_used)| !is_used) {
        let known: Vec<String> = series.iter().map(|series| format!("{:?}", series.name)).collect();
        return Err(UsageError::new(format!(
            "--rename: no series is called {old:?}, or it is renamed twice; the series are {}",
            first_names(&known, 8)
        )));
    }
    if distinct(&names).len() < names.len() {
        return Err(UsageError::new("--rename gives two series the same name; choose different names"));
    }
    series.iter_mut().zip(names).for_each(|(series, name)| series.name = name);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use bench_sweep::examples::with_nodes;

    fn renamed(renames: &[&str]) -> Result<Vec<String>, String> {
        let records = [with_nodes(5, 50, 1), with_nodes(9, 50, 1)];
        let mut series = Series::group(&records);
        let renames: Vec<Rename> = renames.iter().map(|text| text.parse().unwrap()).collect();
        apply(&renames, &mut series).map_err(|error| error.to_string())?;
        Ok(series.into_iter().map(|series| series.name).collect())
    }

    #[test]
    fn a_name_or_a_part_is_replaced() {
        assert_eq!(renamed(&["hub=star", "9 nodes=n = 9"]).unwrap(), ["star, 5 nodes", "star, n = 9"]);
        assert_eq!(renamed(&["hub, 5 nodes=small"]).unwrap(), ["small", "hub, 9 nodes"]);
    }

    #[test]
    fn mistakes_are_refused() {
        assert!(
            renamed(&["hu=x"]).unwrap_err().contains("the series are \"hub, 5 nodes\", \"hub, 9 nodes\"")
        );
        assert!(renamed(&["hub=x", "hub=y"]).unwrap_err().contains("renamed twice"));
        assert!(renamed(&["5 nodes=9 nodes"]).unwrap_err().contains("the same name"));
        assert!(["hub", "=x", "hub="].iter().all(|text| text.parse::<Rename>().is_err()));
    }
}
