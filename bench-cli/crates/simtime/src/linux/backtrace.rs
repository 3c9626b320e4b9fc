//! The stacks of blocked threads, for native programs, whose runtimes do not print them.
//!
//! Optimized code has no frame pointers, so stacks are unwound by `.eh_frame`.

use std::collections::HashMap;
use std::fs::File;
use std::path::PathBuf;

use gimli::{
    BaseAddresses, CfaRule, EhFrame, LittleEndian, Register, RegisterRule, UnwindContext,
    UnwindSection as _, UnwindTableRow, Vendor,
};
use nix::unistd::Pid;
use object::{Object as _, ObjectSection as _, ObjectSegment as _, ReadCache};

use super::arch::{RETURN_ADDRESS, Registers, STACK_POINTER};
use super::kernel::Kernel;
use super::memory::{Memory, Ptr};
use super::sites::{SiteTable, Symbolizer};
use super::{procfs, tracee};
use crate::Stack;

const MAX_FRAMES: usize = 256;
/// Removes a pointer authentication code from a return address.
const ADDRESS_MASK: u64 = (1 << 48) - 1;

/// An executable or library in a process.
struct Module {
    path: PathBuf,
    start: u64,
    /// The distance by which the module was relocated.
    bias: u64,
    eh_frame: Vec<u8>,
    bases: BaseAddresses,
    /// The rules of the addresses that have been looked up. Most threads wait at the same few.
    rules: HashMap<u64, Option<UnwindTableRow<usize>>>,
}

impl Module {
    fn read((path, start): (PathBuf, u64)) -> Option<Module> {
        let cache = ReadCache::new(File::open(&path).ok()?);
        let elf = object::File::parse(&cache).ok()?;
        let section = elf.section_by_name(".eh_frame")?;
        Some(Module {
            path,
            start,
            bias: start.wrapping_sub(elf.segments().next()?.address()),
            eh_frame: section.data().ok()?.to_vec(),
            bases: BaseAddresses::default().set_eh_frame(section.address()),
            rules: HashMap::new(),
        })
    }

    fn rule(&mut self, address: u64) -> Option<&UnwindTableRow<usize>> {
        let find = || {
            let (mut frames, mut context) = (
                EhFrame::new(&self.eh_frame, LittleEndian),
                UnwindContext::new(),
            );
            frames.set_vendor(if cfg!(target_arch = "aarch64") {
                Vendor::AArch64
            } else {
                Vendor::Default
            });
            frames
                .unwind_info_for_address(
                    &self.bases,
                    &mut context,
                    address,
                    EhFrame::cie_from_offset,
                )
                .ok()
                .cloned()
        };
        self.rules.entry(address).or_insert_with(find).as_ref()
    }
}

/// Returns a thread's calls, the innermost first. Each is the index of a module and an address in its file.
fn unwind(modules: &mut [Module], memory: Memory, registers: Registers) -> Vec<(usize, u64)> {
    let mut values: HashMap<Register, u64> = registers.by_dwarf_number().collect();
    let mut next = Some(registers.instruction_pointer());
    let call = || {
        // Both a system call and a function return to the instruction after the call.
        let address = (next.take()? & ADDRESS_MASK).checked_sub(1)?;
        let index = modules.iter().rposition(|module| module.start <= address)?;
        let address = address.wrapping_sub(modules[index].bias);
        next = modules[index]
            .rule(address)
            .and_then(|rule| return_address(rule, memory, &mut values));
        Some((index, address))
    };
    std::iter::from_fn(call).take(MAX_FRAMES).collect()
}

/// Changes the registers to those of the caller, and returns where it continues.
fn return_address(
    rule: &UnwindTableRow<usize>,
    memory: Memory,
    values: &mut HashMap<Register, u64>,
) -> Option<u64> {
    let CfaRule::RegisterAndOffset { register, offset } = rule.cfa() else {
        return None;
    };
    let frame = values.get(register)?.wrapping_add_signed(*offset);
    for (register, rule) in rule.registers() {
        match rule {
            RegisterRule::SameValue => None,
            RegisterRule::Offset(offset) => values.insert(
                *register,
                memory
                    .read(Ptr::new(frame.wrapping_add_signed(*offset)))
                    .ok()?,
            ),
            _ => values.remove(register),
        };
    }
    values.insert(STACK_POINTER, frame);
    values.remove(&RETURN_ADDRESS)
}

impl Kernel {
    pub fn stacks(&self) -> Vec<Stack> {
        self.processes
            .iter()
            .filter_map(|process| self.stacks_of(process.pid))
            .flatten()
            .collect()
    }

    fn stacks_of(&self, pid: Pid) -> Option<Vec<Stack>> {
        let link = PathBuf::from(format!("/proc/{pid}/exe"));
        // An interpreter may have debug information too, but none of its lines is the user's.
        SiteTable::from_file(&link, self.options.machine.dependencies())?
            .sites
            .first()?
            .source
            .as_ref()?;
        let (executable, cache) = (
            link.read_link().ok()?,
            ReadCache::new(File::open(&link).ok()?),
        );
        let symbolizer = Symbolizer::new(&object::File::parse(&cache).ok()?)?;
        let mut modules: Vec<Module> = procfs::modules(pid)
            .into_iter()
            .filter_map(Module::read)
            .collect();
        let stacks = self
            .threads
            .iter()
            .filter(|thread| thread.pid == pid)
            .filter_map(|thread| {
                let registers = thread.call.as_ref()?.registers;
                let calls = unwind(&mut modules, Memory(thread.tid), registers).into_iter();
                let own = calls.filter(|(module, _)| modules[*module].path == executable);
                let lines = own
                    .flat_map(|(_, address)| symbolizer.own_lines(address))
                    .collect();
                Some(Stack {
                    call: tracee::call_name(registers.number()),
                    lines,
                })
            });
        Some(stacks.collect())
    }
}
