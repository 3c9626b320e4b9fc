//! Splits a node's output into lines.

/// Splits bytes into lines as Java does: a line ends with `\n`, `\r` or both.
#[derive(Debug, Default)]
pub struct LineSplitter {
    /// Bytes that have not been split yet.
    buffer: Vec<u8>,
    /// The length of the prefix of `buffer` that is known to contain no line terminator.
    searched: usize,
    /// Whether the last line ended with `\r`, so that a following `\n` is part of the same terminator.
    after_return: bool,
}

impl LineSplitter {
    /// Returns the buffer to which the caller appends new bytes.
    pub fn buffer(&mut self) -> &mut Vec<u8> {
        &mut self.buffer
    }

    /// Returns the buffered bytes. After [`LineSplitter::split`], they are an unterminated line.
    pub fn unfinished(&self) -> &[u8] {
        &self.buffer
    }

    /// Calls `on_line` with each complete line, and removes it from the buffer. Invalid UTF-8 is replaced.
    pub fn split(&mut self, mut on_line: impl FnMut(&str)) {
        let mut start = 0;
        if self.after_return && !self.buffer.is_empty() {
            self.after_return = false;
            start = usize::from(self.buffer[0] == b'\n');
            self.searched = start;
        }
        while let Some(length) = memchr::memchr2(b'\n', b'\r', &self.buffer[self.searched..]) {
            let end = self.searched + length;
            match str::from_utf8(&self.buffer[start..end]) {
                Ok(line) => on_line(line),
                Err(_) => on_line(&String::from_utf8_lossy(&self.buffer[start..end])),
            }
            start = end + 1;
            if self.buffer[end] == b'\r' {
                match self.buffer.get(start) {
                    Some(b'\n') => start += 1,
                    Some(_) => {}
                    None => self.after_return = true,
                }
            }
            self.searched = start;
        }
        self.buffer.drain(..start);
        self.searched = self.buffer.len();
    }

    /// Calls `on_line` with the unterminated last line, if there is one. Call this at end of file.
    pub fn finish(&mut self, mut on_line: impl FnMut(&str)) {
        if !self.buffer.is_empty() {
            on_line(&String::from_utf8_lossy(&self.buffer));
            self.buffer.clear();
            self.searched = 0;
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Feeds `pieces` to a splitter one by one, and returns all lines.
    fn lines(pieces: &[&[u8]]) -> Vec<String> {
        let mut splitter = LineSplitter::default();
        let mut lines = Vec::new();
        for piece in pieces {
            splitter.buffer().extend_from_slice(piece);
            splitter.split(|line| lines.push(line.to_owned()));
        }
        splitter.finish(|line| lines.push(line.to_owned()));
        lines
    }

    #[test]
    fn lines_end_as_in_java() {
        for (bytes, expected) in [
            (&b"a\nb\n"[..], &["a", "b"][..]),
            (b"a\r\nb\r\n", &["a", "b"]),
            (b"a\rb", &["a", "b"]),
            (b"a\n\rb\n\n", &["a", "", "b", ""]),
            (b"no end", &["no end"]),
            (b"\xff\n", &["\u{fffd}"]),
            (b"", &[]),
        ] {
            assert_eq!(lines(&[bytes]), expected);
            let each: Vec<&[u8]> = bytes.chunks(1).collect();
            assert_eq!(lines(&each), expected, "in pieces of a byte");
        }
    }

    proptest! {
        #![proptest_config(test_helpers::props::config(256))]

        #[test]
        fn lines_do_not_depend_on_the_pieces(bytes in "[ab\r\n]{0,30}", size in 1..8_usize) {
            let bytes = bytes.as_bytes();
            prop_assert_eq!(lines(&bytes.chunks(size).collect::<Vec<_>>()), lines(&[bytes]));
        }
    }
}
