//! Turns a line table into sites: one for each line, and one more for each line that writes to a Go map.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use super::go_maps::MapCode;
use super::{Function, Row, Text, dependencies, functions};
use crate::platform::arch::Disassembler;
use crate::stall::{Location, Place, Site};

/// The path components in the name of a dependency's file. A replay finds the dependency by them.
const DEPENDENCY_COMPONENTS: usize = 3;

pub(super) struct Lines<'a> {
    functions: &'a [Function],
    /// Sorted by address.
    rows: Vec<Row>,
}

struct Line<'a> {
    function: &'a str,
    /// The number of lines since the start of the function.
    distance: u32,
    addresses: Vec<u64>,
}

impl<'a> Lines<'a> {
    pub(super) fn new(functions: &'a [Function], mut rows: Vec<Row>) -> Lines<'a> {
        rows.sort_by_key(|row| row.address);
        // Of several rows for an address, the last one describes the instruction.
        rows.dedup_by(|later, earlier| {
            let is_same = later.address == earlier.address;
            if is_same {
                std::mem::swap(later, earlier);
            }
            is_same
        });
        Lines { functions, rows }
    }

    fn rows_of(&self, Function { range, .. }: &Function) -> &[Row] {
        let index = |address| self.rows.partition_point(|row| row.address < address);
        &self.rows[index(range.start)..index(range.end.max(range.start))]
    }

    pub(super) fn main_library(&self) -> Option<String> {
        let size = |function: &Function| function.range.end.saturating_sub(function.range.start);
        let (others, own): (Vec<&Function>, Vec<_>) = self
            .functions
            .iter()
            .partition(|one| self.rows_of(one).is_empty());
        let own_size = Some(own.into_iter().map(size).sum()).filter(|size| *size > 0)?;
        dependencies::main_library(
            own_size,
            others
                .into_iter()
                .map(|one| (functions::demangle(&one.name), size(one))),
        )
    }

    /// Returns each site with the addresses of its breakpoints, and the lines that use a Go map.
    pub(super) fn sites(
        &self,
        text: &Text,
        maps: &MapCode,
        included: &[String],
    ) -> (Vec<(Site, Vec<u64>)>, Vec<Location>) {
        let mut map_users = BTreeSet::new();
        let mut disassembler = Disassembler::new(text.bytes, text.address);
        let mut lines: BTreeMap<(&Path, u32, bool), Line> = BTreeMap::new();
        for function @ Function { name, range } in self.functions {
            let rows = self.rows_of(function);
            let Some(first) = rows.first() else { continue };
            let instructions = disassembler.instructions(range.clone());
            // A jump may enter a line in its middle, as the fast path of `Unlock` does with the next line.
            let targets: BTreeSet<u64> = instructions.iter().filter_map(|one| one.target).collect();
            for instruction in &instructions {
                let address = instruction.address;
                let Some(row) = rows[..rows.partition_point(|row| row.address <= address)].last()
                else {
                    continue;
                };
                let is_map_write = instruction
                    .target
                    .is_some_and(|target| maps.is_writer(target));
                if address < row.end
                    && (is_map_write
                        || instruction
                            .target
                            .is_some_and(|target| maps.is_reader(target)))
                {
                    map_users.insert((&*row.path, row.line));
                }
                if address != row.address
                    && !(address < row.end && (is_map_write || targets.contains(&address)))
                {
                    continue;
                }
                // An inlined line is in several functions. Its own is the one that starts closest above it.
                let is_own = first.address == range.start && first.path == row.path;
                let distance = match row.line.checked_sub(first.line) {
                    Some(distance) if is_own => distance,
                    _ => u32::MAX,
                };
                let new = Line {
                    function: name,
                    distance,
                    addresses: Vec::new(),
                };
                let line = lines
                    .entry((&row.path, row.line, is_map_write))
                    .or_insert(new);
                if distance < line.distance {
                    (line.function, line.distance) = (name, distance);
                }
                line.addresses.push(address);
            }
        }
        let names = names(lines.keys().map(|(path, ..)| *path).collect(), included);
        let sites = lines.into_iter().map(
            |(
                (path, line, is_map_write),
                Line {
                    function,
                    addresses,
                    ..
                },
            )| {
                let (source, path) = (Some((path.to_owned(), line)), names[path].clone());
                let place = if is_map_write {
                    Place::MapWrite { path, line }
                } else {
                    Place::Line { path, line }
                };
                (
                    Site {
                        location: Location(place),
                        source,
                        function: functions::demangle(function),
                    },
                    addresses,
                )
            },
        );
        let location = |(path, line)| {
            Some(Location(Place::Line {
                path: names.get(path)?.clone(),
                line,
            }))
        };
        (
            sites.collect(),
            map_users.into_iter().filter_map(location).collect(),
        )
    }
}

/// Abbreviates paths. The names of the user's files do not depend on which dependencies are included.
fn names<'a>(paths: BTreeSet<&'a Path>, included: &[String]) -> HashMap<&'a Path, String> {
    let (foreign, own): (BTreeSet<&Path>, BTreeSet<&Path>) = paths
        .iter()
        .partition(|path| dependencies::is_included(&path.to_string_lossy(), included));
    let long = |path: &Path| {
        let skipped = path
            .components()
            .count()
            .saturating_sub(DEPENDENCY_COMPONENTS);
        let (long, unique) = (
            path.components().skip(skipped).collect::<PathBuf>(),
            unique_suffix(path, &paths),
        );
        if long.ends_with(&unique) {
            long.to_string_lossy().into_owned()
        } else {
            unique
        }
    };
    let own_names = own.iter().map(|path| (*path, unique_suffix(path, &own)));
    own_names
        .chain(foreign.into_iter().map(|path| (path, long(path))))
        .collect()
}

/// Returns the fewest last components of `path` with which no other path ends.
fn unique_suffix(path: &Path, paths: &BTreeSet<&Path>) -> String {
    let suffixes = path
        .ancestors()
        .skip(1)
        .filter_map(|folder| path.strip_prefix(folder).ok());
    let mut unique =
        suffixes.filter(|suffix| paths.iter().filter(|path| path.ends_with(suffix)).count() == 1);
    unique.next().unwrap_or(path).to_string_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_is_abbreviated_as_far_as_it_stays_unique() {
        let paths = ["/a/main.go", "/a/raft/log.go", "/a/kv/log.go", "kv/log.go"].map(Path::new);
        let suffixes = paths.map(|path| unique_suffix(path, &paths.into()));
        assert_eq!(
            suffixes,
            ["main.go", "raft/log.go", "a/kv/log.go", "kv/log.go"]
        );
    }
}
