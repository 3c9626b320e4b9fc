//! Each kind of result, as every output shows it.

mod agreement;
mod evidence;
#[cfg(simulated)]
mod no_effect;
mod outdated;
#[cfg(simulated)]
mod rare_faults;
mod record;
mod screen;
mod second_constant;
mod service;
mod stored;
mod timers;
mod truth;
mod unsafe_timeouts;
mod users_files;
#[cfg(simulated)]
mod verdicts;

use std::process::Command;

use crate::common::{Place, fixtures};

/// Unpacks a node's `main.go`, and the sweep `out` that c2a63c0a has made of it.
pub fn unpack(name: &str) -> Place {
    let place = Place::new();
    let mut tar = Command::new("tar");
    tar.arg("-xzf")
        .arg(fixtures().join("sweeps/results-c2a63c0a.tar.gz"));
    tar.args(["--strip-components=1", name])
        .current_dir(place.0.path());
    assert!(tar.status().unwrap().success(), "{name}");
    place
}
