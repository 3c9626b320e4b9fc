//! The table of the configurations on a Pareto front.

use std::collections::HashMap;

use bench_analysis::pareto::ParetoStanding;
use bench_analysis::{Conclusions, pareto};
use bench_data::record::Quantile;
use bench_evidence::output::sheet::Sheet;
use bench_harness::plural::are;

use super::cells::{axis_title, spread};
use super::{FRONT, Part};
use crate::further::FurtherParameters;

/// Builds the table of configurations on a Pareto front, fewest messages first. If all are on a front, a
/// sentence replaces the table. Returns `None` if fewer than two configurations can be compared.
pub(super) fn front(conclusions: &Conclusions<'_>) -> Option<Part> {
    let (series, standings) = (conclusions.series(), conclusions.standings());
    let compared = standings.iter().filter(|one| one.fronts.is_some()).count();
    if compared < 2 {
        return None;
    }
    let legend = front_legend(standings);
    let is_on_a_front =
        |one: &ParetoStanding<'_>| one.fronts.is_some_and(|fronts| fronts.median || fronts.max);
    let mut front: Vec<ParetoStanding<'_>> = standings
        .iter()
        .filter(|standing| is_on_a_front(standing))
        .cloned()
        .collect();
    let title = FRONT;
    if front.len() == compared {
        let has_others = conclusions
            .curves()
            .iter()
            .flat_map(|curve| curve.table_rows())
            .any(|row| !row.is_listed);
        let listed = if has_others { "listed " } else { "" };
        let remark = format!(
            "All {compared} {listed}configurations with results are on the Pareto front of messages against median or \
             max latency."
        );
        return Some(Part {
            title,
            sheet: Sheet::new(&[]),
            legend,
            remarks: vec![remark],
        });
    }
    let messages =
        |one: &ParetoStanding<'_>| one.point.msgs_per_op.map_or(0.0, |spread| spread.median);
    front.sort_by(|a, b| messages(a).total_cmp(&messages(b)));
    let mut sheet = Sheet::new(&[&axis_title(series), "msgs/op", "median", "max", "front of"]);
    let further = FurtherParameters::of_sweep(series);
    sheet.header.splice(..0, further.titles());
    let keys: HashMap<&str, Vec<String>> = (series.iter())
        .map(|series| (series.name.as_str(), further.cells(series)))
        .collect();
    for ParetoStanding {
        series,
        point,
        fronts,
        ..
    } in &front
    {
        let latency = |quantile: Quantile| spread(point.latency(quantile), 0);
        let mut row = keys[series.as_str()].clone();
        row.extend([
            point.x.to_string(),
            spread(point.msgs_per_op, 2),
            latency(Quantile::P50),
            latency(Quantile::Max),
            fronts.map_or("", pareto::Fronts::name).to_owned(),
        ]);
        sheet.rows.push(row);
    }
    Some(Part {
        title,
        sheet,
        legend,
        remarks: Vec::new(),
    })
}

fn front_legend(standings: &[ParetoStanding<'_>]) -> String {
    let noise = if standings.iter().any(|one| one.point.runs > 1) {
        "by t tests at 95 % confidence"
    } else {
        "as measured; with single runs, noise is unknown"
    };
    let repetitions = standings
        .iter()
        .map(|one| one.point.runs)
        .min()
        .unwrap_or_default();
    let kept = match standings.iter().filter(|one| one.is_kept_by_noise).count() {
        0 => String::new(),
        kept => format!(
            " {kept} of these configurations {} worse than another, but not significantly with {}; \
             more runs would narrow the front.",
            are(kept),
            bench_harness::plural::count(repetitions, "run")
        ),
    };
    format!(
        "Pareto front of messages against median latency, max latency, or both: no other \
         configuration with the same settings is better in one metric and at least as good in the other, {noise}.{kept}"
    )
}
