//! The kinds of fault that `--nemesis` names, and sets of them.

use std::fmt;
use std::str::FromStr;

use crate::named;
use crate::named::InvalidSetting;

/// The empty set of faults as text.
const NO_FAULTS: &str = "none";

/// A fault that `--nemesis` can name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultKind {
    Partition,
    /// A kill that leaves the node's files as they are.
    Kill,
    Pause,
    /// A kill in which the node may lose what it has not synced.
    Power,
    /// A jump of a node's wall clock. Only plans have it, so only `soak` takes it.
    Clock,
}

/// A fault as the nemesis performs it and a history records it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The network loses all messages between some nodes.
    Partition,
    /// Nodes are killed or lose power, and are started again.
    Kill,
    /// Nodes are suspended, and later resumed.
    Pause,
}

named!(FaultKind, "fault",
    Partition => "partition", Kill => "kill", Pause => "pause", Power => "power", Clock => "clock");
named!(Fault, "fault", Partition => "partition", Kill => "kill", Pause => "pause");

impl FaultKind {
    /// The kinds that the random nemesis can inject.
    pub(crate) const OF_NEMESIS: &[FaultKind] = &[
        FaultKind::Partition,
        FaultKind::Kill,
        FaultKind::Pause,
        FaultKind::Power,
    ];

    const fn bit(self) -> u8 {
        1 << self as u8
    }
}

impl Fault {
    /// Returns the bits of the kinds that are performed as this fault.
    const fn bits(self) -> u8 {
        match self {
            Fault::Partition => FaultKind::Partition.bit(),
            Fault::Kill => FaultKind::Kill.bit() | FaultKind::Power.bit(),
            Fault::Pause => FaultKind::Pause.bit(),
        }
    }
}

/// A set of fault kinds. The text form is `none` or a comma-separated list, such as `partition,kill`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Faults(u8);

impl Faults {
    pub const NONE: Faults = Faults(0);

    /// Collects faults into a set. [`Fault::Kill`] stands for kills without a power loss.
    pub fn of(kinds: impl IntoIterator<Item = Fault>) -> Faults {
        Faults(kinds.into_iter().fold(0, |set, kind| set | kind.bits())).except(FaultKind::Power)
    }

    /// Returns the set that contains only [`Fault::Partition`].
    pub const fn partition() -> Faults {
        Faults::NONE.with(FaultKind::Partition)
    }

    /// Parses names of `allowed` kinds, separated by commas as in a flag, or by `+` as in a CSV cell.
    pub fn parse_among(text: &str, allowed: &[FaultKind]) -> Result<Faults, InvalidSetting> {
        let mut names = text.split([',', '+']).map(str::trim);
        let is_none = |name: &str| name.eq_ignore_ascii_case(NO_FAULTS);
        let faults =
            names
                .clone()
                .filter(|name| !is_none(name))
                .try_fold(Faults::NONE, |set, name| {
                    let kind = name
                        .parse()
                        .ok()
                        .filter(|kind| allowed.contains(kind))
                        .ok_or_else(|| {
                            let names: Vec<&str> = allowed.iter().map(|kind| kind.name()).collect();
                            InvalidSetting(format!(
                                "no fault is called {name:?}; choose one of {}",
                                names.join(", ")
                            ))
                        })?;
                    Ok(set.with(kind))
                })?;
        // In a sweep, `none,kill` looks like a list of two values, so it must not quietly mean `kill`.
        if names.any(is_none) && faults.kinds().next().is_some() {
            return Err(InvalidSetting(format!(
                "{NO_FAULTS} cannot be combined with {faults}; remove one of them. To get two series, make a sweep with each, \
                 as --name calm and --name faults, and run: bench-cli plot results/calm results/faults"
            )));
        }
        Ok(faults)
    }

    /// Returns whether the set has a kind that is performed as `kind`.
    pub const fn contains(self, kind: Fault) -> bool {
        self.0 & kind.bits() != 0
    }

    pub const fn has(self, kind: FaultKind) -> bool {
        self.0 & kind.bit() != 0
    }

    pub const fn has_power_loss(self) -> bool {
        self.has(FaultKind::Power)
    }

    #[must_use]
    pub const fn with(self, kind: FaultKind) -> Faults {
        Faults(self.0 | kind.bit())
    }

    #[must_use]
    pub const fn except(self, kind: FaultKind) -> Faults {
        Faults(self.0 & !kind.bit())
    }

    #[must_use]
    pub const fn union(self, other: Faults) -> Faults {
        Faults(self.0 | other.0)
    }

    /// Returns the kinds in this set that are performed as one of `faults`.
    #[must_use]
    pub fn only(self, faults: impl IntoIterator<Item = Fault>) -> Faults {
        Faults(self.0 & faults.into_iter().fold(0, |set, fault| set | fault.bits()))
    }

    /// Returns the set without the kinds that are performed as `kind`.
    pub const fn without(self, kind: Fault) -> Faults {
        Faults(self.0 & !kind.bits())
    }

    pub const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Iterates over the faults that the set [contains](Faults::contains).
    pub fn kinds(self) -> impl Iterator<Item = Fault> {
        Fault::ALL
            .iter()
            .copied()
            .filter(move |kind| self.contains(*kind))
    }

    /// Formats the set for a CSV cell, where a comma would need quoting: `partition+kill`, or `none`.
    pub fn cell(self) -> String {
        self.joined("+")
    }

    fn joined(self, separator: &str) -> String {
        let names: Vec<&str> = FaultKind::ALL
            .iter()
            .filter(|kind| self.has(**kind))
            .map(|kind| kind.name())
            .collect();
        if names.is_empty() {
            NO_FAULTS.to_owned()
        } else {
            names.join(separator)
        }
    }
}

impl fmt::Display for Faults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.joined(","))
    }
}

impl FromStr for Faults {
    type Err = InvalidSetting;

    /// Parses the faults of the random nemesis.
    fn from_str(text: &str) -> Result<Faults, InvalidSetting> {
        Faults::parse_among(text, FaultKind::OF_NEMESIS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_are_a_set() {
        for (text, cell) in [
            ("none", "none"),
            ("kill", "kill"),
            ("partition,kill,pause", "partition+kill+pause"),
        ] {
            let faults: Faults = text.parse().unwrap();
            assert_eq!(
                (faults.to_string(), faults.cell()),
                (text.to_owned(), cell.to_owned())
            );
            assert_eq!(cell.parse(), Ok(faults));
        }
        assert_eq!(
            "pause, kill".parse(),
            Ok(Faults::of([Fault::Kill, Fault::Pause]))
        );
        assert_eq!(Faults::partition().without(Fault::Partition), Faults::NONE);
    }

    #[test]
    fn a_power_loss_is_performed_as_a_kill() {
        let power: Faults = "Power, pause".parse().unwrap();
        assert!(
            power.contains(Fault::Kill)
                && !power.has(FaultKind::Kill)
                && power.cell() == "pause+power"
        );
        assert_eq!(
            [power.only([Fault::Kill]), power.without(Fault::Kill)].map(Faults::cell),
            ["power", "pause"]
        );
    }

    #[test]
    fn an_error_lists_the_allowed_kinds() {
        let error = |name: &str, more: &str| {
            Err(InvalidSetting(format!(
                "no fault is called {name:?}; choose one of partition, kill, pause, power{more}"
            )))
        };
        assert_eq!("kill,clock".parse::<Faults>(), error("clock", ""));
        assert_eq!(
            Faults::parse_among("kill,flood", FaultKind::ALL),
            error("flood", ", clock")
        );
        assert_eq!(
            Faults::parse_among("Clock+kill", FaultKind::ALL)
                .unwrap()
                .to_string(),
            "kill,clock"
        );
        assert_eq!(
            Faults::parse_among("none,clock", FaultKind::ALL)
                .unwrap()
                .to_string(),
            "clock"
        );
        assert!("none,kill".parse::<Faults>().is_err());
    }
}
