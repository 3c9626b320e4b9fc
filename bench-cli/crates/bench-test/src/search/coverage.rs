//! Line coverage: which lines of a node's own source code were executed during a search.

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use simtime::Site;

/// The maximum number of unexecuted line ranges to list.
const MAX_STRETCHES: usize = 5;

#[derive(Debug, PartialEq, Eq)]
pub struct LineCoverage {
    reached: usize,
    lines: usize,
    /// The longest ranges of lines that were never executed, longest first.
    gaps: Vec<Gap>,
}

/// Consecutive lines of one function that never ran.
#[derive(Debug, PartialEq, Eq)]
struct Gap {
    file: String,
    first: u32,
    last: u32,
    /// The number of lines in the range that contain code.
    lines: usize,
    function: String,
}

impl LineCoverage {
    /// Summarises code locations, each paired with whether it was reached. Returns `None` if none of them has
    /// a source line.
    pub(super) fn new(sites: &[(Site, bool)]) -> Option<LineCoverage> {
        LineCoverage::from_lines(sites.iter().filter_map(|(site, is_reached)| {
            let (path, line) = site.source.as_ref()?;
            Some(((path.as_path(), *line), (site.function.as_str(), *is_reached)))
        }))
    }

    fn from_lines<'a>(
        lines: impl Iterator<Item = ((&'a Path, u32), (&'a str, bool))>,
    ) -> Option<LineCoverage> {
        let lines: Vec<_> = lines.collect::<BTreeMap<_, _>>().into_iter().collect();
        let stretches = lines.chunk_by(|((a, _), first), ((b, _), second)| a == b && first == second);
        let unreached = stretches.filter_map(|stretch| {
            let (((path, first), (function, is_reached)), ((_, last), _)) =
                (stretch[0], stretch[stretch.len() - 1]);
            let file = path.file_name()?.to_string_lossy().into_owned();
            (!is_reached).then(|| Gap {
                file,
                first,
                last,
                lines: stretch.len(),
                function: function.to_owned(),
            })
        });
        let mut gaps: Vec<Gap> = unreached.collect();
        let reached = lines.len() - gaps.iter().map(|gap| gap.lines).sum::<usize>();
        gaps.sort_by_key(|gap| std::cmp::Reverse(gap.lines));
        gaps.truncate(MAX_STRETCHES);
        (!lines.is_empty()).then_some(LineCoverage { reached, lines: lines.len(), gaps })
    }
}

impl fmt::Display for LineCoverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of the node's {} lines ran.", self.reached, self.lines)?;
        if !self.gaps.is_empty() {
            write!(f, " The longest stretches that never did:")?;
        }
        self.gaps.iter().try_for_each(|Gap { file, first, last, function, .. }| {
            let range = if first == last { first.to_string() } else { format!("{first}-{last}") };
            write!(f, "\n  {file}:{range}, in {function}")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_end_at_reached_lines_and_at_functions() {
        let lines = [
            (1, "main", true),
            (2, "main", false),
            (5, "retry", false),
            (7, "retry", false),
            (8, "retry", true),
        ];
        let lines =
            lines.map(|(line, function, is_reached)| ((Path::new("/x/n.go"), line), (function, is_reached)));
        assert_eq!(
            LineCoverage::from_lines(lines.into_iter()).expect("lines").to_string(),
            "2 of the node's 5 lines ran. The longest stretches that never did:\n  n.go:5-7, in retry\n  n.go:2, in main"
        );
        assert_eq!(LineCoverage::new(&[]), None);
    }
}
