//! Selects the constants that may be the batch timeout.

use std::ops::RangeInclusive;
use std::path::Path;

use bench_evidence::options::template::BATCH_TIMEOUT;

use crate::Source;
use crate::constant::Constant;
use crate::units::words;

/// A timer's period, as a multiple of the time that values wait for it. A value waits for a whole period at most, for
/// half of one on average, and for less if it takes the fastest of several routes.
const PERIOD_PER_WAIT: RangeInclusive<f64> = 0.8..=6.0;

impl Source {
    /// Lists the durations that could be the batch timeout.
    pub(crate) fn candidates(&self) -> Vec<&Constant> {
        self.free_constants()
            .filter(|constant| constant.is_candidate())
            .collect()
    }

    /// Lists the [candidates](Source::candidates), followed by the numbers in annotations whose unit is unknown.
    pub(super) fn candidates_with_annotations(&self) -> Vec<&Constant> {
        let mut candidates = self.candidates();
        candidates.extend(self.free_constants().filter(|constant| {
            constant.is_in_annotation
                && constant.bare_number().is_some()
                && !constant.is_candidate()
        }));
        candidates
    }

    /// Offers the numbers whose unit is unknown, on lines that may start a timer.
    pub(super) fn possible_timers(&self) -> Option<String> {
        const MAX_LISTED: usize = 6;

        let possible: Vec<&Constant> = self
            .free_constants()
            .filter(|constant| {
                constant.bare_number().is_some() && mentions_time(&self.code(constant, None))
            })
            .take(MAX_LISTED)
            .collect();
        let list = self.list(BATCH_TIMEOUT, &possible);
        (!list.is_empty()).then(|| {
            format!("If one of these numbers is the batch timeout, add its flag, followed by :ms or :s{list}")
        })
    }

    /// Lists the names and values of the whole numbers that `--param NAME=…` can vary, and that are not durations. A word
    /// of each name begins with one of `stems`, whose order is that of the list.
    pub fn counts_named_after(&self, stems: &[&str]) -> Vec<(&str, u64)> {
        let mut counts = Vec::new();
        for constant in self.free_constants() {
            if let Some(name) = constant.name.as_deref()
                && first_stem(name, stems).is_some()
                && let Some(number) = constant.bare_number()
                && number >= 2.0
                && number.fract() == 0.0
                && !constant.is_candidate()
                && is_definition(&self.code(constant, Some("{}")), name)
                && self.namesakes(name).len() == 1
            {
                counts.push((name, number as u64));
            }
        }
        counts.sort_by_key(|(name, _)| first_stem(name, stems));
        counts
    }

    /// Iterates over the constants of the node itself that no parameter varies.
    fn free_constants(&self) -> impl Iterator<Item = &Constant> {
        let is_excluded: Vec<bool> = self
            .files
            .iter()
            .map(|file| is_test_or_dependency(&file.path, &self.project.folder))
            .collect();
        self.constants
            .iter()
            .filter(move |constant| !is_excluded[constant.file] && !self.varies_constant(constant))
    }

    fn varies_constant(&self, constant: &Constant) -> bool {
        self.varied.iter().any(|varied| {
            varied.constant.file == constant.file && varied.constant.span == constant.span
        })
    }
}

/// Returns whether the placeholder `{}` in `line` is all that is assigned to `name`.
fn is_definition(line: &str, name: &str) -> bool {
    let before = line
        .trim_end_matches([';', ','])
        .strip_suffix("{}")
        .unwrap_or_default()
        .trim_end();
    before.ends_with(name)
        || before.ends_with(['=', ':'])
            && !before.contains(['<', '>', '!'])
            && !before.contains("==")
}

/// Returns the index of the first of `stems` with which a word of `name` begins.
fn first_stem(name: &str, stems: &[&str]) -> Option<usize> {
    let words = words(name);
    stems
        .iter()
        .position(|stem| words.iter().any(|word| word.starts_with(stem)))
}

fn mentions_time(line: &str) -> bool {
    const WORDS: [&str; 8] = [
        "sleep", "tick", "timer", "interval", "millis", "second", "schedule", "delay",
    ];
    let line = line.to_lowercase();
    WORDS.iter().any(|word| line.contains(word))
}

/// Returns whether `file` lies where Gradle, Maven or Mix keep tests and downloaded code, below `root`.
fn is_test_or_dependency(file: &Path, root: &Path) -> bool {
    file.ancestors()
        .take_while(|folder| !root.starts_with(folder))
        .any(|folder| {
            let is_of_mix = (folder.ends_with("deps") || folder.ends_with("test"))
                && folder.with_file_name("mix.exs").exists();
            is_of_mix || folder.ends_with("src/test")
        })
}

/// Returns the unit in which a number in an annotation explains the measured wait. A framework reads such a number, so
/// the code often does not show its unit.
pub(super) fn unit_from_wait(constant: &Constant, wait_ms: u64) -> Option<&'static str> {
    if !constant.is_in_annotation {
        return None;
    }

    let number = constant.bare_number()?;
    [("ms", 1.0), ("s", 1e3)]
        .into_iter()
        .find(|(_, unit_ms)| PERIOD_PER_WAIT.contains(&(number * unit_ms / wait_ms as f64)))
        .map(|(name, _)| name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::File;
    use crate::constant::scan;

    #[test]
    fn only_a_word_of_its_name_makes_a_count_a_fan_out() {
        for (name, expected) in [
            ("FANOUT", Some(0)),
            ("treeArity", Some(1)),
            ("ID_BITS", None),
            ("PARITY_BITS", None),
        ] {
            assert_eq!(first_stem(name, &["fan", "arity"]), expected, "{name}");
        }
    }

    #[test]
    fn the_measured_wait_gives_an_annotation_its_unit() {
        for (name, code, wait_ms, expected) in [
            ("a.py", "@jobs.every(300)", 170, Some("ms")),
            ("a.py", "@every(0.3)", 170, Some("s")),
            ("A.java", "@Scheduled(fixedRate = 300)", 170, Some("ms")),
            ("A.cs", "[Obsolete, Job(300)]", 170, Some("ms")),
            ("a.rs", "#[every(300)]", 170, Some("ms")),
            ("a.ex", "@gossip 300", 170, Some("ms")),
            ("a.py", "@batch_size(50)", 500, None),
            ("A.cs", "var x = sizes[Min(300)];", 170, None),
        ] {
            let constants = scan(&[File::new(name.into(), code.into()).unwrap()]);
            assert_eq!(unit_from_wait(&constants[0], wait_ms), expected, "{code}");
        }
    }
}
