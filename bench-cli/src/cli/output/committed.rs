//! Decides whether a report that is committed to git may stay as it is.
//!
//! Plots and tables follow from the runs and the view alone. A report also depends on the surroundings of its sweep, such
//! as earlier versions and today's code. If it were written again for those, `git switch` could refuse to leave the branch.
//! So `report.html` has [`Stamps`], which tell a change of the surroundings from any other.

use std::collections::BTreeSet;
use std::hash::Hasher as _;
use std::path::Path;

use bench_analysis::Conclusions;
use bench_data::record::ALL_RUNS_FILE;
use bench_data::spec::Limits;
use bench_data::spec::file::SPEC_FILE;
use bench_evidence::text;
use bench_report::block::{Ending, MAX_BLOCKS};
use bench_report::{Picture, SweepReport};
use bench_source::TrackedFiles;
use siphasher::sip::SipHasher13;

use super::artifacts::{REPORT, SUMMARY};
use super::files::Outputs;

/// The files of a folder that are as they were committed.
#[derive(Debug)]
pub(super) struct Committed(BTreeSet<String>);

impl Committed {
    pub fn in_folder(folder: &Path) -> Committed {
        Committed(
            TrackedFiles::in_folder(folder)
                .unwrap_or_default()
                .unchanged,
        )
    }

    pub fn has(&self, name: &str) -> bool {
        self.0.contains(name)
    }

    /// Returns the text of the output `name`, if it is committed.
    fn read(&self, outputs: &Outputs, name: &str) -> Option<String> {
        if !self.has(&outputs.name(name)) {
            return None;
        }
        let path = outputs.file(name);
        text::read(&path)
            .inspect_err(|error| log::debug!("{} is not read: {error}", path.display()))
            .ok()
    }

    /// Returns the committed `summary.md`, if it shows the same results as a new one would.
    pub fn current_summary(&self, outputs: &Outputs, stamps: &Stamps) -> Option<String> {
        let summary = self.read(outputs, SUMMARY)?;
        let page = text::read(&outputs.file(REPORT)).ok()?;
        page.contains(&stamps.of_summary(&summary))
            .then_some(summary)
    }

    /// Returns whether `report.html` is committed, and shows the same results and plots as the new `page`.
    pub fn has_current_report(&self, outputs: &Outputs, stamps: &Stamps, page: &str) -> bool {
        // A stored report may have no stamps.
        self.read(outputs, REPORT)
            .is_some_and(|stored| stamps.are_in(&stored) || stored.lines().eq(page.lines()))
    }
}

/// HTML comments with digests of everything that the reports are made from, except for their surroundings.
///
/// The stamp of `summary.md` is in `report.html` too, since users paste the summary into their own documents.
#[derive(Debug)]
pub(super) struct Stamps {
    results: String,
    /// `None` if no plots were drawn. A report with the plots of the same results is then as good as one without.
    plots: Option<String>,
}

impl Stamps {
    /// `tables` are the texts of the CSV files that are derived from `conclusions`.
    pub fn new(
        report: &SweepReport<'_>,
        conclusions: &Conclusions<'_>,
        outputs: &Outputs,
        tables: &[&str],
        pictures: &[Picture],
    ) -> Stamps {
        let record = [outputs.csv.as_str(), ALL_RUNS_FILE, SPEC_FILE]
            .map(|name| text::read(&outputs.folder.join(name)).unwrap_or_default());
        let view = format!(
            "{:?} {:?}",
            Limits::flags(report.sweep.limits),
            report.sweep.axis
        );
        let ending = Ending::in_full(conclusions, MAX_BLOCKS);

        let mut results = vec![env!("CARGO_PKG_VERSION"), view.as_str()];
        results.extend(record.iter().map(String::as_str));
        results.extend(tables);
        results.extend(ending.blocks.iter().map(|block| block.verdict));

        let svgs = pictures.iter().map(|picture| picture.svg.as_str());
        Stamps {
            results: stamp("results", results),
            plots: (!pictures.is_empty()).then(|| stamp("plots", svgs)),
        }
    }

    fn of_summary(&self, summary: &str) -> String {
        stamp(SUMMARY, [self.results.as_str(), summary])
    }

    fn are_in(&self, page: &str) -> bool {
        page.contains(&self.results) && self.plots.iter().all(|plots| page.contains(plots))
    }

    /// Adds the stamps to the end of the body of `page`.
    pub fn add_to(&self, mut page: String, summary: &str) -> String {
        let plots = self.plots.as_deref().unwrap_or_default();
        let stamps = format!("{}{plots}{}", self.results, self.of_summary(summary));
        let end = page.rfind("</body>").unwrap_or(page.len());
        page.insert_str(end, &stamps);
        page
    }
}

/// Hashes `texts` line by line, since git may change their line endings.
fn stamp<'a>(label: &str, texts: impl IntoIterator<Item = &'a str>) -> String {
    let mut hasher = SipHasher13::new();
    for text in texts {
        for line in text.lines() {
            hasher.write(line.as_bytes());
            hasher.write(b"\n");
        }
        hasher.write(b"\0");
    }
    format!("<!-- {label} {:016x} -->", hasher.finish())
}
