//! How property tests draw their cases. bench-cli's tests share this file.

use proptest::test_runner::{Config, RngSeed};

/// Multiplies the number of cases. `make props` sets it, along with a fresh `PROPTEST_RNG_SEED`.
const CASES_FACTOR: &str = "PROPS_CASES_FACTOR";

/// Returns a configuration with `cases` cases and a fixed seed, so that CI fails only because of a change.
/// `PROPTEST_RNG_SEED` overrides the seed.
///
/// The seed reproduces a failure, so no regression file is written.
pub fn config(cases: u32) -> Config {
    let from_environment = Config::default();
    let rng_seed = match from_environment.rng_seed {
        RngSeed::Random => RngSeed::Fixed(1),
        chosen => chosen,
    };
    let factor = std::env::var(CASES_FACTOR).map_or(1, |text| text.parse().expect(CASES_FACTOR));
    Config {
        cases: cases * factor,
        rng_seed,
        failure_persistence: None,
        ..from_environment
    }
}
