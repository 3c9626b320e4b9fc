//! Asks whether the user's node still behaves as it did for a stored sweep: by its witness, or else by a stored run.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use bench_data::spec::SweepSpec;
use bench_runner::runner::short_run::ShortRunInterrupted;

use super::Options;
use super::stored_run::StoredRun;
use super::witness::{Witness, WitnessRuns};
use crate::store::Snapshot;
use crate::store::behaviour::Behaviour;
use crate::store::witness_note::WitnessNote;

/// The runs that one command has repeated, so that none is made twice. Clones share their state.
#[derive(Clone, Debug, Default)]
pub(super) struct Repetitions {
    pub(super) witnesses: WitnessRuns,
    stored_runs: Arc<Mutex<Vec<(StoredRun, Behaviour)>>>,
    interruption: Arc<OnceLock<ShortRunInterrupted>>,
}

/// The sweep whose node is compared with today's.
#[derive(Clone, Copy)]
pub(super) struct MeasuredSweep<'a> {
    pub(super) folder: &'a Snapshot,
    pub(super) note: Option<&'a WitnessNote>,
}

impl Repetitions {
    /// Compares the node of `spec`, whose witness is `today`, with the `measured` one. After a signal, the answer is unknown,
    /// and [`Repetitions::ensure_complete`] fails.
    pub(super) fn compare(
        &self,
        measured: MeasuredSweep<'_>,
        today: &Witness,
        spec: &SweepSpec,
        options: &Options,
    ) -> Behaviour {
        if self.interruption.get().is_some() {
            return Behaviour::Unknown;
        }
        let noted = measured.note.and_then(|note| {
            // The spec of a forecast has a batcher, so it cannot give the witness of its sweep.
            if today.is_noted_in(note) {
                return Some((today.clone(), note));
            }
            let witness = Witness::from_note(&options.kept_node, &options.programs, spec, note)?;
            Some((witness, note))
        });
        let behaviour = match noted {
            Some((witness, note)) => self.witnesses.compare(&witness, note),
            // A node that cannot start in simulated time cannot repeat a run there.
            None if self.witnesses.figures(today).is_none() => Ok(Behaviour::Unknown),
            None => self.repeat_stored_run(measured.folder, spec, options),
        };
        behaviour.unwrap_or_else(|interrupted| {
            self.interruption.get_or_init(|| interrupted);
            Behaviour::Unknown
        })
    }

    /// Fails if a signal has ended a comparison, since its sweep must then neither count nor get a new note.
    pub(super) fn ensure_complete(&self) -> Result<(), ShortRunInterrupted> {
        self.interruption
            .get()
            .map_or(Ok(()), |interrupted| Err(*interrupted))
    }

    fn repeat_stored_run(
        &self,
        folder: &Snapshot,
        spec: &SweepSpec,
        options: &Options,
    ) -> Result<Behaviour, ShortRunInterrupted> {
        let stored = match StoredRun::find(folder, spec, options) {
            Ok(Some(stored)) => stored,
            Ok(None) => return Ok(Behaviour::Unknown),
            Err(error) => {
                log::warn!(
                    "cannot repeat a run of {}: {error:#}",
                    folder.path().display()
                );
                return Ok(Behaviour::Unknown);
            }
        };

        let mut repeated = self
            .stored_runs
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if let Some((_, behaviour)) = repeated.iter().find(|(known, _)| *known == stored) {
            return Ok(*behaviour);
        }
        log::info!("repeating a stored run of {}", folder.path().display());
        let behaviour = stored.compare()?;
        repeated.push((stored, behaviour));
        Ok(behaviour)
    }
}
