//! Sweeps over several settings: naming each combination as a series, resuming, repeating and sampling.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use bench_analysis::Series;

use crate::common::{bench, bench_with_plots, stderr, stdout, timeless};

const GRID: &str = "sweep --engine simulated --strategy hub --batch-timeout 50,100,200 --runs 2 \
                    --node-count 5,3 --latency 20ms,10ms --loss 0,0.01 --time-limit 2s -q";
/// Two node counts, two latencies and two loss rates.
const SERIES: usize = 8;
const RUNS: usize = SERIES * 3 * 2;

fn done(folder: &Path, args: &str) -> String {
    let output = bench(folder, args);
    assert!(output.status.success(), "{args}: {}", stderr(&output));
    stdout(&output)
}

#[test]
fn slow_a_grid_is_named_resumed_and_repeated() {
    let place = tempfile::tempdir().unwrap();
    let place = place.path();
    assert!(
        bench_with_plots(place, &format!("{GRID} --seed 40 --out whole"))
            .status
            .success()
    );
    let whole = timeless(&place.join("whole"));
    assert_eq!((whole.len(), Series::group(&whole).len()), (RUNS, SERIES));

    // Truncate the sweep to 17 runs, and resume it without --seed.
    let csv = fs::read_to_string(place.join("whole/sweep.csv")).unwrap();
    let begun: Vec<&str> = csv.lines().take(1 + 17).collect();
    fs::create_dir(place.join("stopped")).unwrap();
    fs::write(place.join("stopped/sweep.csv"), begun.join("\n") + "\n").unwrap();
    fs::copy(
        place.join("whole/sweep.toml"),
        place.join("stopped/sweep.toml"),
    )
    .unwrap();
    done(place, &format!("{GRID} --out stopped"));
    assert_eq!(timeless(&place.join("stopped")), whole);

    // A part of the grid resumes it, but another latency does not; the error names the setting that differs.
    let with_latency =
        |latency: &str| format!("{} --out stopped", GRID.replace("20ms,10ms", latency));
    done(place, &with_latency("20ms"));
    assert_eq!(timeless(&place.join("stopped")), whole);
    let other = bench(place, &with_latency("30ms"));
    let said = stderr(&other);
    assert!(
        !other.status.success() && said.contains("latency: 10ms, 20ms there, 30ms now"),
        "{said}"
    );

    // Each run has a unique id, which is the same in the plots and in the table.
    let report = fs::read_to_string(place.join("whole/report.html")).unwrap();
    let marked = |start: &str| -> Vec<String> {
        report
            .split(start)
            .skip(1)
            .map(|rest| rest.split('"').next().unwrap().to_owned())
            .collect()
    };
    let table: BTreeSet<String> = marked("<tr data-run=\"").into_iter().collect();
    assert_eq!(table.len(), RUNS);
    let in_pictures: BTreeSet<String> = marked("class=\"note\" data-run=\"").into_iter().collect();
    assert_eq!(in_pictures, table);
    assert!(report.contains("hub, 50 ms, repetition 1\n5 nodes, latency 10 ms, loss 0\n"));

    // The command in the report repeats the sweep.
    let command = report
        .split("<pre><code>bench-cli ")
        .nth(1)
        .unwrap()
        .split("</code>")
        .next()
        .unwrap();
    done(place, &format!("{command} --out again"));
    assert_eq!(timeless(&place.join("again")), whole);
}

#[test]
fn slow_a_sample_of_a_grid_names_its_size_and_can_be_resumed_and_enlarged() {
    let place = tempfile::tempdir().unwrap();
    let place = place.path();
    let planned = bench(
        place,
        &format!("{GRID} --seed 40 --sample 10 --dry-run --out none"),
    );
    let said = stderr(&planned);
    assert!(
        said.contains("sample: 10 of 24 configurations, spread evenly; 14 are left out\n20 runs, "),
        "{said}"
    );
    done(place, &format!("{GRID} --seed 40 --sample 10 --out whole"));
    let whole = timeless(&place.join("whole"));
    assert_eq!(whole.len(), 20);

    let csv = fs::read_to_string(place.join("whole/sweep.csv")).unwrap();
    let begun: Vec<&str> = csv.lines().take(1 + 7).collect();
    fs::create_dir(place.join("stopped")).unwrap();
    fs::write(place.join("stopped/sweep.csv"), begun.join("\n") + "\n").unwrap();
    fs::copy(
        place.join("whole/sweep.toml"),
        place.join("stopped/sweep.toml"),
    )
    .unwrap();
    done(place, &format!("{GRID} --sample 10 --out stopped"));
    assert_eq!(timeless(&place.join("stopped")), whole);

    // A larger sample contains the smaller one, and the whole grid contains both.
    done(place, &format!("{GRID} --sample 12 --out stopped"));
    let larger = timeless(&place.join("stopped"));
    assert_eq!(
        (
            larger.len(),
            whole.iter().all(|record| larger.contains(record))
        ),
        (24, true)
    );
    done(place, &format!("{GRID} --out stopped"));
    assert_eq!(timeless(&place.join("stopped")), larger);
    done(place, &format!("{GRID} --sample {RUNS} --out stopped"));
    assert_eq!(timeless(&place.join("stopped")).len(), RUNS);

    // The command in the report repeats the same sample.
    let report = fs::read_to_string(place.join("whole/report.html")).unwrap();
    assert!(
        report.contains("10 of 24 configurations, spread evenly"),
        "{report}"
    );
    let command = report
        .split("<pre><code>bench-cli ")
        .nth(1)
        .unwrap()
        .split("</code>")
        .next()
        .unwrap();
    done(place, &format!("{command} --out again"));
    assert_eq!(timeless(&place.join("again")), whole);
}

#[test]
fn a_preset_sets_the_settings_and_limits_of_a_challenge_and_flags_override_it() {
    let place = tempfile::tempdir().unwrap();
    let place = place.path();
    let sweep = "sweep --engine simulated --batch-timeout 400 --runs 1 --seed 1 -q";
    let said = done(
        place,
        &format!("{sweep} --challenge 3e --time-limit 2s --out out"),
    );
    assert!(said.contains("3e: ") && !said.contains("3d: "), "{said}");
    let spec = fs::read_to_string(place.join("out/sweep.toml")).unwrap();
    for line in [
        "node_count = [25]",
        "rate = [100]",
        "time_limit = [\"2s\"]",
        "challenge = \"3e\"",
    ] {
        assert!(spec.contains(line), "{line}\n{spec}");
    }
    let output = bench(place, &format!("{sweep} --challenge 3f --out none"));
    let said = stderr(&output);
    assert!(
        output.status.code() == Some(2) && said.contains("there is no challenge"),
        "{said}"
    );
}

#[test]
fn slow_each_combination_of_settings_gets_a_recommendation() {
    let place = tempfile::tempdir().unwrap();
    done(
        place.path(),
        &format!("{GRID} --seed 1 --out out --max-latency 150ms"),
    );
    let said = done(place.path(), "plot out -v");
    let asked: Vec<&str> = said
        .lines()
        .filter(|line| line.starts_with("What meets max < 150 ms at "))
        .collect();
    assert_eq!(asked.len(), SERIES, "{said}");
    assert!(
        asked[0].contains("at 3 nodes, latency 10 ms, loss 0,"),
        "{asked:?}"
    );
    let report = fs::read_to_string(place.path().join("out/report.html")).unwrap();
    assert_eq!(
        report
            .matches("<h3>What meets max &lt; 150\u{a0}ms at ")
            .count(),
        asked.len()
    );
}
