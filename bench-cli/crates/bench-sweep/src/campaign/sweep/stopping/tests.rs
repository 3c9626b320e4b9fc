use bench_data::examples::example;
use bench_data::record::Status;
use bench_data::spec::Parameter;
use bench_data::spec::file::SpecFile;
use bench_evidence::options::engine::EngineKind;

use super::ignored::{Evidence, are_extreme_timeouts_similar, is_flat};
use super::*;

fn spec(parameters: &str) -> SweepSpec {
    let text = format!("[node]\nbin = 'n'\nargs = '{{k}}'\n[parameters]\n{parameters}");
    toml::from_str::<SpecFile>(&text)
        .unwrap()
        .resolve(EngineKind::Embedded, 1)
        .unwrap()
}

/// Returns records of the first runs of `spec`, which differ only in their messages per operation.
fn records(spec: &SweepSpec, msgs_per_op: &[f64]) -> Vec<RunRecord> {
    let record = |(run, messages): (_, &f64)| {
        RunRecord {
            run,
            ..example(50, 1)
        }
        .with(|record| record.measured.figures.as_mut().unwrap().msgs_per_op = Some(*messages))
    };
    spec.runs()
        .unwrap()
        .into_iter()
        .zip(msgs_per_op)
        .map(record)
        .collect()
}

fn k() -> Parameter {
    Parameter::User("k".to_owned())
}

#[test]
fn any_two_values_with_different_results_show_that_a_parameter_is_read() {
    let spec = spec("k = '0..=3'\nnode_count = [4, 5]");
    let evidence = |messages: &[f64]| Evidence::new(&spec, &k(), &records(&spec, messages));
    assert_eq!(evidence(&[5.0]), Evidence::None);
    assert_eq!(evidence(&[5.0, 5.1]), Evidence::Similar);
    assert_eq!(evidence(&[5.0, 1.7, 4.2, 5.0]), Evidence::Different);
    // The node count changes the results, and k does so only with five nodes.
    assert_eq!(evidence(&[5.0, 5.0, 5.0, 5.0, 9.0, 9.0]), Evidence::Similar);
    assert_eq!(
        evidence(&[5.0, 5.0, 5.0, 5.0, 9.0, 9.0, 2.0]),
        Evidence::Different
    );
}

#[test]
fn a_failure_of_the_node_is_a_different_result_and_one_of_the_runner_is_none() {
    let spec = spec("k = [1, 2]");
    for (status, expected) in [
        (Status::Invalid, Evidence::Different),
        (Status::RunnerFailed, Evidence::None),
    ] {
        let mut records = records(&spec, &[5.0, 5.0]);
        records[1].measured.status = status;
        assert_eq!(Evidence::new(&spec, &k(), &records), expected);
    }
}

#[test]
fn one_unusual_run_does_not_clear_the_timeout_of_suspicion() {
    let spec = spec("k = 1\nbatch_timeout = [100, 500]");
    let are_similar = |messages: &[f64]| are_extreme_timeouts_similar(&records(&spec, messages));

    assert!(!are_similar(&[5.0]));
    assert!(!are_similar(&[5.8, 5.0]));
    assert!(are_similar(&[5.8, 5.0, 5.0, 5.2, 4.9, 5.1]));
    assert!(!are_similar(&[5.8, 5.0, 5.8, 5.0, 5.8, 5.0]));
}

#[test]
fn without_control_runs_every_timeout_must_have_been_measured() {
    let flat = |timeouts: &str, runs: usize| {
        let spec = spec(&format!("k = 1\nbatch_timeout = [{timeouts}]"));
        is_flat(&spec, &records(&spec, &vec![5.0; runs]))
    };
    assert!(flat("50, 2000, 4000", 3));
    assert!(!flat("50, 2000, 4000", 2));
    assert!(!flat("50, 60, 70", 3));
}

#[test]
fn control_runs_cover_every_planned_configuration() {
    let runs = |spec: &SweepSpec| {
        let all = control_runs::combinations(spec, &k()).unwrap()?;
        Some(all.iter().map(SweepSpec::run_count).collect::<Vec<_>>())
    };
    assert_eq!(
        runs(&spec("k = '0..=3'\nnode_count = [4, 5]\nrate = [1, 2, 3]")),
        Some(vec![4; 6])
    );
    assert_eq!(runs(&spec("k = '0..=300'")), None);
}

#[test]
fn failures_stop_a_sweep_only_after_every_configuration_has_had_a_run() {
    let spec = spec("k = [0, 1]\nbatch_timeout = [1, 2, 3]");
    let options = Options::new("unused").unwrap();
    let records = records(&spec, &[5.0; 18]);
    let stops_after = |resumed: usize, cause: &dyn Fn(usize) -> Option<Cause>| {
        let mut rule = StoppingRule::new(&spec, &options);
        (resumed + 1..=18).find(|&runs| {
            rule.failed_alike(&records[..runs], cause(runs).as_ref())
                .is_some()
        })
    };
    assert_eq!(stops_after(0, &|_| Some(Cause::MissingValues)), Some(6));
    assert_eq!(
        stops_after(0, &|run| (run != 6).then_some(Cause::MissingValues)),
        None
    );
    assert_eq!(
        stops_after(0, &|run| Some(if run < 4 {
            Cause::MissingValues
        } else {
            Cause::NoFinalRead
        })),
        None
    );
    assert_eq!(stops_after(0, &|_| Some(Cause::Runner)), None);
    assert_eq!(stops_after(6, &|_| Some(Cause::MissingValues)), None);
}
