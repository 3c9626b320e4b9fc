//! Go's records of inlined calls. `.gopclntab` holds their offsets, and the runtime's `moduledata` their base.
//!
//! That field, `gofunc`, moves between releases: it is word 38 in Go 1.19, 40 in Go 1.20 and 43 in Go 1.27. So each
//! word is tried, and accepted only if the records behind it agree with the tables in `.gopclntab`.

use std::fs::File;
use std::ops::Range;

use object::{Object as _, ObjectSection as _, ReadCache};

use super::pclntab::{GoFunction, Pclntab};

/// Where `moduledata` may be, depending on the version of Go.
const MODULE_SECTIONS: [&str; 2] = [".go.module", ".noptrdata"];
/// The words of `moduledata` that may be `gofunc`. The earlier ones describe `.gopclntab` and the text.
const CANDIDATES: Range<usize> = 24..64;
/// How many functions with inlined calls a candidate is checked against. The runtime alone has hundreds.
const CHECKED_FUNCTIONS: usize = 32;

/// The size of the runtime's `inlinedCall`, and the offsets of its fields.
#[derive(Clone, Copy)]
struct Layout {
    size: usize,
    name: usize,
    parent_pc: usize,
}

const LAYOUT_1_18: Layout = Layout {
    size: 20,
    name: 12,
    parent_pc: 16,
};
const LAYOUT_1_20: Layout = Layout {
    size: 16,
    name: 4,
    parent_pc: 8,
};

pub struct InlineTrees<'a> {
    /// The bytes from `moduledata.gofunc` on.
    bytes: &'a [u8],
    layout: Layout,
}

impl<'a> InlineTrees<'a> {
    /// Finds the records. Returns `None` unless exactly one address passes the check.
    pub fn new(
        elf: &object::File<'a, &'a ReadCache<File>>,
        table: &Pclntab,
    ) -> Option<InlineTrees<'a>> {
        let layout = if table.is_before_go_1_20 {
            LAYOUT_1_18
        } else {
            LAYOUT_1_20
        };
        let mut addresses: Vec<u64> = MODULE_SECTIONS.into_iter().find_map(|name| {
            let data = elf.section_by_name(name)?.data().ok()?;
            let words: Vec<u64> = data
                .as_chunks()
                .0
                .iter()
                .copied()
                .map(u64::from_le_bytes)
                .collect();
            let start = words
                .windows(2)
                .position(|pair| pair == table.module_signature())?;
            Some(
                words[start..]
                    .iter()
                    .take(CANDIDATES.end)
                    .skip(CANDIDATES.start)
                    .copied()
                    .collect(),
            )
        })?;
        addresses.sort_unstable();
        addresses.dedup();
        let candidates = addresses.into_iter().filter_map(|address| {
            // Sections that are not loaded, such as debug information, have the address 0.
            let section = elf
                .sections()
                .filter(|section| section.address() != 0)
                .find(|section| {
                    address
                        .checked_sub(section.address())
                        .is_some_and(|offset| offset < section.size())
                })?;
            let bytes = section
                .data()
                .ok()?
                .get((address - section.address()) as usize..)?;
            Some(InlineTrees { bytes, layout })
        });
        let mut consistent = candidates.filter(|trees| trees.agrees_with(table));
        let trees = consistent.next()?;
        consistent.next().is_none().then_some(trees)
    }

    /// Checks that each record names a function, and that its call site belongs to an earlier record or to the
    /// outer function.
    fn agrees_with(&self, table: &Pclntab) -> bool {
        let functions = table
            .functions()
            .map(|function| (table.inlined_calls(&function), function));
        let functions = functions.filter(|(calls, _)| calls.iter().any(|(_, index)| *index >= 0));
        // Zeros would pass the other checks.
        let mut has_offset = false;
        let is_valid = functions.take(CHECKED_FUNCTIONS).all(|(calls, function)| {
            calls
                .iter()
                .filter(|(_, index)| *index >= 0)
                .all(|&(_, index)| {
                    let name = self.field(table, &function, index, self.layout.name);
                    let Some(site) = self.call_site(table, &function, index) else {
                        return false;
                    };
                    has_offset |= site != function.range.start;
                    name.is_some_and(|name| table.is_function_name(name as usize))
                        && calls
                            .iter()
                            .all(|(range, caller)| !range.contains(&site) || *caller < index)
                })
        });
        is_valid && has_offset
    }

    fn field(
        &self,
        table: &Pclntab,
        function: &GoFunction,
        index: i32,
        offset: usize,
    ) -> Option<u32> {
        let record = table.inline_tree(function)? + usize::try_from(index).ok()? * self.layout.size;
        Some(u32::from_le_bytes(
            *self.bytes.get(record + offset..)?.first_chunk()?,
        ))
    }

    /// Returns the address of an instruction whose source position is that of an inlined call.
    pub fn call_site(&self, table: &Pclntab, function: &GoFunction, index: i32) -> Option<u64> {
        let parent = self.field(table, function, index, self.layout.parent_pc)?;
        Some(function.range.start + u64::from(parent))
            .filter(|address| function.range.contains(address))
    }
}
