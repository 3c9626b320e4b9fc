//! `bench-cli serve`: shows tests and sweeps in a browser, including the progress of running sweeps.
//!
//! The server is read-only, and listens on localhost by default. [`files`] maps URLs to files, [`results`] decides
//! which of them are shown, [`sweeps`] finds the sweeps, and [`stored_runs`] the tests. [`report`] follows a running command.

mod files;
mod report;
mod results;
mod stored_runs;
mod sweeps;

use std::convert::Infallible;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use bench_evidence::options::usage::UsageError;
use bench_evidence::{outln, page};
use bench_report::formats::html::{index, served};
use clap::Args;
use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::header::HeaderValue;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode, header};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};

use self::files::{PAGE, TEXT};
use super::STORE;
use super::output::artifacts::REPORT;

/// How long the server waits for a request's headers.
const HEADER_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause after a failed `accept`, so that other connections can close and free file descriptors.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// Show sweeps and tests in a browser, also while they run
#[derive(Args, Clone, Debug)]
#[command(after_help = "Examples:
  bench-cli serve
  bench-cli serve results --bind 127.0.0.1:9000

The server hands out only the files of sweeps and tests, and changes nothing. Without DIR, it also shows the tests in ./store. Ctrl-C ends it.

Everyone who can reach the address can read those files. To look at a remote machine's sweeps, use an SSH tunnel:
  ssh -L 8080:127.0.0.1:8080 HOST

Exit status: 0 after Ctrl-C or SIGTERM; 1 if it cannot listen on the address; 2 if the flags are wrong or there is no such \
folder.")]
pub struct ServeArgs {
    /// The folder with the sweeps [default: results if there is one, else this folder]
    #[arg(value_name = "DIR")]
    folder: Option<PathBuf>,
    /// Address and port, or a port of this machine; port 0 takes a free one
    #[arg(long, value_name = "ADDRESS", value_parser = address, default_value = "127.0.0.1:8080")]
    bind: SocketAddr,
}

/// Parses `--bind`: a socket address, or a port on localhost.
fn address(text: &str) -> Result<SocketAddr, String> {
    let port = text.strip_prefix("localhost:").unwrap_or(text);
    match port.parse() {
        Ok(port) => Ok(SocketAddr::from((Ipv4Addr::LOCALHOST, port))),
        Err(_) => text
            .parse()
            .map_err(|_| "write it as 127.0.0.1:9000, or give a port, such as 9000".to_owned()),
    }
}

/// Serves the folder until SIGINT or SIGTERM.
pub fn run(args: &ServeArgs) -> anyhow::Result<ExitCode> {
    let site = Site {
        given: args.folder.clone(),
    };
    let folder = site.folder();
    ensure!(
        folder.is_dir(),
        UsageError::new(format!(
            "{} is not a folder; name the one that holds the sweeps",
            folder.display()
        ))
    );
    site.root()
        .with_context(|| format!("cannot read {}", folder.display()))?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    runtime.block_on(serve(args.bind, Arc::new(site)))?;
    Ok(ExitCode::SUCCESS)
}

/// The folder that is served.
#[derive(Debug)]
struct Site {
    /// The folder that the user has named. Without one, `./store` is served too, as `/store`.
    given: Option<PathBuf>,
}

async fn serve(bind: SocketAddr, site: Arc<Site>) -> anyhow::Result<()> {
    let ended = || "cannot handle signals";
    let mut interrupt = signal(SignalKind::interrupt()).with_context(ended)?;
    let mut terminate = signal(SignalKind::terminate()).with_context(ended)?;
    let listener = TcpListener::bind(bind).await.with_context(|| {
        format!("cannot listen on {bind}; choose another port with --bind, or any free one with --bind 0")
    })?;
    let address = listener.local_addr()?;
    let store = if site.store().is_some() {
        " and store"
    } else {
        ""
    };
    outln!(
        "serving {}{store} on http://{address}/ (Ctrl-C ends it)",
        site.folder().display()
    );
    loop {
        let stream = tokio::select! {
            _ = interrupt.recv() => return Ok(()),
            _ = terminate.recv() => return Ok(()),
            accepted = listener.accept() => match accepted {
                Ok((stream, _)) => stream,
                // The client disconnected, or file descriptors ran out. Keep serving.
                Err(error) => {
                    log::warn!("a connection failed: {error}");
                    tokio::time::sleep(ACCEPT_BACKOFF).await;
                    continue;
                }
            },
        };
        let site = Arc::clone(&site);
        tokio::spawn(async move {
            let service = service_fn(move |request| {
                let site = Arc::clone(&site);
                async move { Ok::<_, Infallible>(site.answer(&request, address).await) }
            });
            let mut connection = http1::Builder::new();
            connection
                .timer(TokioTimer::new())
                .header_read_timeout(HEADER_TIMEOUT);
            if let Err(error) = connection
                .serve_connection(TokioIo::new(stream), service)
                .await
            {
                log::info!("a connection ended: {error}");
            }
        });
    }
}

type HttpResponse = Response<Full<Bytes>>;

/// What a URL leads to.
enum Target {
    /// The report in this folder. A running command may not have written it yet.
    Report(PathBuf),
    Folder {
        root: PathBuf,
        folder: PathBuf,
    },
    File(PathBuf),
}

impl Site {
    /// Chooses the folder anew for each request, so that a sweep has the same address after a restart.
    fn folder(&self) -> &Path {
        let results = Some(Path::new("results")).filter(|results| results.is_dir());
        self.given.as_deref().or(results).unwrap_or(Path::new("."))
    }

    fn root(&self) -> std::io::Result<PathBuf> {
        self.folder().canonicalize()
    }

    /// Returns the canonical path of `./store`. The first test may create it after the server has started.
    fn store(&self) -> Option<PathBuf> {
        Path::new(STORE)
            .canonicalize()
            .ok()
            .filter(|store| self.given.is_none() && store.is_dir())
    }

    async fn answer(
        self: Arc<Self>,
        request: &Request<Incoming>,
        address: SocketAddr,
    ) -> HttpResponse {
        if ![Method::GET, Method::HEAD].contains(request.method()) {
            let mut answer = text(StatusCode::METHOD_NOT_ALLOWED, "this server only reads");
            answer
                .headers_mut()
                .insert(header::ALLOW, HeaderValue::from_static("GET, HEAD"));
            return answer;
        }
        // Prevent DNS rebinding, by which another site could reach this server under its own host name.
        let host = request
            .headers()
            .get(header::HOST)
            .and_then(|host| host.to_str().ok());
        if address.ip().is_loopback() && !host.is_some_and(is_local) {
            let remedy = format!(
                "this server answers to localhost only; open http://{address}/, or start it with --bind and an address that has \
                 this name"
            );
            return text(StatusCode::FORBIDDEN, &remedy);
        }
        let path = request.uri().path().to_owned();
        // File I/O blocks, so keep it off the async runtime's thread.
        let read = tokio::task::spawn_blocking(move || self.read(&path)).await;
        read.unwrap_or_else(|_| {
            text(
                StatusCode::INTERNAL_SERVER_ERROR,
                "this page could not be created",
            )
        })
    }

    fn read(&self, path: &str) -> HttpResponse {
        let Ok(root) = self.root() else {
            return text(StatusCode::NOT_FOUND, "the served folder is gone");
        };
        if path == "/" {
            return self.own_page(&root, path, &self.index(&root));
        }
        let answer = match self.locate(&root, path) {
            Some(Target::Report(folder)) => report::read(&folder).map(|report| {
                let mut answer = self.own_page(&root, path, &report.page);
                if let Some(Ok(etag)) = report.etag.map(HeaderValue::try_from) {
                    answer.headers_mut().insert(header::ETAG, etag);
                }
                answer
            }),
            Some(Target::Folder { root: top, folder }) => {
                files::listing(&top, &folder, path).map(|page| self.own_page(&root, path, &page))
            }
            Some(Target::File(file)) => self.file(&root, path, &file),
            None => return text(StatusCode::NOT_FOUND, "there is nothing here"),
        };
        answer.unwrap_or_else(|error| {
            text(
                StatusCode::NOT_FOUND,
                &format!("this cannot be read: {error}"),
            )
        })
    }

    /// Returns what the URL `path` leads to, if that may be shown.
    fn locate(&self, root: &Path, path: &str) -> Option<Target> {
        if let Some(folder) = path
            .strip_suffix(REPORT)
            .filter(|folder| folder.ends_with('/'))
            && let Some(folder) = files::find(root, folder)
            && (sweeps::is_running(&folder) || self.result_at(root, path).is_some())
        {
            return Some(Target::Report(folder));
        }

        let (root, found) = self.result_at(root, path)?;
        Some(if found.is_dir() {
            Target::Folder {
                root,
                folder: found,
            }
        } else {
            Target::File(found)
        })
    }

    /// Returns the file or folder of a sweep or test at the URL `path`, after the served folder that has it.
    fn result_at(&self, root: &Path, path: &str) -> Option<(PathBuf, PathBuf)> {
        let (root, found) = match files::find(root, path) {
            Some(found) => (root.to_owned(), found),
            None => {
                let below = path
                    .strip_prefix("/store")
                    .filter(|rest| rest.is_empty() || rest.starts_with('/'))?;
                let store = self.store()?;
                (store.parent()?.to_owned(), files::find(&store, below)?)
            }
        };
        results::is_result(&root, &found).then_some((root, found))
    }

    fn index(&self, root: &Path) -> String {
        let store = self.store().or_else(|| files::find(root, STORE));
        // The served folder may itself be a store.
        let stores = store
            .map(|store| ("store/", store))
            .into_iter()
            .chain([("", root.to_owned())]);
        let tests = stored_runs::newest(&stores.collect::<Vec<_>>());
        index::page(
            &self.folder().display().to_string(),
            sweeps::below(root),
            &tests,
        )
    }

    fn file(&self, root: &Path, path: &str, file: &Path) -> std::io::Result<HttpResponse> {
        let bytes = std::fs::read(file)?;
        let kind = files::content_type(file);
        // The sandbox would block the redirect.
        Ok(
            if kind == (PAGE, false) || bytes == page::redirect().as_bytes() {
                self.own_page(root, path, &String::from_utf8_lossy_owned(bytes))
            } else {
                respond(StatusCode::OK, kind, bytes)
            },
        )
    }

    /// Answers with a `page` that bench-cli has written. It may link to files that are not served, such as imported logs.
    fn own_page(&self, root: &Path, path: &str, page: &str) -> HttpResponse {
        let page = served::without_dead_links(page, |address| {
            let target = files::resolve(path, address);
            address.starts_with("https://") || target == "/" || self.locate(root, &target).is_some()
        });
        respond(StatusCode::OK, (PAGE, false), page.into_bytes())
    }
}

/// Returns whether a `Host` header names localhost or a loopback address.
fn is_local(host: &str) -> bool {
    let name = match host.rsplit_once(':') {
        Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => name,
        _ => host,
    };
    name.eq_ignore_ascii_case("localhost")
        || name
            .trim_matches(['[', ']'])
            .parse::<std::net::IpAddr>()
            .is_ok_and(|ip| ip.is_loopback())
}

fn text(status: StatusCode, text: &str) -> HttpResponse {
    respond(status, (TEXT, false), format!("{text}\n").into_bytes())
}

/// Builds a response. Untrusted content, which may contain a node's scripts, gets a sandboxing policy.
fn respond(
    status: StatusCode,
    (kind, is_untrusted): (&'static str, bool),
    bytes: Vec<u8>,
) -> HttpResponse {
    let mut answer = Response::new(Full::new(Bytes::from(bytes)));
    *answer.status_mut() = status;
    let headers = answer.headers_mut();
    let mut set = |name, value| headers.insert(name, HeaderValue::from_static(value));
    set(header::CONTENT_TYPE, kind);
    set(header::X_CONTENT_TYPE_OPTIONS, "nosniff");
    set(header::REFERRER_POLICY, "no-referrer");
    // Disable caching, because a running sweep keeps rewriting its files.
    set(header::CACHE_CONTROL, "no-cache");
    if is_untrusted {
        let policy = "default-src 'none'; style-src 'unsafe-inline'; img-src 'self' data:; sandbox";
        set(header::CONTENT_SECURITY_POLICY, policy);
    }
    answer
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_may_be_a_port_of_this_machine() {
        for text in ["9000", "localhost:9000", "127.0.0.1:9000"] {
            assert_eq!(
                address(text).unwrap().to_string(),
                "127.0.0.1:9000",
                "{text}"
            );
        }
        assert_eq!(address("[::1]:80").unwrap().to_string(), "[::1]:80");
        for text in ["", "example.org:80", "70000", "127.0.0.1"] {
            assert!(address(text).unwrap_err().contains("9000"), "{text}");
        }
    }

    #[test]
    fn only_this_machine_s_names_are_local() {
        for host in [
            "localhost",
            "localhost:8080",
            "127.0.0.1:8080",
            "127.1.2.3",
            "[::1]:8080",
        ] {
            assert!(is_local(host), "{host}");
        }
        for host in [
            "example.org",
            "localhost.example.org:80",
            "127.0.0.1.example.org",
            "192.0.2.1:8080",
            "",
        ] {
            assert!(!is_local(host), "{host}");
        }
    }
}
