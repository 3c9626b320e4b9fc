//! Decides where each plot goes in `report.html`.

use bench_analysis::Conclusions;
use maud::{Html, html};

use super::figure;
use crate::plot::{
    FRONTIER, LATENCY_FIT, MESSAGES, SLOPES, STACKED, TRADE_OFF, main_picture, versions,
};
use crate::sentences::fitted_lines::has_skipped_lines;
use crate::{Picture, SweepReport};

/// The maximum total size of the plots embedded in one section. Further plots are only linked.
pub(super) const MAX_PLOT_BYTES: usize = 2_000_000;

/// The plots of a report. None is in more than one field.
pub(super) struct Plots<'a> {
    /// The plot beside the result.
    pub(crate) main: Option<&'a Picture>,
    /// The layout of `main` for a narrow screen.
    pub(crate) stacked: Option<&'a Picture>,
    pub(crate) messages: Option<&'a Picture>,
    pub(crate) versions: Option<&'a Picture>,
    pub(crate) frontier: Option<&'a Picture>,
    pub(crate) others: Vec<&'a Picture>,
}

impl<'a> Plots<'a> {
    pub(super) fn new(report: &SweepReport<'a>, conclusions: &Conclusions<'_>) -> Plots<'a> {
        let mut others: Vec<&Picture> = report.pictures.iter().collect();
        let stacked = take_named(&mut others, STACKED);
        let mut versions = report
            .pictures
            .iter()
            .find(|picture| picture.name == versions::NAME);
        others.retain(|picture| Some(*picture) != versions);

        // Without fitted lines, the plots against the timeout are nearly empty.
        let has_skipped_lines = has_skipped_lines(conclusions);
        let main = if has_skipped_lines {
            others.retain(|picture| !picture.name.contains(LATENCY_FIT));
            versions.take()
        } else {
            match main_picture(report.pictures, conclusions) {
                Some(with_latency) if !with_latency.name.ends_with(MESSAGES) => Some(with_latency),
                messages => versions.take().or(messages),
            }
        };
        others.retain(|picture| Some(*picture) != main);

        let is_wide = main.is_some_and(|picture| {
            [TRADE_OFF, SLOPES]
                .iter()
                .any(|name| picture.name.ends_with(name))
        });
        let messages = if is_wide || has_skipped_lines {
            None
        } else {
            take_named(&mut others, MESSAGES)
        };
        let frontier = take_named(&mut others, FRONTIER);
        Plots {
            main,
            stacked: if is_wide { stacked } else { None },
            messages,
            versions,
            frontier,
            others,
        }
    }
}

/// Removes the plot called `name`, which may be prefixed with the name of the CSV.
fn take_named<'a>(pictures: &mut Vec<&'a Picture>, name: &str) -> Option<&'a Picture> {
    let index = pictures
        .iter()
        .position(|picture| picture.name.ends_with(name))?;
    Some(pictures.remove(index))
}

/// Renders a plot that has a section to itself.
pub(super) fn single(picture: &Picture) -> Html {
    figure::picture(picture, picture.svg.len() < MAX_PLOT_BYTES)
}

/// Renders plots side by side, or returns `None` if there are none.
pub(super) fn grid(pictures: &[&Picture]) -> Option<Html> {
    if pictures.is_empty() {
        return None;
    }
    let mut bytes_left = MAX_PLOT_BYTES;
    let figures = pictures.iter().map(|picture| {
        bytes_left = bytes_left.saturating_sub(picture.svg.len());
        figure::picture(picture, bytes_left > 0)
    });
    Some(html! {
        p class="note screen" { "Point at a run to see its values; click it to find it in the table." }
        div class="pictures" { @for figure in figures { (figure) } }
    })
}
