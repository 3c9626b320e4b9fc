//! A cache of recently parsed small files.
//!
//! A sweep reads its whole folder again after each wave, though most files are unchanged. Results are looked up by the
//! text itself, so none can be stale.

use std::any::Any;
use std::cell::RefCell;
use std::collections::VecDeque;

/// A sweep with its answer and two forecasts has about half as many files.
const MAX_TEXTS: usize = 100;
const MAX_TEXT_BYTES: usize = 64 << 10;

struct Entry {
    text: String,
    value: Box<dyn Any>,
}

thread_local! {
    /// The entry that was used last comes first.
    static ENTRIES: RefCell<VecDeque<Entry>> = RefCell::default();
}

/// Returns the result of `parse`, which must depend only on the text and on `T`. An error is not kept.
pub fn parsed<T: Any + Clone, E>(text: &str, parse: fn(&str) -> Result<T, E>) -> Result<T, E> {
    if text.len() > MAX_TEXT_BYTES {
        return parse(text);
    }
    let known = ENTRIES.with_borrow_mut(|entries| {
        let index = entries
            .iter()
            .position(|entry| entry.text == text && entry.value.is::<T>())?;
        entries.remove(index)
    });
    let entry = match known {
        Some(entry) => entry,
        None => Entry {
            text: text.to_owned(),
            value: Box::new(parse(text)?),
        },
    };
    let value = entry
        .value
        .downcast_ref::<T>()
        .expect("the entry was chosen by its type")
        .clone();
    ENTRIES.with_borrow_mut(|entries| {
        entries.push_front(entry);
        entries.truncate(MAX_TEXTS);
    });
    Ok(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn never(_: &str) -> Result<u32, ()> {
        Err(())
    }

    #[test]
    fn a_value_is_kept_for_its_own_text_and_type() {
        assert_eq!(parsed("7", str::parse::<u32>), Ok(7));
        assert_eq!(parsed("7", never), Ok(7));
        assert_eq!(parsed("8", never), Err(()));
        assert_eq!(parsed("8", str::parse::<u32>), Ok(8));
        assert_eq!(parsed("7", str::parse::<char>), Ok('7'));
    }

    #[test]
    fn neither_a_long_text_nor_an_old_one_is_kept() {
        let long = "0".repeat(MAX_TEXT_BYTES + 1);
        assert_eq!(parsed(&long, str::parse::<u32>), Ok(0));
        assert_eq!(parsed(&long, never), Err(()));
        for number in 0..=MAX_TEXTS {
            parsed(&number.to_string(), str::parse::<u32>).unwrap();
        }
        assert_eq!([parsed("0", never), parsed("1", never)], [Err(()), Ok(1)]);
    }
}
