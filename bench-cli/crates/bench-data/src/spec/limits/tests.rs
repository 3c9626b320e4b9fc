use super::*;
use crate::examples::{example, with_bytes};
use crate::record::{Status, stored_label};

#[test]
fn a_challenge_or_own_limits() {
    let limits: Limits = "3d".parse().unwrap();
    assert_eq!(
        limits.to_string(),
        "3d (msgs/op < 30.00, median < 400 ms, max < 600 ms)"
    );
    let own = Limits::from(RunLimits {
        max: Some(Duration::from_secs(2)),
        ..RunLimits::default()
    });
    assert_eq!(own.to_string(), "max < 2000 ms");
    assert_eq!("3D".parse(), Ok(limits));
    assert!("3f".parse::<Limits>().unwrap_err().contains("3d or 3e"));
}

#[test]
fn a_limit_on_bytes_is_shown_stored_and_repeated() {
    let limits = Limits::from(RunLimits {
        msgs_per_op: Some(2.0),
        ..RunLimits::default()
    });
    let limits = limits.with(Metric::BytesPerOp, Some(200.5));
    assert_eq!(limits.title(), "msgs/op < 2.00, bytes/op < 200.5");
    assert_eq!(limits.at([&Settings::default()]), limits);
    assert_eq!(
        Limits::flags(std::slice::from_ref(&limits))[1],
        ("max-bytes-per-op", "200.5".to_owned())
    );
    let stored = toml::to_string(&limits).unwrap();
    assert_eq!(stored, "msgs_per_op = 2.0\nbytes_per_op = 200.5\n");
    assert_eq!(toml::from_str::<Limits>(&stored).unwrap(), limits);
    let joined = "challenge = \"3e\"\nbytes_per_op = 1.0\n";
    assert_eq!(
        toml::to_string(&toml::from_str::<Limits>(joined).unwrap()).unwrap(),
        joined
    );
}

#[test]
fn a_challenge_is_named_with_the_settings_that_differ_from_it() {
    let [_, limits] = Limits::challenges();
    let nodes = |node_count| Settings {
        node_count,
        time_limit: Duration::from_secs(30),
        ..Settings::default()
    };
    assert_eq!(
        (limits.at([&nodes(25)]), limits.disclaimer([&nodes(25)])),
        (limits.clone(), None)
    );
    let short = Settings {
        time_limit: Duration::from_secs(3),
        ..nodes(25)
    };
    assert_eq!(limits.at([&short]), limits.clone());
    assert!(
        limits
            .disclaimer([&short])
            .unwrap()
            .starts_with("not challenge 3e, which has --time-limit 20;")
    );
    let smaller = limits.at([&nodes(25), &nodes(5)]);
    assert_eq!(smaller.title(), "3e with 5 nodes or 25 nodes");
    assert_eq!(stored_label(&smaller), "3e at 5 nodes or 25 nodes");
    assert_eq!(
        smaller.disclaimer([&nodes(5)]).unwrap(),
        "not challenge 3e, which has --node-count 25"
    );
    assert_eq!(
        Limits::flags(std::slice::from_ref(&smaller)),
        [("limit", "3e".to_owned())]
    );
    assert_eq!(smaller.at([&nodes(25)]), limits.clone());
}

#[test]
fn a_bound_of_the_user_replaces_only_that_on_its_metric() {
    let challenge = Limits::of_3d();
    let own = |metric| Limits::default().with(metric, Some(125.0));
    let (bytes, max) = (own(Metric::BytesPerOp), own(Metric::Max));
    let titles = |under: &[&Limits], over: &[&Limits]| -> Vec<String> {
        let owned = |all: &[&Limits]| all.iter().copied().cloned().collect::<Vec<_>>();
        Limits::overlaid(&owned(under), &owned(over))
            .iter()
            .map(Limits::title)
            .collect()
    };
    assert_eq!(titles(&[&challenge], &[&bytes]), ["3d, bytes/op < 125"]);
    assert_eq!(titles(&[&challenge, &bytes], &[]), ["3d, bytes/op < 125"]);
    assert_eq!(titles(&[&challenge], &[&max]), ["3d, max < 125 ms"]);
    assert_eq!(titles(&[&max], &[&bytes]), ["max < 125 ms, bytes/op < 125"]);
    assert_eq!(titles(&[], &[&max]), ["max < 125 ms"]);

    let stricter = challenge.with_bounds_of(&max);
    assert_eq!(
        (stricter.median(), stricter.msgs_per_op()),
        (challenge.median(), challenge.msgs_per_op())
    );
    assert_eq!(
        toml::from_str::<Limits>(&toml::to_string(&stricter).unwrap()).unwrap(),
        stricter
    );

    let settings = Settings::default();
    let looser = challenge.clone().with(Metric::Max, Some(5000.0));
    assert_eq!(stricter.disclaimer([&settings]), None);
    assert_eq!(
        looser.disclaimer([&settings]).unwrap(),
        "not challenge 3d, which has --max-latency 600ms"
    );

    let limits = Limits::overlaid(&[challenge], &[bytes]).remove(0);
    assert!(limits.are_met_by(&with_bytes(100, 1, 124.0)));
    assert_eq!(
        limits.missed_by(&[&with_bytes(100, 1, 125.0)]),
        [Metric::BytesPerOp]
    );
    assert_eq!(
        limits.missed_by(&[&with_bytes(3000, 1, 9.0)]),
        [Metric::Max, Metric::P50]
    );
}

#[test]
fn every_limit_counts_and_is_exclusive() {
    let ms = Duration::from_millis;
    let [latency, efficiency] = Limits::challenges();
    let record = example(100, 1).with(|record| {
        record.metrics_mut().msgs_per_op = Some(19.9);
        (record.stable_mut().p50, record.stable_mut().max) = (Some(ms(399)), Some(ms(599)));
    });
    assert!(latency.are_met_by(&record) && efficiency.are_met_by(&record));
    let with = |change: fn(&mut RunRecord)| record.clone().with(change);
    let at_3d = [
        with(|record| record.metrics_mut().msgs_per_op = Some(30.0)),
        with(|record| record.stable_mut().p50 = Some(Duration::from_millis(400))),
        with(|record| record.stable_mut().max = Some(Duration::from_millis(600))),
        with(|record| record.measured.status = Status::Unknown),
        with(|record| record.metrics_mut().msgs_per_op = None),
    ];
    assert!(at_3d.iter().all(|record| !latency.are_met_by(record)));
    let slower = record.with(|record| {
        (record.stable_mut().p50, record.stable_mut().max) = (Some(ms(999)), Some(ms(1999)));
    });
    assert!(efficiency.are_met_by(&slower) && !latency.are_met_by(&slower));
}
