//! The reasons for which the slope of a median cannot be quoted.

use crate::bend::Bend;
use crate::curve::Curve;
use crate::cut_off::CutOff;
use crate::short_grid::ShortGrid;

/// In the order in which they are asked about, since mending one may change the later ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SlopeDoubt {
    ShortGrid,
    /// The end of the run cuts off the latencies, and no steady-state median makes up for that.
    ShortRuns,
    Bend,
}

impl SlopeDoubt {
    /// Returns the first reason that applies to `curve`.
    pub fn find(curve: &Curve<'_>) -> Option<SlopeDoubt> {
        if ShortGrid::find(curve).is_some() {
            Some(SlopeDoubt::ShortGrid)
        } else if CutOff::without_remedy(curve).is_some() {
            Some(SlopeDoubt::ShortRuns)
        } else if Bend::find(curve).is_some() {
            Some(SlopeDoubt::Bend)
        } else {
            None
        }
    }
}
