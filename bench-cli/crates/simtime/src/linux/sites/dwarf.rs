//! The user's own lines in a DWARF line table.

use std::path::{Component, Path, PathBuf};
use std::rc::Rc;

use gimli::{AttributeValue, Dwarf, EndianSlice, LittleEndian, SectionId, Unit};
use object::{CompressionFormat, Object as _, ObjectSection as _};

use super::{Elf, Row};

pub(super) type Slice<'a> = EndianSlice<'a, LittleEndian>;

/// Parts of the paths of toolchains and dependencies.
const FOREIGN: [&str; 10] = [
    "/rustc/",
    "/rust/deps/",
    "/rustlib/",
    "/.cargo/",
    "/cargo/git/",
    "/cargo/registry/",
    "/registry/src/",
    "/vendor/",
    "/include/c++/",
    "/nix/store/",
];

/// Reads the debug sections. Compressed ones count as missing.
pub(super) fn load<'a>(elf: &Elf<'a>) -> Option<Dwarf<Slice<'a>>> {
    let load = |id: SectionId| {
        let data = elf
            .section_by_name(id.name())
            .and_then(|section| section.compressed_data().ok());
        let data = data.filter(|data| data.format == CompressionFormat::None);
        Ok::<_, gimli::Error>(EndianSlice::new(
            data.map_or(&[][..], |data| data.data),
            LittleEndian,
        ))
    };
    Dwarf::load(load).ok()
}

/// Returns the rows that begin a statement.
pub(super) fn read(elf: &Elf, included: &[String]) -> Vec<Row> {
    let mut rows = Vec::new();
    let Some(dwarf) = load(elf) else { return rows };
    let mut headers = dwarf.units();
    while let Ok(Some(header)) = headers.next() {
        if let Ok(unit) = dwarf.unit(header) {
            read_unit(&dwarf, &unit, included, &mut rows);
        }
    }
    rows
}

fn read_unit<'a>(
    dwarf: &Dwarf<Slice<'a>>,
    unit: &Unit<Slice<'a>>,
    included: &[String],
    rows: &mut Vec<Row>,
) {
    let Some(program) = &unit.line_program else {
        return;
    };
    let header = program.header();
    let text = |slice: Slice| String::from_utf8_lossy(slice.slice()).into_owned();
    let own_path = |index: u64| {
        let file = header.file(index)?;
        let mut path = PathBuf::from(unit.comp_dir.map(text).unwrap_or_default());
        if let Some(directory) = file.directory(header)
            && file.directory_index() != 0
        {
            path.push(text(dwarf.attr_string(unit, directory).ok()?));
        }
        path.push(text(dwarf.attr_string(unit, file.path_name()).ok()?));
        let path = normalize(&path);
        let name = path.to_string_lossy();
        let is_included =
            !name.starts_with("/rustc/") && super::dependencies::is_included(&name, included);
        (is_own(&name) || is_included).then(|| Rc::<Path>::from(path))
    };
    // Indices start at 1 before DWARF 5.
    let paths: Vec<Option<Rc<Path>>> = (0..=header.file_names().len() as u64)
        .map(own_path)
        .collect();
    if paths.iter().all(Option::is_none) {
        return;
    }
    read_inlined_calls(dwarf, unit, &paths, rows);
    let mut machine = program.clone().rows();
    let (mut sequence_start, mut previous) = (None, None);
    // The index and the position of the row whose end is not yet known.
    let mut open: Option<(usize, _)> = None;
    while let Ok(Some((_, row))) = machine.next_row() {
        let position = (row.file_index(), row.line());
        if let Some((index, _)) = open.take_if(|(_, open)| *open != position || row.end_sequence())
        {
            rows[index].end = row.address();
        }
        if row.end_sequence() {
            (sequence_start, previous) = (None, None);
            continue;
        }
        // The linker moves the rows of discarded functions to address 0.
        let is_discarded = *sequence_start.get_or_insert(row.address()) == 0;
        if let Some(line) = row.line()
            && row.is_stmt()
            && !is_discarded
            && previous.replace((row.file_index(), line)) != Some((row.file_index(), line))
            && let Some(Some(path)) = paths.get(row.file_index() as usize)
        {
            open = Some((rows.len(), position));
            rows.push(Row {
                address: row.address(),
                end: row.address(),
                path: Rc::clone(path),
                line: line.get() as u32,
            });
        }
    }
}

/// Adds a row for each inlined call. In optimized code, a line such as `mutex.lock()` has no row of its own.
fn read_inlined_calls<'a>(
    dwarf: &Dwarf<Slice<'a>>,
    unit: &Unit<Slice<'a>>,
    paths: &[Option<Rc<Path>>],
    rows: &mut Vec<Row>,
) {
    let (mut entries, mut is_discarded) = (unit.entries(), false);
    while let Ok(Some(entry)) = entries.next_dfs() {
        let start = || Some(dwarf.die_ranges(unit, entry).ok()?.next().ok()??.begin);
        if entry.tag() == gimli::DW_TAG_subprogram {
            is_discarded = start().is_none_or(|address| address == 0);
        } else if entry.tag() == gimli::DW_TAG_inlined_subroutine
            && !is_discarded
            && let Some(AttributeValue::FileIndex(file)) = entry.attr_value(gimli::DW_AT_call_file)
            && let Some(Some(path)) = paths.get(file as usize)
            && let Some(line @ 1..) = entry
                .attr_value(gimli::DW_AT_call_line)
                .and_then(|line| line.udata_value())
            && let Some(address) = start()
        {
            rows.push(Row {
                address,
                end: address,
                path: Rc::clone(path),
                line: line as u32,
            });
        }
    }
}

/// Removes `.` and `..`, so that a header has one path in all units.
pub(super) fn normalize(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path
        .components()
        .filter(|component| *component != Component::CurDir)
    {
        if component != Component::ParentDir || !normal.pop() {
            normal.push(component);
        }
    }
    normal
}

pub(super) fn is_own(path: &str) -> bool {
    // Distributions and Cargo's `trim-paths` make the paths of libraries relative. Docker images keep the
    // user's code in /usr/src.
    let is_local = path.starts_with('/') || path.starts_with("src/") || !path.contains('/');
    let is_system = path.starts_with("/usr/") && !path.starts_with("/usr/src/")
        || path.starts_with("/usr/src/rustc-")
        || path.starts_with("/usr/src/debug/");
    is_local && !is_system && !FOREIGN.iter().any(|part| path.contains(part))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn toolchains_and_dependencies_are_not_own_code() {
        for path in [
            "/home/a/node/src/main.rs",
            "/usr/src/app/node.c",
            "src/main.rs",
        ] {
            assert!(is_own(path), "{path}");
        }
        for path in [
            "/rustc/5980/library/std/src/rt.rs",
            "/home/a/.cargo/registry/src/index/serde-1.0.0/src/de.rs",
            "/cargo/registry/25cdd57fae9f0462/gimli-0.34.0/src/read/abbrev.rs",
            "/usr/include/stdio.h",
            "csu/init.c",
        ] {
            assert!(!is_own(path), "{path}");
        }
    }
}
