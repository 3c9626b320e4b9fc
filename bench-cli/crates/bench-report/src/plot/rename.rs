//! The user's names for series, from `plot --rename`.

use std::str::FromStr;

use bench_runner::options::usage::UsageError;
use bench_sweep::analysis::Series;
use bench_sweep::spec::RunSpec;
use bench_sweep::spec::names::{distinct, first_names};

use super::short_names;

/// Replaces the name of a series, or one of its comma-separated parts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rename {
    old: String,
    new: String,
}

impl Rename {
    /// Returns whether this renames the sweep with the label `sweep`, or one of its series.
    #[doc(hidden)]
    pub fn mentions(&self, sweep: &str) -> bool {
        self.old == sweep || self.old.ends_with(&format!(" ({sweep})"))
    }
}

impl FromStr for Rename {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Rename, &'static str> {
        match text
            .split_once('=')
            .map(|(old, new)| (old.trim(), new.trim()))
        {
            Some((old, new)) if !old.is_empty() && !new.is_empty() => Ok(Rename {
                old: old.to_owned(),
                new: new.to_owned(),
            }),
            _ => Err("write OLD=NEW, such as 'node=Batched gossip'"),
        }
    }
}

/// Renames `series`. All of `renames` refer to the original names, so two names can be swapped.
///
/// # Errors
/// If a rename has no effect, or two series would get the same name.
pub fn apply(renames: &[Rename], series: &mut [Series<'_>]) -> Result<(), UsageError> {
    let mut renamer = Renamer::new(renames);
    let names: Vec<String> = series
        .iter()
        .map(|series| renamer.series(&series.name))
        .collect();
    renamer.ensure_valid(series.iter().map(|series| series.name.clone()), &names)?;
    series
        .iter_mut()
        .zip(names)
        .for_each(|(series, name)| series.name = name);
    Ok(())
}

/// Returns the name of each series of `sweeps`, in the form `series (sweep)`. A rename replaces such a name,
/// or its series, or its sweep. A sweep that is named after its node is not repeated.
///
/// # Errors
/// As [`apply`].
pub fn across_sweeps(
    renames: &[Rename],
    sweeps: &[(String, Vec<Series<'_>>)],
) -> Result<Vec<String>, UsageError> {
    let all = || {
        sweeps
            .iter()
            .flat_map(|(sweep, series)| series.iter().map(move |one| (&one.name, sweep)))
    };
    let join = |series: &str, sweep: &str| format!("{series} ({sweep})");
    let mut renamer = Renamer::new(renames);
    let renamed = |(series, sweep): (&String, &String)| {
        renamer.replace(&join(series, sweep)).unwrap_or_else(|| {
            let (series, sweep) = (
                renamer.series(series),
                renamer.replace(sweep).unwrap_or_else(|| sweep.clone()),
            );
            if series.split(", ").next() == Some(sweep.as_str()) {
                series
            } else {
                join(&series, &sweep)
            }
        })
    };
    let names: Vec<String> = all().map(renamed).collect();
    renamer.ensure_valid(all().map(|(series, sweep)| join(series, sweep)), &names)?;
    Ok(names)
}

/// Like [`across_sweeps`], but as short as the names can be. A sweep of one user's node lends the node its name, as in
/// the table of designs. A sweep that the user has not named is mentioned only if two series need that.
pub(crate) fn as_designs(
    renames: &[Rename],
    sweeps: &[(String, Vec<Series<'_>>)],
) -> Result<Vec<String>, UsageError> {
    let full_names = across_sweeps(renames, sweeps)?;
    let labels: Vec<&str> = sweeps.iter().map(|(label, _)| label.as_str()).collect();
    let all_series: Vec<&Series<'_>> = sweeps.iter().flat_map(|(_, series)| series).collect();
    let omits_settings = short_names::are_settings_redundant(&all_series);
    let bare_names = all_series
        .iter()
        .map(|series| bare_name(renames, series, omits_settings));
    let needs_sweeps = distinct(bare_names).len() < all_series.len();

    let mut renamer = Renamer::new(renames);
    let mut names = Vec::new();
    for ((label, of_sweep), short_label) in sweeps.iter().zip(short_names::of_sweeps(&labels)) {
        let renamed = renamer.replace(label);
        let has_name = renamed.is_some() || short_names::timestamp(label).is_none();
        let shows_sweep = needs_sweeps || has_name;
        let node = if has_name { only_node(of_sweep) } else { None };
        let sweep = renamed.unwrap_or(short_label);

        for series in of_sweep {
            let bare = bare_name(renames, series, omits_settings);
            let is_renamed = renamer.series(&series.name) != series.name;
            let short = match node.as_ref().and_then(|node| bare.strip_prefix(node)) {
                Some(rest) if !is_renamed => format!("{sweep}{rest}"),
                _ if shows_sweep && bare.split(", ").next() != Some(&sweep) => {
                    format!("{bare} ({sweep})")
                }
                _ => bare,
            };
            names.push(
                renamer
                    .replace(&format!("{} ({label})", series.name))
                    .unwrap_or(short),
            );
        }
    }

    Ok(if distinct(&names).len() == names.len() {
        names
    } else {
        full_names
    })
}

/// Names a series without its sweep.
fn bare_name(renames: &[Rename], series: &Series<'_>, omits_settings: bool) -> String {
    let name = Renamer::new(renames).series(&series.name);
    match name.strip_suffix(&format!(", {}", series.settings)) {
        Some(subject) if omits_settings => subject.to_owned(),
        _ => name,
    }
}

/// Returns the name of the user's node, if all `series` are of that node.
fn only_node(series: &[Series<'_>]) -> Option<String> {
    let runs = series
        .iter()
        .filter_map(|series| Some(&series.records.first()?.run));
    let node = runs.clone().map(RunSpec::series).min_by_key(String::len)?;
    runs.into_iter()
        .all(|run| run.strategy.is_none() && run.series().starts_with(&node))
        .then_some(node)
}

/// Renames a sweep, or the series of a configuration such as `hub at 200 ms`.
pub(crate) fn name(renames: &[Rename], text: &str) -> String {
    let mut renamer = Renamer::new(renames);
    match text.rsplit_once(" at ") {
        Some((series, value)) => format!("{} at {value}", renamer.series(series)),
        None => renamer.series(text),
    }
}

/// Applies renames, and records which of them had an effect.
struct Renamer<'a> {
    renames: &'a [Rename],
    is_used: Vec<bool>,
}

impl Renamer<'_> {
    fn new(renames: &[Rename]) -> Renamer<'_> {
        Renamer {
            renames,
            is_used: vec![false; renames.len()],
        }
    }

    fn replace(&mut self, text: &str) -> Option<String> {
        let index = self.renames.iter().position(|rename| rename.old == text)?;
        self.is_used[index] = true;
        Some(self.renames[index].new.clone())
    }

    /// Replaces the whole name of a series, or else its parts.
    fn series(&mut self, name: &str) -> String {
        self.replace(name).unwrap_or_else(|| {
            let parts = name
                .split(", ")
                .map(|part| self.replace(part).unwrap_or_else(|| part.to_owned()));
            parts.collect::<Vec<_>>().join(", ")
        })
    }

    /// Fails if a rename had no effect, or the renames made two of the `old` names equal.
    fn ensure_valid(
        &self,
        old: impl Iterator<Item = String>,
        new: &[String],
    ) -> Result<(), UsageError> {
        let known: Vec<String> = old.map(|name| format!("{name:?}")).collect();
        if let Some(unused) = self.is_used.iter().position(|is_used| !is_used) {
            return Err(UsageError::new(format!(
                "--rename: no series is called {:?}, or it is renamed twice; the series are {}",
                self.renames[unused].old,
                first_names(&known, 8)
            )));
        }
        if distinct(new).len() < distinct(&known).len() {
            return Err(UsageError::new(
                "--rename gives two series the same name; choose different names",
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use bench_sweep::examples::with_nodes;

    use super::*;

    fn renamed(renames: &[&str]) -> Result<Vec<String>, String> {
        let records = [with_nodes(5, 50, 1), with_nodes(9, 50, 1)];
        let mut series = Series::group(&records);
        let renames: Vec<Rename> = renames.iter().map(|text| text.parse().unwrap()).collect();
        apply(&renames, &mut series).map_err(|error| error.to_string())?;
        Ok(series.into_iter().map(|series| series.name).collect())
    }

    #[test]
    fn a_name_or_a_part_is_replaced() {
        assert_eq!(
            renamed(&["hub=star", "9 nodes=n = 9"]).unwrap(),
            ["star, 5 nodes", "star, n = 9"]
        );
        assert_eq!(
            renamed(&["hub, 5 nodes=small"]).unwrap(),
            ["small", "hub, 9 nodes"]
        );
    }

    #[test]
    fn mistakes_are_refused() {
        assert!(
            renamed(&["hu=x"])
                .unwrap_err()
                .contains("the series are \"hub, 5 nodes\", \"hub, 9 nodes\"")
        );
        assert!(
            renamed(&["hub=x", "hub=y"])
                .unwrap_err()
                .contains("renamed twice")
        );
        assert!(
            renamed(&["5 nodes=9 nodes"])
                .unwrap_err()
                .contains("the same name")
        );
        assert!(
            ["hub", "=x", "hub="]
                .iter()
                .all(|text| text.parse::<Rename>().is_err())
        );
    }

    #[test]
    fn of_several_sweeps_the_series_the_sweep_or_both_are_renamed() {
        let records = [with_nodes(5, 50, 1)];
        let sweeps = ["v1", "v2"].map(|name| (name.to_owned(), Series::group(&records)));
        let renamed = |texts: &[&str]| {
            let renames: Vec<Rename> = texts.iter().map(|text| text.parse().unwrap()).collect();
            across_sweeps(&renames, &sweeps).map_err(|error| error.to_string())
        };
        assert_eq!(
            renamed(&["hub=star", "v2=new"]).unwrap(),
            ["star (v1)", "star (new)"]
        );
        assert_eq!(
            renamed(&["hub (v1)=Baseline"]).unwrap(),
            ["Baseline", "hub (v2)"]
        );
        assert_eq!(renamed(&["v2=hub"]).unwrap(), ["hub (v1)", "hub"]);
        assert!(
            renamed(&["v3=x"])
                .unwrap_err()
                .contains("\"hub (v1)\", \"hub (v2)\"")
        );
        assert!(renamed(&["v1=v2"]).unwrap_err().contains("the same name"));
    }
}
