//! What a command has printed. Only its commands and its line of change exist nowhere but on the screen.

use crate::common::called;

#[derive(Clone, Debug, Default)]
pub struct Screen {
    pub status: Option<i32>,
    pub text: String,
}

/// A command that can be pasted.
#[derive(Debug)]
pub struct Advice {
    pub command: String,
    pub shows_failure: bool,
}

impl Screen {
    pub fn advice(&self) -> Vec<Advice> {
        let mut advice = Vec::new();

        for line in self.text.lines() {
            let start = line
                .find(&format!("{} ", called()))
                .or(line.find("git apply "));
            if let Some(start) = start {
                let start = line[..start].rfind(": ").map_or(0, |colon| colon + 2);
                advice.push(Advice {
                    command: line[start..].trim().to_owned(),
                    shows_failure: line.trim_start().starts_with("Replay:"),
                });
            }
        }
        advice
    }

    /// Returns the version that the line of change names, and what it says.
    pub fn change(&self) -> Option<(&str, String)> {
        let (_, rest) = self.text.split_once("The change since ")?;
        let (version, rest) = rest.split_once(": ")?;
        let mut lines = rest.lines();
        let line: Vec<&str> = lines
            .next()
            .into_iter()
            .chain(lines.take_while(|line| line.starts_with(' ')))
            .collect();
        Some((
            version,
            line.join(" ")
                .split_whitespace()
                .collect::<Vec<_>>()
                .join(" "),
        ))
    }

    pub fn is_refusal(&self) -> bool {
        matches!(self.status, Some(2 | 254))
            || self.text.contains("cannot be resumed:")
            || self.text.contains("has changed since its first run")
    }
}

/// Returns whether a line of change calls a version better or worse. An earlier version that lacks runs may be undecided.
pub fn claims_change(line: &str, earlier_lacks_runs: bool) -> bool {
    // Earlier releases put the changed results last.
    let mut clauses: Vec<&str> = line.split("; ").collect();
    clauses.sort_by_key(|clause| {
        ["3d: ", "3e: ", "limits: "]
            .iter()
            .any(|name| clause.starts_with(name))
    });
    let (figures, verdicts) = (clauses[0], clauses[1..].join("; "));
    let (figures, reservations) = figures.split_once(" (").unwrap_or((figures, ""));
    let is_reserved = |metric| {
        ["both", "single runs", "too few runs", metric]
            .iter()
            .any(|word| reservations.contains(word))
    };
    // b1f6f35f puts a reservation after each figure.
    let has_two = line.matches("(within the noise)").count() == 2;
    let excused = if earlier_lacks_runs {
        verdicts.matches("undecided →").count()
    } else {
        0
    };
    verdicts.matches('→').count() > excused
        || figures.contains("msgs/op")
            && !(has_two || is_reserved("msgs/op") && is_reserved("median"))
}
