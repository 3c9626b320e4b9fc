//! Runs a program under the simulated clock until it ends: `simulate sleep 3600` takes no time.
//!
//! Exits with the program's status, or with 128 plus the signal that killed it. Like `timeout`, it keeps 124
//! to 127 for failures of its own.

use std::io::{self, Write as _};
use std::process::{Command, ExitCode, ExitStatus};

use simtime::{Program, SimulationError, Stream};

const USAGE: u8 = 2;
const STUCK: u8 = 124;
const NOT_SIMULATED: u8 = 125;
const NOT_STARTED: u8 = 127;

fn main() -> ExitCode {
    let mut args = std::env::args_os().skip(1);
    let Some(path) = args.next() else {
        eprintln!("usage: simulate PROGRAM [ARGS...]");
        return ExitCode::from(USAGE);
    };
    let mut command = Command::new(&path);
    command.args(args);
    let (message, code) = match simulate(command) {
        Ok(Some(status)) => return exit_code(status),
        Ok(None) => ("stuck".to_owned(), STUCK),
        Err(SimulationError::NotSimulated(reason)) => {
            (format!("not simulated: {reason}"), NOT_SIMULATED)
        }
        Err(error) => (
            format!("cannot run {}: {error}", path.to_string_lossy()),
            NOT_STARTED,
        ),
    };
    eprintln!("{message}");
    ExitCode::from(code)
}

/// Jumps from deadline to deadline until the program ends. Returns `None` if nothing can ever wake it.
fn simulate(command: Command) -> Result<Option<ExitStatus>, SimulationError> {
    let mut now = 0;
    let mut program = Program::start(command, now, 1, false)?;
    loop {
        for output in program.run(now)? {
            // The exit status still matters after a reader such as `head` has gone.
            let _ = match output.stream {
                Stream::Stdout => io::stdout()
                    .write_all(&output.bytes)
                    .and_then(|()| io::stdout().flush()),
                Stream::Stderr => io::stderr().write_all(&output.bytes),
            };
        }
        match (program.status(), program.next_deadline()) {
            (None, Some(deadline)) => now = deadline,
            (status, _) => return Ok(status),
        }
    }
}

/// Encodes a status as a shell does.
fn exit_code(status: ExitStatus) -> ExitCode {
    let code = status.code();
    #[cfg(unix)]
    let code =
        code.or(std::os::unix::process::ExitStatusExt::signal(&status).map(|signal| 128 + signal));
    code.and_then(|code| u8::try_from(code).ok())
        .map_or(ExitCode::FAILURE, ExitCode::from)
}
