//! The manual's examples in Python give the slopes of bench-cli, whatever tells the series apart.

use std::fs;
use std::process::Command;

use crate::common::scripts::write_shell_node;
use crate::common::tool::{Tool, has};
use crate::common::{Place, bench, built_node, repository, stderr};

const SWEEP: &str = "sweep --engine simulated --seed 1 --node-count 3 --rate 20 --time-limit 2 --recovery 2 --runs 2 --out out";

/// Collects what an example prints, and compares numbers with a column of `fits.csv`.
const PRELUDE: &str = "
import numpy, pandas
printed = []
def print(*values, **_): printed.append(values)
def check(found, column):
    expected = pandas.read_csv('fits.csv').query('quantile == \"max\"')[column]
    assert len(found) == len(expected) and numpy.allclose(sorted(found), sorted(expected)), (found, expected)
";

const CHECK: &str = "
check([line[x] for _, line, _ in printed], 'slope')
check([margins[x] for *_, margins in printed], 'slope_margin')
";

/// Joins the two tables as the manual says, and fits each line to its own runs.
const JOIN: &str = "
fits = pandas.read_csv('fits.csv').query('quantile == \"max\"')
keys = list(fits.loc[:, 'runs_left_out':].columns[1:])
joined = pandas.read_csv('sweep.csv').merge(fits, on=keys, suffixes=('_of_run', ''))
assert joined.series.nunique() == len(fits) > 1
for _, rows in joined[joined[x].between(joined.x_from, joined.x_to)].groupby('series'):
    assert numpy.isclose(numpy.polyfit(rows[x], rows.stable_max_ms, 1)[0], rows.slope.iloc[0])
";

/// Returns the example that has `text`.
fn example(text: &str) -> String {
    let manual = fs::read_to_string(repository().join("bench-cli/docs/files.md")).unwrap();
    manual
        .split("```")
        .filter_map(|block| block.strip_prefix("python\n"))
        .find(|code| code.contains(text))
        .unwrap()
        .to_owned()
}

/// Runs a sweep with `flags`, whose `fits.csv` must end with the columns `keys`, and then the example for all series.
fn assert_recipes_agree(place: &Place, flags: &str, keys: &str) {
    let sweep = bench(place.0.path(), &format!("{SWEEP} {flags}"));
    assert!(sweep.status.success(), "{}", stderr(&sweep));

    let fits = fs::read_to_string(place.path("out/fits.csv")).unwrap();
    assert!(fits.contains(&format!(",runs_left_out,{keys}\n")), "{fits}");
    let mut example = example("statsmodels");
    if flags.contains("--x factor") {
        example = example.replace("batch_timeout_ms", "param_factor");
    }
    run_python(place, &format!("{example}{CHECK}{JOIN}"));
}

/// Runs `script` in the folder `out`.
fn run_python(place: &Place, script: &str) {
    let python = Command::new("python3")
        .args(["-c", &format!("{PRELUDE}{script}")])
        .current_dir(place.path("out"))
        .output()
        .unwrap();
    assert!(python.status.success(), "{}", stderr(&python));
}

#[test]
fn slow_three_lines_repeat_the_fit_of_a_single_series() {
    if !has(Tool::Statsmodels) {
        return;
    }
    let place = Place::new();
    let sweep = format!("{SWEEP} --batch-timeout 100,400,600,800");
    assert!(bench(place.0.path(), &sweep).status.success());

    let check = "check(printed[0][0][:1], 'slope')\ncheck(printed[0][0][1:], 'intercept_ms')";
    run_python(&place, &(example("polyfit") + check));
}

#[test]
fn slow_the_recipes_keep_strategies_and_latencies_apart() {
    if !has(Tool::Statsmodels) {
        return;
    }
    assert_recipes_agree(
        &Place::new(),
        "--strategy tree,hub --latency 10,100 --batch-timeout 20,100,400,600,800",
        "strategy,latency_ms",
    );
}

#[test]
fn slow_the_recipes_fit_the_stored_range() {
    if !has(Tool::Statsmodels) {
        return;
    }
    assert_recipes_agree(
        &Place::new(),
        "--strategy tree,hub --batch-timeout 20,100,250,300,400,600 --fit-range 250..400",
        "strategy",
    );
}

#[test]
#[cfg(simulated)]
fn slow_the_recipes_keep_the_values_of_a_parameter_apart() {
    if !has(Tool::Statsmodels) {
        return;
    }
    for (axis, keys) in [("", "param_factor"), ("--x factor", "batch_timeout_ms")] {
        let place = Place::new();
        write_shell_node(
            &place.path("n"),
            "",
            &built_node(),
            "--batch-timeout $(($1 * BATCH_TIMEOUT_MS))ms",
        );
        let flags = format!(
            "--bin ./n --param factor=1,2,3 --batch-timeout 50,100,200 --skip-preflight {axis} -- {{factor}}"
        );
        assert_recipes_agree(&place, &flags, keys);
    }
}

#[test]
fn slow_the_recipes_leave_out_spoiled_runs() {
    if !has(Tool::Statsmodels) {
        return;
    }
    let place = Place::new();
    fs::create_dir(place.path("out")).unwrap();
    let runs = repository().join("bench-cli/tests/fixtures/spoiled-runs.csv");
    fs::copy(runs, place.path("out/sweep.csv")).unwrap();

    assert!(bench(place.0.path(), "plot out").status.success());
    let check = format!("{CHECK}assert fits.spoiled_runs.notna().all()");
    run_python(&place, &(example("statsmodels") + &check));
}
