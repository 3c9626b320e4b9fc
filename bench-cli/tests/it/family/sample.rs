//! Chooses few designs that have each pair of choices.

use std::collections::HashSet;

use chacha20::ChaCha8Rng;
use chacha20::rand_core::SeedableRng as _;
use rand::seq::SliceRandom as _;
use test_family::{Bug, Design};

/// Two choices, each as the index of its field and of its value.
type Pair = [(usize, u8); 2];

fn pairs(design: Design) -> Vec<Pair> {
    let bug = match design.bug {
        None => 0,
        Some(Bug::LosesEarly) => 1,
        Some(Bug::LosesLate) => 2,
        Some(Bug::Repairs(repair)) => 3 + repair as u8,
        Some(Bug::Has(defect)) => 7 + defect as u8,
    };
    let choices = [
        design.peers as u8,
        design.sends as u8,
        design.content as u8,
        design.replies as u8,
        bug,
    ];
    let fields =
        (0..choices.len()).flat_map(|second| (0..second).map(move |first| [first, second]));
    fields
        .map(|fields| fields.map(|field| (field, choices[field])))
        .collect()
}

pub fn shuffled(seed: u64) -> Vec<Design> {
    let mut designs = Design::all();
    designs.shuffle(&mut ChaCha8Rng::seed_from_u64(seed));
    designs
}

/// Takes first the designs that add most pairs. The last pass takes each that still adds one.
pub fn with_each_pair(seed: u64) -> Vec<Design> {
    let designs = shuffled(seed);
    let mut covered = HashSet::new();
    let mut chosen = Vec::new();
    for min_new in (1..=pairs(designs[0]).len()).rev() {
        for &design in &designs {
            let pairs = pairs(design);
            if pairs.iter().filter(|pair| !covered.contains(*pair)).count() >= min_new {
                covered.extend(pairs);
                chosen.push(design);
            }
        }
    }
    chosen
}
