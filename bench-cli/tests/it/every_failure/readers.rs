//! What each reader of a sweep's folder says, and which configurations it thereby recommends or passes.

use std::collections::BTreeSet;
use std::path::Path;

use bench_analysis::compare::CompareOptions;
use bench_analysis::conclusions::combined::{Combined, CombinedSweep};
use bench_analysis::gate::{self, Gate, Required};
use bench_analysis::{Conclusions, SweepRuns, View, conclude};
use bench_data::record::Metric;
use bench_evidence::options::command_line::Reader;
use bench_report::formats::terminal::{block, comparison, full, short};
use bench_report::formats::{html, markdown};
use bench_report::sentences::{failures, findings, unfinished};
use bench_report::{Sweep, SweepReport};
use bench_sweep::campaign::confirm;
use bench_sweep::campaign::sweep::StoredSweep;
use bench_sweep::store::gated_sweep;

use super::cluster::Configuration;
use super::commands::LIMITS;

const WIDTH: usize = 10_000;

/// The answer of each gate, with its name.
pub type Gates = [(&'static str, Gate); 3];

pub struct Folder {
    pub stored: StoredSweep,
    runs: SweepRuns,
}

pub struct Reading {
    pub reader: &'static str,
    pub text: String,
}

impl Folder {
    /// Returns the error message if the folder holds no readable sweep.
    pub fn read(path: &Path) -> Result<Folder, String> {
        let stored = StoredSweep::read(path).map_err(|error| format!("{error:#}"))?;
        Ok(Folder {
            runs: stored.runs().0,
            stored,
        })
    }

    fn conclusions(&self) -> Conclusions<'_> {
        conclude(&self.runs, View::new(&*LIMITS))
    }

    /// Returns the last screen of `sweep`, `merge` and `plot`.
    pub fn terminal(&self) -> Reading {
        self.terminal_of(&self.conclusions())
    }

    /// Returns [`Folder::terminal`] and [`Folder::gates`], from the same conclusions.
    pub fn terminal_and_gates(&self, baseline: &Folder) -> (Reading, Gates) {
        let conclusions = self.conclusions();
        (
            self.terminal_of(&conclusions),
            self.gates_of(&conclusions, baseline),
        )
    }

    fn terminal_of(&self, conclusions: &Conclusions<'_>) -> Reading {
        let text = short::render(conclusions, Path::new("out"), WIDTH);
        let name = self
            .stored
            .csv
            .parent()
            .and_then(Path::file_name)
            .unwrap()
            .to_str()
            .unwrap();
        Reading {
            reader: "the terminal",
            text: text.replace(name, "out"),
        }
    }

    /// Returns the terminal with `-v`, `summary.md` and `report.html`.
    pub fn reports(&self) -> [Reading; 3] {
        let conclusions = self.conclusions();
        let mut verbose = full::render(&conclusions, Path::new("out"), WIDTH);
        verbose.extend(
            findings::all(&conclusions, None)
                .iter()
                .map(|answer| answer.to_text(WIDTH, None, Reader::Anyone)),
        );
        verbose += &block::for_report(&conclusions, WIDTH);
        let StoredSweep { records, spec, .. } = &self.stored;
        let sweep = Sweep {
            records,
            spec: spec.as_ref(),
            axis: None,
            limits: &*LIMITS,
        };
        let report = SweepReport {
            title: "out",
            folder: "out",
            csv: "sweep.csv",
            sweep,
            pictures: &[],
            fits: None,
            change: None,
            progress: None,
        };
        let page = html::report::render(&report, &conclusions).replace('\u{a0}', " ");
        [
            Reading {
                reader: "-v",
                text: verbose,
            },
            Reading {
                reader: "summary.md",
                text: markdown::summary::render(&conclusions, None),
            },
            Reading {
                reader: "report.html",
                text: page,
            },
        ]
    }

    /// Returns the answers of `--fail-if` with a threshold and with `unmet`, and of `--fail-on-regression`.
    pub fn gates(&self, baseline: &Folder) -> Gates {
        self.gates_of(&self.conclusions(), baseline)
    }

    fn gates_of(&self, conclusions: &Conclusions<'_>, baseline: &Folder) -> Gates {
        let before = gated_sweep("baseline", &baseline.stored, &baseline.runs);
        let after = gated_sweep("out", &self.stored, &self.runs);
        let [threshold, unmet] = ["msgs_per_op > 1000", "unmet"].map(|condition| {
            (
                condition,
                gate::conditions(&after, &[condition.parse().unwrap()], conclusions),
            )
        });
        let question = (&CompareOptions::default(), &LIMITS[..]);
        let regression = gate::regression(&before, &[after], question, Required::All).remove(0);
        [threshold, unmet, ("--fail-on-regression", regression)]
    }

    /// Returns what `compare` and `plot out rival` say, and this sweep's configuration if it is ranked first.
    pub fn beside(&self, rival: &Folder) -> (Reading, Option<Configuration>) {
        let parts = [("out", self), ("rival", rival)].map(|(label, folder)| CombinedSweep {
            today: bench_analysis::Today::UNCHANGED,
            label,
            runs: &folder.runs,
            axis: None,
        });
        let combined = Combined::new(&parts, View::new(&*LIMITS));
        let mut text = comparison::rankings(&combined.rankings(), WIDTH);
        text.extend(failures::in_short("out", Path::new("out"), &self.runs));
        text.extend(unfinished::sentence("out", &combined.conclusions()[0].1));
        let rankings = combined.rankings();
        let winner = rankings[0]
            .winner(Metric::MsgsPerOp)
            .filter(|winner| winner.sweep == "out");
        (
            Reading {
                reader: "plot a b",
                text,
            },
            winner.map(|winner| Configuration::of(&winner.runs[0].run)),
        )
    }

    /// Lists the configurations that `confirm` would repeat.
    pub fn to_confirm(&self) -> Vec<Configuration> {
        let chosen = confirm::recommended(&self.stored, &self.conclusions()).unwrap_or_default();
        chosen
            .iter()
            .map(|(_, runs)| Configuration::of(&runs[0].run))
            .collect()
    }

    pub fn lists(&self, configuration: Configuration) -> bool {
        self.stored
            .records
            .iter()
            .any(|row| Configuration::of(&row.run) == configuration)
    }
}

const AS_IT_IS: Configuration = Configuration {
    timeout_ms: None,
    has_batcher: false,
    is_on_tree: false,
    has_partitions: false,
};

impl Reading {
    /// Lists the configurations that its sentences recommend.
    pub fn recommended(&self) -> BTreeSet<Configuration> {
        let mut recommended = BTreeSet::new();
        for words in [" with a batch timeout of ", " with your batch timeout of "] {
            recommended.extend(
                self.timeouts_after(words)
                    .map(|(timeout_ms, _)| Configuration {
                        timeout_ms,
                        ..AS_IT_IS
                    }),
            );
        }
        for (timeout_ms, _) in self.timeouts_after("one message every ") {
            recommended.insert(Configuration {
                timeout_ms,
                has_batcher: true,
                ..AS_IT_IS
            });
        }

        let has_batcher = ["with a batcher", "if your node batched", "batched every"]
            .iter()
            .any(|words| self.text.contains(words));
        for (timeout_ms, rest) in self.timeouts_after("per node, batching every ") {
            if rest.starts_with(" ms, the node would meet") {
                recommended.insert(Configuration {
                    timeout_ms,
                    has_batcher,
                    is_on_tree: true,
                    ..AS_IT_IS
                });
            }
        }
        recommended
    }

    /// Lists the configurations that its sentences recommend, or that a row of a table passes.
    pub fn passed(&self) -> BTreeSet<Configuration> {
        let mut passed = self.recommended();
        for row in self.text.lines().filter(|line| {
            [" passed", " would pass"]
                .iter()
                .any(|verdict| line.trim_end_matches([' ', '|', '★']).ends_with(verdict))
        }) {
            let timeout_ms = row.split_whitespace().find_map(|cell| cell.parse().ok());
            passed.insert(Configuration {
                timeout_ms,
                has_batcher: row.contains("with a batcher") || row.contains(" would pass"),
                ..AS_IT_IS
            });
        }
        passed
    }

    /// Lists the configurations whose rows have a star.
    pub fn starred(&self) -> BTreeSet<Configuration> {
        let rows = self
            .text
            .lines()
            .filter(|line| line.trim_end().ends_with('★'));
        Reading {
            reader: self.reader,
            text: rows.collect::<Vec<_>>().join("\n"),
        }
        .passed()
    }

    /// Iterates over the numbers that follow `words`, each with the text after it.
    fn timeouts_after(&self, words: &'static str) -> impl Iterator<Item = (Option<u64>, &str)> {
        self.text.split(words).skip(1).filter_map(|rest| {
            let (number, rest) = rest.split_at(rest.find(|letter: char| !letter.is_ascii_digit())?);
            Some((Some(number.parse().ok()?), rest))
        })
    }
}
