//! Prepares a new process image: maps the clock, redirects the vDSO to it, and seeds `AT_RANDOM`.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::sync::LazyLock;

use nix::errno::Errno;
use nix::libc;
use nix::unistd::Pid;
use object::{Object as _, ObjectSymbol as _};
use syscalls::Sysno;

use super::arch::{self, CODE_SIZE, Registers, VDSO_FUNCTIONS};
use super::clock::{Clock, SHARED_SIZE};
use super::memory::{Memory, Ptr};
use super::syscall::table::Profile;
use super::tracee::{self, TraceError, Tracee};
use super::{filter, procfs};

/// Installs the simulated clock in a process that is stopped right after `execve`. If `profile` is set, also
/// installs its seccomp filter. Only the first process needs that, since its descendants inherit the filter.
pub fn prepare(
    pid: Pid,
    clock: &Clock,
    random: [u8; 16],
    profile: Option<Profile>,
) -> Result<Tracee, TraceError> {
    let registers = Registers::get(pid)?;
    if !registers.is_native() {
        return Err(TraceError::Unsupported("it is a 32-bit program".to_owned()));
    }
    let tracee = Tracee {
        tid: pid,
        code: tracee::with_signals_blocked(pid, || map_code(pid, registers, profile))?,
    };
    tracee.enter_seccomp_stop(registers)?;
    let call =
        |number, arguments| ensure_success(number, tracee.inject(registers, number, arguments)?);
    let shared = tracee.code + CODE_SIZE;
    Memory(pid).write_slice(Ptr::new(shared), format!("{}\0", clock.path()).as_bytes())?;
    let fd = call(
        Sysno::openat,
        [libc::AT_FDCWD as u64, shared, libc::O_RDWR as u64, 0, 0, 0],
    )?;
    let flags = (libc::MAP_SHARED | libc::MAP_FIXED) as u64;
    call(Sysno::mmap, [shared, SHARED_SIZE, READ_WRITE, flags, fd, 0])?;
    call(Sysno::close, [fd, 0, 0, 0, 0, 0])?;
    // Make reads of the processor's counter raise SIGSEGV. Children inherit the setting.
    let trap_counter = [
        libc::PR_SET_TSC as u64,
        libc::PR_TSC_SIGSEGV as u64,
        0,
        0,
        0,
        0,
    ];
    match tracee.inject(registers, Sysno::prctl, trap_counter)? {
        #[cfg(target_arch = "aarch64")]
        result if result == -i64::from(libc::EINVAL) => arch::trap_counter_reads(pid)?,
        result => drop(ensure_success(Sysno::prctl, result)?),
    }
    registers.skipped(0).set(pid)?;

    let auxiliary = procfs::auxiliary_vector(pid);
    if let Some(address) = auxiliary(libc::AT_RANDOM) {
        Memory(pid).write(Ptr::new(address), &random)?;
    }
    // A process without a vDSO reads the clock by system calls, which are emulated.
    if let Some(vdso) = auxiliary(libc::AT_SYSINFO_EHDR) {
        redirect_vdso(tracee, vdso)?;
    }
    Ok(tracee)
}

const READ_WRITE: u64 = (libc::PROT_READ | libc::PROT_WRITE) as u64;

fn ensure_success(number: Sysno, result: i64) -> Result<u64, TraceError> {
    u64::try_from(result).map_err(|_| {
        let error = Errno::from_raw(-result as i32).desc();
        TraceError::Unsupported(format!("this system does not permit {number} ({error})"))
    })
}

/// Maps [`arch::CODE`] and room for the shared memory into a process, and returns the address. The kernel
/// chooses it, since sanitizers reject mappings outside the usual ranges. System calls cannot be injected
/// before this code is mapped, so they run from a `syscall` instruction written over the program's entry
/// point.
fn map_code(pid: Pid, registers: Registers, profile: Option<Profile>) -> Result<u64, TraceError> {
    let (memory, entry) = (Memory(pid), registers.instruction_pointer());
    let original = memory.read_slice(Ptr::<u8>::new(entry), arch::SYSCALL_INSTRUCTION.len())?;
    memory.write_code(entry, arch::SYSCALL_INSTRUCTION)?;
    let call = |number, arguments| {
        registers.with_next_call(number, arguments).set(pid)?;
        tracee::step_syscall(pid)?;
        tracee::step_syscall(pid)?;
        ensure_success(number, Registers::get(pid)?.result())
    };
    let flags = (libc::MAP_PRIVATE | libc::MAP_ANONYMOUS) as u64;
    let code = call(
        Sysno::mmap,
        [0, CODE_SIZE + SHARED_SIZE, READ_WRITE, flags, u64::MAX, 0],
    )?;
    memory.write_slice(Ptr::new(code), arch::CODE)?;
    call(
        Sysno::mprotect,
        [
            code,
            CODE_SIZE,
            (libc::PROT_READ | libc::PROT_EXEC) as u64,
            0,
            0,
            0,
        ],
    )?;
    if let Some(profile) = profile {
        call(
            Sysno::seccomp,
            filter::write(profile, memory, code + CODE_SIZE)?,
        )?;
    }
    memory.write_code(entry, &original)?;
    Ok(code)
}

fn redirect_vdso(tracee: Tracee, vdso: u64) -> Result<(), TraceError> {
    let [Some(_), ..] = *VDSO_OFFSETS else {
        return Err(TraceError::Unsupported(
            "this system's vDSO cannot be read".to_owned(),
        ));
    };
    for (entry, offset) in (tracee.code..)
        .step_by(arch::ENTRY_SIZE as usize)
        .zip(*VDSO_OFFSETS)
    {
        if let Some(offset) = offset {
            let jump = arch::jump(tracee.memory(), vdso + offset, entry);
            let jump = jump
                .ok_or_else(|| TraceError::Unsupported("its vDSO cannot be replaced".to_owned()))?;
            tracee.memory().write_code(vdso + offset, &jump)?;
        }
    }
    Ok(())
}

/// The offsets of the replaced functions in the vDSO, which is the same in all processes.
static VDSO_OFFSETS: LazyLock<[Option<u64>; VDSO_FUNCTIONS.len()]> = LazyLock::new(|| {
    let image = own_vdso().unwrap_or_default();
    let Ok(file) = object::File::parse(&*image) else {
        return [None; VDSO_FUNCTIONS.len()];
    };
    VDSO_FUNCTIONS.map(|name| {
        let symbol = file
            .dynamic_symbols()
            .find(|symbol| symbol.name() == Ok(name));
        symbol.map(|symbol| symbol.address())
    })
});

fn own_vdso() -> Option<Vec<u8>> {
    let maps = std::fs::read("/proc/self/maps").ok()?;
    let maps = String::from_utf8_lossy(&maps);
    let line = maps.lines().find(|line| line.ends_with("[vdso]"))?;
    let (start, end) = line.split_whitespace().next()?.split_once('-')?;
    let (start, end) = (
        u64::from_str_radix(start, 16).ok()?,
        u64::from_str_radix(end, 16).ok()?,
    );
    let mut image = vec![0; (end - start) as usize];
    File::open("/proc/self/mem")
        .ok()?
        .read_exact_at(&mut image, start)
        .ok()?;
    Some(image)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clock_functions_are_found_in_the_vdso() {
        let [clock_gettime, gettimeofday, ..] = *VDSO_OFFSETS;
        assert!(
            clock_gettime.is_some() && gettimeofday.is_some(),
            "{:?}",
            *VDSO_OFFSETS
        );
    }
}
