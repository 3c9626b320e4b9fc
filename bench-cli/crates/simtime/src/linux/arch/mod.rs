//! Everything that depends on the processor: registers, instructions, and the code that replaces the vDSO.
//!
//! System call numbers come from the `syscalls` crate.

#[cfg(target_arch = "aarch64")]
mod aarch64;
#[cfg(target_arch = "aarch64")]
pub use self::aarch64::*;
#[cfg(target_arch = "aarch64")]
mod aarch64_counter;
#[cfg(target_arch = "aarch64")]
pub use self::aarch64_counter::{COUNTER_FAULTS, trap_counter_reads};
// Pure functions, whose tests run on any processor.
#[cfg(any(target_arch = "aarch64", test))]
mod aarch64_decoder;
#[cfg(target_arch = "aarch64")]
pub use self::aarch64_decoder::Disassembler;
#[cfg(target_arch = "x86_64")]
mod x86_64;
#[cfg(target_arch = "x86_64")]
pub use self::x86_64::*;
#[cfg(target_arch = "x86_64")]
mod x86_64_decoder;
#[cfg(target_arch = "x86_64")]
pub use self::x86_64_decoder::Disassembler;
#[cfg(target_arch = "x86_64")]
mod x86_64_hook;
#[cfg(target_arch = "x86_64")]
pub use self::x86_64_hook::Hook;

/// The distance between the entry points of [`CODE`].
pub const ENTRY_SIZE: u64 = 16;
/// The offset of the trap stub in [`CODE`]. An injected system call returns to this stub, which stops the
/// thread again by calling `sched_yield` with the result as second argument. An unknown call would not do: a
/// container's seccomp profile fails it before the tracer sees it.
pub const TRAP_OFFSET: u64 = VDSO_FUNCTIONS.len() as u64 * ENTRY_SIZE;

/// An instruction that a [`Disassembler`] has found.
pub struct Instruction {
    pub address: u64,
    /// Whether it reads and writes memory atomically.
    pub is_atomic: bool,
    /// The destination of a direct jump or call.
    pub target: Option<u64>,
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
        let source = format!(
            "{}/src/linux/arch/{}.s",
            env!("CARGO_MANIFEST_DIR"),
            std::env::consts::ARCH
        );
        let assembled = Command::new("as")
            .args([&source, "-o"])
            .arg(&object)
            .status();
        assert!(assembled.expect("binutils").success());
        let copied = Command::new("objcopy")
            .args(["-O", "binary", "-j", ".text"])
            .args([&object, &binary])
            .status();
        assert!(copied.expect("binutils").success());
        assert_eq!(
            std::fs::read(&binary).unwrap(),
            CODE,
            "assemble {source} again"
        );
        std::fs::remove_dir_all(folder).unwrap();
    }
}
