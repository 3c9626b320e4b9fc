//! The calls that a compiler has inlined, from DWARF.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use addr2line::Context;

use super::dwarf::{self, Slice};
use super::{Elf, functions};
use crate::stall::{Location, Site};

/// Maps addresses to source lines.
pub struct Symbolizer<'a>(Context<Slice<'a>>);

/// A line that is being executed at an address: that of the instruction, or of a call that was inlined there.
struct Frame {
    path: PathBuf,
    line: u32,
    /// The function of the line, if it was inlined into another.
    inlined: Option<String>,
}

impl<'a> Symbolizer<'a> {
    pub fn new(elf: &Elf<'a>) -> Option<Symbolizer<'a>> {
        Context::from_dwarf(dwarf::load(elf)?).ok().map(Symbolizer)
    }

    /// Returns the frames at an address, the innermost first.
    fn frames(&self, address: u64) -> Vec<Frame> {
        let Ok(mut iterator) = self.0.find_frames(address).skip_all_loads() else {
            return Vec::new();
        };
        let found: Vec<_> = std::iter::from_fn(|| iterator.next().ok()?).collect();
        let frame = |(depth, frame): (usize, &addr2line::Frame<'_, Slice<'a>>)| {
            let location = frame.location.as_ref()?;
            let name = frame
                .function
                .as_ref()
                .and_then(|function| function.raw_name().ok());
            Some(Frame {
                path: dwarf::normalize(Path::new(location.file?)),
                line: location.line?,
                inlined: (depth + 1 < found.len())
                    .then(|| functions::demangle(&name.unwrap_or_default())),
            })
        };
        found.iter().enumerate().filter_map(frame).collect()
    }

    /// Returns the user's own lines at an address, the innermost first.
    pub fn own_lines(&self, address: u64) -> impl Iterator<Item = (PathBuf, u32)> + use<> {
        let own = self
            .frames(address)
            .into_iter()
            .filter(|frame| dwarf::is_own(&frame.path.to_string_lossy()));
        own.map(|frame| (frame.path, frame.line))
    }

    /// Returns the function of a line whose code at all `addresses` was inlined into other functions.
    fn inlined_function(&self, path: &Path, line: u32, addresses: &[u64]) -> Option<String> {
        let frames = addresses.iter().filter_map(|address| {
            let in_file = self
                .frames(*address)
                .into_iter()
                .filter(|frame| frame.path == path);
            // If several lines begin at one address, the frames have only the last of them.
            in_file.min_by_key(|frame| frame.line.abs_diff(line))
        });
        let names = frames.map(|frame| Some((frame.line.abs_diff(line), frame.inlined?)));
        names
            .collect::<Option<Vec<_>>>()?
            .into_iter()
            .min_by_key(|(distance, _)| *distance)
            .map(|(_, name)| name)
    }

    /// Names each inlined site after the function that its author wrote. Returns the names that they had: the
    /// symbols that contain their code.
    pub(super) fn rename(&self, sites: &mut [(Site, Vec<u64>)]) -> BTreeMap<Location, String> {
        let renamed = sites.iter_mut().filter_map(|(site, addresses)| {
            let (path, line) = site.source.as_ref()?;
            let function = self.inlined_function(path, *line, addresses)?;
            Some((
                site.location.clone(),
                std::mem::replace(&mut site.function, function),
            ))
        });
        renamed.collect()
    }
}
