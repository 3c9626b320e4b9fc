//! Random streams that depend on a message's attributes instead of its position in the run.

use node::Time;
use rustc_hash::FxHashMap;

use crate::address::{Address, NodeId};
use crate::rng_streams::{RngStream, StreamPurpose};

/// Gives each message a stream of its own, so that adding or removing other messages does not change its
/// random choices.
#[derive(Clone, Debug)]
pub(crate) struct StableStreams {
    seed: u64,
    millisecond: u64,
    /// How many times each hash of message attributes has occurred in the current millisecond. The count
    /// gives otherwise identical messages different streams.
    repeats: FxHashMap<u64, u64>,
}

impl StableStreams {
    pub(crate) fn new(seed: u64) -> StableStreams {
        StableStreams {
            seed,
            millisecond: 0,
            repeats: FxHashMap::default(),
        }
    }

    /// Returns the random stream for a message of type `kind` that travels on `link`. The stream depends on
    /// the time only through the millisecond that contains `now`.
    pub(crate) fn next(
        &mut self,
        purpose: StreamPurpose,
        now: Time,
        link: (Address, NodeId),
        kind: &str,
    ) -> RngStream {
        let millisecond = now.as_nanos() / 1_000_000;
        if std::mem::replace(&mut self.millisecond, millisecond) != millisecond {
            self.repeats.clear();
        }
        let src = match link.0 {
            Address::Node(node) => u64::from(node.0),
            Address::Service(service) => (1 << 32) + service as u64,
            // Treat all clients alike. A client's number depends on how many clients crashed earlier, so it
            // would make the stream depend on the rest of the run.
            Address::Client(_) => u64::MAX,
        };
        let attributes = [purpose as u64, millisecond, src, u64::from(link.1.0)];
        let hash = attributes
            .into_iter()
            .chain(kind.bytes().map(u64::from))
            .fold(mix(self.seed, 0), mix);
        let repeats = self.repeats.entry(hash).or_default();
        *repeats += 1;
        RngStream::new(mix(hash, *repeats), purpose)
    }
}

/// Mixes `word` into `hash` with SplitMix64's finaliser. Changing this function changes the behaviour of all
/// saved plans.
fn mix(hash: u64, word: u64) -> u64 {
    let bits = (hash ^ word).wrapping_add(0x9e37_79b9_7f4a_7c15);
    let bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ (bits >> 31)
}
