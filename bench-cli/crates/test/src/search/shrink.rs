//! How something that fails is made smaller.

/// Replaces something that fails by something simpler that fails, too, as long as there is any.
///
/// `simpler` lists candidates, the largest steps first. `fails` tries one, and returns what takes the place
/// of the smallest so far. After a success, the same kind of step comes next, so that none is tried in vain
/// again and again.
pub fn reduce<C, F>(
    first: F,
    simpler: impl Fn(&F) -> Vec<C>,
    mut fails: impl FnMut(C, &F) -> Option<F>,
) -> F {
    let (mut smallest, mut place) = (first, 0);
    loop {
        let mut candidates = simpler(&smallest);
        let start = place % candidates.len().max(1);
        candidates.rotate_left(start);
        let found =
            (start..).zip(candidates).find_map(|(place, next)| Some((place, fails(next, &smallest)?)));
        match found {
            Some(found) => (place, smallest) = found,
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
            steps.into_iter().filter(|next| *next != (a, b)).collect::<Vec<_>>()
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
