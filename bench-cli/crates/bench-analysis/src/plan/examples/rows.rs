//! Executes plans on rows in memory.

use std::fmt;
use std::time::Duration;

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::RunSpec;
use bench_data::spec::file::{DEFAULT_BATCH_TIMEOUTS, SpecFile};
use bench_data::spec::parameter::BATCH_TIMEOUT;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::value::ParameterValue;
use bench_evidence::options::value_list::ValueList;

use super::models::LIMITS;
use crate::plan::{NextSteps, PlanningOptions, RunBatch, SkipReason, SweepRequest, plan};
use crate::runs::{Length, NodeVariant, PatchBase, Purpose, Searcher};
use crate::{SweepRuns, View, conclude};

pub type Measure<'a> = &'a dyn Fn(RunSpec) -> RunRecord;

/// A sweep of `--source . --challenge 3e`.
#[derive(Clone)]
pub struct ExampleSweep {
    pub request: SweepRequest,
    pub attempts: SweepRuns,
    /// The runs of each wave so far, in words.
    pub waves: Vec<String>,
    /// The number of runs, and the value, when the answer was first known.
    pub first_answer: Option<(usize, Option<u64>)>,
    pub skip_reason: Option<SkipReason>,
}

/// Shows the runs and the answer, which is what a failed test needs.
impl fmt::Debug for ExampleSweep {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for attempt in self.attempts.attempts() {
            let figures = [Metric::MsgsPerOp, Metric::P50, Metric::Max]
                .map(|metric| metric.of(attempt.record));
            let ms = attempt.record.batch_timeout_ms();
            writeln!(formatter, "{:?} {ms:?}: {figures:.1?}", attempt.purpose)?;
        }
        write!(formatter, "{:?} in {:?}", self.answer_ms(), self.waves)
    }
}

impl ExampleSweep {
    /// The source has a timer of `own_ms`.
    pub fn with_timer(own_ms: u64, seed: u64) -> ExampleSweep {
        ExampleSweep::new(Some(own_ms), seed, EngineKind::Simulated)
    }

    pub fn new(own_ms: Option<u64>, seed: u64, engine: EngineKind) -> ExampleSweep {
        let mut file = SpecFile {
            limits: vec![LIMITS.clone()],
            ..SpecFile::default()
        };
        let mut timeouts: Vec<u64> = DEFAULT_BATCH_TIMEOUTS
            .split(',')
            .map(|ms| ms.parse().unwrap())
            .chain(own_ms)
            .collect();
        timeouts.sort_unstable();
        timeouts.dedup();
        let timeouts: Vec<String> = timeouts.iter().map(u64::to_string).collect();
        let list = if own_ms.is_some() {
            timeouts.join(",")
        } else {
            "none".to_owned()
        };
        file.parameters
            .insert(BATCH_TIMEOUT.to_owned(), ValueList(list));
        file.node.bin = Some("/bin/cat".into());
        file.node
            .env
            .extend(own_ms.map(|_| "FLUSH_MS={batch_timeout_ms}".parse().unwrap()));
        let spec = file.resolve(engine, seed).unwrap();
        let written = own_ms.map(|ms| {
            (
                BATCH_TIMEOUT.to_owned(),
                ParameterValue::Duration(Duration::from_millis(ms)),
            )
        });
        let mut attempts = SweepRuns::default();
        attempts.notes_mut().source_values = Vec::from_iter(written);
        attempts.notes_mut().spec = Some(spec.clone());
        attempts.notes_mut().patch_base = own_ms.map(|_| PatchBase {
            source: ".".into(),
            sweep: "out".into(),
        });
        let mut batched = spec
            .behind_batcher(&ValueList(DEFAULT_BATCH_TIMEOUTS.to_owned()))
            .unwrap();
        if own_ms.is_some() {
            *batched.env.last_mut().unwrap() = "FLUSH={timer}".parse().unwrap();
        }
        let request = SweepRequest {
            wants_whole_grid: true,
            plan_change: None,
            limits: vec![LIMITS.clone()],
            planning: PlanningOptions {
                may_choose_timeouts: true,
                may_choose_runs: true,
                may_choose_topology: false,
                answer_only: false,
                wants_search: false,
            },
            source_values: attempts.notes().source_values.clone(),
            can_search: true,
            spec_with_batcher: Some(batched),
            ends_at_failure: true,
            earlier_answer_ms: None,
            trial: None,
            spec,
        };
        ExampleSweep {
            request,
            attempts,
            waves: Vec::new(),
            first_answer: None,
            skip_reason: None,
        }
    }

    /// Adds `--answer-only`.
    pub fn answer_only(mut self) -> ExampleSweep {
        self.request.planning.answer_only = true;
        self
    }

    pub fn finished(mut self, measure: Measure<'_>) -> ExampleSweep {
        while self.step(usize::MAX, measure) {
            assert!(self.waves.len() < 200, "{:#?}", self.waves);
        }
        self
    }

    /// Like [`ExampleSweep::finished`], but marks the search as running, since only a running search gets all its control runs.
    pub fn searched(mut self, measure: Measure<'_>) -> ExampleSweep {
        self.attempts.missing_data_mut().unfinished_search = Some(Searcher::Sweep);
        let mut sweep = self.finished(measure);
        sweep.attempts.missing_data_mut().unfinished_search = None;
        sweep
    }

    /// Makes at most `max_runs` of the next wave. Returns whether there was one.
    pub fn step(&mut self, max_runs: usize, measure: Measure<'_>) -> bool {
        let NextSteps {
            wave,
            revisions,
            is_answered,
            skip_reason,
            ..
        } = plan(&self.request, &self.attempts).unwrap();
        revisions
            .iter()
            .for_each(|revision| self.attempts.revise(revision));
        self.skip_reason = skip_reason;
        if is_answered && self.first_answer.is_none() {
            self.first_answer = Some((self.run_count(), self.answer_ms()));
        }
        let Some(wave) = wave else { return false };
        let batches: Vec<String> = wave.batches.iter().map(in_words).collect();
        self.waves.push(batches.join(" + "));
        for (batch, run) in wave.runs().take(max_runs) {
            self.store(batch, measure(run.clone()));
        }
        true
    }

    fn store(&mut self, batch: &RunBatch, record: RunRecord) {
        let full = Length::of(&self.request.spec.first_run().unwrap().settings);
        let owner = if batch.is_short() {
            NodeVariant {
                tree4: false,
                ..batch.variant
            }
        } else {
            batch.variant
        };
        let runs = of_variant(&mut self.attempts, owner);
        match batch.purpose {
            Purpose::Probe => runs.add_probe(record, batch.variant, full, None),
            Purpose::Grid => {
                runs.notes_mut().spec = Some(batch.spec.clone());
                runs.add_row(record);
            }
            Purpose::Check => {
                let folder = batch.folder.strip_prefix(batch.variant.folder()).unwrap();
                runs.add_to_check(Searcher::Sweep, folder, &batch.spec, record);
            }
            purpose => runs.add(purpose, [record]),
        }
    }

    pub fn run_count(&self) -> usize {
        self.attempts.attempts().len()
    }

    /// Returns the recommended timeout: the node's own, or else that of a batcher.
    pub fn answer_ms(&self) -> Option<u64> {
        let conclusions = conclude(&self.attempts, View::new(&self.request.limits));
        let designs = [&conclusions].into_iter().chain(conclusions.with_batcher());
        let mut decisions = designs.flat_map(|conclusions| conclusions.decisions());
        decisions.find_map(|(_, decision)| decision.recommendation()?.run().batch_timeout_ms())
    }
}

fn of_variant(sweep: &mut SweepRuns, variant: NodeVariant) -> &mut SweepRuns {
    if sweep.variant() == variant {
        return sweep;
    }
    let child = if variant.batcher && !sweep.variant().batcher {
        NodeVariant::BATCHER
    } else {
        variant
    };
    let index = sweep
        .forecasts()
        .iter()
        .position(|forecast| forecast.variant() == child)
        .unwrap_or_else(|| {
            sweep.add_forecast(SweepRuns::new(child, &[]));
            sweep.forecasts().len() - 1
        });
    of_variant(sweep.forecast_mut(index), variant)
}

fn in_words(batch: &RunBatch) -> String {
    format!(
        "{} {:?}{}",
        batch.runs.len(),
        batch.purpose,
        batch.variant.suffix()
    )
}
