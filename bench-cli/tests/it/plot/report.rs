//! The report of a sweep: its rendering in Chromium, the command that repeats the sweep, JSON and Markdown.

use std::fs;
use std::path::Path;
use std::process::Output;

use bench_analysis::names::describe;
use bench_data::record::{Status, columns};
use bench_data::spec::{Parameter, names};
use resvg::tiny_skia::Pixmap;

use crate::common::browser::{chromium, opened, opened_with};
use crate::common::{self, bench_cli, stderr};

fn bench(args: &[&str], folder: &Path) -> Output {
    let output = bench_cli().args(args).current_dir(folder).output().unwrap();
    assert!(output.status.success(), "{args:?}: {}", stderr(&output));
    output
}

/// Runs a small simulated sweep with non-default settings into `folder/out`.
fn sweep(folder: &Path, strategies: &str) {
    let args = "sweep --engine simulated --batch-timeout 200,50,100 --runs 2 --seed 11 \
                --node-count 5 --time-limit 3s --latency 20ms --latency-dist exponential --loss 0.01 --out out";
    let args = format!("{args} --strategy {strategies}");
    bench(&args.split_whitespace().collect::<Vec<_>>(), folder);
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    text.split_once(start).unwrap().1.split_once(end).unwrap().0
}

#[test]
fn slow_the_command_in_the_report_repeats_the_sweep() {
    let place = tempfile::tempdir().unwrap();
    sweep(place.path(), "tree,hub");
    let report = fs::read_to_string(place.path().join("out/report.html")).unwrap();
    assert!(
        !report.contains(place.path().to_str().unwrap()),
        "the report has an absolute path"
    );
    let command = between(&report, "<pre><code>bench-cli ", "</code></pre>");
    let again = format!("{command} --out again --no-plots");
    bench(&again.split_whitespace().collect::<Vec<_>>(), place.path());
    let timeless = |name: &str| common::timeless(&place.path().join(name));
    assert_eq!(timeless("out").len(), 12);
    assert_eq!(timeless("out"), timeless("again"));
}

#[test]
fn slow_other_formats_hold_the_same_rows() {
    let place = tempfile::tempdir().unwrap();
    sweep(place.path(), "tree");
    bench(
        &["plot", "out/sweep.csv", "--format", "json,markdown"],
        place.path(),
    );
    let out = place.path().join("out");
    let json = fs::read_to_string(out.join("sweep.json")).unwrap();
    let json: Vec<serde_json::Map<String, serde_json::Value>> =
        serde_json::from_str(&json).unwrap();
    let records = common::records(&out);
    assert_eq!(json.len(), records.len());
    for (object, record) in json.iter().zip(&records) {
        // A unit test checks the order of the keys.
        assert_eq!(object.len(), columns::all().len());
        for column in columns::all() {
            let written = match &object[column.name] {
                serde_json::Value::Null => String::new(),
                serde_json::Value::String(text) => text.clone(),
                other => other.to_string(),
            };
            assert_eq!(written, column.cell(record).text(), "{}", column.name);
        }
    }
    let markdown = fs::read_to_string(out.join("summary.md")).unwrap();
    assert_eq!(
        markdown
            .lines()
            .filter(|line| line.starts_with("| tree | "))
            .count(),
        3 + 4,
        "medians and fits; all three are on the front, so it has no table"
    );
}

#[test]
fn slow_a_plot_from_within_the_folder_writes_the_report_there() {
    let place = tempfile::tempdir().unwrap();
    sweep(place.path(), "hub");
    let out = place.path().join("out");
    let first = fs::read_to_string(out.join("report.html")).unwrap();
    fs::remove_file(out.join("report.html")).unwrap();
    bench(&["plot", "sweep.csv"], &out);

    // The advised command names the folder as the reader would, and the last comment is a checksum of that.
    let content = |page: &str| {
        page.replace("--out out", "--out .")
            .split("<!-- summary.md")
            .next()
            .unwrap()
            .to_owned()
    };
    assert_eq!(
        content(&fs::read_to_string(out.join("report.html")).unwrap()),
        content(&first)
    );
}

/// A script that hovers, clicks and sorts, and stores its observations as JSON in `data-seen`.
const READER: &str = r##"<script>
const seen = {};
const over = (element) => element.dispatchEvent(new PointerEvent("pointerover", { bubbles: true, clientX: 50 }));
for (const link of document.querySelectorAll("nav a")) link.click();
const spot = document.querySelector("circle[data-run]");
over(spot);
seen.hover = hover.hidden ? "" : hover.textContent;
seen.run = spot.dataset.run;
seen.marked = document.querySelectorAll("tr.on").length;
spot.dispatchEvent(new MouseEvent("click", { bubbles: true }));
over(document.body);
seen.left = hover.hidden && document.querySelector(".on") === null;
const table = document.querySelector("table.sortable");
const column = (n) => [...table.tBodies[0].rows].map((row) => row.cells[n].textContent);
const sorted = (n) => { table.tHead.rows[0].cells[n].querySelector("button").click(); return column(n); };
seen.sorted = [sorted(1), sorted(1), sorted(0)];
seen.scripts = document.scripts.length;
seen.wider = document.documentElement.scrollWidth > innerWidth;
seen.drawn = [...document.querySelectorAll("svg")].map((svg) => svg.getBoundingClientRect().width > 200);
document.body.dataset.seen = JSON.stringify(seen);
</script></body>"##;

#[test]
fn slow_the_report_works_in_a_browser_without_console_errors() {
    let Some(chromium) = chromium() else { return };
    let place = tempfile::tempdir().unwrap();
    sweep(place.path(), "tree,hub");
    let out = place.path().join("out");
    // Make one run fail with a reason that contains HTML.
    let mut with_failure = common::records(&out);
    let attack = "<script>document.title = 'taken'</script>";
    let mut failed = with_failure.remove(0);
    failed.measured.status = Status::Crashed;
    failed.measured.reason = attack.to_owned();
    failed.measured.log = "runs/a b/log.txt".to_owned();
    common::write_csv(
        &out.join("sweep.csv"),
        &[with_failure.clone(), vec![failed]].concat(),
    );
    bench(&["plot", "out/sweep.csv"], place.path());

    let report = fs::read_to_string(out.join("report.html")).unwrap();
    let read = out.join("read.html");
    fs::write(&read, report.replace("</body>", READER)).unwrap();
    let (document, console) = opened(&chromium, &format!("file://{}", read.display()));
    assert_eq!(console, Vec::<String>::new());
    assert!(
        document.contains("data-ready")
            && document.contains("<title>tree, hub · simulated · ")
            && document.contains(" UTC – out</title>")
    );
    assert!(
        document.contains("&lt;script&gt;document.title"),
        "{document}"
    );

    let seen = between(&document, "data-seen=\"", "\"").replace("&quot;", "\"");
    let seen: serde_json::Value = serde_json::from_str(&seen).unwrap();
    let run = seen["run"].as_str().unwrap();
    let axis = Parameter::BatchTimeout;
    let row = with_failure
        .iter()
        .find(|row| names::run_name(&axis, &row.series(), "", &row.run) == run)
        .unwrap();
    assert!(
        seen["hover"]
            .as_str()
            .unwrap()
            .ends_with(&describe("", row)),
        "{seen}"
    );
    assert_eq!(
        (&seen["marked"], &seen["left"], &seen["scripts"]),
        (&1.into(), &true.into(), &2.into()),
        "{seen}"
    );
    let mut timeouts: Vec<u64> = common::records(&out)
        .iter()
        .map(|row| row.batch_timeout_ms().unwrap())
        .collect();
    timeouts.sort_unstable();
    let texts = |numbers: &[u64]| numbers.iter().map(u64::to_string).collect::<Vec<_>>();
    assert_eq!(seen["sorted"][0], serde_json::json!(texts(&timeouts)));
    timeouts.reverse();
    assert_eq!(seen["sorted"][1], serde_json::json!(texts(&timeouts)));
    assert_eq!(seen["sorted"][2][0], "hub");
    assert_eq!(seen["wider"], false, "the page scrolls sideways");
    // With lost messages, there is no breakdown of the latency.
    let mut drawn = vec![true; 11];
    // The second picture is the main plot's layout for a narrow screen.
    drawn[1] = false;
    assert_eq!(seen["drawn"], serde_json::json!(drawn));
}

#[test]
fn slow_a_report_suits_a_narrow_window_a_dark_screen_and_paper() {
    let Some(chromium) = chromium() else { return };
    let place = tempfile::tempdir().unwrap();
    let sweep =
        "sweep --engine simulated --batch-timeout 50,100,200,300,500,800 --seed 1 --out out";
    bench(&sweep.split(' ').collect::<Vec<_>>(), place.path());
    let report = fs::read_to_string(place.path().join("out/report.html")).unwrap();
    let columns = r##"<script>
        document.getElementById("figures").click();
        const table = document.querySelector("[aria-labelledby=figures] .wide");
        const isSeen = (cell) => cell.getBoundingClientRect().right <= table.getBoundingClientRect().right + 1;
        const seen = [...table.querySelectorAll("thead th")].filter(isSeen);
        document.body.dataset.seen = seen.map((cell) => cell.textContent).join(" ");
        </script></body>"##;
    let read = place.path().join("read.html");
    fs::write(&read, report.replace("</body>", columns)).unwrap();
    let [screen, paper] = ["screen.png", "paper.pdf"].map(|name| place.path().join(name));
    let flags = [
        "--window-size=1000,3000",
        // Dark mode.
        "--blink-settings=preferredColorScheme=0",
        &format!("--screenshot={}", screen.display()),
        &format!("--print-to-pdf={}", paper.display()),
    ];
    let (document, _) = opened_with(&chromium, &format!("file://{}", read.display()), &flags);
    assert!(between(&document, "data-seen=\"", "\"").ends_with(" correct 3d 3e"));

    // Plots cover most of the screenshot, so they must be dark, too.
    let screen = Pixmap::load_png(screen).unwrap();
    let light = screen
        .pixels()
        .iter()
        .filter(|pixel| pixel.green() > 128)
        .count();
    assert!(
        light * 10 < screen.pixels().len(),
        "{light} pixels are light"
    );

    let paper = fs::read(paper).unwrap();
    let pages = String::from_utf8_lossy(&paper)
        .matches("/Type /Page\n")
        .count();
    assert_eq!(pages, 8, "folded sections are printed, too");
}

#[test]
fn slow_the_timeout_and_both_latencies_are_on_the_screen_of_a_phone() {
    let Some(chromium) = chromium() else { return };
    let place = tempfile::tempdir().unwrap();
    let sweep = "sweep --engine simulated --batch-timeout 50,800 --seed 1 --no-plots --out out";
    bench(&sweep.split(' ').collect::<Vec<_>>(), place.path());
    let report = fs::read_to_string(place.path().join("out/report.html")).unwrap();
    // Chromium has no window as narrow as a phone.
    let columns = r##"<script>
        document.body.style.cssText = "width: 390px; margin: 0";
        const cells = [...document.querySelector("thead").querySelectorAll("th")];
        cells[0].scrollIntoView();
        const isSeen = (cell) => {
            const box = cell.getBoundingClientRect();
            return box.right <= 390 && document.elementFromPoint(box.right - 2, box.bottom - 4) === cell;
        };
        const seen = () => cells.filter(isSeen).map((cell) => cell.textContent).join(" ");
        document.body.dataset.seen = seen();
        cells[0].closest(".wide").scrollLeft = 1000;
        document.body.dataset.swiped = seen();
        </script></body>"##;
    let page = place.path().join("phone.html");
    fs::write(&page, report.replace("</body>", columns)).unwrap();
    let (document, _) = opened_with(
        &chromium,
        &format!("file://{}", page.display()),
        &["--window-size=500,900"],
    );
    let seen = between(&document, "data-seen=\"", "\"");
    assert!(
        ["timeout", "median", "max"]
            .iter()
            .all(|column| seen.contains(column)),
        "{seen}"
    );
    let swiped = between(&document, "data-swiped=\"", "\"");
    assert!(
        swiped.starts_with("series timeout") && swiped.ends_with("3e"),
        "{swiped}"
    );
}

#[test]
fn slow_a_plain_grid_opens_with_its_figure_its_table_and_its_equations() {
    let Some(chromium) = chromium() else { return };
    let place = tempfile::tempdir().unwrap();
    let sweep = "sweep --engine simulated --batch-timeout 100,300,500 --seed 1 --out out";
    bench(&sweep.split(' ').collect::<Vec<_>>(), place.path());
    let report = fs::read_to_string(place.path().join("out/report.html")).unwrap();
    assert_eq!(report.matches("intercept (ms)").count(), 1);

    let script = r#"<script>
        const box = (selector) => document.querySelector(selector).getBoundingClientRect();
        document.body.dataset.seen = box(".grid figure").width >= 0.99 * box("main").width
            && box(".grid figure").bottom <= box(".grid table").top
            && box(".grid table").bottom <= box(".equation").top
            && box(".equation").bottom <= box(".result").top;
        </script></body>"#;
    let page = place.path().join("page.html");
    fs::write(&page, report.replace("</body>", script)).unwrap();
    for size in ["--window-size=500,900", "--window-size=1366,768"] {
        let (document, _) = opened_with(&chromium, &format!("file://{}", page.display()), &[size]);
        assert_eq!(between(&document, "data-seen=\"", "\""), "true", "{size}");
    }
}

/// Returns the report of a stored sweep that has three versions.
fn report_with_versions(folder: &Path) -> String {
    let fixture = common::fixtures().join("sweeps/day-b1f6f35f");
    common::copy_folder(&fixture, &folder.join("results"));

    bench(&["plot", "results/mine"], folder);
    fs::read_to_string(folder.join("results/mine/report.html")).unwrap()
}

/// Opens `page` at the fragment `hash`, and returns the JSON that its script stores in `data-seen`.
fn observe(chromium: &Path, page: &str, hash: &str) -> serde_json::Value {
    let place = tempfile::tempdir().unwrap();
    let file = place.path().join("page.html");
    fs::write(&file, page).unwrap();

    let (document, console) = opened(chromium, &format!("file://{}{hash}", file.display()));
    assert_eq!(console, Vec::<String>::new());
    serde_json::from_str(&between(&document, "data-seen=\"", "\"").replace("&quot;", "\"")).unwrap()
}

#[test]
fn slow_a_click_on_a_point_marks_its_own_row_although_the_page_scrolls() {
    let Some(chromium) = chromium() else { return };
    let place = tempfile::tempdir().unwrap();
    let sweep = "sweep --engine simulated --node-count 3 --time-limit 4 --batch-timeout 400,600 --seed 1 --out out";
    bench(&sweep.split(' ').collect::<Vec<_>>(), place.path());
    let report = fs::read_to_string(place.path().join("out/report.html")).unwrap();
    let script = r#"<script>
        const spot = document.querySelector("circle[data-run]");
        const other = [...document.querySelectorAll("tr[data-run]")].find((row) => row.dataset.run !== spot.dataset.run);
        const point = (element, name, clientX) => element.dispatchEvent(new MouseEvent(name, { clientX, clientY: 50, bubbles: true }));
        const marked = () => document.querySelector("tr.on").dataset.run;
        point(spot, "click", 50);
        point(other, "pointerover", 50);
        const afterScrolling = marked() === spot.dataset.run;
        point(other, "pointerover", 90);
        document.body.dataset.seen = JSON.stringify([afterScrolling, marked() === other.dataset.run]);
        </script></body>"#;
    assert_eq!(
        observe(&chromium, &report.replace("</body>", script), ""),
        serde_json::json!([true, true])
    );
}

#[test]
fn a_report_without_a_correct_run_begins_with_the_failure() {
    let place = tempfile::tempdir().unwrap();
    let crashed = bench_data::examples::example(100, 1).with(|record| {
        record.measured.status = Status::Crashed;
        record.measured.reason = "n0 has crashed".to_owned();
    });
    common::write_csv(&place.path().join("sweep.csv"), &[crashed]);
    bench_cli()
        .args(["plot", "sweep.csv"])
        .current_dir(place.path())
        .output()
        .unwrap();

    let report = fs::read_to_string(place.path().join("report.html")).unwrap();
    assert!(
        between(&report, "<main>", "</p>").contains("n0 has crashed"),
        "{report}"
    );
}

#[test]
fn slow_links_plotted_runs_and_printing_open_folded_sections() {
    let Some(chromium) = chromium() else { return };
    let place = tempfile::tempdir().unwrap();
    sweep(place.path(), "hub");
    let report = fs::read_to_string(place.path().join("out/report.html")).unwrap();
    let script = r##"<script>
        function openSections() {
            return [...document.querySelectorAll("details[open] h2")].map((heading) => heading.id);
        }
        const seen = { loaded: openSections() };
        document.querySelector("nav a[href='#figures']").click();
        seen.linked = openSections();
        document.querySelector("circle[data-run]").dispatchEvent(new MouseEvent("click", { bubbles: true }));
        seen.clicked = openSections();
        dispatchEvent(new Event("beforeprint"));
        seen.foldedInPrint = document.querySelectorAll("details:not([open])").length;
        dispatchEvent(new Event("afterprint"));
        seen.printed = openSections();
        document.body.dataset.seen = JSON.stringify(seen);
        </script></body>"##;

    let seen = observe(&chromium, &report.replace("</body>", script), "#run");
    let expected = serde_json::json!({
        "loaded": ["run"],
        "linked": ["figures", "run"],
        "clicked": ["figures", "runs", "run"],
        "foldedInPrint": 0,
        "printed": ["figures", "runs", "run"],
    });
    assert_eq!(seen, expected);
}

#[test]
fn slow_the_figure_of_versions_is_legible_on_a_phone_and_a_laptop() {
    let Some(chromium) = chromium() else { return };
    let place = tempfile::tempdir().unwrap();
    let script = r##"<script>
        const layouts = [...document.querySelectorAll(".wide-layout, .narrow-layout")];
        const shown = layouts.filter((svg) => svg.checkVisibility());
        parent.document.body.dataset.seen = JSON.stringify({
            layouts: shown.map((svg) => svg.getAttribute("class")),
            scale: shown[0].getScreenCTM().a,
            scrollsSideways: document.documentElement.scrollWidth > innerWidth,
        });
        </script></body>"##;
    let report = report_with_versions(place.path()).replace("</body>", script);
    let escaped = report.replace('&', "&amp;").replace('"', "&quot;");

    for (width, layout) in [(390, "narrow-layout"), (1280, "wide-layout")] {
        // Chromium has no window as narrow as a phone, but media queries also apply to a frame.
        let page = format!(
            "<meta charset=utf-8><iframe width={width} height=9000 srcdoc=\"{escaped}\"></iframe>"
        );
        let seen = observe(&chromium, &page, "");

        assert_eq!(seen["layouts"], serde_json::json!([layout]));
        assert_eq!(seen["scrollsSideways"], false);
        // The smallest text in a row is drawn at 16 pixels.
        assert!(16.0 * seen["scale"].as_f64().unwrap() >= 13.0, "{seen}");
    }
}
