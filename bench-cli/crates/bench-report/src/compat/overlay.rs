//! Two or more sweeps on the same axes, as the plot `trade-off` draws several series.

use bench_sweep::analysis::Series;

use crate::plot::page::Page;
use crate::plot::rename::{self, Rename};
use crate::plot::{Content, trade_off};

/// Draws the named sweeps as SVG.
///
/// # Errors
/// If no run is ok.
pub fn draw(sweeps: &[(String, Vec<Series<'_>>)]) -> anyhow::Result<String> {
    draw_on(Page::SCREEN, &[], sweeps)
}

/// Like [`draw`], on `page` and with renamed series.
///
/// # Errors
/// As [`draw`] and [`rename::across_sweeps`].
pub fn draw_on(
    page: Page,
    renames: &[Rename],
    sweeps: &[(String, Vec<Series<'_>>)],
) -> anyhow::Result<String> {
    let names = rename::across_sweeps(renames, sweeps)?;
    let series: Vec<Series<'_>> = sweeps
        .iter()
        .flat_map(|(_, series)| series)
        .zip(names)
        .map(|(series, name)| Series {
            name,
            ..series.clone()
        })
        .collect();

    trade_off::draw_together(Content {
        page,
        ..Content::of(&series)
    })
}

#[cfg(test)]
mod tests {
    use bench_sweep::examples::{example, failed, with_max};
    use bench_sweep::record::Status;

    use super::*;

    #[test]
    fn every_sweep_is_in_every_chart() {
        let before = [example(50, 1), example(400, 1)];
        let after = [with_max(50, 1, 900), with_max(400, 1, 900)];
        let sweeps = [
            ("before".to_owned(), Series::group(&before)),
            ("after".to_owned(), Series::group(&after)),
        ];
        let svg = draw(&sweeps).unwrap();
        for word in [
            "hub (before)",
            "hub (after)",
            "median stable latency",
            "max stable latency",
            "max 900 ms",
            "msgs/op",
        ] {
            assert!(svg.contains(word), "{word}");
        }
    }

    #[test]
    fn sweeps_without_a_correct_run_are_an_error() {
        let failed = [failed(50, 1, Status::Crashed)];
        assert!(draw(&[("x".to_owned(), Series::group(&failed))]).is_err());
        assert!(draw(&[]).is_err());
    }

    #[test]
    fn other_workloads_have_the_latencies_of_operations() {
        let mut records = [example(50, 1)];
        records[0].run.settings.workload = "kafka".parse().unwrap();
        let svg = draw(&[("log".to_owned(), Series::group(&records))]).unwrap();
        assert!(svg.contains("median operation latency") && !svg.contains("stable latency"));
    }
}
