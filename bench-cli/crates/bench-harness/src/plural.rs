//! English plurals and lists for messages.

/// Formats a count with its noun: `1 run`, `2 runs`.
pub fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// Returns `is` for 1, otherwise `are`.
pub fn are(number: usize) -> &'static str {
    if number == 1 { "is" } else { "are" }
}

/// Returns `was` for 1, otherwise `were`.
pub fn were(number: usize) -> &'static str {
    if number == 1 { "was" } else { "were" }
}

/// Joins phrases as in `a, b and c`.
pub fn enumeration(phrases: &[String]) -> String {
    match phrases {
        [others @ .., last] if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        _ => phrases.concat(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_thing_is_and_several_are() {
        let said = |number| format!("{} {}, {}", count(number, "run"), are(number), were(number));
        assert_eq!(
            [0, 1, 2].map(said),
            ["0 runs are, were", "1 run is, was", "2 runs are, were"]
        );
    }
}
