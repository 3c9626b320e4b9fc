//! Lists of values as a user writes them: `5,25`, `1..=5`, `50ms..=400ms:50ms`, `grid,tree2`.
//!
//! A list consists of values and ranges, separated by commas. A range is written `FROM..=TO:STEP`, and
//! includes `TO` if a step lands on it. For a range of whole numbers, the step is optional and defaults to 1.
//! A range of durations without a step has its ends, and a few round values between them. A step such as `x2`
//! multiplies. `..` means the same as `..=`.

use std::time::Duration;

use anyhow::{Context as _, bail, ensure};

use super::durations::{DefaultUnit, parse_duration};
use super::value::ParameterValue;
use crate::spacing::round_down;

/// The limit on the length of a list. A range with more values is almost certainly a typo.
const MAX_VALUES: usize = 10_000;

/// A parameter value with its original spelling. Equality ignores the spelling.
#[derive(Clone, Debug)]
pub struct Choice {
    pub value: ParameterValue,
    /// The value as it was typed.
    pub text: String,
}

impl PartialEq for Choice {
    fn eq(&self, other: &Choice) -> bool {
        self.value == other.value
    }
}

impl Eq for Choice {}

impl From<ParameterValue> for Choice {
    fn from(value: ParameterValue) -> Choice {
        Choice {
            text: value.to_string(),
            value,
        }
    }
}

/// Parses a list of values and ranges, dropping duplicates.
///
/// If `unit` is given, every value is a duration, bare numbers have that unit, and the result is sorted.
/// Otherwise, if a list mixes durations and words, the durations are treated as words too, because a CSV
/// column has only one unit.
///
/// # Errors
/// If a value is missing, a range is malformed, or bare numbers are mixed with durations.
pub fn choices(text: &str, unit: Option<DefaultUnit>) -> anyhow::Result<Vec<Choice>> {
    let mut choices: Vec<Choice> = Vec::new();
    for part in text.split(',').map(str::trim) {
        // A path such as `../node.toml` contains `..`, but is not a range.
        let is_range = part.contains("..=")
            || part.contains("..") && part.starts_with(|c: char| c.is_ascii_digit());
        let found = match unit {
            _ if is_range => range(part, unit)?,
            Some(unit) => {
                ensure_no_dash_range(part, ":STEP, such as :50")?;
                ensure_no_colon_range(part)?;
                vec![ParameterValue::Duration(parse_duration(part, unit)?).into()]
            }
            None => vec![typed(part)?],
        };
        for choice in found {
            if !choices.contains(&choice) {
                choices.push(choice);
            }
        }
        ensure!(
            choices.len() <= MAX_VALUES,
            "the list has more than {MAX_VALUES} points; use a larger step"
        );
    }
    let is_duration = |choice: &Choice| choice.value.as_duration().is_some();
    if unit.is_some() {
        choices.sort_by(|a, b| a.value.cmp(&b.value));
    } else if choices.iter().any(is_duration) && !choices.iter().all(is_duration) {
        if let Some(Choice { text, .. }) = choices
            .iter()
            .find(|choice| choice.value.as_number().is_some())
        {
            bail!(
                "{text:?} has no unit, but other values of the list have one; write {text}ms or {text}s"
            );
        }
        choices
            .iter_mut()
            .for_each(|choice| choice.value = ParameterValue::word(&choice.text));
    }
    Ok(choices)
}

/// Refuses a range such as `100:500:100`. Other tools disagree on whether its step comes second or last.
fn ensure_no_colon_range(text: &str) -> anyhow::Result<()> {
    let is_value = |part: &str| part.starts_with(|c: char| c.is_ascii_digit());
    if let Some((from, rest)) = text.split_once(':')
        && text.split(':').all(is_value)
    {
        bail!("write a range as FROM..TO:STEP, such as {from}..{rest}");
    }
    Ok(())
}

/// Parses a single value: a number, a duration with a unit, or else a word.
fn typed(text: &str) -> anyhow::Result<Choice> {
    ensure!(
        !text.is_empty(),
        "a value is missing; write a list such as 5,10 or 1..=5"
    );
    if let Some(quote) = text
        .chars()
        .next()
        .filter(|first| ['"', '\''].contains(first))
        && (text.len() == 1 || !text.ends_with(quote))
    {
        bail!("{text:?} has an unmatched quote; a comma always ends a value, even inside quotes");
    }
    let value = match ParameterValue::typed(text) {
        ParameterValue::Word(_) if node::durations::parse(text).is_some() => {
            ParameterValue::Duration(parse_duration(text, DefaultUnit::Milliseconds)?)
        }
        value => value,
    };
    Ok(Choice {
        value,
        text: text.to_owned(),
    })
}

/// Expands a range of numbers or durations.
fn range(text: &str, unit: Option<DefaultUnit>) -> anyhow::Result<Vec<Choice>> {
    let ends = text.split_once("..=").or_else(|| text.split_once(".."));
    let (from, rest) = ends
        .filter(|(_, rest)| !rest.starts_with('.') || text.contains('='))
        .with_context(|| {
            format!(
                "the range {text:?} should be written with ..= between its ends, as in 100..=400:50"
            )
        })?;
    let (to, step) = rest
        .split_once(':')
        .map_or((rest, None), |(to, step)| (to, Some(step)));
    let factor = step.and_then(|step| step.trim().strip_prefix(['x', 'X', '*', '×']));
    let steps = |first, last, step| match factor {
        Some(_) => multiples(text, first, last, step),
        None => steps(text, first, last, step),
    };
    let numbers = [from, to]
        .into_iter()
        .chain(factor.or(step))
        .map(|part| ParameterValue::typed(part.trim()).as_number());
    if unit.is_none()
        && let Some(numbers) = numbers.collect::<Option<Vec<f64>>>()
    {
        let is_whole = numbers.iter().all(|number| number.fract() == 0.0);
        let step = numbers.get(2).copied().or(is_whole.then_some(1.0));
        let step = step.with_context(|| missing_step_message(text, [numbers[0], numbers[1]]))?;
        return Ok(steps(numbers[0], numbers[1], step)?
            .into_iter()
            .map(|one| ParameterValue::number(one).into())
            .collect());
    }
    // Work in whole milliseconds, which `f64` represents exactly.
    let ms = |text: &str| {
        let duration = parse_duration(text, unit.unwrap_or(DefaultUnit::Milliseconds));
        duration.map(|duration| duration.as_millis() as f64)
    };
    if unit.is_none() && ms(to).is_err() {
        bail!("the range {text:?} should be written as FROM..=TO:STEP, as in 5..=25:5");
    }
    let ends = [ms(from)?, ms(to)?];
    let all = match (step, factor) {
        (_, Some(factor)) => steps(ends[0], ends[1], factor.trim().parse().unwrap_or(f64::NAN))?,
        (Some(step), None) => steps(ends[0], ends[1], ms(step)?)?,
        (None, None) => round_values(text, ends)?,
    };
    Ok(all
        .into_iter()
        .map(|ms| ParameterValue::Duration(Duration::from_millis(ms.round() as u64)).into())
        .collect())
}

/// Returns a step that yields five or more values. It is 1, 2 or 5 times a power of ten.
fn round_step([first, last]: [f64; 2]) -> f64 {
    // Five values need a step of a quarter of the span. Add a tiny margin, because differences such as
    // `0.5 - 0.1` are inexact in floating point.
    let step = round_down((last - first).abs() / 4.0 * (1.0 + 1e-9));
    if step.is_normal() {
        (step * 1e9).round() / 1e9
    } else {
        1.0
    }
}

/// Returns both ends of a range of milliseconds, and the multiples of a round step between them.
fn round_values(text: &str, [first, last]: [f64; 2]) -> anyhow::Result<Vec<f64>> {
    ensure!(
        first <= last,
        "the range {text:?} goes down; write its smaller end first"
    );
    let step = round_step([first, last]).max(1.0);
    let mut values = steps(text, (first / step).floor() * step, last, step)?;
    values[0] = first;
    values.push(last);
    Ok(values)
}

fn missing_step_message(text: &str, ends: [f64; 2]) -> String {
    let step = round_step(ends);
    format!("the range {text:?} has no step; write {text}:{step} for steps of {step}")
}

/// Returns `first`, `first + step`, … up to and including `last`. `text` is the range as the user typed it,
/// and is quoted in error messages.
fn steps(text: &str, first: f64, last: f64, step: f64) -> anyhow::Result<Vec<f64>> {
    ensure!(
        step > 0.0,
        "the range {text:?} has a step of 0; write one above 0"
    );
    ensure!(
        first <= last,
        "the range {text:?} goes down; write its smaller end first"
    );
    // Steps such as 0.1 are inexact in floating point. The epsilon keeps rounding errors from dropping
    // `last`.
    let count = ((last - first) / step + 1e-9).floor();
    ensure!(
        count < MAX_VALUES as f64,
        "the list has more than {MAX_VALUES} points; use a larger step"
    );
    // Round so that 0.1 + 0.2 prints as 0.3.
    let rounded = |value: f64| (value * 1e9).round() / 1e9;
    Ok((0..=count as u32)
        .map(move |count| rounded(first + f64::from(count) * step))
        .collect())
}

/// Returns `first`, `first * factor`, … up to and including `last`.
fn multiples(text: &str, first: f64, last: f64, factor: f64) -> anyhow::Result<Vec<f64>> {
    ensure!(
        factor > 1.0 && factor.is_finite(),
        "the range {text:?} needs a factor above 1, as in 1..=64:x2"
    );
    ensure!(
        first > 0.0,
        "the range {text:?} multiplies, so it must begin above 0, as in 0,1..=64:x2"
    );
    ensure!(
        first <= last,
        "the range {text:?} goes down; write its smaller end first"
    );
    let exponents = steps(text, 0.0, (last / first).log(factor), 1.0)?;
    // Round to twelve digits, so that 0.1 * 3 prints as 0.3.
    let rounded = |value: f64| format!("{value:.11e}").parse().unwrap_or(value);
    Ok(exponents
        .into_iter()
        .map(|exponent| rounded(first * factor.powf(exponent)))
        .collect())
}

/// Rejects a range written as `50-200`, and suggests the correct syntax. If the range has no step, `hint` is
/// appended to the suggestion.
pub(crate) fn ensure_no_dash_range(text: &str, hint: &str) -> anyhow::Result<()> {
    let is_value = |end: &str| end.starts_with(|c: char| c.is_ascii_digit());
    let (ends, step) = text
        .split_once(':')
        .map_or((text, hint.to_owned()), |(ends, step)| {
            (ends, format!(":{step}"))
        });
    if let Some((from, to)) = ends.split_once(['-', '–']).map(|(from, to)| (from.trim(), to.trim()))
        && is_value(from)
        && is_value(to)
        // Scientific notation such as 1e-3 is not a range.
        && text.parse::<f64>().is_err()
    {
        bail!("the range {text:?} should be written as {from}..={to}{step}");
    }
    Ok(())
}

/// Returns the pairs of entries in a list that are spelt differently but count as one value, such as 1.1 and 1.10.
pub fn respellings(text: &str) -> Vec<(String, String)> {
    let mut first = std::collections::HashMap::new();
    let respelt = |Choice { value, text }: Choice| {
        let first = first.entry(value).or_insert_with(|| text.clone());
        (*first != text).then(|| (first.clone(), text))
    };
    text.split(',')
        .filter_map(|part| typed(part.trim()).ok())
        .filter_map(respelt)
        .collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn ms(text: &str) -> Result<Vec<u128>, String> {
        choices(text, Some(DefaultUnit::Milliseconds))
            .map(|all| {
                all.iter()
                    .map(|one| one.value.as_duration().unwrap().as_millis())
                    .collect()
            })
            .map_err(|error| error.to_string())
    }

    #[test]
    fn a_range_of_durations_needs_neither_an_equals_sign_nor_a_step() {
        assert_eq!(ms("100..300:100").unwrap(), [100, 200, 300]);
        assert_eq!(ms("50..500").unwrap(), [50, 100, 200, 300, 400, 500]);
        assert_eq!(
            ms("1s..=1.9s").unwrap(),
            [1000, 1200, 1400, 1600, 1800, 1900]
        );
        assert_eq!(ms("1..=3").unwrap(), [1, 2, 3]);
        assert_eq!(ms("70..70").unwrap(), [70]);
    }

    #[test]
    fn lists_and_ranges_are_merged_and_sorted() {
        assert_eq!(
            ms("50,25,100..=400:100,200").unwrap(),
            [25, 50, 100, 200, 300, 400]
        );
        assert_eq!(ms("0").unwrap(), [0]);
        assert_eq!(ms("100..=260:50").unwrap(), [100, 150, 200, 250]);
        assert_eq!(
            ms("50ms..=0.2s:50ms, 1.5s").unwrap(),
            [50, 100, 150, 200, 1500]
        );
        assert_eq!(ms("2min,1s 500ms").unwrap(), [1500, 120_000]);
        assert_eq!(
            ms("1500us").unwrap_err(),
            "\"1500us\" is not a whole number of milliseconds"
        );
        assert_eq!(ms("2000us").unwrap(), [2]);
    }

    #[test]
    fn a_range_can_multiply() {
        assert_eq!(ms("0,1..=20:x2").unwrap(), [0, 1, 2, 4, 8, 16]);
        assert_eq!(ms("1ms..=1s:*10").unwrap(), [1, 10, 100, 1000]);
        assert_eq!(ms("1..=6:x1.5").unwrap(), [1, 2, 3, 5]);
        let numbers: Vec<String> = read("0.1..=0.9:x3")
            .unwrap()
            .into_iter()
            .map(|(_, text)| text)
            .collect();
        assert_eq!(numbers, ["0.1", "0.3", "0.9"]);
        for (text, problem) in [
            ("0..=8:x2", "must begin above 0"),
            ("1..=8:x1", "a factor above 1"),
            ("1..=8:x", "a factor above 1"),
            ("8..=1:x2", "goes down"),
            ("1..=8:x1.00001", "more than 10000 points"),
        ] {
            assert!(
                ms(text).unwrap_err().contains(problem)
                    && read(text).unwrap_err().contains(problem),
                "{text}"
            );
        }
    }

    #[test]
    fn errors_name_the_part_and_the_right_form() {
        for (text, message) in [
            (
                "",
                "a duration is missing; write a list such as 25,50,100..=400:50",
            ),
            (
                "50,,100",
                "a duration is missing; write a list such as 25,50,100..=400:50",
            ),
            (
                "50,abc",
                "\"abc\" is not a duration; write a number with a unit, such as 50ms or 1.5s",
            ),
            (
                "-5",
                "\"-5\" is not a duration; write a number with a unit, such as 50ms or 1.5s",
            ),
            (
                "1.s",
                "\"1.s\" is not a duration; write a number with a unit, such as 50ms or 1.5s",
            ),
            (
                "0...400",
                "the range \"0...400\" should be written with ..= between its ends, as in 100..=400:50",
            ),
            (
                "400..100",
                "the range \"400..100\" goes down; write its smaller end first",
            ),
            (
                "400..=100:50",
                "the range \"400..=100:50\" goes down; write its smaller end first",
            ),
            (
                "100..=400:0",
                "the range \"100..=400:0\" has a step of 0; write one above 0",
            ),
            (
                "1..=20000:1",
                "the list has more than 10000 points; use a larger step",
            ),
            (
                "99999999999999999999s",
                "\"99999999999999999999s\" is not a duration; write a number with a unit, such as 50ms or 1.5s",
            ),
        ] {
            assert_eq!(ms(text), Err(message.to_owned()), "{text}");
        }
    }

    #[test]
    fn ranges_of_numbers_are_written_out_with_their_ends() {
        let numbers = |text| -> Vec<String> {
            read(text)
                .unwrap()
                .into_iter()
                .map(|(_, text)| text)
                .collect()
        };
        assert_eq!(numbers("5,10..=25:5"), ["5", "10", "15", "20", "25"]);
        assert_eq!(numbers("0..=0.3:0.1"), ["0", "0.1", "0.2", "0.3"]);
        assert_eq!(numbers("1..=4:2"), ["1", "3"]);
        assert_eq!(numbers("1..=4"), ["1", "2", "3", "4"]);
        assert_eq!(numbers("1e-3,0.5"), ["1e-3", "0.5"]);
    }

    fn read(text: &str) -> Result<Vec<(ParameterValue, String)>, String> {
        let choices = choices(text, None).map_err(|error| error.to_string())?;
        Ok(choices
            .into_iter()
            .map(|choice| (choice.value, choice.text))
            .collect())
    }

    #[test]
    fn a_choice_is_a_number_a_duration_or_a_word() {
        let number = |number, text: &str| (ParameterValue::number(number), text.to_owned());
        let ms = |ms, text: &str| {
            (
                ParameterValue::Duration(Duration::from_millis(ms)),
                text.to_owned(),
            )
        };
        let word = |text: &str| (ParameterValue::word(text), text.to_owned());
        assert_eq!(
            read("1..=3,0.50, 2").unwrap(),
            [
                number(1.0, "1"),
                number(2.0, "2"),
                number(3.0, "3"),
                number(0.5, "0.50")
            ]
        );
        assert_eq!(
            read("1.5s,50ms,1500ms").unwrap(),
            [ms(1500, "1.5s"), ms(50, "50ms")]
        );
        assert_eq!(
            read("50ms..=100ms:25ms").unwrap(),
            [ms(50, "50ms"), ms(75, "75ms"), ms(100, "100ms")]
        );
        assert_eq!(
            read("push,inf,2n").unwrap(),
            [word("push"), word("inf"), word("2n")]
        );
        assert_eq!(read("never,50ms").unwrap(), [word("never"), word("50ms")]);
        assert_eq!(read("../a,b/../c").unwrap(), [word("../a"), word("b/../c")]);
        assert_eq!(read("auto,5").unwrap(), [word("auto"), number(5.0, "5")]);
    }

    #[test]
    fn choices_that_cannot_be_read_are_named() {
        for (text, problem) in [
            ("", "a value is missing"),
            ("a,,b", "a value is missing"),
            (
                "\"1,2\",\"3\"",
                "\"\\\"1\" has an unmatched quote; a comma always ends a value",
            ),
            (
                "0,50ms",
                "\"0\" has no unit, but other values of the list have one; write 0ms or 0s",
            ),
            ("1...3", "should be written with ..="),
            ("1..=x", "should be written as FROM..=TO:STEP"),
            (
                "0.1..=0.5",
                "has no step; write 0.1..=0.5:0.1 for steps of 0.1",
            ),
            ("0.5..=2", "write 0.5..=2:0.2"),
            ("5..=1:1", "goes down"),
            ("1..=5:0", "has a step of 0"),
            ("0..=1e9:1", "more than 10000 points"),
            ("a..=c", "should be written as FROM..=TO:STEP"),
            ("1500us", "not a whole number of milliseconds"),
        ] {
            let error = read(text).unwrap_err();
            assert!(error.contains(problem), "{text}: {error}");
        }
    }

    proptest! {
        #![proptest_config(test_helpers::props::config(256))]

        #[test]
        fn no_text_panics(text in "[0-9.,=:a-zµ -]{0,24}") {
            let _ = choices(&text, Some(DefaultUnit::Milliseconds));
            let _ = choices(&text, None);
        }

        #[test]
        fn milliseconds_read_back(ms in 0_u64..100_000_000) {
            prop_assert_eq!(self::ms(&format!("{ms}ms")).unwrap(), [u128::from(ms)]);
            let seconds = format!("{}.{:03}s", ms / 1000, ms % 1000);
            prop_assert_eq!(self::ms(&seconds).unwrap(), [u128::from(ms)]);
        }
    }
}
