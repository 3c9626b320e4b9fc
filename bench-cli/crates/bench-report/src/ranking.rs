//! The best configuration of each of several sweeps, as a table.

use bench_sweep::analysis::MetricDef;
use bench_sweep::analysis::advice::Verdict;
use bench_sweep::analysis::conclusions::combined::{COSTS, Combined, Entry, Ranking};
use bench_test::output::sheet::Sheet;
use bench_test::output::wrap::wrapped;

use crate::markdown::{self, escape};

/// Formats a table for each scenario and set of limits, for a terminal of `width` columns.
pub fn text(combined: &Combined<'_>, width: usize) -> String {
    let section = |ranking: &Ranking<'_>| {
        let winners: String = winners(ranking).iter().map(|line| wrapped(line, width)).collect();
        let heading = wrapped(&format!("{}:", heading(ranking)), width);
        format!("{heading}{}\n{winners}\n", sheet(ranking).text(1, width))
    };
    combined.rankings().iter().map(section).collect()
}

/// Like [`text`], as Markdown.
pub fn markdown(combined: &Combined<'_>) -> String {
    let section = |ranking: &Ranking<'_>| {
        let (table, winners) = (markdown::table(&sheet(ranking)), markdown::list(&winners(ranking)));
        format!("### {}\n\n{table}\n{winners}", escape(&heading(ranking)))
    };
    combined.rankings().iter().map(section).collect()
}

fn heading(ranking: &Ranking<'_>) -> String {
    match (ranking.entries.iter().any(|one| one.verdict.is_some()), ranking.title.as_str()) {
        (true, title) => format!("Best configuration of each sweep for {title}"),
        (false, "") => "Cheapest configuration of each sweep, without limits".to_owned(),
        (false, title) => format!("Cheapest configuration of each sweep with {title}, without limits"),
    }
}

fn sheet(Ranking { entries, .. }: &Ranking<'_>) -> Sheet {
    let mut metrics = [COSTS, &[MetricDef::MEDIAN, MetricDef::MAX]].concat();
    metrics.retain(|metric| entries.iter().any(|one| one.median(metric).is_some()));
    let labels: Vec<&str> = metrics.iter().map(|metric| metric.label).collect();
    let mut sheet = Sheet::new(&[&["sweep", "configuration"], labels.as_slice(), &["verdict"]].concat());
    sheet.numbers = 2..2 + metrics.len();
    let verdict = |one: &Entry<'_>| one.verdict.or((!one.is_always_met).then_some(Verdict::Fail));
    for entry in entries {
        let cell =
            |metric: &&MetricDef| entry.median(metric).map_or_else(|| "–".to_owned(), |at| metric.show(at));
        let mut row = vec![entry.sweep.to_owned(), entry.name.clone()];
        row.extend(metrics.iter().map(cell));
        row.push(verdict(entry).map_or("", Verdict::label).to_owned());
        sheet.rows.push(row);
    }
    if entries.iter().all(|one| verdict(one).is_none()) {
        sheet.remove("verdict");
    }
    sheet
}

/// Names the cheapest configuration by each cost. A cost that some sweep has not measured has no winner.
fn winners(ranking: &Ranking<'_>) -> Vec<String> {
    let winner = |cost: &&MetricDef| {
        let mut candidates = ranking.entries.iter().filter(|one| one.is_always_met);
        let best = ranking.winner(cost).filter(|_| candidates.all(|one| one.median(cost).is_some()))?;
        let doubt = if best.verdict == Some(Verdict::Unclear) { ", but undecided" } else { "" };
        Some(format!("fewest {}: {} ({}){doubt}", cost.label, best.sweep, best.name))
    };
    COSTS.iter().filter_map(winner).collect()
}
