//! Short runs that find where the best timeout lies.

use bench_data::spec::RunSpec;
use bench_evidence::options::engine::EngineKind;

use super::{Search, full_runs_at};
use crate::plan::line::{Aim, Line, Sample, rounded};
use crate::plan::loss::loses_at_any_timeout;
use crate::plan::short_runs::{FAR_OFF, ShortRun, max_messages, saves_time};
use crate::plan::wave::at_timeouts;
use crate::plan::{Halt, RunBatch};
use crate::runs::{NodeVariant, Purpose};

const MAX_PROBE_WAVES: usize = 3;

impl<'a> Search<'a> {
    /// Probes around `center_ms`, and then nearer to where the line points. Returns `known` with the probes.
    pub(crate) fn probe(
        &self,
        mut known: Vec<Sample<'a>>,
        center_ms: f64,
    ) -> Result<Vec<Sample<'a>>, Halt> {
        const WIDE: f64 = 1.33;
        const NARROW: f64 = 1.1;
        let mut next = (center_ms, WIDE);
        let mut waves = 0;
        while waves < MAX_PROBE_WAVES {
            if loses_at_any_timeout(&self.samples(&[Purpose::Probe])) {
                break;
            }
            let (center, spread) = next;
            let longest = self
                .limits
                .timeout_bound_ms()
                .map_or(f64::INFINITY, |bound| center.max(bound as f64));
            let mut timeouts = vec![
                rounded(center / spread),
                rounded((center * spread).min(longest)),
            ];
            timeouts.dedup();
            // The longer probe of a node that swamps its batcher would take minutes, so the shorter one comes first.
            if self.variant == NodeVariant::BATCHER
                && self.run.engine == EngineKind::Simulated
                && known.is_empty()
            {
                let first = self.probes_at(&timeouts[..1])?;
                if first.iter().any(Sample::spoils_forecast) {
                    return Ok(first);
                }
            }
            known.extend(self.probes_at(&timeouts)?);
            let mut line = Line::new(&known, &self.limits);
            self.stay_on_correct_side(&mut line, &known);
            let aimed_ms = self.aim(&line).timeout_ms();
            // Such a wave says little about where the best timeout lies, and so does not count.
            if aimed_ms.is_none()
                && let Some(longer) = self.try_longer_timeout(&known)?
            {
                known.push(longer);
                next = (longer.timeout_ms(), WIDE);
                continue;
            }

            waves += 1;
            next = match (aimed_ms, line.failed_ms.iter().copied().reduce(f64::min)) {
                (Some(ms), _) if line.covers(ms) || !self.is_worth_a_probe(ms) => break,
                (Some(ms), _) => (ms as f64, NARROW),
                // A shorter timeout may bring in the values that were missing.
                (None, Some(ms))
                    if line.points.is_empty()
                        && known.iter().any(|sample| sample.record.has_lost_values()) =>
                {
                    (ms / (2.0 * WIDE), WIDE)
                }
                (None, _) => break,
            };
        }
        Ok(known)
    }

    fn is_worth_a_probe(&self, ms: u64) -> bool {
        saves_time(&self.run)
            && self
                .limits
                .timeout_bound_ms()
                .is_none_or(|bound| ms <= bound)
    }

    pub(crate) fn probes_at(&self, timeouts_ms: &[u64]) -> Result<Vec<Sample<'a>>, Halt> {
        let mut samples = Vec::new();
        let mut missing = Vec::new();
        for full in self.buildable_runs(&at_timeouts(&self.spec, timeouts_ms, 1))? {
            let short = ShortRun::Probe.of(&full, self.spec.seed);
            match self.short_sample(&short) {
                Some(sample) => samples.push(sample),
                None if self.is_safe(short.batch_timeout_ms().unwrap_or(0)) => missing.push(short),
                None => {}
            }
        }
        if missing.is_empty() {
            return Ok(samples);
        }
        let timeouts: Vec<String> = missing
            .iter()
            .filter_map(RunSpec::batch_timeout_ms)
            .map(|ms| ms.to_string())
            .collect();
        let note = format!(
            "Trying {} ms{}",
            timeouts.join(" and "),
            self.variant.suffix()
        );
        let max_messages = missing
            .iter()
            .map(|short| max_messages(short, &self.run, std::slice::from_ref(&self.limits)))
            .max();
        let batch = RunBatch::like(self.variant, Purpose::Probe, &self.spec, missing)?;
        Halt::run(
            note,
            RunBatch {
                max_messages,
                ..batch
            },
        )
    }

    /// Returns a full run at the most promising timeout if `probes` suggest that no timeout passes. Short runs alone
    /// are not enough to conclude that.
    pub(crate) fn second_opinion(&self, probes: &[Sample<'a>]) -> Result<Option<Sample<'a>>, Halt> {
        let mut line = Line::new(probes, &self.limits);
        self.stay_on_correct_side(&mut line, probes);
        let aim = self.aim(&line);
        let timeouts = line
            .points
            .iter()
            .map(|point| point.ms as u64)
            .chain(aim.timeout_ms());
        let closest = timeouts.min_by(|a, b| line.load_at(*a).total_cmp(&line.load_at(*b)));
        let shortest_listed = self
            .run
            .batch_timeout_ms()
            .filter(|ms| line.load_at(*ms) < FAR_OFF);
        let promising = match aim {
            // Latency may begin to fall only below the probes, as for a batch that is full before its time.
            Aim::TooSlow => shortest_listed.or(closest),
            Aim::TooCostly(_) => closest,
            Aim::Roomy(_) | Aim::Squeezed(_) => None,
        };
        // That run itself may turn out to break the node.
        let is_made =
            |ms| !full_runs_at(&self.samples(&[Purpose::Grid, Purpose::Search]), ms).is_empty();
        let Some(ms) = promising.filter(|ms| self.is_safe(*ms) || is_made(*ms)) else {
            return Ok(None);
        };
        let purpose = if self.source_timeout_ms == Some(ms) {
            Purpose::Grid
        } else {
            Purpose::Search
        };
        let note = format!("Measuring {ms} ms in a full run");
        Ok(self
            .whole_runs(&at_timeouts(&self.spec, &[ms], 1), purpose, &note)?
            .pop())
    }
}
