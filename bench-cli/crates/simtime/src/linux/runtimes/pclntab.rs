//! Finds functions in `.gopclntab`, the table that Go executables keep even when they are stripped.

use std::collections::HashMap;
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};

use object::{Object as _, ObjectSection as _, ReadCache};

/// The magic numbers of the formats of Go 1.18 and 1.20, which agree in all that is read here.
const MAGICS: [u32; 2] = [0xffff_fff0, 0xffff_fff1];

/// The address ranges of some Go functions. One name can have several, since an ABI wrapper shares the name
/// of the function that it wraps.
#[derive(Debug, Default)]
pub struct Ranges(Vec<Range<u64>>);

impl Ranges {
    pub fn contains(&self, address: u64) -> bool {
        self.0.iter().any(|range| range.contains(&address))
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
}

/// Identifies one version of an executable: device, inode number, and change time in seconds and nanoseconds.
type Version = (u64, u64, i64, i64);

impl Functions {
    /// Finds the runtime's functions in a Go executable. Cached, since all nodes usually run the same one.
    pub fn from_executable(path: &Path) -> Option<Arc<Functions>> {
        static CACHE: LazyLock<Mutex<HashMap<Version, Option<Arc<Functions>>>>> =
            LazyLock::new(Mutex::default);
        let file = File::open(path).ok()?;
        let metadata = file.metadata().ok()?;
        let version = (metadata.dev(), metadata.ino(), metadata.ctime(), metadata.ctime_nsec());
        let mut cache = CACHE.lock().unwrap_or_else(PoisonError::into_inner);
        cache.entry(version).or_insert_with(|| parse(file).map(Arc::new)).clone()
    }
}

fn parse(file: File) -> Option<Functions> {
    let cache = ReadCache::new(file);
    let elf = object::File::parse(&cache).ok()?;
    let section =
        elf.section_by_name(".gopclntab").or_else(|| elf.section_by_name(".data.rel.ro.gopclntab"))?;
    let table = section.data().ok()?;
    let u32_at = |offset: usize| Some(u32::from_le_bytes(*table.get(offset..)?.first_chunk()?));
    let header = |index: usize| Some(usize::from_le_bytes(*table.get(8 + 8 * index..)?.first_chunk()?));
    u32_at(0).filter(|magic| MAGICS.contains(magic))?;
    let (count, names, entries) = (header(0)?, header(3)?, header(7)?);
    // The header's text address is 0 if it needs a relocation. Use the `.text` section's address then.
    let text = match header(2)? {
        0 => elf.section_by_name(".text")?.address(),
        start => start as u64,
    };
    let mut functions = Functions { entry: elf.entry(), ..Functions::default() };
    for entry in (entries..).step_by(8).take(count) {
        let name = u32_at(entries + u32_at(entry + 4)? as usize + 4)? as usize;
        let ranges = match table.get(names.checked_add(name)?..)?.split(|byte| *byte == 0).next()? {
            b"runtime.futex" | b"runtime.usleep" => &mut functions.parks,
            b"runtime.netpoll" => &mut functions.netpoll,
            b"internal/poll.(*FD).Read" => &mut functions.poll_read,
            _ => continue,
        };
        ranges.0.push(text + u64::from(u32_at(entry)?)..text + u64::from(u32_at(entry + 8)?));
    }
    Some(functions)
}
