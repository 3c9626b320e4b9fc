//! Tells a table's parameters and metrics from its other columns.

use std::collections::HashMap;

use super::grid::Row;
use super::heading::{Heading, Role};
use super::number::{Quantity, is_missing};
use super::values::is_verdict_of_failure;
use super::{MAX_LISTED, designs};
use crate::spec::names::first_names;

#[derive(Clone, Debug)]
pub(super) struct Column {
    pub(super) index: usize,
    pub(super) heading: Heading,
    pub(super) role: Role,
}

impl Column {
    pub(super) fn meaning(&self) -> String {
        let unit = match self.heading.unit {
            Some(unit) if unit > 1.0 => " in s",
            Some(unit) if unit < 1.0 => " in µs",
            _ => "",
        };
        match self.role {
            Role::BatchTimeout => format!("batch timeout{unit}"),
            Role::MsgsPerOp => "msgs/op".to_owned(),
            Role::BytesPerOp => "bytes/op".to_owned(),
            Role::Latency(quantile) => format!("{} latency{unit}", quantile.label()),
            Role::Verdict | Role::Remark => "verdict".to_owned(),
            Role::Design => "the name of a design".to_owned(),
            Role::Losses => "lost values".to_owned(),
            Role::Aside | Role::Other => "a parameter".to_owned(),
        }
    }

    fn is_timer(&self) -> bool {
        self.role == Role::BatchTimeout
    }

    pub(super) fn is_numeric(&self, rows: &[Row]) -> bool {
        let mut cells = rows
            .iter()
            .map(|row| row.cell(self.index))
            .filter(|cell| !is_missing(cell));
        cells.clone().next().is_some() && cells.all(|cell| Quantity::parse(cell).is_some())
    }

    /// Counts how often each value occurs.
    fn counts<'a>(&self, rows: &'a [Row]) -> HashMap<&'a str, usize> {
        let mut counts = HashMap::new();
        rows.iter()
            .for_each(|row| *counts.entry(row.cell(self.index)).or_default() += 1);
        counts
    }

    fn varies(&self, rows: &[Row]) -> bool {
        rows.iter()
            .any(|row| row.cell(self.index) != rows[0].cell(self.index))
    }

    /// Returns whether each value occurs in several rows, as those of a parameter do, unlike measurements.
    fn is_grid(&self, rows: &[Row]) -> bool {
        self.counts(rows)
            .iter()
            .all(|(cell, count)| *count > 1 && !cell.is_empty())
    }

    pub(super) fn differs_in_every_row(&self, rows: &[Row]) -> bool {
        self.counts(rows).len() == rows.len()
    }

    /// Returns whether each row has a name here, such as `grid` or `tree4`. The corner of a table may lack a heading.
    fn has_names(&self, rows: &[Row]) -> bool {
        (self.role == Role::Other || self.heading.text.is_empty())
            && !self.is_numeric(rows)
            && !self.counts(rows).contains_key("")
            && 2 * rows
                .iter()
                .filter(|row| Quantity::parse(row.cell(self.index)).is_some())
                .count()
                < rows.len()
    }

    pub(super) fn can_be_axis(&self, rows: &[Row]) -> bool {
        (self.is_timer() || self.role == Role::Other && self.is_numeric(rows)) && self.varies(rows)
    }

    /// Returns whether this column tells apart the rows of a table whose `main` parameter is another.
    fn is_parameter(&self, main: &Column, is_leading: bool, rows: &[Row]) -> bool {
        let counts = self.counts(rows);
        let (is_needed, is_full) = (
            main.counts(rows).len() < rows.len(),
            !counts.contains_key(""),
        );
        let is_outcome = |cell: &&str| {
            Heading::new(cell).has("yes no true false pass passed fail failed ok")
                || is_missing(cell)
        };
        let names_designs = is_full && !self.is_numeric(rows) && !counts.keys().all(is_outcome);
        self.varies(rows)
            && match is_leading {
                true => {
                    is_needed
                        || is_full && (counts.len() < rows.len() || self.heading.name() == "design")
                }
                false => {
                    is_needed && self.is_grid(rows)
                        || names_designs && (is_needed || self.is_grid(rows))
                }
            }
    }
}

/// The outcome of [`choose`].
pub(super) struct Chosen {
    pub(super) used: Vec<Column>,
    /// The quoted headings of the other columns.
    pub(super) unused: Vec<String>,
    /// The index of the column against which lines are fitted.
    pub(super) axis: Option<usize>,
}

/// Keeps the metrics and the parameters among `all`. Adds to `problems` what is missing or ambiguous.
pub(super) fn choose(mut all: Vec<Column>, rows: &[Row], problems: &mut Vec<String>) -> Chosen {
    designs::mark(&mut all, rows);
    if all
        .iter()
        .any(|column| column.is_timer() && column.heading.has("batch"))
    {
        let others = all
            .iter_mut()
            .filter(|column| column.is_timer() && !column.heading.has("batch"));
        others.for_each(|column| column.role = Role::Other);
    }
    if all.iter().any(|column| column.can_be_axis(rows)) {
        let constant = all
            .iter_mut()
            .filter(|column| column.is_timer() && !column.varies(rows));
        constant.for_each(|column| column.role = Role::Aside);
    }
    // Our own tables have a limit as the heading of their verdicts, whose words may change.
    for column in all.iter_mut().filter(|column| column.role.is_metric()) {
        if column.heading.text.contains('<')
            && rows.iter().all(|row| is_word(row.cell(column.index)))
        {
            column.role = Role::Aside;
        }
    }
    // Whatever its heading, a column that calls a run invalid is a verdict.
    for column in all
        .iter_mut()
        .filter(|column| matches!(column.role, Role::Aside | Role::Other))
    {
        if rows
            .iter()
            .any(|row| is_verdict_of_failure(row.cell(column.index)))
            && !column.heading.has("3d 3e")
        {
            column.role = Role::Remark;
        }
    }
    let first_metric = all.iter().position(|column| column.role.is_metric());
    let has_axis = all
        .iter()
        .any(|column| column.is_timer() || column.can_be_axis(rows));
    for column in &mut all[..first_metric.unwrap_or(0)] {
        // Among the parameters, a plain `latency` is that of the network.
        if column.heading.name() == "latency" && (!has_axis || column.is_grid(rows)) {
            column.role = Role::Other;
        }
    }
    // Remarks that repeat, such as `tree` and `star`, name designs.
    let remarks = all.iter_mut().filter(|column| {
        column
            .heading
            .has("note notes comment comments remark remarks")
    });
    remarks
        .filter(|column| column.is_grid(rows))
        .for_each(|column| column.role = Role::Other);
    let is_leading = |column: &Column| first_metric.is_none_or(|first| column.index < first);
    let timer = all.iter().find(|column| column.is_timer());
    let main = timer.or_else(|| {
        all.iter()
            .find(|column| is_leading(column) && column.can_be_axis(rows))
    });
    let is_used =
        |column: &Column| match (column.role, main.filter(|main| main.index != column.index)) {
            (Role::Aside, _) => false,
            (Role::Other, Some(main)) => column.is_parameter(main, is_leading(column), rows),
            (Role::Other, None) => column.can_be_axis(rows),
            _ => true,
        };
    let has_axis = main.is_some() || all.iter().any(|column| column.can_be_axis(rows));
    let first_names_column = all.iter().position(|column| column.has_names(rows));
    let names_design = |column: &Column| {
        !has_axis
            && first_metric.is_some()
            && (is_leading(column) || first_names_column == Some(column.index))
            && column.has_names(rows)
    };
    let (mut used, unused): (Vec<Column>, Vec<Column>) = all
        .iter()
        .cloned()
        .partition(|column| is_used(column) || names_design(column));
    for column in used.iter_mut().filter(|column| names_design(column)) {
        column.role = Role::Design;
    }
    let axis = main
        .or_else(|| used.iter().find(|column| column.can_be_axis(rows)))
        .map(|column| column.index);
    let among = first_names(&quoted(&all), MAX_LISTED);
    // A single row of figures needs nothing to tell it apart.
    let is_single = rows.len() == 1 && first_metric.is_some();
    if axis.is_none() && !is_single && used.iter().all(|column| column.role != Role::Design) {
        problems.push(format!(
            "no parameter with several numbers is among {among}; add a column such as \"timeout (ms)\" or \"fanout\", or begin each row with the name of a design"
        ));
    }
    if first_metric.is_none() {
        problems.push(format!(
            "no metric is among {among}; name a column msgs/op, median, p95, p99 or max"
        ));
    }
    for column in &used {
        let is_rival = |other: &&Column| {
            other.role == column.role
                && !column.role.is_outcome()
                && column.role != Role::Design
                && (column.role != Role::Other || other.heading.name() == column.heading.name())
        };
        let rivals: Vec<&Column> = used.iter().filter(is_rival).collect();
        if rivals.len() > 1 && rivals[0].index == column.index {
            let (rivals, meaning) = (
                quoted(rivals).join(" and "),
                column.meaning().replace("a param", "same param"),
            );
            problems.push(format!(
                "{rivals} may each be the {meaning}; remove or rename all but one"
            ));
        }
    }
    Chosen {
        unused: quoted(&unused),
        used,
        axis,
    }
}

pub(super) fn is_word(cell: &str) -> bool {
    cell.starts_with(char::is_alphabetic) && Quantity::parse(cell).is_none()
}

fn quoted<'a>(columns: impl IntoIterator<Item = &'a Column>) -> Vec<String> {
    let named = columns
        .into_iter()
        .filter(|column| !column.heading.text.is_empty());
    named
        .map(|column| format!("{:?}", column.heading.text))
        .collect()
}
