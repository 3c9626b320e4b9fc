//! The number of the stored format: a later one is refused, and a folder gets today's only with converted rows.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use bench_sweep::store::StoredSweep;

use crate::common::{bench, folder_in_memory, records, stderr, write_csv};

const SWEEP: &str = "sweep --engine simulated --node-count 3 --time-limit 10 --rate 20 --batch-timeout 100,2000 \
                     --runs 1 --seed 1 --out out";

fn files_below(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(files_below(&path));
            files.insert(path, Vec::new());
        } else {
            files.insert(path.clone(), fs::read(path).unwrap());
        }
    }
    files
}

fn replace_format(sweep: &Path, lines: &str) {
    let file = sweep.join("sweep.toml");
    let text = fs::read_to_string(&file).unwrap();
    assert!(text.contains("\nformat = 1\n"), "{text}");
    fs::write(file, text.replace("format = 1\n", lines)).unwrap();
}

#[test]
fn the_folder_of_a_later_release_is_refused_and_left_alone() {
    let place = folder_in_memory();
    assert!(bench(place.path(), SWEEP).status.success());
    replace_format(&place.path().join("out"), "format = 2\nnew_key = true\n");
    let before = files_below(place.path());

    for command in [
        SWEEP,
        &format!("{SWEEP} --force"),
        &format!("{SWEEP} --dry-run"),
        &format!("{SWEEP} --shard 1/2"),
        "sweep --spec out --out other",
        "sweep --spec out/sweep.toml --out other",
        "tune --limit 3e --out out --force",
        "plot out",
        "plot out/sweep.csv",
        "plot out --versions",
        "compare out out",
        "confirm out --limit 3e",
    ] {
        let output = bench(place.path(), command);
        let said = stderr(&output);
        assert!(!output.status.success(), "{command}");
        assert!(
            said.contains("has format 2") && said.contains("upgrade bench-cli"),
            "{command}\n{said}"
        );
        assert!(files_below(place.path()) == before, "{command}");
    }
}

#[test]
fn a_folder_gets_its_number_together_with_its_converted_rows() {
    let place = folder_in_memory();
    let out = place.path().join("out");
    assert!(bench(place.path(), SWEEP).status.success());
    let count_steady = |rows: &[bench_data::record::RunRecord]| {
        rows.iter().filter_map(|row| row.steady_median()).count()
    };

    // This revision has stored a steady state that is far off at 2000 ms.
    let mut rows = records(&out);
    for row in &mut rows {
        row.measured.engine_version = "0.2.0+node.3f7dd873".to_owned();
    }
    assert_eq!(count_steady(&rows), 2);
    write_csv(&out.join("sweep.csv"), &rows);
    replace_format(&out, "");

    let before = files_below(&out);
    let read = StoredSweep::read(&out).unwrap().records;
    assert_eq!(count_steady(&read), 1);
    assert!(files_below(&out) == before);

    assert!(stderr(&bench(place.path(), SWEEP)).contains("nothing to measure"));
    assert_eq!(count_steady(&records(&out)), 1);
    assert_eq!(StoredSweep::read(&out).unwrap().records, read);
    replace_format(&out, "");
}
