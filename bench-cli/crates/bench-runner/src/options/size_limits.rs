//! The largest runs. Beyond these sizes, a run would exhaust the machine before it could say anything.

use bench_harness::settings::{Concurrency, InvalidSetting, Settings};

/// Fails if a size in `settings` is past its limit.
pub(crate) fn ensure_within_limits(settings: &Settings) -> Result<(), InvalidSetting> {
    ensure("node-count", settings.node_count as f64, 1e4, "nodes")?;
    let clients = match settings.concurrency {
        Concurrency::PerNode(clients) => clients as f64 * settings.node_count as f64,
        _ => settings.client_count() as f64,
    };
    ensure("concurrency", clients, 1e6, "clients")?;
    ensure("key-count", settings.key_count as f64, 1e6, "keys")?;
    ensure(
        "max-txn-length",
        settings.max_txn_length as f64,
        1e5,
        "micro-operations",
    )
}

/// Fails if the rate is too high for a new run. Stored runs may have a higher one, so their readers do not ask.
pub fn ensure_rate_within_limit(settings: &Settings) -> Result<(), InvalidSetting> {
    ensure("rate", settings.rate, 1e6, "operations per second")
}

fn ensure(flag: &str, size: f64, max: f64, unit: &str) -> Result<(), InvalidSetting> {
    if size <= max {
        return Ok(());
    }
    Err(InvalidSetting(format!(
        "--{flag} asks for {size} {unit}; give at most {max}"
    )))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::options::setting_table::SettingDef;

    #[test]
    fn a_size_past_its_limit_is_refused_with_the_limit() {
        let apply = |name, text| {
            let setting = SettingDef::named(name).unwrap();
            let values = setting
                .parse_list(text)
                .map_err(|error| error.to_string())?;
            setting
                .apply(&mut Settings::default(), &values[0])
                .map_err(|error| error.to_string())
        };
        assert_eq!(apply("node_count", "10000"), Ok(()));
        for (name, text) in [
            ("node_count", "100000"),
            ("concurrency", "100000000"),
            ("concurrency", "9999999n"),
            ("key_count", "1000001"),
        ] {
            assert!(
                apply(name, text)
                    .unwrap_err()
                    .contains("give at most 10000"),
                "{name} {text}"
            );
        }
    }

    #[test]
    fn a_rate_past_its_limit_can_be_read_but_not_typed() {
        let rate = SettingDef::named("rate").unwrap();
        let mut stored = Settings::default();
        rate.apply_cell(&mut stored, "2000000.0").unwrap();
        assert!(crate::config::ensure_valid_settings(&stored).is_err());

        assert!(rate.ensure_can_run("100,1e6").is_ok());
        let error = rate.ensure_can_run("100,1e9").unwrap_err().to_string();
        assert!(error.ends_with("give at most 1000000"), "{error}");
    }
}
