//! Greedy shrinking of a failing test case.

/// Shrinks the failing case `first` until no simpler candidate fails.
///
/// `simpler` lists a case's candidates, the largest steps first. `fails` gets a candidate and the smallest
/// case so far, and returns the new smallest case if the candidate fails. After a successful step, the search
/// resumes at the same index, so that steps which did not help are not retried first.
pub fn reduce<C, F>(
    first: F,
    simpler: impl Fn(&F) -> Vec<C>,
    mut fails: impl FnMut(C, &F) -> Option<F>,
) -> F {
    let (mut smallest, mut index) = (first, 0);
    loop {
        let mut candidates = simpler(&smallest);
        let start = index % candidates.len().max(1);
        candidates.rotate_left(start);
        let found = (start..)
            .zip(candidates)
            .find_map(|(index, next)| Some((index, fails(next, &smallest)?)));
        match found {
            Some(found) => (index, smallest) = found,
            None => return smallest,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_step_is_taken_until_none_is_left() {
        // Pairs of numbers, of which the sum must stay at least 10.
        let simpler = |&(a, b): &(i32, i32)| {
            let steps = [(a / 2, b), (a - 1, b), (a, b / 2), (a, b - 1)];
            steps
                .into_iter()
                .filter(|next| *next != (a, b))
                .collect::<Vec<_>>()
        };
        let mut tried = 0;
        let smallest = reduce((1_000, 1_000), simpler, |next, _| {
            tried += 1;
            (next.0 + next.1 >= 10 && next.0 >= 0 && next.1 >= 0).then_some(next)
        });
        assert_eq!(smallest.0 + smallest.1, 10);
        assert!(tried < 60, "{tried}");
        assert_eq!(reduce(7, |_| Vec::<i32>::new(), |next, _| Some(next)), 7);
    }
}
