//! The user's names for series, from `plot --rename`.

use std::str::FromStr;

use bench_analysis::Series;
use bench_data::spec::RunSpec;
use bench_data::spec::names::{distinct, first_names};
use bench_evidence::options::usage::UsageError;

use super::heat_map::row_labels;
use super::short_names;
use crate::further::run_of;

/// Follows the name of a forecast in a figure, whatever the user calls the series.
pub(super) const FORECAST_SUFFIX: &str = " (forecast)";

/// Replaces the name of a series, or one of its comma-separated parts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rename {
    /// `OLD=NEW`. Either name may contain `=`, so the text is split only when it is compared with a name.
    text: String,
}

impl Rename {
    /// Returns the new name, if this renames `old`.
    pub(super) fn new_name(&self, old: &str) -> Option<&str> {
        let rest = self.text.strip_prefix(old)?.trim_start();
        let new = rest.strip_prefix('=')?.trim_start();
        (!new.is_empty()).then_some(new)
    }

    /// Returns the text before the first `=`.
    fn old_name(&self) -> &str {
        self.text.split('=').next().unwrap_or_default().trim_end()
    }

    pub(super) fn applies_to(&self, series: &[Series<'_>]) -> bool {
        apply(std::slice::from_ref(self), &mut series.to_vec()).is_ok()
    }

    pub(super) fn applies_to_sweeps(&self, sweeps: &[(String, Vec<Series<'_>>)]) -> bool {
        as_designs(std::slice::from_ref(self), sweeps).is_ok()
    }

    /// Returns whether this renames the sweep with the label `sweep`, or one of its series.
    pub fn mentions(&self, sweep: &str) -> bool {
        self.new_name(sweep).is_some() || self.old_name().ends_with(&format!(" ({sweep})"))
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
                text: match without_hops(old) {
                    bare if bare == old => text.trim().to_owned(),
                    bare => format!("{bare}={new}"),
                },
            }),
            _ => Err("write OLD=NEW, such as 'node=Batched gossip'"),
        }
    }
}

/// Returns the value in a part of a name that has a parameter, as `star` in `shape star`.
pub(super) fn value_in(part: &str) -> Option<&str> {
    let (parameter, value) = part.split_once(' ')?;
    parameter.starts_with(char::is_alphabetic).then_some(value)
}

/// Removes what a legend adds to a name, as in `tree (2 hops)`.
pub(super) fn without_hops(name: &str) -> &str {
    match name.rsplit_once(" (") {
        Some((bare, rest)) if rest == "1 hop)" || rest.ends_with(" hops)") => bare,
        _ => name,
    }
}

/// Renames `series`. All of `renames` refer to the original names, so two names can be swapped.
///
/// # Errors
/// If a rename has no effect, or two series would get the same name.
pub(crate) fn apply(renames: &[Rename], series: &mut [Series<'_>]) -> Result<(), UsageError> {
    let mut renamer = Renamer::new(renames);
    let mut names: Vec<String> = series
        .iter()
        .map(|series| renamer.series(&series.name))
        .collect();
    renamer.replace_shown(series, &mut names);
    renamer.ensure_valid(series.iter().map(|series| series.name.clone()), &names)?;
    series
        .iter_mut()
        .zip(names)
        .for_each(|(series, name)| series.name = name);
    Ok(())
}

/// Returns the name of each series of `sweeps`, as short as it can be. A rename replaces such a name, the long form
/// `series (sweep)`, or either of its parts.
pub(crate) fn as_designs(
    renames: &[Rename],
    sweeps: &[(String, Vec<Series<'_>>)],
) -> Result<Vec<String>, UsageError> {
    let series = sweeps.iter().flat_map(|(_, series)| series).cloned();
    let shown: Vec<Series<'_>> = series
        .zip(design_names(&mut Renamer::new(&[]), sweeps))
        .map(|(series, name)| Series { name, ..series })
        .collect();

    let renames = with_whole_labels(renames, sweeps);
    let mut renamer = Renamer::new(&renames);
    let mut names = design_names(&mut renamer, sweeps);
    renamer.replace_shown(&shown, &mut names);
    renamer.ensure_valid(shown.into_iter().map(|series| series.name), &names)?;
    Ok(names)
}

/// Restates each rename that knows a sweep only by its short label, such as `results/post` or `07:25:39`.
fn with_whole_labels(renames: &[Rename], sweeps: &[(String, Vec<Series<'_>>)]) -> Vec<Rename> {
    let labels: Vec<&str> = sweeps.iter().map(|(label, _)| label.as_str()).collect();
    let omits_settings = short_names::are_settings_redundant(&Vec::from_iter(
        sweeps.iter().flat_map(|(_, series)| series),
    ));
    let mut renamer = Renamer::new(renames);
    renamer.full_names(sweeps);

    let mut restated = renames.to_vec();
    for ((label, of_sweep), short_label) in sweeps.iter().zip(short_names::of_sweeps(&labels)) {
        let mut spellings = vec![(short_label.clone(), label.clone())];
        for series in of_sweep {
            let bare = bare_name(&[], series, omits_settings);
            spellings.push((
                format!("{bare} ({short_label})"),
                format!("{} ({label})", series.name),
            ));
        }
        for (short, whole) in spellings {
            if let Some((index, new)) = renamer.find(&short)
                && !renamer.is_used[index]
            {
                restated[index].text = format!("{whole}={new}");
            }
        }
    }
    restated
}

/// Returns the brief names, unless two would be equal without any rename. The full names decide which renames have an effect.
fn design_names(renamer: &mut Renamer<'_>, sweeps: &[(String, Vec<Series<'_>>)]) -> Vec<String> {
    let full_names = renamer.full_names(sweeps);
    if distinct(brief_names(&[], sweeps)).len() < full_names.len() {
        return full_names;
    }
    brief_names(renamer.renames, sweeps)
}

/// Names the series of `sweeps` as their own sweeps do. Only a node that several sweeps have needs the name of its sweep,
/// which then replaces that of a user's node.
fn brief_names(renames: &[Rename], sweeps: &[(String, Vec<Series<'_>>)]) -> Vec<String> {
    let labels: Vec<&str> = sweeps.iter().map(|(label, _)| label.as_str()).collect();
    let all_series: Vec<&Series<'_>> = sweeps.iter().flat_map(|(_, series)| series).collect();
    let omits_settings = short_names::are_settings_redundant(&all_series);

    let mut renamer = Renamer::new(renames);
    let mut names = Vec::new();
    for ((label, of_sweep), short_label) in sweeps.iter().zip(short_names::of_sweeps(&labels)) {
        let renamed = renamer.replace(label);
        let is_sweep_renamed = renamed.is_some();
        let has_name = is_sweep_renamed || short_names::timestamp(label).is_none();
        let node = if has_name { only_node(of_sweep) } else { None };
        let sweep = renamed.unwrap_or(short_label);

        for series in of_sweep {
            let bare = bare_name(renames, series, omits_settings);
            let is_renamed = renamer.series(&series.name) != series.name;
            let short = match node.as_ref().and_then(|node| bare.strip_prefix(node)) {
                _ if !is_sweep_renamed && !is_in_several(series, sweeps) => bare,
                Some(rest) if !is_renamed => format!("{sweep}{rest}"),
                _ if bare.split(", ").next() == Some(&sweep) => bare,
                _ => format!("{bare} ({sweep})"),
            };
            names.push(
                renamer
                    .replace(&format!("{} ({label})", series.name))
                    .unwrap_or(short),
            );
        }
    }
    names
}

/// Returns whether several of `sweeps` have a node of the same name as `series`. The bundled node is always the same, so
/// its settings and parameters must be equal too.
fn is_in_several(series: &Series<'_>, sweeps: &[(String, Vec<Series<'_>>)]) -> bool {
    let node = |series: &Series<'_>| run_of(series).series();
    let is_namesake = |other: &Series<'_>| {
        let is_bundled = run_of(series).label.is_none() && series.strategy().is_some();
        other.name == series.name || !is_bundled && node(other) == node(series)
    };
    sweeps
        .iter()
        .filter(|(_, of_sweep)| of_sweep.iter().any(is_namesake))
        .count()
        > 1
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
    // The name of a version may contain " at " itself.
    if let Some(new) = renamer.replace(text) {
        return new;
    }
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

impl<'a> Renamer<'a> {
    fn new(renames: &'a [Rename]) -> Renamer<'a> {
        Renamer {
            renames,
            is_used: vec![false; renames.len()],
        }
    }

    /// Returns the index of the first rename of `old`, and the new name.
    fn find(&self, old: &str) -> Option<(usize, &'a str)> {
        let mut renames = self.renames.iter().enumerate();
        renames.find_map(|(index, rename)| Some((index, rename.new_name(old)?)))
    }

    fn replace(&mut self, text: &str) -> Option<String> {
        let (index, new) = self.find(text)?;
        self.is_used[index] = true;
        Some(new.to_owned())
    }

    /// Names each series of `sweeps` as `series (sweep)`, or as `series` if the sweep is named after its node.
    fn full_names(&mut self, sweeps: &[(String, Vec<Series<'_>>)]) -> Vec<String> {
        let mut names = Vec::new();
        for (label, of_sweep) in sweeps {
            for series in of_sweep {
                names.push(self.full_name(&series.name, label));
            }
        }
        names
    }

    fn full_name(&mut self, series: &str, sweep: &str) -> String {
        if let Some(new) = self.replace(&format!("{series} ({sweep})")) {
            return new;
        }

        let series = self.series(series);
        let sweep = self.replace(sweep).unwrap_or_else(|| sweep.to_owned());
        if series.split(", ").next() == Some(sweep.as_str()) {
            series
        } else {
            format!("{series} ({sweep})")
        }
    }

    /// Replaces those of `names` whose series a rename calls as a figure does. `shown` are the series under the names
    /// that they have without any rename.
    fn replace_shown(&mut self, shown: &[Series<'_>], names: &mut [String]) {
        for ((series, row_label), name) in shown.iter().zip(row_labels(shown)).zip(names) {
            let new = self.replace(&series.name).or_else(|| self.forecast(series));
            if let Some(new) = new.or_else(|| self.row_label(&row_label)) {
                *name = new;
            }
        }
    }

    /// Replaces the name that a forecast has in a figure. The figure adds the suffix to the new name too.
    fn forecast(&mut self, series: &Series<'_>) -> Option<String> {
        if !series.is_forecast() {
            return None;
        }
        let new = self.replace(&format!("{}{FORECAST_SUFFIX}", series.name))?;
        Some(new.trim_end_matches(FORECAST_SUFFIX).to_owned())
    }

    /// Replaces a label that leaves out what all names share, unless its rename has replaced a part of a name.
    fn row_label(&mut self, label: &str) -> Option<String> {
        let (index, _) = self.find(label)?;
        if self.is_used[index] {
            return None;
        }
        self.replace(label)
    }

    /// Replaces the whole name of a series, or else its parts.
    fn series(&mut self, name: &str) -> String {
        self.replace(name).unwrap_or_else(|| {
            let parts = name.split(", ").map(|part| self.part(part));
            parts.collect::<Vec<_>>().join(", ")
        })
    }

    fn part(&mut self, part: &str) -> String {
        let new = self.replace(part).or_else(|| self.replace(value_in(part)?));
        new.unwrap_or_else(|| part.to_owned())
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
                self.renames[unused].old_name(),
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
    use bench_data::examples::{example, of_program, with_nodes};
    use bench_data::record::RunRecord;
    use bench_data::spec::Names;
    use bench_evidence::options::value::ParameterValue;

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

    fn parsed(texts: &[&str]) -> Vec<Rename> {
        texts.iter().map(|text| text.parse().unwrap()).collect()
    }

    #[test]
    fn short_names_are_accepted_beside_the_long_ones_and_are_listed() {
        let typed = [example(50, 1).with(|record| record.run.strategy = None)];
        let measured = [example(50, 1)];
        let mut old = Series::group(&typed);
        old[0].name = "mine".to_owned();
        let sweeps = [
            ("mine.csv".to_owned(), old),
            (
                "results/post/sweep.csv".to_owned(),
                Series::group(&measured),
            ),
        ];
        let renamed =
            |text| as_designs(&parsed(&[text]), &sweeps).map_err(|error| error.to_string());

        assert_eq!(as_designs(&[], &sweeps).unwrap(), ["mine", "hub"]);
        for (rename, expected) in [
            ("hub (results/post)=Rust", ["mine", "Rust"]),
            ("hub (results/post/sweep.csv)=Rust", ["mine", "Rust"]),
            ("results/post=Rust", ["mine", "hub (Rust)"]),
            ("hub=Rust", ["mine", "Rust"]),
            ("mine=Go", ["Go", "hub"]),
        ] {
            assert_eq!(renamed(rename).unwrap(), expected, "{rename}");
        }
        assert!(
            renamed("post=Rust")
                .unwrap_err()
                .ends_with("\"mine\", \"hub\"")
        );
        assert!(
            renamed("hub (results/post)=mine")
                .unwrap_err()
                .contains("the same name")
        );
    }

    #[test]
    fn a_forecast_is_renamed_with_its_suffix_which_is_not_repeated() {
        let batcher = Some(std::time::Duration::from_millis(50));
        let records = [example(50, 1).with(|record| record.run.batcher = batcher)];
        for new in ["Star", "Star (forecast)"] {
            let mut series = Series::group(&records);
            let rename = format!("{} (forecast)={new}", series[0].name);
            apply(&parsed(&[&rename]), &mut series).unwrap();
            assert_eq!(series[0].name, "Star");
        }
    }

    #[test]
    fn the_label_of_a_row_is_accepted() {
        let records: Vec<RunRecord> = [(5, 2), (5, 3), (9, 2)]
            .map(|(nodes, fanout)| {
                let parameters = vec![("fanout".to_owned(), ParameterValue::count(fanout))];
                with_nodes(nodes, 50, 1).with(|record| record.run.parameters = parameters)
            })
            .into();
        let mut series = Series::group(&records);
        let label = row_labels(&series).remove(0);
        assert!(label.contains(", ") && label != series[0].name, "{label}");

        apply(&parsed(&[&format!("{label}=small")]), &mut series).unwrap();
        assert_eq!(series[0].name, "small");
    }

    #[test]
    fn a_name_may_contain_an_equals_sign_or_the_word_at() {
        let renames = parsed(&["Set fanout=3=Wide", "Batch at the root=Root"]);
        assert_eq!(name(&renames, "Set fanout=3"), "Wide");
        assert_eq!(name(&renames, "Batch at the root"), "Root");
    }

    #[test]
    fn a_node_keeps_its_own_name_unless_another_sweep_has_it_too() {
        let labelled = |label: &str, nodes| {
            [with_nodes(nodes, 50, 1).with(|record| {
                record.run.strategy = None;
                record.run.label = Some(label.to_owned());
            })]
        };
        let names = |first: &[RunRecord], second: &[RunRecord]| {
            let names = Names::among_sweeps(first.iter().chain(second).map(|record| &record.run));
            let sweeps = [("a", first), ("b", second)]
                .map(|(folder, records)| (folder.to_owned(), Series::group_named(&names, records)));
            as_designs(&[], &sweeps).unwrap()
        };
        let [star, grid] = ["star", "grid"].map(|program| [of_program(program, 50)]);

        assert_eq!(names(&star, &grid), ["star", "grid"]);
        assert_eq!(names(&star, &star), ["a", "b"]);
        assert_eq!(
            names(&labelled("mine", 5), &labelled("mine", 9)),
            ["a, 5 nodes", "b, 9 nodes"]
        );
        assert_eq!(
            names(&[example(50, 1)], &[example(50, 1)]),
            ["hub (a)", "hub (b)"]
        );
    }
}
