//! The breakpoints in one address space.
//!
//! A site has breakpoints while coverage has not seen it, or while a stall is armed there.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use nix::unistd::Pid;

use super::arch::BREAKPOINT;
use super::memory::Memory;
use super::procfs;
use super::sites::SiteTable;
use crate::Coverage;
use crate::platform::tracee::TraceError;

#[derive(Clone)]
pub struct Breakpoints {
    pub table: Arc<SiteTable>,
    /// What the kernel has computed the armed sites from: the queue's version, and the exempt site.
    pub armed_for: Option<(u64, Option<usize>)>,
    /// The distance by which the module was relocated.
    bias: u64,
    is_uncovered: Vec<bool>,
    armed: BTreeSet<usize>,
}

impl Breakpoints {
    /// Returns the breakpoints of a process that has just called `execve`, unless it has no sites.
    pub fn from_executable(
        pid: Pid,
        coverage: Option<&Coverage>,
        included: &[String],
    ) -> nix::Result<Option<Breakpoints>> {
        let table = SiteTable::from_file(Path::new(&format!("/proc/{pid}/exe")), included);
        let found = table.zip(procfs::auxiliary_vector(pid)(nix::libc::AT_ENTRY));
        let new = |(table, entry): (Arc<SiteTable>, u64)| {
            Breakpoints::new(pid, entry.wrapping_sub(table.entry), table, coverage)
        };
        found.map(new).transpose()
    }

    fn new(
        tid: Pid,
        bias: u64,
        table: Arc<SiteTable>,
        coverage: Option<&Coverage>,
    ) -> nix::Result<Breakpoints> {
        let count = table.sites.len();
        let is_uncovered = coverage.map_or_else(
            || vec![false; count],
            |all| {
                all.add_module(
                    &table.sites,
                    table.main_library.as_deref(),
                    &table.hosts,
                    &table.map_users,
                )
            },
        );
        let new = Breakpoints {
            table,
            armed_for: None,
            bias,
            is_uncovered,
            armed: BTreeSet::new(),
        };
        new.update(tid, (0..count).filter(|site| new.is_uncovered[*site]))?;
        Ok(new)
    }

    /// Switches to the sites of `libpython` if the executable needs it, and the loader has mapped it.
    pub fn find_library(&mut self, tid: Pid, coverage: Option<&Coverage>) -> nix::Result<()> {
        if !self.table.needs_libpython {
            return Ok(());
        }
        let is_python = |path: &Path| {
            path.file_name()
                .is_some_and(|name| name.as_encoded_bytes().starts_with(b"libpython"))
        };
        let mut libraries = procfs::modules(tid)
            .into_iter()
            .filter(|(path, _)| is_python(path));
        if let Some((table, base)) =
            libraries.find_map(|(path, base)| Some((SiteTable::from_file(&path, &[])?, base)))
        {
            *self = Breakpoints::new(tid, base, table, coverage)?;
        }
        Ok(())
    }

    pub fn site_at(&self, address: u64) -> Option<usize> {
        self.table.site_at(address.wrapping_sub(self.bias))
    }

    pub fn is_armed(&self, site: usize) -> bool {
        self.armed.contains(&site)
    }

    /// Arms exactly these sites.
    pub fn arm(&mut self, tid: Pid, sites: BTreeSet<usize>) -> nix::Result<()> {
        let before = std::mem::replace(&mut self.armed, sites);
        self.update(tid, before.symmetric_difference(&self.armed).copied())
    }

    /// Notes that a thread has reached a site, and removes its breakpoints unless it is armed.
    pub fn on_hit(
        &mut self,
        tid: Pid,
        site: usize,
        coverage: Option<&Coverage>,
    ) -> nix::Result<()> {
        if std::mem::take(&mut self.is_uncovered[site]) {
            coverage.inspect(|coverage| coverage.reach(&self.table.sites[site].location));
        }
        if self.is_armed(site) {
            Ok(())
        } else {
            self.update(tid, std::iter::once(site))
        }
    }

    /// Restores a site's instructions while `action` runs.
    pub fn without<T>(
        &mut self,
        tid: Pid,
        site: usize,
        action: impl FnOnce() -> T,
    ) -> nix::Result<T> {
        let armed = self.armed.clone();
        self.arm(tid, &armed - &BTreeSet::from([site]))?;
        let result = action();
        self.arm(tid, armed).map(|()| result)
    }

    /// Moves a thread from the breakpoint of a map's site into the write. Returns whether it has got there.
    pub fn enter_map_write(&mut self, tid: Pid, site: usize) -> Result<bool, TraceError> {
        let (table, bias) = (Arc::clone(&self.table), self.bias);
        self.without(tid, site, || table.maps.enter_write(tid, bias))?
    }

    /// Writes breakpoints or the original instructions, as each site needs.
    fn update(&self, tid: Pid, sites: impl Iterator<Item = usize>) -> nix::Result<()> {
        let patches = sites.flat_map(|site| {
            let is_set = self.is_uncovered[site] || self.is_armed(site);
            self.table.instructions[site]
                .iter()
                .map(move |(address, original)| {
                    (
                        address.wrapping_add(self.bias),
                        if is_set {
                            &BREAKPOINT[..]
                        } else {
                            &original[..]
                        },
                    )
                })
        });
        Memory(tid).patch_code(patches.collect())
    }
}
