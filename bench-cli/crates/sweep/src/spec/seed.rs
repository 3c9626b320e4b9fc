//! The seed of a run, which follows from the run itself.

use bench_harness::settings::Settings;

use super::parameter::Parameter;
use super::run::RunSpec;

impl RunSpec {
    /// The seed that it has in a sweep with the seed `base`. It follows from the repetition and the values of
    /// the parameters alone, so it stays the same however a sweep grows or is divided. Nodes that are
    /// compared meet the same network.
    pub fn seed_from(&self, base: u64) -> u64 {
        let default = Settings::default();
        // Later versions may have more settings.
        let is_said = |parameter: &Parameter| match parameter {
            Parameter::Setting(setting) => (setting.get)(&self.settings) != (setting.get)(&default),
            _ => true,
        };
        let value = |parameter: Parameter| Some(format!("{}={}\n", parameter.name(), parameter.of(self)?));
        let said: String = Parameter::all([self]).into_iter().filter(is_said).filter_map(value).collect();
        // FNV-1a. Half of its bits make a number that one can type.
        let bytes =
            base.to_le_bytes().into_iter().chain(self.repetition.to_le_bytes()).chain(said.into_bytes());
        let hash = bytes.fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
        });
        (hash ^ (hash >> 32)) & u64::from(u32::MAX)
    }
}
