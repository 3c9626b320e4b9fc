//! Schedules the operations and faults of a run's main phase, and decides when the phase ends.
//!
//! The intervals between client operations, and between nemesis operations, are uniform from zero to twice
//! their mean. A client interval starts at the actual dispatch of the previous operation, which is slightly
//! late ([`crate::network::delays::DISPATCH_LATENESS`]). The real rate is therefore about 3 % below a
//! configured 100 op/s, and 9 % below 1,000 op/s. The first operation or fault starts the time limit. The
//! phase ends when the next one would fall at or after the limit.

use std::cmp::Ordering;
use std::time::Duration;

use node::Time;

use crate::nemesis::partition::PartitionKind;
use crate::nemesis::targets::Targets;
use crate::network::delays::{DISPATCH_LATENESS, dispatch_lateness_share};
use crate::rng_streams::{RngStream, StreamPurpose};
use crate::settings::{Fault, Settings};

/// What [`Generator::step`] tells the run to do next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Due {
    /// A free client performs the workload's next operation.
    Operate,
    /// The nemesis partitions the network.
    StartPartition(PartitionKind),
    /// The nemesis heals the network.
    StopPartition,
    /// The nemesis kills nodes.
    Kill(Targets),
    /// The nemesis restarts all killed nodes.
    Start,
    /// The nemesis pauses nodes.
    Pause(Targets),
    /// The nemesis resumes all paused nodes.
    Resume,
    /// Nothing is due before this time.
    Wait(Time),
    /// Nothing can happen until a client or the nemesis becomes free.
    Blocked,
    /// The main phase is over.
    Exhausted,
}

/// Schedules the operations and faults of a run's main phase.
#[derive(Clone, Debug)]
pub struct Generator {
    clients: Stagger,
    partitions: Stagger,
    processes: Stagger,
    time_limit: Duration,
    cutoff: Option<Time>,
    /// The random stream for client operations and their times.
    pub(super) rng: RngStream,
    /// The random stream for partitions.
    pub(super) nemesis_rng: RngStream,
    /// The random stream for kills and pauses.
    pub(super) process_rng: RngStream,
    dispatch_rng: RngStream,
    lateness_share: f64,
    /// Whether the next operation has had to wait for a free client. If so, the following interval is
    /// measured from the time at which the operation was actually sent, not from its scheduled time.
    /// Initially true, since the first operation has no scheduled time.
    blocked: bool,
    partitioned: bool,
    /// The number of operations that clients may still invoke. `None` if there is no limit.
    operations_left: Option<u64>,
    /// The enabled process faults (kill, pause). Each is paired with a flag that is true while it is active.
    process_faults: Vec<(Fault, bool)>,
}

/// A schedule with uniformly random intervals, like Jepsen's `stagger` generator.
#[derive(Clone, Debug)]
struct Stagger {
    /// The longest interval, in nanoseconds.
    max_nanos: u64,
    /// The next scheduled time, or [`Time::NEVER`].
    next: Time,
}

impl Stagger {
    /// A schedule that never fires.
    const NONE: Stagger = Stagger {
        max_nanos: 0,
        next: Time::NEVER,
    };

    /// Creates a schedule with a mean interval of `mean_seconds`. The first event is due immediately.
    fn new(mean_seconds: f64) -> Stagger {
        /// The cap on an interval, about 73 years. It keeps scheduled times below [`Time::NEVER`].
        const MAX_NANOS: u64 = u64::MAX / 8;
        Stagger {
            max_nanos: ((2.0 * mean_seconds * 1e9) as u64).min(MAX_NANOS),
            next: Time::ZERO,
        }
    }

    /// Schedules the next event a random interval after `from`.
    fn advance(&mut self, from: Time, rng: &mut RngStream) {
        self.next = Time::from_nanos(from.as_nanos() + rng.below(self.max_nanos));
    }
}

impl Generator {
    pub(crate) fn new(settings: &Settings, seed: u64) -> Generator {
        let interval = settings.nemesis.interval.as_secs_f64();
        let faults = settings.nemesis.faults;
        let process_faults: Vec<(Fault, bool)> = faults
            .without(Fault::Partition)
            .kinds()
            .map(|kind| (kind, false))
            .collect();
        let stagger = |exists: bool, mean| {
            if exists {
                Stagger::new(mean)
            } else {
                Stagger::NONE
            }
        };
        Generator {
            clients: stagger(settings.rate > 0.0, 1.0 / settings.rate),
            partitions: stagger(faults.contains(Fault::Partition), interval),
            processes: stagger(!process_faults.is_empty(), interval),
            time_limit: settings.time_limit,
            cutoff: None,
            rng: RngStream::new(seed, StreamPurpose::Generator),
            nemesis_rng: RngStream::new(seed, StreamPurpose::Nemesis),
            process_rng: RngStream::new(seed, StreamPurpose::ProcessFaults),
            dispatch_rng: RngStream::new(seed, StreamPurpose::Dispatch),
            lateness_share: dispatch_lateness_share(settings.rate),
            blocked: true,
            partitioned: false,
            operations_left: None,
            process_faults,
        }
    }

    /// Stops generating client operations after `max` more, unless the time limit comes first.
    pub(crate) fn limit_operations(&mut self, max: u64) {
        self.operations_left = Some(max);
        if max == 0 {
            self.clients = Stagger::NONE;
        }
    }

    /// Ends the time limit, so that nothing more is generated.
    pub(crate) fn stop(&mut self) {
        self.cutoff = Some(Time::ZERO);
    }

    /// Starts the time limit at `now` unless it is already running, and returns its deadline. A run with a
    /// rate of zero must call this, since it has no first operation to start the limit.
    pub(crate) fn start_limit(&mut self, now: Time) -> Time {
        *self.cutoff.get_or_insert_with(|| now + self.time_limit)
    }

    /// Returns whether further client operations are scheduled, regardless of the time limit.
    pub(crate) fn has_operations(&self) -> bool {
        self.clients.next != Time::NEVER
    }

    /// Returns the next step. The generator treats a returned operation or fault as done, so the caller must
    /// perform it.
    pub(crate) fn step(&mut self, now: Time, client_is_free: bool, nemesis_is_free: bool) -> Due {
        self.blocked |= !client_is_free;
        let client = if client_is_free {
            self.clients.next.max(now)
        } else {
            Time::NEVER
        };
        let fault = self.partitions.next.min(self.processes.next);
        let nemesis = if nemesis_is_free {
            fault.max(now)
        } else {
            Time::NEVER
        };
        let at = client.min(nemesis);
        if at == Time::NEVER {
            let is_waiting = self.has_operations() || !nemesis_is_free;
            return if is_waiting {
                Due::Blocked
            } else {
                Due::Exhausted
            };
        }
        let is_nemesis = match nemesis.cmp(&client) {
            Ordering::Less => true,
            // Break the tie at random.
            Ordering::Equal => self.rng.below(2) == 1,
            Ordering::Greater => false,
        };
        if at >= self.start_limit(at) {
            // A busy client or nemesis may still have a step that is due before the limit.
            return if client_is_free && nemesis_is_free {
                Due::Exhausted
            } else {
                Due::Blocked
            };
        }
        if at > now {
            return Due::Wait(at);
        }
        match is_nemesis {
            false => self.take_operation(now),
            true if self.partitions.next <= now => self.take_partition(now),
            true => self.take_process_fault(now),
        }
    }

    fn take_operation(&mut self, now: Time) -> Due {
        // Measure the next interval from this operation's scheduled time, so that a driver that calls late
        // does not lower the rate. If the operation had to wait for a free client, measure from now instead.
        let from = if self.blocked { now } else { self.clients.next };
        let late = DISPATCH_LATENESS.nanos(&mut self.dispatch_rng) as f64 * self.lateness_share;
        self.clients.advance(
            Time::from_nanos(from.as_nanos() + late as u64),
            &mut self.rng,
        );
        self.blocked = false;
        if let Some(left) = self.operations_left {
            self.limit_operations(left - 1);
        }
        Due::Operate
    }

    fn take_partition(&mut self, now: Time) -> Due {
        self.partitions.advance(now, &mut self.nemesis_rng);
        self.partitioned = !self.partitioned;
        if self.partitioned {
            Due::StartPartition(
                PartitionKind::ALL[self.nemesis_rng.index(PartitionKind::ALL.len())],
            )
        } else {
            Due::StopPartition
        }
    }

    /// Picks one of the enabled process faults (kill, pause) at random and toggles it: an inactive fault
    /// starts, and an active one ends.
    fn take_process_fault(&mut self, now: Time) -> Due {
        self.processes.advance(now, &mut self.process_rng);
        let kind = self.process_rng.index(self.process_faults.len());
        let (fault, ends) = &mut self.process_faults[kind];
        let ends = std::mem::replace(ends, !*ends);
        let mut targets = || Targets::ALL[self.process_rng.index(Targets::ALL.len())];
        match (*fault, ends) {
            (Fault::Pause, false) => Due::Pause(targets()),
            (Fault::Pause, true) => Due::Resume,
            (_, false) => Due::Kill(targets()),
            (_, true) => Due::Start,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::{Faults, Nemesis};

    fn seconds(s: u64) -> Duration {
        Duration::from_secs(s)
    }

    /// Returns all steps with their times, assuming that a client and the nemesis are always free.
    fn steps(settings: &Settings, start: Time) -> Vec<(Time, Due)> {
        let mut generator = Generator::new(settings, 9);
        let (mut now, mut all) = (start, Vec::new());
        loop {
            match generator.step(now, true, true) {
                Due::Wait(at) => now = at,
                Due::Exhausted => return all,
                step => all.push((now, step)),
            }
        }
    }

    #[test]
    fn operations_come_at_the_rate_until_the_limit() {
        let start = Time::from_nanos(123);
        let steps = steps(&Settings::default(), start);
        assert_eq!(steps[0].0, start, "the first operation does not wait");
        // 2,000 operations, less those lost to late dispatch.
        assert!((1870..2010).contains(&steps.len()), "{}", steps.len());
        let last = steps.last().expect("there are steps").0;
        assert!(last < start + seconds(20) && last > start + seconds(19));
        let gaps: Vec<Duration> = steps
            .windows(2)
            .map(|pair| pair[1].0.saturating_since(pair[0].0))
            .collect();
        assert!(gaps.iter().all(|&gap| gap < Duration::from_millis(40)));
        let mean = gaps.iter().sum::<Duration>().as_secs_f64() / gaps.len() as f64;
        assert!((0.0098..0.0108).contains(&mean), "{mean} s");
    }

    #[test]
    fn a_high_rate_issues_as_many_operations_as_in_published_runs() {
        let settings = Settings {
            rate: 1_000.0,
            time_limit: seconds(30),
            ..Settings::default()
        };
        let count = steps(&settings, Time::ZERO).len();
        assert!((24_838..=28_203).contains(&count), "{count}");
    }

    #[test]
    fn partitions_start_and_stop_in_turn_at_their_own_pace() {
        let nemesis = Nemesis {
            faults: Faults::partition(),
            interval: seconds(4),
        };
        let settings = Settings {
            nemesis,
            time_limit: seconds(4_000),
            rate: 0.1,
            ..Settings::default()
        };
        let faults: Vec<Due> = steps(&settings, Time::ZERO)
            .into_iter()
            .map(|(_, step)| step)
            .filter(|step| matches!(step, Due::StartPartition(_) | Due::StopPartition))
            .collect();
        assert!((930..1070).contains(&faults.len()), "{}", faults.len());
        for (i, fault) in faults.iter().enumerate() {
            assert_eq!(*fault == Due::StopPartition, i % 2 == 1);
        }
        for &kind in PartitionKind::ALL {
            let count = faults
                .iter()
                .filter(|&&fault| fault == Due::StartPartition(kind))
                .count();
            assert!(
                (90..160).contains(&count),
                "{kind:?} was chosen {count} times"
            );
        }
    }

    #[test]
    fn without_a_free_client_operations_wait_and_are_not_lost() {
        let mut generator = Generator::new(&Settings::default(), 1);
        assert_eq!(generator.step(Time::ZERO, false, true), Due::Blocked);
        let later = Time::from_nanos(5_000_000_000);
        assert_eq!(generator.step(later, true, true), Due::Operate);
        // The time limit starts at the first operation, not at the first call of `step`.
        assert_eq!(generator.start_limit(later), later + seconds(20));
    }

    #[test]
    fn busy_clients_do_not_end_the_phase_if_no_more_faults_come() {
        let nemesis = Nemesis {
            faults: Faults::partition(),
            interval: seconds(4_000),
        };
        let mut generator = Generator::new(
            &Settings {
                nemesis,
                ..Settings::default()
            },
            1,
        );
        while generator.step(Time::ZERO, true, true) != Due::Operate {}
        while let Due::StartPartition(_) = generator.step(Time::ZERO, false, true) {}
        assert_eq!(generator.step(Time::ZERO, false, true), Due::Blocked);
        assert_eq!(
            generator.step(Time::ZERO + seconds(1), true, true),
            Due::Operate
        );
        assert_eq!(
            generator.step(Time::ZERO + seconds(20), true, true),
            Due::Exhausted
        );
    }

    #[test]
    fn operations_end_after_so_many() {
        let mut generator = Generator::new(&Settings::default(), 1);
        generator.limit_operations(2);
        let (mut now, mut operations) = (Time::ZERO, 0);
        loop {
            match generator.step(now, true, true) {
                Due::Wait(at) => now = at,
                Due::Operate => operations += 1,
                step => break assert_eq!((step, operations), (Due::Exhausted, 2)),
            }
        }
    }

    #[test]
    fn a_rate_of_zero_has_no_operations() {
        let mut generator = Generator::new(
            &Settings {
                rate: 0.0,
                ..Settings::default()
            },
            1,
        );
        assert_eq!(generator.step(Time::ZERO, true, true), Due::Exhausted);
    }

    #[test]
    fn kills_and_pauses_share_one_pace_and_each_ends_before_it_begins_again() {
        let faults = Faults::of([Fault::Kill, Fault::Pause]);
        let nemesis = Nemesis {
            faults,
            interval: seconds(4),
        };
        let settings = Settings {
            nemesis,
            time_limit: seconds(4_000),
            rate: 0.1,
            ..Settings::default()
        };
        let steps: Vec<Due> = steps(&settings, Time::ZERO)
            .into_iter()
            .map(|(_, step)| step)
            .collect();
        let mut total = 0;
        let is_kill: fn(&Due) -> bool = |step| matches!(step, Due::Kill(_));
        let is_pause: fn(&Due) -> bool = |step| matches!(step, Due::Pause(_));
        for (begins, ends) in [(is_kill, Due::Start), (is_pause, Due::Resume)] {
            let of_kind: Vec<&Due> = steps
                .iter()
                .filter(|step| begins(step) || **step == ends)
                .collect();
            assert!(
                of_kind
                    .iter()
                    .enumerate()
                    .all(|(i, step)| begins(step) == (i % 2 == 0))
            );
            assert!((430..570).contains(&of_kind.len()), "{}", of_kind.len());
            total += of_kind.len();
        }
        assert!((930..1070).contains(&total), "{total}");
        for &targets in Targets::ALL {
            let count = steps
                .iter()
                .filter(|&&step| step == Due::Kill(targets))
                .count();
            assert!(
                (20..70).contains(&count),
                "{targets:?} was chosen {count} times"
            );
        }
    }

    #[test]
    fn a_busy_nemesis_delays_faults_and_not_operations() {
        let nemesis = Nemesis {
            faults: Faults::of([Fault::Kill]),
            interval: seconds(1),
        };
        let mut generator = Generator::new(
            &Settings {
                nemesis,
                ..Settings::default()
            },
            1,
        );
        assert_eq!(generator.step(Time::ZERO, true, false), Due::Operate);
        std::assert_matches!(generator.step(Time::ZERO, true, true), Due::Kill(_));
        let mut idle = Generator::new(
            &Settings {
                nemesis,
                rate: 0.0,
                ..Settings::default()
            },
            1,
        );
        assert_eq!(idle.step(Time::ZERO, true, false), Due::Blocked);
    }
}
