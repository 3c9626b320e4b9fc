//! The line numbers of slices of a text.

use std::cell::Cell;

/// Counts from the slice that it was last asked about, so that many questions take one pass over the text.
pub(super) struct LineNumbers<'a> {
    text: &'a str,
    /// An offset, and the number of its line.
    last: Cell<(usize, usize)>,
}

impl<'a> LineNumbers<'a> {
    pub(super) fn new(text: &'a str) -> LineNumbers<'a> {
        LineNumbers {
            text,
            last: Cell::new((0, 1)),
        }
    }

    /// Returns the number of the line at which `slice`, a part of the text, begins.
    pub(super) fn of(&self, slice: &str) -> usize {
        let offset = slice.as_ptr().addr() - self.text.as_ptr().addr();
        let (last_offset, last_line) = self.last.get();
        let line = if offset >= last_offset {
            last_line + self.text[last_offset..offset].matches('\n').count()
        } else {
            last_line - self.text[offset..last_offset].matches('\n').count()
        };
        self.last.set((offset, line));
        line
    }
}
