//! The behaviour of old functions that do more than forward a call.
#![allow(deprecated)]

use std::time::Duration;

use bench_cli::analysis::confirm::Recommended;
use bench_cli::analysis::parity::{self, Tolerance};
use bench_cli::analysis::{Advice, Figure, Series};
use bench_cli::campaign::confirm;
use bench_cli::campaign::parity::reference::{Nodes, Reference};
use bench_cli::campaign::parity::{compare_with, sweep_of};
use bench_cli::edn::Value;
use bench_cli::harness::history::History;
use bench_cli::harness::workload::WorkloadKind;
use bench_cli::spec::template::ArgsTemplate;
use bench_cli::spec::{EngineKind, Limits, SweepSpec};
use node::StrategyKind;

#[test]
fn old_constructors_of_elements_agree_with_the_new_one() {
    let mut history = History::new(WorkloadKind::Broadcast);
    for number in [7, -7, i64::MAX] {
        let element = history.int(number);
        assert_eq!(history.edn(element).to_string(), number.to_string());
    }
    assert_eq!(
        history.other("\"a\""),
        history.element(&Value::Str("a".to_owned()))
    );
    assert_eq!(history.other("-7"), history.int(-7));
}

#[test]
fn literal_arguments_have_no_placeholders() {
    let template = ArgsTemplate::literal(&["{size}".to_owned(), "a b".to_owned()]);
    assert!(!template.uses("size"));
    assert_eq!(
        shlex::split(&template.to_string()).expect("closed quotes"),
        ["{{size}}", "a b"]
    );
}

#[test]
fn an_extended_sweep_keeps_the_seeds_of_its_runs() -> anyhow::Result<()> {
    let sweep = |timeouts: &[u64]| {
        let timeouts: Vec<Duration> = timeouts
            .iter()
            .copied()
            .map(Duration::from_millis)
            .collect();
        SweepSpec::bundled(EngineKind::Simulated, &[StrategyKind::Hub], &timeouts)
    };
    let small = sweep(&[400]);
    let (before, after) = (
        small.runs()?,
        small.extended_to(sweep(&[200, 400]).grid).runs()?,
    );
    assert_eq!(after.len(), 2 * before.len());
    assert!(
        before
            .iter()
            .all(|old| after.iter().any(|new| new.seed == old.seed))
    );
    Ok(())
}

#[test]
fn parity_uses_the_callers_tolerance_repetitions_and_seed() -> anyhow::Result<()> {
    let reference = Reference::built_in(Nodes::Tree)?;
    let ratios = parity::compare(
        &reference.records,
        &reference.records,
        Tolerance {
            latency: 0.5,
            messages: 0.25,
        },
    );
    assert!(!ratios.is_empty());
    for ratio in ratios {
        assert_eq!(
            ratio.limit,
            if ratio.figure == Figure::MsgsPerOp {
                0.25
            } else {
                0.5
            }
        );
    }
    let spec = sweep_of(&reference, EngineKind::Simulated, None, Some(2), Some(9))?;
    assert_eq!((spec.grid.repetitions, spec.seed), (2, 9));
    assert!(compare_with(&reference, &reference.records)?.is_within());
    assert!(compare_with(&reference, &[]).is_err());
    Ok(())
}

#[test]
fn a_confirmation_counts_the_runs_of_its_configuration() -> anyhow::Result<()> {
    let mut records = Reference::built_in(Nodes::Tree)?.records;
    records.retain(|record| record.is_ok());
    records
        .iter_mut()
        .for_each(|record| record.measured.late = Some(true));
    let series = Series::group(&records);
    let loose = Limits {
        msgs_per_op: Some(1e6),
        ..Limits::default()
    };
    let assessed = Advice::on(&series, loose).assessed.remove(0);
    let runs = assessed.runs(&series).len();
    let recommended = |limits| Recommended {
        limits,
        aim: "fewest messages",
        assessed: assessed.clone(),
    };

    let strict = Limits {
        msgs_per_op: Some(0.0),
        ..loose
    };
    let both = confirm::compare(vec![recommended(loose), recommended(strict)], &records);
    assert_eq!(
        (both[0].runs, both[0].below, both[0].is_confirmed()),
        (runs, runs, true)
    );
    assert_eq!(
        (both[1].runs, both[1].below, both[1].is_confirmed()),
        (runs, 0, false)
    );
    assert!(
        both[0]
            .lateness
            .as_ref()
            .is_some_and(|warning| warning.to_string().contains(&assessed.setting()))
    );
    assert!(!confirm::compare(vec![recommended(loose)], &[])[0].is_confirmed());
    Ok(())
}
