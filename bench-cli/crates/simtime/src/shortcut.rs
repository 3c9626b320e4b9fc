//! The optimisations that can be switched off, to find out whether one of them changes a run.

use std::sync::LazyLock;

/// The environment variable that lists the shortcuts to switch off, separated by commas.
pub(crate) const VARIABLE: &str = "SIMTIME_DISABLE";

/// An optimisation that a program should not be able to notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shortcut {
    /// A Go program reads, writes and waits through shared memory. This needs [`Shortcut::GoStdin`].
    Buffer,
    /// The caller lets programs run ahead of its clock.
    Lookahead,
    /// A Go program's standard input is made non-blocking, and its reads are not intercepted.
    GoStdin,
    /// Go's monitor thread sleeps while the program is idle.
    GoSysmon,
    /// Goroutines start with a larger stack.
    GoStack,
    /// A thread wakes others through shared memory, if it calls `futex` by glibc's `syscall`, as Rust does.
    Wake,
}

const NAMES: [(&str, Shortcut); 6] = [
    ("buffer", Shortcut::Buffer),
    ("lookahead", Shortcut::Lookahead),
    ("go-stdin", Shortcut::GoStdin),
    ("go-sysmon", Shortcut::GoSysmon),
    ("go-stack", Shortcut::GoStack),
    ("wake", Shortcut::Wake),
];

impl Shortcut {
    /// Returns every shortcut.
    pub fn all() -> impl Iterator<Item = Shortcut> {
        NAMES.into_iter().map(|(_, shortcut)| shortcut)
    }

    pub(crate) fn bit(self) -> u8 {
        1 << self as u8
    }
}

/// The bits of the shortcuts that [`VARIABLE`] switches off, or why its value is invalid.
pub(crate) static DISABLED: LazyLock<Result<u8, String>> = LazyLock::new(|| {
    parse(
        &std::env::var_os(VARIABLE)
            .unwrap_or_default()
            .to_string_lossy(),
    )
});

fn parse(list: &str) -> Result<u8, String> {
    let mut names = list
        .split(',')
        .map(str::trim)
        .filter(|name| !name.is_empty());
    names.try_fold(0, |bits, name| match NAMES.iter().find(|(known, _)| *known == name) {
        Some((_, shortcut)) => Ok(bits | shortcut.bit()),
        None if name == "all" => Ok(u8::MAX),
        None => {
            let known = NAMES.map(|(known, _)| known).join(", ");
            Err(format!("unknown shortcut {name:?} in {VARIABLE}; use {known} or all, separated by commas"))
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_names_shortcuts() {
        assert_eq!(parse(""), Ok(0));
        assert_eq!(
            parse("buffer, go-stdin,"),
            Ok(Shortcut::Buffer.bit() | Shortcut::GoStdin.bit())
        );
        assert!(Shortcut::all().all(|shortcut| parse("all").unwrap() & shortcut.bit() != 0));
        assert!(
            parse("all,bufer")
                .unwrap_err()
                .starts_with("unknown shortcut \"bufer\"")
        );
    }
}
