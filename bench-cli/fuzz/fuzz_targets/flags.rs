//! What users type: durations, lists, ranges, templates, settings.
#![no_main]

use std::time::Duration;

use bench_data::spec::names::plain_name;
use bench_data::spec::template::ArgsTemplate;
use bench_evidence::options::durations::{DefaultUnit, parse_duration};
use bench_evidence::options::list;
use bench_evidence::options::setting_table::SettingDef;
use bench_evidence::options::value::ParameterValue;
use bench_harness::settings::{Availability, Concurrency, LatencyDistribution, Topology};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    for unit in [DefaultUnit::Milliseconds, DefaultUnit::Seconds] {
        if let Ok(duration) = parse_duration(text, unit) {
            assert_eq!(duration.subsec_nanos() % 1_000_000, 0);
        }
        if let Ok(list) = list::choices(text, Some(unit)) {
            assert!(
                !list.is_empty()
                    && list.is_sorted_by_key(|choice| &choice.value)
                    && list.len() <= 10_000
            );
        }
    }
    if let Ok(template) = text.parse::<ArgsTemplate>() {
        let timeout = ParameterValue::Duration(Duration::from_millis(50));
        drop(template.fill(&[("batch_timeout", timeout, "50ms".to_owned())]));
    }
    for setting in SettingDef::ALL {
        drop(setting.parse_list(text));
    }
    let name = plain_name(text);
    assert!(name.chars().count() <= 60 && !name.contains(['/', '\\', '\0']));
    let _ = text.parse::<Concurrency>();
    let _ = text.parse::<Availability>();
    let _ = text.parse::<Topology>();
    let _ = text.parse::<LatencyDistribution>();
});
