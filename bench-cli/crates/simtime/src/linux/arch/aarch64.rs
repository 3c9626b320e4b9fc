//! Registers and machine code of AArch64.

use bytemuck::{Pod, Zeroable};
use gimli::{AArch64, Register};
use nix::libc;
use nix::unistd::Pid;
use syscalls::Sysno;

use super::aarch64_counter::CounterRead;
use crate::platform::memory::{Memory, Ptr};
use crate::platform::sys;
use crate::platform::syscall::types::RESTART_CODES;
use crate::platform::tracee::Tracee;

/// `AUDIT_ARCH_AARCH64`, as seccomp reports it.
pub const AUDIT_ARCH: u32 = 0xc000_00b7;

/// The machine code that replaces the vDSO in traced processes, assembled from `aarch64.s`.
pub const CODE: &[u8] = include_bytes!("aarch64.bin");
/// The size of the mapping for [`CODE`], which the shared memory follows. No kernel has larger pages.
pub const CODE_SIZE: u64 = 64 << 10;
/// The vDSO functions that [`CODE`] replaces, in the order of its entry points.
pub const VDSO_FUNCTIONS: [&str; 3] = [
    "__kernel_clock_gettime",
    "__kernel_gettimeofday",
    "__kernel_getrandom",
];

/// `svc #0`.
const SVC: u32 = 0xd400_0001;
pub const SYSCALL_INSTRUCTION: &[u8] = &SVC.to_le_bytes();
const INSTRUCTION_SIZE: u64 = 4;

pub const STACK_POINTER: Register = AArch64::SP;
pub const RETURN_ADDRESS: Register = AArch64::X30;

/// `brk #0`.
pub const BREAKPOINT: [u8; 4] = 0xd420_0000_u32.to_le_bytes();
/// The `si_code` of the SIGTRAP that [`BREAKPOINT`] raises.
pub const BREAKPOINT_CODE: i32 = libc::TRAP_BRKPT;

const NT_PRSTATUS: usize = 1;
const NT_ARM_SYSTEM_CALL: usize = 0x404;

const NUMBER_REGISTER: usize = 8;
/// Carries the program's first argument to the trap stub.
const TRAP_REGISTER: usize = 9;
const FRAME_POINTER: usize = 29;
const LINK_REGISTER: usize = 30;

/// Returns the instructions that make the function at `function` jump to `target`, unless that is out of reach.
/// They are as few as possible, since the function itself may be a single jump.
pub fn jump(memory: Memory, function: u64, target: u64) -> Option<Vec<u8>> {
    const BTI_C: u32 = 0xd503_245f;
    const PACIASP: u32 = 0xd503_233f;
    const B: u32 = 0x1400_0000;
    // With branch target identification, an indirect call must land on one of these.
    let is_landing_pad = matches!(memory.read(Ptr::new(function)).ok()?, BTI_C | PACIASP);
    let mut code: Vec<u32> = is_landing_pad.then_some(BTI_C).into_iter().collect();
    let distance =
        target.wrapping_sub(function) as i64 / INSTRUCTION_SIZE as i64 - code.len() as i64;
    code.push(
        (-(1 << 25)..1 << 25)
            .contains(&distance)
            .then_some(B | distance as u32 & 0x03ff_ffff)?,
    );
    Some(code.into_iter().flat_map(u32::to_le_bytes).collect())
}

/// `struct user_pt_regs`.
#[repr(C)]
#[derive(Clone, Copy, Debug, Pod, Zeroable)]
struct General {
    x: [u64; 31],
    sp: u64,
    pc: u64,
    pstate: u64,
}

/// A function that is diverted to the system call buffer. There is none on this processor.
#[derive(Clone, Copy, Debug)]
pub enum Hook {}

impl Hook {
    pub fn install(_: Tracee, _function: u64, _slot: usize) -> Option<Hook> {
        None
    }

    pub fn install_for_wakes(_: Tracee, _: Registers) -> Option<Hook> {
        None
    }

    pub fn holds(self, _: Registers) -> bool {
        match self {}
    }

    pub fn take_input(self, _: Tracee, _: Registers) -> Registers {
        match self {}
    }
}

/// The general-purpose registers of a stopped thread. `x0` is both the first argument and the result of a call.
#[derive(Clone, Copy, Debug)]
pub struct Registers {
    general: General,
    number: i32,
}

impl Registers {
    pub fn get(tid: Pid) -> nix::Result<Registers> {
        Ok(Registers {
            general: sys::register_set(tid, NT_PRSTATUS)?,
            number: sys::register_set(tid, NT_ARM_SYSTEM_CALL)?,
        })
    }

    pub fn set(&self, tid: Pid) -> nix::Result<()> {
        sys::set_register_set(tid, NT_PRSTATUS, self.general)?;
        sys::set_register_set(tid, NT_ARM_SYSTEM_CALL, self.number)
    }

    /// Returns whether the thread runs 64-bit code. The registers of 32-bit code end before `pc`.
    pub fn is_native(&self) -> bool {
        self.general.pc != 0
    }

    pub fn instruction_pointer(&self) -> u64 {
        self.general.pc
    }

    /// Returns the return addresses of a leaf function and its callers, by the chain of frame pointers.
    pub fn callers(&self, memory: Memory) -> impl Iterator<Item = u64> {
        let frame = move |address| memory.read(Ptr::<[u64; 2]>::new(address)).ok();
        let frames =
            std::iter::successors(frame(self.general.x[FRAME_POINTER]), move |[next, _]| {
                frame(*next)
            });
        std::iter::once(self.general.x[LINK_REGISTER]).chain(frames.map(|[_, caller]| caller))
    }

    /// Returns the registers from which unwind tables compute the address of a frame.
    pub fn by_dwarf_number(&self) -> impl Iterator<Item = (Register, u64)> {
        (0..)
            .map(Register)
            .zip(self.general.x)
            .chain([(STACK_POINTER, self.general.sp)])
    }

    /// Returns the number of the current system call, or -1 outside of one.
    pub fn number(&self) -> i64 {
        self.number.into()
    }

    /// Returns the second argument of a call of a Go function.
    pub fn second_go_argument(&self) -> u64 {
        self.general.x[1]
    }

    pub fn arguments(&self) -> [u64; 6] {
        std::array::from_fn(|index| self.general.x[index])
    }

    /// Returns the result of a completed system call.
    pub fn result(&self) -> i64 {
        self.general.x[0] as i64
    }

    /// Returns the registers at the entry of the call that a signal has just interrupted, and its result.
    ///
    /// Before it reports the signal, the kernel forgets the call, and either steps back to restart it or
    /// overwrites its first argument. `seen` is the number and that argument as they were during the sleep.
    pub fn last_call(mut self, memory: Memory, seen: (i64, u64)) -> Option<(Registers, i64)> {
        let is_call = |address| memory.read(Ptr::new(address)) == Ok(SVC);
        let (pc, mut result) = (self.general.pc, self.result());
        self.number = self.general.x[NUMBER_REGISTER] as i32;
        if self.number() != seen.0 {
            return None;
        } else if is_call(pc) {
            (self.general.pc, result) = (pc + INSTRUCTION_SIZE, -RESTART_CODES.start());
        } else if is_call(pc - INSTRUCTION_SIZE) {
            self.general.x[0] = seen.1;
        } else {
            return None;
        }
        Some((self, result))
    }

    /// Makes the current system call return to the trap stub at `trap`. `original` is the program's own call.
    pub fn returning_to_trap(mut self, trap: u64, original: Registers) -> Registers {
        (self.general.pc, self.general.x[TRAP_REGISTER]) = (trap, original.general.x[0]);
        self
    }

    /// Returns the registers unchanged, since a thread stops before [`BREAKPOINT`], not after it.
    pub fn before_breakpoint(self) -> Registers {
        self
    }

    /// Replaces the system call at whose entry the thread is stopped.
    pub fn with_call(mut self, number: Sysno, arguments: [u64; 6]) -> Registers {
        self.general.x[..6].copy_from_slice(&arguments);
        (self.number, self.general.x[NUMBER_REGISTER]) = (number.id(), number.id() as u64);
        self
    }

    /// Sets up the registers for a system call, in a thread that is about to execute an `svc` instruction.
    pub fn with_next_call(self, number: Sysno, arguments: [u64; 6]) -> Registers {
        Registers {
            number: -1,
            ..self.with_call(number, arguments)
        }
    }

    /// Skips the current system call, and gives the program `result` as its return value. The kernel will not
    /// restart the call.
    pub fn skipped(self, result: i64) -> Registers {
        Registers {
            number: -1,
            ..self.with_result(result)
        }
    }

    /// Replaces the result at the exit of a system call. If `result` is a restart code such as
    /// `-ERESTARTSYS`, the kernel restarts the call.
    pub fn with_result(mut self, result: i64) -> Registers {
        self.general.x[0] = result as u64;
        self
    }

    /// Completes the faulting instruction if it reads the counter or its frequency. `now` returns nanoseconds.
    pub fn read_counter(mut self, memory: Memory, now: impl FnOnce() -> u64) -> Option<Registers> {
        let read = CounterRead::decode(memory.read(Ptr::new(self.general.pc)).ok()?)?;
        let value = read.value(now);
        // Register 31 discards the value.
        self.general
            .x
            .get_mut(read.register())
            .into_iter()
            .for_each(|register| *register = value);
        self.general.pc += INSTRUCTION_SIZE;
        Some(self)
    }
}
