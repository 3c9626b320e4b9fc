//! The table of how much each parameter matters.

use bench_analysis::Conclusions;
use bench_analysis::effects::Effects;
use bench_evidence::output::sheet::Sheet;

/// The legend of the table of effects.
pub(crate) const EFFECTS_LEGEND: &str = "Share of the variance explained by each parameter and by each pairwise \
    interaction (ANOVA of logarithms; strongest term first); noise: not significant (F test, 5 % \
    after Bonferroni's correction). If a parameter has very many values, adjacent ones are grouped.";

/// Builds the table of the share of each metric's variance that each parameter, and each pair of parameters,
/// explains. Returns `None` if fewer than two parameters vary.
pub(crate) fn effects_table(conclusions: &Conclusions<'_>) -> Option<Sheet> {
    let effects = conclusions.effects();
    let first = effects.first()?;
    let mut sheet = Sheet::new(&["parameter"]);
    sheet.header.extend(
        effects
            .iter()
            .map(|effects| effects.figure.label().to_owned()),
    );
    // All metrics come from the same runs, so they have the same terms.
    sheet.rows = first
        .terms
        .iter()
        .map(|term| vec![first.name(term)])
        .collect();
    for effects in effects {
        let cells = effects
            .terms
            .iter()
            .map(|term| term.explained(&percent(term.share)));
        sheet
            .rows
            .iter_mut()
            .zip(cells)
            .for_each(|(row, cell)| row.push(cell));
    }
    let percent = |share: Option<f64>| share.map_or_else(|| "–".to_owned(), percent);
    let mut rest = |name: &str, share: fn(&Effects) -> Option<f64>| {
        if effects.iter().any(|effects| share(effects).is_some()) {
            let cells = effects.iter().map(|effects| percent(share(effects)));
            sheet
                .rows
                .push([name.to_owned()].into_iter().chain(cells).collect());
        }
    };
    rest("three or more together", |effects| effects.others);
    rest("repetitions", |effects| effects.noise);
    Some(sheet)
}

/// Formats a share of the variance. A tiny share is not rounded to 0, which would claim no effect at all.
fn percent(share: f64) -> String {
    if share < 0.0005 {
        "less than 0.1 %".to_owned()
    } else {
        format!("{:.1} %", 100.0 * share)
    }
}
