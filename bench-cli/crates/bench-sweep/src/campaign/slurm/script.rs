//! Generates the Slurm batch scripts of a sweep.

use std::fmt::Write as _;
use std::path::PathBuf;

use bench_data::spec::file::SPEC_FILE;
use bench_evidence::options::shell;

use super::SlurmPaths;

/// The inputs for generating a sweep's batch scripts.
#[derive(Clone, Debug)]
pub struct Scripts {
    /// The absolute path of the sweep's folder.
    pub folder: PathBuf,
    /// The directory against which relative paths in the spec are resolved.
    pub working_directory: PathBuf,
    /// The absolute path of bench-cli.
    pub program: PathBuf,
    /// The number of shards.
    pub shards: u32,
    /// The `sbatch` options for both jobs. Each entry is an option followed by its values.
    pub options: Vec<Vec<String>>,
    /// Flags for `bench-cli sweep`, in addition to `--spec`, `--out` and `--shard`.
    pub sweep_flags: Vec<String>,
    /// Flags for `bench-cli merge`.
    pub merge_flags: Vec<String>,
}

impl Scripts {
    /// Returns the script of a job array that executes the shards with the given numbers.
    pub fn array(&self, numbers: &[u32]) -> String {
        let mut text = self.head(
            "Each task executes one shard. A task that Slurm starts again resumes its shard where it stopped.",
            "sweep",
            "shard-%a.log",
            Some("--requeue"),
        );
        let _ = writeln!(text, "#SBATCH --array={}", ranges(numbers));
        let spec = self.folder.join(SPEC_FILE).display().to_string();
        let words = [
            vec!["sweep".to_owned(), "--spec".to_owned(), spec],
            self.sweep_flags.clone(),
        ]
        .concat();
        let _ = writeln!(
            text,
            "\nexec {} {} --out {} --shard \"$SLURM_ARRAY_TASK_ID/{}\"",
            shell::path(&self.program),
            shell::join(&words),
            shell::path(&self.folder),
            self.shards
        );
        text
    }

    /// Returns the script that merges the shards.
    pub fn merge(&self) -> String {
        let mut text = self.head(
            "Merges the shards after all tasks have ended.",
            "merge",
            "merge.log",
            None,
        );
        let words = [
            vec!["merge".to_owned(), self.folder.display().to_string()],
            self.merge_flags.clone(),
        ];
        let _ = writeln!(
            text,
            "\nexec {} {}",
            shell::path(&self.program),
            shell::join(&words.concat())
        );
        text
    }

    /// Returns the shebang and `#SBATCH` lines of a script. The user's options come last, so that they take
    /// precedence.
    fn head(&self, purpose: &str, job: &str, log: &str, more: Option<&str>) -> String {
        let name = self
            .folder
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned();
        let mut text = format!("#!/bin/bash\n# Written by bench-cli sweep --on slurm. {purpose}\n");
        // Escape `%`, since Slurm expands patterns such as `%a` in the log path.
        let logs = SlurmPaths(&self.folder)
            .slurm()
            .display()
            .to_string()
            .replace('%', "%%");
        let own = [
            format!("--job-name={job}-{name}"),
            format!("--chdir={}", self.working_directory.display()),
            format!("--output={logs}/{log}"),
            "--open-mode=append".to_owned(),
        ];
        let own = own
            .into_iter()
            .chain(more.map(str::to_owned))
            .map(|option| vec![option]);
        for option in own.chain(self.options.iter().cloned()) {
            let _ = writeln!(text, "#SBATCH {}", shell::join(&option));
        }
        text
    }
}

/// Formats ascending numbers for `--array`, such as `1-3,7`.
pub(crate) fn ranges(numbers: &[u32]) -> String {
    let runs = numbers.chunk_by(|a, b| a + 1 == *b);
    let shown = runs.map(|run| match run {
        [only] => only.to_string(),
        [first, .., last] => format!("{first}-{last}"),
        [] => String::new(),
    });
    shown.collect::<Vec<_>>().join(",")
}

/// Converts environment variables such as `SBATCH_ACCOUNT` into `sbatch` options. `variable` returns the
/// value of the environment variable with the given name.
pub fn defaults(variable: impl Fn(&str) -> Option<String>) -> Vec<Vec<String>> {
    const OPTIONS: [(&str, &str); 8] = [
        ("SLURM_CLUSTERS", "clusters"),
        ("SBATCH_CLUSTERS", "clusters"),
        ("SBATCH_ACCOUNT", "account"),
        ("SBATCH_PARTITION", "partition"),
        ("SBATCH_QOS", "qos"),
        ("SBATCH_RESERVATION", "reservation"),
        ("SBATCH_CONSTRAINT", "constraint"),
        ("SBATCH_TIMELIMIT", "time"),
    ];
    let chosen = OPTIONS.iter().filter_map(|(name, option)| {
        Some((option, variable(name).filter(|value| !value.is_empty())?))
    });
    chosen
        .map(|(option, value)| vec![format!("--{option}={value}")])
        .collect()
}

/// Splits the value of `--sbatch` into options. Each is a word that starts with a hyphen, followed by its
/// values.
///
/// # Errors
/// If the quotes are not closed, the first word is not an option, or an option is one that the sweep sets.
pub fn options(text: &str) -> Result<Vec<Vec<String>>, String> {
    const OWN: [(&str, &str); 4] = [
        ("--array", "-a"),
        ("--dependency", "-d"),
        ("--output", "-o"),
        ("--chdir", "-D"),
    ];
    let words =
        shlex::split(text).ok_or_else(|| format!("{text:?} has a quote that is not closed"))?;
    let mut options: Vec<Vec<String>> = Vec::new();
    for word in words {
        match options.last_mut() {
            _ if word.starts_with('-') => options.push(vec![word]),
            Some(option) => option.push(word),
            None => {
                return Err(format!(
                    "{word:?} is not an option; use --NAME=VALUE, such as --time=2:00:00"
                ));
            }
        }
    }
    let own = options.iter().find_map(|option| {
        OWN.iter()
            .find(|(long, short)| is_option(&option[0], long, short))
    });
    match own {
        Some((long, _)) => Err(format!("the sweep sets {long} itself; leave it out")),
        None => Ok(options),
    }
}

/// Returns whether `word` names the option `long` or `short`. sbatch accepts values attached to short options (`-a1-4`),
/// and abbreviated long options (`--chd`).
fn is_option(word: &str, long: &str, short: &str) -> bool {
    if word.starts_with("--") {
        long.starts_with(word.split('=').next().unwrap_or(word))
    } else {
        word.starts_with(short)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_is_readable_and_complete() {
        let scripts = Scripts {
            folder: "/data/my 5% sweep".into(),
            working_directory: "/data".into(),
            program: "/opt/bench-cli".into(),
            shards: 16,
            options: options("--partition=short -t 2:00:00").unwrap(),
            sweep_flags: vec!["--keep".to_owned(), "failed".to_owned()],
            merge_flags: Vec::new(),
        };
        assert_eq!(
            scripts.array(&[1, 2, 3, 7]),
            "#!/bin/bash\n\
             # Written by bench-cli sweep --on slurm. Each task executes one shard. A task that Slurm starts again resumes \
             its shard where it stopped.\n\
             #SBATCH '--job-name=sweep-my 5% sweep'\n\
             #SBATCH --chdir=/data\n\
             #SBATCH '--output=/data/my 5%% sweep/slurm/shard-%a.log'\n\
             #SBATCH --open-mode=append\n\
             #SBATCH --requeue\n\
             #SBATCH --partition=short\n\
             #SBATCH -t 2:00:00\n\
             #SBATCH --array=1-3,7\n\
             \n\
             exec /opt/bench-cli sweep --spec '/data/my 5% sweep/sweep.toml' --keep failed --out '/data/my 5% sweep' --shard \
             \"$SLURM_ARRAY_TASK_ID/16\"\n"
        );
        assert!(
            scripts
                .merge()
                .ends_with("\nexec /opt/bench-cli merge '/data/my 5% sweep'\n")
        );
    }

    #[test]
    fn options_are_the_users_except_those_of_the_sweep() {
        for (own, name) in [
            ("--array=1-4", "--array"),
            ("-a1-4", "--array"),
            ("--time=10 -D /x", "--chdir"),
            ("--chd=/x", "--chdir"),
            ("-o/x", "--output"),
        ] {
            assert_eq!(
                options(own).unwrap_err(),
                format!("the sweep sets {name} itself; leave it out")
            );
        }
        assert!(options("--deadline=now+1hour --oversubscribe -A me --no-requeue").is_ok());
        assert!(
            options("short")
                .unwrap_err()
                .contains("\"short\" is not an option")
        );
        assert!(options("--comment='a").unwrap_err().contains("not closed"));
        assert_eq!(options("").unwrap(), Vec::<Vec<String>>::new());
    }
}
