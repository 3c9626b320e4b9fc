//! Registers, machine code and the time stamp counter of x86-64.

use gimli::{Register, X86_64};
use nix::libc::{self, user_regs_struct};
use nix::sys::ptrace;
use nix::unistd::Pid;
use syscalls::Sysno;

use crate::platform::memory::{Memory, Ptr};

/// `AUDIT_ARCH_X86_64`, as seccomp reports it.
pub const AUDIT_ARCH: u32 = 0xc000_003e;

/// The machine code that replaces the vDSO in traced processes, assembled from `x86_64.s`.
pub const CODE: &[u8] = include_bytes!("x86_64.bin");
/// The size of the mapping for [`CODE`], which the shared memory follows.
pub const CODE_SIZE: u64 = 4096;
/// The vDSO functions that [`CODE`] replaces, in the order of its entry points.
pub const VDSO_FUNCTIONS: [&str; 5] = [
    "__vdso_clock_gettime",
    "__vdso_gettimeofday",
    "__vdso_time",
    "__vdso_getcpu",
    "__vdso_getrandom",
];

pub const SYSCALL_INSTRUCTION: &[u8] = &[0x0f, 0x05];

pub const STACK_POINTER: Register = X86_64::RSP;
pub const RETURN_ADDRESS: Register = X86_64::RA;

/// `int3`.
pub const BREAKPOINT: [u8; 1] = [0xcc];
/// The `si_code` of the SIGTRAP that [`BREAKPOINT`] raises.
pub const BREAKPOINT_CODE: i32 = libc::SI_KERNEL;

/// The signals, with their `si_code`, that a read of the time stamp counter raises.
pub const COUNTER_FAULTS: [(i32, i32); 1] = [(libc::SIGSEGV, libc::SI_KERNEL)];
/// The simulated time stamp counter runs at 3 GHz.
const CYCLES_PER_NANOSECOND: u64 = 3;

/// Returns the instructions that make the function at `_function` jump to `target`.
pub fn jump(_: Memory, _function: u64, target: u64) -> Option<Vec<u8>> {
    // movabs rax, target; jmp rax
    Some([&[0x48, 0xb8][..], &target.to_le_bytes(), &[0xff, 0xe0]].concat())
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
        memory
            .read(Ptr::new(self.0.rsp))
            .into_iter()
            .chain(frames.map(|[_, caller]| caller))
    }

    /// Returns the registers from which unwind tables compute the address of a frame.
    pub fn by_dwarf_number(&self) -> impl Iterator<Item = (Register, u64)> {
        [
            (STACK_POINTER, self.0.rsp),
            (X86_64::RBP, self.0.rbp),
            (X86_64::RBX, self.0.rbx),
        ]
        .into_iter()
    }

    /// Returns the number of the current system call, or -1 outside of one.
    pub fn number(&self) -> i64 {
        self.0.orig_rax as i64
    }

    /// Returns the second argument of a call of a Go function.
    pub fn second_go_argument(&self) -> u64 {
        self.0.rbx
    }

    pub fn arguments(&self) -> [u64; 6] {
        let user_regs_struct {
            rdi,
            rsi,
            rdx,
            r10,
            r8,
            r9,
            ..
        } = self.0;
        [rdi, rsi, rdx, r10, r8, r9]
    }

    /// Returns the result of a completed system call.
    pub fn result(&self) -> i64 {
        self.0.rax as i64
    }

    /// Returns the registers at the entry of the call that a signal has just interrupted, and its result.
    pub fn last_call(self, _: Memory, _seen: (i64, u64)) -> Option<(Registers, i64)> {
        Some((self, self.result()))
    }

    fn with_instruction_pointer(self, rip: u64) -> Registers {
        Registers(user_regs_struct { rip, ..self.0 })
    }

    /// Makes the current system call return to the trap stub at `trap`.
    pub fn returning_to_trap(self, trap: u64, _original: Registers) -> Registers {
        self.with_instruction_pointer(trap)
    }

    /// Continues at `target` in [`CODE`], as if from the hook of the `syscall` instruction at `site`.
    pub(super) fn diverted(self, target: u64, site: u64) -> Registers {
        Registers(user_regs_struct {
            rip: target,
            r11: site,
            ..self.0
        })
    }

    /// Moves a thread that has executed [`BREAKPOINT`] back to its address.
    pub fn before_breakpoint(self) -> Registers {
        self.with_instruction_pointer(self.0.rip.wrapping_sub(BREAKPOINT.len() as u64))
    }

    /// Replaces the system call at whose entry the thread is stopped.
    pub fn with_call(self, number: Sysno, arguments: [u64; 6]) -> Registers {
        let ([rdi, rsi, rdx, r10, r8, r9], number) = (arguments, number.id() as u64);
        Registers(user_regs_struct {
            orig_rax: number,
            rax: number,
            rdi,
            rsi,
            rdx,
            r10,
            r8,
            r9,
            ..self.0
        })
    }

    /// Sets up the registers for a system call, in a thread that is about to execute a `syscall` instruction.
    pub fn with_next_call(self, number: Sysno, arguments: [u64; 6]) -> Registers {
        self.with_call(number, arguments)
            .skipped(number.id().into())
    }

    /// Skips the current system call, and gives the program `result` as its return value. The kernel will not
    /// restart the call.
    pub fn skipped(self, result: i64) -> Registers {
        Registers(user_regs_struct {
            orig_rax: u64::MAX,
            rax: result as u64,
            ..self.0
        })
    }

    /// Replaces the result at the exit of a system call. If `result` is a restart code such as
    /// `-ERESTARTSYS`, the kernel restarts the call.
    pub fn with_result(self, result: i64) -> Registers {
        Registers(user_regs_struct {
            rax: result as u64,
            ..self.0
        })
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
        Some(Registers(user_regs_struct {
            rax,
            rdx,
            rcx,
            rip: self.0.rip + length,
            ..self.0
        }))
    }
}
