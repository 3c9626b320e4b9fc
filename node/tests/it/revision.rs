//! The revision follows the node's code, and nothing else.

#[allow(dead_code, reason = "only cargo calls its `main`")]
#[path = "../../build.rs"]
mod build;

use std::fs;
use std::path::Path;

fn revision(files: &[(&str, &str)]) -> String {
    let source = tempfile::tempdir().unwrap();
    fs::create_dir(source.path().join("hub")).unwrap();
    for (name, text) in files {
        fs::write(source.path().join(name), text).unwrap();
    }
    build::revision(source.path()).unwrap()
}

const LIB: (&str, &str) = ("lib.rs", "mod hub;\n");
const HUB: (&str, &str) = ("hub/mod.rs", "const WAIT: u32 = 1;\n");

#[test]
fn the_revision_is_that_of_the_source_files() {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    assert_eq!(node::REVISION, build::revision(&source).unwrap());
}

#[test]
fn an_edit_or_a_new_module_changes_the_revision() {
    let before = revision(&[LIB, HUB]);
    assert_ne!(revision(&[LIB, (HUB.0, "const WAIT: u32 = 2;\n")]), before);
    assert_ne!(revision(&[LIB, HUB, ("hub/leaf.rs", "")]), before);
}

#[test]
fn another_checkout_of_the_same_code_has_the_same_revision() {
    let checkout = [
        HUB,
        (LIB.0, "mod hub;\r\n"),
        ("._lib.rs", "attributes"),
        ("lib.rs.orig", "mod tree;\n"),
        ("hub/tests.rs", "fn test() {}\n"),
    ];
    assert_eq!(revision(&checkout), revision(&[LIB, HUB]));
}
