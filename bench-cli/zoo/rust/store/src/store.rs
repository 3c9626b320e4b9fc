//! A single server for txn-list-append, with a write-ahead log, group commit
//! and snapshots.

use crate::node::{Node, Reply, Server, NOT_SUPPORTED};
use crate::{bug, disk};
use serde_json::{json, Value};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;
use std::sync::{Arc, Condvar, Mutex};
use std::thread;
use std::time::Duration;

const COMPACT_EVERY: Duration = Duration::from_millis(400);

#[derive(Default)]
struct Db {
    lists: BTreeMap<String, Vec<Value>>,
    /// The number of the last transaction that wrote.
    seq: u64,
}

impl Db {
    /// Runs a transaction and fills in its reads.
    fn apply(&mut self, txn: &mut Value) {
        for op in txn.as_array_mut().unwrap() {
            let key = op[1].to_string();
            if op[0] == "append" {
                self.lists.entry(key).or_default().push(op[2].clone());
            } else {
                op[2] = json!(self.lists.get(&key));
            }
        }
    }
}

/// How far the log has come.
struct Wal {
    written: u64,
    durable: u64,
}

/// The order of locks is `db`, then `wal`.
pub struct Store {
    db: Mutex<Db>,
    wal: Mutex<Wal>,
    dirty: Condvar,
    synced: Condvar,
    log: Option<File>,
    snapshot: Option<PathBuf>,
}

impl Server for Store {
    fn start(node: Arc<Node>) -> Arc<Self> {
        let mut db = Db::default();
        let snapshot = disk::path(&node.id, "snapshot");
        if let Some(path) = snapshot.as_ref().filter(|path| path.exists()) {
            (db.seq, db.lists) = serde_json::from_slice(&fs::read(path).unwrap()).unwrap();
        }
        let (log, records) = disk::path(&node.id, "wal")
            .map(|path| disk::open_log(&path))
            .unzip();
        for mut record in records.unwrap_or_default() {
            let seq = record["seq"].as_u64().unwrap();
            if seq > db.seq || bug("store-replay-twice") {
                db.apply(&mut record["txn"]);
                db.seq = seq;
            }
        }
        let store = Arc::new(Store {
            wal: Mutex::new(Wal {
                written: db.seq,
                durable: db.seq,
            }),
            db: Mutex::new(db),
            dirty: Condvar::new(),
            synced: Condvar::new(),
            log,
            snapshot,
        });
        let (flusher, compactor) = (store.clone(), store.clone());
        thread::spawn(move || loop {
            flusher.flush();
        });
        thread::spawn(move || loop {
            thread::sleep(COMPACT_EVERY);
            compactor.compact();
        });
        store
    }

    fn handle(&self, kind: &str, body: &Value) -> Reply {
        if kind != "txn" {
            return Err(NOT_SUPPORTED);
        }
        let mut txn = body["txn"].clone();
        let mut db = self.db.lock().unwrap();
        db.apply(&mut txn);
        if txn.as_array().unwrap().iter().any(|op| op[0] == "append") {
            db.seq += 1;
            self.append(db.seq, &body["txn"]);
        }
        let seq = db.seq;
        drop(db);

        // Readers wait too: what they saw may not be on disk yet.
        let wal = self.wal.lock().unwrap();
        drop(
            self.synced
                .wait_while(wal, |wal| wal.durable < seq)
                .unwrap(),
        );
        Ok(json!({"txn": txn}))
    }
}

impl Store {
    fn append(&self, seq: u64, txn: &Value) {
        let line = format!("{}\n", json!({"seq": seq, "txn": txn}));
        let mut wal = self.wal.lock().unwrap();
        if let Some(mut log) = self.log.as_ref() {
            log.write_all(line.as_bytes()).unwrap();
        }
        // The flusher only sleeps while the log is clean.
        if wal.written == wal.durable {
            self.dirty.notify_one();
        }
        wal.written = seq;
    }

    fn is_clean(&self) -> bool {
        let wal = self.wal.lock().unwrap();
        wal.written == wal.durable
    }

    /// Waits for records, and syncs all that have gathered at once.
    fn flush(&self) {
        if bug("store-lost-wakeup") {
            while self.is_clean() {
                drop(self.dirty.wait(self.wal.lock().unwrap()).unwrap());
            }
        }
        let wal = self.wal.lock().unwrap();
        let target = self
            .dirty
            .wait_while(wal, |wal| wal.written == wal.durable)
            .unwrap()
            .written;
        if let Some(log) = &self.log {
            log.sync_data().unwrap();
        }
        let mut wal = self.wal.lock().unwrap();
        wal.durable = if bug("store-late-sync-mark") {
            wal.written
        } else {
            target
        };
        self.synced.notify_all();
    }

    /// Writes a snapshot and empties the log.
    fn compact(&self) {
        let (db, _wal);
        if bug("store-lock-order") {
            _wal = self.wal.lock().unwrap();
            db = self.db.lock().unwrap();
        } else {
            db = self.db.lock().unwrap();
            _wal = self.wal.lock().unwrap();
        }
        if let (Some(log), Some(path)) = (&self.log, &self.snapshot) {
            if log.metadata().unwrap().len() > 0 {
                disk::replace(path, &json!([db.seq, db.lists]).to_string());
                log.set_len(0).unwrap();
                log.sync_all().unwrap();
            }
        }
    }
}
