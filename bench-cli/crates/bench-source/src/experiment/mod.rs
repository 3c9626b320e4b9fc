//! Finds the batch timeout among a node's durations: changes each in a short run, and sees which one matters most.
//! If values wait in the nodes, but for none of these, it also tries much shorter values.

mod candidates;
mod measurement;
mod trials;
mod variables;

use anyhow::{bail, ensure};
use bench_evidence::error::RunError;
use bench_evidence::measure::estimate::Estimate;
use bench_evidence::options::engine::ClockKind;
use bench_evidence::options::node::NodeCommand;
use bench_evidence::options::template::BATCH_TIMEOUT;
use bench_evidence::options::usage::{BATCH_TIMEOUT_VARIABLE, UsageError};
use bench_harness::settings::Settings;
use bench_runner::signals::CaughtSignals;

use self::measurement::Cost;
pub use self::measurement::{CorrectTrial, StoppedTrial};
pub use self::trials::RepeatedCrash;
use self::trials::{Baseline, Trial, fastest_clock, first_factor};
pub use self::variables::TimerVariable;
use super::constant::Constant;
use super::tokens::{Kind, Language, Token, tokens};
use super::vary::Varied;
use super::{ParameterValues, Source};

/// Each costs a build and a run.
const MAX_CANDIDATES: usize = 16;
/// Smaller effects, as logarithms of ratios, are within what a shifted timer causes by chance.
const MIN_EFFECT: f64 = 0.1;
/// The same for the variable, which is multiplied by 8.
const MIN_EFFECT_OF_VARIABLE: f64 = 3.0 * MIN_EFFECT;

/// A constant that also adds latency is more likely to batch than to retry, so its saving counts this many times.
const WEIGHT_WITH_LATENCY: f64 = 1.5;

/// A runner-up with this share of the largest effect leaves the choice to the user.
const TIE: f64 = 0.85;

/// Hears what the short run of the unmodified node shows, perhaps while that is still going on.
type OnEstimate<'a> = &'a (dyn Fn(Estimate) + Sync);

/// How the node will be run.
pub struct TrialSettings<'a> {
    pub settings: &'a Settings,
    /// Its program is ignored.
    pub node: &'a NodeCommand,
    /// The values of the other parameters.
    pub values: &'a ParameterValues,
}

/// What the parameter `batch_timeout` is for a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TimeoutRole {
    /// A constant, or the variable.
    #[default]
    Batch,
    None,
}

/// The result of the search for a node's batch timeout.
pub struct Found {
    pub timer: TimeoutRole,
    /// For the user. Without a timer, they are the evidence.
    pub notes: Vec<String>,
    /// Whether values wait for the timer. That is assumed of a constant that `--vary` or a stored sweep names.
    pub delays_values: bool,
    /// The place and the code of each other duration that matters.
    pub other_timers: Vec<(String, String)>,
}

impl Default for Found {
    fn default() -> Found {
        Found::batch_timer(Vec::new())
    }
}

impl Found {
    fn batch_timer(notes: Vec<String>) -> Found {
        Found {
            timer: TimeoutRole::Batch,
            notes,
            delays_values: true,
            other_timers: Vec::new(),
        }
    }

    fn no_timer(evidence: String) -> Found {
        Found {
            timer: TimeoutRole::None,
            notes: vec![evidence],
            delays_values: false,
            other_timers: Vec::new(),
        }
    }

    /// Returns the error of a command that needs a timeout.
    pub fn refusal(&self) -> UsageError {
        UsageError::new(format!(
            "{}\nTo see what batching would gain, add --batcher. If your node does have a timer, name it with --vary FILE:LINE:ms",
            self.notes.join("\n")
        ))
    }
}

/// The change of the [`Cost`] when a constant gets longer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Effect<'a> {
    pub(crate) constant: &'a Constant,
    change: Cost,
    /// How many doublings the change stands for. Constants compete by their effect for each doubling.
    doublings: f64,
}

/// What the trials have shown.
#[derive(Default)]
struct Experiment<'a> {
    /// The effects that are more than noise, the batch timeout's first. Empty if the node reads the variable.
    effects: Vec<Effect<'a>>,
    /// A note on a constant that could not be tried.
    untried: Option<String>,
    /// How long values wait in each unmodified node, if they do.
    wait_ms: Option<u64>,
    /// Whether the unmodified node was stopped, so that its waits are unknown.
    has_flooded: bool,
}

impl Experiment<'_> {
    /// Says what the trials have shown if no constant has an effect.
    fn without_effects(&self) -> String {
        let sentence = match self.wait_ms {
            Some(wait_ms) => return unexplained_wait(wait_ms),
            None if self.has_flooded => "None of the durations in your code explains the flood.",
            None => "No batch timeout found: no duration in your code affects msgs/op or latency.",
        };
        sentence.to_owned()
    }
}

impl<'a> Effect<'a> {
    /// Describes the `change` that scaling `constant` by `factor` has caused.
    fn new(constant: &'a Constant, factor: f64, change: Cost) -> Effect<'a> {
        Effect {
            constant,
            change: if factor < 1.0 {
                change.reversed()
            } else {
                change
            },
            doublings: factor.log2().max(1.0),
        }
    }

    fn exceeds(&self, noise: f64) -> bool {
        // Any short sleep adds latency if it is raised far enough. Only a batch timer then saves messages.
        if self.doublings > 1.0 {
            self.has_saved(noise)
        } else {
            self.size() >= noise
        }
    }

    fn has_saved(&self, least: f64) -> bool {
        -self.change.messages >= least
    }

    fn size(&self) -> f64 {
        self.change.size() / self.doublings
    }

    fn saving(&self) -> f64 {
        -self.change.messages / self.doublings
    }

    fn adds_latency(&self) -> bool {
        self.change.latency >= MIN_EFFECT
    }

    fn weighted_saving(&self) -> f64 {
        if self.adds_latency() {
            WEIGHT_WITH_LATENCY * self.saving()
        } else {
            self.saving()
        }
    }

    /// Returns whether nothing in the trials tells this constant from the `best` one.
    fn is_tied_with(&self, best: &Effect<'_>) -> bool {
        let saves_as_much = best.saving() < MIN_EFFECT || self.saving() >= TIE * best.saving();
        self.adds_latency() == best.adds_latency()
            && self.size() >= TIE * best.size()
            && saves_as_much
    }

    pub(crate) fn describe(&self) -> String {
        let percent = |change: f64| format!("{:+.0} %", 100.0 * change.exp_m1());
        format!(
            "if longer: msgs/op {}, latency {}",
            percent(self.change.messages),
            percent(self.change.latency)
        )
    }
}

/// How much may be done to find the batch timeout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effort {
    Experiment,
    /// Nothing is built or run: in a dry run, or if an earlier command has found no constant.
    ReadOnly,
}

impl Source {
    /// Varies the constant that is the batch timeout, unless the node reads that from its environment, or has none. Calls
    /// `on_estimate` as soon as the unmodified node has had its short run.
    pub fn find_timeout(
        &mut self,
        conditions: &TrialSettings<'_>,
        effort: Effort,
        on_estimate: OnEstimate<'_>,
    ) -> anyhow::Result<Found> {
        let (mut found, varied) = match (effort, &self.candidates_with_annotations()[..]) {
            (Effort::ReadOnly, _) | (_, []) if self.mentions_variable() => {
                (Found::batch_timer(Vec::new()), None)
            }
            (_, []) => (
                Found::no_timer("No constant in your code looks like a timer.".to_owned()),
                None,
            ),
            (Effort::ReadOnly, all) => {
                let note = format!(
                    "the batch timeout would be found among:{}",
                    self.list(BATCH_TIMEOUT, all)
                );
                (Found::batch_timer(vec![note]), None)
            }
            (Effort::Experiment, _) => {
                let caught = CaughtSignals::catch()?;
                let found = self.find_by_experiment(conditions, on_estimate);
                // Ctrl-C also ends the compilers, whose errors then say nothing about the source.
                if let Some(signal) = caught.arrived() {
                    bail!(RunError::Interrupted(signal));
                }
                found?
            }
        };
        self.varied.extend(varied);
        if found.timer == TimeoutRole::None {
            found.notes.extend(self.possible_timers());
        }
        Ok(found)
    }

    fn find_by_experiment(
        &self,
        conditions: &TrialSettings<'_>,
        on_estimate: OnEstimate<'_>,
    ) -> anyhow::Result<(Found, Option<Varied>)> {
        let experiment = self.experiment(conditions, on_estimate)?;
        let Some((best, others)) = experiment.effects.split_first() else {
            if self.mentions_variable() {
                return Ok((Found::batch_timer(Vec::new()), None));
            }
            let mut found = Found::no_timer(experiment.without_effects());
            found.notes.extend(experiment.untried);
            return Ok((found, None));
        };
        // In real time, the timers of each launch have other phases, which can move a short run's latency by a quarter.
        let is_beyond_noise = |other: &&Effect<'_>| {
            fastest_clock() == ClockKind::Simulated || other.saving() >= 2.0 * MIN_EFFECT
        };
        let (mut notes, mut other_timers) = (Vec::new(), Vec::new());
        for other in others.iter().filter(is_beyond_noise) {
            let place = self.vary(&Varied::new(BATCH_TIMEOUT, other.constant, None));
            let code = self.code(other.constant, None);
            notes.push(format!(
                "another duration also matters: --vary {place}  {code} ({})",
                other.describe()
            ));
            other_timers.push((place.to_string(), code));
        }
        Ok((
            Found {
                timer: TimeoutRole::Batch,
                notes,
                delays_values: best.adds_latency(),
                other_timers,
            },
            Some(self.as_timeout(best, experiment.wait_ms)?),
        ))
    }

    fn as_timeout(&self, effect: &Effect<'_>, wait_ms: Option<u64>) -> anyhow::Result<Varied> {
        let constant = effect.constant;
        let unit = match wait_ms {
            Some(wait_ms) if effect.adds_latency() => candidates::unit_from_wait(constant, wait_ms),
            _ => None,
        };

        let varied = Varied::new(BATCH_TIMEOUT, constant, unit);
        if varied.constant.ms().is_none() {
            let vary = self.vary(&varied);
            bail!(UsageError::new(format!(
                "the batch timeout is `{}`, but its unit is unknown; add --vary {vary}:ms or --vary {vary}:s",
                self.code(constant, None)
            )));
        }
        Ok(varied)
    }

    /// Says that the batch timeout is not varied, and how to vary it too. Returns `None` if the source has no duration.
    pub fn fixed_timeout_note(&self) -> Option<String> {
        const MAX_LISTED: usize = 4;
        let candidates = self.candidates();
        let listed = candidates.get(..MAX_LISTED).unwrap_or(&candidates);
        (!listed.is_empty()).then(|| {
            format!(
                "note: with --param, the batch timeout keeps the value in your code; to vary it too, add its constant, or let sweep --answer-only find it:{}",
                self.list(BATCH_TIMEOUT, listed)
            )
        })
    }

    /// Tells the user that values wait for an unknown timer. Returns `None` if the trials have already measured the wait.
    pub fn note_on_untried_wait(&self, wait_ms: u64) -> Option<String> {
        self.candidates_with_annotations()
            .is_empty()
            .then(|| unexplained_wait(wait_ms))
    }

    /// Returns whether the node may read its batch timeout from the environment.
    pub fn mentions_variable(&self) -> bool {
        self.files
            .iter()
            .any(|file| mentions_variable(&file.searchable(), file.language))
    }

    /// Finds the timers that values wait for only if they are shorter than `wait_ms`. A batch that is full sooner hides them.
    fn effects_of_shortening<'a>(
        &self,
        constants: &[&'a Constant],
        wait_ms: u64,
        baseline: &Baseline<'_>,
        conditions: &TrialSettings<'_>,
    ) -> anyhow::Result<Vec<Effect<'a>>> {
        const MAX_FACTOR: f64 = 0.25;
        let mut trials = Vec::new();
        for constant in constants {
            let to_half_of_wait = constant
                .ms()
                .map_or(MAX_FACTOR, |ms| wait_ms as f64 / 2.0 / ms);
            trials.push(Trial::Scaled(constant, to_half_of_wait.min(MAX_FACTOR)));
        }
        let changes = self.compare(baseline, &trials, conditions)?;
        let effects = constants
            .iter()
            .zip(changes)
            .filter_map(|(constant, change)| Some(Effect::new(constant, MAX_FACTOR, change.ok()?)));
        Ok(ranked(
            effects.filter(Effect::adds_latency).collect(),
            baseline.clock,
        ))
    }

    /// Tries each candidate, unless the node reads the variable. Fails if the user has to choose.
    fn experiment(
        &self,
        conditions: &TrialSettings<'_>,
        on_estimate: OnEstimate<'_>,
    ) -> anyhow::Result<Experiment<'_>> {
        let mut all = self.candidates();
        let ask = |why: &str, constants: &[&Constant]| {
            UsageError::new(format!(
                "{why}; name the batch timeout:{}",
                self.list(BATCH_TIMEOUT, constants)
            ))
        };
        if self.mentions_variable() {
            // Far apart, since a node may not batch at all at the shorter one.
            let baseline =
                self.baseline(Trial::Variable(100), conditions, fastest_clock(), None)?;
            let changes = self.compare(&baseline, &[Trial::Variable(800)], conditions)?;
            if changes[0]
                .as_ref()
                .ok()
                .is_none_or(|change| change.size() >= MIN_EFFECT_OF_VARIABLE)
            {
                return Ok(Experiment::default());
            }
        }
        ensure!(
            all.len() <= MAX_CANDIDATES,
            ask("the node has too many durations to try each", &all)
        );

        let baseline = self.baseline(
            Trial::AsWritten,
            conditions,
            fastest_clock(),
            Some(on_estimate),
        )?;
        on_estimate(baseline.figures.estimate);

        // Most numbers in annotations are not durations, so they are worth a run only if the node has a timer.
        let wait_ms = baseline.figures.wait_ms;
        if wait_ms.is_some() {
            all = self.candidates_with_annotations();
            all.truncate(MAX_CANDIDATES);
        }
        // A timer that had no time to expire has not caused a flood.
        if let Some(flood_ms) = baseline.flood_ms() {
            all.retain(|constant| constant.ms().is_none_or(|ms| ms <= flood_ms as f64));
        }

        let trials: Vec<Trial<'_>> = all
            .iter()
            .map(|constant| Trial::Scaled(constant, first_factor(constant, conditions.settings)))
            .collect();
        let changes = self.compare(&baseline, &trials, conditions)?;
        let mut effects = Vec::new();
        // A deadline that never expires changes no message. It would only act like a timer once it is too short.
        let mut expiring = Vec::new();
        for (&constant, change) in all.iter().zip(&changes) {
            if let Ok(change) = change {
                effects.push(Effect::new(
                    constant,
                    first_factor(constant, conditions.settings),
                    *change,
                ));
            }
            if !change.as_ref().is_ok_and(|change| change.is_nil)
                || baseline.may_have_ended_before(constant)
            {
                expiring.push(constant);
            }
        }

        let mut effects = ranked(effects, baseline.clock);
        if let Some(wait_ms) = wait_ms
            && !effects.iter().any(Effect::adds_latency)
        {
            let shortened =
                self.effects_of_shortening(&expiring, wait_ms, &baseline, conditions)?;
            if !shortened.is_empty() {
                effects = shortened;
            }
        }
        let untried = all.iter().zip(changes).find_map(|(constant, change)| {
            Some(format!(
                "`{}` could not be changed: {:#}",
                self.code(constant, None),
                change.err()?
            ))
        });
        if let Some(best) = effects.first() {
            let tied: Vec<&Constant> = effects
                .iter()
                .filter(|other| other.is_tied_with(best))
                .map(|effect| effect.constant)
                .collect();
            // Where latency is measured and does not rise, the choice costs nothing, so either constant will do.
            let is_free =
                !best.adds_latency() && conditions.settings.workload.has_stable_latencies();
            ensure!(
                tied.len() == 1 || is_free,
                ask(
                    "several durations matter about equally (repeat --vary to give them the same values)",
                    &tied
                )
            );
        }
        Ok(Experiment {
            effects,
            untried,
            wait_ms,
            has_flooded: baseline.flood_ms().is_some(),
        })
    }
}

fn unexplained_wait(wait_ms: u64) -> String {
    format!(
        "Values wait about {wait_ms} ms in each node, but the constant that causes this was not found. \
         If your node has a batch timer, name it with --vary FILE:LINE:ms."
    )
}

/// Drops the effects that may be noise, and sorts the others, the likeliest batch timeout first.
fn ranked(mut effects: Vec<Effect<'_>>, clock: ClockKind) -> Vec<Effect<'_>> {
    // In real time, each launch shifts the timers differently, even with one seed.
    let least = if clock == ClockKind::Real {
        2.0 * MIN_EFFECT
    } else {
        MIN_EFFECT
    };
    effects.retain(|effect| effect.exceeds(least));
    if effects.iter().any(|effect| effect.has_saved(least)) {
        effects.sort_by(|a, b| b.weighted_saving().total_cmp(&a.weighted_saving()));
    } else {
        effects.sort_by(|a, b| b.size().total_cmp(&a.size()));
    }
    effects
}

/// Returns whether `code` names the variable where it may read it: in a string, as a field, or as a shell does.
fn mentions_variable(code: &str, language: Language) -> bool {
    if !code.contains(BATCH_TIMEOUT_VARIABLE) {
        return false;
    }
    let is_string =
        |token: &Token<'_>| token.kind == Kind::Text && token.text.contains(BATCH_TIMEOUT_VARIABLE);
    let is_name = |token: &Token<'_>| token.text.trim_start_matches('$') == BATCH_TIMEOUT_VARIABLE;
    // Shell and Perl read a variable by its bare name.
    let has_bare_names = language == Language::Other(true, "#");
    code.contains("process.env")
        || code.contains(&format!("env.{BATCH_TIMEOUT_VARIABLE}"))
        || tokens(code, language)
            .iter()
            .any(|token| is_string(token) || has_bare_names && is_name(token))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn the_variable_is_noticed_however_a_language_reads_it() {
        for (file, code, is_mentioned) in [
            ("a.sh", "exec node --wait $BATCH_TIMEOUT_MS", true),
            ("a.sh", "exec node --wait ${BATCH_TIMEOUT_MS:-100}ms", true),
            ("a.sh", "wait=$((2 * BATCH_TIMEOUT_MS))", true),
            ("a.sh", "exec node --wait \"$BATCH_TIMEOUT_MS\"", true),
            ("a.pl", "my $wait = $ENV{BATCH_TIMEOUT_MS};", true),
            ("a.go", "wait := os.Getenv(\"BATCH_TIMEOUT_MS\")", true),
            ("a.js", "const { BATCH_TIMEOUT_MS } = process.env", true),
            ("a.sh", "# It ignores $BATCH_TIMEOUT_MS.\nexec node", false),
            ("a.py", "BATCH_TIMEOUT_MS = 100", false),
            ("a.js", "const port = process.env.PORT", false),
        ] {
            let language = Language::from_path(Path::new(file)).unwrap();
            assert_eq!(mentions_variable(code, language), is_mentioned, "{code}");
        }
    }
}
