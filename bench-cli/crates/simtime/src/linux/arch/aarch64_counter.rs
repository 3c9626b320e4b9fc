//! The counter of AArch64, `cntvct_el0`, which programs can read without a system call.
//!
//! Since Linux 6.12, a read can be made to raise SIGSEGV. On older kernels, each read in the executable is
//! replaced by a breakpoint, and shared libraries see the real counter.

use std::fs::File;

use nix::errno::Errno;
use nix::libc;
use nix::unistd::Pid;
use object::{Object as _, ObjectSection as _, ReadCache};

use crate::platform::clock::SECOND;
use crate::platform::executable_cache::ExecutableCache;
use crate::platform::memory::Memory;
use crate::platform::procfs;

/// The signals, with their `si_code`, that a read of the counter raises.
pub const COUNTER_FAULTS: [(i32, i32); 2] = [
    (libc::SIGSEGV, libc::SI_KERNEL),
    (libc::SIGTRAP, libc::TRAP_BRKPT),
];

/// `mrs x0, cntfrq_el0`. The other reads differ from it only in the lowest byte.
const MRS: u32 = 0xd53b_e000;
/// `brk #0x5100`. The lowest byte of its operand holds that of the replaced instruction.
const BRK: u32 = 0xd420_0000 | 0x5100 << OPERAND_SHIFT;
const OPERAND_SHIFT: u32 = 5;

/// The system registers, by bits 5 to 7 of the instruction.
const CNTFRQ: u8 = 0;
const CNTVCT: u8 = 2;
const CNTVCTSS: u8 = 6;

/// The lowest byte of an `mrs` instruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct CounterRead(u8);

impl CounterRead {
    /// Decodes a read, or the breakpoint that stands for one.
    pub(super) fn decode(instruction: u32) -> Option<CounterRead> {
        let operand = (instruction >> OPERAND_SHIFT) as u8;
        match CounterRead(operand) {
            read if read.breakpoint() == instruction => Some(read),
            _ => CounterRead::from_mrs(instruction),
        }
    }

    fn from_mrs(instruction: u32) -> Option<CounterRead> {
        let low = instruction as u8;
        (instruction & !0xff == MRS && [CNTFRQ, CNTVCT, CNTVCTSS].contains(&(low >> 5)))
            .then_some(CounterRead(low))
    }

    fn breakpoint(self) -> u32 {
        BRK | u32::from(self.0) << OPERAND_SHIFT
    }

    pub(super) fn register(self) -> usize {
        usize::from(self.0 & 31)
    }

    /// The simulated counter runs at 1 GHz, as every counter does since Armv8.6.
    pub(super) fn value(self, now: impl FnOnce() -> u64) -> u64 {
        if self.0 >> 5 == CNTFRQ { SECOND } else { now() }
    }
}

/// The breakpoints for an executable, each with its distance from the entry point.
type Patches = Vec<(u64, [u8; 4])>;

/// Replaces the reads in the executable of a process that has just called `execve`.
pub fn trap_counter_reads(pid: Pid) -> nix::Result<()> {
    static CACHE: ExecutableCache<Patches> = ExecutableCache::new();
    let patches = CACHE.get_or_parse(format!("/proc/{pid}/exe").as_ref(), |file| {
        find_reads(file).unwrap_or_default()
    });
    let patches = patches.map_err(|_| Errno::EACCES)?;
    let entry = procfs::auxiliary_vector(pid)(libc::AT_ENTRY).ok_or(Errno::ESRCH)?;
    Memory(pid).patch_code(
        patches
            .iter()
            .map(|(offset, code)| (entry.wrapping_add(*offset), &code[..]))
            .collect(),
    )
}

fn find_reads(file: File) -> Option<Patches> {
    let cache = ReadCache::new(file);
    let elf = object::File::parse(&cache).ok()?;
    let text = elf.section_by_name(".text")?;
    let words = (text.address()..)
        .step_by(4)
        .zip(text.data().ok()?.as_chunks().0);
    let patches = words.filter_map(|(address, word)| {
        let read = CounterRead::from_mrs(u32::from_le_bytes(*word))?;
        Some((
            address.wrapping_sub(elf.entry()),
            read.breakpoint().to_le_bytes(),
        ))
    });
    Some(patches.collect())
}
