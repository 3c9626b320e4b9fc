//! Waits for a wrapper that builds its node before it starts it.

use std::time::{Duration, Instant};

use bench_harness::address::NodeId;
use bench_harness::run::RunPhase;

use super::Driver;
use crate::config::TestConfig;
use crate::error::RunError;
use crate::runner::attempt::Testbed;
use crate::store::Store;
use crate::store::log::Log;

/// A build that takes longer is given up.
const MAX_BUILD: Duration = Duration::from_mins(10);
/// A wrapper whose children do nothing for this long is not building.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Launches only the first node, and waits for its answer to `init` for as long as it is being built. Kills it before
/// returning.
pub(in crate::runner) fn initialise_after_build(
    spec: &TestConfig,
    store: &Store,
    log: &mut Log,
    testbed: &Testbed,
) -> Result<(), RunError> {
    let mut driver = Driver::new(spec, store, log, testbed, None)?;
    driver.run.set_init_timeout(MAX_BUILD);
    driver.launches = vec![(Duration::ZERO, NodeId(0))];

    let outcome = driver.await_build();
    driver.kill_all();
    outcome
}

impl Driver<'_> {
    fn await_build(&mut self) -> Result<(), RunError> {
        let waiting = RunPhase::Init(self.spec.names.len());
        let mut work_so_far = 0;
        loop {
            let check = Instant::now() + CHECK_INTERVAL;
            self.run_until(|phase| *phase != waiting || Instant::now() >= check)?;
            self.check_signals()?;
            if *self.run.phase() != waiting {
                return Ok(());
            }

            match self.nodes.process(NodeId(0)).work_before_input() {
                Some(work) if work != work_so_far => work_so_far = work,
                _ => return Err(std::io::Error::from(std::io::ErrorKind::TimedOut).into()),
            }
        }
    }
}
