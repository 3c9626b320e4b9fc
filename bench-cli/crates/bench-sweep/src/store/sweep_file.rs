//! `sweep.toml`, which is read in one go, and parsed part by part.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use anyhow::{Context as _, ensure};
use bench_data::spec::SweepSpec;
use bench_data::spec::description::Description;
use bench_evidence::options::engine::EngineKind;
use bench_evidence::text;
use bench_source::NodeFiles;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::attempts_table::{AttemptsTable, InSpecFile};
use super::{Index, upgrade};

/// The text of a `sweep.toml`. A damaged part is an error only for those who ask for it, so that the rest still opens.
/// Each error is also logged, since many callers do without the part.
#[derive(Debug, Default)]
pub(crate) struct SweepFile {
    path: PathBuf,
    /// `None` if there is no such file.
    text: Option<Result<String, String>>,
    heading: Heading,
    description: OnceLock<Description>,
    spec: OnceLock<SweepSpec>,
    attempts: OnceLock<Option<AttemptsTable>>,
    index: OnceLock<Option<Index>>,
    node_files: OnceLock<Option<NodeFiles>>,
}

/// The keys that every reader needs first.
#[derive(Debug, Default, Deserialize)]
struct Heading {
    format: Option<u32>,
    /// A later format may give it another type, which must not hide the number.
    node_digest: Option<toml::Value>,
}

/// Reads what a `sweep.toml` describes, for `--spec`.
///
/// # Errors
/// If the file is unreadable or invalid; a parse error names the line.
pub fn read_description(path: &Path) -> anyhow::Result<Description> {
    let text = read_text(path)?;
    SweepFile::new(path, text)?.parse_description()
}

impl SweepFile {
    /// Reads the file at `path`, which need not exist.
    ///
    /// # Errors
    /// If it has the format of a later release.
    pub(super) fn read(path: &Path) -> anyhow::Result<SweepFile> {
        let text = match path.exists().then(|| read_text(path)) {
            Some(Ok(text)) => return SweepFile::new(path, text),
            Some(Err(error)) => Some(Err(format!("{error:#}"))),
            None => None,
        };
        Ok(SweepFile {
            path: path.to_owned(),
            text,
            ..SweepFile::default()
        })
    }

    /// Like [`SweepFile::read`], for a file whose `text` is known.
    pub(super) fn new(path: &Path, text: String) -> anyhow::Result<SweepFile> {
        // Whoever parses the rest reports any damage.
        let heading: Heading = toml::from_str(&text).unwrap_or_default();
        upgrade::ensure_known(heading.format, path)
            .inspect_err(|error| log::debug!("{error:#}"))?;
        Ok(SweepFile {
            path: path.to_owned(),
            text: Some(Ok(text)),
            heading,
            ..SweepFile::default()
        })
    }

    pub(super) fn exists(&self) -> bool {
        self.text.is_some()
    }

    /// Returns the text, which is empty if there is no file.
    pub(super) fn text(&self) -> anyhow::Result<&str> {
        match &self.text {
            None => Ok(""),
            Some(Ok(text)) => Ok(text),
            Some(Err(problem)) => anyhow::bail!("{problem}"),
        }
    }

    pub(super) fn format(&self) -> Option<u32> {
        self.heading.format
    }

    /// Returns the [key of the node](super::origin::Origin::node_digest), if the file repeats it.
    pub(super) fn node_digest(&self) -> Option<&str> {
        self.heading.node_digest.as_ref()?.as_str()
    }

    /// Returns all that the file stores about how to make its runs, to be laid under a command's flags.
    pub(super) fn description(&self) -> anyhow::Result<Option<&Description>> {
        if !self.exists() {
            return Ok(None);
        }
        get_or_read(&self.description, || self.parse_description())
            .inspect_err(|error| log::debug!("{error:#}"))
            .map(Some)
    }

    fn parse_description(&self) -> anyhow::Result<Description> {
        let description = match self.format() {
            Some(_) => Description::from_toml(self.text()?),
            None => upgrade::description::parse(self.text()?),
        };
        description.with_context(|| self.describes_no_sweep())
    }

    pub(super) fn spec(&self) -> anyhow::Result<Option<&SweepSpec>> {
        let Some(description) = self.description()? else {
            return Ok(None);
        };
        let spec = get_or_read(&self.spec, || {
            // A stored spec is complete, so the default engine and seed are never used.
            let spec = description.file.clone().resolve(EngineKind::Embedded, 0);
            spec.with_context(|| self.describes_no_sweep())
        });
        spec.inspect_err(|error| log::debug!("{error:#}")).map(Some)
    }

    fn describes_no_sweep(&self) -> String {
        format!("{} does not describe a sweep", self.path.display())
    }

    /// Returns the table `[attempts]`.
    pub(super) fn attempts_table(&self) -> anyhow::Result<Option<&AttemptsTable>> {
        let table = get_or_read(&self.attempts, || {
            Ok(self.parse::<InSpecFile<AttemptsTable>>()?.attempts)
        });
        Ok(table?.as_ref())
    }

    /// Returns the table `[attempts.record]`, even if the rest of `[attempts]` is damaged.
    pub(super) fn index(&self) -> Option<&Index> {
        #[derive(Deserialize)]
        struct Attempts {
            record: Option<Index>,
        }
        let index = self.index.get_or_init(|| {
            let index = self.parse::<InSpecFile<Attempts>>().ok()?.attempts?.record;
            index.filter(Index::stays_inside_folder)
        });
        index.as_ref()
    }

    /// Returns the table `[node_files]`.
    pub(super) fn node_files(&self) -> Option<&NodeFiles> {
        #[derive(Deserialize)]
        struct Tables {
            node_files: Option<NodeFiles>,
        }
        let files = self.node_files.get_or_init(|| {
            let mut files = self.parse::<Tables>().ok()?.node_files?;
            // A sweep stores no absolute name here, so one must not make it read a file of this machine.
            let _ = files.split_off(Path::is_absolute);
            Some(files)
        });
        files.as_ref()
    }

    pub(super) fn parse<T: DeserializeOwned>(&self) -> anyhow::Result<T> {
        toml::from_str(self.text()?)
            .with_context(|| format!("{} cannot be read", self.path.display()))
            .inspect_err(|error| log::debug!("{error:#}"))
    }
}

/// Returns the value of `cell`, and reads it the first time. An error is not kept.
pub(super) fn get_or_read<T>(
    cell: &OnceLock<T>,
    read: impl FnOnce() -> anyhow::Result<T>,
) -> anyhow::Result<&T> {
    if let Some(value) = cell.get() {
        return Ok(value);
    }
    let value = read()?;
    Ok(cell.get_or_init(|| value))
}

fn read_text(path: &Path) -> anyhow::Result<String> {
    ensure!(
        text::beginning_if_large(path).is_none_or(|beginning| begins_as_toml(&beginning)),
        "{} does not describe a sweep, since it does not begin as TOML; name a sweep's folder or its sweep.toml",
        path.display()
    );
    text::read(path).with_context(|| format!("cannot read {}", path.display()))
}

/// Returns whether the first entry of `text` is the header of a table, or has a key. Its value may go on for lines.
fn begins_as_toml(text: &str) -> bool {
    text::first_entry(text).is_some_and(|line| {
        let entry = match line.split_once('=') {
            Some((key, _)) => format!("{key}= 0"),
            None => line.to_owned(),
        };
        toml::from_str::<toml::Table>(&entry).is_ok()
    })
}
