//! How many runs of Maelstrom fit into the memory that this process may use.

use std::fs;
use std::num::NonZeroUsize;
use std::path::Path;

use sysinfo::System;

use crate::engine::child::footprint::JVM_BYTES;

/// The share of the free memory that runs may take.
const MAX_SHARE: f64 = 0.9;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Memory {
    /// The free memory before the first run.
    free_bytes: u64,
    /// The memory of the largest run so far.
    run_bytes: u64,
}

impl Memory {
    pub(crate) fn new(free_bytes: u64) -> Memory {
        Memory {
            free_bytes,
            run_bytes: JVM_BYTES,
        }
    }

    /// Measures the free memory, within the limits of a container or of a cluster's job.
    pub(crate) fn measure() -> Memory {
        let mut system = System::new().expect("sysinfo supports Linux and macOS");
        system.refresh_memory();
        let on_machine = if cfg!(target_os = "macos") {
            free_on_macos(
                system.total_memory(),
                system.used_memory(),
                system.available_memory(),
            )
        } else {
            system.available_memory()
        };

        // Other systems than Linux have no control groups.
        let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
        let in_groups = free_in_control_groups(&groups, Path::new("/sys/fs/cgroup"));
        Memory::new(on_machine.min(in_groups.unwrap_or(u64::MAX)))
    }

    pub(super) fn count_run(&mut self, bytes: u64) {
        self.run_bytes = self.run_bytes.max(bytes);
    }

    pub(super) fn run_bytes(self) -> u64 {
        self.run_bytes
    }

    /// Returns how many runs may exist at once. One always may.
    pub(super) fn max_runs(self) -> NonZeroUsize {
        let runs = MAX_SHARE * self.free_bytes as f64 / self.run_bytes as f64;
        NonZeroUsize::new(runs as usize).unwrap_or(NonZeroUsize::MIN)
    }
}

/// Returns the memory that macOS can give without compressing or swapping that of other programs.
///
/// There, `sysinfo` counts all active and inactive pages as `available`, whichever program holds them. Its `used`
/// is the memory of programs, the kernel and the compressor, so the rest is free or a cache.
fn free_on_macos(total: u64, used: u64, available: u64) -> u64 {
    total.saturating_sub(used).min(available)
}

/// Returns the least that any of the process's `groups`, or of their ancestors, has left. `sysinfo` reads only the root
/// group, but Slurm and systemd limit one further down.
fn free_in_control_groups(groups: &str, mount: &Path) -> Option<u64> {
    let mut free = Vec::new();
    for line in groups.lines() {
        let fields: Vec<&str> = line.splitn(3, ':').collect();
        let (root, limit_file, usage_key) = match fields[..] {
            [_, "", _] => (mount.to_owned(), "memory.max", "anon "),
            [_, "memory", _] => (mount.join("memory"), "memory.limit_in_bytes", "total_rss "),
            _ => continue,
        };
        for group in Path::new(fields[2].trim_start_matches('/')).ancestors() {
            free.extend(free_in_group(&root.join(group), limit_file, usage_key));
        }
    }
    free.into_iter().min()
}

/// Returns `None` if the group has no limit. Cached files count as free, since the kernel drops them when it must.
fn free_in_group(group: &Path, limit_file: &str, usage_key: &str) -> Option<u64> {
    let limit: u64 = fs::read_to_string(group.join(limit_file))
        .ok()?
        .trim()
        .parse()
        .ok()?;
    let statistics = fs::read_to_string(group.join("memory.stat")).unwrap_or_default();
    let used = statistics
        .lines()
        .find_map(|line| line.strip_prefix(usage_key)?.parse().ok());
    Some(limit.saturating_sub(used.unwrap_or(0)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_memory_of_other_programs_is_not_free_on_macos() {
        const GB: u64 = 1 << 30;
        // Programs hold 10 GB, and the kernel and the compressor 3 GB. Only the latter are not "available".
        let free = free_on_macos(16 * GB, 13 * GB, 13 * GB);
        assert_eq!(free, 3 * GB);
        assert_eq!(Memory::new(free).max_runs().get(), 3);

        assert_eq!(free_on_macos(16 * GB, 17 * GB, 4 * GB), 0);
        // If the kernel gives no statistics, `sysinfo` leaves both figures at zero.
        assert_eq!(free_on_macos(16 * GB, 0, 0), 0);
    }

    #[test]
    fn the_tightest_group_counts_in_both_versions() {
        let mount = tempfile::tempdir().unwrap();
        for (file, text) in [
            ("job/memory.max", "1000\n"),
            ("job/memory.stat", "file 600\nanon 300\n"),
            ("job/step/memory.max", "max\n"),
            ("memory/memory.limit_in_bytes", "500\n"),
            ("memory/memory.stat", "rss 1\ntotal_rss 100\n"),
        ] {
            let path = mount.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }

        let free = |groups| free_in_control_groups(groups, mount.path());
        assert_eq!(free("0::/job/step\n"), Some(700));
        // A container sees its own group at the root, under the name that the host has for it.
        assert_eq!(free("4:memory:/docker/abc\n1:cpu:/\n"), Some(400));
        assert_eq!(free("0::/\n"), None);
    }
}
