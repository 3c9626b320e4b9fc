//! Registers, machine code and the time stamp counter of x86-64.

use nix::libc::{self, user_regs_struct};
use nix::sys::ptrace;
use nix::unistd::Pid;
use syscalls::Sysno;

use crate::platform::memory::{Memory, Ptr};

/// `AUDIT_ARCH_X86_64`, as seccomp reports it.
pub const AUDIT_ARCH: u32 = 0xc000_003e;

/// The machine code that replaces the vDSO in traced processes, assembled from `x86_64.s`.
pub const CODE: &[u8] = include_bytes!("x86_64.bin");
/// The distance between the entry points of [`CODE`].
pub const ENTRY_SIZE: u64 = 16;
/// The vDSO functions that [`CODE`] replaces, in the order of its entry points.
pub const VDSO_FUNCTIONS: [&str; 5] =
    ["__vdso_clock_gettime", "__vdso_gettimeofday", "__vdso_time", "__vdso_getcpu", "__vdso_getrandom"];
/// The offset of the trap stub in [`CODE`]. An injected system call returns to this stub, which stops the
/// thread again by making the fake system call [`TRAP_NUMBER`] with the injected call's result as argument.
pub const TRAP_OFFSET: u64 = 5 * ENTRY_SIZE;
pub const TRAP_NUMBER: i64 = 0x5151;

pub const SYSCALL_INSTRUCTION: &[u8] = &[0x0f, 0x05];

/// `int3`.
pub const BREAKPOINT: [u8; 1] = [0xcc];
/// The `si_code` of the SIGTRAP that [`BREAKPOINT`] raises.
pub const BREAKPOINT_CODE: i32 = libc::SI_KERNEL;

/// The call that makes reads of the time stamp counter raise SIGSEGV. Children inherit the setting.
pub const TRAP_COUNTER: (Sysno, [u64; 6]) =
    (Sysno::prctl, [libc::PR_SET_TSC as u64, libc::PR_TSC_SIGSEGV as u64, 0, 0, 0, 0]);
/// The simulated time stamp counter runs at 3 GHz.
const CYCLES_PER_NANOSECOND: u64 = 3;

/// Returns the instructions that jump to `target`.
pub fn jump(target: u64) -> Vec<u8> {
    // movabs rax, target; jmp rax
    [&[0x48, 0xb8][..], &target.to_le_bytes(), &[0xff, 0xe0]].concat()
}

/// The general-purpose registers of a stopped thread.
#[derive(Clone, Copy, Debug)]
pub struct Registers(user_regs_struct);

impl Registers {
    pub fn get(tid: Pid) -> nix::Result<Registers> {
        ptrace::getregs(tid).map(Registers)
    }

    pub fn set(&self, tid: Pid) -> nix::Result<()> {
        ptrace::setregs(tid, self.0)
    }

    /// Returns whether the thread runs 64-bit code.
    pub fn is_native(&self) -> bool {
        const USER_CS: u64 = 0x33;
        self.0.cs == USER_CS
    }

    pub fn instruction_pointer(&self) -> u64 {
        self.0.rip
    }

    /// Returns the return addresses of a leaf function and its callers, by the chain of frame pointers.
    pub fn callers(&self, memory: Memory) -> impl Iterator<Item = u64> {
        let frame = move |address| memory.read(Ptr::<[u64; 2]>::new(address)).ok();
        let frames = std::iter::successors(frame(self.0.rbp), move |[next, _]| frame(*next));
        memory.read(Ptr::new(self.0.rsp)).into_iter().chain(frames.map(|[_, caller]| caller))
    }

    /// Returns the number of the current system call, or -1 outside of one.
    pub fn number(&self) -> i64 {
        self.0.orig_rax as i64
    }

    pub fn arguments(&self) -> [u64; 6] {
        let user_regs_struct { rdi, rsi, rdx, r10, r8, r9, .. } = self.0;
        [rdi, rsi, rdx, r10, r8, r9]
    }

    /// Returns the result of a completed system call.
    pub fn result(&self) -> i64 {
        self.0.rax as i64
    }

    pub fn with_instruction_pointer(self, rip: u64) -> Registers {
        Registers(user_regs_struct { rip, ..self.0 })
    }

    /// Moves a thread that has executed [`BREAKPOINT`] back to its address.
    pub fn before_breakpoint(self) -> Registers {
        self.with_instruction_pointer(self.0.rip.wrapping_sub(BREAKPOINT.len() as u64))
    }

    /// Replaces the system call at whose entry the thread is stopped.
    pub fn with_call(self, number: Sysno, arguments: [u64; 6]) -> Registers {
        let ([rdi, rsi, rdx, r10, r8, r9], number) = (arguments, number.id() as u64);
        Registers(user_regs_struct { orig_rax: number, rax: number, rdi, rsi, rdx, r10, r8, r9, ..self.0 })
    }

    /// Sets up the registers for a system call, in a thread that is about to execute a `syscall` instruction.
    pub fn with_next_call(self, number: Sysno, arguments: [u64; 6]) -> Registers {
        self.with_call(number, arguments).skipped(number.id().into())
    }

    /// Skips the current system call, and gives the program `result` as its return value. The kernel will not
    /// restart the call.
    pub fn skipped(self, result: i64) -> Registers {
        Registers(user_regs_struct { orig_rax: u64::MAX, rax: result as u64, ..self.0 })
    }

    /// Replaces the result at the exit of a system call. If `result` is a restart code such as
    /// `-ERESTARTSYS`, the kernel restarts the call.
    pub fn with_result(self, result: i64) -> Registers {
        Registers(user_regs_struct { rax: result as u64, ..self.0 })
    }

    /// Completes the faulting instruction if it is `rdtsc` or `rdtscp`. `now` returns nanoseconds.
    pub fn read_counter(self, memory: Memory, now: impl FnOnce() -> u64) -> Option<Registers> {
        let byte = |offset| memory.read(Ptr::<u8>::new(self.0.rip + offset)).ok();
        let (length, rcx) = match (byte(0)?, byte(1)?) {
            (0x0f, 0x31) => (2, self.0.rcx),
            // rdtscp also returns the processor's number.
            (0x0f, 0x01) if byte(2)? == 0xf9 => (3, 0),
            _ => return None,
        };
        let cycles = now().wrapping_mul(CYCLES_PER_NANOSECOND);
        let (rax, rdx) = (cycles & 0xffff_ffff, cycles >> 32);
        Some(Registers(user_regs_struct { rax, rdx, rcx, rip: self.0.rip + length, ..self.0 }))
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn the_code_is_the_assembled_source() {
        let folder = std::env::temp_dir().join(format!("simtime-code-{}", std::process::id()));
        std::fs::create_dir_all(&folder).unwrap();
        let (object, binary) = (folder.join("code.o"), folder.join("code.bin"));
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/src/linux/arch/x86_64.s");
        let assembled = Command::new("as").args(["--64", source, "-o"]).arg(&object).status();
        assert!(assembled.expect("binutils").success());
        let copied =
            Command::new("objcopy").args(["-O", "binary", "-j", ".text"]).args([&object, &binary]).status();
        assert!(copied.expect("binutils").success());
        assert_eq!(std::fs::read(&binary).unwrap(), CODE, "assemble x86_64.s again");
        std::fs::remove_dir_all(folder).unwrap();
    }
}
