use super::*;

fn resolve(text: &str) -> anyhow::Result<SweepSpec> {
    toml::from_str::<SpecFile>(text)?.resolve(EngineKind::Simulated, 7)
}

#[test]
fn missing_keys_have_their_defaults() {
    let spec = resolve("").unwrap();
    assert_eq!(
        (spec.engine, spec.seed, spec.grid.repetitions),
        (EngineKind::Simulated, 7, 3)
    );
    assert_eq!(spec.runs().unwrap().len(), 21);
}

#[test]
fn names_mean_the_same_in_any_case() {
    let typed = "engine = 'SIMULATED'\n[parameters]\nstrategy = ['Hub', 'hub']\ntopology = 'Line'";
    assert_eq!(
        resolve(typed).unwrap(),
        resolve(&typed.to_lowercase()).unwrap()
    );
    assert_eq!(
        resolve(typed)
            .unwrap()
            .grid
            .values(&Parameter::Strategy)
            .len(),
        1
    );
}

#[test]
fn settings_without_effect_are_not_compared() {
    let refused = |text: &str| {
        let spec = resolve(&format!(
            "engine = 'embedded'\n[node]\nbin = 'x'\n[parameters]\n{text}"
        ))
        .unwrap();
        spec.refuse_idle_settings()
            .err()
            .map(|error| error.to_string())
    };
    let keys = refused("key_count = [5, 50]").unwrap();
    assert_eq!(
        keys,
        "--key-count 5,50 makes no difference to these runs; give one value, or one of these workloads: kafka, \
         txn-list-append, txn-rw-register"
    );
    assert!(
        refused("nemesis_interval = ['5s', '9s']")
            .unwrap()
            .ends_with("or --nemesis")
    );
    for right in [
        "key_count = [5, 50]\nworkload = ['broadcast', 'kafka']",
        "nemesis_interval = ['5s', '9s']\nnemesis = 'partition'",
        "key_count = 50",
    ] {
        assert_eq!(refused(right), None, "{right}");
    }
}

#[test]
fn a_program_has_batch_timeouts_by_default() {
    let timeouts = |rest: &str| {
        let file: SpecFile = toml::from_str(&format!("[node]\nbin = \"x\"\n{rest}")).unwrap();
        file.resolve(EngineKind::Embedded, 1)
            .unwrap()
            .grid
            .values(&Parameter::BatchTimeout)
            .len()
    };
    assert_eq!(timeouts(""), 7);
    assert_eq!(timeouts("[parameters]\nnode_count = 5"), 7);
    assert_eq!(
        timeouts("args = \"{k} {batch_timeout}\"\n[parameters]\nk = 5"),
        7
    );
    assert_eq!(timeouts("args = \"{k}\"\n[parameters]\nk = 5"), 0);
    assert_eq!(timeouts("[parameters]\nbatch_timeout = \"none\""), 0);
}

#[test]
fn a_seed_changes_only_the_seeds_of_a_file_written_by_hand() {
    let text = "engine = 'embedded'\nseed = 7\nrepetitions = 3\n[node]\nbin = 'x'\n[parameters]\nnode_count = 3";
    assert_eq!(
        toml::from_str::<SpecFile>(text)
            .unwrap()
            .resolve(EngineKind::Embedded, 1)
            .unwrap()
            .run_count(),
        21
    );
}

#[test]
fn a_written_description_reads_back_as_it_was() {
    let text = "engine = \"embedded\"\nseed = 9\nrepetitions = 2\nsample = 9\nx = \"rate\"\n[node]\nbin = \"./a b.py\"\nlabel = \"my node\"\n\
        args = \"-t {batch_timeout_s}\"\nenv = [\"A=b c\", \"T={batch_timeout}\"]\n[parameters]\nbatch_timeout = \"50..=150:50\"\nnode_count = [5, 25]\n\
        rate = 0.5\nlatency = \"1s\"\navailability = \"none\"\n[[limits]]\nchallenge = \"3d\"\n[[limits]]\nmax_ms = 500\n";
    let spec = resolve(text).unwrap();
    assert_eq!(spec.runs().unwrap().len(), 2 * 3 * 2);
    let written = SpecFile::from(&spec).to_toml().unwrap();
    assert_eq!(resolve(&written).unwrap(), spec, "{written}");
}

#[test]
fn errors_name_the_mistake() {
    for (text, problem) in [
        (
            "engine = \"jepsen\"",
            "choose one of maelstrom, embedded, simulated",
        ),
        ("sed = 5", "unknown field `sed`"),
        (
            "[parameters]\nnodes = 5",
            "nothing uses the parameter nodes: write {nodes} in --node-args",
        ),
        (
            "[parameters]\nbatch_timeouts = 5",
            "did you mean batch_timeout?",
        ),
        (
            "[node]\nbin = \"x\"\nargs = \"{k} {timeout}\"\n[parameters]\nk = 1",
            "with --batch-timeout {batch_timeout_ms}, {batch_timeout_s}",
        ),
        (
            "[parameters]\nbatch_timeout = \"none\"",
            "always has a batch timeout",
        ),
        (
            "[parameters]\nnode-count = 5",
            "\"node-count\" is not a name for a parameter",
        ),
        (
            "[node]\nbin = \"x\"\nargs = \"{x}\"",
            "{x} is not a placeholder; there are {batch_timeout_ms} (as in 50)",
        ),
        (
            "[parameters]\nnode_count = 0",
            "the parameter node_count: \"0\" is not a valid node-count",
        ),
        (
            "[node]\nbin = \"x\"\nargs = \"{p}\"\n[parameters]\np = [\"1,2\", \"3\"]",
            "the parameter p: \"\\\"1\" has an unmatched quote; a comma always ends a value",
        ),
        (
            "[parameters]\nbatch_timeout = [\"x\"]",
            "the parameter batch_timeout: \"x\"",
        ),
        ("[node]\nargs = \"{x}\"", "{x} is not a placeholder"),
        (
            "[node]\nbin = \"x\"\n[parameters]\nstrategy = \"hub\"",
            "only the bundled node has strategies",
        ),
        (
            "engine = \"maelstrom\"\n[parameters]\nloss = 0.1",
            "--engine embedded or simulated",
        ),
        ("repetitions = 0", "at least 1"),
        ("sample = 0", "sample must be at least 1"),
    ] {
        let error = format!("{:#}", resolve(text).unwrap_err());
        assert!(error.contains(problem), "{text}: {error}");
    }
}

#[test]
fn lists_of_timeouts_may_be_in_a_list() {
    let spec = resolve("[parameters]\nbatch_timeout = [\"50,100\", \"200..=400:100\"]").unwrap();
    assert_eq!(spec.grid.values(&Parameter::BatchTimeout).len(), 5);
}

#[test]
fn flags_are_laid_over_a_file() {
    let file: SpecFile = toml::from_str(
        "seed = 9\n[node]\nargs = \"-x\"\n[parameters]\nstrategy = \"tree\"\nrate = 5",
    )
    .unwrap();
    let over: SpecFile = toml::from_str("repetitions = 5\n[parameters]\nrate = 10").unwrap();
    let both = file.clone().overlaid(over);
    assert_eq!((both.seed, both.repetitions), (Some(9), Some(5)));
    assert_eq!(both.parameters["rate"], ValueList("10".to_owned()));
    let other: SpecFile = toml::from_str("[node]\nbin = \"y\"").unwrap();
    let spec = file
        .overlaid(other)
        .resolve(EngineKind::Embedded, 1)
        .unwrap();
    assert!(spec.args.is_empty() && spec.grid.values(&Parameter::Strategy).is_empty());
}

#[test]
fn grids_keep_the_order_of_their_runs() {
    let runs = |description: &str| -> Vec<String> {
        let file: SpecFile = toml::from_str(description).unwrap();
        let runs = file
            .resolve(EngineKind::Embedded, 40)
            .unwrap()
            .runs()
            .unwrap();
        let names = crate::spec::Names::among(&runs);
        runs.iter().map(|run| names.directory(run)).collect()
    };
    let own = "[node]\nbin = 'gossip'\nargs = '{wait} {k} {batch_timeout}'\n[parameters]\nk = [3, 1]\n\
               wait = ['1s', '200ms']\nbatch_timeout = [100, 50]\nrate = [10, 5]\nnode_count = 5";
    assert_eq!(
        runs(&format!("repetitions = 1\n{own}")),
        [
            "gossip-10op_s-k3-wait1000ms-50ms-r1",
            "gossip-10op_s-k3-wait1000ms-100ms-r1",
            "gossip-10op_s-k3-wait200ms-50ms-r1",
            "gossip-10op_s-k3-wait200ms-100ms-r1",
            "gossip-10op_s-k1-wait1000ms-50ms-r1",
            "gossip-10op_s-k1-wait1000ms-100ms-r1",
            "gossip-10op_s-k1-wait200ms-50ms-r1",
            "gossip-10op_s-k1-wait200ms-100ms-r1",
            "gossip-5op_s-k3-wait1000ms-50ms-r1",
            "gossip-5op_s-k3-wait1000ms-100ms-r1",
            "gossip-5op_s-k3-wait200ms-50ms-r1",
            "gossip-5op_s-k3-wait200ms-100ms-r1",
            "gossip-5op_s-k1-wait1000ms-50ms-r1",
            "gossip-5op_s-k1-wait1000ms-100ms-r1",
            "gossip-5op_s-k1-wait200ms-50ms-r1",
            "gossip-5op_s-k1-wait200ms-100ms-r1",
        ]
    );
    assert_eq!(
        runs(&format!("repetitions = 2\nsample = 3\n{own}")),
        [
            "gossip-10op_s-k3-wait200ms-100ms-r1",
            "gossip-10op_s-k1-wait1000ms-50ms-r1",
            "gossip-5op_s-k3-wait200ms-100ms-r1",
            "gossip-10op_s-k3-wait200ms-100ms-r2",
            "gossip-10op_s-k1-wait1000ms-50ms-r2",
            "gossip-5op_s-k3-wait200ms-100ms-r2",
        ]
    );
    let bundled = "repetitions = 1\n[parameters]\nstrategy = 'tree,hub'\nbatch_timeout = '200,100'\n\
                   latency = ['20ms', '10ms']";
    assert_eq!(
        runs(bundled),
        [
            "tree-latency10ms-100ms-r1",
            "tree-latency10ms-200ms-r1",
            "hub-latency10ms-100ms-r1",
            "hub-latency10ms-200ms-r1",
            "tree-latency20ms-100ms-r1",
            "tree-latency20ms-200ms-r1",
            "hub-latency20ms-100ms-r1",
            "hub-latency20ms-200ms-r1",
        ]
    );
}

#[test]
fn a_limit_next_to_a_challenge_replaces_only_its_own() {
    let limits = resolve("[[limits]]\nchallenge = '3e'\nmax_ms = 300")
        .unwrap()
        .limits;
    assert_eq!(limits.len(), 1);
    let stored = toml::to_string(&limits[0]).unwrap();
    assert!(
        stored.contains("challenge = \"3e\"") && stored.contains("max_ms = 300"),
        "{stored}"
    );
    assert_eq!(
        resolve("[[limits]]\nchallenge = '3e'\n[[limits]]\nmax_ms = 300")
            .unwrap()
            .limits
            .len(),
        2
    );
}

#[test]
fn true_and_false_are_words() {
    let with = |list| {
        resolve(&format!(
            "[node]\nbin = 'n'\nargs = '{{acks}}'\n[parameters]\nacks = {list}"
        ))
    };
    assert_eq!(
        with("[true, false]").unwrap(),
        with("'true,false'").unwrap()
    );
}

/// For each parameter, values of which a stored sweep may have any selection.
const VALUES: [(&str, &[&str]); 9] = [
    ("batch_timeout", &["0", "50", "0.2s", "1500ms"]),
    ("fanout", &["2", "0.5", "wide"]),
    ("latency", &["0", "10ms", "0.25s"]),
    ("latency_dist", &["constant", "uniform"]),
    ("time_limit", &["3", "20s"]),
    ("recovery", &["10s", "41500ms"]),
    ("topology", &["grid", "tree4"]),
    ("concurrency", &["1n", "2n"]),
    ("nemesis_interval", &["1s", "20s"]),
];
const FAULTS: [&str; 4] = ["none", "partition", "kill", "partition,kill"];

fn spec_with(faults: &str, picks: &[usize], seed: u64) -> SweepSpec {
    let mut file = SpecFile::default();
    file.node.bin = Some("/bin/cat".into());
    file.node.env.push("FANOUT={fanout}".parse().unwrap());
    for ((name, values), pick) in VALUES.iter().zip(picks) {
        let value = values[pick % values.len()];
        file.parameters
            .insert((*name).to_owned(), ValueList(value.to_owned()));
    }
    file.parameters
        .insert(NEMESIS.to_owned(), ValueList(faults.to_owned()));
    file.resolve(EngineKind::Simulated, seed).unwrap()
}

/// The order of a parameter's values does not matter, and reading sorts those of a setting.
fn sorted(mut spec: SweepSpec) -> SweepSpec {
    for (_, values) in &mut spec.grid.axes {
        values.sort_by(|a, b| a.value.cmp(&b.value));
    }
    spec
}

proptest::proptest! {
    #![proptest_config(test_helpers::props::config(256))]

    /// A folder's spec is widened by each batch of runs. Those with added faults join only runs without any.
    #[test]
    fn a_spec_reads_back_as_it_was_written(
        first in proptest::collection::vec(0..12_usize, VALUES.len()),
        second in proptest::collection::vec(0..12_usize, VALUES.len()),
        faults in proptest::sample::select(&FAULTS[..]),
        seed in proptest::prelude::any::<u32>(),
    ) {
        let with_faults = spec_with(faults, &first, seed.into());
        let healthy = spec_with(NO_FAULTS, &second, seed.into());
        let widened = [
            crate::spec::compatibility::covering(&with_faults, healthy.clone()),
            crate::spec::compatibility::covering(&healthy, with_faults.clone()),
        ];

        for spec in [with_faults].into_iter().chain(widened) {
            let text = toml::to_string(&SpecFile::from(&spec)).unwrap();
            proptest::prop_assert_eq!(sorted(resolve(&text).unwrap()), sorted(spec), "{}", text);
        }
    }
}
