//! `import` and `plot` read results in the forms in which people keep them.

use std::fs;

use crate::common::{Place, fixtures, records, stderr, stdout};

/// Returns the exit status and all output of a command.
fn run(place: &Place, command: &str) -> (i32, String) {
    let output = place
        .bench(&command.split(' ').collect::<Vec<_>>())
        .output()
        .unwrap();
    (
        output.status.code().unwrap(),
        stderr(&output) + &stdout(&output),
    )
}

#[track_caller]
fn succeed(place: &Place, command: &str) -> String {
    let (status, text) = run(place, command);
    assert_eq!(status, 0, "{text}");
    text
}

#[test]
fn slow_saved_output_has_the_figures_of_its_results() {
    let place = &Place::new();
    let recorded = fixtures().join("maelstrom/pass");
    let log = fs::read_to_string(recorded.join("stdout")).unwrap();
    let of_windows = format!("\u{feff}{}", log.replace('\n', "\r\n"));
    let utf16: Vec<u8> = of_windows
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    fs::copy(recorded.join("results.edn"), place.path("a.edn")).unwrap();
    fs::write(place.path("jepsen.log"), &log).unwrap();
    fs::write(
        place.path("colours.log"),
        log.replace(":servers", "\x1b[1;32m:servers\x1b[0m"),
    )
    .unwrap();
    fs::write(place.path("windows.txt"), utf16).unwrap();
    fs::write(place.path("two.log"), log.repeat(2)).unwrap();

    succeed(
        place,
        "import a.edn jepsen.log colours.log windows.txt two.log --batch-timeout 1..=6 --out out",
    );
    let rows = records(&place.path("out"));
    assert_eq!(rows.len(), 6);
    for row in &rows[1..] {
        // Only a log has the history that the steady state needs.
        let mut metrics = row.metrics().cloned().unwrap();
        assert!(metrics.steady_p50.take().is_some());
        assert_eq!(Some(&metrics), rows[0].metrics());
        assert!(row.run.has_settings());
    }

    let (status, text) = run(place, "import two.log --batch-timeout 100 --out other");
    assert_eq!(status, 2);
    assert!(text.contains("two.log has 2 results"), "{text}");
}

#[test]
fn an_excerpt_passes_only_with_its_verdict() {
    let excerpt =
        ":servers {... :msgs-per-op 3.25}\n...\n:stable-latencies {0 0, 0.5 840, 1 1300}\n";
    for (verdict, expected) in [("", 4), ("Everything looks good!\n", 0)] {
        let place = &Place::new();
        fs::write(
            place.path("notes.md"),
            format!("{excerpt}{verdict}").repeat(2),
        )
        .unwrap();
        succeed(place, "import notes.md --batch-timeout 200,200 --out out");

        let (status, text) = run(place, "plot out --limit 3e --fail-if unmet -o out.svg");
        assert_eq!(status, expected, "{text}");
    }
}

#[test]
fn slow_other_commands_print_the_command_that_imports_saved_output() {
    let place = &Place::new();
    let log = fs::read_to_string(fixtures().join("maelstrom/pass/stdout")).unwrap();
    let excerpt = ":servers {:msgs-per-op 3.25}\n:stable-latencies {0 0,\n 0.5 840,\n 1 1300}\n";
    let table = "| timeout | median |\n|---|---|\n| 50 | 200 |\n| 100 | 300 |\n| 150 | 400 |\n";
    fs::write(place.path("whole"), &log).unwrap();
    fs::write(place.path("cut.csv"), &log[..log.find("{:perf").unwrap()]).unwrap();
    fs::write(place.path("excerpt.md"), excerpt).unwrap();
    fs::write(place.path("both.md"), format!("{excerpt}\n{table}")).unwrap();

    for (command, expected_status, files) in [
        (
            "plot whole both.md cut.csv excerpt.md",
            1,
            "whole cut.csv excerpt.md",
        ),
        ("plot excerpt.md", 1, "excerpt.md"),
        ("compare whole excerpt.md", 1, "whole excerpt.md"),
        ("check whole", 254, "whole"),
        ("check excerpt.md --challenge 3e", 254, "excerpt.md"),
    ] {
        let (status, text) = run(place, command);
        let advice = format!(" import {files} --out results/imported\n");
        assert!(
            status == expected_status && text.ends_with(&advice),
            "{command}: {status}: {text}"
        );
    }
    assert!(succeed(place, "plot both.md -o both.svg").contains("2.00 · timeout"));

    let text = succeed(
        place,
        "import excerpt.md --batch-timeout 100 --name imported",
    );
    assert!(!text.contains("latencies.csv"), "{text}");
    assert_eq!(records(&place.path("results/imported")).len(), 1);
    assert!(
        run(place, "plot whole")
            .1
            .contains("--out results/imported-2")
    );
    assert_eq!(run(place, "import whole --name a/b").0, 2);
}

#[test]
fn an_excerpt_is_listed_without_what_it_lacks() {
    let place = &Place::new();
    let notes = ":servers {:msgs-per-op 3.25}\n:stable-latencies {0 0, 0.5 840,\nLater:\nEverything looks good!\n";
    fs::write(place.path("notes.md"), notes).unwrap();

    let (status, text) = run(place, "import notes.md --batch-timeout 200 --out out");
    assert_eq!(status, 0, "{text}");
    assert!(text.contains("3.25 msgs/op, median 840 ms\n"), "{text}");
    assert!(text.contains("notes.md: the figures at line 1 "), "{text}");
}

#[test]
fn named_designs_are_drawn_side_by_side() {
    let place = &Place::new();
    let table =
        "topology,msgs-per-op,median,max\ngrid,53,450,800\ntree4,24,380,520\nstar,23,180,210\n";
    fs::write(place.path("designs.csv"), table).unwrap();

    succeed(place, "plot designs.csv -o designs.svg");
    let figure = fs::read_to_string(place.path("designs.svg")).unwrap();
    for design in ["grid", "tree4", "star"] {
        assert!(figure.contains(design), "{design}");
    }
}

#[test]
fn slow_plot_reads_every_table_that_it_prints() {
    let place = &Place::new();
    let mut folders = Vec::new();
    for flags in [
        "--batch-timeout 100,300,500 --max-latency 600ms",
        "--batch-timeout 100,1500 --strategy tree,hub --challenge 3e",
        "--batch-timeout 100 --strategy tree,hub",
        "--batch-timeout 100 --latency 10ms,50ms,100ms",
        "--batch-timeout 100 --runs 1",
    ] {
        let folder = format!("sweep-{}", folders.len());
        succeed(
            place,
            &format!(
                "sweep --engine simulated --node-count 5 --time-limit 2 --seed 1 --no-plots --out {folder} {flags}"
            ),
        );
        folders.push(folder);
    }
    for name in ["forecast", "answer"] {
        crate::common::copy_folder(&fixtures().join("sweeps").join(name), &place.path(name));
        folders.push(name.to_owned());
    }
    folders.push("sweep-0 sweep-1 --limit 3e".to_owned());
    folders.push("sweep-1 --no-limits".to_owned());
    folders.push("sweep-0 sweep-1 --no-limits".to_owned());

    for folder in folders {
        let command = format!("plot {folder} --format markdown");
        let table = stdout(
            &place
                .bench(&command.split(' ').collect::<Vec<_>>())
                .output()
                .unwrap(),
        );
        println!("{table}");
        fs::write(place.path("table.md"), table).unwrap();
        succeed(place, "plot table.md -o table.svg");
    }
    for command in ["plot sweep-1", "plot sweep-1 -v"] {
        fs::write(place.path("screen.txt"), succeed(place, command)).unwrap();
        succeed(place, "plot screen.txt -o table.svg");
    }
    succeed(place, "plot sweep-1/summary.md -o table.svg");
}
