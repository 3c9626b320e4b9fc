//! Finds the sites of an executable or library: the places at which a thread can be stalled.
//!
//! They are the lines of the user's own code if there is a line table, else atomic instructions. An interpreter
//! has no code of the user, so Python's only site is its unlock function, and other runtimes have none.

mod dependencies;
mod dwarf;
mod functions;
mod go;
mod go_maps;
mod inlining;
mod lines;
mod python;

use std::collections::{BTreeMap, HashMap};
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};

use object::{Object as _, ObjectSection as _, ObjectSymbol as _, ReadCache};

use self::go_maps::MapCode;
pub use self::inlining::Symbolizer;
use self::lines::Lines;
use super::arch::{BREAKPOINT, Disassembler};
use crate::stall::{Location, Place, Site};

const PYTHON_UNLOCK: &str = "PyThread_release_lock";
/// An executable that imports one of these has its interpreter in `libpython`.
const PYTHON_MAINS: [&str; 2] = ["Py_BytesMain", "Py_Main"];
/// Programs that only start or interpret the user's code, wherever they are installed.
const LAUNCHERS: [&str; 14] = [
    "bash", "beam.smp", "bun", "cargo", "deno", "dotnet", "erlexec", "java", "mise", "perl",
    "ruby", "rustc", "rustup", "uv",
];
const SYSTEM_FOLDERS: [&str; 6] = [
    "/bin",
    "/sbin",
    "/usr/bin",
    "/usr/sbin",
    "/usr/lib",
    "/usr/libexec",
];
/// More machine code than this is a runtime such as Node.js, whose name many nodes share.
const MAX_TEXT_SIZE: u64 = 16 << 20;

type Elf<'a> = object::File<'a, &'a ReadCache<File>>;

/// The bytes that a breakpoint replaces.
pub type Original = [u8; BREAKPOINT.len()];

/// The sites of one file. Addresses are those of the file, before relocation.
#[derive(Default)]
pub struct SiteTable {
    pub entry: u64,
    pub sites: Arc<[Site]>,
    /// The instructions of each site.
    pub instructions: Vec<Vec<(u64, Original)>>,
    /// Whether the sites are in `libpython`.
    pub needs_libpython: bool,
    pub maps: MapCode,
    /// The dependency without sites that has more code than the user's own, if any.
    pub main_library: Option<String>,
    /// For each site whose function was inlined, the symbol that contains its code.
    pub hosts: BTreeMap<Location, String>,
    /// The lines that read or write a Go map.
    pub map_users: Vec<Location>,
    /// The code of each of the user's own lines, with its file's name and its number.
    lines: Vec<(Range<u64>, String)>,
    by_address: HashMap<u64, usize>,
    by_number: HashMap<u64, Vec<usize>>,
}

struct Function {
    name: String,
    range: Range<u64>,
}

/// A row of a debug line table: the code from `address` to `end` was compiled from this source line.
struct Row {
    address: u64,
    end: u64,
    path: Rc<Path>,
    line: u32,
}

/// The section `.text`.
struct Text<'a> {
    address: u64,
    bytes: &'a [u8],
}

impl SiteTable {
    /// Reads a file once for all programs. `path` may be a link in `/proc`. The dependencies
    /// `included` get sites, too.
    pub fn from_file(path: &Path, included: &[String]) -> Option<Arc<SiteTable>> {
        /// Path, inode number, change time and dependencies.
        type Version = (PathBuf, u64, i64, i64, Vec<String>);
        static CACHE: LazyLock<Mutex<HashMap<Version, Option<Arc<SiteTable>>>>> =
            LazyLock::new(Mutex::default);
        let file = File::open(path).ok()?;
        let metadata = file.metadata().ok()?;
        let path = std::fs::read_link(path).unwrap_or_else(|_| path.to_owned());
        let version = (
            path.clone(),
            metadata.ino(),
            metadata.ctime(),
            metadata.ctime_nsec(),
            included.to_vec(),
        );
        let mut cache = CACHE.lock().unwrap_or_else(PoisonError::into_inner);
        cache
            .entry(version)
            .or_insert_with(|| parse(file, &path, included).map(Arc::new))
            .clone()
    }

    fn new(entry: u64, text: &Text, found: Vec<(Site, Vec<u64>)>) -> SiteTable {
        let mut table = SiteTable {
            entry,
            ..SiteTable::default()
        };
        let mut sites = Vec::new();
        for (site, addresses) in found {
            let instructions: Vec<(u64, Original)> = addresses
                .into_iter()
                .filter_map(|address| {
                    let bytes = text
                        .bytes
                        .get(address.checked_sub(text.address)? as usize..)?;
                    Some((address, *bytes.first_chunk()?))
                })
                // A program's own breakpoint must reach the program.
                .filter(|(_, original)| *original != BREAKPOINT)
                .collect();
            if !instructions.is_empty() {
                table.by_address.extend(
                    instructions
                        .iter()
                        .map(|(address, _)| (*address, sites.len())),
                );
                table
                    .by_number
                    .entry(number(&site.location))
                    .or_default()
                    .push(sites.len());
                table.instructions.push(instructions);
                sites.push(site);
            }
        }
        SiteTable {
            sites: sites.into(),
            ..table
        }
    }

    pub fn site_at(&self, address: u64) -> Option<usize> {
        self.by_address.get(&address).copied()
    }

    /// Returns the user's own line that the code at `address` belongs to, such as `main.go:30`.
    pub fn line_at(&self, address: u64) -> Option<&str> {
        let (code, line) = self.lines[..self
            .lines
            .partition_point(|(code, _)| code.start <= address)]
            .last()?;
        code.contains(&address).then_some(line)
    }

    /// Returns the index of a site. A line may be named by any suffix of its path.
    pub fn find(&self, location: &Location) -> Option<usize> {
        let candidates = self.by_number.get(&number(location))?.iter().copied();
        candidates
            .clone()
            .find(|index| self.sites[*index].location == *location)
            .or_else(|| {
                let (path, _) = location.line()?;
                candidates.clone().find(|index| {
                    let site = &self.sites[*index];
                    site.location.is_map_write() == location.is_map_write()
                        && site
                            .source
                            .as_ref()
                            .is_some_and(|(full, _)| full.ends_with(path))
                })
            })
    }
}

/// Returns the part of a location that does not depend on how its path is abbreviated.
fn number(location: &Location) -> u64 {
    match location.0 {
        Place::Line { line, .. } | Place::MapWrite { line, .. } => line.into(),
        Place::Offset { offset, .. } => offset,
        Place::Symbol(_) => 0,
    }
}

fn parse(file: File, path: &Path, included: &[String]) -> Option<SiteTable> {
    let name = path.file_name()?.to_string_lossy();
    let name = name.trim_end_matches(" (deleted)");
    let cache = ReadCache::new(file);
    let elf = object::File::parse(&cache).ok()?;
    let section = elf
        .section_by_name(".text")
        .filter(|text| text.size() <= MAX_TEXT_SIZE)?;
    if LAUNCHERS.contains(&name) {
        return None;
    }
    let text = Text {
        address: section.address(),
        bytes: section.data().ok()?,
    };
    let symbol = |name| {
        elf.dynamic_symbols()
            .find(|symbol| symbol.name() == Ok(name))
    };
    let (mut maps, mut main_library, mut hosts) = (MapCode::default(), None, BTreeMap::new());
    let (mut own_lines, mut map_users) = (Vec::new(), Vec::new());
    let found = if let Some(unlock) = symbol(PYTHON_UNLOCK).filter(|symbol| symbol.is_definition())
    {
        let addresses = python::release_methods(&elf).unwrap_or_else(|| vec![unlock.address()]);
        let location = Location(Place::Symbol(PYTHON_UNLOCK.to_owned()));
        vec![(
            Site {
                location,
                source: None,
                function: PYTHON_UNLOCK.to_owned(),
            },
            addresses,
        )]
    } else if PYTHON_MAINS.into_iter().any(|name| symbol(name).is_some()) {
        return Some(SiteTable {
            needs_libpython: true,
            ..SiteTable::default()
        });
    } else if SYSTEM_FOLDERS.iter().any(|folder| path.starts_with(folder)) {
        return None;
    } else {
        let go = go::read(&elf, included);
        let is_go = go.is_some();
        let (functions, rows) =
            go.unwrap_or_else(|| (functions::read(&elf), dwarf::read(&elf, included)));
        if is_go {
            for Function { name, range } in &functions {
                maps.add_function(name, range);
            }
        }
        own_lines.extend(rows.iter().filter_map(
            |Row {
                 address,
                 end,
                 path,
                 line,
             }| {
                Some((
                    *address..*end,
                    format!("{}:{line}", path.file_name()?.to_string_lossy()),
                ))
            },
        ));
        own_lines.sort_by_key(|(code, _): &(Range<u64>, _)| (code.start, code.end));
        let lines = Lines::new(&functions, rows);
        main_library = lines.main_library();
        let mut sites;
        (sites, map_users) = lines.sites(&text, &maps, included);
        if !is_go && !sites.is_empty() {
            hosts = Symbolizer::new(&elf)
                .map(|symbolizer| symbolizer.rename(&mut sites))
                .unwrap_or_default();
        }
        if sites.is_empty() && !is_go {
            atomics(&text, &functions, name)
        } else {
            sites
        }
    };
    Some(SiteTable {
        maps,
        main_library,
        hosts,
        map_users,
        lines: own_lines,
        ..SiteTable::new(elf.entry(), &text, found)
    })
    .filter(|table| !table.sites.is_empty())
}

fn atomics(text: &Text, functions: &[Function], module: &str) -> Vec<(Site, Vec<u64>)> {
    let mut disassembler = Disassembler::new(text.bytes, text.address);
    let mut sites = BTreeMap::new();
    for Function { name, range } in functions {
        let instructions = disassembler.instructions(range.clone());
        for offset in instructions
            .iter()
            .filter(|found| found.is_atomic)
            .map(|found| found.address)
        {
            let location = Location(Place::Offset {
                module: module.to_owned(),
                offset,
            });
            let site = Site {
                location,
                source: None,
                function: functions::demangle(name),
            };
            sites.insert(offset, (site, vec![offset]));
        }
    }
    sites.into_values().collect()
}
