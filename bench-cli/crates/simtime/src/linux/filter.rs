//! The seccomp filter, generated from the table of system calls.

use std::sync::OnceLock;

use bytemuck::{Pod, Zeroable};
use nix::libc::{
    self, BPF_ABS, BPF_JEQ, BPF_JGE, BPF_JMP, BPF_JSET, BPF_K, BPF_LD, BPF_RET, BPF_W,
};

use super::arch::AUDIT_ARCH;
use super::memory::{Memory, Ptr};
use super::syscall::table::{self, Profile, Untraced};

/// `struct sock_filter`.
#[repr(C)]
#[derive(Clone, Copy, Debug, Pod, Zeroable)]
struct Instruction {
    code: u16,
    jump_if_true: u8,
    jump_if_false: u8,
    operand: u32,
}

/// Offsets in `struct seccomp_data`.
const NUMBER: u32 = 0;
const ARCH: u32 = 4;
const ARGUMENTS: u32 = 16;

const ALLOW: Instruction = instruction(BPF_RET | BPF_K, libc::SECCOMP_RET_ALLOW, 0, 0);
const TRACE: Instruction = instruction(BPF_RET | BPF_K, libc::SECCOMP_RET_TRACE, 0, 0);

const fn instruction(code: u32, operand: u32, jump_if_true: u8, jump_if_false: u8) -> Instruction {
    Instruction {
        code: code as u16,
        jump_if_true,
        jump_if_false,
        operand,
    }
}

fn load(offset: u32) -> Instruction {
    instruction(BPF_LD | BPF_W | BPF_ABS, offset, 0, 0)
}

/// Skips the next `count` instructions unless the accumulator is below `limit`.
fn if_below(limit: u32, count: usize) -> Instruction {
    instruction(BPF_JMP | BPF_JGE | BPF_K, limit, count as u8, 0)
}

/// Skips the next instruction unless the accumulator equals `value`.
fn if_equal(value: u32) -> Instruction {
    instruction(BPF_JMP | BPF_JEQ | BPF_K, value, 0, 1)
}

/// Writes a filter to `address` in a traced process. Returns the arguments of `seccomp` that install it.
pub fn write(profile: Profile, memory: Memory, address: u64) -> nix::Result<[u64; 6]> {
    let (program, fprog) = (program(profile), Ptr::new(address));
    memory.write(fprog, &[program.len() as u64, address + 16])?;
    memory.write_slice(fprog.field(16), program)?;
    // Without SPEC_ALLOW, kernels before 5.16 would slow the program down with Spectre mitigations.
    let flags = libc::SECCOMP_FILTER_FLAG_TSYNC | libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    Ok([
        libc::SECCOMP_SET_MODE_FILTER.into(),
        flags,
        address,
        0,
        0,
        0,
    ])
}

/// Returns the seccomp filter for a profile. The filter stops the thread at every system call that the table
/// does not pass through, including unknown ones.
fn program(profile: Profile) -> &'static [Instruction] {
    static PROGRAMS: [OnceLock<Vec<Instruction>>; 8] = [const { OnceLock::new() }; 8];
    let Profile {
        is_go,
        counts_outputs,
        tracks_disk,
    } = profile;
    PROGRAMS[4 * usize::from(tracks_disk) + 2 * usize::from(is_go) + usize::from(counts_outputs)]
        .get_or_init(|| compile(profile))
}

/// Generates the BPF program: one block for each range of system call numbers with the same [`Untraced`] rule, in
/// ascending order.
fn compile(profile: Profile) -> Vec<Instruction> {
    let mut program = vec![
        load(ARCH),
        instruction(BPF_JMP | BPF_JEQ | BPF_K, AUDIT_ARCH, 1, 0),
        TRACE,
        load(NUMBER),
    ];
    let rules: Vec<Untraced> = table::pass_rules(profile).collect();
    let mut end = 0;
    for range in rules.chunk_by(|a, b| a == b) {
        // Arguments are compared by their low 32 bits, as the kernel reads an `int`.
        let argument = |index: u8| load(ARGUMENTS + 8 * u32::from(index));
        let block = match range[0] {
            Untraced::Always => vec![ALLOW],
            Untraced::Never => vec![TRACE],
            Untraced::IfEqual(index, value) => vec![argument(index), if_equal(value), ALLOW, TRACE],
            Untraced::UnlessEither(index, [first, second]) => {
                vec![
                    argument(index),
                    if_equal(first),
                    TRACE,
                    if_equal(second),
                    TRACE,
                    ALLOW,
                ]
            }
            Untraced::UnlessSet(index, bits) => {
                vec![
                    argument(index),
                    instruction(BPF_JMP | BPF_JSET | BPF_K, bits, 0, 1),
                    TRACE,
                    ALLOW,
                ]
            }
            Untraced::IfBelow(index, limit) => {
                vec![argument(index), if_below(limit, 1), ALLOW, TRACE]
            }
        };
        end += range.len() as u32;
        program.push(if_below(end, block.len()));
        program.extend(block);
    }
    program.push(TRACE);
    program
}
