//! Reads `net-journal/`, in which Maelstrom stores all messages of a run, into a [`Journal`].
//!
//! Each thread of Maelstrom writes a file, with an event for each message that it sent or received. [`fressian`]
//! decodes the files, this module joins their events to messages, and [`align`] relates those to the history.

mod align;
mod fressian;

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;
use std::sync::Arc;

use bench_harness::edn;
use bench_harness::history::History;
use rustc_hash::FxHashMap;

use self::fressian::Decoder;
use super::journal::{Journal, MAX_BYTES};
use super::maelstrom_log;
use crate::{listing, optional_file, text};

pub(super) const FOLDER: &str = "net-journal";

/// Why a run has no journal. The text is a clause that can follow "since".
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JournalError {
    #[error("Maelstrom stored no {FOLDER}")]
    Missing,
    #[error("{FOLDER} is empty")]
    Empty,
    #[error("{FOLDER} is incomplete")]
    Incomplete,
    #[error("{FOLDER} has more than {} MB of messages", MAX_BYTES >> 20)]
    TooLarge,
    #[error("{0} is damaged, or not in the format of Maelstrom 0.2.1 to 0.2.4")]
    Unknown(String),
    #[error("{0} cannot be read: {1}")]
    Unreadable(String, io::ErrorKind),
}

/// Reads the messages of the run in `folder`, and gives `history` the names of the nodes.
///
/// # Errors
/// Unless all messages can be read: a part of them would suggest that the others were never sent.
pub fn read(folder: &Path, history: &mut History) -> Result<Journal, JournalError> {
    let mut journal = Recording::read(folder)?.into_journal(history)?;
    if !maelstrom_log::refusals(folder, history).is_empty() {
        journal.stop_reading();
    }
    Ok(journal)
}

/// Like [`read`], for the contents of the files.
///
/// # Errors
/// As for [`read`].
pub fn decode(files: &[&[u8]], history: &mut History) -> Result<Journal, JournalError> {
    Recording::from_files(files.iter().map(|&file| (FOLDER.to_owned(), Ok(file))))?
        .into_journal(history)
}

/// A message with Maelstrom's names and times.
struct Message {
    id: i64,
    /// Indices into [`Recording::names`].
    src: usize,
    dest: usize,
    sent: i64,
    received: Option<i64>,
    body: Arc<str>,
}

/// All messages of a run, of which there is at least one.
pub(super) struct Recording {
    names: Vec<String>,
    /// In the order sent.
    messages: Vec<Message>,
}

impl Recording {
    pub(super) fn read(run: &Path) -> Result<Recording, JournalError> {
        let folder = run.join(FOLDER);
        if !folder.is_dir() {
            return Err(JournalError::Missing);
        }
        let mut paths = listing::paths(&folder);
        paths
            .retain(|path| path.extension().is_some_and(|end| end == "fressian") && path.is_file());
        paths.sort();
        let size: u64 = paths
            .iter()
            .flat_map(|path| path.metadata())
            .map(|file| file.len())
            .sum();
        if size > MAX_BYTES as u64 {
            return Err(JournalError::TooLarge);
        }
        let name = |path: &Path| path.strip_prefix(run).unwrap_or(path).display().to_string();
        let files = paths
            .iter()
            .map(|path| (name(path), File::open(path).map(BufReader::new)));
        let recording = Recording::from_files(files)?;
        // The ids of the events do not show whether the last ones are missing.
        if sent_according_to_results(run).is_some_and(|sent| sent > recording.messages.len() as i64)
        {
            return Err(JournalError::Incomplete);
        }
        Ok(recording)
    }

    /// Returns whether anyone but Maelstrom's clients, whose names begin with `c`, has sent a message.
    pub(super) fn has_message_of_node(&self) -> bool {
        (self.messages.iter()).any(|message| !self.names[message.src].starts_with('c'))
    }

    fn from_files<R: BufRead>(
        files: impl Iterator<Item = (String, io::Result<R>)>,
    ) -> Result<Recording, JournalError> {
        let mut events = Events::default();
        // Both events of a message hold its body.
        let mut room = 2 * MAX_BYTES;
        for (name, file) in files {
            let added = file
                .map_err(Into::into)
                .and_then(|file| events.add(Decoder::new(file, &mut room)));
            added.map_err(|error| match error {
                fressian::Error::Cut => JournalError::Incomplete,
                fressian::Error::TooLarge => JournalError::TooLarge,
                fressian::Error::Unknown => JournalError::Unknown(name),
                fressian::Error::Io(error) => JournalError::Unreadable(name, error.kind()),
            })?;
        }
        events.join()
    }
}

fn sent_according_to_results(run: &Path) -> Option<i64> {
    let path = run.join("results.edn");
    let content = optional_file::read(&path, text::read_lossy)?;
    let results = optional_file::parsed(&path, edn::parse(&content))?;
    results.at(&[":net", ":all", ":send-count"])?.as_int()
}

/// The events of the files so far.
#[derive(Default)]
struct Events {
    /// The index of each sender and receiver, by its name as JSON.
    names: FxHashMap<String, usize>,
    sends: Vec<Message>,
    /// The id of each received message, and the time.
    receipts: Vec<(i64, i64)>,
    last_id: i64,
}

impl Events {
    fn add(&mut self, mut file: Decoder<'_, impl BufRead>) -> Result<(), fressian::Error> {
        while let Some(event) = file.event()? {
            self.last_id = self.last_id.max(event.id);
            if event.is_send {
                let (src, dest) = (self.index(event.src), self.index(event.dest));
                let (id, sent, body) = (event.message, event.time, event.body.into());
                self.sends.push(Message {
                    id,
                    src,
                    dest,
                    sent,
                    received: None,
                    body,
                });
            } else {
                self.receipts.push((event.message, event.time));
            }
        }
        Ok(())
    }

    fn index(&mut self, name: &str) -> usize {
        let next = self.names.len();
        self.names
            .get(name)
            .copied()
            .unwrap_or_else(|| *self.names.entry(name.to_owned()).or_insert(next))
    }

    fn join(self) -> Result<Recording, JournalError> {
        let Events {
            names: indices,
            sends: mut messages,
            receipts,
            last_id,
        } = self;
        match messages.len() + receipts.len() {
            0 => return Err(JournalError::Empty),
            count if count as i64 <= last_id => return Err(JournalError::Incomplete),
            _ => {}
        }
        messages.sort_unstable_by_key(|message| message.id);
        for (id, time) in receipts {
            let index = messages.binary_search_by_key(&id, |message| message.id);
            messages[index.map_err(|_| JournalError::Incomplete)?].received = Some(time);
        }
        messages.sort_unstable_by_key(|message| (message.sent, message.id));
        let mut names = vec![String::new(); indices.len()];
        for (json, index) in indices {
            names[index] = serde_json::from_str(&json).unwrap_or(json);
        }
        Ok(Recording { names, messages })
    }
}
