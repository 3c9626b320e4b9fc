//! Recognises a program that only shares Maelstrom's name, such as the arcade game in Debian's package `maelstrom`.

use std::collections::BTreeMap;
use std::io::{self};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use bench_runner::program::is_native;
use rustix::process::{Pid, Signal, kill_process_group};

use super::locate::Launcher;

/// Another program rejects its arguments at once. One that takes longer may be a compiled wrapper that loads Maelstrom.
const MAX_REFUSAL_TIME: Duration = Duration::from_secs(2);

/// Returns whether `program` is native and refuses `test --help`. A script need not know that flag.
pub(super) fn is_other_program(program: &Path) -> bool {
    /// A command looks for Maelstrom many times, and must find the same one each time.
    static ANSWERS: Mutex<BTreeMap<PathBuf, bool>> = Mutex::new(BTreeMap::new());

    let mut answers = ANSWERS.lock().unwrap_or_else(PoisonError::into_inner);
    *answers
        .entry(program.to_owned())
        .or_insert_with(|| is_native(program) && refuses_help(program).unwrap_or(true))
}

fn refuses_help(program: &Path) -> io::Result<bool> {
    let mut child = Launcher::from_program(program.to_owned())
        .help()
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .process_group(0)
        .spawn()?;

    let deadline = Instant::now() + MAX_REFUSAL_TIME;
    loop {
        if let Some(status) = child.try_wait()? {
            return Ok(!status.success());
        }
        if Instant::now() >= deadline {
            break;
        }
        std::thread::sleep(Duration::from_millis(5));
    }

    // The group is gone if the program has just exited.
    let _ = kill_process_group(Pid::from_child(&child), Signal::KILL);
    child.wait()?;
    Ok(false)
}
