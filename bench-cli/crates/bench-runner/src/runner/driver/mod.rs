//! The event loop: moves messages between the nodes' pipes and the harness, at the times that the harness
//! sets.
//!
//! [`lifecycle`] starts and stops processes, [`delivery`] writes to them, [`node_output`] reads from them,
//! [`lookahead`] lets them run ahead of the clock, and [`injection`] arms crash points, stalls and clock jumps.
//! [`early_end`] ends a short run. After a whole one, [`liveness`] finds deadlocks, and [`thread_dump`] where they are.

mod delivery;
mod early_end;
mod injection;
mod lifecycle;
mod liveness;
mod lookahead;
mod node_output;
mod power;
mod thread_dump;

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use bench_evidence::config::TestConfig;
use bench_evidence::error::RunError;
use bench_evidence::explain::silence::{self, Silence};
use bench_evidence::measure::budget::{self, MessageCount, RunEnd};
use bench_evidence::measure::early_count;
use bench_evidence::measure::lateness::Lateness;
use bench_evidence::measure::message_storm;
use bench_evidence::output_tail::OutputTail;
use bench_evidence::store::Store;
use bench_evidence::store::journal::Journal;
use bench_evidence::store::log::{Log, OPERATIONS_BEGIN, RECOVERY_BEGINS};
use bench_evidence::wire::breach::Breach;
use bench_evidence::wire::message::Body;
use bench_evidence::wire::names::AddressBook;
use bench_harness::address::NodeId;
use bench_harness::launch;
use bench_harness::network::counts::MessageCounts;
use bench_harness::network::traffic::Traffic;
use bench_harness::run::{Run, RunPhase};
use bench_harness::schedule::{Plan, PlanOption};
use bench_harness::settings::WorkloadKind;
use node::Time;
use rustix::event::Timespec;
use rustix::time::{ClockId, clock_gettime};
use simtime::Schedule;

pub use self::early_end::EarlyEnd;
pub(super) use self::liveness::Liveness;
pub(super) use self::power::PowerLog;
use super::attempt::Testbed;
use super::clock::Clock;
use super::control::{Recording, RunControl};
use super::flood::FloodGuard;
use super::forwarding::ForwardingGuard;
use super::growth::GrowthGuard;
use super::hold;
use super::nodes::Nodes;
use crate::failure::launch_error;
use crate::process::traced::{SimulatedProcess, StallLog};
use crate::runner::sweep_link;
use crate::signals::CaughtSignals;

/// Everything that the driver records about a completed run, apart from the history.
#[derive(Debug)]
pub(super) struct DriverStats {
    pub(super) counts: MessageCounts,
    pub(super) traffic: Traffic,
    pub(super) lateness: Lateness,
    /// The time from the first node's launch to the first operation.
    pub(super) set_up: Duration,
    /// The CPU time that this process used for the run, excluding the node processes.
    pub(super) cpu: Duration,
    /// The last lines of each node's output, indexed by node.
    pub(super) output_tails: Vec<OutputTail>,
    pub(super) journal: Journal,
    /// The nodes that do not answer. Unless `liveness` was checked, this is a guess from the history.
    pub(super) silences: Vec<Silence>,
    pub(super) liveness: Liveness,
    /// The nodes that answered `init` twice in a row.
    pub(super) repeated_inits: BTreeSet<NodeId>,
    pub(super) breaches: Vec<(NodeId, Breach)>,
}

/// Drives a run, and kills all nodes before returning.
///
/// Fills `recording`, even on failure. Fails if the real time passes `deadline`.
pub(super) fn drive(
    spec: &TestConfig,
    control: &RunControl,
    store: &Store,
    log: &mut Log,
    recording: &mut Recording,
    deadline: Option<Instant>,
    testbed: &Testbed,
) -> Result<DriverStats, RunError> {
    let mut driver = Driver::new(spec, control, store, log, testbed)?;
    driver.deadline = deadline;
    if let Some(plan) = &control.plan {
        driver.run.set_plan(Plan::clone(plan));
    }
    driver.max_messages = sweep_link::max_messages(&spec.directory, control);
    if spec.directory.join(budget::ALL_CORES_FILE).exists() {
        driver.nodes.workers().use_all_cores();
    }
    driver.prepare_data_folder()?;
    testbed.machine.include(control.dependencies());
    testbed.machine.disable(
        control
            .has(PlanOption::BlockingStdin)
            .then_some(simtime::Shortcut::GoStdin),
    );
    let cpu = cpu_time();
    let outcome = match control.early_end {
        Some(end) => driver.run_to(end),
        None => driver.run_until(|_| false),
    };
    let outcome = outcome.map_err(|error| testbed.directory.blame_if_missing(error));
    let cpu = cpu_time().saturating_sub(cpu);
    if crate::signals::has_arrived() {
        let messages = driver.run.message_counts().servers.sent;
        sweep_link::report_interruption(&spec.directory, messages, driver.run.history());
    }
    if driver.max_messages.is_some()
        || driver.message_count.has_ended_early() && crate::process::orphans::is_marked()
    {
        driver.message_count.write(&spec.directory)?;
    }
    recording.injections = driver.injections();
    driver.drain_stderr(driver.names.nodes());
    let mut output_tails: Vec<_> = driver
        .names
        .nodes()
        .map(|node| driver.nodes.output_tail(node))
        .collect();
    let (now, counts, traffic) = (
        driver.now(),
        driver.run.message_counts(),
        driver.run.traffic(),
    );
    (recording.counts, recording.traffic) = (counts, traffic);
    let breaches = driver.breaches();
    let (mut journal, lateness) = (
        std::mem::take(&mut driver.journal),
        std::mem::take(&mut driver.lateness),
    );
    journal.complete(&mut driver.run, now, |Body(text)| text);
    let repeated_inits = std::mem::take(&mut driver.repeated_inits);

    // What follows is not part of the run, and must not change its history.
    let history = driver
        .run
        .unanswered()
        .next()
        .map(|_| driver.run.history().clone());
    let outcome = outcome.and_then(|set_up| Ok((set_up, driver.check_liveness()?)));
    let silences = match (&history, &outcome) {
        (Some(history), Ok((_, Liveness::Checked(unanswered)))) => {
            silence::confirmed(history, unanswered)
        }
        (Some(history), Ok(_)) if control.early_end.is_none() => silence::silenced(history),
        _ => Vec::new(),
    };
    driver.dump_threads(&silences, &mut output_tails);
    driver.kill_all();
    recording.power = driver.take_power_log();
    recording.history = history.unwrap_or_else(|| driver.run.into_history());
    let (set_up, liveness) =
        outcome.inspect_err(|_| recording.journal = std::mem::take(&mut journal))?;
    Ok(DriverStats {
        counts,
        traffic,
        lateness: Lateness::from_samples(lateness),
        set_up,
        cpu,
        output_tails,
        journal,
        silences,
        liveness,
        repeated_inits,
        breaches,
    })
}

struct Driver<'a> {
    spec: &'a TestConfig,
    /// The node's program. The path is absolute, because nodes run in another directory.
    bin: PathBuf,
    node_logs: PathBuf,
    run: Run<Body>,
    clock: Clock,
    testbed: &'a Testbed,
    signals: CaughtSignals,
    /// The real time at which the run is aborted.
    deadline: Option<Instant>,
    names: AddressBook,
    nodes: Nodes,
    /// The launch time of each node, relative to the start of the run.
    launches: Vec<(Duration, NodeId)>,
    /// The number of nodes whose launch time has come.
    launched: usize,
    /// The number of processes started so far, including restarts.
    starts: u64,
    /// How often each node has been restarted.
    restarts: Vec<u32>,
    /// The offset of each node's wall clock, in milliseconds. It is kept here so that it survives a restart.
    wall_clock_offsets: Vec<Option<i64>>,
    control: RunControl,
    stall_log: StallLog,
    power: PowerLog,
    /// When other threads next get the work that is due soon.
    next_head_start: Time,
    /// For each delayed message, how long after its due time it was delivered.
    lateness: Vec<Duration>,
    journal: Journal,
    flood: FloodGuard,
    forwarding: ForwardingGuard<'a>,
    growth: GrowthGuard,
    early_count: early_count::Reporter,
    /// The number of messages between nodes at which a sweep wants the run to end.
    max_messages: Option<u64>,
    message_count: MessageCount,
    /// The number of messages that nodes have sent in the names of clients.
    copied_requests: u64,
    log: &'a mut Log,
    /// When each node last answered `init`.
    initialised: Vec<Option<Time>>,
    repeated_inits: BTreeSet<NodeId>,
    /// The first line of each node that has several messages.
    shared_lines: Vec<(NodeId, Breach)>,
    /// How many events of the history have been logged.
    logged: usize,
}

impl<'a> Driver<'a> {
    fn new(
        spec: &'a TestConfig,
        control: &RunControl,
        store: &Store,
        log: &'a mut Log,
        testbed: &'a Testbed,
    ) -> Result<Driver<'a>, RunError> {
        let count = spec.names.len();
        let bin = std::fs::canonicalize(&spec.node.bin)
            .map_err(|error| launch_error(&spec.node.bin, error))?;
        let mut run = Run::new(spec.settings.clone(), spec.names.clone(), spec.seed);
        run.enable_lookahead();
        if let Some(max) = spec.max_operations {
            run.limit_operations(max);
        }
        Ok(Driver {
            spec,
            bin,
            node_logs: store.file("node-logs"),
            run,
            clock: Clock::new(spec.clock, control.clock_delay()),
            testbed,
            signals: CaughtSignals::catch()?,
            deadline: None,
            names: AddressBook::new(&spec.names),
            nodes: Nodes::new(count),
            launches: launch::schedule(count, spec.seed),
            launched: 0,
            starts: 0,
            restarts: vec![0; count],
            wall_clock_offsets: vec![None; count],
            control: control.clone(),
            stall_log: StallLog::default(),
            power: PowerLog::default(),
            next_head_start: Time::ZERO,
            lateness: Vec::new(),
            // Record the nodes' stderr for the run's HTML page, unless the run is part of a sweep.
            journal: Journal::new(!crate::process::orphans::is_marked()),
            flood: FloodGuard::new(count),
            forwarding: ForwardingGuard::new(spec),
            growth: GrowthGuard::default(),
            early_count: early_count::Reporter::default(),
            max_messages: None,
            message_count: MessageCount::default(),
            copied_requests: 0,
            log,
            initialised: vec![None; count],
            repeated_inits: BTreeSet::new(),
            shared_lines: Vec::new(),
            logged: 0,
        })
    }

    fn now(&self) -> Time {
        self.clock.now()
    }

    fn is_parallel(&self) -> bool {
        self.testbed.machine.schedule() == Schedule::Parallel
    }

    /// Launches the nodes, and runs the event loop until the run ends or `should_stop` returns true.
    /// Returns how long the set-up took.
    fn run_until(
        &mut self,
        mut should_stop: impl FnMut(&Self) -> bool,
    ) -> Result<Duration, RunError> {
        let start = self.now();
        if let Clock::Simulated(_) = self.clock {
            // Start all processes now, so that they boot in parallel. Their output stays invisible until
            // their launch times.
            for (after, node) in self.launches.clone() {
                let process = self.start(node, start + after)?;
                self.nodes.add(node, process);
                self.arm_stalls(node, None)?;
            }
            if self.is_parallel() {
                self.names.nodes().for_each(|node| {
                    self.nodes
                        .simulated(node)
                        .into_iter()
                        .for_each(SimulatedProcess::begin)
                });
            }
        }
        let mut launches = std::mem::take(&mut self.launches).into_iter().peekable();
        let mut set_up = None;
        let mut announced = "";
        loop {
            if let Some((_, node)) = launches.next_if(|(after, _)| start + *after <= self.now()) {
                self.launch(node)?;
                self.launched += 1;
            }
            let now = self.now();
            if let Some(set_up) = set_up {
                let messages = self.run.message_counts().servers.sent;
                let is_recovering = *self.run.phase() != RunPhase::Main;
                self.message_count.update(
                    messages,
                    now.saturating_since(start + set_up),
                    is_recovering,
                    self.max_messages,
                )?;
                self.report_early_count()?;
            }
            self.run.handle_timeout(now);
            let begins = set_up.is_none() && *self.run.phase() == RunPhase::Main;
            if begins {
                set_up = Some(now.saturating_since(start));
                self.arm_all()?;
                self.log.line(OPERATIONS_BEGIN)?;
                if let Clock::Real(begin) = &mut self.clock {
                    // The run's clock stands still meanwhile.
                    *begin += hold::wait(&self.spec.directory);
                }
            }
            self.apply_process_actions()?;
            self.apply_clock_changes()?;
            self.deliver(now)?;
            self.log_events()?;
            let event = match self.run.phase() {
                RunPhase::Failed(error) => return Err(self.set_up_error(error.clone())),
                _ if should_stop(self) => return Ok(set_up.unwrap_or_default()),
                RunPhase::Done => break,
                RunPhase::Recovery(_) => RECOVERY_BEGINS,
                RunPhase::Final { .. } => "Clients perform their last operations, for up to 10 s",
                _ => announced,
            };
            if event != announced {
                if let RunPhase::Recovery(_) = self.run.phase() {
                    self.disarm_crash_points()?;
                }
                announced = event;
                self.log.line(event)?;
            }
            self.wait(
                launches
                    .peek()
                    .map_or(Time::NEVER, |(after, _)| start + *after),
            )?;
        }
        // Report nodes that crashed just before the end. Nodes killed by the nemesis have no process.
        let started: Vec<NodeId> = self.nodes.started().map(|(node, _)| node).collect();
        let now = self.now();
        for &node in &started {
            if let Some(process) = self.nodes.simulated(node) {
                process.reveal_exit(now);
            }
        }
        self.check_alive(started)?;
        Ok(set_up.unwrap_or_default())
    }

    fn report_early_count(&mut self) -> io::Result<()> {
        if self.max_messages.is_none() {
            return Ok(());
        }
        self.early_count.update(
            self.message_count,
            self.spec.settings.rate,
            &self.spec.directory,
        )
    }

    fn ensure_no_storm(&mut self) -> Result<(), RunError> {
        let counts = self.run.message_counts();
        let sent = counts.servers.sent + self.flood.batched();
        // An operation has two events, unless it is pending.
        let operations = self.run.history().events().len() as u64 / 2;
        self.forwarding.check(sent, operations, &self.journal)?;
        if self.spec.settings.workload == WorkloadKind::Broadcast {
            self.growth
                .check(self.journal.messages(), operations as usize)?;
        }
        if let Clock::Simulated(_) = self.clock {
            let busiest = || self.names.of(self.flood.busiest(&self.names));
            message_storm::ensure_no_storm(
                self.spec.names.len(),
                sent,
                counts.request_delays.count,
                self.now().saturating_since(Time::ZERO),
                busiest,
            )
            .map_err(|storm| {
                message_storm::at_service(self.journal.messages(), &self.spec.names)
                    .unwrap_or(storm)
            })?;
        }
        Ok(())
    }

    /// Waits until the harness's next deadline or `limit` is reached, or until a node's pipe is ready. Then
    /// flushes the input and reads the output of each ready node. May return early in real time.
    fn wait(&mut self, limit: Time) -> Result<(), RunError> {
        let next = self.run.next_deadline().min(limit);
        self.run_ahead(next);
        let ready = self.nodes.advance(&mut self.clock, next, &self.names)?;
        self.check_signals()?;
        if self
            .deadline
            .is_some_and(|deadline| Instant::now() > deadline)
        {
            return Err(io::Error::new(
                io::ErrorKind::TimedOut,
                "the run has reached its deadline",
            )
            .into());
        }
        if let Clock::Simulated(_) = self.clock {
            self.log.heartbeat(self.now());
        }
        self.ensure_no_storm()
            .inspect_err(|_| self.message_count.ending = RunEnd::Storm)?;
        self.flood.count_held(self.nodes.take_output_growth());
        self.check_memory()?;
        for &node in &ready {
            if self.nodes.process(node).flush() == 0 {
                self.run.resume(self.now(), node);
            }
            self.read_stdout(node)?;
            self.read_stderr(node)?;
            self.check_signals()?;
        }
        // In simulated time, a node is ready when it exits.
        let exited = if let Clock::Real(_) = self.clock {
            self.nodes.unread()
        } else {
            ready
        };
        self.check_alive(exited)
    }

    /// Fails if SIGINT, SIGTERM or SIGHUP has been caught.
    fn check_signals(&self) -> Result<(), RunError> {
        let signal = self.signals.arrived();
        signal.map_or(Ok(()), |signal| Err(RunError::Interrupted(signal)))
    }

    /// Fails if undelivered messages or the services' data take too much memory.
    fn check_memory(&mut self) -> Result<(), RunError> {
        if !self.flood.is_audit_due() {
            return Ok(());
        }
        // The network's list of lost messages can grow without limit, so move them to the bounded journal.
        self.journal.lose(self.run.drain_lost(), |Body(text)| text);
        self.flood
            .audit(&self.names, &self.run, &self.nodes.in_transit())
    }

    fn log_events(&mut self) -> Result<(), RunError> {
        if self.control.is_disposable {
            return Ok(());
        }
        let history = self.run.history();
        for event in &history.events()[self.logged..] {
            self.log.event(history, event)?;
        }
        self.logged = history.events().len();
        Ok(())
    }
}

/// Returns the CPU time that this process has used.
fn cpu_time() -> Duration {
    let Timespec { tv_sec, tv_nsec } = clock_gettime(ClockId::ProcessCPUTime);
    Duration::new(tv_sec.unsigned_abs(), tv_nsec.unsigned_abs() as u32)
}
