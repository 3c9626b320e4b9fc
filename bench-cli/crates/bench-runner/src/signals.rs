//! Signals that end a run.

use std::io;
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock, OnceLock};
use std::time::Duration;

use bench_evidence::error::RunError;
use rustix::process::Signal;
use signal_hook::flag;
use signal_hook::iterator::Signals;

/// Added to a signal's number to give the exit status of a process that the signal killed, as in shells.
pub const SIGNAL_EXIT_BASE: i32 = 128;

/// The signals that end a run: Ctrl-C, a request to end, and the loss of the terminal.
const SIGNALS: [Signal; 3] = [Signal::INT, Signal::TERM, Signal::HUP];

/// State shared with the signal handlers. The handlers stay installed, because removing one would leave its
/// signal ignored.
#[derive(Debug, Default)]
struct Flags {
    /// Whether signals take their default action and terminate this process. True between runs.
    default_applies: Arc<AtomicBool>,
    /// The number of the last signal, or 0.
    arrived: Arc<AtomicUsize>,
    /// The number of live [`CaughtSignals`] guards.
    holders: AtomicUsize,
    /// Whether a guard has returned a signal to its holder.
    was_seen: AtomicBool,
}

/// Whether the signal handlers are installed. [`FLAGS`] cannot be used to check this, because the first
/// access to it installs them.
static IS_CATCHING: AtomicBool = AtomicBool::new(false);

/// Whether the process has a handler of its own, so that signals never take their default action.
static HAS_OWN_HANDLER: AtomicBool = AtomicBool::new(false);

/// Whether [`clean_up_before_exit`] has replaced the default action.
static CLEANS_UP: AtomicBool = AtomicBool::new(false);

static IS_HUP_IGNORED: OnceLock<bool> = OnceLock::new();

static FLAGS: LazyLock<io::Result<Flags>> = LazyLock::new(|| {
    let flags = Flags::default();
    let keeps_ignoring_hup = IS_HUP_IGNORED.get() == Some(&true);
    for signal in SIGNALS.map(Signal::as_raw) {
        if signal == Signal::HUP.as_raw() && keeps_ignoring_hup {
            continue;
        }
        flag::register_conditional_default(signal, Arc::clone(&flags.default_applies))?;
        flag::register_usize(signal, Arc::clone(&flags.arrived), signal as usize)?;
    }
    Ok(flags)
});

/// A guard that records SIGINT, SIGTERM and SIGHUP instead of letting them terminate this process.
///
/// Guards nest, so a caller can hold one across many runs.
pub struct CaughtSignals(&'static Flags);

impl CaughtSignals {
    /// Starts catching the signals. Fails if the handlers cannot be installed.
    pub fn catch() -> io::Result<CaughtSignals> {
        let flags = FLAGS
            .as_ref()
            .map_err(|error| io::Error::from(error.kind()))?;
        if flags.holders.fetch_add(1, Ordering::SeqCst) == 0 {
            flags.arrived.store(0, Ordering::SeqCst);
            flags.default_applies.store(false, Ordering::SeqCst);
        }
        IS_CATCHING.store(true, Ordering::SeqCst);
        Ok(CaughtSignals(flags))
    }

    /// Returns the most recently caught signal.
    pub fn arrived(&self) -> Option<Signal> {
        let signal = Signal::from_named_raw(self.0.arrived.load(Ordering::SeqCst) as i32)?;
        self.0.was_seen.store(true, Ordering::SeqCst);
        Some(signal)
    }
}

/// Returns whether a [`CaughtSignals`] guard is alive and has caught a signal.
pub fn has_arrived() -> bool {
    IS_CATCHING.load(Ordering::SeqCst)
        && FLAGS.as_ref().is_ok_and(|flags| {
            flags.holders.load(Ordering::SeqCst) > 0 && flags.arrived.load(Ordering::SeqCst) != 0
        })
}

/// Declares that the caller handles the signals from now on, so that they no longer end the process between runs.
pub fn take_over() {
    HAS_OWN_HANDLER.store(true, Ordering::SeqCst);
    if IS_CATCHING.load(Ordering::SeqCst)
        && let Ok(flags) = FLAGS.as_ref()
    {
        flags.default_applies.store(false, Ordering::SeqCst);
    }
}

/// Runs `work`, which starts tools such as compilers, and fails with [`RunError::Interrupted`] after a signal.
pub fn interruptible<T>(work: impl FnOnce() -> anyhow::Result<T>) -> anyhow::Result<T> {
    let caught = CaughtSignals::catch()?;
    let result = work();
    // Ctrl-C also ends the tools, whose errors then say nothing about the source.
    caught
        .arrived()
        .map_or(result, |signal| Err(RunError::Interrupted(signal).into()))
}

/// Makes a signal that nothing catches or handles call `clean_up`, and then exit with status 128 plus its number.
/// What `clean_up` returns is held until the exit. Only the first call has an effect.
pub fn clean_up_before_exit<T: 'static>(clean_up: fn() -> T) -> io::Result<()> {
    if CLEANS_UP.swap(true, Ordering::SeqCst) {
        return Ok(());
    }
    let ending = SIGNALS
        .into_iter()
        .filter(|signal| *signal != Signal::HUP || !is_hup_ignored());
    let mut signals = Signals::new(ending.map(Signal::as_raw))?;
    let flags = FLAGS
        .as_ref()
        .map_err(|error| io::Error::from(error.kind()))?;
    flags.default_applies.store(false, Ordering::SeqCst);
    std::thread::spawn(move || {
        for signal in signals.forever() {
            if !HAS_OWN_HANDLER.load(Ordering::SeqCst) && !is_seen_by_holder(flags) {
                bench_evidence::errln!("error: interrupted");
                let _held = clean_up();
                std::process::exit(SIGNAL_EXIT_BASE + signal);
            }
        }
    });
    Ok(())
}

/// Waits until the holder of a guard has seen the latest signal. Returns false if there is no such holder, or if the
/// guard ends first.
fn is_seen_by_holder(flags: &Flags) -> bool {
    loop {
        // This also lets the other handlers of the signal finish.
        std::thread::sleep(Duration::from_millis(5));
        let may_be_seen = has_arrived();
        if flags.was_seen.swap(false, Ordering::SeqCst) {
            return true;
        }
        if !may_be_seen {
            return false;
        }
    }
}

/// Returns whether SIGHUP is ignored, as under `nohup`. If this is asked before the first run, it stays ignored.
pub fn is_hup_ignored() -> bool {
    // A shell inherits the disposition.
    *IS_HUP_IGNORED.get_or_init(|| {
        Command::new("/bin/sh")
            .args(["-c", "kill -HUP $$"])
            .status()
            .is_ok_and(|status| status.success())
    })
}

impl Drop for CaughtSignals {
    fn drop(&mut self) {
        if self.0.holders.fetch_sub(1, Ordering::SeqCst) == 1 {
            let is_handled =
                HAS_OWN_HANDLER.load(Ordering::SeqCst) || CLEANS_UP.load(Ordering::SeqCst);
            self.0.default_applies.store(!is_handled, Ordering::SeqCst);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt as _;
    use std::process::Command;

    use signal_hook::low_level::raise;

    use super::*;

    /// The environment variable that marks the child process of the test below.
    const IS_CHILD: &str = "SIGNALS_TEST_CHILD";

    /// Signals concern the whole process, so this test runs in a process of its own.
    #[test]
    fn signals_are_reported_during_a_run_and_end_the_process_after_it() {
        if std::env::var_os(IS_CHILD).is_some() {
            return raise_signals();
        }
        let this = std::env::current_exe().expect("the tests' path");
        let (_, module) = module_path!()
            .split_once("::")
            .expect("a module in the crate");
        let name =
            format!("{module}::signals_are_reported_during_a_run_and_end_the_process_after_it");
        let output = Command::new(this)
            .args([&name, "--exact"])
            .env(IS_CHILD, "1")
            .output()
            .expect("a child");
        let stdout = String::from_utf8_lossy(&output.stdout);
        assert_eq!(
            output.status.signal(),
            Some(Signal::TERM.as_raw()),
            "{:?}: {stdout}",
            output.status
        );
    }

    fn raise_signals() {
        // `raise` targets this thread, so the handler has run when the call returns.
        let raise = |signal: Signal| raise(signal.as_raw()).expect("a signal");
        for _ in 0..3 {
            let caught = CaughtSignals::catch().expect("caught signals");
            assert_eq!(caught.arrived(), None);
            raise(Signal::HUP);
            assert_eq!(caught.arrived(), Some(Signal::HUP));
            raise(Signal::INT);
            assert_eq!(caught.arrived(), Some(Signal::INT));
            let inner = CaughtSignals::catch().expect("caught signals");
            assert_eq!(inner.arrived(), Some(Signal::INT));
            drop(inner);
            raise(Signal::TERM);
        }
        raise(Signal::TERM);
    }
}
