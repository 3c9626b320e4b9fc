//! The table `[attempts.plan]` of `sweep.toml`, which has the requests of a sweep that is only a part of its grid.

use std::collections::BTreeMap;

use bench_analysis::grid_plan::GridPlan;
use bench_data::spec::{Grid, SweepSpec};
use serde::{Deserialize, Serialize};

use super::{SweepFolder, upgrade};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct StoredPlan {
    /// The last `--runs` that the user has typed.
    runs: u32,
    sample: Option<u32>,
    /// The values of the grid whose runs were all cancelled. Any other value without a request was added by hand.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    cancelled: BTreeMap<String, Vec<String>>,
    /// The latest request comes last.
    requests: Vec<StoredRequest>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct StoredRequest {
    runs: u32,
    /// The values of the parameters that have several in the grid.
    parameters: BTreeMap<String, Vec<String>>,
}

impl StoredPlan {
    /// Returns `None` if the grid says it all.
    pub(crate) fn new(plan: &GridPlan) -> anyhow::Result<Option<StoredPlan>> {
        if plan.is_whole_grid() {
            return Ok(None);
        }
        let requests = plan.requests_to_store()?;
        let mut cancelled: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (parameter, choice) in plan.unrequested_values()? {
            cancelled
                .entry(parameter.name().to_owned())
                .or_default()
                .push(choice.value.to_string());
        }
        Ok(Some(StoredPlan {
            cancelled,
            runs: plan.typed_runs,
            sample: plan.sample,
            requests: (requests.iter())
                .map(|request| StoredRequest::new(request, &plan.whole().grid))
                .collect(),
        }))
    }

    fn plan(&self, whole: &SweepSpec, folder: &SweepFolder<'_>) -> anyhow::Result<GridPlan> {
        let requests = self
            .requests
            .iter()
            .map(|request| request.grid(&whole.grid));
        let mut plan = GridPlan::from_requests(whole, &Vec::from_iter(requests))?;
        plan.typed_runs = self.runs;
        plan.sample = self.sample;

        let mut added = plan.unrequested_values()?;
        added.retain(|(parameter, choice)| {
            let cancelled = self.cancelled.get(parameter.name());
            !cancelled.is_some_and(|values| values.contains(&choice.value.to_string()))
        });
        // A folder without a stored plan lists no cancelled values. Its grid has only the timeouts that have rows.
        let rows = if added.is_empty() {
            Vec::new()
        } else {
            folder.rows()?
        };
        for (parameter, choice) in added {
            if rows
                .iter()
                .all(|row| parameter.of(&row.run).as_ref() != Some(&choice.value))
            {
                plan.request_value(parameter, choice)?;
            }
        }
        Ok(plan)
    }
}

impl StoredRequest {
    fn new(request: &Grid, whole: &Grid) -> StoredRequest {
        let mut parameters = BTreeMap::new();
        for (parameter, values) in &request.axes {
            if whole.values(parameter).len() > 1 {
                let texts = values.iter().map(|choice| choice.value.to_string());
                parameters.insert(parameter.name().to_owned(), texts.collect());
            }
        }
        StoredRequest {
            runs: request.repetitions,
            parameters,
        }
    }

    fn grid(&self, whole: &Grid) -> Grid {
        let mut grid = whole.clone();
        grid.repetitions = self.runs;
        grid.sample = None;
        for (parameter, values) in &mut grid.axes {
            if let Some(listed) = self.parameters.get(parameter.name()) {
                values.retain(|choice| listed.contains(&choice.value.to_string()));
            }
        }
        grid
    }
}

impl SweepFolder<'_> {
    /// Reads the plan of this sweep, whose `sweep.toml` has the grid of `whole`.
    ///
    /// # Errors
    /// If a file that describes the plan is damaged.
    pub fn plan(&self, whole: &SweepSpec) -> anyhow::Result<GridPlan> {
        self.partial_plan(whole)?
            .map_or_else(|| GridPlan::whole_grid(whole), Ok)
    }

    /// Like [`SweepFolder::plan`], but returns `None` if the plan is the whole grid, which `tune` can make huge.
    pub fn partial_plan(&self, whole: &SweepSpec) -> anyhow::Result<Option<GridPlan>> {
        let file = self.file()?;
        if let Some(stored) = file.attempts_table()?.and_then(|table| table.plan.as_ref()) {
            return stored.plan(whole, self).map(Some);
        }

        upgrade::extension::plan(self, whole)
    }
}
