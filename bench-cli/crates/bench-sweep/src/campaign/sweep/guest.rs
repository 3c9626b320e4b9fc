//! Lets one run of another sweep share the first wave of a sweep in real time, which saves a round.
//!
//! The guest is launched first, on a thread of its own. It then waits as any run of a wave does, until the host's
//! clusters are launched too.

use std::num::NonZeroUsize;
use std::sync::mpsc::{Receiver, Sender, channel};

use super::{Event, MeasuredJobs, Observer, Options};
use crate::engine::Phase;

/// Blocks the guest's scheduler while that still holds its run.
pub(crate) struct Waiting {
    is_launched: Sender<()>,
    may_begin: Receiver<()>,
}

impl Observer for Waiting {
    fn on(&mut self, event: Event<'_>) -> anyhow::Result<()> {
        if let Event::Entered(_, Phase::Operations) = event {
            // If the host has ended, nothing is left to wait for.
            let _ = self.is_launched.send(());
            let _ = self.may_begin.recv();
        }
        Ok(())
    }
}

/// Executes the sweeps `guest` and `host` together. Each must use the options that it gets, which derive from `options`.
pub(crate) fn share_wave<T>(
    options: &Options,
    guest: impl FnOnce(&Options, &mut Waiting) + Send,
    host: impl FnOnce(&Options) -> T,
) -> T {
    let (is_launched, launched) = channel();
    let (release, may_begin) = channel();
    // A run is held only if its wave could have others.
    let of_guest =
        Options { jobs: NonZeroUsize::new(2), measured_jobs: MeasuredJobs::default(), ..options.clone() };
    std::thread::scope(|scope| {
        scope.spawn(move || guest(&of_guest, &mut Waiting { is_launched, may_begin }));
        let _ = launched.recv();
        let mut of_host = options.clone();
        of_host.measured_jobs.invite(release);
        host(&of_host)
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;

    #[test]
    fn the_guest_launches_first_and_begins_when_the_host_releases_it_or_ends() {
        for releases in [true, false] {
            let steps = Mutex::new(Vec::new());
            let note = |step| steps.lock().unwrap().push(step);
            let guest = |_: &Options, waiting: &mut Waiting| {
                note("guest launched");
                waiting.on(Event::Entered(0, Phase::Operations)).unwrap();
                note("guest begins");
            };
            let host = |options: &Options| {
                note("host launched");
                if releases {
                    options.measured_jobs.guest().unwrap().send(()).unwrap();
                }
            };
            share_wave(&Options::new("out").unwrap(), guest, host);
            assert_eq!(*steps.lock().unwrap(), ["guest launched", "host launched", "guest begins"]);
        }
    }
}
