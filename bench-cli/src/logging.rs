//! `RUST_LOG`: a log of runs and processes on stderr, in addition to what `-v` and `-q` show.
//!
//! `RUST_LOG=info` logs runs as they start, end and are retried. `debug` adds every process that is started
//! or killed. Each record names the module that has written it.

use std::io::{self, Write};

use env_logger::{Builder, Env, Target};

/// Installs the logger, unless the process has one.
pub fn start() {
    let _ = Builder::from_env(Env::default().default_filter_or("off"))
        .format(|out, record| {
            let time = jiff::Timestamp::now().strftime("%Y-%m-%dT%H:%M:%S%.3fZ");
            writeln!(
                out,
                "{time} {:5} {}: {}",
                record.level(),
                record.target(),
                record.args()
            )
        })
        .target(Target::Pipe(Box::new(AboveBars)))
        .try_init();
}

/// Writes whole records to stderr without breaking the progress bars.
struct AboveBars;

impl Write for AboveBars {
    fn write(&mut self, record: &[u8]) -> io::Result<usize> {
        bench_evidence::output::terminal::to_stderr(format_args!(
            "{}",
            String::from_utf8_lossy(record)
        ));
        Ok(record.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
