//! Makes the witness: the beginning of a run of the sweep, in simulated time, with a fixed seed and without faults. It shows
//! the node's files, and its figures show whether the node behaves as it did.

use std::collections::BTreeMap;
use std::hash::Hasher as _;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bench_data::spec::{Parameter, RunSpec, SweepSpec};
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::start_date::StartDate;
use bench_runner::runner::figures::ShortRunTotals;
use bench_runner::runner::probe::{MIN_SIMULATED_TIME, Observation, Simulated};
use bench_runner::runner::short_run::{EarlyEnd, ShortRun, ShortRunInterrupted};
use siphasher::sip::SipHasher13;

use super::KeptNode;
use crate::engine::programs::Programs;
use crate::store::Snapshot;
use crate::store::behaviour::Behaviour;
use crate::store::folder::optional_checksum;
use crate::store::witness_note::WitnessNote;

const MIN_OPERATIONS: u64 = 100;
const MIN_ROUND_TRIPS: u32 = 2;
const MIN_BATCH_TIMEOUTS: u32 = 4;
/// The length for a node whose timers are unknown.
const LENGTH_WITHOUT_TIMEOUT: Duration = Duration::from_secs(5);

/// The configuration of a witness.
#[derive(Clone, Debug)]
pub(super) struct Witness {
    /// The run of the sweep whose values and settings the node gets.
    pub(super) run: RunSpec,
    pub(super) node: NodeCommand,
    values: BTreeMap<String, String>,
}

/// The witnesses that a command has made, so that each comparison starts from the same ones. Clones share their state.
#[derive(Clone, Debug, Default)]
pub(super) struct WitnessRuns(Arc<Mutex<Vec<MadeWitness>>>);

#[derive(Debug)]
struct MadeWitness {
    set_up: String,
    node: NodeCommand,
    variation: u64,
    result: Simulated,
}

impl Witness {
    /// Returns the witness of the `stored` sweep: the noted one, or else one with its first values.
    pub(super) fn new(
        kept: &KeptNode,
        programs: &Programs,
        spec: &SweepSpec,
        stored: Option<&Snapshot>,
    ) -> anyhow::Result<Witness> {
        let sweep = stored.map(|stored| stored.enclosing().unwrap_or(stored));
        let note = sweep
            .and_then(Snapshot::node_files)
            .and_then(|list| list.witness.as_ref());
        if let Some(noted) = note.and_then(|note| Witness::from_note(kept, programs, spec, note)) {
            return Ok(noted);
        }

        // Another timeout may make the node use other files than those of the stored list.
        let stored = sweep.and_then(Snapshot::intact_spec);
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
        let date = note.start_date.parse().ok();
        let witness = Witness::with_values(kept, programs, spec, &note.values, date)
            .inspect_err(|error| log::info!("cannot repeat the noted witness: {error:#}"))
            .ok()?;
        witness.is_noted_in(note).then_some(witness)
    }

    pub(super) fn is_noted_in(&self, note: &WitnessNote) -> bool {
        self.set_up() == note.set_up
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
        let date = kept.typed_date.or(date);
        let node = NodeCommand {
            start_date: Some(date.unwrap_or_else(|| kept.date_of_new_runs(run.settings.workload))),
            ..kept.command(programs, &run)?
        };
        Ok(Witness {
            values: values.collect(),
            node,
            run,
        })
    }

    /// Hashes all that decides the figures, apart from the node itself.
    fn set_up(&self) -> String {
        static BUILD: LazyLock<Option<u32>> =
            LazyLock::new(|| optional_checksum(&std::env::current_exe().ok()?));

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
                    &self.run.settings,
                    self.end(),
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

    /// Returns where the witness ends. At the time limit of its run, the operations stop in any case.
    fn end(&self) -> EarlyEnd {
        let RunSpec {
            settings,
            batch_timeout,
            batcher,
            ..
        } = &self.run;
        let for_timers = match batch_timeout.or(*batcher) {
            Some(timeout) => timeout.saturating_mul(MIN_BATCH_TIMEOUTS),
            None => LENGTH_WITHOUT_TIMEOUT,
        };
        let for_network = settings.latency.mean.saturating_mul(2 * MIN_ROUND_TRIPS);
        EarlyEnd::After {
            operations: MIN_OPERATIONS,
            time: for_timers
                .max(for_network)
                .min(settings.time_limit)
                .max(MIN_SIMULATED_TIME),
        }
    }

    fn simulate(&self, variation: u64) -> Result<Simulated, ShortRunInterrupted> {
        #[cfg(any(test, feature = "test-support"))]
        if crate::engine::stand_in::is_active() {
            return Ok(Err("the engine is a stand-in".to_owned()));
        }

        let run = ShortRun::new(&self.node, &self.run.settings, ClockKind::Simulated);
        let run = run.without_faults().with_variation(variation);
        Ok(Observation::from_outcome(run.until(self.end()).execute()?))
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

impl WitnessRuns {
    /// Returns this `variation` of `witness`, and makes it unless this command has done so.
    pub(super) fn get(
        &self,
        witness: &Witness,
        variation: u64,
    ) -> Result<Simulated, ShortRunInterrupted> {
        if let Some(known) = self.made(witness, variation) {
            return Ok(known);
        }
        let result = witness.simulate(variation)?;
        self.lock().push(MadeWitness {
            set_up: witness.set_up(),
            node: witness.node.clone(),
            variation,
            result: result.clone(),
        });
        Ok(result)
    }

    /// Returns the figures of `witness` itself, if this command has made it and its nodes have started.
    pub(super) fn figures(&self, witness: &Witness) -> Option<ShortRunTotals> {
        self.made(witness, 0)?.ok()?.figures.ok()
    }

    /// Compares `witness` with its `note`, and makes as many variations as that takes.
    pub(super) fn compare(
        &self,
        witness: &Witness,
        note: &WitnessNote,
    ) -> Result<Behaviour, ShortRunInterrupted> {
        let mut interrupted = None;
        let today = (0..).map_while(|variation| match self.get(witness, variation) {
            Ok(simulated) => simulated.ok()?.figures.ok(),
            Err(signal) => {
                interrupted = Some(signal);
                None
            }
        });
        let behaviour = note.compare(today);
        interrupted.map_or(Ok(behaviour), Err)
    }

    fn made(&self, witness: &Witness, variation: u64) -> Option<Simulated> {
        let set_up = witness.set_up();
        let made = self.lock();
        let same = made.iter().find(|made| {
            made.variation == variation && made.set_up == set_up && made.node == witness.node
        });
        Some(same?.result.clone())
    }

    fn lock(&self) -> MutexGuard<'_, Vec<MadeWitness>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
