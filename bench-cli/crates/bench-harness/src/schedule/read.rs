//! Parses the text format of a plan.

use std::time::Duration;

use super::operations::OperationReader;
use super::words::{Words, parse_duration, unquote};
use super::{
    DataLoss, Direction, FaultAction, FaultTarget, Flag, Plan, PlanOption, PlannedFault,
    PlannedOperation, PlannedStall, Trigger,
};
use crate::address::NodeId;
use crate::settings::Settings;

/// An invalid line of a plan.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {problem}")]
pub struct PlanError {
    /// The line number, starting at 1.
    pub(crate) line: usize,
    /// A message that says what is wrong and how to fix it.
    pub(crate) problem: String,
}

impl Plan {
    /// Parses a plan for the nodes in `names`. Entries keep the order of their lines.
    ///
    /// # Errors
    /// If a line is malformed, names a node, client or operation that the run does not have, or repeats a
    /// write that the workload's checker expects to be unique.
    pub fn from_text(text: &str, names: &[String], settings: &Settings) -> Result<Plan, PlanError> {
        let mut reader = Reader {
            names,
            clients: settings.concurrency.among(names.len()),
            operations: OperationReader::new(settings.workload),
            plan: Plan::default(),
        };
        for (line, text) in (1..).zip(text.trim_start_matches('\u{feff}').lines()) {
            reader
                .entry(line, Words::new(text))
                .map_err(|problem| PlanError { line, problem })?;
        }
        Ok(reader.plan)
    }
}

struct Reader<'a> {
    names: &'a [String],
    clients: usize,
    operations: OperationReader,
    plan: Plan,
}

impl Reader<'_> {
    fn entry(&mut self, line: usize, mut words: Words<'_>) -> Result<(), String> {
        if words.peek().is_empty() || words.accept("test") || words.accept("source") {
            return Ok(());
        }
        if words.accept("option") {
            let option = words.name("an option")?.parse::<PlanOption>();
            self.plan
                .options
                .insert(option.map_err(|error| error.to_string())?);
        } else {
            match self.trigger(&mut words)? {
                Trigger::At(at) if words.accept("client") => {
                    self.operation(line, at, &mut words)?
                }
                Trigger::At(from) if words.accept("stall") => self.stall(from, &mut words)?,
                trigger => self.fault(trigger, &mut words)?,
            }
        }
        match words.take_rest() {
            "" => Ok(()),
            rest => Err(format!(
                "unexpected {rest:?} after the entry; remove it, or put # before it"
            )),
        }
    }

    fn operation(
        &mut self,
        line: usize,
        at: Duration,
        words: &mut Words<'_>,
    ) -> Result<(), String> {
        let client: usize = words.number("a client's number, such as 0")?;
        if client >= self.clients {
            let last = self.clients.saturating_sub(1);
            return Err(format!(
                "there is no client {client}; use 0 to {last}, or raise --concurrency"
            ));
        }
        let name = words.name("an operation")?;
        let (function, value) = self.operations.read(line, &name, words.take_rest())?;
        self.plan.operations.push(PlannedOperation {
            at,
            client,
            function,
            value,
        });
        Ok(())
    }

    fn stall(&mut self, from: Duration, words: &mut Words<'_>) -> Result<(), String> {
        let node = self.node(words)?;
        words.require("at")?;
        let location = words.name("a location such as main.go:30")?;
        self.plan.stalls.push(PlannedStall {
            node,
            from,
            location,
            duration: length(words)?,
        });
        Ok(())
    }

    fn fault(&mut self, trigger: Trigger, words: &mut Words<'_>) -> Result<(), String> {
        let lag = lag(words)?;
        let action = self.action(words)?;
        if !lag.is_zero() && (action.is_on_message() || !matches!(trigger, Trigger::Message { .. }))
        {
            return Err(
                "only a fault of nodes or links can come later, and only after a message; remove \
                        `later` and the time before it"
                    .to_owned(),
            );
        }
        if matches!(trigger, Trigger::At(_)) && action.needs_message() {
            return Err(
                "this fault refers to a message, but has only a time; begin the line like \
                        `after 1s when any node sends gossip`"
                    .to_owned(),
            );
        }
        let is_mid_write = matches!(
            action,
            FaultAction::Kill {
                loss: DataLoss::TornWrite,
                ..
            }
        );
        let fault = PlannedFault {
            trigger,
            lag,
            action,
        };
        if is_mid_write && !fault.is_crash_point() {
            return Err(
                "`mid-write` needs an output of the same node; write the line like \
                        `when n0 reaches output 0 power off it mid-write for 1ms`"
                    .to_owned(),
            );
        }
        self.plan.faults.push(fault);
        Ok(())
    }

    fn trigger(&self, words: &mut Words<'_>) -> Result<Trigger, String> {
        let (from, until) = if words.accept("after") {
            (Some(words.duration()?), None)
        } else if words.accept("between") {
            let from = words.duration()?;
            words.require("and")?;
            let until = words.parse("a later time", |word| {
                parse_duration(word).filter(|until| *until > from)
            })?;
            (Some(from), Some(until))
        } else if words.peek().eq_ignore_ascii_case("when") {
            (None, None)
        } else {
            return words
                .parse("a time such as 12ms, `after` or `when`", parse_duration)
                .map(Trigger::At);
        };
        words.require("when")?;
        let node = if words.accept("any") {
            words.require("node")?;
            None
        } else {
            Some(self.node(words)?)
        };
        let direction = if words.accept("sends") {
            Direction::Sends
        } else if words.accept("receives") {
            Direction::Receives
        } else if words.accept("reaches") {
            let (Some(node), None) = (node, from) else {
                return Err("an output needs one node and no time; begin the line like \
                            `when n0 reaches output 3`"
                    .to_owned());
            };
            return output(node, words);
        } else {
            return Err(words.expected("`sends`, `receives` or `reaches`"));
        };
        let kind = words.name("the message's type")?;
        let flag = words.accept("with").then(|| flag(words)).transpose()?;
        Ok(Trigger::Message {
            from: from.unwrap_or_default(),
            until,
            node,
            direction,
            kind,
            flag,
        })
    }

    fn action(&self, words: &mut Words<'_>) -> Result<FaultAction, String> {
        let start = *words;
        Ok(match &*words.take().to_ascii_lowercase() {
            "isolate" if words.accept("only") => FaultAction::IsolateOnly {
                node: self.target(words)?,
                duration: length(words)?,
            },
            "isolate" => FaultAction::Isolate {
                node: self.target(words)?,
                duration: length(words)?,
            },
            "kill" => FaultAction::kill(self.target(words)?, length(words)?),
            "power" => {
                words.require("off")?;
                let node = self.target(words)?;
                let loss = if words.accept("mid-write") {
                    DataLoss::TornWrite
                } else {
                    DataLoss::Unsynced
                };
                FaultAction::Kill {
                    node,
                    downtime: length(words)?,
                    loss,
                }
            }
            "pause" => FaultAction::Pause {
                node: self.target(words)?,
                duration: length(words)?,
            },
            "partition" => {
                let mut side = Vec::new();
                while !words.peek().is_empty() && !words.peek().eq_ignore_ascii_case("for") {
                    side.push(self.node(words)?);
                }
                FaultAction::Partition {
                    side,
                    duration: length(words)?,
                }
            }
            "cut" => {
                let (src, dest) = self.link(words)?;
                FaultAction::Cut {
                    src,
                    dest,
                    duration: length(words)?,
                }
            }
            "slow" => {
                let (src, dest) = self.link(words)?;
                words.require("by")?;
                FaultAction::Slow {
                    src,
                    dest,
                    delay: words.duration()?,
                    duration: length(words)?,
                }
            }
            "clock" => {
                let node = self.target(words)?;
                let what = "an offset in whole milliseconds, such as +500ms or -2s";
                FaultAction::Clock {
                    node,
                    offset_ms: words.parse(what, parse_offset)?,
                }
            }
            "delay" => {
                the_message(words)?;
                words.require("by")?;
                FaultAction::Delay(words.duration()?)
            }
            "drop" => the_message(words).map(|()| FaultAction::Drop)?,
            "duplicate" => the_message(words).map(|()| FaultAction::Duplicate)?,
            _ => {
                return Err(start.expected(
                    "one of isolate, partition, cut, slow, kill, power off, pause, clock, delay, drop, duplicate; or, \
                     directly after a time, client or stall",
                ));
            }
        })
    }

    /// Parses `from TARGET to TARGET`.
    fn link(&self, words: &mut Words<'_>) -> Result<(FaultTarget, FaultTarget), String> {
        words.require("from")?;
        let src = self.target(words)?;
        words.require("to")?;
        Ok((src, self.target(words)?))
    }

    fn target(&self, words: &mut Words<'_>) -> Result<FaultTarget, String> {
        if words.accept("it") {
            Ok(FaultTarget::Subject)
        } else if words.accept("peer") {
            Ok(FaultTarget::Peer)
        } else {
            self.node(words).map(FaultTarget::Node)
        }
    }

    fn node(&self, words: &mut Words<'_>) -> Result<NodeId, String> {
        let what = match self.names {
            [first, .., last] => format!("a node from {first} to {last}, or raise --node-count"),
            names => format!("the node {}, or raise --node-count", names.concat()),
        };
        words.parse(&what, |word| {
            let name = unquote(word)?;
            let exact = self.names.iter().position(|known| *known == name);
            let index = exact.or_else(|| {
                self.names
                    .iter()
                    .position(|known| known.eq_ignore_ascii_case(&name))
            });
            index.map(|index| NodeId(index as u32))
        })
    }
}

/// Parses `output N [after restart N]`.
fn output(node: NodeId, words: &mut Words<'_>) -> Result<Trigger, String> {
    words.require("output")?;
    let outputs = words.number("the output's number, such as 3")?;
    let mut start = 0;
    if words.accept("after") {
        words.require("restart")?;
        start = words.number("the restart's number, such as 1")?;
    }
    Ok(Trigger::Output {
        node,
        start,
        outputs,
    })
}

/// Parses `FIELD = true` or `FIELD = false`.
fn flag(words: &mut Words<'_>) -> Result<Flag, String> {
    let name = words.name("a field, as in `with granted = true`")?;
    words.require("=")?;
    Ok((
        name,
        words.parse("`true` or `false`", |word| {
            word.to_ascii_lowercase().parse().ok()
        })?,
    ))
}

/// Parses the optional words `DURATION later`.
fn lag(words: &mut Words<'_>) -> Result<Duration, String> {
    let Some(lag) = parse_duration(words.peek()) else {
        return Ok(Duration::ZERO);
    };
    words.take();
    words.require("later").map(|()| lag)
}

/// Parses `for DURATION`.
fn length(words: &mut Words<'_>) -> Result<Duration, String> {
    if words.accept("for") {
        words.duration()
    } else {
        Err(words.expected("a duration, such as `for 800ms`"))
    }
}

/// Skips the optional words `the message`.
fn the_message(words: &mut Words<'_>) -> Result<(), String> {
    if words.accept("the") {
        words.require("message")
    } else {
        Ok(())
    }
}

/// Parses a signed duration into milliseconds.
fn parse_offset(word: &str) -> Option<i64> {
    let offset = parse_duration(word.trim_prefix(['+', '-']))?;
    let millis = offset
        .subsec_nanos()
        .is_multiple_of(1_000_000)
        .then_some(offset.as_millis() as i64)?;
    Some(if word.starts_with('-') {
        -millis
    } else {
        millis
    })
}
