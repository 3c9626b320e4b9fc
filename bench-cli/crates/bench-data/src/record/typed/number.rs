//! Parses numbers as people type them: with a unit, thousands separators or a decimal comma.

use crate::spec::names::{NO_BATCHING, TIMEOUT_NOT_FOUND};

/// Returns the milliseconds in one `unit`, if it is a unit of time.
pub(super) fn unit_in_ms(unit: &str) -> Option<f64> {
    match unit {
        "ms" | "msec" | "msecs" | "millis" | "millisecond" | "milliseconds" => Some(1.0),
        "s" | "sec" | "secs" | "second" | "seconds" => Some(1e3),
        "us" | "µs" | "μs" | "micros" | "microseconds" => Some(1e-3),
        _ => None,
    }
}

pub(super) fn is_missing(cell: &str) -> bool {
    let word = cell
        .to_lowercase()
        .replace(|c: char| !c.is_alphanumeric(), "");
    [
        "", "na", "nan", "null", "nil", "none", "tbd", "todo", "missing", "unknown",
    ]
    .contains(&word.as_str())
}

/// A number whose separators are not yet interpreted.
#[derive(Clone, Debug)]
pub(super) struct Quantity {
    /// Digits, points and commas, and possibly an exponent.
    digits: String,
    /// The milliseconds per unit, if the cell names a unit of time.
    pub(super) unit: Option<f64>,
}

/// Removes the range that our full tables print after a median, as in `718 (566–888)`.
fn without_range(cell: &str) -> &str {
    let is_part_of_range = |c: char| c.is_ascii_digit() || ".–".contains(c);
    match cell
        .strip_suffix(')')
        .and_then(|open| open.split_once(" ("))
    {
        Some((median, range)) if range.contains('–') && range.chars().all(is_part_of_range) => {
            median
        }
        _ => cell,
    }
}

impl Quantity {
    pub(super) fn parse(cell: &str) -> Option<Quantity> {
        if cell.eq_ignore_ascii_case(NO_BATCHING) || cell.eq_ignore_ascii_case(TIMEOUT_NOT_FOUND) {
            return Some(Quantity {
                digits: "0".to_owned(),
                unit: Some(1.0),
            });
        }
        let cell = without_range(cell)
            .trim_start_matches(['~', '≈', '+', ' '])
            .to_lowercase();
        let cell = cell.trim_end_matches(|c: char| !c.is_alphanumeric());
        let (number, unit) = cell.split_at(
            cell.trim_end_matches(|c: char| c.is_alphabetic() || c == '/')
                .len(),
        );
        let unit = match unit {
            "" | "msgs" | "msgs/op" | "msg/op" | "b" | "bytes" | "bytes/op" => None,
            unit => Some(unit_in_ms(unit)?),
        };
        let mut groups = number
            .split('±')
            .next()?
            .trim()
            .split([' ', '\'', '’', '_']);
        let mut digits = groups.next()?.to_owned();
        for group in groups {
            (group.bytes().take_while(u8::is_ascii_digit).count() == 3)
                .then(|| digits.push_str(group))?;
        }
        let quantity = Quantity { digits, unit };
        let is_number = quantity
            .digits
            .starts_with(|c: char| c.is_ascii_digit() || c == '.' || c == ',');
        (is_number
            && quantity
                .value(quantity.decimal_mark().unwrap_or('.'))
                .is_some())
        .then_some(quantity)
    }

    /// Returns the only separator, if it may group thousands as well as begin the fraction, as in `1,234`.
    pub(super) fn ambiguous_mark(&self) -> Option<char> {
        let (whole, part) = self.digits.split_once(['.', ','])?;
        let is_group = part.len() == 3 && part.bytes().all(|byte| byte.is_ascii_digit());
        let may_lead = (1..=3).contains(&whole.len()) && !whole.starts_with('0');
        if is_group && may_lead {
            self.digits[whole.len()..].chars().next()
        } else {
            None
        }
    }

    /// Returns the decimal mark, if this number alone shows which it is.
    pub(super) fn decimal_mark(&self) -> Option<char> {
        let last = self.digits.chars().rfind(|c| ['.', ','].contains(c))?;
        match self.digits.matches(last).count() {
            1 => self.ambiguous_mark().is_none().then_some(last),
            _ => Some(other_mark(last)),
        }
    }

    /// Returns the number, given its decimal mark. The other mark must separate groups of three digits.
    pub(super) fn value(&self, mark: char) -> Option<f64> {
        let mut groups = self.digits.split(other_mark(mark)).skip(1);
        let is_grouped =
            groups.all(|group| group.bytes().take_while(u8::is_ascii_digit).count() == 3);
        let number: f64 = self
            .digits
            .replace(other_mark(mark), "")
            .replace(mark, ".")
            .parse()
            .ok()?;
        (is_grouped && number < 1e12).then_some(number)
    }
}

pub(super) fn other_mark(mark: char) -> char {
    if mark == '.' { ',' } else { '.' }
}
