//! The units of time in the standard libraries of the languages.

use std::ops::Range;

use super::{Code, Unit, is_among};
use crate::Edit;
use crate::tokens::{Kind, Language, split_suffix};

/// Java's methods that take an initial delay before their period, both in the same unit.
const PERIODIC: &str = "scheduleAtFixedRate scheduleWithFixedDelay";

impl Code<'_> {
    pub(super) fn replacement(&self, file: usize, index: usize, text: &str) -> Edit {
        Edit {
            file,
            span: self.tokens[index].span.clone(),
            text: text.to_owned(),
        }
    }

    /// Returns the unit of an argument of the library function whose name is the token `callee`.
    pub(super) fn unit_of_argument(
        &self,
        file: usize,
        callee: usize,
        argument: &Range<usize>,
    ) -> Option<Unit> {
        let function = self.text(callee);
        let is_last = self.text(argument.end) == ")";
        // The classes named `Timer` in Java and .NET take their period last.
        if self.has_c_syntax()
            && is_last
            && is_among("Timer schedule scheduleAtFixedRate", function)
        {
            return Some(Unit::fixed(1.0));
        }

        let is_alone = is_last && self.before(argument.start) == "(";
        let with_milliseconds = match function {
            "from_secs" if is_alone => Some("from_millis"),
            "ofSeconds" if is_alone => Some("ofMillis"),
            "FromSeconds" if is_alone => Some("FromMilliseconds"),
            _ => None,
        };
        Some(Unit {
            ms: self.sink(function)?,
            rescale: with_milliseconds.map(|name| vec![self.replacement(file, callee, name)]),
        })
    }

    /// Returns the unit of a literal such as C++'s `200ms`.
    pub(crate) fn chrono_literal_ms(&self, index: usize) -> Option<f64> {
        if !self.may_be_cpp() {
            return None;
        }
        match split_suffix(self.text(index)).1 {
            "ns" => Some(1e-6),
            "us" => Some(1e-3),
            "ms" => Some(1.0),
            "s" => Some(1e3),
            "min" => Some(6e4),
            _ => None,
        }
    }

    /// Returns the token of the type in `milliseconds{200}` or `milliseconds period(200)`, for that of the argument.
    pub(super) fn chrono_type(&self, argument: usize) -> Option<usize> {
        if !self.may_be_cpp() || !is_among("( {", self.before(argument)) {
            return None;
        }
        let name = argument
            .checked_sub(2)
            .filter(|at| self.kind(*at) == Kind::Name)?;
        [name, name.wrapping_sub(1)]
            .into_iter()
            .find(|at| is_among("microseconds milliseconds seconds", self.text(*at)))
    }

    pub(super) fn chrono_unit(&self, file: usize, argument: &Range<usize>) -> Option<Unit> {
        let kind = self.chrono_type(argument.start)?;
        if !is_among(") }", self.text(argument.end)) {
            return None;
        }

        // Without its namespace, `milliseconds` may not be in scope.
        let rescale =
            (self.before(kind) == "::").then(|| vec![self.replacement(file, kind, "milliseconds")]);
        Some(Unit {
            ms: self.sink(self.text(kind))?,
            rescale,
        })
    }

    fn may_be_cpp(&self) -> bool {
        self.language == Language::Other(true, "//")
    }

    /// Returns the unit of the argument in `poll(300, TimeUnit.MILLISECONDS)` or `TimeUnit.MILLISECONDS.sleep(300)`.
    pub(super) fn java_time_unit(
        &self,
        file: usize,
        callee: usize,
        argument: &Range<usize>,
    ) -> Option<Unit> {
        if !self.has_c_syntax() {
            return None;
        }
        let next = argument.end + 1;
        if self.kind(next) == Kind::Name && self.repeats_previous_argument(next) {
            return self.java_time_unit(file, callee, &(next..next + 1));
        }

        let unit = match self.text(argument.end) {
            "," => self.operand_end(next) - 1,
            _ if self.before(callee) == "." => callee.checked_sub(2)?,
            _ => return None,
        };
        let ms = match self.text(unit) {
            "NANOSECONDS" | "NANOS" => 1e-6,
            "MICROSECONDS" | "MICROS" => 1e-3,
            "MILLISECONDS" | "MILLIS" => 1.0,
            "SECONDS" => 1e3,
            "MINUTES" => 6e4,
            _ => return None,
        };
        Some(Unit {
            ms,
            rescale: self.seconds_to_milliseconds(file, callee, argument.start, unit),
        })
    }

    /// Returns whether the token `index` is an argument, and the argument before it is the same single token.
    fn repeats_previous_argument(&self, index: usize) -> bool {
        index >= 3
            && [index - 3, index - 1, index + 1]
                .iter()
                .all(|&at| self.text(at) == ",")
            && self.text(index - 2) == self.text(index)
    }

    /// Returns the edits that replace the `SECONDS` of a call, if that changes the meaning of only `argument`.
    fn seconds_to_milliseconds(
        &self,
        file: usize,
        callee: usize,
        argument: usize,
        unit: usize,
    ) -> Option<Vec<Edit>> {
        if self.text(unit) != "SECONDS" || self.before(argument) == "+" {
            return None;
        }
        let name = match self.text(unit.wrapping_sub(2)) {
            "TimeUnit" => "MILLISECONDS",
            // `Duration.of` takes a `ChronoUnit`.
            _ if self.before(unit) == "." || self.text(callee) == "of" => return None,
            _ => "java.util.concurrent.TimeUnit.MILLISECONDS",
        };
        let mut edits = vec![self.replacement(file, unit, name)];

        if is_among(PERIODIC, self.text(callee)) {
            let initial_delay = argument.checked_sub(2)?;
            match self.kind(initial_delay) {
                Kind::Number(seconds) if self.before(initial_delay) == "," => {
                    let (_, suffix) = split_suffix(self.text(initial_delay));
                    edits.push(self.replacement(
                        file,
                        initial_delay,
                        &format!("{}{suffix}", seconds * 1e3),
                    ));
                }
                Kind::Name if self.repeats_previous_argument(argument) => {}
                _ => return None,
            }
        }
        Some(edits)
    }

    /// Returns the unit of a function of the standard library.
    fn sink(&self, function: &str) -> Option<f64> {
        let has_seconds = matches!(self.language, Language::Python | Language::Other(true, _));
        Some(match function {
            "from_millis" | "ofMillis" | "FromMilliseconds" | "milliseconds" | "millis"
            | "Delay" => 1.0,
            "setInterval" | "setTimeout" | "send_after" | "send_interval" | "sleep_ms" => 1.0,
            "from_secs" | "from_secs_f32" | "from_secs_f64" | "ofSeconds" | "FromSeconds"
            | "seconds" | "sleepf" => 1e3,
            "from_micros" | "microseconds" | "usleep" | "threadDelay" => 1e-3,
            "from_nanos" => 1e-6,
            "sleep" | "Sleep" | "delay"
                if matches!(self.language, Language::Go | Language::Rust) =>
            {
                return None;
            }
            "sleep" | "Sleep" | "delay" => {
                if has_seconds {
                    1e3
                } else {
                    1.0
                }
            }
            "Timer" | "call_later" | "wait" | "wait_for" | "timeout"
                if self.language == Language::Python =>
            {
                1e3
            }
            _ => return None,
        })
    }

    /// Returns the unit of the clock that the line of `index` reads.
    pub(super) fn clock(&self, index: usize) -> Option<f64> {
        let line = self.tokens[index].line;
        let start = self.tokens.partition_point(|token| token.line < line);
        self.tokens[start..]
            .iter()
            .take_while(|token| token.line == line)
            .find_map(|token| match (token.text, self.language) {
                ("as_millis" | "Milliseconds" | "UnixMilli" | "currentTimeMillis", _)
                | ("now", Language::JavaScript) => Some(1.0),
                ("as_secs" | "as_secs_f32" | "as_secs_f64" | "Seconds" | "total_seconds", _) => {
                    Some(1e3)
                }
                ("time" | "monotonic" | "perf_counter", Language::Python) => Some(1e3),
                _ => None,
            })
    }
}
