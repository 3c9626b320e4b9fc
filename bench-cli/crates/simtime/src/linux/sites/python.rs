//! The functions through which Python code releases a lock.
//!
//! Optimized builds, such as Debian's, inline `PyThread_release_lock` into the methods of `Lock` and `RLock`.
//! Those have no symbols, so they are found in their arrays of `PyMethodDef`.

use std::collections::BTreeSet;
use std::ffi::CStr;

use object::{Object as _, ObjectSection as _, RelocationTarget};

use super::Elf;

/// A method that only `Lock` has, and one that only `RLock` has.
const MARKERS: [&[u8]; 2] = [b"release_lock", b"_release_save"];
const RELEASES: [&[u8]; 2] = [b"release", b"__exit__"];
/// The size of a `PyMethodDef`, which begins with the name and the function.
const METHOD_WORDS: usize = 4;

/// Returns the addresses of the methods, unless there are none.
pub(super) fn release_methods(elf: &Elf) -> Option<Vec<u64>> {
    let (data, strings) = (
        elf.section_by_name(".data")?,
        elf.section_by_name(".rodata")?,
    );
    let mut words: Vec<u64> = data
        .data()
        .ok()?
        .as_chunks()
        .0
        .iter()
        .copied()
        .map(u64::from_le_bytes)
        .collect();
    for (address, relocation) in elf.dynamic_relocations().into_iter().flatten() {
        if relocation.target() == RelocationTarget::Absolute
            && !relocation.has_implicit_addend()
            && let Some(word) = words.get_mut((address.wrapping_sub(data.address()) / 8) as usize)
        {
            *word = relocation.addend() as u64;
        }
    }
    let (start, strings) = (strings.address(), strings.data().ok()?);
    let name = |index: usize| {
        let bytes = strings.get(words.get(index)?.checked_sub(start)? as usize..)?;
        CStr::from_bytes_until_nul(bytes).ok().map(CStr::to_bytes)
    };
    let mut methods = BTreeSet::new();
    for marker in
        (0..words.len()).filter(|index| name(*index).is_some_and(|name| MARKERS.contains(&name)))
    {
        let before = (0..=marker)
            .rev()
            .step_by(METHOD_WORDS)
            .map_while(|index| Some((index, name(index)?)));
        let after = (marker..)
            .step_by(METHOD_WORDS)
            .map_while(|index| Some((index, name(index)?)));
        let releases = before
            .chain(after)
            .filter(|(_, name)| RELEASES.contains(name));
        methods.extend(releases.filter_map(|(index, _)| words.get(index + 1).copied()));
    }
    (!methods.is_empty()).then(|| methods.into_iter().collect())
}
