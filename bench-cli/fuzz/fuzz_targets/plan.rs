//! A plan file: any text is an error, or a plan that reads back as it is written.
#![no_main]

use bench_harness::schedule::Plan;
use bench_harness::settings::{Settings, WorkloadKind, node_names};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|text: &str| {
    let names = node_names(3);
    for &workload in WorkloadKind::ALL {
        let settings = Settings {
            workload,
            node_count: names.len(),
            ..Settings::default()
        };
        if let Ok(plan) = Plan::from_text(text, &names, &settings) {
            let written = plan.to_text(&names);
            let again = Plan::from_text(&written, &names, &settings);
            assert_eq!(
                again.map(|plan| plan.to_text(&names)).as_ref(),
                Ok(&written)
            );
        }
    }
});
