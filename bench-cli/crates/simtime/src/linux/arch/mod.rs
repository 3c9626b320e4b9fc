//! Everything that depends on the processor: registers, instructions, and the code that replaces the vDSO.
//!
//! System call numbers come from the `syscalls` crate.

#[cfg(target_arch = "x86_64")]
mod x86_64;
#[cfg(target_arch = "x86_64")]
pub use self::x86_64::*;
#[cfg(target_arch = "x86_64")]
mod x86_64_decoder;
#[cfg(target_arch = "x86_64")]
pub use self::x86_64_decoder::Disassembler;

/// An instruction that a [`Disassembler`] has found.
pub struct Instruction {
    pub address: u64,
    /// Whether it reads and writes memory atomically.
    pub is_atomic: bool,
}
