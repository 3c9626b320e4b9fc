//! Finds a swept parameter that is lost in the user's script for Maelstrom, as variables are on the way into a container.
//!
//! The evidence is a pair of values whose runs behind the script are alike, although control runs without the script
//! differ far beyond the noise. A smaller effect proves nothing: a correct script would give similar runs too.

use bench_analysis::SweepRuns;
use std::fmt;
use std::path::{Path, PathBuf};

use bench_data::record::{Metric, RunRecord};
use bench_data::spec::{Parameter, RunSpec, SweepSpec};
use bench_evidence::options::engine::EngineKind;
use bench_evidence::options::shell;

use super::control_runs;
use super::ignored::{can_simulate, mean, tolerance, varying};
use super::mismatch::Mismatch;
use crate::campaign::sweep::Options;
use crate::engine::jvm;
use crate::engine::programs::Programs;
use crate::store::maelstrom_file::NO_SCRIPT;

/// The number of seeds whose control runs are averaged. The phases of the nodes' timers shift the latencies of a whole run.
const CONTROL_SEEDS: u64 = 3;
/// The most pairs of one parameter that get control runs.
const MAX_CONTROLLED_PAIRS: usize = 12;
/// Between closer timeouts, a large effect is a step, which the engines may put at slightly different timeouts.
const MIN_TIMEOUT_RATIO: f64 = 1.5;
/// The least tolerance for any metric. Maelstrom may make a sixth fewer operations than a control run.
const MIN_TOLERANCE: f64 = 1.2;
/// For each metric, the ratio and the difference that may be noise. In a small cluster, the median latency is near 0 and
/// varies by many times its size.
const NOISE: [(Metric, f64, f64); 3] = [
    (Metric::MsgsPerOp, 1.03, 0.01),
    (Metric::P50, 1.2, 50.0),
    (Metric::Max, 1.2, 50.0),
];
/// Runs are only apart if they also exceed this multiple of the difference that may be noise.
const GAP_FACTOR: f64 = 3.0;
/// The means of control runs must differ by the tolerance for noise to this power: it is applied twice.
const FAR: f64 = 2.0;
/// The power for runs behind a repaired script. It lies between the noise and what control runs have shown.
const REPAIRED: f64 = 1.5;

/// A script of the user's that starts Maelstrom.
#[derive(Clone, Debug)]
pub(crate) struct Script {
    pub(crate) path: PathBuf,
}

/// Hashes the content of `file`. The digest is stored, so the hash must be stable across Rust versions.
fn digest(file: &std::path::Path) -> std::io::Result<String> {
    use std::hash::Hasher as _;

    let mut hasher = siphasher::sip::SipHasher13::new();
    hasher.write(&std::fs::read(file)?);
    Ok(format!("{:016x}", hasher.finish()))
}

impl Script {
    /// Returns the script that makes the runs of `spec`, if there is one.
    pub(crate) fn find(spec: &SweepSpec, programs: &Programs) -> Option<Script> {
        if spec.engine != EngineKind::Maelstrom {
            return None;
        }

        let launcher = programs.maelstrom().ok()?;
        jvm::is_users_script(&launcher).then_some(Script {
            path: launcher.program,
        })
    }

    /// Returns the digest of the script that makes the runs of `spec`, or [`NO_SCRIPT`] for Maelstrom's own launcher.
    /// Returns `None` if they have another engine, or Maelstrom is missing.
    pub(crate) fn identify(spec: &SweepSpec, programs: &Programs) -> Option<String> {
        if spec.engine != EngineKind::Maelstrom {
            return None;
        }

        let launcher = programs.maelstrom().ok()?;
        if jvm::is_users_script(&launcher) {
            let script = &launcher.program;
            digest(script)
                .inspect_err(|error| log::debug!("{} has no digest: {error}", script.display()))
                .ok()
        } else {
            Some(NO_SCRIPT.to_owned())
        }
    }
}

/// The finding that a script does not pass a parameter on to the node.
#[derive(Debug)]
pub(super) struct Loss {
    /// The path is unknown if the script is gone.
    path: Option<PathBuf>,
    variables: Vec<String>,
    /// Whether the arguments, or the choice of a build, may carry the parameter.
    has_arguments: bool,
    /// Present if this is the evidence, which is weaker than that of control runs.
    mismatch: Option<Box<Mismatch>>,
}

impl Loss {
    pub(crate) fn new(script: Option<&Script>, run: &RunSpec) -> Loss {
        let mut variables = Vec::new();
        for (name, _) in run.environment() {
            if !variables.contains(&name) {
                variables.push(name);
            }
        }

        Loss {
            path: script.map(|script| script.path.clone()),
            variables,
            has_arguments: !run.args.is_empty() || run.source.is_some(),
            mismatch: None,
        }
    }

    pub(crate) fn with_mismatch(self, mismatch: Mismatch) -> Loss {
        Loss {
            mismatch: Some(Box::new(mismatch)),
            ..self
        }
    }

    /// Writes the cause and its remedies, as whole lines.
    pub(crate) fn explain(&self, parameter: &Parameter, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let script = match &self.path {
            Some(path) => format!("the script {}", shell::path(path)),
            None => "the script for Maelstrom".to_owned(),
        };
        let cause = format!(
            "{script} does not pass the {} on to the node",
            parameter.words()
        );
        match &self.mismatch {
            Some(mismatch) => writeln!(f, "{mismatch}\n  the likely cause is that {cause}")?,
            None => writeln!(
                f,
                "{cause}\n  its runs are alike at two values whose runs differ widely without the script"
            )?,
        }

        if !self.variables.is_empty() {
            writeln!(
                f,
                "  it must pass on these variables: {}",
                self.variables.join(", ")
            )?;
            writeln!(
                f,
                "  for docker run or podman run, add: --env {}",
                self.variables.join(" --env ")
            )?;
        }
        if self.has_arguments || self.variables.is_empty() {
            writeln!(
                f,
                "  it must pass on all its arguments, as \"$@\": --bin and those after -- are the node's"
            )?;
        }
        Ok(())
    }
}

/// The correct runs at the two extreme values of a parameter, which differ in nothing else.
struct Pair<'r> {
    lowest: Vec<&'r RunRecord>,
    highest: Vec<&'r RunRecord>,
}

impl<'r> Pair<'r> {
    /// Returns a pair for each combination of the other parameters that Maelstrom has run at two values.
    fn all(spec: &SweepSpec, parameter: &Parameter, records: &'r [RunRecord]) -> Vec<Pair<'r>> {
        let others: Vec<&Parameter> = varying(spec).filter(|axis| *axis != parameter).collect();
        let mut groups: Vec<Vec<&RunRecord>> = Vec::new();
        for record in records {
            let is_usable = record.is_ok() && !record.had_overloaded_machine();
            if !is_usable || record.run.engine != EngineKind::Maelstrom {
                continue;
            }
            let group = groups.iter_mut().find(|group| {
                let (run, member) = (&record.run, &group[0].run);
                run.settings == member.settings
                    && others.iter().all(|axis| axis.of(run) == axis.of(member))
            });
            match group {
                Some(group) => group.push(record),
                None => groups.push(vec![record]),
            }
        }

        groups
            .into_iter()
            .filter_map(|group| Pair::from_group(parameter, group))
            .collect()
    }

    fn from_group(parameter: &Parameter, mut group: Vec<&'r RunRecord>) -> Option<Pair<'r>> {
        // Values that are no numbers keep the order of their runs.
        let number = |record: &RunRecord| parameter.number(&record.run).unwrap_or_default();
        group.sort_by(|a, b| number(a).total_cmp(&number(b)));
        let first = *group.first()?;
        let last = *group
            .iter()
            .rfind(|record| parameter.of(&record.run) != parameter.of(&first.run))?;
        if *parameter == Parameter::BatchTimeout && number(last) < MIN_TIMEOUT_RATIO * number(first)
        {
            return None;
        }

        let [lowest, highest] = [first, last].map(|extreme| {
            let mut runs = group.clone();
            runs.retain(|record| parameter.of(&record.run) == parameter.of(&extreme.run));
            runs
        });
        Some(Pair { lowest, highest })
    }

    /// Returns whether the runs are similar on average, in each metric that they have.
    fn is_alike(&self) -> bool {
        NOISE.into_iter().all(|(metric, factor, gap)| {
            let means = mean(metric, &self.lowest).zip(mean(metric, &self.highest));
            means
                .is_none_or(|(a, b)| a.max(b) <= tolerance(factor, self.lowest[0]) * a.min(b) + gap)
        })
    }

    /// Returns the metrics that have a tolerance for noise, and that all runs have.
    fn metrics(&self) -> Vec<Metric> {
        let mut metrics = NOISE.map(|(metric, ..)| metric).to_vec();
        for record in self.lowest.iter().chain(&self.highest) {
            metrics.retain(|metric| metric.of(record).is_some());
        }
        metrics
    }

    fn runs(&self, engine: EngineKind) -> [RunSpec; 2] {
        [&self.lowest, &self.highest].map(|records| RunSpec {
            engine,
            repetition: 1,
            seed: None,
            ..records[0].run.clone()
        })
    }

    /// Makes control runs, and returns whether they differ beyond the noise with every seed, and far beyond it on average.
    fn differs_without_script(&self, spec: &SweepSpec, options: &Options) -> bool {
        if self.metrics().is_empty() || !can_simulate(spec, options, self.lowest[0]) {
            return false;
        }

        let runs = self.runs(EngineKind::Simulated);
        let (mut lowest, mut highest) = (Vec::new(), Vec::new());
        for offset in 0..CONTROL_SEEDS {
            let seed = spec.seed.wrapping_add(offset);
            let folder = std::env::temp_dir();
            let Some([low, high]) = control_runs::pair(spec, &runs, seed, options, &folder) else {
                return false;
            };
            if !are_apart(&self.metrics(), &[&low], &[&high], 1.0) {
                return false;
            }
            lowest.push(low);
            highest.push(high);
        }
        are_apart(
            &self.metrics(),
            &Vec::from_iter(&lowest),
            &Vec::from_iter(&highest),
            FAR,
        )
    }
}

/// Returns whether, in one of `metrics`, the mean of one group exceeds that of the other by the tolerance for noise,
/// raised to `power`.
fn are_apart(metrics: &[Metric], first: &[&RunRecord], second: &[&RunRecord], power: f64) -> bool {
    NOISE.into_iter().any(|(metric, factor, gap)| {
        let ratio = tolerance(factor, first[0]).max(MIN_TOLERANCE).powf(power);
        let means = mean(metric, first).zip(mean(metric, second));
        metrics.contains(&metric)
            && means.is_some_and(|(a, b)| a.max(b) > ratio * a.min(b) + GAP_FACTOR * gap)
    })
}

/// The pairs of one parameter whose control runs have shown no large effect.
#[derive(Default)]
pub(super) struct Examined(Vec<[RunSpec; 2]>);

impl Examined {
    /// Returns whether `records`, with control runs if need be, show that the script loses `parameter`.
    pub(crate) fn find_loss(
        &mut self,
        spec: &SweepSpec,
        parameter: &Parameter,
        options: &Options,
        records: &[RunRecord],
    ) -> bool {
        for pair in Pair::all(spec, parameter, records) {
            let runs = pair.runs(EngineKind::Simulated);
            if !pair.is_alike() || self.0.contains(&runs) || self.0.len() >= MAX_CONTROLLED_PAIRS {
                continue;
            }
            if pair.differs_without_script(spec, options) {
                return true;
            }
            self.0.push(runs);
        }
        false
    }
}

/// Returns whether new runs show that the script passes on `parameter`, which it lost when it made the runs of `sweep`.
/// The repair may be in a file that the script uses.
pub(crate) fn is_passed_on_now(
    spec: &SweepSpec,
    parameter: &Parameter,
    options: &Options,
    sweep: &SweepRuns,
) -> bool {
    // The control run is made beside the sweep's folder, since a container may not have mounted the temporary directory.
    let folder = options.directory.parent().unwrap_or(Path::new("."));
    if let Some(mismatch) = Mismatch::in_sweep(sweep) {
        let later = control_runs::repeat(spec, &mismatch.example.run, options, folder);
        return later.is_some_and(|later| mismatch.is_gone_in(&later));
    }

    let pairs = Pair::all(spec, parameter, sweep.grid());
    let Some(pair) = pairs
        .iter()
        .find(|pair| pair.differs_without_script(spec, options))
    else {
        return false;
    };

    let runs = pair.runs(EngineKind::Maelstrom);
    control_runs::pair(spec, &runs, spec.seed, options, folder)
        .is_some_and(|[low, high]| are_apart(&pair.metrics(), &[&low], &[&high], REPAIRED))
}
