//! Stable sorts for short lists, and for those that are sorted once in a run.
//!
//! The standard library compiles its sort again for each closure, which was a seventh of the code of bench-sweep. These methods share
//! one copy of it, and compare through a pointer. Use `sort_by` in code that runs for each message.

use std::cmp::Ordering;

pub trait SortFew<T> {
    fn sort_few_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    fn sort_few_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.sort_few_by(|a, b| key(a).cmp(&key(b)));
    }

    fn sort_few(&mut self)
    where
        T: Ord,
    {
        self.sort_few_by(T::cmp);
    }
}

impl<T> SortFew<T> for [T] {
    fn sort_few_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        for (a, b) in swaps_that_sort(self.len(), &mut |a, b| compare(&self[a], &self[b])) {
            self.swap(a, b);
        }
    }
}

fn swaps_that_sort(len: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    let mut sorted: Vec<usize> = (0..len).collect();
    sorted.sort_by(|a, b| compare(*a, *b));
    let mut targets = vec![0; len];
    for (target, index) in sorted.into_iter().enumerate() {
        targets[index] = target;
    }
    let mut swaps = Vec::new();
    for index in 0..len {
        while targets[index] != index {
            let target = targets[index];
            targets.swap(index, target);
            swaps.push((index, target));
        }
    }
    swaps
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(crate::props::config(100))]

        #[test]
        fn the_order_is_that_of_the_standard_library(mut pairs in prop::collection::vec((0..5_u8, any::<u8>()), 0..40)) {
            let mut expected = pairs.clone();
            expected.sort_by_key(|pair| pair.0);
            pairs.sort_few_by_key(|pair| pair.0);
            prop_assert_eq!(pairs, expected);
        }
    }
}
