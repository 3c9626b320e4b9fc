//! A grow-only set that is saved on every change and gossiped whole.

use crate::bug;
use crate::node::{text, Node, Reply, Service, UNSUPPORTED};
use serde_json::{json, Value};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::{env, thread, time::Duration};

type Set = BTreeSet<i64>;

pub struct GSet {
    path: Option<PathBuf>,
    set: Mutex<Set>,
}

fn sync_parent(path: &Path) -> io::Result<()> {
    File::open(path.parent().unwrap())?.sync_all()
}

fn load(path: &Path) -> io::Result<Set> {
    // The last process may have died between its rename and its sync.
    sync_parent(path)?;
    match fs::read(path) {
        Ok(bytes) => Ok(serde_json::from_slice(&bytes)?),
        Err(e) if e.kind() == ErrorKind::NotFound => Ok(Set::new()),
        Err(e) => Err(e),
    }
}

fn write_synced(path: &Path, set: &Set) -> io::Result<()> {
    let mut file = File::create(path)?;
    file.write_all(&serde_json::to_vec(set)?)?;
    file.sync_all()
}

fn save(path: &Path, set: &Set) -> io::Result<()> {
    if bug("gset-save-in-place") {
        write_synced(path, set)?;
    } else {
        let tmp = path.with_extension("tmp");
        write_synced(&tmp, set)?;
        fs::rename(tmp, path)?;
    }
    if !bug("gset-no-dir-sync") {
        sync_parent(path)?;
    }
    Ok(())
}

impl GSet {
    /// Saves under the lock, so that nobody sees what is not durable.
    fn merge(&self, elements: &[Value]) {
        let mut set = self.set.lock().unwrap();
        let before = set.len();
        set.extend(elements.iter().map(|e| e.as_i64().unwrap()));
        if let Some(path) = self.path.as_ref().filter(|_| set.len() > before) {
            save(path, &set).expect("save the set");
        }
    }

    fn elements(&self) -> Value {
        json!(*self.set.lock().unwrap())
    }
}

impl Service for GSet {
    fn start(node: Arc<Node>) -> Arc<Self> {
        let dir = env::var_os("DATA_DIR").filter(|dir| !dir.is_empty());
        let path = dir.map(|dir| Path::new(&dir).join(format!("{}.json", node.id)));
        let set = path.as_ref().map(|path| load(path).expect("load the set")).unwrap_or_default();
        let this = Arc::new(GSet { path, set: Mutex::new(set) });
        let gossiper = this.clone();
        thread::spawn(move || loop {
            thread::sleep(Duration::from_millis(500));
            let body = json!({"type": "gossip", "elements": gossiper.elements()});
            for peer in node.ids.iter().filter(|id| **id != node.id) {
                node.send(peer, body.clone());
            }
        });
        this
    }

    fn handle(&self, _: &str, body: &Value) -> Reply {
        match text(&body["type"]) {
            "add" => self.merge(&[body["element"].clone()]),
            "gossip" => self.merge(body["elements"].as_array().unwrap()),
            "read" => return Ok(json!({"value": self.elements()})),
            _ => return Err(UNSUPPORTED),
        }
        Ok(json!({}))
    }
}
