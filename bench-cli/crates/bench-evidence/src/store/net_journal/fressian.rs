//! Decodes the events of one file: the part of [Fressian](https://github.com/Datomic/fressian/wiki) that Maelstrom
//! writes. The crate `serde-fressian` lacks the caches and big integers that these files need.
//!
//! A file is a sequence of structs, `ev(id, time, send or recv, msg(id, src, dest, body))`, without header or footer.
//! Values are written straight to JSON text, which is how the journal holds them.

use core::fmt::NumBuffer;

use std::io::{self, BufRead, Read as _};

use crate::store::journal::{MAX_BYTES, OVERHEAD};

/// The limit of an event's JSON text. A few bytes that refer to the cache can stand for much more.
const MAX_EVENT_BYTES: usize = MAX_BYTES / 8;
/// Bounds the recursion.
const MAX_DEPTH: usize = 256;
/// The conversion of a big integer takes quadratic time.
const MAX_INTEGER_BYTES: usize = 512;

const MAP: u8 = 0xC0;
const BIG_INTEGER: u8 = 0xC6;
const KEYWORD: u8 = 0xCA;
const GET_CACHED: u8 = 0xCC;
const PUT_CACHED: u8 = 0xCD;
const BYTES: u8 = 0xD9;
const STRING_CHUNK: u8 = 0xE2;
const STRING: u8 = 0xE3;
const LIST: u8 = 0xEC;
const CLOSED_LIST: u8 = 0xED;
const STRUCT_TYPE: u8 = 0xEF;
const LONG: u8 = 0xF8;
const DOUBLE: u8 = 0xFA;
const END_OF_LIST: u8 = 0xFD;

#[derive(Debug)]
pub(super) enum Error {
    /// The file ends within an event.
    Cut,
    /// The bytes are not what Maelstrom writes.
    Unknown,
    TooLarge,
    Io(io::Error),
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Error {
        Error::Io(error)
    }
}

type Result<T> = std::result::Result<T, Error>;

/// The sending or the receipt of a message. The texts are JSON.
#[derive(Debug)]
pub(super) struct Event<'a> {
    /// Counts from 0, over all files of a run.
    pub(super) id: i64,
    /// Nanoseconds since an arbitrary origin.
    pub(super) time: i64,
    pub(super) is_send: bool,
    pub(super) message: i64,
    pub(super) src: &'a str,
    pub(super) dest: &'a str,
    pub(super) body: &'a str,
}

pub(super) struct Decoder<'a, R> {
    input: R,
    /// The JSON text of the current event.
    json: Vec<u8>,
    /// The JSON text of each cached value; empty while that value is being read.
    cache: Vec<Box<[u8]>>,
    /// The tag of each struct type, as JSON.
    tags: Vec<Vec<u8>>,
    /// How many more bytes may be decoded, in this file and the following ones.
    room: &'a mut usize,
}

impl<'a, R: BufRead> Decoder<'a, R> {
    pub(super) fn new(input: R, room: &'a mut usize) -> Decoder<'a, R> {
        Decoder {
            input,
            json: Vec::new(),
            cache: Vec::new(),
            tags: Vec::new(),
            room,
        }
    }

    /// Reads the next event, or returns `None` at the end of the file.
    pub(super) fn event(&mut self) -> Result<Option<Event<'_>>> {
        if self.input.fill_buf()?.is_empty() {
            return Ok(None);
        }
        self.json.clear();
        self.begin_struct(br#""ev""#)?;
        let (id, time) = (self.integer()?, self.integer()?);
        self.value(0)?;
        let is_send = match &*self.json {
            br#""send""# => true,
            br#""recv""# => false,
            _ => return Err(Error::Unknown),
        };
        self.json.clear();
        self.begin_struct(br#""msg""#)?;
        let message = self.integer()?;
        let (dest, body, end) = (self.value(0)?, self.value(0)?, self.value(0)?);
        self.spend(end)?;
        let json = str::from_utf8(&self.json).map_err(|_| Error::Unknown)?;
        let (src, dest, body) = (&json[..dest], &json[dest..body], &json[body..]);
        Ok(Some(Event {
            id,
            time,
            is_send,
            message,
            src,
            dest,
            body,
        }))
    }

    /// Reads the head of a struct, which must have the tag `expected` and four fields.
    fn begin_struct(&mut self, expected: &[u8]) -> Result<()> {
        let tag = match self.byte()? {
            STRUCT_TYPE if self.tags.len() < 16 => {
                self.value(0)?;
                self.tags.push(std::mem::take(&mut self.json));
                if self.integer()? == 4 {
                    self.tags.last()
                } else {
                    None
                }
            }
            code @ 0xA0..=0xAF => self.tags.get(usize::from(code - 0xA0)),
            _ => None,
        };
        if tag.is_some_and(|tag| tag == expected) {
            Ok(())
        } else {
            Err(Error::Unknown)
        }
    }

    fn spend(&mut self, bytes: usize) -> Result<()> {
        *self.room = self
            .room
            .checked_sub(OVERHEAD + bytes)
            .ok_or(Error::TooLarge)?;
        Ok(())
    }

    fn peek(&mut self) -> Result<u8> {
        match self.input.fill_buf()? {
            [byte, ..] => Ok(*byte),
            [] => Err(Error::Cut),
        }
    }

    fn byte(&mut self) -> Result<u8> {
        let byte = self.peek()?;
        self.input.consume(1);
        Ok(byte)
    }

    /// Appends the next `count` bytes to `bytes`.
    fn append(&mut self, count: usize, bytes: &mut Vec<u8>) -> Result<()> {
        if count > MAX_EVENT_BYTES - bytes.len() {
            return Err(Error::TooLarge);
        }
        let read = self.input.by_ref().take(count as u64).read_to_end(bytes)?;
        if read == count {
            Ok(())
        } else {
            Err(Error::Cut)
        }
    }

    /// Reads `count` bytes as the big-endian continuation of `high`.
    fn big_endian(&mut self, high: i64, count: u8) -> Result<i64> {
        (0..count).try_fold(high, |number, _| Ok(number << 8 | i64::from(self.byte()?)))
    }

    fn integer(&mut self) -> Result<i64> {
        let code = self.byte()?;
        self.integer_after(code)
    }

    fn integer_after(&mut self, code: u8) -> Result<i64> {
        // The code holds the highest bits, as its distance from the code for zero.
        let (zero, count) = match code {
            0x00..=0x3F => return Ok(code.into()),
            0xFF => return Ok(-1),
            0x40..=0x5F => (0x50, 1),
            0x60..=0x6F => (0x68, 2),
            0x70..=0x73 => (0x72, 3),
            0x74..=0x77 => (0x76, 4),
            0x78..=0x7B => (0x7A, 5),
            0x7C..=0x7F => (0x7E, 6),
            LONG => (LONG, 8),
            _ => return Err(Error::Unknown),
        };
        self.big_endian(i64::from(code) - i64::from(zero), count)
    }

    fn count(&mut self) -> Result<usize> {
        self.integer()?.try_into().map_err(|_| Error::Unknown)
    }

    /// Appends the next value to `json`, and returns the new length of that.
    fn value(&mut self, depth: usize) -> Result<usize> {
        if depth > MAX_DEPTH {
            return Err(Error::Unknown);
        }
        match self.byte()? {
            code @ 0x80..=0x9F => self.get_cached(usize::from(code - 0x80))?,
            GET_CACHED => self.count().and_then(|index| self.get_cached(index))?,
            PUT_CACHED => self.put_cached(depth)?,
            MAP => self.byte().and_then(|code| self.items(code, true, depth))?,
            code @ 0xE4..=CLOSED_LIST => self.items(code, false, depth)?,
            KEYWORD => self.keyword(depth)?,
            code => self.scalar(code)?,
        }
        if self.json.len() > MAX_EVENT_BYTES {
            Err(Error::TooLarge)
        } else {
            Ok(self.json.len())
        }
    }

    fn scalar(&mut self, code: u8) -> Result<()> {
        let mut digits = NumBuffer::new();
        let text = match code {
            0xDA..=STRING => return self.string(code),
            BIG_INTEGER => return self.big_integer(),
            DOUBLE => {
                let number = f64::from_bits(self.big_endian(0, 8)?.cast_unsigned());
                return self.write(&number);
            }
            0xF5 => "true",
            0xF6 => "false",
            0xF7 => "null",
            0xFB => "0.0",
            0xFC => "1.0",
            _ => self.integer_after(code)?.format_into(&mut digits),
        };
        self.json.extend_from_slice(text.as_bytes());
        Ok(())
    }

    fn write(&mut self, value: &impl serde::Serialize) -> Result<()> {
        serde_json::to_writer(&mut self.json, value).map_err(|_| Error::Unknown)
    }

    fn get_cached(&mut self, index: usize) -> Result<()> {
        let cached = self
            .cache
            .get(index)
            .filter(|text| !text.is_empty())
            .ok_or(Error::Unknown)?;
        self.json.extend_from_slice(cached);
        Ok(())
    }

    fn put_cached(&mut self, depth: usize) -> Result<()> {
        // A value takes its slot before the cached values within it take theirs.
        let (slot, start) = (self.cache.len(), self.json.len());
        self.cache.push(Box::default());
        let end = self.value(depth + 1)?;
        self.spend(end - start)?;
        self.cache[slot] = self.json[start..].into();
        Ok(())
    }

    /// Reads the list that begins with `code`. In that of a map, keys and values alternate.
    fn items(&mut self, code: u8, is_map: bool, depth: usize) -> Result<()> {
        let count = match code {
            0xE4..LIST => Some(usize::from(code - 0xE4)),
            LIST => Some(self.count()?),
            CLOSED_LIST => None,
            _ => return Err(Error::Unknown),
        };
        self.json.push(if is_map { b'{' } else { b'[' });
        let mut index = 0;
        while count.map_or_else(
            || self.peek().map(|code| code != END_OF_LIST),
            |count| Ok(index < count),
        )? {
            if index > 0 {
                self.json
                    .push(if is_map && index % 2 == 1 { b':' } else { b',' });
            }
            let start = self.json.len();
            self.value(depth + 1)?;
            if is_map && index % 2 == 0 && self.json[start] != b'"' {
                let key = self.json.split_off(start);
                self.write(&String::from_utf8_lossy(&key))?;
            }
            index += 1;
        }
        self.input.consume(usize::from(count.is_none()));
        self.json.push(if is_map { b'}' } else { b']' });
        if is_map && index % 2 == 1 {
            Err(Error::Unknown)
        } else {
            Ok(())
        }
    }

    /// Writes a keyword as the string `name` or `namespace/name`, which is what the node had written.
    fn keyword(&mut self, depth: usize) -> Result<()> {
        let start = self.json.len();
        let name = self.value(depth + 1)?;
        self.value(depth + 1)?;
        match (self.json[start], self.json[name]) {
            (b'n', b'"') => drop(self.json.drain(start..name)),
            (b'"', b'"') => drop(self.json.splice(name - 1..=name, *b"/")),
            _ => return Err(Error::Unknown),
        }
        Ok(())
    }

    fn string(&mut self, mut code: u8) -> Result<()> {
        let mut bytes = Vec::new();
        loop {
            let count = match code {
                0xDA..STRING_CHUNK => usize::from(code - 0xDA),
                STRING_CHUNK | STRING => self.count()?,
                _ => return Err(Error::Unknown),
            };
            self.append(count, &mut bytes)?;
            if code != STRING_CHUNK {
                break;
            }
            code = self.byte()?;
        }
        let text = String::from_utf8(bytes).unwrap_or_else(|error| from_cesu8(error.as_bytes()));
        self.write(&text)
    }

    fn big_integer(&mut self) -> Result<()> {
        let count = match self.byte()? {
            code @ 0xD0..=0xD7 => usize::from(code - 0xD0),
            BYTES => self.count()?,
            _ => return Err(Error::Unknown),
        };
        if count > MAX_INTEGER_BYTES {
            return Err(Error::Unknown);
        }
        let mut bytes = Vec::new();
        self.append(count, &mut bytes)?;
        self.json.extend(decimal(&bytes));
        Ok(())
    }
}

/// Decodes Fressian's strings, in which each UTF-16 unit is encoded as UTF-8 on its own.
fn from_cesu8(bytes: &[u8]) -> String {
    let unit = |bytes: &[u8]| {
        let first = u16::from(bytes[0] & if bytes.len() == 1 { 0x7F } else { 0x1F });
        bytes[1..]
            .iter()
            .fold(first, |unit, byte| unit << 6 | u16::from(byte & 0x3F))
    };
    let units: Vec<u16> = bytes
        .chunk_by(|_, next| next & 0xC0 == 0x80)
        .map(unit)
        .collect();
    String::from_utf16_lossy(&units)
}

/// Formats a big-endian integer in two's complement.
fn decimal(bytes: &[u8]) -> Vec<u8> {
    let is_negative = bytes.first().is_some_and(|first| *first >= 0x80);
    // The lowest digit comes first.
    let mut digits = vec![0_u8];
    let mut multiply_add = |factor: u32, mut carry: u32| {
        for digit in &mut digits {
            carry += u32::from(*digit) * factor;
            (*digit, carry) = ((carry % 10) as u8, carry / 10);
        }
        while carry > 0 {
            digits.push((carry % 10) as u8);
            carry /= 10;
        }
    };
    bytes
        .iter()
        .for_each(|&byte| multiply_add(256, if is_negative { !byte } else { byte }.into()));
    multiply_add(1, is_negative.into());
    is_negative
        .then_some(b'-')
        .into_iter()
        .chain(digits.iter().rev().map(|digit| b'0' + digit))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn json(bytes: &[u8]) -> Result<String> {
        let mut room = MAX_BYTES;
        let mut decoder = Decoder::new(bytes, &mut room);
        decoder.value(0)?;
        Ok(String::from_utf8(decoder.json).unwrap())
    }

    #[test]
    fn values_become_json() {
        for (bytes, expected) in [
            (
                &b"\xE9\x3F\xFF\x4F\xFE\x68\x10\x00\xF8\x80\0\0\0\0\0\0\0"[..],
                "[63,-1,-2,4096,-9223372036854775808]",
            ),
            (
                b"\xED\xFA\xC0\x02\0\0\0\0\0\0\xFC\xF5\xF7\xFD",
                "[-2.25,1.0,true,null]",
            ),
            (b"\xC6\xD9\x09\x01\0\0\0\0\0\0\0\0", "18446744073709551616"),
            (b"\xC6\xD9\x09\xFF\0\0\0\0\0\0\0\0", "-18446744073709551616"),
            (
                b"\xC0\xE8\xCA\xDBa\xDBb\xDC\"\0\x07\xE4",
                r#"{"a/b":"\"\u0000","7":[]}"#,
            ),
            // The list is entry 0 of the cache, and the string in it entry 1.
            (b"\xE7\xCD\xE5\xCD\xDBa\x80\xCC\x01", r#"[["a"],["a"],"a"]"#),
            // A chunk ends between two surrogates.
            (b"\xE2\x05\xC3\xA9\xED\xA0\xBD\xDD\xED\xB8\x80", "\"é😀\""),
        ] {
            assert_eq!(json(bytes).unwrap(), expected);
            std::assert_matches!(
                json(&bytes[..bytes.len() - 1]),
                Err(Error::Cut),
                "{expected}"
            );
        }
    }

    #[test]
    fn few_bytes_cannot_exhaust_the_stack_or_the_memory() {
        std::assert_matches!(json(&[0xE5; 100_000]), Err(Error::Unknown));
        std::assert_matches!(json(b"\xCD\x80"), Err(Error::Unknown));
        std::assert_matches!(json(b"\xE3\xF8\x7F\0\0\0\0\0\0\0"), Err(Error::TooLarge));
        // Each entry of the cache holds the one before it twice.
        let doubling = (0x80..0x9F).flat_map(|entry| [PUT_CACHED, 0xE6, entry, entry]);
        let bytes: Vec<u8> = [CLOSED_LIST, PUT_CACHED, 0]
            .into_iter()
            .chain(doubling)
            .collect();
        std::assert_matches!(json(&bytes), Err(Error::TooLarge));
    }
}
