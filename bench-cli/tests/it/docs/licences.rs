//! The packages must carry the licence of everything that is built into them.

use std::fs;
use std::process::Command;

use crate::common::{repository, stderr, stdout};

fn licences() -> String {
    fs::read_to_string(repository().join("bench-cli/LICENSE-THIRD-PARTY")).unwrap()
}

#[test]
fn every_crate_of_the_programs_is_listed_with_its_version() {
    let tree = "tree --offline -p bench-cli -p glomers-node --edges normal --prefix none";
    let output = Command::new(env!("CARGO"))
        .args(tree.split(' '))
        .current_dir(repository())
        .output()
        .unwrap();
    let crates = stdout(&output);
    assert!(crates.contains("plotters v"), "{}", stderr(&output));

    let licences = licences();
    let missing: Vec<String> = crates
        .lines()
        .filter_map(|line| line.split_once(" v"))
        .filter_map(|(name, rest)| Some(format!("* {name} {}", rest.split(' ').next()?)))
        .filter(|entry| !licences.contains(entry))
        .collect();
    assert!(missing.is_empty(), "run make licences: {missing:#?}");
}

#[test]
fn the_font_has_its_copyright_and_its_licence() {
    let of_font = repository().join("bench-cli/crates/bench-report/assets/fonts/LICENSE-Roboto");
    let licences = licences();
    let (_, section) = licences.split_once("The font Roboto").unwrap();

    assert!(section.contains("Copyright 2011 Google"));
    assert!(section.ends_with(&fs::read_to_string(of_font).unwrap()));
}
