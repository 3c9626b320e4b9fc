//! Finds functions and lines in `.gopclntab`, the table that Go executables keep even when they are stripped.

use std::ffi::CStr;
use std::fs::File;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use gimli::{EndianSlice, LittleEndian, Reader as _};
use object::{Object as _, ObjectSection as _, ObjectSymbol as _, ReadCache};

use super::go_version;
use crate::platform::executable_cache::ExecutableCache;

/// The magic numbers of the formats of Go 1.18 and 1.20.
const MAGICS: [u32; 2] = [0xffff_fff0, 0xffff_fff1];

/// The address ranges of some Go functions. One name can have several, since an ABI wrapper shares the name
/// of the function that it wraps.
#[derive(Debug, Default)]
pub struct Ranges(Vec<Range<u64>>);

impl Ranges {
    pub fn contains(&self, address: u64) -> bool {
        self.0.iter().any(|range| range.contains(&address))
    }

    pub fn starts(&self) -> impl Iterator<Item = u64> {
        self.0.iter().map(|range| range.start)
    }
}

/// The functions of the Go runtime that the tracer recognizes.
#[derive(Debug, Default)]
pub struct Functions {
    /// The entry point of the executable.
    pub entry: u64,
    /// The functions in which the Go scheduler's threads sleep.
    pub parks: Ranges,
    pub netpoll: Ranges,
    /// The function behind `os.File.Read`, which waits in Go's network poller after `EAGAIN`.
    pub poll_read: Ranges,
    /// The function that makes the system calls of the standard library.
    pub syscall: Ranges,
    /// The runtime's own `write`, which is behind `println`.
    pub write: Ranges,
    /// The runtime's own `epoll_wait`, before Go 1.20.
    pub epoll_wait: Ranges,
    /// Whether other code may use the standard streams: C, or the standard library of Go 1.18.
    pub has_other_calls: bool,
    /// The address of the variable that holds the stack size of new goroutines, unless the executable is stripped.
    pub starting_stack_size: Option<u64>,
}

impl Functions {
    /// Finds the runtime's functions in a Go executable. Returns `None` for an unknown version of Go.
    pub fn from_executable(path: &Path) -> Option<Arc<Functions>> {
        static CACHE: ExecutableCache<Option<Arc<Functions>>> = ExecutableCache::new();
        CACHE
            .get_or_parse(path, |file| parse(file).map(Arc::new))
            .ok()?
    }
}

fn parse(file: File) -> Option<Functions> {
    let cache = ReadCache::new(file);
    let elf = object::File::parse(&cache)
        .ok()
        .filter(go_version::is_known)?;
    let starting_stack_size = elf
        .symbol_by_name("runtime.startingStackSize")
        .map(|symbol| symbol.address());
    let mut functions = Functions {
        entry: elf.entry(),
        starting_stack_size,
        ..Functions::default()
    };
    let table = Pclntab::new(&elf)?;
    for function in table.functions() {
        let ranges = match function.name {
            b"runtime.futex" | b"runtime.usleep" => &mut functions.parks,
            b"runtime.netpoll" => &mut functions.netpoll,
            b"internal/poll.(*FD).Read" => &mut functions.poll_read,
            b"runtime/internal/syscall.Syscall6"
            | b"internal/runtime/syscall.Syscall6"
            | b"internal/runtime/syscall/linux.Syscall6" => &mut functions.syscall,
            b"runtime.write1" => &mut functions.write,
            b"runtime.epollwait" => &mut functions.epoll_wait,
            b"syscall.Syscall" => {
                functions.has_other_calls |= table
                    .files(&function)
                    .iter()
                    .any(|(_, file)| file.ends_with(b".s"));
                continue;
            }
            name => {
                functions.has_other_calls |= is_foreign_call(name);
                continue;
            }
        };
        ranges.0.push(function.range);
    }
    Some(functions)
}

/// Returns whether a function calls C, other than the standard library does to look up names.
fn is_foreign_call(name: &[u8]) -> bool {
    let name = str::from_utf8(name).unwrap_or_default();
    let package = name
        .split_once("._Cfunc_")
        .or_else(|| name.split_once("._C2func_"));
    name == "racecall" || package.is_some_and(|(package, _)| !matches!(package, "net" | "os/user"))
}

/// The table, with the offsets of its parts as in the runtime's `pcHeader`.
pub struct Pclntab<'a> {
    pub is_before_go_1_20: bool,
    bytes: &'a [u8],
    address: u64,
    text: u64,
    /// The unit of address deltas.
    quantum: u64,
    count: usize,
    names: usize,
    units: usize,
    files: usize,
    values: usize,
    entries: usize,
}

pub struct GoFunction<'a> {
    pub name: &'a [u8],
    pub range: Range<u64>,
    /// The offset of the runtime's `_func`.
    record: usize,
}

/// Offsets in `_func`.
const NAME: usize = 4;
const PCFILE: usize = 20;
const PCLN: usize = 24;
const PCDATA_COUNT: usize = 28;
const UNIT: usize = 32;
/// Indices in the two arrays that follow `_func`.
const PCDATA_INLINE_INDEX: usize = 2;
const FUNCDATA_INLINE_TREE: usize = 3;

impl<'a> Pclntab<'a> {
    pub fn new(elf: &object::File<'a, &'a ReadCache<File>>) -> Option<Pclntab<'a>> {
        let section = elf
            .section_by_name(".gopclntab")
            .or_else(|| elf.section_by_name(".data.rel.ro.gopclntab"))?;
        let bytes = section.data().ok()?;
        let header = |index: usize| {
            Some(usize::from_le_bytes(
                *bytes.get(8 + 8 * index..)?.first_chunk()?,
            ))
        };
        let bounded = |index| header(index).filter(|value| *value <= bytes.len());
        bytes
            .first_chunk()
            .filter(|magic| MAGICS.contains(&u32::from_le_bytes(**magic)))?;
        // The header lacks the start of the text if that needs a relocation.
        let text = match header(2)? {
            0 => elf.section_by_name(".text")?.address(),
            start => start as u64,
        };
        Some(Pclntab {
            is_before_go_1_20: bytes.starts_with(&MAGICS[0].to_le_bytes()),
            bytes,
            address: section.address(),
            text,
            quantum: bytes[6].into(),
            count: bounded(0)?,
            names: bounded(3)?,
            units: bounded(4)?,
            files: bounded(5)?,
            values: bounded(6)?,
            entries: bounded(7)?,
        })
    }

    fn word(&self, offset: usize) -> Option<usize> {
        Some(u32::from_le_bytes(*self.bytes.get(offset..)?.first_chunk()?) as usize)
    }

    fn string(&self, offset: usize) -> Option<&'a [u8]> {
        CStr::from_bytes_until_nul(self.bytes.get(offset..)?)
            .ok()
            .map(CStr::to_bytes)
    }

    pub fn functions(&self) -> impl Iterator<Item = GoFunction<'a>> {
        (self.entries..)
            .step_by(8)
            .take(self.count)
            .map_while(|entry| {
                let record = self.entries + self.word(entry + 4)?;
                let range =
                    self.text + self.word(entry)? as u64..self.text + self.word(entry + 8)? as u64;
                Some(GoFunction {
                    name: self.string(self.names + self.word(record + NAME)?)?,
                    range,
                    record,
                })
            })
    }

    /// Returns the source file of each stretch of a function. Inlined code has its own file.
    pub fn files(&self, function: &GoFunction) -> Vec<(Range<u64>, &'a [u8])> {
        let file = |(range, index)| {
            let index = self.word(function.record + UNIT)? + usize::try_from(index).ok()?;
            Some((
                range,
                self.string(self.files + self.word(self.units + 4 * index)?)?,
            ))
        };
        self.decode(function, PCFILE)
            .unwrap_or_default()
            .into_iter()
            .filter_map(file)
            .collect()
    }

    pub fn lines(&self, function: &GoFunction) -> Vec<(Range<u64>, i32)> {
        self.decode(function, PCLN).unwrap_or_default()
    }

    /// Returns the index of the inlined call to which each stretch belongs, or -1.
    pub fn inlined_calls(&self, function: &GoFunction) -> Vec<(Range<u64>, i32)> {
        let has_table = self.word(function.record + PCDATA_COUNT) > Some(PCDATA_INLINE_INDEX);
        let field = self.record_size() + 4 * PCDATA_INLINE_INDEX;
        has_table
            .then(|| self.decode(function, field))
            .flatten()
            .unwrap_or_default()
    }

    /// Returns the offset of a function's inlined calls from `moduledata.gofunc`.
    pub fn inline_tree(&self, function: &GoFunction) -> Option<usize> {
        let end = function.record + self.record_size();
        self.bytes
            .get(end - 1)
            .filter(|count| usize::from(**count) > FUNCDATA_INLINE_TREE)?;
        self.word(end + 4 * (self.word(function.record + PCDATA_COUNT)? + FUNCDATA_INLINE_TREE))
    }

    /// Returns whether a name begins at this offset in the table of function names.
    pub fn is_function_name(&self, offset: usize) -> bool {
        let names = self.bytes.get(self.names..self.units).unwrap_or_default();
        offset < names.len() && (offset == 0 || names[offset - 1] == 0)
    }

    /// Returns the first two words of `moduledata`.
    pub fn module_signature(&self) -> [u64; 2] {
        [self.address, self.address + self.names as u64]
    }

    fn record_size(&self) -> usize {
        if self.is_before_go_1_20 { 40 } else { 44 }
    }

    /// Decodes pairs of varints: a zigzag-encoded change of the value, and the length of its stretch.
    fn decode(&self, function: &GoFunction, field: usize) -> Option<Vec<(Range<u64>, i32)>> {
        let offset = self
            .word(function.record + field)
            .filter(|offset| *offset != 0)?;
        let mut reader = EndianSlice::new(self.bytes.get(self.values + offset..)?, LittleEndian);
        let (mut address, mut value, mut stretches) = (function.range.start, -1_i32, Vec::new());
        loop {
            let change = reader.read_uleb128_u32().ok()?;
            if change == 0 && !stretches.is_empty() {
                return Some(stretches);
            }
            value = value.wrapping_add((change >> 1) as i32 ^ -((change & 1) as i32));
            let end = address + u64::from(reader.read_uleb128_u32().ok()?) * self.quantum;
            stretches.push((address..end, value));
            address = end;
        }
    }
}
