//! Seeded random numbers that are identical on every platform and with every version of the `rand` crates.

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng, SeedableRng};

/// What a stream is used for. Each purpose has its own stream, so that using more numbers for one purpose
/// does not change the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StreamPurpose {
    /// Message latencies.
    Network,
    /// The next operation and its time.
    Generator,
    /// The next partition and its time.
    Nemesis,
    /// The nodes' launch times.
    Launch,
    /// The settings of a soak run.
    Soak,
    /// The delay in dispatching operations.
    Dispatch,
    /// How much longer than requested sleeps take.
    Overshoot,
    /// The delay from a node's decision to send until its message is on the network.
    Stdout,
    /// The delays until a node has read a delivered message and starts to handle it.
    Stdin,
    /// Which processes are killed or paused, and when.
    ProcessFaults,
    /// The services' random choices, and the latencies of messages to them.
    Services,
}

/// A reproducible stream of random numbers, determined by a seed and a [`StreamPurpose`].
#[derive(Debug)]
pub struct RngStream(ChaCha8Rng);

impl Clone for RngStream {
    fn clone(&self) -> RngStream {
        RngStream(ChaCha8Rng::deserialize_state(&self.0.serialize_state()))
    }
}

impl RngStream {
    pub fn new(seed: u64, purpose: StreamPurpose) -> RngStream {
        let mut generator = ChaCha8Rng::seed_from_u64(seed);
        generator.set_stream(purpose as u64);
        RngStream(generator)
    }

    /// Draws 64 uniformly random bits.
    pub fn bits(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Draws a uniform integer from `0..bound`. Returns 0 if `bound` is 0.
    ///
    /// Uses the method from Lemire, "Fast random integer generation in an interval" (2019), which is unbiased
    /// and rarely needs a division.
    pub fn below(&mut self, bound: u64) -> u64 {
        if bound == 0 {
            return 0;
        }
        let mut product = u128::from(self.bits()) * u128::from(bound);
        // Reject the few products that would bias the result. The first comparison usually avoids the
        // division.
        while (product as u64) < bound && (product as u64) < bound.wrapping_neg() % bound {
            product = u128::from(self.bits()) * u128::from(bound);
        }
        (product >> 64) as u64
    }

    /// Returns true with the given probability.
    pub fn chance(&mut self, probability: f64) -> bool {
        // Use 53 random bits, which an `f64` represents exactly, so that the comparison gives the same result
        // on every platform.
        ((self.bits() >> 11) as f64) < probability * (1_u64 << 53) as f64
    }

    /// Draws a uniform index from `0..len`.
    pub fn index(&mut self, len: usize) -> usize {
        self.below(len as u64) as usize
    }

    /// Shuffles the items with the Fisher–Yates algorithm.
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for i in (1..items.len()).rev() {
            items.swap(i, self.index(i + 1));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_stay_below_the_bound_and_reach_all_values() {
        let mut rng = RngStream::new(1, StreamPurpose::Generator);
        let mut seen = [0_u32; 7];
        for _ in 0..7_000 {
            seen[rng.index(7)] += 1;
        }
        assert!(
            seen.iter().all(|&count| (850..1150).contains(&count)),
            "{seen:?}"
        );
        assert_eq!(rng.below(0), 0);
    }

    #[test]
    fn a_seed_gives_the_same_numbers_forever() {
        let mut rng = RngStream::new(42, StreamPurpose::Network);
        let numbers: Vec<u64> = (0..4).map(|_| rng.below(1_000_000)).collect();
        assert_eq!(numbers, PINNED);
    }

    /// Recorded once. A change here breaks `--seed` for every user.
    const PINNED: [u64; 4] = [681_896, 950_275, 427_516, 627_360];

    #[test]
    fn a_clone_goes_on_like_its_original() {
        let mut original = RngStream::new(42, StreamPurpose::Nemesis);
        for _ in 0..100 {
            assert_eq!(original.clone().bits(), original.bits());
        }
    }

    #[test]
    fn purposes_are_independent() {
        let first = |purpose| RngStream::new(7, purpose).bits();
        assert_ne!(
            first(StreamPurpose::Network),
            first(StreamPurpose::Generator)
        );
        assert_ne!(
            first(StreamPurpose::Generator),
            first(StreamPurpose::Nemesis)
        );
    }

    #[test]
    fn a_shuffle_keeps_every_item() {
        let mut items: Vec<u32> = (0..50).collect();
        RngStream::new(3, StreamPurpose::Nemesis).shuffle(&mut items);
        assert_ne!(items, (0..50).collect::<Vec<_>>());
        items.sort_unstable();
        assert_eq!(items, (0..50).collect::<Vec<_>>());
    }
}
