//! Several Maelstrom nodes. The first argument selects the node, and the
//! environment variable BUG the active bug.

mod backup;
mod disk;
mod lease;
mod node;
mod set;
mod store;

use std::sync::LazyLock;

static BUG: LazyLock<String> = LazyLock::new(|| std::env::var("BUG").unwrap_or_default());

fn bug(name: &str) -> bool {
    *BUG == name
}

fn main() {
    match std::env::args().nth(1).as_deref() {
        Some("backup") => node::run::<backup::Replica>(),
        Some("lease") => node::run::<lease::Lease>(),
        Some("set") => node::run::<set::Set>(),
        Some("store") => node::run::<store::Store>(),
        _ => {
            eprintln!("usage: zoo backup|lease|set|store");
            std::process::exit(2);
        }
    }
}
