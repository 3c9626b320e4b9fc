//! English plurals for messages.

/// A number of things, such as `1 run` or `2 runs`.
pub fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// `is` or `are`, as the verb of so many things.
pub fn are(number: usize) -> &'static str {
    if number == 1 { "is" } else { "are" }
}

/// `was` or `were`, as the verb of so many things.
pub fn were(number: usize) -> &'static str {
    if number == 1 { "was" } else { "were" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_thing_is_and_several_are() {
        let said = |number| format!("{} {}, {}", count(number, "run"), are(number), were(number));
        assert_eq!([0, 1, 2].map(said), ["0 runs are, were", "1 run is, was", "2 runs are, were"]);
    }
}
