//! Gives each tracing thread a core of its own.
//!
//! Tracer and tracee take turns, so they are fastest on one core, where no wake-up crosses processors. Two
//! such pairs on one core would halve each other's speed, so threads lease their cores, across processes.

pub(super) use self::platform::{Core, Pinned, lease};

#[cfg(target_os = "linux")]
mod platform {
    use std::os::linux::net::SocketAddrExt as _;
    use std::os::unix::net::{SocketAddr, UnixDatagram};

    use rustix::thread::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};

    /// The most threads that lease one core. Further ones take the core that they are on.
    const MAX_TENANTS: usize = 8;

    pub struct Core {
        number: usize,
        /// The lease is a name in the abstract socket namespace, which the kernel frees however we exit.
        _lease: Option<UnixDatagram>,
    }

    /// Leases up to `count` idle cores. If there is none, leases the one with the fewest tenants.
    pub fn lease(count: usize) -> Vec<Core> {
        let Ok(allowed) = sched_getaffinity(None) else { return Vec::new() };
        let mut allowed: Vec<usize> = (0..CpuSet::MAX_CPU).filter(|&core| allowed.is_set(core)).collect();
        // Prefer the kernel's own choice, since it knows of other programs.
        let current = sched_getcpu();
        let first = allowed.iter().position(|&core| core == current).unwrap_or(0);
        allowed.rotate_left(first);
        let free = |tenant: usize| allowed.iter().filter_map(move |&number| try_lease(number, tenant));
        let mut cores: Vec<Core> = free(0).take(count).collect();
        if cores.is_empty() {
            let shared = (1..MAX_TENANTS).find_map(|tenant| free(tenant).next());
            cores.push(shared.unwrap_or(Core { number: current, _lease: None }));
        }
        cores.reverse();
        cores
    }

    fn try_lease(number: usize, tenant: usize) -> Option<Core> {
        let name = SocketAddr::from_abstract_name(format!("bench-cli/core/{number}/{tenant}")).ok()?;
        Some(Core { number, _lease: Some(UnixDatagram::bind_addr(&name).ok()?) })
    }

    /// Keeps the current thread, and the programs that it starts, on one core until it is dropped.
    pub struct Pinned {
        _core: Option<Core>,
        previous: Option<CpuSet>,
    }

    impl Pinned {
        /// If the system refuses, the affinity stays as it is.
        pub fn new(core: Option<Core>) -> Pinned {
            let previous = sched_getaffinity(None).ok();
            if let Some(core) = &core {
                let mut only = CpuSet::new();
                only.set(core.number);
                let _ = sched_setaffinity(None, &only);
            }
            Pinned { _core: core, previous }
        }
    }

    impl Drop for Pinned {
        fn drop(&mut self) {
            if let Some(previous) = &self.previous {
                let _ = sched_setaffinity(None, previous);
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
            assert!(first.is_some() && try_lease(unused, 0).is_none() && try_lease(unused, 1).is_some());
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

/// Other systems have no simulated time, and so nothing to pin.
#[cfg(not(target_os = "linux"))]
mod platform {
    pub enum Core {}

    pub fn lease(_count: usize) -> Vec<Core> {
        Vec::new()
    }

    pub struct Pinned;

    impl Pinned {
        pub fn new(_core: Option<Core>) -> Pinned {
            Pinned
        }
    }
}
