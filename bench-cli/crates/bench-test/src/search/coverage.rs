//! Line coverage: which lines of a node's own source code were executed during a search.

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use simtime::Coverage;

/// The maximum number of unexecuted line ranges to list.
const MAX_STRETCHES: usize = 5;

#[derive(Debug, PartialEq, Eq)]
pub struct LineCoverage {
    reached: usize,
    lines: usize,
    /// The longest ranges of lines that were never executed, longest first.
    gaps: Vec<Gap>,
    /// A dependency that is left out, though it is most of the node.
    main_library: Option<String>,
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

/// The text of a source file, which is empty if it cannot be read.
struct Source {
    lines: Vec<String>,
    is_generated: bool,
}

impl Source {
    fn read(path: &Path) -> Source {
        let text = bench_evidence::text::read_lossy(path)
            .inspect_err(|error| log::debug!("{} is not read: {error}", path.display()))
            .unwrap_or_default();
        Source::new(&path.to_string_lossy(), &text)
    }

    fn new(path: &str, text: &str) -> Source {
        let is_comment =
            |line: &&str| line.trim().is_empty() || line.trim_start().starts_with(['/', '*', '#']);
        let is_marked = text
            .lines()
            .take_while(is_comment)
            .any(|line| line.contains("DO NOT EDIT") || line.contains("@generated"));
        let is_built =
            path.contains("/build/") && path.contains("/out/") || path.ends_with(".pb.go");
        Source {
            lines: text.lines().map(str::to_owned).collect(),
            is_generated: is_marked || is_built,
        }
    }

    /// Returns whether a person wrote code in this line. A closing brace has instructions, too, such as for a panic.
    fn is_written(&self, line: u32) -> bool {
        let is_brace = |text: &String| {
            text.chars()
                .all(|c| c.is_whitespace() || "})];,".contains(c))
        };
        !self.is_generated && !self.lines.get(line as usize - 1).is_some_and(is_brace)
    }
}

impl LineCoverage {
    /// Returns `None` if no site has a source line.
    pub(super) fn new(coverage: &Coverage) -> Option<LineCoverage> {
        let mut sources: BTreeMap<&Path, Source> = BTreeMap::new();
        let sites = coverage.sites();
        let lines = sites
            .iter()
            .filter(|(site, _)| !site.location.is_map_write())
            .filter_map(|(site, is_reached)| {
                let (path, line) = site.source.as_ref()?;
                let is_written = sources
                    .entry(path)
                    .or_insert_with(|| Source::read(path))
                    .is_written(*line);
                is_written.then_some((
                    (path.as_path(), *line),
                    (site.function.as_str(), *is_reached),
                ))
            });
        Some(LineCoverage {
            main_library: coverage.main_library(),
            ..LineCoverage::from_lines(lines)?
        })
    }

    fn from_lines<'a>(
        lines: impl Iterator<Item = ((&'a Path, u32), (&'a str, bool))>,
    ) -> Option<LineCoverage> {
        let lines: Vec<_> = lines.collect::<BTreeMap<_, _>>().into_iter().collect();
        let stretches =
            lines.chunk_by(|((a, _), first), ((b, _), second)| a == b && first == second);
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
        (!lines.is_empty()).then_some(LineCoverage {
            reached,
            lines: lines.len(),
            gaps,
            main_library: None,
        })
    }
}

impl fmt::Display for LineCoverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} of the node's {} lines ran.",
            self.reached, self.lines
        )?;
        if !self.gaps.is_empty() {
            write!(f, " The longest stretches that never did:")?;
        }
        self.gaps.iter().try_for_each(
            |Gap {
                 file,
                 first,
                 last,
                 function,
                 ..
             }| {
                let range = if first == last {
                    first.to_string()
                } else {
                    format!("{first}-{last}")
                };
                write!(f, "\n  {file}:{range}, in {function}")
            },
        )?;
        self.main_library.iter().try_for_each(|name| {
            write!(
                f,
                "\nMost of the node is {name}, which has no stalls or coverage without --include {name}"
            )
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
        let lines = lines.map(|(line, function, is_reached)| {
            ((Path::new("/x/n.go"), line), (function, is_reached))
        });
        assert_eq!(
            LineCoverage::from_lines(lines.into_iter())
                .expect("lines")
                .to_string(),
            "2 of the node's 5 lines ran. The longest stretches that never did:\n  n.go:5-7, in retry\n  n.go:2, in main"
        );
        assert_eq!(LineCoverage::new(&Coverage::default()), None);
    }

    #[test]
    fn braces_and_generated_files_are_not_written_code() {
        let written = |path, text| [1, 2, 3].map(|line| Source::new(path, text).is_written(line));
        assert_eq!(
            written("a.go", "f(func() {\n\tg(\"DO NOT EDIT\")\n})"),
            [true, true, false]
        );
        assert_eq!(
            written(
                "a.go",
                "// Code generated by stringer. DO NOT EDIT.\n\npackage a"
            ),
            [false; 3]
        );
        assert_eq!(
            written("/a/target/debug/build/a-1/out/raft.rs", ""),
            [false; 3]
        );
    }
}
