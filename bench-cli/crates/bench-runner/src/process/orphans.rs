//! Orphans: processes that have outlived their run. A mark in their environment identifies them.
//!
//! A run's process groups are killed when the run ends, or by [`super::guard`] if this process is killed.
//! Both miss a process that has left its group. If the guard is killed too, cleanup must wait for the next
//! start, and a PID file would be unsafe by then, because PIDs are reused.
//!
//! So each process of a run has an environment variable, the mark, which its children inherit. The mark names
//! the supervising process and the run's directory. A marked process is an orphan if its run has ended or its
//! supervisor is dead.
//!
//! Only Linux exposes the environments of processes. Elsewhere no orphan is found, and the mark only tells a
//! run that a sweep supervises it.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::fs;
use std::io::Read as _;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

use crate::system::procfs;

/// The environment variable that holds the mark: the supervisor's [`identity`], a space, and the run's path.
pub const VARIABLE: &str = "BENCH_CLI_RUN";

const USUAL_ENVIRONMENT_BYTES: usize = 1 << 14;

/// Returns the environment variable that marks a process as part of the run in `directory`, supervised by
/// this process.
///
/// Returns `None` if this process is itself marked, so that children inherit its mark.
pub fn mark(directory: &Path) -> Option<(&'static str, OsString)> {
    if is_marked() {
        return None;
    }
    let this = std::process::id();
    let mut mark = OsString::from(identity(this).unwrap_or_else(|| this.to_string()) + " ");
    mark.push(std::path::absolute(directory).ok()?);
    Some((VARIABLE, mark))
}

/// Returns whether this process belongs to a run that another process, such as a sweep, supervises.
pub fn is_marked() -> bool {
    std::env::var_os(VARIABLE).is_some()
}

/// Kills the orphans of the completed run in `directory`, which this process has supervised.
pub fn end_run(directory: &Path) {
    let (Some(this), Ok(directory)) =
        (identity(std::process::id()), std::path::absolute(directory))
    else {
        return;
    };
    let killed = end_all(|supervisor, of| supervisor == this && of.starts_with(&directory));
    if killed > 0 {
        log::warn!(
            "left by the run in {}, and killed: {killed}",
            directory.display()
        );
    }
}

/// Kills the processes of all runs of `supervisor`, the [`identity`] of a process that is exiting or dead.
pub(crate) fn end_all_of(supervisor: &str) {
    end_all(|other, _| other == supervisor);
}

/// Returns the mark of the compilers and other tools that this process starts. They belong to no run, so that a
/// build server may outlive this process.
pub fn mark_of_tools() -> (&'static str, String) {
    (VARIABLE, format!("{} tools", supervisor_of_tools()))
}

/// Kills the processes that have the [`mark_of_tools`].
pub fn end_tools() {
    end_all_of(&supervisor_of_tools());
}

fn supervisor_of_tools() -> String {
    format!("tools:{}", identity(std::process::id()).unwrap_or_default())
}

/// Kills the orphans of runs in or below `folder` whose supervisors are dead. If there were any, returns a
/// sentence for the user.
pub fn end(folder: &Path) -> Option<String> {
    let below = std::path::absolute(folder).ok()?;
    let killed =
        end_all(|supervisor, directory| directory.starts_with(&below) && is_dead(supervisor));
    let processes = if killed == 1 { "process" } else { "processes" };
    let text = format!(
        "ended {killed} {processes} that an earlier, killed run in {} had left behind",
        folder.display()
    );
    (killed > 0).then_some(text)
}

/// Returns `pid:start-time:pid-namespace`, which identifies a live process despite PID reuse and containers.
/// The string contains no spaces. Returns `None` if the process has exited, or outside Linux.
pub(crate) fn identity(process: u32) -> Option<String> {
    let stat = fs::read_to_string(procfs()?.join(format!("{process}/stat"))).ok()?;
    // The command name, in parentheses, may contain any character. The state follows it, and the start time
    // is field 22.
    let mut fields = stat.rsplit_once(") ")?.1.split(' ');
    let has_ended = ["Z", "X"].contains(&fields.next()?);
    if has_ended {
        return None;
    }
    let started = fields.nth(18)?;
    Some(format!("{process}:{started}:{}", namespace()?))
}

fn namespace() -> Option<String> {
    fs::read_link(procfs()?.join("self/ns/pid"))
        .ok()?
        .into_os_string()
        .into_string()
        .ok()
}

/// Returns whether the process with this [`identity`] is dead. Assumes that it is alive if it belongs to
/// another PID namespace.
fn is_dead(supervisor: &str) -> bool {
    let process = supervisor
        .split(':')
        .next()
        .and_then(|number| number.parse().ok());
    namespace().is_some_and(|namespace| supervisor.ends_with(&namespace))
        && process.and_then(identity).as_deref() != Some(supervisor)
}

/// Lists the marked processes for whose supervisor and run directory `is_over` returns true.
fn orphans(is_over: &impl Fn(&str, &Path) -> bool) -> Vec<Pid> {
    let Some(procfs) = procfs() else {
        return Vec::new();
    };
    let mut environment = Vec::with_capacity(USUAL_ENVIRONMENT_BYTES);
    let is_orphan = |process: &Pid| {
        read_unsized(
            &procfs.join(format!("{}/environ", process.as_raw_nonzero())),
            &mut environment,
        );
        let mut variables = environment.split(|&byte| byte == 0);
        let mark =
            variables.find_map(|entry| entry.strip_prefix(VARIABLE.as_bytes())?.strip_prefix(b"="));
        let mark = mark
            .and_then(|mark| mark.split_at_checked(mark.iter().position(|&byte| byte == b' ')?));
        mark.is_some_and(|(supervisor, directory)| {
            is_over(
                &String::from_utf8_lossy(supervisor),
                Path::new(OsStr::from_bytes(&directory[1..])),
            )
        })
    };
    let entries = fs::read_dir(procfs).into_iter().flatten().flatten();
    let numbers = entries.filter_map(|entry| {
        entry
            .file_name()
            .to_str()?
            .parse()
            .ok()
            .and_then(Pid::from_raw)
    });
    numbers.filter(is_orphan).collect()
}

/// Reads a procfs file into `bytes`, ignoring errors. Such files report a size of 0, so [`fs::read`] would start with a
/// tiny buffer and need several system calls.
fn read_unsized(path: &Path, bytes: &mut Vec<u8>) {
    bytes.clear();
    let _ = fs::File::open(path).and_then(|file| file.take(u64::MAX).read_to_end(bytes));
}

/// Kills the processes that [`orphans`] finds, including any that they fork meanwhile. Returns their number.
fn end_all(is_over: impl Fn(&str, &Path) -> bool) -> usize {
    /// Retry for about a second, since a process that is blocked on disk I/O does not die at once.
    const ROUNDS: u32 = 100;
    const PAUSE: Duration = Duration::from_millis(10);
    let mut killed = BTreeSet::new();
    for _ in 0..ROUNDS {
        let left = orphans(&is_over);
        if left.is_empty() {
            break;
        }
        for process in left {
            let _ = kill_process(process, Signal::KILL);
            killed.insert(process.as_raw_nonzero());
        }
        std::thread::sleep(PAUSE);
    }
    killed.len()
}

#[cfg(test)]
mod tests {
    use std::process::{Child, Command, Stdio};

    use super::*;

    fn sleeper(supervisor: &str, directory: &Path) -> Child {
        let mark = format!("{supervisor} {}", directory.display());
        Command::new("sleep")
            .arg("1000")
            .env(VARIABLE, mark)
            .stdin(Stdio::null())
            .spawn()
            .unwrap()
    }

    #[test]
    fn runs_are_marked_on_every_system() {
        let (_, mark) = mark(Path::new("/runs/1")).unwrap();
        assert!(mark.to_string_lossy().ends_with(" /runs/1"), "{mark:?}");
    }

    #[test]
    #[cfg_attr(
        not(all(target_os = "linux", not(feature = "portable"))),
        ignore = "marks cannot be read"
    )]
    fn only_processes_without_a_supervisor_are_killed_and_only_below_the_folder() {
        let folder = tempfile::tempdir().unwrap();
        let this = identity(std::process::id()).unwrap();
        assert!(!is_dead(&this));
        let [number, started, namespace] = this.splitn(3, ':').collect::<Vec<_>>()[..] else {
            panic!("{this}")
        };
        // This process reuses the number of the dead supervisor.
        let dead = format!("{number}:{started}0:{namespace}");
        let run = folder.path().join("runs/où ça/1 2");
        let mut others = [
            sleeper(&this, &run),
            // A supervisor with the same PID in another namespace, as in a container.
            sleeper(&format!("{number}:{started}0:pid:[1]"), &run),
            sleeper(&dead, &folder.path().with_extension("other")),
        ];
        let mut orphans = [sleeper(&dead, &run), sleeper(&dead, &run)];
        // A child carries its mark only after exec.
        let of_dead = |supervisor: &str, directory: &Path| {
            directory.starts_with(folder.path()) && is_dead(supervisor)
        };
        while super::orphans(&of_dead).len() < orphans.len() {
            std::thread::yield_now();
        }
        let said = end(folder.path()).expect("orphans");
        assert!(said.starts_with("ended 2 processes that"), "{said}");
        for child in &mut orphans {
            assert!(!child.wait().unwrap().success());
        }
        for child in &mut others {
            assert_eq!(child.try_wait().unwrap(), None);
            child.kill().unwrap();
            child.wait().unwrap();
        }
    }
}
