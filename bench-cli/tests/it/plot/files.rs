//! `bench-cli plot`: which files it writes, and in which formats.

use std::collections::BTreeMap;
use std::fs;

use crate::common::{Place, stderr, stdout};

#[test]
fn slow_plotting_another_csv_keeps_the_files_of_the_sweep() {
    let place = Place::with_plots();
    assert!(
        place
            .sweep(&["--batch-timeout", "50,200", "--runs", "2"])
            .status()
            .unwrap()
            .success()
    );
    let text = fs::read_to_string(place.path("out/sweep.csv")).unwrap();
    let files = || {
        let entries = fs::read_dir(place.path("out"))
            .unwrap()
            .map(|entry| entry.unwrap().path());
        let files = entries
            .filter(|path| path.is_file())
            .map(|path| (path.clone(), fs::read(path).unwrap()));
        files.collect::<BTreeMap<_, _>>()
    };
    fs::write(
        place.path("out/none.csv"),
        text.lines().next().unwrap().to_owned() + "\n",
    )
    .unwrap();
    let before = files();
    let refused = place.bench(&["plot", "out/none.csv"]).output().unwrap();
    assert_eq!(refused.status.code(), Some(1));
    assert!(
        stderr(&refused).contains("no run in out/none.csv passed"),
        "{}",
        stderr(&refused)
    );
    assert!(files() == before);

    fs::write(
        place.path("out/half.csv"),
        text.lines().take(3).collect::<Vec<_>>().join("\n") + "\n",
    )
    .unwrap();
    let before = files();
    assert!(
        place
            .bench(&["plot", "out/half.csv", "--format", "json,markdown"])
            .status()
            .unwrap()
            .success()
    );
    let after = files();
    assert!(before.iter().all(|(path, bytes)| after[path] == *bytes));
    let new = after.keys().filter(|path| !before.contains_key(*path));
    let new: Vec<String> = new
        .map(|path| path.file_name().unwrap().to_str().unwrap().to_owned())
        .collect();
    for name in [
        "half-report.html",
        "half-latency-fit.svg",
        "half-sweep.json",
        "half-summary.md",
    ] {
        assert!(new.iter().any(|other| other == name), "{name}: {new:?}");
    }
    assert!(new.iter().all(|name| name.starts_with("half-")), "{new:?}");
    let report = fs::read_to_string(place.path("out/half-report.html")).unwrap();
    assert!(report.contains("half.csv</a>") && !report.contains("sweep.csv"));
}

#[test]
fn slow_a_plot_overwrites_only_plots_and_checks_that_first() {
    let place = Place::with_plots();
    assert!(
        place
            .sweep(&["--batch-timeout", "50,200", "--runs", "2"])
            .status()
            .unwrap()
            .success()
    );
    fs::write(place.path("notes.svg"), "remember the milk\n").unwrap();
    fs::create_dir(place.path("folder.png")).unwrap();
    for (file, code, reason) in [
        ("plot.gif", 2, "plot.gif should end in .svg, .png or .pdf"),
        (
            "notes.svg",
            1,
            "notes.svg is not a plot, and a plot does not replace it",
        ),
        ("folder.png", 1, "folder.png is a folder"),
    ] {
        for args in [
            &["plot", "out/sweep.csv"][..],
            &["compare", "out", "out/sweep.csv"],
        ] {
            let refused = place.bench(args).args(["-o", file]).output().unwrap();
            assert_eq!(refused.status.code(), Some(code), "{args:?} {file}");
            assert!(
                stderr(&refused).contains(reason),
                "{args:?} {file}: {}",
                stderr(&refused)
            );
            assert_eq!(stdout(&refused), "", "{args:?} {file}");
        }
    }
    assert_eq!(
        fs::read_to_string(place.path("notes.svg")).unwrap(),
        "remember the milk\n"
    );
    // An empty file, as mktemp creates it, may be overwritten.
    fs::write(place.path("new.svg"), "").unwrap();
    for file in [
        "new.svg", "new.svg", "new.png", "new.png", "new.pdf", "new.pdf",
    ] {
        assert!(
            place
                .bench(&["plot", "out/sweep.csv", "-o", file])
                .status()
                .unwrap()
                .success(),
            "{file}"
        );
    }
}

#[test]
fn slow_plot_reproduces_the_plots_of_the_sweep() {
    let place = Place::with_plots();
    assert!(
        place
            .sweep(&["--batch-timeout", "50,200,800", "--runs", "2"])
            .status()
            .unwrap()
            .success()
    );
    let drawn = |name: &str| fs::read(place.path("out").join(name)).unwrap();
    let (svg, png) = (drawn("latency-fit.svg"), drawn("latency-fit.png"));
    fs::remove_file(place.path("out/latency-fit.svg")).unwrap();
    fs::remove_file(place.path("out/latency-fit.png")).unwrap();
    assert!(
        place
            .bench(&["plot", "out/sweep.csv"])
            .status()
            .unwrap()
            .success()
    );
    assert!(drawn("latency-fit.svg") == svg && drawn("latency-fit.png") == png);
    assert!(
        place
            .bench(&["plot", "out/sweep.csv", "-o", "my plot.PNG"])
            .status()
            .unwrap()
            .success()
    );
    assert!(fs::read(place.path("my plot.PNG")).unwrap() == png);
    let refused = place
        .bench(&["plot", "out/sweep.csv", "-o", "plot.gif"])
        .output()
        .unwrap();
    assert!(stderr(&refused).contains("plot.gif should end in .svg, .png or .pdf"));
}

#[test]
fn slow_figures_for_a_paper_have_their_width_and_legible_text() {
    let place = Place::with_plots();
    assert!(
        place
            .sweep(&["--batch-timeout", "50,200,800", "--runs", "2"])
            .status()
            .unwrap()
            .success()
    );
    let report = fs::read(place.path("out/report.html")).unwrap();
    let output = place
        .bench(&[
            "plot",
            "out",
            "--width",
            "84mm",
            "--font-size",
            "8",
            "--no-title",
        ])
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    for name in ["latency-fit", "msgs-per-op", "frontier"] {
        let file = |format: &str| place.path(&format!("out/figures/{name}.{format}"));
        let svg = fs::read_to_string(file("svg")).unwrap();
        let root = svg.split('>').next().unwrap();
        let attribute = |name: &str| {
            root.split(&format!("{name}=\""))
                .nth(1)
                .unwrap()
                .split('"')
                .next()
                .unwrap()
        };
        let width: f64 = attribute("width")
            .strip_suffix("mm")
            .unwrap()
            .parse()
            .unwrap();
        assert!((width - 84.0).abs() < 0.2, "{root}");
        // Font sizes are in the units of the `viewBox`.
        let drawn: f64 = attribute("viewBox")
            .split(' ')
            .nth(2)
            .unwrap()
            .parse()
            .unwrap();
        let sizes = svg
            .split("font-size=\"")
            .skip(1)
            .map(|rest| rest.split('"').next().unwrap());
        let points = sizes.map(|size| size.parse::<f64>().unwrap() * width / drawn * 72.0 / 25.4);
        let smallest = points.fold(f64::INFINITY, f64::min);
        assert!((6.0..9.0).contains(&smallest), "{name}: {smallest} pt");
        assert!(
            fs::read(file("pdf")).unwrap().starts_with(b"%PDF-"),
            "{name}"
        );
        // 84 mm at 600 dpi.
        let png = fs::read(file("png")).unwrap();
        let pixels = u32::from_be_bytes(png[16..20].try_into().unwrap());
        assert!((1975..2000).contains(&pixels), "{name}: {pixels}");
        assert!(!svg.contains("topology"), "the footer has the settings");
    }
    assert!(fs::read(place.path("out/report.html")).unwrap() == report);
    for (args, reason) in [
        (&["--width", "84"][..], "such as 84mm"),
        (&["--width", "84mm", "--font-size", "7"], "use at least 7.7"),
        (&["--font-size", "8"], "--width"),
    ] {
        let refused = place.bench(&["plot", "out"]).args(args).output().unwrap();
        assert_eq!(refused.status.code(), Some(2), "{args:?}");
        assert!(
            stderr(&refused).contains(reason),
            "{args:?}: {}",
            stderr(&refused)
        );
    }
}

#[test]
fn slow_plot_draws_a_single_named_plot_and_refuses_flags_that_do_not_apply() {
    let place = Place::with_plots();
    assert!(
        place
            .sweep(&["--batch-timeout", "50,200", "--runs", "2"])
            .status()
            .unwrap()
            .success()
    );
    for name in ["latency-fit", "msgs-per-op", "frontier"] {
        let plot = ["plot", "out", "--plot", name, "-o", "one.svg"];
        assert!(place.bench(&plot).status().unwrap().success(), "{name}");
        let drawn = |path: &str| fs::read(place.path(path)).unwrap();
        assert!(
            drawn("one.svg") == drawn(&format!("out/{name}.svg")),
            "{name}"
        );
    }
    for (args, code, reason) in [
        (
            &["out", "-o", "one.svg", "--format", "json"][..],
            2,
            "cannot be used with",
        ),
        (&["out", "--plot", "frontier"], 2, "--output <FILE>"),
        (
            &["out", "--plot", "all", "-o", "one.svg"],
            2,
            "latency-fit, msgs-per-op, frontier",
        ),
        (
            &["out", "out", "--format", "json"],
            2,
            "several sweeps have only --format markdown",
        ),
    ] {
        let refused = place.bench(&["plot"]).args(args).output().unwrap();
        assert_eq!(refused.status.code(), Some(code), "{args:?}");
        assert!(
            stderr(&refused).contains(reason),
            "{args:?}: {}",
            stderr(&refused)
        );
    }
}

#[test]
fn slow_a_torn_last_row_is_left_out_with_a_warning() {
    let place = Place::with_plots();
    assert!(
        place
            .sweep(&["--batch-timeout", "50,200,800", "--runs", "2"])
            .status()
            .unwrap()
            .success()
    );
    let csv = place.path("out/sweep.csv");
    let text = fs::read_to_string(&csv).unwrap();
    fs::write(&csv, &text[..text.len() - 10]).unwrap();
    let output = place.bench(&["plot", "out/sweep.csv"]).output().unwrap();
    assert!(output.status.success());
    assert!(
        stderr(&output).contains("line 7 of out/sweep.csv is cut off and left out"),
        "{}",
        stderr(&output)
    );
}
