//! `--shard`: the part of a sweep's runs that this process executes.

use std::path::Path;
use std::process::ExitCode;
use std::str::FromStr;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use bench_analysis::Series;
use bench_analysis::plan::NextSteps;
use bench_analysis::warning::Warning;
use bench_data::record::csv_file;
use bench_data::spec::shard::Shard;
use bench_evidence::errln;
use bench_evidence::options::command_line::{CommandLine, Reader};
use bench_harness::plural;
use bench_sweep::campaign;
use bench_sweep::campaign::sweep::{CSV_FILE, End, Ended};
use bench_sweep::store::Snapshot;
use bench_sweep::supervise::stop::{Stop, StopSignal};

use super::local::LocalSweep;
use super::{SweepArgs, ending, measure};
use crate::cli::output::progress::Screen;
use crate::cli::signals::INTERRUPTED;

/// The value of `--shard`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ShardChoice {
    /// A shard that the user named.
    Given(Shard),
    /// Taken from the environment variables of Slurm or Kubernetes.
    Auto {
        /// The number of shards. If `None`, it comes from the environment too.
        count: Option<u32>,
    },
}

impl FromStr for ShardChoice {
    type Err = String;

    fn from_str(text: &str) -> Result<ShardChoice, String> {
        const AUTO: &str = "auto";
        match text.split_once('/') {
            None if text == AUTO => Ok(ShardChoice::Auto { count: None }),
            Some((index, count)) if index == AUTO => {
                // Validate the count by parsing `N/N`.
                let last: Shard = format!("{count}/{count}").parse()?;
                Ok(ShardChoice::Auto {
                    count: Some(last.count()),
                })
            }
            _ => text.parse().map(ShardChoice::Given),
        }
    }
}

impl ShardChoice {
    /// Returns the shard. For `auto`, fails if the scheduler's variables are missing or inconsistent.
    pub(super) fn resolve(self) -> anyhow::Result<Shard> {
        self.resolve_in(|name| std::env::var(name).ok())
    }

    fn resolve_in(self, variable: impl Fn(&str) -> Option<String>) -> anyhow::Result<Shard> {
        let count = match self {
            ShardChoice::Given(shard) => return Ok(shard),
            ShardChoice::Auto { count } => count,
        };
        if let Some(task) = number_in(&variable, "SLURM_ARRAY_TASK_ID")? {
            let first = number_in(&variable, "SLURM_ARRAY_TASK_MIN")?.unwrap_or(1);
            let last = number_in(&variable, "SLURM_ARRAY_TASK_MAX")?.unwrap_or(task);
            let tasks = number_in(&variable, "SLURM_ARRAY_TASK_COUNT")?;
            let shards = count
                .or(tasks)
                .context("SLURM_ARRAY_TASK_COUNT is not set")?;
            // A partial array, such as --array=3,7 or a single task, must not be mistaken for the whole
            // sweep.
            let is_whole = first <= 1 && last.checked_sub(first) == shards.checked_sub(1);
            ensure!(
                is_whole && (count.is_some() || shards > 1),
                "this job array has only a part of the sweep's tasks. For task {task}, give --shard {task}/{n}{number}, \
                 or --shard {}/{n} if the first task of the sweep was 0",
                task.saturating_add(1),
                n = count.map_or("N".to_owned(), |count| count.to_string()),
                number = if count.is_some() {
                    ""
                } else {
                    ", where N is the number of shards"
                },
            );
            return shard("SLURM_ARRAY_TASK_ID", task, first, shards);
        }
        const COMPLETION: &str = "JOB_COMPLETION_INDEX";
        let Some(index) = number_in(&variable, COMPLETION)? else {
            anyhow::bail!(
                "--shard auto finds neither SLURM_ARRAY_TASK_ID of a Slurm job array nor JOB_COMPLETION_INDEX of a \
                 Kubernetes indexed job; give --shard I/N"
            );
        };
        let count = count.context(
            "a Kubernetes indexed job does not say how many completions it has; give --shard auto/N, where N is \
             the job's .spec.completions",
        )?;
        shard(COMPLETION, index, 0, count)
    }
}

fn number_in(variable: impl Fn(&str) -> Option<String>, name: &str) -> anyhow::Result<Option<u32>> {
    let text = variable(name);
    text.map(|text| text.parse().with_context(|| format!("{name} is {text:?}")))
        .transpose()
}

/// Makes the runs of one `shard`. It has too few for plots, and many shards would be drawing at once.
pub(super) fn run(sweep: &LocalSweep, shard: Shard, args: &SweepArgs) -> anyhow::Result<ExitCode> {
    let LocalSweep {
        spec,
        options,
        commands,
        ..
    } = sweep;
    let mut screen = sweep.announce(args);
    if !wait_for_predecessor(&options.directory.join(CSV_FILE), &options.stop, &screen) {
        return Ok(ExitCode::from(INTERRUPTED));
    }

    let result = measure(spec, options, &mut screen, commands, |screen| {
        campaign::sweep::run(spec, options, screen)
    })?;
    if let Some(warning) = Warning::mixed_revisions(&Series::group(&result.records)) {
        errln!("warning: {warning}");
    }
    screen.note(&format!(
        "shard {shard}: {} in {}; {} puts the shards together",
        ending::done(&result),
        options.directory.display(),
        CommandLine::new("merge")
            .with_operand(&sweep.whole)
            .render(Reader::User)
    ));

    let end = if result.stopped {
        End::Interrupted
    } else {
        End::Finished
    };
    let ended = Ended { sweep: result, end };
    let stored = Snapshot::read(&options.directory)?;
    ending::exit_status(sweep, &stored, args, ended, &NextSteps::default())
}

/// In a Slurm job, waits while another process is writing this shard's CSV. Returns false if `stop` ended the
/// wait.
///
/// Slurm requeues a task when it loses contact with the task's machine, but the old task may still be running
/// there. The new task must wait instead of failing, because Slurm would not requeue it again.
fn wait_for_predecessor(csv: &Path, stop: &StopSignal, screen: &Screen) -> bool {
    const PAUSE: Duration = Duration::from_secs(1);
    if std::env::var_os("SLURM_JOB_ID").is_none() || !csv_file::is_being_written(csv) {
        return true;
    }
    screen.note("another process executes this shard; waiting until it ends");
    while csv_file::is_being_written(csv) {
        if stop.current() != Stop::No {
            return false;
        }
        std::thread::sleep(PAUSE);
    }
    true
}

/// Converts a scheduler's task number, counted from `first`, into a shard. Errors name `variable`.
fn shard(variable: &str, task: u32, first: u32, count: u32) -> anyhow::Result<Shard> {
    let index = task
        .checked_sub(first)
        .and_then(|index| index.checked_add(1));
    index
        .and_then(|index| Shard::new(index, count))
        .with_context(|| {
            format!(
                "{variable} is {task}, but the tasks of {} are {first} to {}",
                plural::count(count as usize, "shard"),
                first + (count - 1)
            )
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolve(choice: &str, variables: &[(&str, &str)]) -> Result<String, String> {
        let choice: ShardChoice = choice.parse().unwrap();
        let variable = |name: &str| {
            variables
                .iter()
                .find(|(known, _)| *known == name)
                .map(|(_, value)| (*value).to_owned())
        };
        choice
            .resolve_in(variable)
            .map(|shard| shard.to_string())
            .map_err(|error| error.to_string())
    }

    fn array<'a>(
        task: &'a str,
        first: &'a str,
        last: &'a str,
        count: &'a str,
    ) -> [(&'a str, &'a str); 4] {
        [
            ("SLURM_ARRAY_TASK_ID", task),
            ("SLURM_ARRAY_TASK_MIN", first),
            ("SLURM_ARRAY_TASK_MAX", last),
            ("SLURM_ARRAY_TASK_COUNT", count),
        ]
    }

    #[test]
    fn a_scheduler_says_which_shard_it_is() {
        assert_eq!(
            resolve("auto", &array("3", "1", "16", "16")).as_deref(),
            Ok("3/16")
        );
        assert_eq!(
            resolve("auto", &array("0", "0", "3", "4")).as_deref(),
            Ok("1/4")
        );
        assert_eq!(
            resolve("auto/8", &[("JOB_COMPLETION_INDEX", "7")]).as_deref(),
            Ok("8/8")
        );
        assert_eq!(
            resolve("2/3", &array("1", "1", "9", "9")).as_deref(),
            Ok("2/3")
        );
    }

    #[test]
    fn a_part_of_an_array_does_not_pass_for_all_of_it() {
        for part in [
            array("3", "3", "3", "1"),
            array("7", "1", "7", "2"),
            array("4", "2", "5", "4"),
        ] {
            assert!(
                resolve("auto", &part)
                    .unwrap_err()
                    .contains(&format!("--shard {}/N, where", part[0].1))
            );
        }
        // The first task, repeated alone, would execute the whole sweep.
        assert!(
            resolve("auto", &array("1", "1", "1", "1"))
                .unwrap_err()
                .contains("give --shard 1/N")
        );
        assert_eq!(
            resolve("auto/1", &array("1", "1", "1", "1")).as_deref(),
            Ok("1/1")
        );
        let one = resolve("auto/16", &array("3", "3", "3", "1")).unwrap_err();
        assert!(
            one.contains("For task 3, give --shard 3/16, or --shard 4/16 if the first"),
            "{one}"
        );
    }

    #[test]
    fn missing_numbers_are_asked_for() {
        assert!(
            resolve("auto", &[])
                .unwrap_err()
                .contains("neither SLURM_ARRAY_TASK_ID")
        );
        assert!(
            resolve("auto", &[("JOB_COMPLETION_INDEX", "7")])
                .unwrap_err()
                .contains("--shard auto/N")
        );
        assert!(
            resolve("auto/7", &[("JOB_COMPLETION_INDEX", "7")])
                .unwrap_err()
                .contains("JOB_COMPLETION_INDEX is 7, but the tasks of 7 shards are 0 to 6")
        );
        assert!(
            ["auto/0", "auto/x", "automatic"]
                .iter()
                .all(|text| text.parse::<ShardChoice>().is_err())
        );
    }
}
