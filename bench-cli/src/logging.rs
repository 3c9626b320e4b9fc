//! `RUST_LOG`: a log of runs and processes on stderr, in addition to what `-v` and `-q` show.
//!
//! `RUST_LOG=info` logs runs as they start, end and are retried. `debug` adds every process that is started
//! or killed. All our crates log under the target `bench_cli`, so that one filter selects them.

use std::borrow::Cow;
use std::io::{self, Write};

use env_logger::{Builder, Env, Logger, Target};
use log::{Log, Metadata, Record};

/// Module prefixes, and the log targets that users' filters name for them. The first match applies.
const TARGETS: [(&str, &str); 5] = [
    ("bench_runner::process", "bench_cli::supervise"),
    ("bench_runner", "bench_cli"),
    ("bench_test", "bench_cli"),
    ("bench_sweep", "bench_cli"),
    ("bench_report", "bench_cli"),
];

/// Installs the logger, unless the process has one.
pub fn start() {
    let logger = Builder::from_env(Env::default().default_filter_or("off"))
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
        .build();
    let level = logger.filter();
    if log::set_boxed_logger(Box::new(Retargeted(logger))).is_ok() {
        log::set_max_level(level);
    }
}

fn target(module: &str) -> Cow<'_, str> {
    let renamed =
        |(prefix, target): &(&str, &str)| Some(format!("{target}{}", module.strip_prefix(prefix)?));
    TARGETS
        .iter()
        .find_map(renamed)
        .map_or(Cow::Borrowed(module), Cow::Owned)
}

struct Retargeted(Logger);

impl Log for Retargeted {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        self.0.enabled(
            &Metadata::builder()
                .level(metadata.level())
                .target(&target(metadata.target()))
                .build(),
        )
    }

    fn log(&self, record: &Record<'_>) {
        let target = target(record.target());
        self.0.log(
            &Record::builder()
                .level(record.level())
                .target(&target)
                .args(*record.args())
                .build(),
        );
    }

    fn flush(&self) {
        self.0.flush();
    }
}

/// Writes whole records to stderr without breaking the progress bars.
struct AboveBars;

impl Write for AboveBars {
    fn write(&mut self, record: &[u8]) -> io::Result<usize> {
        bench_runner::output::terminal::to_stderr(format_args!(
            "{}",
            String::from_utf8_lossy(record)
        ));
        Ok(record.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
