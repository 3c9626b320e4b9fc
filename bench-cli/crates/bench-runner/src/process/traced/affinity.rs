//! Gives each tracing thread a core of its own.
//!
//! A tracer and its tracee never run at the same time, so they are fastest on one core, which avoids wake-ups
//! across processors. Two such pairs on one core would halve each other's speed. So each thread reserves
//! (leases) its core, in a way that other bench-cli processes can see.

pub(super) use self::platform::{Core, Pinned, lease};

#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod platform {
    use std::os::linux::net::SocketAddrExt as _;
    use std::os::unix::net::{SocketAddr, UnixDatagram};

    use rustix::thread::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};

    /// The maximum number of threads that can lease the same core. If all cores are full, a thread stays on
    /// its current core without a lease.
    const MAX_TENANTS: usize = 8;

    pub(crate) struct Core {
        number: usize,
        /// A socket bound to an abstract name, which reserves the core. The kernel releases the name even if
        /// this process is killed.
        _lease: Option<UnixDatagram>,
    }

    /// Leases up to `count` cores that no other thread has leased. If there are none, shares the core with
    /// the fewest leases.
    pub(crate) fn lease(count: usize) -> Vec<Core> {
        let Ok(allowed) = sched_getaffinity(None) else {
            return Vec::new();
        };
        let mut allowed: Vec<usize> = (0..CpuSet::MAX_CPU)
            .filter(|&core| allowed.is_set(core))
            .collect();
        // Try the current core first, since the scheduler chose it knowing the load from other programs.
        let current = sched_getcpu();
        let first = allowed
            .iter()
            .position(|&core| core == current)
            .unwrap_or(0);
        allowed.rotate_left(first);
        let free = |tenant: usize| {
            allowed
                .iter()
                .filter_map(move |&number| try_lease(number, tenant))
        };
        let mut cores: Vec<Core> = free(0).take(count).collect();
        if cores.is_empty() {
            let shared = (1..MAX_TENANTS).find_map(|tenant| free(tenant).next());
            cores.push(shared.unwrap_or(Core {
                number: current,
                _lease: None,
            }));
        }
        cores.reverse();
        cores
    }

    fn try_lease(number: usize, tenant: usize) -> Option<Core> {
        let name =
            SocketAddr::from_abstract_name(format!("bench-cli/core/{number}/{tenant}")).ok()?;
        Some(Core {
            number,
            _lease: Some(UnixDatagram::bind_addr(&name).ok()?),
        })
    }

    /// A guard that pins the current thread, and the programs that it starts, to one core until it is
    /// dropped.
    pub(crate) struct Pinned {
        _core: Option<Core>,
        previous: Option<CpuSet>,
    }

    impl Pinned {
        /// Pins the current thread to `core`. The affinity is unchanged if `core` is `None` or the call
        /// fails.
        pub(crate) fn new(core: Option<Core>) -> Pinned {
            let previous = sched_getaffinity(None).ok();
            if let Some(core) = &core {
                let mut only = CpuSet::new();
                only.set(core.number);
                if let Err(error) = sched_setaffinity(None, &only) {
                    log::debug!("the thread is not pinned to core {}: {error}", core.number);
                }
            }
            Pinned {
                _core: core,
                previous,
            }
        }
    }

    impl Drop for Pinned {
        fn drop(&mut self) {
            if let Some(previous) = &self.previous
                && let Err(error) = sched_setaffinity(None, previous)
            {
                log::debug!("the thread's affinity is not restored: {error}");
            }
        }
    }

    #[cfg(test)]
    mod tests {
        use super::*;

        #[test]
        fn a_core_has_one_lease_per_tenant() {
            let unused = CpuSet::MAX_CPU + std::process::id() as usize;
            let first = try_lease(unused, 0);
            assert!(
                first.is_some() && try_lease(unused, 0).is_none() && try_lease(unused, 1).is_some()
            );
        }

        #[test]
        fn a_thread_gets_its_affinity_back() {
            let before = sched_getaffinity(None).expect("an affinity");
            let pinned = Pinned::new(lease(1).pop());
            assert_eq!(sched_getaffinity(None).expect("an affinity").count(), 1);
            drop(pinned);
            assert_eq!(sched_getaffinity(None).expect("an affinity"), before);
        }
    }
}

/// Stubs for systems other than Linux, which do not support simulated time and so have no threads to pin.
#[cfg(not(all(target_os = "linux", not(feature = "portable"))))]
mod platform {
    pub(crate) enum Core {}

    pub(crate) fn lease(_count: usize) -> Vec<Core> {
        Vec::new()
    }

    pub(crate) struct Pinned;

    impl Pinned {
        pub(crate) fn new(_core: Option<Core>) -> Pinned {
            Pinned
        }
    }
}
