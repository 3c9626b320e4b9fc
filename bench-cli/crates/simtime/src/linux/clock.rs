//! The simulated clock: shared memory that the tracer and all processes of a program read and advance.
//!
//! Simulated time counts nanoseconds from 0. The clocks of the program add an offset to it.

use std::io;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use rustix::fs::{MemfdFlags, SealFlags, fcntl_add_seals, ftruncate, memfd_create};

use super::sys::SharedWords;
use super::syscall_buffer::{self, SyscallBuffer};
use crate::platform::waiter_table::WaiterTable;

pub const SECOND: u64 = 1_000_000_000;
/// The deadline of a wait without a timeout.
pub const NEVER: u64 = u64::MAX;
/// `CLOCK_MONOTONIC` at simulated time 0, as on a machine that was booted earlier.
pub const MONOTONIC_OFFSET: u64 = 1_000 * SECOND;

/// The offset of the system call buffer in the shared memory. The space between the clock and the buffer holds
/// arguments of injected system calls.
pub const BUFFER_OFFSET: u64 = 64 << 10;
/// The offset of the table of waiters, which takes the last page of that space.
pub const WAITERS_OFFSET: u64 = BUFFER_OFFSET - 4096;
pub const SHARED_SIZE: u64 = BUFFER_OFFSET + syscall_buffer::SIZE as u64;

/// The indices of the 64-bit words in the shared memory. They must match the offsets in `arch/*.s`.
const MONOTONIC: usize = 0;
const READS: usize = 1;
const EPOCH: usize = 2;
const CPU: usize = 3;
const CPU_TIME_OFFSETS: usize = 4;

/// The simulated nanoseconds that each clock read takes, about as long as on real hardware.
const FAST_READ: u64 = 32;
/// The extra simulated nanoseconds of a slow clock read. The first 96 reads after a thread is scheduled are
/// slow, and then about one in ten. Computing takes no simulated time, so without slow reads a calibration
/// loop that multiplies its work until it measures a microsecond, as .NET's do, would never end.
const SLOW_READ: u64 = 1_024;

/// The clock of one program. It never steps back.
pub struct Clock {
    file: OwnedFd,
    shared: SharedWords<6>,
    /// `CLOCK_REALTIME` at simulated time 0, unless it is offset.
    start_date: u64,
}

impl Clock {
    pub fn new(now: u64, start_date: u64) -> io::Result<Clock> {
        let file = memfd_create("simtime", MemfdFlags::CLOEXEC | MemfdFlags::ALLOW_SEALING)?;
        ftruncate(&file, SHARED_SIZE)?;
        fcntl_add_seals(&file, SealFlags::SHRINK)?;
        let clock = Clock {
            shared: SharedWords::map(&file, 0)?,
            file,
            start_date,
        };
        clock.set_wall_clock_offset(0);
        clock.advance_to(now);
        Ok(clock)
    }

    fn word(&self, index: usize) -> &AtomicU64 {
        &self.shared.words()[index]
    }

    /// Returns the path by which a traced process opens the shared memory.
    pub fn path(&self) -> String {
        format!("/proc/{}/fd/{}", std::process::id(), self.file.as_raw_fd())
    }

    pub fn map_syscall_buffer(&self) -> io::Result<SyscallBuffer> {
        SharedWords::map(&self.file, BUFFER_OFFSET).map(SyscallBuffer::new)
    }

    pub fn map_waiter_table(&self) -> io::Result<WaiterTable> {
        SharedWords::map(&self.file, WAITERS_OFFSET).map(WaiterTable)
    }

    pub fn now(&self) -> u64 {
        self.word(MONOTONIC)
            .load(Relaxed)
            .saturating_sub(MONOTONIC_OFFSET)
    }

    /// Returns `CLOCK_REALTIME` minus the simulated time.
    pub fn realtime_offset(&self) -> u64 {
        self.word(EPOCH)
            .load(Relaxed)
            .wrapping_add(MONOTONIC_OFFSET)
    }

    /// Moves `CLOCK_REALTIME` this far from its usual value, but not before 1970 or as far the other way.
    pub fn set_wall_clock_offset(&self, nanos: i64) {
        let usual = self.start_date.saturating_sub(MONOTONIC_OFFSET) as i64;
        self.word(EPOCH)
            .store((usual + nanos.clamp(-usual, usual)) as u64, Relaxed);
    }

    pub fn advance_to(&self, time: u64) {
        self.word(MONOTONIC)
            .fetch_max(time.saturating_add(MONOTONIC_OFFSET), Relaxed);
    }

    /// Advances the clock by the cost of a slow read, and returns the new time. Used when the running thread
    /// reads the clock by a system call or `rdtsc` instead of the vDSO.
    pub fn tick(&self) -> u64 {
        self.advance_to(self.now() + FAST_READ + SLOW_READ);
        self.now()
    }

    /// Prepares the shared memory for the next thread. `cpu_times` holds the process's and the thread's CPU
    /// time.
    pub fn switch_to(&self, cpu: u32, cpu_times: [u64; 2]) {
        for (index, time) in (CPU_TIME_OFFSETS..).zip(cpu_times) {
            self.word(index).store(
                time.wrapping_sub(self.word(MONOTONIC).load(Relaxed)),
                Relaxed,
            );
        }
        self.word(READS).store(0, Relaxed);
        self.word(CPU).store(cpu.into(), Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clock_never_steps_back() {
        let clock = Clock::new(500, MONOTONIC_OFFSET).unwrap();
        let read = clock.tick();
        assert!(read > 500);
        clock.advance_to(501);
        assert_eq!(clock.now(), read);
        clock.advance_to(SECOND);
        assert_eq!(clock.now(), SECOND);
    }
}
