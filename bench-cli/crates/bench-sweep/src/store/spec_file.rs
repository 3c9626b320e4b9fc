//! Writes `sweep.toml`.

use anyhow::Context as _;
use bench_analysis::grid_plan::GridPlan;
use bench_data::spec::clock_dates::ClockDates;
use bench_data::spec::description::{Build, Description};
use bench_data::spec::file::{SPEC_FILE, SpecFile};
use bench_data::spec::{FitRange, SweepSpec};

use super::attempts_table::AttemptsTable;
use super::upgrade::FORMAT;
use super::upgrade::extension::EXTENSION_FILE;
use super::{Snapshot, node_files, removal};

/// What `sweep.toml` stores about a sweep beside its [`SweepSpec`].
#[derive(Clone, Debug, Default)]
pub struct Extras {
    pub build: Build,
    /// `None` if no file has decided it.
    pub dates: Option<ClockDates>,
    pub(crate) fit_range: Option<FitRange>,
}

impl From<&Description> for Extras {
    fn from(description: &Description) -> Extras {
        Extras {
            build: description.build.clone(),
            dates: description.file.dates,
            fit_range: description.fit_range,
        }
    }
}

/// The content of a `sweep.toml`, apart from the list of the node's files, which it keeps.
pub(crate) struct SpecToStore<'a> {
    pub(crate) spec: &'a SweepSpec,
    pub(crate) extras: &'a Extras,
    /// False if `tune` or `confirm` chooses runs from the grid.
    pub(crate) is_whole_grid: bool,
    pub(crate) attempts_table: Option<&'a AttemptsTable>,
    pub(crate) node_digest: Option<&'a str>,
    /// Whether the caller has [converted](super::upgrade::store) the rows in the folder.
    pub(crate) has_converted_rows: bool,
}

impl SpecToStore<'_> {
    /// Replaces the `sweep.toml` of the `stored` sweep, atomically.
    pub(crate) fn write(&self, stored: Snapshot) -> anyhow::Result<Snapshot> {
        let mut text = self.heading();
        if self.has_converted_rows || stored.format().is_some() || !stored.has_rows() {
            text += &format!("format = {FORMAT}\n");
        }
        text += &self.extras.dates.unwrap_or_default().to_toml();
        if let Some(range) = self.extras.fit_range {
            text += &format!("fit_range = \"{range}\"\n");
        }
        if let Some(digest) = self.node_digest {
            text += &format!("node_digest = {}\n", toml::Value::from(digest));
        }
        text += &SpecFile::from(self.spec).to_toml()?;
        text += &self.extras.build.to_toml()?;
        text += &node_files::table_to_keep(&stored, self.node_digest)?;
        if let Some(table) = self.attempts_table {
            text += &table.to_toml()?;
        }

        let stored = stored.write_sweep_file(text)?;
        // `sweep.toml` has the plan now.
        removal::remove_entry(&stored.path().join(EXTENSION_FILE))?;
        Ok(stored)
    }

    fn heading(&self) -> String {
        if self.is_whole_grid {
            format!(
                "# The values of this sweep. To repeat its runs: bench-cli sweep --spec {SPEC_FILE} --out ANOTHER-FOLDER\n"
            )
        } else {
            "# The values among which bench-cli tune or confirm chose the configurations to run; sweep.csv has the runs.\n"
                .to_owned()
        }
    }
}

/// Replaces the grid and the plan in `sweep.toml`, and keeps all else that the file stores.
pub(super) fn replace_plan(stored: Snapshot, plan: &GridPlan) -> anyhow::Result<Snapshot> {
    let description = stored.description()?.context("the sweep has no plan")?;
    let attempts_table = AttemptsTable::with_plan(stored.attempts_table()?.cloned(), Some(plan))?;
    let node_digest = stored.digest_in_spec().map(str::to_owned);
    let content = SpecToStore {
        spec: plan.whole(),
        extras: &description.into(),
        is_whole_grid: true,
        attempts_table: attempts_table.as_ref(),
        node_digest: node_digest.as_deref(),
        has_converted_rows: false,
    };
    content.write(stored)
}
