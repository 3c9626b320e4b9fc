//! Measures the JSON of a value without producing it.

use std::io;

use serde::Serialize;
use serde_json::ser::{Formatter, Serializer};

/// Returns the size of `value` as compact JSON.
pub(super) fn json_len(value: &impl Serialize) -> usize {
    let mut counter = ByteCounter(0);
    let mut serializer = Serializer::with_formatter(&mut counter, DigitCounter);
    value
        .serialize(&mut serializer)
        .expect("every message has a JSON form");
    counter.0
}

struct ByteCounter(usize);

impl io::Write for ByteCounter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.write_all(bytes).map(|()| bytes.len())
    }

    fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.0 += bytes.len();
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Writes padding in place of an integer, since formatting integers is most of the work.
struct DigitCounter;

impl Formatter for DigitCounter {
    fn write_u64<W: ?Sized + io::Write>(&mut self, writer: &mut W, value: u64) -> io::Result<()> {
        const PADDING: &[u8] = &[0; 20];
        writer.write_all(&PADDING[..=value.checked_ilog10().unwrap_or(0) as usize])
    }

    fn write_i64<W: ?Sized + io::Write>(&mut self, writer: &mut W, value: i64) -> io::Result<()> {
        if value < 0 {
            writer.write_all(b"-")?;
        }
        self.write_u64(writer, value.unsigned_abs())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_size_is_that_of_the_text() {
        let value = (
            [0, 9, 10, -1, -10, i64::MIN],
            u64::MAX,
            7_u32,
            "a\"é",
            0.5,
            Some(true),
        );
        assert_eq!(
            json_len(&value),
            serde_json::to_string(&value).unwrap().len()
        );
    }
}
