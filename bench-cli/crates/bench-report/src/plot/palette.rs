//! The looks of a sweep's series, chosen before `--series` hides any, so that a series looks the same in all figures.

use bench_analysis::Series;

use super::multiples::rows_of_designs;
use super::style::{self, Look};

/// The look of each series, by its name. The default is empty, and gives looks to the series that are drawn.
#[derive(Clone, Debug, Default)]
pub(crate) struct Palette(Vec<(String, Look)>);

impl Palette {
    pub(super) fn new(all: &[Series<'_>]) -> Palette {
        let mut looks = Vec::new();
        for indices in rows_of_designs(all) {
            let row = indices.iter().map(|&index| &all[index]);
            let names = row.clone().map(|series| series.name.clone());
            looks.extend(names.zip(style::of_series(row)));
        }
        Palette(looks)
    }

    /// Returns whether the figure leaves out series of its sweep.
    pub(super) fn has_hidden_series(&self) -> bool {
        !self.0.is_empty()
    }

    /// Returns the looks of `series`, which share a chart. Series from different rows of a large figure may have had the
    /// same colour there, and then get new looks.
    pub(super) fn looks(&self, series: &[Series<'_>]) -> Vec<Look> {
        let mut looks: Vec<Look> = Vec::new();
        for Series { name, .. } in series {
            match self.0.iter().find(|(known, _)| known == name) {
                Some(&(_, look)) if looks.iter().all(|other| other.colour != look.colour) => {
                    looks.push(look)
                }
                _ => return style::of_series(series),
            }
        }
        looks
    }
}
