//! Makes the runs that the [proof](bench_analysis::proof) of a configuration needs, and gives a rejection back to the race.

use std::ops::RangeInclusive;

use bench_analysis::plan::{Wave, varies_only_timeout};
use bench_analysis::proof::{Proof, missing, prove};
use bench_analysis::runs::NodeVariant;
use bench_data::spec::{RunSpec, SweepSpec};

use super::check::Checked;
use super::{Ending, Tuner};
use crate::campaign::answer::batches;
use crate::campaign::sweep::wave_folders::Preflight;
use crate::campaign::sweep::{Event, Existing, Options};
use crate::store::read_runs_with_grid;

/// The timeouts that a proof has ruled out on the line of `run`.
pub(super) struct RuledOut {
    run: RunSpec,
    timeouts_ms: RangeInclusive<f64>,
}

impl Tuner<'_> {
    /// Proves the only configuration of `checked`, whose figures a check has confirmed.
    pub(super) fn prove(&mut self, checked: &SweepSpec) -> anyhow::Result<Checked> {
        let run = checked.first_run()?;
        if self.make_missing_runs(Some(&run))? {
            return Ok(Checked::Unfinished(Ending::Interrupted));
        }

        let ms = run.batch_timeout_ms().unwrap_or(0) as f64;
        let timeouts_ms = match prove(&self.attempts, &run, &self.spec.limits) {
            Proof::Proven => return Ok(Checked::Confirmed),
            Proof::Rejected(_) if self.attempts.fails_at_every_timeout(&run) => 0.0..=f64::INFINITY,
            Proof::Rejected(_) => self
                .attempts
                .ceiling_below_ms(&run)
                .map_or(0.0..=ms, |ceiling| ceiling..=f64::INFINITY),
            Proof::LacksPartitions => ms..=ms,
            _ if varies_only_timeout(&self.spec.sweep) => {
                return Ok(Checked::Unfinished(Ending::Settled));
            }
            Proof::Faulty { .. } | Proof::Unexplained(_) => 0.0..=f64::INFINITY,
        };
        self.observer.on(Event::Noted(
            "this configuration is not proven correct, so the search goes on",
        ))?;
        self.ruled_out.push(RuledOut { run, timeouts_ms });
        self.drop_ruled_out();
        Ok(Checked::Refuted)
    }

    /// Returns whether the race has only one line, with a bug that no timeout cures.
    pub(super) fn is_incurable(&self) -> bool {
        varies_only_timeout(&self.spec.sweep)
            && self
                .race
                .records()
                .next()
                .is_some_and(|record| self.attempts.fails_at_every_timeout(&record.run))
    }

    /// Takes the candidates out of the race that a proof has ruled out.
    pub(super) fn drop_ruled_out(&mut self) {
        for candidate in &mut self.race.candidates {
            let Some(record) = candidate.records.first() else {
                continue;
            };
            let ms = record.batch_timeout_ms().unwrap_or(0) as f64;
            candidate.is_refuted |= self.ruled_out.iter().any(|out| {
                record.run.differs_only_in_timeout(&out.run) && out.timeouts_ms.contains(&ms)
            });
        }
    }

    /// Explains the failures so far, and completes the proof of `proposed`. Returns whether the user has stopped that.
    pub(super) fn make_missing_runs(&mut self, proposed: Option<&RunSpec>) -> anyhow::Result<bool> {
        // The budget limits the search. Without these runs, it would have no result.
        let options = Options {
            existing: Existing::Resume,
            preflight: false,
            latest_start: None,
            ..self.options.clone()
        };
        while let Some(wave) = self.next_wave(proposed)? {
            self.observer.on(Event::Noted(&wave.note))?;
            let ended = batches::execute_for_tune(&wave, &options, Preflight::Skip, self.observer)?;

            let before = self.attempts.attempts().len();
            self.take_attempts(read_runs_with_grid(
                &options.directory,
                self.attempts.spec.as_ref(),
                self.attempts.grid(),
            ));
            if ended.sweep.stopped || self.attempts.attempts().len() == before {
                return Ok(ended.sweep.stopped);
            }
        }
        Ok(false)
    }

    fn next_wave(&self, proposed: Option<&RunSpec>) -> anyhow::Result<Option<Wave>> {
        let sweep = &self.attempts;
        let spec = &self.tried();
        let limits = &self.spec.limits;
        if let Some(wave) =
            missing::control(sweep, spec)?.or(missing::reference(sweep, spec, true)?)
        {
            return Ok(Some(wave));
        }

        let Some(run) = proposed else { return Ok(None) };
        if !matches!(
            prove(sweep, run, limits),
            Proof::Proven | Proof::LacksPartitions
        ) {
            return Ok(None);
        }
        let runs = missing::partitions(sweep, NodeVariant::ORIGINAL, spec, run, limits);
        let of_proposed = missing::wave(
            "Testing with network partitions",
            NodeVariant::ORIGINAL,
            spec,
            &runs,
        )?;
        Ok(of_proposed.or(missing::as_written(sweep, spec, limits)?))
    }
}
