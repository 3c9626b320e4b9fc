//! The library in other people's projects. The tests of its documentation run its examples as programs.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use bench_cli::campaign::sweep::{self, Options};
use bench_cli::spec::{EngineKind, SweepSpec};
use node::StrategyKind;

use crate::common::{Place, stderr, stdout};

#[test]
fn a_project_outside_the_workspace_finds_the_documented_dependencies() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let library = fs::read_to_string(root.join("bench-cli/src/lib.rs")).unwrap();
    let lines = library.split_once("```toml\n").unwrap().1.split_once("//! ```").unwrap().0;
    let lines = lines.replace("//! ", "").replace('…', root.to_str().unwrap());
    let place = Place::new();
    let package = "[package]\nname = 'small'\nedition = '2024'\n[lib]\npath = 'lib.rs'";
    fs::write(place.path("Cargo.toml"), format!("{package}\n[dependencies]\n{lines}")).unwrap();
    fs::copy(root.join("Cargo.lock"), place.path("Cargo.lock")).unwrap();
    let mut cargo = Command::new(env!("CARGO"));
    let output = cargo.args(["tree", "--offline", "--depth", "1"]).current_dir(&place.0).output().unwrap();
    let tree = stdout(&output);
    assert!(tree.contains("bench-cli v") && tree.contains("glomers-node v"), "{tree}{}", stderr(&output));
}

/// It would start itself as a node, which would start itself, without end.
#[test]
fn a_program_that_cannot_be_a_node_is_not_started_as_one() {
    let place = Place::new();
    let spec = SweepSpec::bundled(EngineKind::Embedded, &[StrategyKind::Hub], &[Duration::ZERO]);
    let error = sweep::run(&spec, &Options::new(place.path("out")).unwrap(), &mut ()).unwrap_err();
    assert!(error.to_string().contains("begin main with: if let Some(status)"), "{error}");
}
