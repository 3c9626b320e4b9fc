//! Makes the witness: one short simulated run with a fixed seed and date, without faults. It shows the node's files, and
//! its figures show whether the node behaves as it did. [`WitnessNote`] judges them.

use std::collections::BTreeMap;
use std::hash::Hasher as _;
use std::path::Path;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::time::Duration;

use bench_data::spec::{Parameter, RunSpec, SweepSpec};
use bench_harness::settings::Settings;
use bench_runner::options::node::NodeCommand;
use bench_runner::options::start_date::StartDate;
use bench_runner::runner::figures::Figures;
use bench_runner::runner::probe::{self, Observation};
use siphasher::sip::SipHasher13;

use super::KeptNode;
use crate::engine::programs::Programs;
use crate::store::witness_note::{Testimony, WitnessNote};
use crate::store::{folder, node_files};

/// The operations of a witness. Starting the nodes costs more than these.
const OPERATIONS: f64 = 100.0;
/// For how many batch timeouts a witness lasts.
const TIMEOUTS: u32 = 4;
/// Busy-polling is only detected after a second.
const MIN_LENGTH: Duration = Duration::from_secs(2);
/// The length for a node whose timers are unknown.
const LENGTH_WITHOUT_TIMEOUT: Duration = Duration::from_secs(5);

/// The configuration of a witness.
#[derive(Clone, Debug)]
pub(super) struct Witness {
    /// The run of the sweep whose values the node gets.
    pub(super) run: RunSpec,
    pub(super) node: NodeCommand,
    settings: Settings,
    values: BTreeMap<String, String>,
}

/// The witnesses that a command has made, so that each comparison starts from the same ones. Clones share their state.
#[derive(Clone, Debug, Default)]
pub(super) struct WitnessRuns(Arc<Mutex<Vec<MadeWitness>>>);

#[derive(Debug)]
struct MadeWitness {
    node: NodeCommand,
    settings: Settings,
    /// The error says why the node cannot be simulated.
    result: Result<Observation, String>,
}

impl Witness {
    /// Returns the witness of the sweep in `directory`: the noted one, or else one with its first values.
    pub(super) fn new(
        kept: &KeptNode,
        programs: &Programs,
        spec: &SweepSpec,
        directory: Option<&Path>,
    ) -> anyhow::Result<Witness> {
        let sweep =
            directory.map(|directory| node_files::enclosing_sweep(directory).unwrap_or(directory));
        let note = sweep
            .and_then(node_files::read)
            .and_then(|list| list.witness);
        if let Some(noted) = note.and_then(|note| Witness::from_note(kept, programs, spec, &note)) {
            return Ok(noted);
        }

        // Another timeout may make the node use other files than those of the stored list.
        let stored = sweep.and_then(|sweep| folder::spec_in(sweep).ok()?);
        let timeout = stored.and_then(|stored| {
            Some(
                stored
                    .grid
                    .values(&Parameter::BatchTimeout)
                    .first()?
                    .text
                    .clone(),
            )
        });
        let values = BTreeMap::from_iter(
            timeout.map(|text| (Parameter::BatchTimeout.name().to_owned(), text)),
        );
        Witness::with_values(kept, programs, spec, &values, None)
            .or_else(|_| Witness::with_values(kept, programs, spec, &BTreeMap::new(), None))
    }

    /// Returns `None` unless the node of `spec` can repeat the very run of `note`.
    pub(super) fn from_note(
        kept: &KeptNode,
        programs: &Programs,
        spec: &SweepSpec,
        note: &WitnessNote,
    ) -> Option<Witness> {
        let witness = Witness::with_values(
            kept,
            programs,
            spec,
            &note.values,
            note.start_date.parse().ok(),
        )
        .ok()?;
        (witness.set_up() == note.set_up).then_some(witness)
    }

    /// Gives each parameter of `spec` its value among `stored`, or else its first. This builds a source.
    fn with_values(
        kept: &KeptNode,
        programs: &Programs,
        spec: &SweepSpec,
        stored: &BTreeMap<String, String>,
        date: Option<StartDate>,
    ) -> anyhow::Result<Witness> {
        let mut single = spec.clone();
        single.grid.sample = None;
        for (parameter, choices) in &mut single.grid.axes {
            let read = stored
                .get(parameter.name())
                .and_then(|text| parameter.read(text).ok()?.into_iter().next());
            // A stored word reaches the node's arguments only if this command has it too.
            let is_typed =
                |choice: &_| !matches!(parameter, Parameter::User(_)) || choices.contains(choice);
            let chosen = read.filter(|choice| choice.value.as_word().is_none() || is_typed(choice));
            *choices = Vec::from_iter(chosen.or_else(|| choices.first().cloned()));
        }
        let axes = single.grid.axes.iter();
        let values = axes.filter_map(|(parameter, choices)| {
            Some((parameter.name().to_owned(), choices.first()?.text.clone()))
        });

        let run = single.first_run()?;
        kept.build(std::slice::from_ref(&run))?;
        let node = NodeCommand {
            start_date: Some(date.unwrap_or_else(|| StartDate::default_for(run.settings.workload))),
            ..kept.command(programs, &run)?
        };
        Ok(Witness {
            values: values.collect(),
            settings: short_settings(&run),
            node,
            run,
        })
    }

    /// Hashes all that decides the figures, apart from the node itself.
    fn set_up(&self) -> String {
        static BUILD: LazyLock<Option<u32>> =
            LazyLock::new(|| bench_source::checksum(&std::env::current_exe().ok()?).ok());

        let NodeCommand {
            args,
            env,
            batcher,
            start_date,
            source,
            ..
        } = &self.node;
        let constants = source.as_ref().map(|source| &source.values);
        let mut hasher = SipHasher13::new();
        // The text is only compared within one build.
        hasher.write(
            format!(
                "{:?}",
                (
                    *BUILD,
                    &self.settings,
                    args,
                    env,
                    batcher,
                    start_date,
                    constants
                )
            )
            .as_bytes(),
        );
        format!("{:016x}", hasher.finish())
    }

    /// Returns the node's command for the repetition with this `index`. Each has another meaningless variable, because a
    /// tool such as `go run` draws other random numbers in another environment. Such a node then shows that it does not
    /// repeat, instead of seeming to have changed.
    fn repetition(&self, index: usize) -> NodeCommand {
        let mut node = self.node.clone();
        let padding = "-".repeat(100 * index);
        node.env
            .push((format!("BENCH_CLI_WITNESS_{index}"), padding));
        node
    }

    /// Returns a note that has no outcome yet.
    pub(super) fn empty_note(&self) -> WitnessNote {
        WitnessNote {
            set_up: self.set_up(),
            start_date: self
                .node
                .start_date
                .unwrap_or(StartDate::DEFAULT)
                .to_string(),
            values: self.values.clone(),
            outcomes: Vec::new(),
        }
    }
}

/// Keeps the sweep's number of nodes, so that a fan-out shows.
fn short_settings(run: &RunSpec) -> Settings {
    let length = match run.batch_timeout.or(run.batcher) {
        Some(timeout) => timeout.saturating_mul(TIMEOUTS),
        None => LENGTH_WITHOUT_TIMEOUT,
    };
    let time_limit = length.min(run.settings.time_limit).max(MIN_LENGTH);
    Settings {
        workload: run.settings.workload,
        node_count: run.settings.node_count,
        topology: run.settings.topology,
        concurrency: run.settings.concurrency,
        rate: OPERATIONS / time_limit.as_secs_f64(),
        time_limit,
        ..Settings::default()
    }
}

impl WitnessRuns {
    /// Returns this command's run of `witness` with this `index`, and makes it if it is the next one.
    pub(super) fn get(&self, witness: &Witness, index: usize) -> Result<Observation, String> {
        #[cfg(any(test, feature = "test-support"))]
        if crate::engine::stand_in::is_active() {
            return Err("the engine is a stand-in".to_owned());
        }

        if let Some(known) = self.made(witness).into_iter().nth(index) {
            return known;
        }
        // The tracer waits for any child of its thread, and this thread may have started runs.
        let simulate = || probe::simulate(&witness.repetition(index), witness.settings.clone());
        let result = std::thread::scope(|scope| scope.spawn(simulate).join())
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .push(MadeWitness {
                node: witness.node.clone(),
                settings: witness.settings.clone(),
                result: result.clone(),
            });
        result
    }

    pub(super) fn made(&self, witness: &Witness) -> Vec<Result<Observation, String>> {
        let made = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let alike = made
            .iter()
            .filter(|made| made.node == witness.node && made.settings == witness.settings);
        alike.map(|made| made.result.clone()).collect()
    }

    /// Returns the figures of the runs of `witness` that have been made.
    pub(super) fn outcomes(&self, witness: &Witness) -> Vec<Figures> {
        self.made(witness)
            .into_iter()
            .filter_map(|result| result.ok()?.figures.ok())
            .collect()
    }

    pub(super) fn judge(&self, witness: &Witness, note: &WitnessNote) -> Testimony {
        note.judge((0..).map_while(|index| self.get(witness, index).ok()?.figures.ok()))
    }
}
