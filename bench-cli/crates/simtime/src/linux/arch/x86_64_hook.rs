//! Diverts a function's system call to the code that answers from the system call buffer.

use iced_x86::{Decoder, DecoderOptions, Mnemonic};

use super::{CODE_SIZE, ENTRY_SIZE, Registers, SYSCALL_INSTRUCTION, TRAP_OFFSET};
use crate::platform::memory::Ptr;
use crate::platform::tracee::Tracee;

/// The entry points `intercept`, `take_input` and `wake` of `x86_64.s`.
const INTERCEPT_OFFSET: u64 = TRAP_OFFSET + ENTRY_SIZE;
const TAKE_INPUT_OFFSET: u64 = INTERCEPT_OFFSET + ENTRY_SIZE;
const WAKE_OFFSET: u64 = TAKE_INPUT_OFFSET + ENTRY_SIZE;

/// The trampolines lie at the end of the tracer's code, and each has this size.
const TRAMPOLINE_SIZE: u64 = 64;
/// The most bytes before a `syscall` instruction that fit into a trampoline.
const MAX_PROLOGUE: usize = 48;
/// The length of the jump to a trampoline.
const MIN_PROLOGUE: usize = 12;

/// How glibc's `syscall` function moves its arguments to where the kernel expects them.
const GLIBC_PROLOGUE: [u8; 23] = [
    0x48, 0x89, 0xf8, 0x48, 0x89, 0xf7, 0x48, 0x89, 0xd6, 0x48, 0x89, 0xca, 0x4d, 0x89, 0xc2, 0x4d,
    0x89, 0xc8, 0x4c, 0x8b, 0x4c, 0x24, 0x08,
];
/// Its trampoline follows those of Go's functions.
const GLIBC_SLOT: usize = 3;

/// A register that a function does not need at its start, as the opcode's last three bits.
#[derive(Clone, Copy)]
enum Scratch {
    Rax = 0,
    Rdx = 2,
}

/// A hooked function.
#[derive(Clone, Copy, Debug)]
pub struct Hook {
    /// The address of its `syscall` instruction.
    site: u64,
}

impl Hook {
    /// Hooks a function that only loads registers before its system call, and takes no argument in rdx. Each hook
    /// of a process needs its own `slot`.
    pub fn install(tracee: Tracee, function: u64, slot: usize) -> Option<Hook> {
        let memory = tracee.memory();
        let code = memory
            .read_slice(
                Ptr::<u8>::new(function),
                MAX_PROLOGUE + SYSCALL_INSTRUCTION.len(),
            )
            .ok()?;
        let prologue = &code[..prologue_length(&code)?];
        Hook::divert(
            tracee,
            (function, prologue),
            Scratch::Rdx,
            slot,
            INTERCEPT_OFFSET,
        )
    }

    /// Hooks the wakes of futexes in the function that holds a thread with these `registers`, if that is glibc's `syscall`.
    pub fn install_for_wakes(tracee: Tracee, registers: Registers) -> Option<Hook> {
        let length = GLIBC_PROLOGUE.len() + SYSCALL_INSTRUCTION.len();
        let function = registers.instruction_pointer().checked_sub(length as u64)?;
        let code = tracee
            .memory()
            .read_slice(Ptr::<u8>::new(function), length)
            .ok()?;
        if !code.starts_with(&GLIBC_PROLOGUE) {
            return None;
        }
        Hook::divert(
            tracee,
            (function, &GLIBC_PROLOGUE),
            Scratch::Rax,
            GLIBC_SLOT,
            WAKE_OFFSET,
        )
    }

    /// Moves the prologue of a function into a trampoline, which goes on to the `entry` point.
    fn divert(
        tracee: Tracee,
        (function, prologue): (u64, &[u8]),
        scratch: Scratch,
        slot: usize,
        entry: u64,
    ) -> Option<Hook> {
        let memory = tracee.memory();
        let site = function + prologue.len() as u64;
        let trampoline = tracee.code + CODE_SIZE - TRAMPOLINE_SIZE * (slot as u64 + 1);

        // The prologue; movabs r11, site; jmp entry
        let mut moved = [prologue, &[0x49, 0xbb], &site.to_le_bytes(), &[0xe9]].concat();
        let distance = (tracee.code + entry).wrapping_sub(trampoline + moved.len() as u64 + 4);
        moved.extend((distance as u32).to_le_bytes());
        memory.write_code(trampoline, &moved).ok()?;

        // movabs scratch, trampoline; jmp scratch
        let register = scratch as u8;
        let jump = [
            &[0x48, 0xb8 | register][..],
            &trampoline.to_le_bytes(),
            &[0xff, 0xe0 | register],
        ]
        .concat();
        memory.write_code(function, &jump).ok()?;
        Some(Hook { site })
    }

    /// Returns whether a thread is held in this function's system call.
    pub fn holds(self, registers: Registers) -> bool {
        registers.instruction_pointer() == self.site + SYSCALL_INSTRUCTION.len() as u64
    }

    /// Makes the `epoll_pwait` in which this function is held return the buffer's first input.
    pub fn take_input(self, tracee: Tracee, registers: Registers) -> Registers {
        registers
            .skipped(0)
            .diverted(tracee.code + TAKE_INPUT_OFFSET, self.site)
    }
}

/// Returns the offset of the `syscall` instruction, if the code before it can be moved and has room for a jump.
fn prologue_length(code: &[u8]) -> Option<usize> {
    let can_move = |one: &iced_x86::Instruction| {
        matches!(one.mnemonic(), Mnemonic::Mov | Mnemonic::Xor) && !one.is_ip_rel_memory_operand()
    };
    let end = Decoder::new(64, code, DecoderOptions::NONE)
        .into_iter()
        .find(|one| !can_move(one))?;
    Some(end.ip() as usize)
        .filter(|length| end.mnemonic() == Mnemonic::Syscall && *length >= MIN_PROLOGUE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_long_enough_series_of_moves_is_a_prologue() {
        let moves = [
            0x49, 0x89, 0xf2, 0x48, 0x89, 0xfa, 0x48, 0x89, 0xce, 0x48, 0x89, 0xdf,
        ];
        let length = |code: &[&[u8]]| prologue_length(&code.concat());
        assert_eq!(length(&[&moves, SYSCALL_INSTRUCTION]), Some(12));
        assert_eq!(length(&[&moves[3..], SYSCALL_INSTRUCTION]), None);
        // push rbp
        assert_eq!(length(&[&[0x55], &moves, SYSCALL_INSTRUCTION]), None);
        // mov rax, [rip]
        assert_eq!(
            length(&[&[0x48, 0x8b, 0x05, 0, 0, 0, 0], &moves, SYSCALL_INSTRUCTION]),
            None
        );
    }
}
