//! Derives the seed of each run from the sweep's seed.

use bench_harness::settings::Settings;

use super::parameter::Parameter;
use super::run::RunSpec;

impl RunSpec {
    /// Derives this run's seed from the sweep's seed `base`.
    ///
    /// Only the repetition and the parameter values enter the hash, so the seed does not change when a sweep
    /// is extended or sharded, and different programs are compared on the same network.
    pub fn seed_from(&self, base: u64) -> u64 {
        let default = Settings::default();
        // Skip settings at their default, so that adding a setting does not change existing seeds.
        let is_hashed = |parameter: &Parameter| match parameter {
            Parameter::Setting(setting) => (setting.get)(&self.settings) != (setting.get)(&default),
            _ => true,
        };
        let value =
            |parameter: Parameter| Some(format!("{}={}\n", parameter.name(), parameter.of(self)?));
        let key: String = Parameter::all([self])
            .into_iter()
            .filter(is_hashed)
            .filter_map(value)
            .collect();
        // FNV-1a, folded to 32 bits so that the seed is short enough to type.
        let bytes = base
            .to_le_bytes()
            .into_iter()
            .chain(self.repetition.to_le_bytes())
            .chain(key.into_bytes());
        let hash = bytes.fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
        });
        (hash ^ (hash >> 32)) & u64::from(u32::MAX)
    }
}
