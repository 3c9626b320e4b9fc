//! A user's designs under a name that is also one of ours.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use bench_analysis::Series;
use bench_data::record::columns::header;
use bench_data::record::parameter_columns::ParameterColumns;
use bench_data::record::typed;
use bench_evidence::options::setting_table::SettingDef;

use crate::common::{Place, built_node, stderr, stdout};

const SHORT: &str = "--engine simulated --node-count 2 --time-limit 1 --runs 1 --batch-timeout 100 --no-plots \
                     --skip-preflight";

/// Lists the settings and the columns of `sweep.csv`.
fn our_names() -> BTreeSet<String> {
    let columns = header(&ParameterColumns::default());
    let settings = SettingDef::ALL.iter().map(|setting| setting.name);
    let names = columns.trim().split(',').chain(settings);
    names.map(str::to_owned).collect()
}

fn sweep(place: &Place, flags: &str) -> (Option<i32>, String) {
    let words = shlex::split(&format!("sweep {flags}")).unwrap();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let output = place.bench(&words).output().unwrap();
    (output.status.code(), stdout(&output) + &stderr(&output))
}

/// Returns the name that an error on `screen` advises.
fn advised_name(screen: &str) -> &str {
    let advice = ["another name: --param ", "on the values, as in "]
        .into_iter()
        .find_map(|words| screen.split_once(words));
    let (_, advice) = advice.unwrap_or_else(|| panic!("no advice: {screen}"));
    advice.split_once('=').unwrap().0
}

#[test]
fn slow_two_designs_stay_apart_under_every_name_of_a_setting_or_a_column() {
    for name in our_names() {
        assert_column_gives_two_series(&name);
        // That is the batch timeout of the user's node, too.
        if name != "batch_timeout_ms" {
            assert_parameter_gives_two_series(name);
        }
    }
}

fn assert_column_gives_two_series(heading: &str) {
    let mut text = format!("{heading},timeout,msgs/op,median,max\n");
    for timeout in [300, 600, 900, 300, 600, 900] {
        text += &format!("star,{timeout},2,{},{}\n", 4 * timeout, 5 * timeout);
        text += &format!("ring,{timeout},1,{},{timeout}\n", timeout / 2);
    }
    let table = typed::parse(&text, Path::new("table.csv")).unwrap();
    assert_eq!(Series::group(&table.records).len(), 2, "{heading}");
}

/// Follows the advice of each refusal: first to leave out a unit, and then to take a free name.
fn assert_parameter_gives_two_series(mut name: String) {
    let place = Place::new();
    for _ in 0..3 {
        let flags = format!(
            "{SHORT} --out out --bin {} --param {name}=star,ring --node-env SHAPE={{{name}}}",
            built_node().display()
        );
        let (status, screen) = sweep(&place, &flags);
        if status != Some(2) {
            let rows = place.records();
            let shapes: BTreeSet<_> = rows.iter().map(|row| &row.run.env).collect();
            assert_eq!(
                (shapes.len(), Series::group(&rows).len()),
                (2, 2),
                "{screen}"
            );
            return;
        }
        name = advised_name(&screen).to_owned();
    }
    panic!("the advice for {name} leads nowhere");
}

#[test]
fn a_constant_that_is_named_like_a_setting_gets_the_flags_that_vary_it() {
    const ADVICE: &str = "--param own_topology=line,tree --vary own_topology=TOPOLOGY";
    let place = &Place::new();
    let code = "#!/usr/bin/env python3\nTOPOLOGY = \"line\"\nBATCH_MS = 200\n";
    fs::write(place.path("node.py"), code).unwrap();
    let dry_run = |flags: &str| {
        let flags = format!("{SHORT} --dry-run --source node.py --vary BATCH_MS {flags}");
        sweep(place, &flags)
    };

    let (status, screen) = dry_run("--param topology=line,tree");
    assert!(
        status == Some(2) && screen.contains("or your constant TOPOLOGY"),
        "{screen}"
    );
    assert!(screen.contains(ADVICE) && screen.contains("--topology line,tree"));

    let (status, screen) = dry_run("--param topology=line,tree --vary topology=TOPOLOGY");
    assert!(status == Some(2) && screen.contains(ADVICE), "{screen}");
    let (status, screen) = dry_run("--param topology=line,star");
    let advice = ADVICE.replace("tree", "star");
    assert!(status == Some(2) && screen.contains(&advice), "{screen}");

    for flags in [ADVICE, "--topology line,tree", "--param rate=5,10"] {
        let (status, screen) = dry_run(flags);
        assert!(status == Some(0) && !screen.contains("warning"), "{screen}");
    }
}
