//! `bench-cli serve`: read-only HTTP access to the sweeps in a folder, and to nothing outside it.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

mod following;
mod links;
#[cfg(simulated)]
mod searches;

use crate::common::browser::{chromium, opened};
use crate::common::{Place, bench_cli, stderr};

/// A `bench-cli serve` process, which is killed on drop.
struct Server {
    process: Child,
    port: u16,
}

impl Server {
    fn start(folder: &Path) -> Server {
        Server::spawn(bench_cli().arg("serve").arg(folder))
    }

    fn spawn(serve: &mut std::process::Command) -> Server {
        let mut process = serve
            .args(["--bind", "127.0.0.1:0"])
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut line = String::new();
        BufReader::new(process.stdout.as_mut().unwrap())
            .read_line(&mut line)
            .unwrap();
        let port = line
            .split("127.0.0.1:")
            .nth(1)
            .unwrap()
            .split('/')
            .next()
            .unwrap();
        Server {
            port: port.parse().unwrap(),
            process,
        }
    }

    /// Sends a raw HTTP request, and returns the raw response.
    fn raw(&self, request: &str) -> String {
        let mut stream = TcpStream::connect(("127.0.0.1", self.port)).unwrap();
        stream
            .set_read_timeout(Some(Duration::from_secs(120)))
            .unwrap();
        stream.write_all(request.as_bytes()).unwrap();
        let mut answer = Vec::new();
        stream.read_to_end(&mut answer).unwrap();
        String::from_utf8_lossy(&answer).into_owned()
    }

    fn request(&self, method: &str, path: &str, host: &str) -> String {
        self.raw(&format!(
            "{method} {path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n"
        ))
    }

    fn get(&self, path: &str) -> String {
        self.request("GET", path, "localhost")
    }

    /// Polls `path` until the page contains `text`.
    fn wait_for(&self, path: &str, text: &str) -> String {
        let begin = Instant::now();
        loop {
            let page = self.get(path);
            if page.contains(text) {
                return page;
            }
            assert!(begin.elapsed() < Duration::from_secs(120), "{page}");
            std::thread::sleep(Duration::from_millis(100));
        }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn status(answer: &str) -> u16 {
    answer
        .split(' ')
        .nth(1)
        .unwrap_or_default()
        .parse()
        .unwrap_or_default()
}

/// Creates a folder with two sweeps: a simulated one, and one by the fake Maelstrom, whose runs have logs.
fn served() -> Place {
    let place = Place::with_plots();
    let simulated = [
        "sweep",
        "--engine",
        "simulated",
        "--out",
        "all/virtual",
        "--batch-timeout",
        "50,100,200",
    ];
    let output = place
        .bench(&simulated)
        .args(["--runs", "2", "--time-limit", "2s", "-q"])
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    let mut real = place.sweep(&[
        "--batch-timeout",
        "50,200",
        "--runs",
        "1",
        "--out",
        "all/deep/real",
    ]);
    let output = real.env("FAKE_50", "crash").output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{}", stderr(&output));
    place
}

#[test]
fn tests_are_listed_with_their_verdicts_and_pages() {
    let place = Place::new();
    fs::create_dir(place.path("results")).unwrap();
    fs::write(place.path("notes.txt"), "private").unwrap();
    place
        .bench(&[
            "test",
            "-w",
            "echo",
            "--node-count",
            "1",
            "--bin",
            "/usr/bin/false",
        ])
        .output()
        .unwrap();
    let old = "echo/20200102T030405.000+0000";
    fs::create_dir(place.path(&format!("store/{old}"))).unwrap();
    for (file, text) in [
        ("results.edn", "{:valid? true}"),
        ("history.edn", ""),
        ("run.html", "the page"),
    ] {
        fs::write(place.path(&format!("store/{old}/{file}")), text).unwrap();
    }
    for (args, prefix) in [(&["serve"][..], "store/"), (&["serve", "store"], "")] {
        let server = Server::spawn(&mut place.bench(args));
        let index = server.get("/");
        let page = format!("/{prefix}{}/run.html", old.replace('+', "%2B"));
        let at = |text: &str| {
            index
                .find(text)
                .unwrap_or_else(|| panic!("{text}\n{index}"))
        };
        assert!(
            at("2 test runs") < at(">Test failed: ")
                && at(">Test failed: ") < at("2020-01-02 03:04:05")
        );
        at(&format!("href=\".{page}\">Test passed.<"));
        assert!(server.get(&page).ends_with("the page"));
        assert_eq!(status(&server.get("/notes.txt")), 404);
    }
}

#[test]
fn slow_sweeps_are_served_read_only_and_nothing_else_is() {
    let place = served();
    fs::write(place.path("secret.txt"), "secret").unwrap();
    std::os::unix::fs::symlink(place.path("secret.txt"), place.path("all/link.txt")).unwrap();
    let server = Server::start(&place.path("all"));
    let index = server.get("/");
    assert_eq!(status(&index), 200);
    for part in [
        "content-type: text/html; charset=utf-8",
        "x-content-type-options: nosniff",
        "<a href=\"./virtual/report.html\">virtual</a>",
        "<a href=\"./deep/real/report.html\">deep/real</a>",
        "6 runs: 6 correct",
        "1 failed</span>",
    ] {
        assert!(index.contains(part), "{part}\n{index}");
    }
    assert!(
        server
            .get("/virtual/report.html")
            .contains("<h2 id=\"frontier\">")
    );
    assert!(
        server
            .get("/virtual/sweep.csv")
            .contains("\r\n\r\nengine,strategy,")
    );
    assert!(
        server
            .get("/virtual/frontier.png")
            .contains("content-type: image/png")
    );
    // The report links to each run's log, and to its store through a symlink within the folder.
    let report = server.get("/deep/real/report.html");
    assert!(
        report.contains("href=\"./runs/cat-50ms-r1/log.txt\""),
        "{report}"
    );
    assert!(
        server
            .get("/deep/real/runs/cat-50ms-r1/log.txt")
            .contains("This run is not ok (crashed): ")
    );
    assert!(
        server
            .get("/deep/real/runs/cat-200ms-r1/store/latest/results.edn")
            .contains(":valid?")
    );
    assert!(
        server
            .get("/deep/real/runs")
            .contains("<a href=\"./runs/cat-50ms-r1/\">")
    );
    let drawing = server.get("/virtual/frontier.svg");
    assert!(
        drawing.contains("content-security-policy: default-src 'none'")
            && drawing.contains("sandbox")
    );

    for path in [
        "/../secret.txt",
        "/%2e%2e/secret.txt",
        "/virtual/..%2f..%2fsecret.txt",
        "/link.txt",
        "/nothing",
    ] {
        let answer = server.get(path);
        assert!(
            status(&answer) == 404 && !answer.contains("\r\n\r\nsecret"),
            "{path}: {answer}"
        );
    }
    for method in ["POST", "PUT", "DELETE", "PATCH", "OPTIONS"] {
        assert_eq!(
            status(&server.request(method, "/", "localhost")),
            405,
            "{method}"
        );
    }
    let head = server.request("HEAD", "/", "localhost");
    assert!(status(&head) == 200 && head.ends_with("\r\n\r\n"), "{head}");
    // A foreign `Host` header is refused, which prevents DNS rebinding.
    assert_eq!(status(&server.request("GET", "/", "evil.example:80")), 403);
    // Malformed requests do not stop the server.
    for garbage in [
        "\r\n\r\n",
        "GET\r\n\r\n",
        "\0\0\0\0\r\n\r\n",
        "GET / HTTP/9.9\r\n\r\n",
    ] {
        server.raw(garbage);
    }
    assert_eq!(status(&server.get("/")), 200);
}

#[test]
fn slow_a_running_sweep_shows_its_progress_until_it_is_killed() {
    let place = Place::with_plots();
    fs::create_dir(place.path("all")).unwrap();
    let server = Server::start(&place.path("all"));
    assert!(server.get("/").contains("There is no sweep here yet"));
    let mut sweep = place.sweep(&[
        "--batch-timeout",
        "50,100",
        "--runs",
        "1",
        "--out",
        "all/live",
        "-q",
    ]);
    // The first run ends at once, the second never does.
    sweep
        .env("FAKE_100", "hang")
        .env("FAKE_STARTED", place.path("started"))
        .stdout(Stdio::null());
    let mut sweep = sweep.spawn().unwrap();
    let seen = server.wait_for("/", "running: 1 of 2 runs");
    assert!(seen.contains("<progress value=\"1\" max=\"2\">"), "{seen}");
    // The report is written a moment after the row.
    let report = server.wait_for("/live/report.html", "running: 1 of 2 runs");
    assert!(report.contains("http-equiv=\"refresh\""), "{report}");
    assert_position_and_focus_outlive_a_reload(&place, &report);
    rustix::process::kill_process(
        rustix::process::Pid::from_child(&sweep),
        rustix::process::Signal::KILL,
    )
    .unwrap();
    sweep.wait().unwrap();
    server.wait_for("/live/report.html", "unfinished: 1 of 2 runs");
    let index = server.get("/");
    assert!(index.contains("1 run: 1 correct, 1 not run yet"), "{index}");
    assert!(
        !server
            .get("/live/report.html")
            .contains("http-equiv=\"refresh\"")
    );
}

#[test]
#[cfg(simulated)]
fn slow_a_sweep_is_never_shown_as_stopped_while_it_builds_or_draws() {
    let place = Place::with_plots();
    fs::create_dir(place.path("code")).unwrap();
    let node = format!(
        "#!/bin/sh\nWAIT_MS=100\nBATCH_TIMEOUT_MS=$WAIT_MS exec {}\n",
        crate::common::built_node().display()
    );
    crate::common::program(&place.path("code/node.sh"), &node);
    let server = Server::start(place.0.path());
    let flags = "sweep --source . --bin node --vary batch_timeout=WAIT_MS --engine simulated --node-count 2 --rate 20 \
                 --time-limit 3 --max-latency 500 --seed 1 -q --out ../live";
    let mut sweep = place.bench(&Vec::from_iter(flags.split_whitespace()));
    sweep
        .args(["--build", "sleep 0.4; cp node.sh node"])
        .current_dir(place.path("code"));
    let mut sweep = sweep.stdout(Stdio::null()).spawn().unwrap();

    let mut seen_running = false;
    loop {
        let pages = server.get("/") + &server.get("/live/report.html");
        if let Some(status) = sweep.try_wait().unwrap() {
            assert!(status.success() && seen_running);
            break;
        }
        assert!(!pages.contains("stopped"), "{pages}");
        seen_running |= pages.contains("running: ");
        std::thread::sleep(Duration::from_millis(50));
    }
}

#[test]
fn an_address_or_folder_that_cannot_be_served_is_named() {
    let place = Place::with_plots();
    let serve = |args: &[&str]| {
        let output = place.bench(&[&["serve"], args].concat()).output().unwrap();
        (output.status.code(), stderr(&output))
    };
    let (code, said) = serve(&["nowhere"]);
    assert!(
        code == Some(2) && said.contains("nowhere is not a folder"),
        "{said}"
    );
    assert_eq!(serve(&["--bind", "here"]).0, Some(2));
    let server = Server::start(place.0.path());
    let (code, said) = serve(&["--bind", &format!("127.0.0.1:{}", server.port)]);
    assert!(
        code == Some(1) && said.contains("choose another port with --bind"),
        "{said}"
    );
}

#[test]
fn slow_the_index_and_a_report_open_in_a_browser_without_console_errors() {
    let Some(chromium) = chromium() else { return };
    let place = served();
    let server = Server::start(&place.path("all"));
    assert_eq!(status(&server.request("GET", "/", "LOCALHOST:80")), 200);
    assert!(
        server
            .request("GET", "/", "example.org")
            .contains("open http://127.0.0.1:")
    );
    for (path, part) in [
        ("/", "<h1>Sweeps in "),
        ("/virtual/report.html", "data-ready"),
        ("/deep/real/report.html", "data-ready"),
        ("/virtual/frontier.svg", "<svg"),
    ] {
        let (document, console) = opened(
            &chromium,
            &format!("http://127.0.0.1:{}{path}", server.port),
        );
        assert_eq!(console, Vec::<String>::new(), "{path}");
        assert!(document.contains(part), "{path}: {document}");
    }
}

#[cfg(simulated)]
#[test]
fn slow_a_search_is_one_card_and_a_later_test_is_listed() {
    let Some(chromium) = chromium() else { return };
    let place = Place::new();
    let server = Server::spawn(&mut place.bench(&["serve"]));
    let prelude = "BATCH_MS=100";
    crate::common::scripts::write_shell_node(
        &place.path("node"),
        prelude,
        &crate::common::built_node(),
        "--batch-timeout ${BATCH_MS}ms",
    );
    for command in [
        "sweep --source node --vary BATCH_MS --challenge 3e --answer-only --engine simulated --node-count 3 --rate 30 --time-limit 6 --seed 1 --name mine",
        "test -w broadcast --bin ./node --node-count 2 --time-limit 2 --seed 1",
    ] {
        let output = place
            .bench(&command.split(' ').collect::<Vec<_>>())
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", stderr(&output));
    }

    let open = |path: &str| {
        opened(
            &chromium,
            &format!("http://127.0.0.1:{}/{path}", server.port),
        )
        .0
    };
    let index = open("");
    assert_eq!(index.matches("<article>").count(), 1, "{index}");
    assert!(
        index.contains("1 test run")
            && !index.contains("not run yet")
            && !index.contains("running"),
        "{index}"
    );
    assert!(
        index.contains("http-equiv=\"refresh\" content=\"20\""),
        "nothing runs"
    );
    // The address is the one that a server gives which starts now.
    assert!(index.contains("href=\"./mine/report.html\""), "{index}");
    assert!(open("mine/report.html").contains("all sweeps and tests"));
    assert!(
        !server
            .get("/store/latest/timeline.html")
            .contains("sandbox")
    );
}

/// Swipes a table of the page in `answer`, leaves the page, and runs its script again. A real reload would keep Chromium from
/// printing the page.
fn assert_position_and_focus_outlive_a_reload(place: &Place, answer: &str) {
    let Some(chromium) = chromium() else { return };
    let swipe = r#"<style>.wide { width: 200px }</style><script>
        const table = document.querySelector(".wide");
        table.scrollLeft = 40;
        document.querySelector("footer a").focus();
        dispatchEvent(new Event("pagehide"));
        table.scrollLeft = 0;
        document.activeElement.blur();
        const again = document.createElement("script");
        again.textContent = document.currentScript.previousElementSibling.previousElementSibling.textContent;
        document.body.append(again);
        document.body.dataset.kept = `${table.scrollLeft} ${document.activeElement.textContent}`;
        </script></body>"#;
    let (_, text) = answer.split_once("\r\n\r\n").unwrap();
    let page = place.path("page.html");
    fs::write(&page, text.replacen("</body>", swipe, 1)).unwrap();

    let (document, _) = opened(&chromium, &format!("file://{}", page.display()));
    assert!(
        document.contains(r#"data-kept="40 sweep.csv""#),
        "{document}"
    );
}
