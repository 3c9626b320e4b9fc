//! Reads pieces of results that were pasted into prose or a comment, with unbalanced brackets and `...` between them.
//!
//! Figures get the verdict and the counts of their own [`Fragment`], and no other.

use anyhow::{bail, ensure};

use super::SavedContent;
use super::fragment::{self, Fragment};
use super::lines::LineNumbers;
use crate::record::{Metrics, Validity};

pub(super) struct Excerpt {
    pub(super) content: SavedContent,
    /// Why a verdict nearby was not taken.
    pub(super) warning: Option<String>,
}

/// Finds the results in `text`, which is a slice of the text of `lines`.
pub(super) fn find(text: &str, lines: &LineNumbers<'_>) -> anyhow::Result<Vec<Excerpt>> {
    let fragments = fragment::split(text, lines)?;
    let results = group(&fragments);
    if results.is_empty() {
        ensure_no_other_ratio(&fragments)?;
    }
    results
        .iter()
        .map(|result| result.to_excerpt(results.len()))
        .collect()
}

/// The figures of one run.
struct Group<'a> {
    /// The line of its first figure.
    line: usize,
    /// One fragment, or two with a map of figures each and whatever stands between them.
    own: &'a [Fragment<'a>],
    /// The same, with the adjacent fragments that have no figures.
    surroundings: &'a [Fragment<'a>],
}

fn group<'a>(fragments: &'a [Fragment<'a>]) -> Vec<Group<'a>> {
    let lacks_figures = |index: usize| {
        fragments
            .get(index)
            .is_some_and(|fragment| fragment.figures_line.is_none())
    };

    let mut groups = Vec::new();
    let mut end = 0;
    for (start, fragment) in fragments.iter().enumerate() {
        if let Some(line) = fragment.figures_line
            && start >= end
        {
            end = start + length_of_result(&fragments[start..]);
            let before = (0..start)
                .rev()
                .take_while(|&index| lacks_figures(index))
                .count();
            let after = (end..).take_while(|&index| lacks_figures(index)).count();
            groups.push(Group {
                line,
                own: &fragments[start..end],
                surroundings: &fragments[start - before..end + after],
            });
        }
    }
    groups
}

/// Returns the number of fragments that make up the result at the start of `fragments`. Write-ups often show the
/// messages and the latencies in two blocks, which are joined unless something shows that another run has begun.
fn length_of_result(fragments: &[Fragment<'_>]) -> usize {
    let first = &fragments[0];
    let Some(next) = (1..fragments.len()).find(|&index| fragments[index].figures_line.is_some())
    else {
        return 1;
    };
    let second = &fragments[next];

    let is_repeated = [":servers", ":stable-latencies", ":lost-count"]
        .iter()
        .any(|key| first.has(key) && second.has(key));
    let has_ended = fragments[..next]
        .iter()
        .any(|fragment| fragment.is_finished);
    if is_repeated || has_ended {
        1
    } else {
        next + 1
    }
}

impl Group<'_> {
    fn with_figures(&self) -> impl Iterator<Item = &Fragment<'_>> {
        self.own
            .iter()
            .filter(|fragment| fragment.figures_line.is_some())
    }

    fn to_excerpt(&self, result_count: usize) -> anyhow::Result<Excerpt> {
        let metrics = self.metrics();
        self.ensure_unambiguous(&metrics, result_count)?;

        let verdict = self.verdict();
        let metrics = Metrics {
            validity: verdict.unwrap_or(Validity::Unknown),
            ..metrics
        };
        let nearby = if verdict.is_none() {
            self.nearby_verdict()
        } else {
            None
        };
        // A pass needs certainty, but a failure does not.
        let may_have_failed = nearby.is_some_and(|(verdict, _)| verdict != Validity::Valid);
        Ok(Excerpt {
            content: if verdict.is_some() || may_have_failed {
                SavedContent::Results(metrics)
            } else {
                SavedContent::WithoutVerdict(metrics)
            },
            warning: nearby.map(|nearby| self.describe_doubt(nearby)),
        })
    }

    /// Returns the latencies with the counts beside them, and the messages.
    fn metrics(&self) -> Metrics {
        let with = |key| {
            let fragment = self.with_figures().find(|fragment| fragment.has(key));
            &fragment.unwrap_or(&self.own[0]).metrics
        };
        Metrics {
            msgs_per_op: with(":servers").msgs_per_op,
            msgs_per_op_all: with(":servers").msgs_per_op_all,
            lost_count: with(":lost-count").lost_count,
            ..with(":stable-latencies").clone()
        }
    }

    /// An objection beside either map fails the run, but a run only passes if both maps share the verdict.
    fn verdict(&self) -> Option<Validity> {
        let is_stated = |verdict: &Validity| {
            self.with_figures()
                .any(|fragment| fragment.states(*verdict))
        };
        match [Validity::Invalid, Validity::Unknown, Validity::Valid]
            .into_iter()
            .find(is_stated)
        {
            Some(Validity::Valid) if self.own.len() > 1 => None,
            verdict => verdict,
        }
    }

    /// Returns a verdict that may belong to these figures, with its line. A failure comes first.
    fn nearby_verdict(&self) -> Option<(Validity, usize)> {
        let verdicts = self
            .surroundings
            .iter()
            .filter_map(|fragment| fragment.verdict);
        verdicts.max_by_key(|(verdict, _)| *verdict != Validity::Valid)
    }

    fn describe_doubt(&self, (verdict, verdict_line): (Validity, usize)) -> String {
        let doubt = match verdict {
            Validity::Valid => format!(
                "have no verdict, since the one at line {verdict_line} may be of another run"
            ),
            Validity::Invalid | Validity::Unknown => {
                format!("are not fitted, since the failure at line {verdict_line} may be theirs")
            }
        };
        format!(
            "the figures at line {} {doubt}; paste a run's figures and its verdict as one block",
            self.line
        )
    }

    fn ensure_unambiguous(&self, metrics: &Metrics, result_count: usize) -> anyhow::Result<()> {
        if metrics.msgs_per_op.is_none() {
            ensure_no_other_ratio(self.surroundings)?;
        }

        let has_latency = metrics.stable.is_some_and(|stable| {
            [stable.p50, stable.p95, stable.p99, stable.max]
                .iter()
                .any(|latency| latency.is_some())
        });
        ensure!(
            has_latency || metrics.msgs_per_op.is_some(),
            "the result at line {} has neither :msgs-per-op nor a latency such as `0.5 412`; include the four lines \
             after :servers and after :stable-latencies",
            self.line
        );
        ensure!(
            self.own.len() > 1 || self.own[0].is_complete() || result_count == 1,
            "the result at line {} lacks :servers or :stable-latencies, so it is unclear which figures belong \
             together; put each result into a file of its own",
            self.line
        );
        Ok(())
    }
}

fn ensure_no_other_ratio(fragments: &[Fragment<'_>]) -> anyhow::Result<()> {
    if let Some(line) = fragments
        .iter()
        .find_map(|fragment| fragment.other_ratio_line)
    {
        bail!(
            "nothing says that the :msgs-per-op at line {line} is that of :servers; the one of :all also counts the \
             clients' messages. Include the lines from `:servers {{` on"
        );
    }
    Ok(())
}
