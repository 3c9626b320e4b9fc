//! Go's records of inlined calls. `.gopclntab` holds their offsets, and the runtime's `moduledata` their base.

use std::fs::File;

use object::{Object as _, ObjectSection as _, ReadCache};

use super::pclntab::{Function, Pclntab};

/// Where `moduledata` may be, depending on the version of Go.
const MODULE_SECTIONS: [&str; 2] = [".go.module", ".noptrdata"];

pub struct InlineTrees<'a> {
    /// The bytes from `moduledata.gofunc` on.
    bytes: &'a [u8],
    /// The size of an `inlinedCall`, and the offset of its `parentPc`.
    layout: (usize, usize),
}

impl<'a> InlineTrees<'a> {
    pub fn new(elf: &object::File<'a, &'a ReadCache<File>>, table: &Pclntab) -> Option<InlineTrees<'a>> {
        let (gofunc_index, layout) = if table.is_before_go_1_20 { (38, (20, 16)) } else { (40, (16, 8)) };
        let gofunc = MODULE_SECTIONS.into_iter().find_map(|name| {
            let data = elf.section_by_name(name)?.data().ok()?;
            let words: Vec<u64> = data.as_chunks().0.iter().copied().map(u64::from_le_bytes).collect();
            let start = words.windows(2).position(|pair| pair == table.module_signature())?;
            words.get(start + gofunc_index).copied()
        })?;
        let section = elf.sections().find(|section| {
            gofunc.checked_sub(section.address()).is_some_and(|offset| offset < section.size())
        })?;
        Some(InlineTrees {
            bytes: section.data().ok()?.get((gofunc - section.address()) as usize..)?,
            layout,
        })
    }

    /// Returns the address of an instruction whose source position is that of an inlined call.
    pub fn call_site(&self, table: &Pclntab, function: &Function, index: i32) -> Option<u64> {
        let (size, field) = self.layout;
        let offset = table.inline_tree(function)? + usize::try_from(index).ok()? * size + field;
        let parent = u32::from_le_bytes(*self.bytes.get(offset..)?.first_chunk()?);
        Some(function.range.start + u64::from(parent)).filter(|address| function.range.contains(address))
    }
}
