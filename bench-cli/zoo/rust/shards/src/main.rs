//! Maelstrom nodes. The first argument selects the node, BUG the planted bug.

mod gset;
mod locks;
mod node;
mod root;
mod shards;

use std::{env, process, sync::OnceLock};

fn bug(name: &str) -> bool {
    static BUG: OnceLock<String> = OnceLock::new();
    BUG.get_or_init(|| env::var("BUG").unwrap_or_default()) == name
}

fn main() {
    match env::args().nth(1).as_deref() {
        Some("gset") => node::serve::<gset::GSet>(),
        Some("locks") => node::serve::<locks::Locks>(),
        Some("root") => node::serve::<root::Root>(),
        Some("shards") => node::serve::<shards::Shards>(),
        _ => {
            eprintln!("usage: zoo gset|locks|root|shards");
            process::exit(2);
        }
    }
}
