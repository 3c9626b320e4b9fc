//! rustdoc takes a second to find that a crate has no example, so those without one have `doctest = false`.

use std::fs;
use std::path::Path;

use bench_test::listing;

use crate::common::repository;

/// Returns whether a doc comment in `code` has a block that rustdoc would compile.
fn has_example(code: &str) -> bool {
    const OTHER_LANGUAGES: [&str; 5] = ["text", "toml", "json", "sh", "edn"];
    let comments =
        code.lines().map(str::trim).filter_map(|line| line.strip_prefix("///").or(line.strip_prefix("//!")));
    let fences = comments.filter_map(|comment| comment.trim().strip_prefix("```"));
    fences.step_by(2).any(|language| !OTHER_LANGUAGES.contains(&language))
}

fn assert_no_example(path: &Path) {
    if path.is_dir() {
        listing::paths(path).iter().for_each(|entry| assert_no_example(entry));
    } else if path.extension().is_some_and(|extension| extension == "rs") {
        let code = fs::read_to_string(path).unwrap();
        assert!(!has_example(&code), "{} has an example; remove its crate's doctest = false", path.display());
    }
}

#[test]
fn no_crate_hides_an_example_from_the_tests() {
    assert!(
        has_example("/// ```text\n/// ```\n    /// ```\n/// ```") && !has_example("//! ```text\n//! ```")
    );
    for folder in listing::paths(&repository().join("bench-cli/crates")) {
        if fs::read_to_string(folder.join("Cargo.toml")).unwrap().contains("doctest = false") {
            assert_no_example(&folder.join("src"));
        }
    }
}
